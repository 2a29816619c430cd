/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Compares plan_allocate() with the operator over random pool edits. The operator's reconciler,
 * cache and writer keep running from edit to edit, against a model of the API server that applies
 * their patches. Each prediction starts from the stored objects alone.
 *
 * Usage: plan_allocate_test [FIRST_SEED COUNT]
 */
#include "operator/cli/plan/allocate.h"
#include "operator/ipam/request.h"
#include "operator/services/reconcile.h"
#include "tests/unit/support/cache_fill.h"
#include "tests/unit/support/helpers.h"
#include "tests/unit/support/json_patch.h"

#define NS    "metallb-system"
#define POOLS 3
#define STEPS 12
/* Pool i has some of the blocks i, i + POOLS, ... of each family, so that pools never overlap. */
#define BLOCKS_PER_POOL 3

static uint32_t first_seed = 1, n_seeds = 40;

static struct world {
	uint32_t seed, random;
	unsigned size; /* about as many Services exist, and a block has up to a quarter as many IPs
			*/
	unsigned version, n_created;
	usec_t now;                                        /* both monotonic and wall-clock time */
	json_object *specs[POOLS], *previous_specs[POOLS]; /* NULL if the pool does not exist */
	json_object *services;                             /* "namespace/name" -> Service */
	struct reconcile *reconcile;
	struct cache *cache;
	struct writer_fsm *writer;
} w;

static unsigned below(unsigned n)
{
	return random_u32(&(struct random_source){random_fill, &w.random}) % n;
}

static bool one_in(unsigned n)
{
	return below(n) == 0;
}

/* ---- the operator and the API server ---- */

static void on_enqueue(void *user, enum reconcile_target target, const char *key)
{
	(void)user;
	if (target == RECONCILE_SERVICES)
		writer_fsm_enqueue(w.writer, key, w.now);
}

static void on_change(void *user, enum api_kind kind, const char *key, void *before, void *after)
{
	(void)user;
	reconcile_changed(w.reconcile, kind, key, before, after, w.now, w.now);
}

static void on_synced(void *user)
{
	(void)user;
	reconcile_synced(w.reconcile, w.now, w.now);
}

/* Gives the object a new resourceVersion, and delivers the watch event. */
static void deliver(enum api_kind kind, json_object *json)
{
	_cleanup_free_ char *version = xasprintf("%u", ++w.version);
	struct err err = {0};

	json_set(kube_json_get(json, "metadata"), "{'resourceVersion':%s}", version);
	struct api_object *obj = api_decode(kind, json, &err);

	if (!obj)
		fail_msg("%s", err.msg);
	cache_put(w.cache, obj);
}

static void operator_start(void)
{
	struct cache_subscription kinds[RECONCILE_KINDS_MAX];

	w.reconcile = reconcile_new(&(struct reconcile_spec){
		.ns = NS, .pod_name = "", .lb_class = "", .enqueue = on_enqueue});
	struct writer_spec spec = reconcile_writer_spec(w.reconcile, RECONCILE_SERVICES);
	size_t n = reconcile_watched_kinds(w.reconcile, kinds);

	w.writer = writer_fsm_new(&spec, NULL);
	w.cache = cache_new(&(struct cache_spec){kinds, n, false, on_change, on_synced});
	reconcile_set_cache(w.reconcile, w.cache);
	for (size_t i = 0; i < n; i++)
		cache_set_listed(w.cache, kinds[i].kind);
}

static void complete(const char *key, struct write_request *request)
{
	_cleanup_(json_putp) json_object *patch = json_tokener_parse(buf_str(&request->body));
	json_object *service = kube_json_get(w.services, key);

	assert_int_equal(request->verb, WRITER_MERGE_PATCH);
	assert_string_equal(kube_meta_str(patch, "resourceVersion"),
			    kube_meta_str(service, "resourceVersion"));
	json_merge_patch(service, patch);
	write_request_fini(request);
	deliver(API_SERVICE, service);
	writer_fsm_done(w.writer, key,
			&(struct kube_result){.ok = true, .status = 200, .body = service}, w.now);
}

/* Runs the operator until it has nothing to write. Concurrent writes complete together. */
static void settle(void)
{
	struct write_request requests[ASSIGNER_WRITES_MAX + 1];
	const char *keys[ARRAY_SIZE(requests)];
	size_t n;

	do {
		for (n = 0; writer_fsm_next(w.writer, w.now, &keys[n], &requests[n]);)
			n++;
		for (size_t i = 0; i < n; i++)
			complete(keys[i], &requests[i]);
	} while (n > 0);
	struct outbox outbox = reconcile_take_outbox(w.reconcile);

	outbox_fini(&outbox);
}

/* Usually seconds pass, and sometimes the day after which a replacement IP becomes final. */
static void pass_time(void)
{
	w.now += (one_in(15) ? 25 * 3600 : 1 + below(100)) * USEC_PER_SEC;
	settle();
}

/* ---- random objects ---- */

static const char *random_namespace(void)
{
	return one_in(2) ? "a" : "b";
}

static json_object *random_addresses(unsigned pool)
{
	json_object *list = json_new("[]");

	while (json_count(list) == 0)
		for (unsigned i = 0; i < 2 * BLOCKS_PER_POOL; i++) {
			unsigned block = pool + i / 2 * POOLS, last = 1 + below(w.size / 4);
			_cleanup_free_ char *range =
				i % 2 ? xasprintf("fd00:%u::1-fd00:%u::%x", block, block, last)
				      : xasprintf("10.0.%u.1-10.0.%u.%u", block, block, last);

			if (one_in(2))
				json_append(list, "%s", range);
		}
	return list;
}

/* Returns a copy of `old`, which may be NULL, with one field changed. */
static json_object *random_spec(unsigned pool, json_object *old)
{
	json_object *spec = json_new("{}");
	unsigned choice = old ? below(8) : 7;

	if (old)
		json_merge_patch(spec, old);
	if (choice == 0 && kube_json_get(spec, "autoAssign"))
		json_object_object_del(spec, "autoAssign");
	else if (choice == 0)
		json_set(spec, "{'autoAssign':false}");
	else if (choice == 1)
		json_object_object_del(spec, "serviceAllocation");
	else if (choice < 4)
		json_set(spec, "{'serviceAllocation':{'priority':%u, 'namespaces':[%s]}}", below(3),
			 random_namespace());
	else
		json_set(spec, "{'addresses':%p}", random_addresses(pool));
	return spec;
}

/* Creates, edits or deletes a pool, or undoes its last change. Pool 0 is never deleted. */
static void change_spec(unsigned pool)
{
	json_object *old = w.specs[pool], *previous = w.previous_specs[pool];

	if (previous && one_in(3))
		w.specs[pool] = json_object_get(previous);
	else
		w.specs[pool] = old && pool > 0 && one_in(8) ? NULL : random_spec(pool, old);
	json_object_put(previous);
	w.previous_specs[pool] = old;
}

static json_object *pool_json(unsigned pool, json_object *spec)
{
	const char name[] = {'p', (char)('0' + pool), '\0'};

	return json_new("{'apiVersion':'metallb.io/v1beta1', 'kind':'IPAddressPool', "
			"'metadata':{'namespace':%s, 'name':%s}, 'spec':%p}",
			NS, name, json_object_get(spec));
}

static void store_pool(unsigned pool)
{
	_cleanup_(json_putp) json_object *json = pool_json(pool, w.specs[pool]);
	_cleanup_free_ char *key = kube_key(NS, kube_meta_str(json, "name"));

	if (w.specs[pool])
		deliver(API_IPADDRESSPOOL, json);
	else
		cache_remove(w.cache, API_IPADDRESSPOOL, key);
	settle();
}

static void add_requests(json_object *service)
{
	json_object *annotations =
		json_child(kube_json_get(service, "metadata"), "annotations", "{}");
	_cleanup_free_ char *pool = xasprintf("p%u", below(POOLS));
	_cleanup_free_ char *ip = xasprintf("10.0.%u.1", below(POOLS * BLOCKS_PER_POOL));

	if (one_in(5))
		json_set(annotations, "{%s:'key'}", ANNOTATION_SHARING);
	if (one_in(6))
		json_set(annotations, "{%s:%s}", ANNOTATION_POOL, pool);
	else if (one_in(8))
		json_set(annotations, "{%s:%s}", ANNOTATION_IPS, ip);
}

static void create_service(void)
{
	static const char *const policies[] = {"SingleStack", "PreferDualStack",
					       "RequireDualStack"};
	static const char *const families[] = {"IPv4", "IPv6"}, *const ips[] = {"10.96.0.1",
										"fd96::1"};
	unsigned policy = below(3), first = one_in(3);
	_cleanup_free_ char *name = xasprintf("s%u-%u", below(10), w.n_created++);
	const char *ns = random_namespace();
	_cleanup_free_ char *key = kube_key(ns, name);
	char created[32];
	json_object *service = json_new(
		"{'apiVersion':'v1', 'kind':'Service', 'metadata':{'namespace':%s, 'name':%s, "
		"'uid':%s, 'creationTimestamp':%s}, 'spec':{'type':'LoadBalancer', "
		"'ipFamilyPolicy':%s, 'ipFamilies':[], 'clusterIPs':[], 'ports':[{'port':%u}]}}",
		ns, name, name, clock_format_rfc3339(w.now, created), policies[policy],
		80 + below(3));

	for (unsigned i = first; i <= first + (policy > 0); i++) {
		json_append(json_at(service, "spec", "ipFamilies"), "%s", families[i % 2]);
		json_append(json_at(service, "spec", "clusterIPs"), "%s", ips[i % 2]);
	}
	add_requests(service);
	json_set(w.services, "{%s:%p}", key, service);
	deliver(API_SERVICE, service);
	settle();
}

static void replace_service(void)
{
	unsigned skip = below(w.size);

	json_object_object_foreach(w.services, key, service)
	{
		(void)service;
		if (skip-- > 0)
			continue;
		cache_remove(w.cache, API_SERVICE, key);
		json_object_object_del(w.services, key);
		break;
	}
	settle();
	create_service();
}

/* ---- the comparison ---- */

static void describe(const struct service *svc, const char *pool, struct buf *out)
{
	const struct api_condition *history = service_find_condition(svc, ASSIGNER_HISTORY);

	buf_printf(out, "%s/%s has [", svc->obj.meta.namespace, svc->obj.meta.name);
	for (size_t i = 0; i < svc->ingress.n; i++)
		buf_printf(out, "%s%s", i ? " " : "", svc->ingress.items[i]);
	buf_printf(out, "] from pool \"%s\", reason %s, history \"%s\"", pool ? pool : "",
		   cluster_allocated_condition(svc).reason, history ? history->message : "");
}

static void compare(const struct plan_allocation *planned, const char *key, unsigned step)
{
	const struct service *svc = kube_store_find(cache_store(w.cache, API_SERVICE), key);
	_cleanup_(buf_fini) struct buf predicted = {0}, actual = {0};

	describe(planned->svc, planned->pool, &predicted);
	describe(svc, request_annotation(svc, ANNOTATION_FROM_POOL), &actual);
	if (strcmp(buf_str(&predicted), buf_str(&actual)) != 0)
		fail_msg("seed %u, edit %u:\nplan:     %s\noperator: %s", w.seed, step,
			 buf_str(&predicted), buf_str(&actual));
	assert_int_equal(*planned->reason != 0, planned->svc->ingress.n == 0);
}

/* Returns the model of `plan --cluster` with the edited pool, or after the pool's deletion. */
static struct cluster *model_new(struct facts *facts, unsigned edited)
{
	json_object *pools = facts->results[FACT_POOLS].value = json_new("[]");
	json_object *services = facts->results[FACT_SERVICES].value = json_new("[]");
	struct docs docs;

	for (unsigned i = 0; i < POOLS; i++) {
		json_object *stored = i == edited ? w.previous_specs[i] : w.specs[i];

		if (stored && w.specs[i])
			json_append(pools, "%p", pool_json(i, stored));
	}
	json_object_object_foreach(w.services, key, service)
	{
		(void)key;
		json_append(services, "%p", json_object_get(service));
	}
	docs_init(&docs, facts);
	if (w.specs[edited])
		docs_add(&docs, pool_json(edited, w.specs[edited]), "-", 1);
	return cluster_build(facts, &docs, NULL);
}

static void edit_and_compare(unsigned step)
{
	_cleanup_(facts_fini) struct facts facts = {.ns = NS};
	unsigned pool = below(POOLS);

	do
		change_spec(pool);
	while (json_object_equal(w.specs[pool], w.previous_specs[pool]));
	struct cluster *cl = model_new(&facts, pool);
	const struct plan_allocation *planned = plan_allocate(cl, w.now);

	store_pool(pool);
	assert_int_equal(cl->n_services, w.size);
	for (size_t i = 0; i < cl->n_services; i++)
		compare(&planned[i], cl->services[i].key, step);
	cluster_free(cl);
}

static void run_seed(uint32_t seed, unsigned size)
{
	w = (struct world){seed, seed, size, .now = 1800000000 * USEC_PER_SEC,
			   .services = json_new("{}")};
	operator_start();
	for (unsigned pool = 0; pool < POOLS; pool++) {
		change_spec(pool);
		store_pool(pool);
	}
	for (unsigned i = 0; i < size; i++) {
		create_service();
		if (one_in(2))
			pass_time();
	}
	for (unsigned step = 0; step < STEPS; step++) {
		if (one_in(4))
			replace_service();
		pass_time();
		edit_and_compare(step);
	}
	writer_fsm_free(w.writer);
	reconcile_free(w.reconcile);
	cache_free(w.cache);
	json_object_put(w.services);
	for (unsigned pool = 0; pool < POOLS; pool++) {
		json_object_put(w.specs[pool]);
		json_object_put(w.previous_specs[pool]);
	}
}

static void test_random_pool_edits(void **state)
{
	(void)state;
	/* In every twentieth seed, an edit can need more writes than the operator sends at once. */
	for (uint32_t seed = first_seed; seed < first_seed + n_seeds; seed++)
		run_seed(seed, seed % 20 ? 12 : 3 * ASSIGNER_WRITES_MAX);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_random_pool_edits)};

	if (argc == 3) {
		first_seed = (uint32_t)strtoul(argv[1], NULL, 10);
		n_seeds = (uint32_t)strtoul(argv[2], NULL, 10);
	}
	return cmocka_run_group_tests(tests, NULL, NULL);
}
