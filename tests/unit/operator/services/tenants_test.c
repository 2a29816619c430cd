/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Scripted IP conflicts between Services of different namespaces. The operator restarts
 * before every step, so the outcome can depend only on what is stored in the Services.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <json-c/json.h>

#include "metallb/xalloc.h"
#include "operator/ipam/request.h"
#include "operator/services/reconcile.h"
#include "tests/unit/support/cache_fill.h"

#define ANNOTATE(key, value) "{'metadata':{'annotations':{'" key "':" value "}}}"
#define LABEL(value)         "{'metadata':{'labels':{'lb':'" value "'}}}"
#define REQUEST(n)           ANNOTATE(ANNOTATION_IPS, "'192.0.2." #n "'")
#define NO_REQUEST           ANNOTATE(ANNOTATION_IPS, "null")
#define SHARE                ANNOTATE(ANNOTATION_SHARING, "'key'")
#define UNSHARE              ANNOTATE(ANNOTATION_SHARING, "null")
#define LOCAL                "{'spec':{'externalTrafficPolicy':'Local','selector':{'app':'web'}}}"
#define SELECTS              "'serviceAllocation':{'serviceSelectors':[{'matchLabels':{'lb':'yes'}}]}"
#define POOL                 "'addresses':['192.0.2.1-192.0.2.4']," SELECTS
#define MOVED_POOL           "'addresses':['192.0.2.11-192.0.2.14']"

/* The test Services. TENANT would win any conflict that is decided by age or name. */
enum { TENANT, OWNER, THIRD, SERVICES };

static struct {
	json_object *services[SERVICES];
	const char *pool;        /* The spec of the pool "main", or NULL if the pool is deleted. */
	const char *second_pool; /* likewise, for the pool "second" */
	struct writer_fsm *writer;
	struct buf events; /* The Events of the last step, each as "key: message". */
	usec_t wall;
} cluster;

static json_object *parse(const char *text)
{
	json_object *o = json_tokener_parse(text); /* accepts single quotes */

	assert_non_null(o);
	return o;
}

/* Applies a JSON merge patch (RFC 7386). */
static void merge(json_object *target, json_object *patch)
{
	json_object_object_foreach(patch, key, value)
	{
		json_object *old = json_object_object_get(target, key);

		if (!value)
			json_object_object_del(target, key);
		else if (old && json_object_is_type(value, json_type_object))
			merge(old, value);
		else
			json_object_object_add(target, key, json_object_get(value));
	}
}

/* Patches a Service, creating it if necessary. */
static void edit(int k, const char *text)
{
	_cleanup_free_ char *initial = xasprintf(
		"{'metadata':{'namespace':'%d','name':'web','annotations':{},'labels':{'lb':'yes'}}"
		","
		"'spec':{'type':'LoadBalancer','clusterIP':'10.9.0.1','ports':[{'port':8%d}]}}",
		k, k);
	json_object *patch = parse(text);

	if (!cluster.services[k])
		cluster.services[k] = parse(initial);
	merge(cluster.services[k], patch);
	json_object_put(patch);
}

static void put(struct cache *cache, enum api_kind kind, json_object *o)
{
	struct err err = {0};
	struct api_object *obj = api_decode(kind, o, &err);

	if (!obj)
		fail_msg("%s", err.msg);
	cache_put(cache, obj);
}

static void put_pool(struct cache *cache, const char *name, const char *spec)
{
	_cleanup_free_ char *text =
		xasprintf("{'metadata':{'namespace':'n','name':'%s'},'spec':{%s}}", name, spec);
	json_object *o = parse(text);

	put(cache, API_IPADDRESSPOOL, o);
	json_object_put(o);
}

static void on_enqueue(void *user, enum reconcile_target what, const char *key)
{
	(void)user;
	if (what == RECONCILE_SERVICES)
		writer_fsm_enqueue(cluster.writer, key, 1);
}

static void on_change(void *user, enum api_kind kind, const char *key, void *before, void *after)
{
	reconcile_changed(user, kind, key, before, after, 1, cluster.wall);
}

static void on_synced(void *user)
{
	reconcile_synced(user, 1, cluster.wall);
}

/* Starts an operator and applies its first write to each Service. Returns the number of writes. */
static unsigned run_operator(void)
{
	struct reconcile *r = reconcile_new(&(struct reconcile_spec){
		.ns = "n", .pod_name = "", .lb_class = "", .enqueue = on_enqueue});
	struct writer_spec spec = reconcile_writer_spec(r, RECONCILE_SERVICES);
	struct cache_subscription subscriptions[RECONCILE_KINDS_MAX];
	size_t n = reconcile_watched_kinds(r, subscriptions);
	struct cache *cache =
		cache_new(&(struct cache_spec){subscriptions, n, false, on_change, on_synced, r});
	unsigned writes = 0;
	struct write_request write;
	const char *key;

	cluster.writer = writer_fsm_new(&spec, NULL);
	reconcile_set_cache(r, cache);
	put_pool(cache, "spare", "'addresses':['192.0.2.99/32'],'autoAssign':false");
	if (cluster.pool)
		put_pool(cache, "main", cluster.pool);
	if (cluster.second_pool)
		put_pool(cache, "second", cluster.second_pool);
	for (int k = 0; k < SERVICES; k++)
		if (cluster.services[k])
			put(cache, API_SERVICE, cluster.services[k]);
	for (size_t i = 0; i < n; i++)
		cache_set_listed(cache, subscriptions[i].kind);
	for (; writer_fsm_next(cluster.writer, 1, &key, &write); writes++) {
		edit(key[0] - '0', buf_str(&write.body));
		write_request_fini(&write);
	}
	struct outbox outbox = reconcile_take_outbox(r);

	for (size_t i = 0; i < outbox.n; i++)
		if (outbox.items[i].type == OUTBOX_EVENT)
			buf_printf(&cluster.events, "%s: %s\n", outbox.items[i].object,
				   outbox.items[i].text);
	outbox_fini(&outbox);
	writer_fsm_free(cluster.writer);
	reconcile_free(r);
	cache_free(cache);
	return writes;
}

/* Advances the clock, runs until nothing is written, and checks that the result is stable. */
static void settle(usec_t delay)
{
	cluster.wall += delay;
	buf_clear(&cluster.events);
	for (unsigned i = 0; run_operator() > 0; i++)
		assert_true(i < 3);
	cluster.wall += USEC_PER_SEC;
	assert_int_equal(run_operator(), 0);
	cluster.wall -= USEC_PER_SEC;
}

static void step(int k, const char *patch)
{
	edit(k, patch);
	settle(10 * USEC_PER_SEC);
}

static void set_pool(const char *spec)
{
	cluster.pool = spec;
	settle(10 * USEC_PER_SEC);
}

/* Returns the last octet of the Service's IP, or 0 if the Service has no IP. */
static int ip_of(int k)
{
	json_object *ip;

	if (json_pointer_get(cluster.services[k], "/status/loadBalancer/ingress/0/ip", &ip) < 0)
		return 0;
	return atoi(strrchr(json_object_get_string(ip), '.') + 1);
}

static int reset(void **state)
{
	(void)state;
	for (int k = 0; k < SERVICES; k++)
		json_object_put(cluster.services[k]);
	buf_fini(&cluster.events);
	memset(&cluster, 0, sizeof(cluster));
	cluster.pool = POOL;
	return 0;
}

/* Edits that make a Service release its IP, and the edits that revert them. */
static const char *const mistakes[][2] = {
	{ANNOTATE(ANNOTATION_POOL, "'typo','" ANNOTATION_FROM_POOL "':null"),
	 ANNOTATE(ANNOTATION_POOL, "null")},
	{LABEL("no"), LABEL("yes")},
	{ANNOTATE(ANNOTATION_POOL, "'typo'"), ANNOTATE(ANNOTATION_POOL, "'main'")},
	{ANNOTATE(ANNOTATION_POOL, "'spare'"), ANNOTATE(ANNOTATION_POOL, "'main'")},
	{REQUEST(200), NO_REQUEST},
};

static void assign_third_ip(int k)
{
	step(k, REQUEST(3));
	step(k, NO_REQUEST);
	assert_int_equal(ip_of(k), 3);
}

static void test_mistakes_in_a_service_are_reversible(void **state)
{
	for (size_t i = 0; i < ARRAY_SIZE(mistakes); i++, reset(state)) {
		assign_third_ip(OWNER);
		step(OWNER, mistakes[i][0]);
		assert_int_not_equal(ip_of(OWNER), 3);
		step(OWNER, mistakes[i][1]);
		assert_int_equal(ip_of(OWNER), 3);
	}
}

static void test_a_move_to_another_pool_outlasts_the_annotation(void **state)
{
	(void)state;
	assign_third_ip(OWNER);
	step(OWNER, ANNOTATE(ANNOTATION_POOL, "'spare'"));
	step(OWNER, ANNOTATE(ANNOTATION_POOL, "null"));
	assert_int_equal(ip_of(OWNER), 99);
}

static void test_the_most_recent_owner_is_restored(void **state)
{
	for (size_t i = 0; i < 2 * ARRAY_SIZE(mistakes); i++, reset(state)) {
		assign_third_ip(TENANT);
		step(TENANT, mistakes[i / 2][0]);
		assign_third_ip(OWNER);
		step(TENANT, mistakes[i / 2][1]);
		set_pool(i % 2 ? MOVED_POOL : NULL);
		set_pool(POOL);
		assert_int_equal(ip_of(OWNER), 3);
		assert_int_not_equal(ip_of(TENANT), 3);
	}
}

static void test_an_undo_reverses_a_reallocation(void **state)
{
	(void)state;
	assign_third_ip(OWNER);
	step(TENANT, LABEL("no"));
	set_pool("'addresses':['192.0.2.3/32'],'serviceAllocation':{'namespaces':['0']}");
	assert_int_equal(ip_of(TENANT), 3);
	set_pool(POOL);
	assert_int_equal(ip_of(OWNER), 3);
}

static void delete_service(int k)
{
	json_object_put(cluster.services[k]);
	cluster.services[k] = NULL;
	settle(10 * USEC_PER_SEC);
}

/* Whatever frees a Service's previous IP, the Service keeps the IP that it is serving on. */
static void test_a_freed_ip_does_not_move_its_previous_owner(void **state)
{
	static const char *const releases[] = {NULL, REQUEST(4), LABEL("no"),
					       "{'spec':{'type':'ClusterIP'}}"};

	for (size_t i = 0; i < ARRAY_SIZE(mistakes) * ARRAY_SIZE(releases); i++, reset(state)) {
		const char *release = releases[i / ARRAY_SIZE(mistakes)];

		assign_third_ip(OWNER);
		step(OWNER, mistakes[i % ARRAY_SIZE(mistakes)][0]);
		assign_third_ip(TENANT);
		step(OWNER, mistakes[i % ARRAY_SIZE(mistakes)][1]);
		assert_int_equal(ip_of(OWNER), 1);
		if (release)
			step(TENANT, release);
		else
			delete_service(TENANT);
		assert_int_equal(ip_of(OWNER), 1);
	}
}

/* One undo moves both Services. The Service that must wait is reconciled first. */
static void test_an_undo_waits_for_an_ip_that_it_vacates(void **state)
{
	(void)state;
	assign_third_ip(OWNER);
	cluster.second_pool = MOVED_POOL;
	set_pool("'addresses':['192.0.2.3/32'],'serviceAllocation':{'namespaces':['0']}");
	edit(TENANT, LABEL("no"));
	step(TENANT, "{}");
	assert_int_equal(ip_of(OWNER), 11);
	assert_int_equal(ip_of(TENANT), 3);
	set_pool(POOL);
	assert_int_equal(ip_of(OWNER), 3);
	assert_int_equal(ip_of(TENANT), 12);
}

/* Pools may be restored after the Services, and one at a time. */
static void test_a_backup_is_restored_in_any_order(void **state)
{
	static const char *const first_pools[] = {POOL, NULL, MOVED_POOL};

	for (size_t i = 0; i < ARRAY_SIZE(first_pools); i++, reset(state)) {
		json_object *backup[SERVICES];

		for (int k = SERVICES; k-- > 0;)
			step(k, "{}");
		for (int k = 0; k < SERVICES; k++) {
			backup[k] = cluster.services[k];
			cluster.services[k] = NULL;
		}
		cluster.pool = first_pools[i];
		for (int k = 0; k < SERVICES; k++) {
			cluster.services[k] = backup[k];
			step(k, "{'status':null}");
		}
		set_pool(POOL);
		for (int k = 0; k < SERVICES; k++)
			assert_int_equal(ip_of(k), SERVICES - k);
	}
}

#define FORGED(n) ANNOTATE(ANNOTATION_LAST_IPS, "'192.0.2." #n "'")

static void test_a_forged_backup_takes_no_ip(void **state)
{
	/* The pool does not have autoAssign. */
	step(TENANT, FORGED(99));
	assert_int_equal(ip_of(TENANT), 1);
	reset(state);

	/* The owner has lost the IP to a mistake in the pool. */
	assign_third_ip(OWNER);
	set_pool(NULL);
	step(TENANT, FORGED(3));
	set_pool(POOL);
	assert_int_equal(ip_of(OWNER), 3);
	reset(state);

	/* The owner has lost the IP to a mistake in its manifest. */
	for (size_t i = 0; i < ARRAY_SIZE(mistakes); i++, reset(state)) {
		assign_third_ip(OWNER);
		step(OWNER, mistakes[i][0]);
		step(TENANT, FORGED(3));
		step(OWNER, mistakes[i][1]);
		assert_int_equal(ip_of(OWNER), 3);
	}

	/* The tenant waits, without an IP, for the owner to be deleted and restored. */
	assign_third_ip(OWNER);
	edit(TENANT, LABEL("no"));
	step(TENANT, FORGED(3));
	delete_service(OWNER);
	step(TENANT, LABEL("yes"));
	assert_int_equal(ip_of(TENANT), 1);
}

static void test_history_does_not_bypass_the_sharing_rules(void **state)
{
	(void)state;
	for (int k = TENANT; k <= OWNER; k++) {
		edit(k, SHARE);
		edit(k, LOCAL);
		assign_third_ip(k);
		step(TENANT, LABEL("no"));
	}
	step(TENANT, LABEL("yes"));
	assert_int_not_equal(ip_of(TENANT), 3);
}

static void test_a_joiner_cannot_evict_the_owner(void **state)
{
	static const char *const attacks[] = {UNSHARE, LOCAL, "{'spec':{'ports':[{'port':81}]}}"};
	enum { PLAIN, SAME_SECOND, AFTER_UNDO, BEFORE_UNDO, VARIANTS };

	for (size_t i = 0; i < VARIANTS * ARRAY_SIZE(attacks); i++, reset(state)) {
		size_t variant = i % VARIANTS;

		step(TENANT, SHARE);
		edit(OWNER, SHARE);
		step(OWNER, REQUEST(3));
		edit(TENANT, REQUEST(3));
		settle(variant == SAME_SECOND ? 0 : USEC_PER_SEC);
		if (variant == AFTER_UNDO) {
			set_pool(NULL);
			set_pool(POOL);
		}
		assert_int_equal(ip_of(TENANT), 3);
		if (variant == BEFORE_UNDO)
			set_pool(NULL);
		edit(TENANT, attacks[i / VARIANTS]);
		set_pool(POOL);
		assert_int_equal(ip_of(OWNER), 3);
		assert_int_equal(ip_of(TENANT), 0);
	}
}

/* No operator runs during the edit, and the edited Service got the IP first. */
static void test_an_edit_does_not_evict_an_unedited_sharer(void **state)
{
	static const char *const edits[] = {UNSHARE, ANNOTATE(ANNOTATION_SHARING, "'other'"), LOCAL,
					    "{'spec':{'ports':[{'port':81}]}}"};
	enum { PLAIN, EARLIER_EDITS, INVALID_REQUESTS, VARIANTS };

	for (size_t i = 0; i < VARIANTS * ARRAY_SIZE(edits); i++, reset(state)) {
		for (int k = TENANT; k <= OWNER; k++) {
			edit(k, SHARE);
			assign_third_ip(k);
		}
		if (i % VARIANTS == EARLIER_EDITS)
			step(OWNER, "{'spec':{'ports':[{'port':81},{'port':443}]}}");
		for (int k = TENANT; i % VARIANTS == INVALID_REQUESTS && k <= OWNER; k++)
			step(k, ANNOTATE(ANNOTATION_IPS, "'typo'"));
		step(TENANT, edits[i / VARIANTS]);
		assert_int_equal(ip_of(OWNER), 3);
		assert_int_not_equal(ip_of(TENANT), 3);
	}
}

static const char *message_of(int k, const char *type)
{
	json_object *conditions = json_at(cluster.services[k], "status", "conditions");

	return kube_json_str(json_find(conditions, "type", type), "message");
}

/* Golden values of the stored formats in docs/reference/events.md, which other versions read. */
static void test_conditions_are_readable(void **state)
{
	(void)state;
	edit(OWNER, "{'spec':{'ports':[{'port':443},{'port':80},{'port':5001,'protocol':'UDP'},"
		    "{'port':5000,'protocol':'UDP'},{'port':5002,'protocol':'UDP'}]}}");
	step(OWNER, LOCAL);
	assert_int_equal(json_length(json_at(cluster.services[OWNER], "status", "conditions")), 2);
	assert_string_equal(message_of(OWNER, "metallb.io/Provisional"), "192.0.2.1");
	assert_string_equal(message_of(OWNER, "metallb.io/Allocated"), "192.0.2.1 from pool main");
	step(OWNER, SHARE);
	assert_string_equal(message_of(OWNER, "metallb.io/Shareable"),
			    "uses TCP/80, TCP/443, UDP/5000-5002 with externalTrafficPolicy Local, "
			    "selector app=web and sharing key \"key\"");
	set_pool(MOVED_POOL);
	assert_string_equal(message_of(OWNER, "metallb.io/AllocationHistory"),
			    "IPs in order of preference: 192.0.2.1 (from 1970-01-01T00:00:10Z to "
			    "1970-01-01T00:00:30Z); 192.0.2.11");
	step(OWNER, UNSHARE);
	assert_string_equal(message_of(OWNER, "metallb.io/Shareable"), "");
}

static void test_stored_formats_of_other_cases(void **state)
{
	static const char allocated[] = "192.0.2.1 from pool main;";

	(void)state;
	edit(OWNER, "{'spec':{'ports':[{'port':80}]}}");
	step(OWNER, SHARE);
	assert_string_equal(
		message_of(OWNER, "metallb.io/Shareable"),
		"uses TCP/80 with externalTrafficPolicy Cluster and sharing key \"key\"");
	step(OWNER, ANNOTATE(ANNOTATION_IPS, "'typo'"));
	assert_memory_equal(message_of(OWNER, "metallb.io/Allocated"), allocated,
			    strlen(allocated));
}

/* The Allocated condition quotes an invalid request, and another controller writes that IP. */
static void test_a_quoted_request_forges_no_allocation(void **state)
{
	static const char *const requests[] = {
		ANNOTATE(ANNOTATION_IPS, "'192.0.2.3 from pool main'"),
		"{'spec':{'loadBalancerIP':'x, 192.0.2.3 from pool main'}}"};

	for (size_t i = 0; i < ARRAY_SIZE(requests); i++, reset(state)) {
		step(TENANT, "{}");
		step(TENANT, requests[i]);
		assign_third_ip(OWNER);
		step(TENANT, "{'status':{'loadBalancer':{'ingress':[{'ip':'192.0.2.3'}]}}}");
		assert_int_equal(ip_of(OWNER), 3);
		assert_int_not_equal(ip_of(TENANT), 3);
	}
}

/* The tenant's ports fill the Shareable condition, so the edit does not change its message. */
static void test_truncation_hides_no_edit(void **state)
{
	(void)state;
	edit(TENANT, SHARE);
	for (int port = 10000; port < 14000; port += 2)
		json_append(json_at(cluster.services[TENANT], "spec", "ports"), "{'port':%d}",
			    port);
	assign_third_ip(TENANT);
	edit(OWNER, SHARE);
	assign_third_ip(OWNER);
	step(TENANT, ANNOTATE(ANNOTATION_SHARING, "'other'"));
	assert_int_equal(ip_of(OWNER), 3);
	assert_int_not_equal(ip_of(TENANT), 3);
}

static void test_a_later_versions_condition_is_kept(void **state)
{
	(void)state;
	step(OWNER, "{}");
	json_append(
		json_at(cluster.services[OWNER], "status", "conditions"),
		"{'type':'metallb.io/Later', 'status':'True', 'reason':'New', 'message':'text'}");
	step(OWNER, SHARE);
	assert_int_equal(ip_of(OWNER), 1);
	assert_string_equal(message_of(OWNER, "metallb.io/Later"), "text");
}

static void test_the_first_owner_wins_if_both_sharers_were_edited(void **state)
{
	(void)state;
	for (int k = OWNER; k >= TENANT; k--) {
		edit(k, SHARE);
		assign_third_ip(k);
	}
	edit(OWNER, UNSHARE);
	step(TENANT, UNSHARE);
	assert_int_equal(ip_of(OWNER), 3);
	assert_int_equal(ip_of(TENANT), 1);
}

static void assert_event(const char *part)
{
	if (!strstr(buf_str(&cluster.events), part))
		fail_msg("\"%s\" is not in:\n%s", part, buf_str(&cluster.events));
}

#define CLAIM_ALL                                                                                  \
	"{'spec':{'type':'ClusterIP','externalIPs':['192.0.2.1','192.0.2.2','192.0.2.3','192.0.2." \
	"4']}}"

static void test_every_conflict_is_reported(void **state)
{
	(void)state;
	step(OWNER, "{}");
	step(THIRD, "{}");
	step(TENANT, CLAIM_ALL);
	assert_event("1/web: 192.0.2.1 is in spec.externalIPs of Service 0/web");
	assert_event("2/web: 192.0.2.2 is in spec.externalIPs of Service 0/web");
	assert_event("0/web: 192.0.2.1 is in spec.externalIPs");
	assert_event("(and 1 more in this field)");
}

static void test_an_exhausted_pool_names_the_claimant(void **state)
{
	(void)state;
	step(THIRD, "{}");
	step(TENANT, CLAIM_ALL);
	step(OWNER, "{}");
	assert_event("4 of 4 IPv4 in use (3 in spec.externalIPs of 0/web)");
}

static void test_ips_from_two_pools_survive_an_invalid_pool(void **state)
{
	(void)state;
	cluster.pool = "'addresses':['2001:db8::/typo']";
	edit(OWNER, ANNOTATE(ANNOTATION_FROM_POOL, "'spare,main'"));
	edit(OWNER, "{'spec':{'clusterIPs':['10.9.0.1','fd00::1'],'ipFamilies':['IPv4','IPv6'],"
		    "'ipFamilyPolicy':'RequireDualStack'},'status':{'loadBalancer':{'ingress':["
		    "{'ip':'192.0.2.99'},{'ip':'2001:db8::1'}]}}}");
	edit(TENANT, REQUEST(99));
	run_operator();
	assert_non_null(
		strstr(json_object_get_string(cluster.services[OWNER]), "\"ip\": \"2001:db8::1"));
	assert_null(strstr(json_object_get_string(cluster.services[TENANT]), "\"ip\":"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_teardown(test_mistakes_in_a_service_are_reversible, reset),
		cmocka_unit_test_teardown(test_a_move_to_another_pool_outlasts_the_annotation,
					  reset),
		cmocka_unit_test_teardown(test_the_most_recent_owner_is_restored, reset),
		cmocka_unit_test_teardown(test_an_undo_reverses_a_reallocation, reset),
		cmocka_unit_test_teardown(test_a_freed_ip_does_not_move_its_previous_owner, reset),
		cmocka_unit_test_teardown(test_an_undo_waits_for_an_ip_that_it_vacates, reset),
		cmocka_unit_test_teardown(test_a_backup_is_restored_in_any_order, reset),
		cmocka_unit_test_teardown(test_a_forged_backup_takes_no_ip, reset),
		cmocka_unit_test_teardown(test_history_does_not_bypass_the_sharing_rules, reset),
		cmocka_unit_test_teardown(test_a_joiner_cannot_evict_the_owner, reset),
		cmocka_unit_test_teardown(test_an_edit_does_not_evict_an_unedited_sharer, reset),
		cmocka_unit_test_teardown(test_the_first_owner_wins_if_both_sharers_were_edited,
					  reset),
		cmocka_unit_test_teardown(test_conditions_are_readable, reset),
		cmocka_unit_test_teardown(test_stored_formats_of_other_cases, reset),
		cmocka_unit_test_teardown(test_a_quoted_request_forges_no_allocation, reset),
		cmocka_unit_test_teardown(test_truncation_hides_no_edit, reset),
		cmocka_unit_test_teardown(test_a_later_versions_condition_is_kept, reset),
		cmocka_unit_test_teardown(test_every_conflict_is_reported, reset),
		cmocka_unit_test_teardown(test_an_exhausted_pool_names_the_claimant, reset),
		cmocka_unit_test_teardown(test_ips_from_two_pools_survive_an_invalid_pool, reset),
	};

	return cmocka_run_group_tests(tests, reset, NULL);
}
