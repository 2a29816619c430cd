/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Which IPs the operator replaces when they turn out to be unusable. Every step starts a new
 * operator, so each result follows from the stored Services and the reports alone.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <json-c/json.h>

#include "metallb/xalloc.h"
#include "operator/ipam/request.h"
#include "operator/services/assigner.h"

#define HOUR     (3600 * USEC_PER_SEC)
#define A        "192.0.2.1"
#define B        "192.0.2.2"
#define C        "192.0.2.3"
#define A6       "2001:db8::1"
#define B6       "2001:db8::2"
#define POOL     "'" A "-" C "','" A6 "-" B6 "'"
#define SHARES   "'" ANNOTATION_SHARING "':'key'"
#define HAS_A    "'loadBalancer':{'ingress':[{'ip':'" A "'}]}"
#define DUAL(p)  ",'clusterIPs':['10.9.0.1','fd00::1'],'ipFamilyPolicy':'" p "DualStack'"
#define FREE(ip) "'announcedVIPs':['" ip "']"
#define HOST(ip) "'declinedVIPs':['" ip "']"

static struct {
	struct arena *arena;
	struct api_object *objects[256];
	size_t n_objects, n;
	const struct service *services[2];
	const char *pool; /* the items of spec.addresses */
	const struct node *node;
	struct buf declines; /* the messages of the IPDeclined Events */
	usec_t wall, expires;
	bool lacks_speakers;
} lab;

__attribute__((format(printf, 2, 3))) static const void *decode(enum api_kind kind, const char *fmt,
								...)
{
	struct err err = {};
	va_list ap;

	va_start(ap, fmt);
	_cleanup_free_ char *text = xvasprintf(fmt, ap);

	va_end(ap);
	json_object *json = json_tokener_parse(text);
	struct api_object *o = json ? api_decode(kind, json, &err) : NULL;

	json_object_put(json);
	if (!o)
		fail_msg("%s: %s", text, err.msg);
	assert_true(lab.n_objects < ARRAY_SIZE(lab.objects));
	return lab.objects[lab.n_objects++] = o;
}

static int teardown(void **)
{
	while (lab.n_objects > 0)
		api_object_free(lab.objects[--lab.n_objects]);
	arena_free(lab.arena);
	buf_fini(&lab.declines);
	lab = (typeof(lab)){};
	return 0;
}

static int setup(void **)
{
	lab = (typeof(lab)){arena_new(), .pool = POOL, .wall = 48 * HOUR};
	return 0;
}

static void create(const char *annotations, const char *spec, const char *status)
{
	size_t i = lab.n++;

	lab.services[i] = decode(API_SERVICE,
				 "{'metadata':{'namespace':'d','name':'s%zu','annotations':{%s}},"
				 "'spec':{'type':'LoadBalancer','clusterIP':'10.9.0.1',"
				 "'ports':[{'port':%zu}]%s},'status':{%s}}",
				 i, annotations, 80 + i, spec, status);
}

static void report(struct assigner *as, const struct configuration_state *state)
{
	struct network_ips ips = {}, announced = {};
	struct ip ip;

	network_ips_add_report(&ips, state);
	if (lab.node)
		network_ips_add_node(&ips, lab.node);
	for (size_t i = 0; i < lab.n; i++)
		network_ips_add_declined(&ips, lab.services[i]);
	for (size_t i = 0; i < state->announced.n; i++)
		if (ip_parse(state->announced.items[i], &ip))
			network_ips_add(&announced, &ip, NETWORK_HOST, NULL);
	assigner_set_usable(as, &announced);
	assigner_set_network(as, &ips);
	assigner_expect_reports(as, !lab.lacks_speakers);
}

/* Returns whether the Service was written. */
static bool reconcile(struct assigner *as, const struct service **svc)
{
	_cleanup_(assigner_result_fini) struct assigner_result r;

	assigner_reconcile(as, *svc, lab.wall, &r);
	const struct service *patched = assigner_patched(*svc, &r, lab.wall, lab.arena);

	for (size_t i = 0; i < r.n_events; i++)
		if (r.events[i].reason == ASSIGNER_IP_DECLINED)
			buf_printf(&lab.declines, "%s. ", r.events[i].message);
	lab.expires = r.expires;
	*svc = patched ?: *svc;
	assigner_observe(as, *svc, lab.wall);
	return patched;
}

/* Runs a new operator until it writes no more. `health` has the members of a speaker's report. */
static void run(const char *health)
{
	const struct ipaddresspool *pool = decode(
		API_IPADDRESSPOOL,
		"{'metadata':{'namespace':'n','name':'pool'},'spec':{'addresses':[%s]}}", lab.pool);
	const struct service *order[ARRAY_SIZE(lab.services)];
	struct assigner *as = assigner_new("");
	struct config_report *findings;
	struct config *cfg;
	unsigned rounds = 0;

	config_build(&(struct objects){&pool, 1}, &(struct config_options){}, &cfg, &findings);
	assigner_set_config(as, cfg);
	const struct configuration_state *state = decode(
		API_CONFIGURATIONSTATE,
		"{'metadata':{'namespace':'n','name':'s'},'status':{'health':{%s}}}", health);

	memcpy(order, lab.services, sizeof(order));
	assigner_resync(as, order, lab.n, lab.wall);
	for (bool wrote = true; wrote; assert_true(++rounds < 6)) {
		wrote = false;
		report(as, state);
		for (size_t i = 0; i < lab.n; i++)
			wrote |= reconcile(as, &lab.services[i]);
	}
	assigner_free(as);
	config_report_free(findings);
	config_free(cfg);
}

static const char *ips_of(size_t i)
{
	const struct strs *ips = &lab.services[i]->ingress;

	return ips->n == 2 ? arena_printf(lab.arena, "%s %s", ips->items[0], ips->items[1])
	       : ips->n    ? ips->items[0]
			   : "";
}

static const char *condition(const char *type)
{
	const struct api_condition *c = service_find_condition(lab.services[0], type);

	return c ? c->message : "";
}

static void expect_declines(const char *text)
{
	assert_string_equal(buf_str(&lab.declines), text);
	buf_clear(&lab.declines);
}

/* The golden values of two stored formats; see docs/reference/events.md. */
static void test_search(void **)
{
	create("", "", "");
	run("");
	assert_string_equal(condition("metallb.io/Provisional"), A);
	run(HOST(A));
	expect_declines(A " is in use by another host; the Service now has " B ". ");
	run(HOST(B));
	assert_string_equal(condition("metallb.io/Provisional"), C);
	assert_string_equal(condition("metallb.io/Declined"), A ", " B);
	assert_string_equal(condition(ASSIGNER_HISTORY), "");
	run("'announcedVIPs':['" C "']");
	assert_string_equal(ips_of(0), C);
	assert_string_equal(condition(SERVICE_CONDITION_PROVISIONAL), "");
}

static void test_declined_ip_is_the_last_resort(void **)
{
	static const char *const specs[] = {"", DUAL("Prefer"), DUAL("Require")};

	lab.pool = "'" A "-" B "','" A6 "-" B6 "'";
	for (size_t i = 0; i < ARRAY_SIZE(specs); i++) {
		lab.n = 0;
		create("", DUAL("Require"), "");
		run("");
		run("'declinedVIPs':['" A "','" A6 "']");
		run("'announcedVIPs':['" B "','" B6 "']");
		create("", specs[i], "");
		run("");
		assert_string_equal(ips_of(1), i > 0 ? A " " A6 : A);
	}
	lab.wall += 2 * HOUR;
	run("");
	assert_string_equal(condition(SERVICE_CONDITION_DECLINED), "");
}

static void test_waiting_service_moves_only_to_a_released_ip(void **)
{
	create("", "", "");
	run("");
	run(HOST(A));
	run(HOST(B));
	run(FREE(C));
	create("", "", "");
	for (int hours = 0; hours < 6; hours++, lab.wall += HOUR) {
		run(HOST(A));
		assert_string_equal(ips_of(1), A);
		assert_string_equal(
			service_condition_message(lab.services[1], SERVICE_CONDITION_DECLINED), B);
	}
	run("'declinedVIPs':['" A "','" B "']," FREE(B)); /* as from a dead node and a live one */
	assert_string_equal(ips_of(1), B);
}

static const char *backup(void)
{
	return labels_get(&lab.services[0]->obj.meta.annotations, ANNOTATION_LAST_IPS) ?: "";
}

static void test_backup_has_only_settled_ips(void **)
{
	lab.lacks_speakers = true;
	create("", DUAL("Require"), "");
	run("");
	assert_string_equal(backup(), A ", " A6);
	lab.lacks_speakers = false;
	run("");
	assert_string_equal(backup(), "");
	run(FREE(A6));
	assert_string_equal(backup(), A6);

	lab.n = 0;
	create("'" ANNOTATION_LAST_IPS "':'" B6 "'", DUAL("Require"), "");
	run("");
	assert_string_equal(ips_of(0), A " " B6);
	assert_string_equal(condition(SERVICE_CONDITION_PROVISIONAL), A);
}

static void test_established_ip_stays(void **)
{
	static const struct {
		const char *annotations, *spec, *status, *first_report;
	} cases[] = {
		{"'" ANNOTATION_IPS "':'" A "'", "", "", ""},
		{"", ",'loadBalancerIP':'" A "'", "", ""},
		{"'" ANNOTATION_FROM_POOL "':'pool'", "", HAS_A, ""}, /* from MetalLB */
		{"", "", HAS_A, ""},                                  /* from another controller */
		{"", "",                                              /* from 165a1ef2, just now */
		 HAS_A ",'conditions':[{'type':'metallb.io/Allocated','status':'True','message':'" A
		       " from pool pool','lastTransitionTime':'1970-01-03T00:00:00Z'}]",
		 ""},
		{"'" ANNOTATION_LAST_IPS "':'" A "'", "", "", ""}, /* from a backup */
		{"'" ANNOTATION_LAST_IPS "':'" A "'", "", "", HOST(A)},
		{"", "", "", "'announcedVIPs':['" A "']"},
	};
	static const char *const reports[] = {HOST(A), "'defaultGateways':['" A "']",
					      "'subnets':['192.0.2.0/31']," HOST(A)};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		print_message("case %zu\n", i);
		lab.n = 0;
		create(cases[i].annotations, cases[i].spec, cases[i].status);
		run(cases[i].first_report);
		for (size_t k = 0; k < ARRAY_SIZE(reports); k++) {
			run(reports[k]);
			assert_string_equal(ips_of(0), A);
		}
		expect_declines("");
	}
}

static void test_request_ends_the_provisional_state(void **)
{
	create("", "", "");
	run("");
	struct service *edited = arena_memdup(lab.arena, lab.services[0], sizeof(*edited));

	edited->load_balancer_ip = A;
	lab.services[0] = edited;
	run(HOST(A));
	assert_string_equal(ips_of(0), A);
	assert_string_equal(condition(SERVICE_CONDITION_PROVISIONAL), "");
}

static void test_undo_restores_only_the_ip_that_worked(void **)
{
	create("", "", "");
	run("'announcedVIPs':['" A "']");
	lab.pool = "'" B "-" C "'";
	run("");
	run(HOST(B));
	assert_string_equal(ips_of(0), C);
	assert_null(strstr(condition(ASSIGNER_HISTORY), B));
	lab.pool = POOL;
	run(HOST(A));
	assert_string_equal(ips_of(0), A);
	assert_string_equal(condition(SERVICE_CONDITION_PROVISIONAL), C);
}

static void test_undo_confirms_nothing(void **)
{
	static const char *const edits[] = {"'" C "/32'", "'" A6 "/128'"};

	for (size_t i = 0; i < ARRAY_SIZE(edits); i++) {
		lab.n = 0;
		lab.pool = POOL;
		create("", "", "");
		run("");
		lab.pool = edits[i];
		run("'announcedVIPs':['" C "']");
		lab.pool = POOL;
		run("");
		assert_string_equal(ips_of(0), A);
		assert_string_equal(condition(SERVICE_CONDITION_PROVISIONAL), A);
		run(HOST(A));
		assert_string_not_equal(ips_of(0), A);
	}
}

static void test_without_a_free_ip(void **)
{
	lab.pool = "'" A "/32'";
	create("", "", "");
	run("");
	run(HOST(A));
	lab.wall += 24 * HOUR;
	run(HOST(A));
	assert_string_equal(ips_of(0), A);
	expect_declines("");
	lab.pool = "'" A "-" B "'";
	run(HOST(A));
	assert_string_equal(ips_of(0), B);
}

static void test_gateway_is_given_up_without_a_replacement(void **)
{
	lab.pool = "'" A "/32'";
	create("", "", "");
	run("");
	run("'defaultGateways':['" A "']");
	assert_string_equal(ips_of(0), "");
	expect_declines(A " is a default gateway; no other IP is free. ");
	assert_null(labels_get(&lab.services[0]->obj.meta.annotations, ANNOTATION_LAST_IPS));
}

static void test_good_family_stays(void **)
{
	for (int required = 0; required <= 1; required++) {
		lab.n = 0;
		create("", required ? DUAL("Require") : DUAL("Prefer"), "");
		run("");
		run(HOST(A6) ",'announcedVIPs':['" A "']");
		assert_string_equal(ips_of(0), A " " B6);
		assert_string_equal(condition(SERVICE_CONDITION_PROVISIONAL), B6);
		run("'declinedVIPs':['" A "','" B6 "']");
		assert_string_equal(ips_of(0), A " " B6);
		run("'defaultGateways':['" B6 "']");
		assert_string_equal(ips_of(0), A " " A6);
		run("'defaultGateways':['" A6 "','" B6 "']");
		assert_string_equal(ips_of(0), required ? A " " A6 : A);
	}
}

static void test_both_families_are_replaced(void **)
{
	create("", DUAL("Require"), "");
	run("");
	run("'declinedVIPs':['" A "','" A6 "']");
	assert_string_equal(ips_of(0), B " " B6);
}

static void test_services_move_together(void **)
{
	create(SHARES, "", "");
	create(SHARES, "", "");
	run("");
	run(HOST(A));
	assert_string_equal(ips_of(0), B);
	assert_string_equal(ips_of(1), B);
}

/* MetalLB lets them share the IP. A new Service could not join them. */
static void test_local_services_keep_sharing_across_namespaces(void **)
{
	create(SHARES, DUAL("Prefer") ",'externalTrafficPolicy':'Local'", HAS_A);
	create(SHARES, ",'externalTrafficPolicy':'Local'", HAS_A);
	struct service *other = arena_memdup(lab.arena, lab.services[1], sizeof(*other));

	other->obj.meta.namespace = "e";
	lab.services[1] = other;
	run("");
	run(HOST(A6));
	assert_string_equal(ips_of(0), A " " B6);
	assert_string_equal(ips_of(1), A);
}

static void test_search_is_bounded(void **)
{
	lab.pool = "'192.0.2.1-192.0.2.200'";
	create("", "", "");
	run("");
	for (int i = 0; i < 70; i++)
		run(arena_printf(lab.arena, "'declinedVIPs':['%s']", ips_of(0)));
	assert_string_equal(ips_of(0), "192.0.2.65");
	lab.wall += 24 * HOUR;
	run(HOST("192.0.2.65"));
	assert_string_equal(ips_of(0), "192.0.2.65");
}

/* Each report gives the first IP of the pool one role. */
static void test_roles(void **)
{
	static const struct {
		const char *ip, *next, *report, *text;
	} cases[] = {
		{A, B, HOST(A), "in use by another host"},
		{A, B, "'defaultGateways':['" A "']", "a default gateway"},
		{C, "192.0.2.4", "'subnets':['192.0.2.0/30']", "a broadcast address"},
		{"2001:db8::", A6, "'subnets':['2001:db8::/64']",
		 "a subnet-router anycast address"},
		{"2001:db8::", A6, "'subnets':['2001:db8::/64']," HOST("2001:db8::"),
		 "a subnet-router anycast address"},
		{"2001:db8::", NULL, "'subnets':['2001:db8::/127']"},
	};

	for (size_t i = 0; i < 4 * ARRAY_SIZE(cases); i++) {
		const typeof(*cases) *c = &cases[i / 4];
		bool is_node = i & 1, reported_first = i & 2, stays = is_node || !c->next;

		print_message("case %zu\n", i);
		lab.n = 0;
		lab.pool = arena_printf(lab.arena, "'%1$s-%1$s','%2$s-%2$s'", c->ip, c->next ?: B6);
		if (is_node) /* Node IPs are allocated last. */
			lab.pool = arena_printf(lab.arena, "'%1$s-%1$s'", c->ip);
		lab.node = decode(API_NODE,
				  "{'metadata':{'name':'n'},'status':{'addresses':[{'type':"
				  "'InternalIP','address':'%s'}]}}",
				  is_node ? c->ip : "198.51.100.1");
		create("", strchr(c->ip, ':') ? ",'clusterIPs':['fd00::1']" : "", "");
		run(reported_first ? c->report : "");
		run(c->report);
		assert_string_equal(ips_of(0), stays ? c->ip : c->next);
		expect_declines(stays || reported_first
					? ""
					: arena_printf(lab.arena,
						       "%s is %s; the Service now has %s. ", c->ip,
						       c->text, c->next));
	}
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_established_ip_stays),
		TEST(test_request_ends_the_provisional_state),
		TEST(test_search),
		TEST(test_declined_ip_is_the_last_resort),
		TEST(test_waiting_service_moves_only_to_a_released_ip),
		TEST(test_backup_has_only_settled_ips),
		TEST(test_undo_restores_only_the_ip_that_worked),
		TEST(test_undo_confirms_nothing),
		TEST(test_without_a_free_ip),
		TEST(test_gateway_is_given_up_without_a_replacement),
		TEST(test_good_family_stays),
		TEST(test_both_families_are_replaced),
		TEST(test_services_move_together),
		TEST(test_local_services_keep_sharing_across_namespaces),
		TEST(test_search_is_bounded),
		TEST(test_roles),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
