/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Which writes to a Service count as reverted. The reconciler runs against an API server that
 * stores one Service, which users and other controllers also change.
 */
#include <json-c/json.h>
#include <stdio.h>

#include "metallb/xalloc.h"
#include "operator/ipam/request.h"
#include "operator/services/reconcile.h"
#include "tests/unit/support/cache_fill.h"
#include "tests/unit/support/helpers.h"

#define TICK (100 * USEC_PER_MSEC)
#define DAY  (24 * 3600 * USEC_PER_SEC)

#define ANNOTATE(key, value) "{'metadata':{'annotations':{'" key "':" value "}}}"
#define REQUEST(n)           "{'spec':{'loadBalancerIP':'192.0.2." #n "'}}"
#define PORT(n)              "{'spec':{'ports':[{'port':" #n "}]}}"
#define INGRESS(entries)     "{'status':{'loadBalancer':{'ingress':" entries "}}}"
#define SERVICE                                                                                    \
	"{'metadata':{'namespace':'d','name':'web','uid':'a','annotations':{'" ANNOTATION_SHARING  \
	"':'key'}},'spec':{'type':'LoadBalancer','clusterIP':'10.9.0.1','ports':[{'port':80}]}}"

struct fixture {
	struct reconcile *reconcile;
	struct cache *cache;
	struct writer_fsm *writer;
	json_object *service; /* as stored in the API server */
	unsigned version;
	unsigned writes, backoffs;
	usec_t now;
};

static void on_enqueue(void *user, enum reconcile_target target, const char *key)
{
	struct fixture *f = user;

	if (target == RECONCILE_SERVICES)
		writer_fsm_enqueue(f->writer, key, f->now);
}

static void on_change(void *user, enum api_kind kind, const char *key, void *before, void *after)
{
	struct fixture *f = user;

	reconcile_changed(f->reconcile, kind, key, before, after, f->now, DAY + f->now);
}

static void on_synced(void *user)
{
	struct fixture *f = user;

	reconcile_synced(f->reconcile, f->now, DAY + f->now);
}

static void put(struct fixture *f, enum api_kind kind, json_object *json)
{
	struct err err = {0};
	struct api_object *obj = api_decode(kind, json, &err);

	if (!obj)
		fail_msg("%s", err.msg);
	cache_put(f->cache, obj);
}

/* Applies a JSON merge patch (RFC 7386). */
static void merge(json_object *target, json_object *patch)
{
	json_object_object_foreach(patch, key, value)
	{
		if (!value)
			json_object_object_del(target, key);
		else if (json_object_is_type(value, json_type_object))
			merge(json_child(target, key, "{}"), value);
		else
			json_object_object_add(target, key, json_object_get(value));
	}
}

/* Patches the Service, and delivers the watch event. */
static void edit(struct fixture *f, const char *text)
{
	_cleanup_(json_putp) json_object *patch = json_tokener_parse(text);
	char version[16];

	assert_non_null(patch);
	merge(f->service, patch);
	snprintf(version, sizeof(version), "%u", ++f->version);
	json_set(kube_json_get(f->service, "metadata"), "{'resourceVersion':%s}", version);
	put(f, API_SERVICE, f->service);
}

/* Advances the clock by TICK and executes the operator's writes. Returns whether there was one. */
static bool tick(struct fixture *f)
{
	struct kube_result result = {.ok = true, .status = 200, .body = f->service};
	struct write_request request;
	unsigned before = f->writes;
	const char *key;

	f->now += TICK;
	while (writer_fsm_next(f->writer, f->now, &key, &request)) {
		edit(f, buf_str(&request.body));
		write_request_fini(&request);
		writer_fsm_done(f->writer, key, &result, f->now);
		f->writes++;
		f->backoffs += writer_fsm_take_backoff(f->writer) > 0;
	}
	return f->writes > before;
}

static const char *ip_of_service(const struct fixture *f)
{
	json_object *ip = NULL;

	json_pointer_get(f->service, "/status/loadBalancer/ingress/0/ip", &ip);
	return ip ? json_object_get_string(ip) : "";
}

/* Starts the operator, which assigns 192.0.2.1 to the Service. */
static void fixture_init(struct fixture *f)
{
	_cleanup_(json_putp) json_object *pool =
		json_tokener_parse("{'metadata':{'namespace':'n','name':'pool'},"
				   "'spec':{'addresses':['192.0.2.1-192.0.2.4']}}");
	struct cache_subscription kinds[RECONCILE_KINDS_MAX];

	*f = (struct fixture){.service = json_new("{}")};
	f->reconcile = reconcile_new(&(struct reconcile_spec){
		.ns = "n", .pod_name = "", .lb_class = "", .enqueue = on_enqueue, .user = f});
	struct writer_spec spec = reconcile_writer_spec(f->reconcile, RECONCILE_SERVICES);
	size_t n = reconcile_watched_kinds(f->reconcile, kinds);

	f->writer = writer_fsm_new(&spec, NULL);
	f->cache = cache_new(&(struct cache_spec){kinds, n, false, on_change, on_synced, f});
	reconcile_set_cache(f->reconcile, f->cache);
	put(f, API_IPADDRESSPOOL, pool);
	edit(f, SERVICE);
	for (size_t i = 0; i < n; i++)
		cache_set_listed(f->cache, kinds[i].kind);
	assert_true(tick(f));
	assert_string_equal(ip_of_service(f), "192.0.2.1");
}

static void fixture_fini(struct fixture *f)
{
	writer_fsm_free(f->writer);
	reconcile_free(f->reconcile);
	cache_free(f->cache);
	json_object_put(f->service);
}

/* For a minute, another controller applies `patch` after each of the operator's writes. */
static void fight(struct fixture *f, const char *patch)
{
	edit(f, patch);
	for (usec_t end = f->now + 60 * USEC_PER_SEC; f->now < end;)
		if (tick(f))
			edit(f, patch);
}

static void test_toggling_is_not_a_conflict(void **state)
{
	static const char *const toggles[][2] = {
		{PORT(81), PORT(80)},
		{REQUEST(2), REQUEST(3)},
		{REQUEST(9), REQUEST(1)},
		{ANNOTATE(ANNOTATION_SHARING, "'other'"), ANNOTATE(ANNOTATION_SHARING, "'key'")},
		{ANNOTATE(ANNOTATION_SHARING, "null"), ANNOTATE(ANNOTATION_SHARING, "'key'")},
		{ANNOTATE(ANNOTATION_POOL, "'typo'"), ANNOTATE(ANNOTATION_POOL, "null")},
		{ANNOTATE(ANNOTATION_IPS, "'typo'"), ANNOTATE(ANNOTATION_IPS, "null")},
		{"{'spec':{'externalTrafficPolicy':'Local'}}",
		 "{'spec':{'externalTrafficPolicy':'Cluster'}}"},
		{"{'spec':{'type':'ClusterIP'}}", "{'spec':{'type':'LoadBalancer'}}"},
		/* The Service is deleted and created again. */
		{"{'metadata':{'uid':'b'},'status':null}",
		 "{'metadata':{'uid':'a'},'status':null}"},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(toggles); i++) {
		struct fixture f;

		fixture_init(&f);
		for (int round = 0; round < 200; round++) {
			edit(&f, toggles[i][round % 2]);
			if (!tick(&f) || f.backoffs > 0)
				fail_msg("%s: delayed in round %d", toggles[i][0], round);
		}
		fixture_fini(&f);
	}
}

static void test_a_conflict_is_damped(void **state)
{
	static const char *const reverts[] = {
		INGRESS("null"),
		INGRESS("[{'ip':'203.0.113.9'}]"),
		INGRESS("[{'hostname':'lb.example.com'}]"),
		ANNOTATE(ANNOTATION_FROM_POOL, "null"),
		"{'status':{'conditions':null}}",
		"{'status':null}",
		"{'metadata':{'annotations':{'" ANNOTATION_FROM_POOL "':'other'}},"
		"'status':{'loadBalancer':{'ingress':[{'ip':'203.0.113.9'}]}}}",
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(reverts); i++) {
		struct fixture f;

		fixture_init(&f);
		fight(&f, reverts[i]);
		/*
		 * 76 writes until the first backoff, and then one each after 1, 2, 4, 8 and 16 s.
		 * If the Provisional condition is removed, the first write is one of its own kind.
		 */
		unsigned first = !strstr(json_object_to_json_string(f.service), "NotAnnouncedYet");

		if (f.writes != 81 + first)
			fail_msg("%s: %u writes", reverts[i], f.writes);
		/* The write is repeated when the backoff ends. */
		for (int k = 0; k < 100; k++)
			tick(&f);
		assert_int_equal(f.writes, 82 + first);
		assert_string_equal(ip_of_service(&f), "192.0.2.1");
		fixture_fini(&f);
	}
}

/*
 * Clears the status `changes` times, every `period` ticks, as k3s's ServiceLB does during a
 * rollout. Returns the number of ticks after which the Service had no IP.
 */
static unsigned roll_out(struct fixture *f, unsigned changes, unsigned period)
{
	unsigned outage = 0;

	for (unsigned i = 0; i < changes * period; i++) {
		if (i % period == 0)
			edit(f, INGRESS("null"));
		tick(f);
		outage += *ip_of_service(f) == '\0';
	}
	return outage;
}

static void test_a_rollout_is_not_a_write_loop(void **state)
{
	struct fixture f;

	(void)state;
	fixture_init(&f);
	assert_int_equal(roll_out(&f, 12, 15), 0);
	assert_int_equal(roll_out(&f, 1000, 5), 0);
	for (int batch = 0; batch < 20; batch++)
		assert_int_equal(roll_out(&f, 25, 1) + roll_out(&f, 1, 110), 0);
	assert_int_equal(roll_out(&f, 70, 1), 0);
	fixture_fini(&f);
}

/* A burst that is mistaken for a loop must not delay the writes for the rest of the rollout. */
static void test_the_backoff_ends_when_reverts_slow_down(void **state)
{
	struct fixture f;

	(void)state;
	fixture_init(&f);
	assert_true(roll_out(&f, 100, 1) > 0);
	roll_out(&f, 10, 15);
	assert_int_equal(roll_out(&f, 100, 15), 0);
	fixture_fini(&f);
}

static void test_a_loop_is_bounded_at_any_pace(void **state)
{
	static const struct {
		unsigned delay, stall; /* ticks until the revert, and until every 50th revert */
		unsigned writes_max;   /* in ten minutes */
	} loops[] = {{0, 0, 100}, {3, 3, 320}, {4, 4, 1260}, {0, 20, 150}, {0, 200, 1260}};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(loops); i++) {
		struct fixture f;

		fixture_init(&f);
		for (unsigned t = 0, due = 0; t < 6000; t++) {
			if (tick(&f))
				due = t + (f.writes % 50 ? loops[i].delay : loops[i].stall);
			if (t == due)
				edit(&f, INGRESS("null"));
		}
		assert_in_range(f.writes, 20, loops[i].writes_max);
		fixture_fini(&f);
	}
}

/* Writes the ConfigurationState if it has changed. Returns whether that write had the text. */
static bool reports(struct fixture *f, const char *text)
{
	struct writer_spec spec = reconcile_writer_spec(f->reconcile, RECONCILE_STATE);
	bool found = false;

	for (int i = 0; i < 2; i++) { /* the object, and then its status */
		struct write_request request = {0};

		spec.next(spec.user, "controller", f->now, &request);
		found |= strstr(buf_str(&request.body), text) != NULL;
		spec.done(spec.user, "controller", request.verb, &(struct kube_result){.ok = true});
		write_request_fini(&request);
	}
	return found;
}

static void test_only_repeated_foreign_removals_are_reported(void **state)
{
	static const char *const tenant[] = {
		REQUEST(2),
		REQUEST(9),
		REQUEST(1),
		"{'spec':{'type':'ClusterIP'},'status':{'loadBalancer':null}}",
		"{'spec':{'type':'LoadBalancer'}}",
	};
	struct fixture f;

	(void)state;
	fixture_init(&f);
	for (size_t i = 0; i < 5 * ARRAY_SIZE(tenant); i++) {
		edit(&f, tenant[i % ARRAY_SIZE(tenant)]);
		tick(&f);
		assert_false(reports(&f, "d/web"));
	}
	roll_out(&f, 3, 610);
	roll_out(&f, 2, 6);
	assert_false(reports(&f, "d/web"));
	roll_out(&f, 1, 6);
	assert_true(reports(&f, "d/web"));
	roll_out(&f, 5, 300);
	assert_false(reports(&f, "\"Valid\""));
	roll_out(&f, 1, 610);
	assert_true(reports(&f, "\"Valid\""));
	fixture_fini(&f);
}

static void test_a_backoff_does_not_delay_an_edit(void **state)
{
	static const char *const edits[] = {REQUEST(3), "{'metadata':{'uid':'b'},'status':null}"};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(edits); i++) {
		struct fixture f;

		fixture_init(&f);
		fight(&f, ANNOTATE(ANNOTATION_FROM_POOL, "null"));
		edit(&f, "{'metadata':{'labels':{'unrelated':'edit'}}}");
		assert_false(tick(&f));
		edit(&f, edits[i]);
		assert_true(tick(&f));
		fixture_fini(&f);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_toggling_is_not_a_conflict),
		cmocka_unit_test(test_a_conflict_is_damped),
		cmocka_unit_test(test_a_rollout_is_not_a_write_loop),
		cmocka_unit_test(test_the_backoff_ends_when_reverts_slow_down),
		cmocka_unit_test(test_a_loop_is_bounded_at_any_pace),
		cmocka_unit_test(test_only_repeated_foreign_removals_are_reported),
		cmocka_unit_test(test_a_backoff_does_not_delay_an_edit),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
