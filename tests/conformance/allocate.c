/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Replays the "allocate" conformance cases. Runs a case's operations through the operator's
 * allocation logic, as shipped. After each operation has
 * converged, compares IPs, pool annotations, counters and Event reasons with MetalLB's.
 */
#include <stdio.h>
#include <string.h>

#include "metallb/buf.h"
#include "metallb/table.h"
#include "metallb/xalloc.h"
#include "operator/ipam/request.h"
#include "operator/services/assigner.h"
#include "tests/conformance/conformance.h"
#include "tests/unit/support/prefix_summarize.h"

#define WALL       (1700000000 * USEC_PER_SEC) /* the time of the first step */
#define ROUNDS_MAX 1000u                       /* maximum number of reconciliations per step */

struct run {
	json_object *test;
	struct conf_result *result;
	struct conf_store *store;
	struct assigner *services;
	struct config *config; /* the applied configuration, or NULL */
	struct table dirty;    /* work queue of Service keys */
	struct table events;   /* set of this step's Events, as "SERVICE TYPE REASON" */
	struct table
		emitted; /* those of `events` that the operator does not suppress as duplicates */
	const char *step;
	usec_t wall;
	json_object *before;  /* the previous step's expectation, or NULL */
	const char *diverged; /* name of the deliberate difference that ended the case, or NULL */
};

/* ---- reconciling one Service ---- */

static json_object *find_service(const struct run *r, const char *key)
{
	_cleanup_free_ char *ns = xstrdup(key);
	char *slash = strchr(ns, '/');

	*slash = '\0';
	return conf_store_find(r->store, "Service", ns, slash + 1);
}

static void record_events(struct run *r, const char *key, const struct assigner_result *result)
{
	for (size_t i = 0; i < result->n_events; i++) {
		const struct assigner_event *e = &result->events[i];
		_cleanup_free_ char *text =
			xasprintf("%s %s %s", key, e->warning ? "Warning" : "Normal",
				  assigner_reason_text(e->reason));

		table_set(&r->events, text, r);
		if (!e->duplicate)
			table_set(&r->emitted, text, r);
		if (r->result->verbose)
			printf("    %s: %s\n", text, e->message);
	}
}

/* Applies the patch as the API server would. */
static void apply_patch(struct run *r, const struct service *svc, const char *patch)
{
	json_object *json = json_tokener_parse(patch);

	json_object_object_del(json_object_object_get(json, "metadata"), "resourceVersion");
	if (!conf_store_patch(r->store, "Service", svc->obj.meta.namespace, svc->obj.meta.name,
			      json))
		conf_mismatch(r->result, "case", NULL, "%s: the patch of %s cannot be applied",
			      r->step, svc->obj.meta.name);
	json_object_put(json);
}

/* Reports a new or changed Service to the allocator and enqueues it, as the watch would. */
static void service_changed(struct run *r, const char *key)
{
	json_object *json = find_service(r, key);
	struct err err = {0};
	struct api_object *obj = json ? api_decode(API_SERVICE, json, &err) : NULL;

	if (obj)
		assigner_observe(r->services, (const struct service *)obj, r->wall);
	api_object_free(obj);
	table_set(&r->dirty, key, r);
}

static void reconcile_key(struct run *r, const char *key)
{
	json_object *json = find_service(r, key);
	struct assigner_result result;
	_cleanup_(buf_fini) struct buf patch = {0};
	struct err err = {0};

	if (!json)
		return;
	struct service *svc = (struct service *)api_decode(API_SERVICE, json, &err);

	if (!svc) {
		conf_mismatch(r->result, "decode", NULL, "%s: %s", r->step, err.msg);
		return;
	}
	assigner_reconcile(r->services, svc, r->wall, &result);
	record_events(r, key, &result);
	if (assigner_patch(svc, &result, true, r->wall, &patch)) {
		apply_patch(r, svc, buf_str(&patch));
		service_changed(r, key);
	}
	assigner_result_fini(&result);
	api_object_free(&svc->obj);
}

/* ---- reconciling until nothing changes ---- */

static void resync(struct run *r)
{
	size_t n;
	_cleanup_free_ struct api_object **list = conf_store_decode(r->store, API_SERVICE, &n);
	_cleanup_free_ const struct service **services = xcalloc(n + 1, sizeof(*services));

	for (size_t i = 0; i < n; i++)
		services[i] = (const struct service *)list[i];
	assigner_resync(r->services, services, n, r->wall);
	for (size_t i = 0; i < n; i++) {
		const struct meta *meta = &services[i]->obj.meta;
		_cleanup_free_ char *key = xasprintf("%s/%s", meta->namespace, meta->name);

		table_set(&r->dirty, key, r);
	}
	for (size_t i = 0; i < n; i++)
		api_object_free(list[i]);
}

static void settle(struct run *r)
{
	const char *waiting;

	for (size_t round = 0; round < ROUNDS_MAX; round++) {
		size_t pos = 0;
		struct table_entry *e = table_next(&r->dirty, &pos);

		if (e) {
			_cleanup_free_ char *key = xstrdup(e->key);

			table_del(&r->dirty, key);
			reconcile_key(r, key);
			continue;
		}
		if (!assigner_take_recheck(r->services))
			return;
		pos = 0;
		while ((waiting = assigner_next_pending(r->services, &pos)) != NULL)
			table_set(&r->dirty, waiting, r);
	}
	conf_mismatch(r->result, "rest", NULL, "%s: does not converge", r->step);
}

/* ---- configuration ---- */

/*
 * Builds the configuration from the store and returns our result, "accept" or "reject". If we
 * reject the configuration or MetalLB did (`rejected`), the previous configuration stays in effect,
 * so that later steps remain comparable.
 */
static const char *load_config(struct run *r, bool rejected)
{
	struct conf_objects objs;
	struct config_options opt = {.backend = conf_backend(r->test)};
	struct config *config;
	struct err why = {0};

	conf_objects_load(r->store, &objs);
	/* The allocator sees only pools, communities and namespaces. */
	struct objects seen = {
		.pools = objs.list.pools,
		.n_pools = objs.list.n_pools,
		.communities = objs.list.communities,
		.n_communities = objs.list.n_communities,
		.namespaces = objs.list.namespaces,
		.n_namespaces = objs.list.n_namespaces,
		.bgp_extras = "",
	};
	objs.list = seen;
	bool ok = conf_build(&objs, &opt, &config, &why);

	if (ok && *why.msg)
		r->result->cause = why;
	if (ok && !rejected && (!r->config || !config_equal(r->config, config))) {
		assigner_set_config(r->services, config);
		config_free(r->config);
		r->config = config;
		resync(r);
	} else if (ok) {
		config_free(config);
	} else if (r->result->verbose) {
		printf("    configuration rejected: %s\n", why.msg);
	}
	conf_objects_free(&objs);
	return ok ? "accept" : "reject";
}

static void restart(struct run *r)
{
	assigner_free(r->services);
	config_free(r->config);
	r->config = NULL;
	r->services = assigner_new(conf_text(r->test, "input.loadBalancerClass"));
}

/* ---- comparing with MetalLB's results ---- */

static void add_ingress_text(json_object *entry, struct buf *out)
{
	const char *ip = json_object_is_type(entry, json_type_string)
				 ? json_object_get_string(entry)
				 : conf_text(entry, "ip");

	buf_printf(out, "%s%s", out->len ? " " : "", *ip ? ip : conf_text(entry, "hostname"));
}

/* Formats a Service's IPs and pool as "address address (pool)". */
static void service_text(json_object *ingress, const char *pool, struct buf *out)
{
	for (size_t i = 0; ingress && i < json_object_array_length(ingress); i++)
		add_ingress_text(json_object_array_get_idx(ingress, i), out);
	buf_printf(out, " (%s)", pool);
}

/* Returns whether this step expects a Service to change its IP from `address` to another IP. */
static bool was_moved_from(const struct run *r, json_object *want, const char *address)
{
	json_object *before = r->before ? conf_get(r->before, "services") : NULL;

	if (!before)
		return false;
	json_object_object_foreach(before, key, was)
	{
		json_object *now = json_object_object_get(want, key);
		_cleanup_(buf_fini) struct buf old = {0}, new = {0};

		service_text(conf_get(was, "ingress"), "", &old);
		service_text(now ? conf_get(now, "ingress") : NULL, "", &new);
		if (strstr(buf_str(&old), address) && !strstr(buf_str(&new), address) &&
		    strcmp(buf_str(&new), " ()") != 0)
			return true;
	}
	return false;
}

/* Returns whether the address lies in a pool whose namespaceSelectors select no namespace. */
static bool is_unselected(const struct run *r, const char *address)
{
	const struct config_pool *pool = NULL;
	struct ip ip;

	if (r->config && ip_parse_n(address, strcspn(address, " "), &ip))
		pool = config_pool_of(r->config, &ip);
	return pool && pool->has_allocation && pool->namespaces.n == 0 &&
	       pool->service_selectors.n == 0;
}

/*
 * Returns whether a PreferDualStack Service with two cluster IPs has the one IP that it requests.
 */
static bool has_one_requested_ip(json_object *json)
{
	struct err err = {0};
	struct service *svc = (struct service *)api_decode(API_SERVICE, json, &err);
	struct alloc_ips request;
	struct ip ip;

	if (!svc)
		return false;
	bool found = request_policy(svc) == ALLOC_PREFER_DUAL && svc->cluster_ips.n == 2 &&
		     request_ips(svc, &request, &err) && request.n == 1 && svc->ingress.n == 1 &&
		     ip_parse(svc->ingress.items[0], &ip) && ip_eq(&ip, &request.ip[0]);

	api_object_free(&svc->obj);
	return found;
}

/*
 * Returns the name of the deliberate difference from MetalLB (see exceptions.json) that explains
 * why `service` has the IPs `actual` instead of `expected`, or NULL.
 */
static const char *known_divergence(const struct run *r, json_object *want, json_object *service,
				    const char *expected, const char *actual)
{
	bool want_none = strcmp(expected, " ()") == 0, got_none = strcmp(actual, " ()") == 0;

	/* The pool annotation names two pools, and MetalLB provides at most one family. */
	if (strchr(actual, ',') && strchr(expected, ' ') == strrchr(expected, ' '))
		return "two-pools";
	/* We write the pool annotation with every IP, so another controller wrote this one. */
	if (want_none && !got_none && strstr(actual, " ()"))
		return "foreign-status";
	if (want_none && !got_none && has_one_requested_ip(service))
		return "one-requested-ip";
	if (want_none && !got_none) {
		_cleanup_free_ char *address = xstrndup(actual, strcspn(actual, " "));

		if (was_moved_from(r, want, address))
			return "waiter-served";
	}
	if (got_none && !want_none && is_unselected(r, expected))
		return "unselected-pool";
	return NULL;
}

static void compare_services(struct run *r, json_object *want)
{
	json_object_object_foreach(want, key, w)
	{
		json_object *got = find_service(r, key), *annotations, *pool = NULL;
		_cleanup_(buf_fini) struct buf expected = {0}, actual = {0};

		service_text(conf_get(w, "ingress"), conf_text(w, "pool"), &expected);
		annotations = got ? conf_get(got, "metadata.annotations") : NULL;
		if (annotations)
			pool = json_object_object_get(annotations,
						      "metallb.io/ip-allocated-from-pool");
		service_text(got ? conf_get(got, "status.loadBalancer.ingress") : NULL,
			     pool ? json_object_get_string(pool) : "", &actual);
		if (strcmp(buf_str(&expected), buf_str(&actual)) != 0)
			r->diverged = known_divergence(r, want, got, buf_str(&expected),
						       buf_str(&actual));
		if (strcmp(buf_str(&expected), buf_str(&actual)) != 0)
			conf_mismatch(r->result, r->diverged ? r->diverged : "addresses", NULL,
				      "%s: %s: want %s, got %s", r->step, key, buf_str(&expected),
				      buf_str(&actual));
		if (r->diverged)
			return;
	}
}

static int64_t member_int(json_object *o, const char *name)
{
	json_object *v = o ? json_object_object_get(o, name) : NULL;

	return v ? json_object_get_int64(v) : 0;
}

/*
 * Returns the mismatch category for a pool's counters. Two MetalLB bugs have their own categories:
 * with avoidBuggyIPs it subtracts two IPs for a /32 that ends in .0 or .255, and its IP count
 * overflows at 2^63.
 */
static const char *counters_aspect(const struct run *r, const char *name, int64_t want)
{
	const struct config_pool *pool = r->config ? config_find_pool(r->config, name) : NULL;

	if (want < 0)
		return "counters-overflow";
	for (size_t i = 0; pool && pool->avoid_buggy_ips && i < pool->n_ranges; i++) {
		struct prefix all[PREFIXES_PER_RANGE];
		size_t n = prefix_summarize(&pool->ranges[i].range, all);

		for (size_t j = 0; j < n; j++)
			if (all[j].ip.family == IP_V4 && all[j].len == 32 &&
			    config_ip_is_buggy(&all[j].ip))
				return "counters-buggy";
	}
	return "counters";
}

static void compare_pool(struct run *r, const char *name, json_object *want)
{
	static const char *const assigned[] = {"assignedIPv4", "assignedIPv6"};
	static const char *const available[] = {"availableIPv4", "availableIPv6"};
	const struct allocator *a = assigner_allocator(r->services);
	struct alloc_counters c = {0};

	for (size_t i = 0; i < allocator_n_pools(a); i++) {
		allocator_counters(a, i, &c);
		if (strcmp(c.pool, name) == 0)
			break;
		c = (struct alloc_counters){0};
	}
	for (unsigned f = 0; f < FAM_COUNT; f++)
		if (member_int(want, assigned[f]) != c.in_use[f] ||
		    member_int(want, available[f]) != c.available[f])
			conf_mismatch(r->result,
				      counters_aspect(r, name, member_int(want, available[f])),
				      NULL,
				      "%s: pool %s %s: want %lld assigned, %lld available, got "
				      "%lld, %lld",
				      r->step, name, fam_name(f),
				      (long long)member_int(want, assigned[f]),
				      (long long)member_int(want, available[f]),
				      (long long)c.in_use[f], (long long)c.available[f]);
}

static void compare_events(struct run *r, json_object *want)
{
	struct table wanted;

	if (!want || json_object_is_type(want, json_type_null))
		return;
	table_init(&wanted);
	for (size_t i = 0; i < json_object_array_length(want); i++) {
		json_object *e = json_object_array_get_idx(want, i);
		_cleanup_free_ char *text = xasprintf("%s %s %s", conf_text(e, "service"),
						      conf_text(e, "type"), conf_text(e, "reason"));

		table_set(&wanted, text, r);
		if (!table_find(&r->events, text))
			conf_mismatch(r->result, "events", conf_text(e, "reason"),
				      "%s: missing event %s: %s", r->step, text,
				      conf_text(e, "message"));
	}
	table_for_each (&r->emitted, e) {
		if (!table_find(&wanted, e->key))
			conf_mismatch(r->result, "events", strrchr(e->key, ' ') + 1,
				      "%s: surplus event %s", r->step, e->key);
	}
	table_fini(&wanted);
}

static void compare(struct run *r, json_object *want, const char *verdict)
{
	const char *wanted = conf_text(want, "config.verdict");
	json_object *pools = conf_get(want, "pools");

	if (strcmp(wanted, verdict) != 0)
		conf_mismatch(r->result, "verdict", conf_message(conf_get(want, "config"), "error"),
			      "%s: configuration: want %s, got %s", r->step, wanted, verdict);
	compare_services(r, conf_get(want, "services"));
	if (r->diverged)
		return;
	if (pools) {
		json_object_object_foreach(pools, name, counters)
		{
			compare_pool(r, name, counters);
		}
	}
	compare_events(r, conf_get(want, "events"));
	r->before = want;
}

/* ---- running a case ---- */

static void forget_service(struct run *r, json_object *op)
{
	_cleanup_free_ char *key =
		xasprintf("%s/%s", conf_text(op, "namespace"), conf_text(op, "name"));

	assigner_release(r->services, key);
}

/* Applies an operation (NULL: startup) and enqueues the affected Service. */
static void apply_operation(struct run *r, json_object *op)
{
	const char *what = op ? conf_text(op, "op") : "restart";
	json_object *object = op ? conf_get(op, "object") : NULL;
	const char *kind = conf_text(object ? object : op, "kind");

	if (strcmp(what, "restart") == 0) {
		restart(r);
		return;
	}
	if (!conf_store_apply(r->store, op))
		conf_mismatch(r->result, "case", NULL, "%s: cannot be applied", r->step);
	if (strcmp(kind, "Service") != 0)
		return;
	if (strcmp(what, "delete") == 0) {
		forget_service(r, op);
		return;
	}
	json_object *of = object ? object : op;
	const char *ns = conf_text(of, object ? "metadata.namespace" : "namespace");
	const char *name = conf_text(of, object ? "metadata.name" : "name");
	_cleanup_free_ char *key = xasprintf("%s/%s", ns, name);

	service_changed(r, key);
}

static void take_step(struct run *r, json_object *op, json_object *want)
{
	r->step = conf_text(want, "op");
	r->wall += USEC_PER_SEC;
	if (r->result->verbose)
		printf("  %s\n", r->step);
	table_fini(&r->events);
	table_init(&r->events);
	table_fini(&r->emitted);
	table_init(&r->emitted);
	apply_operation(r, op);
	const char *verdict =
		load_config(r, strcmp(conf_text(want, "config.verdict"), "reject") == 0);

	/* Nothing is reconciled without a configuration. */
	if (r->config)
		settle(r);
	compare(r, want, verdict);
}

int conformance_allocate(json_object *test, struct conf_result *result)
{
	json_object *objects = conf_get(test, "input.objects"), *ops = conf_get(test, "input.ops");
	json_object *steps = conf_get(test, "expected.steps");
	struct run r = {.test = test, .result = result, .wall = WALL};

	if (!objects || !steps || !json_object_is_type(steps, json_type_array))
		return -1;
	size_t n_ops = ops ? json_object_array_length(ops) : 0;

	if (json_object_array_length(steps) != n_ops + 1)
		return -1;
	r.store = conf_store_new(conf_text(test, "input.namespace"));
	table_init(&r.dirty);
	table_init(&r.events);
	table_init(&r.emitted);
	for (size_t i = 0; i < json_object_array_length(objects); i++)
		if (!conf_store_put(r.store, json_object_array_get_idx(objects, i)))
			conf_mismatch(result, "case", NULL, "object %zu cannot be stored", i);
	for (size_t i = 0; i <= n_ops && !r.diverged; i++)
		take_step(&r, i ? json_object_array_get_idx(ops, i - 1) : NULL,
			  json_object_array_get_idx(steps, i));
	assigner_free(r.services);
	config_free(r.config);
	conf_store_free(r.store);
	table_fini(&r.dirty);
	table_fini(&r.events);
	table_fini(&r.emitted);
	return 0;
}
