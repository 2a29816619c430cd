/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The comparisons of operator/services, field by field: which differences cause a write or a
 * reload, and the order in which Services keep a contested IP.
 */
#include <json-c/json.h>

#include "metallb/xalloc.h"
#include "operator/ipam/request.h"
#include "operator/services/assigner_impl.h"
#include "operator/services/config_loader.h"
#include "operator/services/pool_status.h"
#include "tests/unit/support/cache_fill.h"
#include "tests/unit/support/fields.h"
#include "tests/unit/support/helpers.h"

#define MESSAGE "192.0.2.1 from pool p, 2001:db8::1 from pool p"

#define SHARING "uses TCP/80"

/* A Service and the result that it already reflects. */
struct sample {
	struct kv annotations[2];
	const char *ingress[2];
	struct api_condition conditions[3];
	struct service svc;
	struct assigner_result result;
};

static void sample_init(struct sample *s)
{
	*s = (struct sample){
		.annotations = {{ANNOTATION_FROM_POOL, "p"}, {ANNOTATION_LAST_IPS, "192.0.2.9"}},
		.ingress = {"192.0.2.1", "2001:db8::1"},
		.conditions = {{SERVICE_CONDITION_ALLOCATED, "True",
				assigner_reason_text(ASSIGNER_ALLOCATED), MESSAGE, 1, 100},
			       {ASSIGNER_HISTORY, "True", "ConfigurationChanged", "h", 1, 100},
			       {ASSIGNER_SHAREABLE, "True", "SharingKeySet", SHARING, 0, 100}},
		.svc = {.obj.meta = {.name = "web", .namespace = "ns", .created = 10},
			.external_traffic_policy = "Cluster",
			.ingress = {s->ingress, 2},
			.conditions = s->conditions,
			.n_conditions = 3},
		.result = {.managed = true,
			   .ips = {{ip_of("192.0.2.1"), ip_of("2001:db8::1")}, 2},
			   .pool = "p",
			   .last_ips = "192.0.2.9",
			   .history = "h",
			   .sharing = SHARING,
			   .condition = {true, true, ASSIGNER_ALLOCATED, MESSAGE}},
	};
	assert_true(strcmp(ANNOTATION_FROM_POOL, ANNOTATION_LAST_IPS) < 0); /* Labels are sorted. */
	s->svc.obj.meta.annotations = (struct labels){s->annotations, 2};
}

/* ---- Service status ---- */

static bool needs_patch(const struct sample *s)
{
	return assigner_patch(&s->svc, &s->result, true, 0, NULL);
}

static void test_result(void **state)
{
#define T struct assigner_result
	const struct field fields[] = {
		FIELD_IGNORED(T, arena, "storage"),
		FIELD_IGNORED(T, managed, "only suppresses writes"),
		FIELD_IGNORED(T, keep_ips, "only suppresses writes"),
		FIELD(T, ips.ip[0].b[3]),
		FIELD(T, ips.ip[1].b[15]),
		FIELD_TO(T, ips.ip[0], {0}),
		FIELD_TO(T, ips.ip[1], {0}),
		FIELD_TO(T, ips.n, 1),
		FIELD_TO(T, ips.n, 0),
		FIELD_TO(T, pool, "pp"),
		FIELD_TO(T, pool, NULL),
		FIELD_IGNORED(T, last_ips, "written only with another change"),
		FIELD_TO(T, history, "hh"),
		FIELD_TO(T, history, ""),
		FIELD_IGNORED(T, keep_condition, "only suppresses writes"),
		FIELD_TO(T, sharing, SHARING "0"),
		FIELD_TO(T, sharing, NULL),
		FIELD_TO(T, provisional, "192.0.2.1"),
		FIELD_TO(T, declined, "192.0.2.2"),
		FIELD(T, condition.wanted),
		FIELD(T, condition.status),
		FIELD_TO(T, condition.reason, ASSIGNER_INVALID_REQUEST),
		FIELD_TO(T, condition.message, MESSAGE "p"),
		FIELD_IGNORED(T, condition.since, "written only with another change"),
		FIELD_IGNORED(T, events, "not part of the status"),
		FIELD_IGNORED(T, n_events, "not part of the status"),
		FIELD_IGNORED(T, expires, "not part of the status"),
		FIELD_IGNORED(T, failed, "not part of the status"),
	};
#undef T
	struct sample s;

	(void)state;
	sample_init(&s);
	FIELDS_CHECK(&s.result, fields, !needs_patch(&s));
}

static void test_stored_status(void **state)
{
#define T struct api_condition
	const struct field allocated[] = {
		FIELD_TO(T, type, SERVICE_CONDITION_ALLOCATED "2"),
		FIELD_TO(T, status, "Unknown"),
		FIELD_TO(T, reason, "Other"),
		FIELD_TO(T, message, ""),
		FIELD_IGNORED(T, observed_generation, "an edit alone causes no write"),
		FIELD_IGNORED(T, last_transition, "written only with another change"),
	};
	const struct field history[] = {
		FIELD_TO(T, type, ASSIGNER_HISTORY "2"),
		FIELD_IGNORED(T, status, "constant"),
		FIELD_IGNORED(T, reason, "constant"),
		FIELD_TO(T, message, "hh"),
		FIELD_IGNORED(T, observed_generation, "not set"),
		FIELD_IGNORED(T, last_transition, "written only with another change"),
	};
#undef T
	const struct field annotation[] = {
		FIELD_TO(struct kv, key, ANNOTATION_FROM_POOL "2"),
		FIELD_TO(struct kv, value, ""),
	};
	const struct field ingress[] = {
		FIELD_TO(struct strs, items, (const char *[]){"192.0.2.10", "2001:db8::1"}),
		FIELD_TO(struct strs, items, (const char *[]){"192.0.2.1", ""}),
		FIELD_TO(struct strs, items, (const char *[]){"2001:db8::1", "192.0.2.1"}),
		FIELD_TO(struct strs, n, 1),
		FIELD_TO(struct strs, n, 0),
	};
	struct sample s;

	(void)state;
	sample_init(&s);
	FIELDS_CHECK(&s.conditions[0], allocated, !needs_patch(&s));
	FIELDS_CHECK(&s.conditions[1], history, !needs_patch(&s));
	FIELDS_CHECK(&s.annotations[0], annotation, !needs_patch(&s));
	FIELDS_CHECK(&s.svc.ingress, ingress, !needs_patch(&s));
	s.svc.obj.meta.annotations.n = 1; /* ANNOTATION_LAST_IPS alone causes no write. */
	assert_false(needs_patch(&s));
}

static void test_suppressed_writes(void **state)
{
	struct sample s;

	(void)state;
	sample_init(&s);
	s.result.pool = NULL;
	s.result.ips.n = 0;
	s.result.condition.status = false;
	s.result.history = NULL;
	s.result.keep_ips = true;
	assert_true(needs_patch(&s));
	assert_false(assigner_patch(&s.svc, &s.result, false, 0, NULL));
	s.result.keep_condition = true;
	assert_false(needs_patch(&s));
	s.result.keep_ips = false;
	assert_true(needs_patch(&s));
	s.result.managed = s.result.keep_condition = false;
	assert_false(needs_patch(&s));
}

/* ---- the order of Services ---- */

/* Checks that `first` precedes `second`, whichever is listed first. */
static void expect_order(const struct sample *first, const struct sample *second)
{
	const struct service *sorted[] = {&first->svc, &second->svc};
	const struct service *reversed[] = {&second->svc, &first->svc};

	assigner_sort(sorted, 2);
	assigner_sort(reversed, 2);
	assert_ptr_equal(sorted[0], &first->svc);
	assert_ptr_equal(reversed[0], &first->svc);
}

/* Each step reverses the order, so each key outranks the keys before it. */
static void test_order(void **state)
{
	struct sample a, b;

	(void)state;
	sample_init(&a);
	sample_init(&b);
	b.svc.obj.meta.name = "web2";
	expect_order(&a, &b);
	a.svc.obj.meta.namespace = "ns2";
	expect_order(&b, &a);
	b.svc.obj.meta.created++;
	expect_order(&a, &b);
	a.conditions[0].last_transition++;
	expect_order(&b, &a);
	b.svc.n_conditions = 0; /* assigned by MetalLB, at an unknown time */
	expect_order(&a, &b);
	a.conditions[0].message = "reworded by a later version";
	expect_order(&a, &b);
	a.conditions[0].reason = "AddedByALaterVersion";
	a.conditions[0].message = "192.0.2.1 (new), 2001:db8::1 from pool 192.0.2.7; a, 192.0.2.8";
	expect_order(&a, &b);
	for (size_t i = 0; i < 2; i++) { /* Another controller has replaced one of the IPs. */
		a.ingress[i] = i ? "2001:db8::2" : "92.0.2.1";
		a.ingress[1 - i] = b.ingress[1 - i];
		expect_order(&b, &a);
	}
	b.svc.ingress.n = 0;
	b.svc.obj.meta.created = 1;
	expect_order(&a, &b);
}

/* A new leader knows from the conditions which Service has been pending longest. */
static void test_pending_order(void **state)
{
	static const struct {
		const char *name, *status;
		enum assigner_reason reason;
		usec_t changed, history_changed; /* 0: no history */
	} cases[] = {
		{"fourth", "False", ASSIGNER_POOL_EXHAUSTED, 400, 100},
		{"allocated", "True", ASSIGNER_ALLOCATED, 100, 100},
		{"third", "True", ASSIGNER_PARTIALLY_ALLOCATED, 100, 300},
		{"second", "True", ASSIGNER_PARTIALLY_ALLOCATED, 200, 0},
		{"first", "False", ASSIGNER_NO_MATCHING_POOL, 150, 0},
	};
	struct sample samples[ARRAY_SIZE(cases)];
	const struct service *services[ARRAY_SIZE(cases)];
	struct assigner *as = assigner_new("");
	_cleanup_(buf_fini) struct buf order = {0};
	const char *key;

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct sample *s = &samples[i];

		sample_init(s);
		s->svc.type = "LoadBalancer";
		s->svc.obj.meta.name = cases[i].name;
		s->svc.n_conditions = cases[i].history_changed ? 2 : 1;
		s->conditions[0].status = cases[i].status;
		s->conditions[0].reason = assigner_reason_text(cases[i].reason);
		s->conditions[0].last_transition = cases[i].changed;
		s->conditions[1].last_transition = cases[i].history_changed;
		services[i] = &s->svc;
	}
	assigner_recall_pending(as, services, ARRAY_SIZE(services));
	for (size_t pos = 0; (key = assigner_next_pending(as, &pos));)
		buf_printf(&order, " %s", key);
	assert_string_equal(buf_str(&order), " ns/first ns/second ns/third ns/fourth");
	assigner_free(as);
}

/* ---- pools ---- */

static void ignore_change(void *user, enum api_kind kind, const char *key, void *before,
			  void *after)
{
	(void)user;
	(void)kind;
	(void)key;
	(void)before;
	(void)after;
}

static bool pool_status_is_current(struct reconcile_context *ctx)
{
	struct write_request request = {0};

	pool_status_writer_spec(ctx).next(ctx, "p", 0, &request);
	bool current = request.body.len == 0;

	buf_fini(&request.body);
	return current;
}

static void test_pool_status(void **state)
{
#define T            struct ipaddresspool
#define SPEC(member) FIELD_IGNORED(T, member, "reaches the counters through the allocator")
	const struct field fields[] = {
		FIELD_SKIPPED(T, obj, "identifies the pool"),
		SPEC(addresses),
		SPEC(avoid_addresses),
		FIELD_IGNORED(T, return_gateways, "does not affect the status"),
		SPEC(auto_assign),
		SPEC(avoid_buggy_ips),
		SPEC(has_allocation),
		SPEC(priority),
		SPEC(namespaces),
		SPEC(namespace_selectors),
		SPEC(service_selectors),
		FIELD(T, has_status),
		FIELD(T, assigned_v4),
		FIELD(T, assigned_v6),
		FIELD(T, available_v4),
		FIELD(T, available_v6),
	};
#undef T
	json_object *json =
		json_tokener_parse("{'metadata':{'namespace':'ns','name':'p'},"
				   "'spec':{'addresses':['192.0.2.0/30','2001:db8::/125']},"
				   "'status':{'assignedIPv4':0,'assignedIPv6':0,'availableIPv4':4,'"
				   "availableIPv6':8}}");
	struct ipaddresspool *pool = (void *)api_decode(API_IPADDRESSPOOL, json, &(struct err){0});
	const struct cache_subscription kind = {.kind = API_IPADDRESSPOOL};
	struct cache *cache = cache_new(&(struct cache_spec){&kind, 1, false, ignore_change});
	struct outbox outbox = {0};
	struct config_loader loader = {BACKEND_NATIVE, {&outbox, "ns"}};
	struct reconcile_context ctx = {&(struct reconcile_spec){.ns = "ns"}, cache,
					assigner_new("")};

	(void)state;
	cache_put(cache, &pool->obj);
	assert_true(config_loader_build(&loader, cache, 0, &(struct config *){NULL}));
	assigner_set_config(ctx.assigner, loader.config);
	FIELDS_CHECK(pool, fields, pool_status_is_current(&ctx));
	assigner_free(ctx.assigner);
	config_loader_fini(&loader);
	outbox_fini(&outbox);
	cache_free(cache);
	json_object_put(json);
}

static void test_configuration_update(void **state)
{
	static const struct kv label = {"k", "v"};
#define T struct meta
	const struct field pool[] = {
		FIELD_IGNORED(T, name, "immutable"),
		FIELD_IGNORED(T, namespace, "immutable"),
		FIELD_TO(T, uid, "11"),
		FIELD_IGNORED(T, resource_version, "also changes with the status"),
		FIELD(T, generation),
		FIELD_TO(T, labels, {&label, 1}),
		FIELD_IGNORED(T, annotations, "not part of the configuration"),
		FIELD_IGNORED(T, created, "changes only with the UID"),
		FIELD_IGNORED(T, deleting, "a pool applies until it is deleted"),
	};
	const struct field namespace[] = {
		FIELD_IGNORED(T, name, "immutable"),
		FIELD_IGNORED(T, namespace, "not set"),
		FIELD_IGNORED(T, uid, "not selectable"),
		FIELD_IGNORED(T, resource_version, "not selectable"),
		FIELD_IGNORED(T, generation, "not selectable"),
		FIELD_TO(T, labels, {&label, 1}),
		FIELD_IGNORED(T, annotations, "not selectable"),
		FIELD_IGNORED(T, created, "not selectable"),
		FIELD_IGNORED(T, deleting, "not selectable"),
	};
#undef T
	struct api_object a = {API_IPADDRESSPOOL, "", {"p", .uid = "1", .generation = 2}}, b = a;

	(void)state;
	FIELDS_CHECK(&b.meta, pool, !config_loader_changed(&a, &b));
	a.meta.generation = b.meta.generation = 0; /* unknown */
	assert_true(config_loader_changed(&a, &b));
	a.kind = b.kind = API_NAMESPACE;
	FIELDS_CHECK(&b.meta, namespace, !config_loader_changed(&a, &b));
	assert_true(config_loader_changed(NULL, &b));
	assert_true(config_loader_changed(&a, NULL));
}

static void on_enqueue(void *user, enum reconcile_target target, const char *key)
{
	(void)target;
	(void)key;
	*(bool *)user = true;
}

static bool node_update_is_ignored(const struct node *before, const struct node *after)
{
	bool enqueued = false;
	struct reconcile_spec spec = {"ns", BACKEND_NATIVE, "", "", on_enqueue, &enqueued};
	struct cache_subscription kinds[RECONCILE_KINDS_MAX];
	struct reconcile *r = reconcile_new(&spec);
	struct cache *cache = cache_new(&(struct cache_spec){
		kinds, reconcile_watched_kinds(r, kinds), false, ignore_change});

	reconcile_set_cache(r, cache);
	reconcile_changed(r, API_NODE, "n", before, after, 0, 0);
	reconcile_free(r);
	cache_free(cache);
	return !enqueued;
}

static void test_node_update(void **state)
{
#define UNUSED(member) FIELD_IGNORED(struct node, member, "not used for allocation")
	const struct field fields[] = {
		UNUSED(obj),
		UNUSED(network_unavailable),
		UNUSED(ready),
		FIELD_TO(struct node, addresses, {(const char *[]){"192.0.2.10"}, 1}),
		FIELD_TO(struct node, addresses, {0}),
		UNUSED(has_internal_ip),
		UNUSED(has_external_ip),
		UNUSED(pod_cidrs),
	};
	struct node a = {.addresses = {(const char *[]){"192.0.2.1"}, 1}}, b = a;

	(void)state;
	FIELDS_CHECK(&b, fields, node_update_is_ignored(&a, &b));
	assert_false(node_update_is_ignored(NULL, &a));
	assert_false(node_update_is_ignored(&a, NULL));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_result),
		cmocka_unit_test(test_stored_status),
		cmocka_unit_test(test_suppressed_writes),
		cmocka_unit_test(test_order),
		cmocka_unit_test(test_pending_order),
		cmocka_unit_test(test_pool_status),
		cmocka_unit_test(test_configuration_update),
		cmocka_unit_test(test_node_update),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
