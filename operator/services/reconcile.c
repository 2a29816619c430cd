/*
 * Decides which Services to reconcile and when. After the initial sync and each configuration
 * change, all Services are adopted and enqueued, starting with those that have IPs. Otherwise a
 * Service is enqueued only when it changes, or when it is pending and an IP may have been freed.
 */
#include "operator/services/reconcile.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "metallb/config_state.h"
#include "metallb/xalloc.h"
#include "operator/ipam/control_plane.h"
#include "operator/ipam/request.h"
#include "operator/services/gather.h"
#include "operator/services/pool_status.h"
#include "operator/services/remember.h"
#include "operator/services/writes.h"

#define WRITES_MAX 64u /* concurrent Service status writes */
/* The queue key for retrying pending Services. It is processed after all earlier changes. */
#define WAITING ""

struct reconcile {
	struct reconcile_spec spec;
	struct parts parts;
	struct news news;
	struct gather *gather;
	struct writes *writes;
	struct remember *remember;
	struct config_state *state;
	bool adopted, leaves, config_dirty, nodes_dirty;
	struct reconcile_figures figures;
};

static void touch(const struct reconcile *r, const char *key)
{
	parts_touch(&r->parts, RECONCILE_SERVICES, key);
}

/* ---- inputs ---- */

/* Prefilter: only Services whose JSON contains one of these strings are decoded. */
static const char *const service_marks[] = {"LoadBalancer", "\"ingress\"", "\"externalIPs\"",
					    "metallb", NULL};

static bool has_our_marks(struct json_object *json)
{
	struct json_object *status = kube_json_get(json, "status");
	struct json_object *meta = kube_json_get(json, "metadata");

	return kube_json_get(kube_json_get(status, "loadBalancer"), "ingress") ||
	       kube_json_get(kube_json_get(json, "spec"), "externalIPs") ||
	       kube_json_get(kube_json_get(meta, "annotations"), ANNOTATION_FROM) ||
	       writes_find_condition(json);
}

/* Most Services have no external IP and never were load balancers; those are not cached. */
static void *decode_service(struct json_object *json, struct err *err)
{
	const char *type = kube_json_str(kube_json_get(json, "spec"), "type");

	err->msg[0] = '\0';
	return strcmp(type, "LoadBalancer") == 0 || has_our_marks(json)
		       ? api_decode(API_SERVICE, json, err)
		       : NULL;
}

size_t reconcile_wants(const struct reconcile *r, struct world_want out[RECONCILE_WANTS_MAX])
{
	const struct world_want wants[RECONCILE_WANTS_MAX] = {
		/* Node IPs are not allocated. Startup waits for one IP of each type only. */
		{API_NODE, .bare = true, .listed = true},
		{API_IPADDRESSPOOL, r->spec.ns},
		{API_COMMUNITY, r->spec.ns},
		{API_NAMESPACE},
		{API_POD, CONTROL_PLANE_NAMESPACE, CONTROL_PLANE_SELECTOR},
		{API_CONFIGURATIONSTATE, r->spec.ns, .only = "controller", .optional = true,
		 .may_lack = true},
		/*
		 * Allocation waits for the full list, so large pages save time. Services come last
		 * because libcurl starts the most recently added request first.
		 */
		{API_SERVICE, .decode = decode_service, .marks = service_marks, .page = 5000},
	};
	size_t first = r->spec.services.alloc.avoid_nodes ? 0 : 1;

	memcpy(out, &wants[first], sizeof(wants) - first * sizeof(*wants));
	return RECONCILE_WANTS_MAX - first;
}

void reconcile_set_world(struct reconcile *r, const struct world *world)
{
	r->parts.world = world;
}

static void service_changed(struct reconcile *r, const char *key, const struct service *before,
			    const struct service *after, usec_t wall)
{
	if (!r->adopted)
		return;
	if (before && (!after || strcmp(before->obj.meta.uid, after->obj.meta.uid) != 0)) {
		balancers_forget(r->parts.balancers, key, wall);
		remember_touch(r->remember);
		pool_status_touch(&r->parts);
		touch(r, WAITING);
	}
	if (!after)
		return;
	balancers_observe(r->parts.balancers, after, wall);
	touch(r, key);
}

static bool node_changed(const struct node *before, const struct node *after)
{
	return !before || !after || !strs_equal(&before->addresses, &after->addresses);
}

static void vip_pods_changed(struct reconcile *r)
{
	const struct kube_store *store = world_store(r->parts.world, API_POD);
	_cleanup_free_ const struct pod **pods =
		xcalloc(kube_store_count(store) + 1, sizeof(*pods));
	size_t n = 0, pos = 0;

	while ((pods[n] = kube_store_next(store, &pos, NULL)))
		n++;
	balancers_set_vip_pods(r->parts.balancers, pods, n);
	pool_status_touch(&r->parts);
	touch(r, WAITING);
}

void reconcile_changed(struct reconcile *r, enum api_kind kind, const char *key, const void *before,
		       const void *after, usec_t now, usec_t wall)
{
	r->parts.epoch = wall - now;
	if (kind == API_SERVICE) {
		service_changed(r, key, before, after, wall);
	} else if (kind == API_CONFIGURATIONSTATE) {
		if (after)
			return;
		config_state_deleted(r->state);
		parts_touch(&r->parts, RECONCILE_STATE, "controller");
	} else if (kind == API_POD) {
		vip_pods_changed(r);
	} else if (kind == API_NODE) {
		if (!node_changed(before, after))
			return;
		r->nodes_dirty = true;
		touch(r, WAITING);
	} else if (gather_changed(r->gather, before, after)) {
		r->config_dirty = true;
		touch(r, WAITING);
	} else if (kind == API_IPADDRESSPOOL) {
		pool_status_touch(&r->parts);
	}
}

void reconcile_synced(struct reconcile *r, usec_t now, usec_t wall)
{
	r->parts.epoch = wall - now;
	touch(r, WAITING);
}

void reconcile_remembered(struct reconcile *r, const struct kube_result *answer, usec_t now,
			  usec_t wall)
{
	r->parts.epoch = wall - now;
	remember_load(r->remember, answer, wall);
	touch(r, WAITING);
}

void reconcile_leave(struct reconcile *r)
{
	r->leaves = true;
}

/* ---- configuration ---- */

/* A Service and its sort key for a full resync. */
struct turn {
	const char *key;
	const struct service *svc;
	int64_t precedence;
};

static int turn_cmp(const void *a, const void *b)
{
	const struct turn *x = a, *y = b;

	if (x->precedence != y->precedence)
		return x->precedence < y->precedence ? -1 : 1;
	if (x->svc->obj.meta.created != y->svc->obj.meta.created)
		return x->svc->obj.meta.created < y->svc->obj.meta.created ? -1 : 1;
	return strcmp(x->key, y->key);
}

/*
 * Adopts and enqueues all Services in balancers_precedence() order. Existing IPs, including those
 * from a pool that has just become valid, are adopted before any new IP is allocated.
 */
static void touch_all(struct reconcile *r, usec_t wall)
{
	const struct kube_store *store = world_store(r->parts.world, API_SERVICE);
	size_t n = 0, pos = 0;
	_cleanup_free_ struct turn *turns = xcalloc(kube_store_count(store) + 1, sizeof(*turns));

	for (struct turn *t = turns; (t->svc = kube_store_next(store, &pos, &t->key)) != NULL; t++)
		turns[n++].precedence = balancers_precedence(t->svc);
	qsort(turns, n, sizeof(*turns), turn_cmp);
	for (size_t i = 0; i < n; i++) {
		balancers_adopt(r->parts.balancers, turns[i].svc);
		balancers_observe(r->parts.balancers, turns[i].svc, wall);
		touch(r, turns[i].key);
	}
}

/* Passes the node IPs to the allocator, which excludes them from automatic allocation. */
static void apply_nodes(struct reconcile *r)
{
	const struct kube_store *store = world_store(r->parts.world, API_NODE);
	struct ip *ips = NULL;
	const char **names = NULL;
	size_t n = 0, cap = 0, cap_names = 0, pos = 0;
	const struct node *node;

	r->nodes_dirty = false;
	while ((node = kube_store_next(store, &pos, NULL)) != NULL) {
		for (size_t i = 0; i < node->addresses.n; i++) {
			struct ip ip;

			if (!ip_parse(node->addresses.items[i], &ip))
				continue;
			ARRAY_GROW(ips, n, cap);
			ARRAY_GROW(names, n, cap_names);
			ips[n] = ip;
			names[n++] = node->obj.meta.name;
		}
	}
	balancers_set_nodes(r->parts.balancers, ips, names, n);
	free(ips);
	free(names);
}

static void log_count(struct reconcile *r, const char *text, const char *what, size_t n)
{
	char number[24];

	snprintf(number, sizeof(number), "%zu", n);
	news_log(&r->news, LOG_INFO, text, what, number, NULL);
}

static void apply_config(struct reconcile *r, usec_t wall)
{
	struct config *old;

	r->config_dirty = false;
	bool changed = gather_build(r->gather, r->parts.world, &old);

	if (config_state_set(r->state, gather_errors(r->gather), wall))
		parts_touch(&r->parts, RECONCILE_STATE, "controller");
	/* A pool restored from a backup may have the same spec but a stale status. */
	pool_status_touch(&r->parts);
	if (!changed)
		return;
	balancers_set_config(r->parts.balancers, gather_config(r->gather),
			     gather_broken(r->gather));
	config_free(old);
	r->figures.updates++;
	log_count(r, "configuration loaded", "pools", gather_config(r->gather)->n_pools);
	touch_all(r, wall);
}

/* Applies pending node and configuration changes. Returns false until all inputs are loaded. */
static bool prepare(struct reconcile *r, usec_t wall)
{
	if (!world_is_synced(r->parts.world) || !remember_is_known(r->remember))
		return false;
	if (!r->adopted) {
		r->adopted = r->config_dirty = r->nodes_dirty = true;
		log_count(r, "Service cache synced", "count",
			  kube_store_count(world_store(r->parts.world, API_SERVICE)));
	}
	if (r->nodes_dirty)
		apply_nodes(r);
	if (r->config_dirty)
		apply_config(r, wall);
	return true;
}

/* ---- Services ---- */

static void look_at(struct reconcile *r, const char *key, usec_t wall, struct keep_step *step)
{
	const struct service *svc = kube_store_find(world_store(r->parts.world, API_SERVICE), key);
	struct balancers_result result;

	if (!svc)
		return;
	balancers_converge(r->parts.balancers, svc, wall, &result);
	r->figures.updates++;
	r->figures.errors += result.failed;
	writes_start(r->writes, key, svc, &result, wall, step);
	if (svc->external_ips.n > 0 || !result.ours || result.keep)
		pool_status_touch(&r->parts); /* claims change the counters without a write */
	balancers_result_fini(&result);
	touch(r, WAITING);
}

static void look_at_waiting(struct reconcile *r)
{
	const char *key;
	size_t pos = 0;

	if (!balancers_take_recheck(r->parts.balancers))
		return;
	pool_status_touch(&r->parts);
	while ((key = balancers_next_waiting(r->parts.balancers, &pos)) != NULL)
		touch(r, key);
}

static void next(void *user, const char *key, usec_t now, struct keep_step *step)
{
	struct reconcile *r = user;
	usec_t wall = r->parts.epoch + now;

	if (r->leaves || !prepare(r, wall))
		return;
	if (strcmp(key, WAITING) == 0)
		look_at_waiting(r);
	else
		look_at(r, key, wall, step);
}

static void done(void *user, const char *key, enum keep_verb verb, const struct kube_result *answer)
{
	struct reconcile *r = user;

	(void)verb;
	r->figures.errors += !writes_done(r->writes, key, answer);
	pool_status_touch(&r->parts);
}

static const char *version(void *user, const char *key)
{
	const struct reconcile *r = user;
	const struct service *svc = kube_store_find(world_store(r->parts.world, API_SERVICE), key);

	return svc ? svc->obj.meta.resource_version : "";
}

/* ---- outputs ---- */

struct keep_spec reconcile_keep_spec(struct reconcile *r, enum reconcile_kept what)
{
	switch (what) {
	case RECONCILE_POOLS:
		return pool_status_keep_spec(&r->parts);
	case RECONCILE_MEMORY:
		return remember_keep_spec(r->remember);
	case RECONCILE_STATE:
		return config_state_keep_spec(r->state);
	case RECONCILE_SERVICES:
	case RECONCILE_KEPT_COUNT:
		break;
	}
	return (struct keep_spec){
		.problem = "failed to update Service status",
		.next = next,
		.done = done,
		.version = version,
		.user = r,
		.in_flight_max = WRITES_MAX,
	};
}

struct news reconcile_take_news(struct reconcile *r)
{
	return news_take(&r->news);
}

struct reconcile_figures reconcile_figures(const struct reconcile *r)
{
	struct reconcile_figures f = r->figures;

	f.loaded = gather_config(r->gather) != NULL;
	f.faulty = gather_errors(r->gather)[0] != '\0';
	return f;
}

const struct allocator *reconcile_allocator(const struct reconcile *r)
{
	return balancers_allocator(r->parts.balancers);
}

/* ---- lifecycle ---- */

struct reconcile *reconcile_new(const struct reconcile_spec *spec)
{
	struct reconcile *r = xcalloc(1, sizeof(*r));
	struct config_state_spec state = {
		.ns = spec->ns,
		.name = "controller",
		.pod_name = spec->pod_name,
		.component = "controller",
		.field_manager = "metallb-controller",
		.condition = "poolReconcilerValid",
		.valid_text = "all pools are valid",
	};

	r->spec = *spec;
	r->spec.services.protect = r->spec.services.alloc.strict_sharing = true;
	r->parts = (struct parts){
		.spec = &r->spec,
		.balancers = balancers_new(&r->spec.services),
		.news = &r->news,
	};
	r->gather = gather_new(spec->backend, &r->news);
	r->writes = writes_new(&r->parts);
	r->remember = remember_new(&r->parts);
	r->state = config_state_new(&state);
	return r;
}

struct reconcile *reconcile_free(struct reconcile *r)
{
	if (!r)
		return NULL;
	config_state_free(r->state);
	remember_free(r->remember);
	writes_free(r->writes);
	balancers_free(r->parts.balancers); /* borrows the configuration */
	gather_free(r->gather);
	news_fini(&r->news);
	free(r);
	return NULL;
}
