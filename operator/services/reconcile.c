/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides which Services to reconcile and when. After the initial sync and each configuration
 * change, all Services are adopted and enqueued, starting with those that have IPs. Otherwise a
 * Service is enqueued only when it changes, or when it is pending and an IP may have been freed.
 */
#include "operator/services/reconcile.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "metallb/config_pace.h"
#include "metallb/config_state.h"
#include "metallb/strs.h"
#include "metallb/xalloc.h"
#include "operator/ipam/control_plane.h"
#include "operator/ipam/request.h"
#include "operator/services/config_loader.h"
#include "operator/services/network_reports.h"
#include "operator/services/pool_status.h"
#include "operator/services/write_conflicts.h"
#include "operator/services/writes.h"

/* The queue key that triggers a retry of pending Services, after the keys queued before it. */
#define PENDING_KEY ""
/*
 * How long a new leader waits for the list of the stored reports, if its predecessor left a Service
 * without an IP. That Service would otherwise get the very gateway that the predecessor skipped.
 */
#define REPORTS_LIST_WAIT USEC_PER_SEC

struct reconcile {
	struct reconcile_spec spec;
	struct reconcile_context ctx;
	struct outbox outbox;
	struct config_loader loader;
	struct config_pace pace;
	struct status_writes *writes;
	struct write_conflicts conflicts;
	struct network_reports reports;
	struct config_state *state;
	json_object *extra_errors;  /* see reconcile_set_extra_errors(); may be NULL */
	json_object *object_errors; /* see struct reconcile_metrics */
	bool adopted, draining, config_dirty, network_dirty;
	usec_t reports_deadline; /* wall clock; see REPORTS_LIST_WAIT */
	struct reconcile_metrics metrics;
};

static void enqueue(const struct reconcile *r, const char *key)
{
	reconcile_enqueue(&r->ctx, RECONCILE_SERVICES, key);
}

/* ---- inputs ---- */

/* Prefilter: only Services whose JSON contains one of these strings are decoded. */
static const char *const service_prefilter[] = {"LoadBalancer", "\"ingress\"", "\"externalIPs\"",
						"metallb", NULL};

static bool is_relevant(struct json_object *json)
{
	struct json_object *status = kube_json_get(json, "status");
	struct json_object *meta = kube_json_get(json, "metadata");

	return json_at(status, "loadBalancer", "ingress") || json_at(json, "spec", "externalIPs") ||
	       json_at(meta, "annotations", ANNOTATION_FROM_POOL) || writes_find_condition(json);
}

/*
 * Decodes a Service for the cache. Returns NULL, so that the Service is not cached, if it is not a
 * LoadBalancer and has no external IPs or leftover load balancer state.
 */
static void *decode_service(struct json_object *json, struct err *err)
{
	const char *type = json_str_at(json, "spec", "type");

	err->msg[0] = '\0';
	return strcmp(type, "LoadBalancer") == 0 || is_relevant(json)
		       ? api_decode(API_SERVICE, json, err)
		       : NULL;
}

size_t reconcile_watched_kinds(const struct reconcile *r,
			       struct cache_subscription out[RECONCILE_KINDS_MAX])
{
	const struct cache_subscription kinds[RECONCILE_KINDS_MAX] = {
		/*
		 * Nodes are watched so that allocation skips their IPs. Startup waits only for
		 * each Node's first IP of each address type.
		 */
		{API_NODE, .no_metadata = true, .full_lists = true},
		{API_IPADDRESSPOOL, r->spec.ns},
		{API_COMMUNITY, r->spec.ns},
		{API_NAMESPACE},
		{API_POD, CONTROL_PLANE_NAMESPACE, CONTROL_PLANE_SELECTOR,
		 .empty_if_forbidden = true},
		{API_CONFIGURATIONSTATE, r->spec.ns, .optional = true},
		/*
		 * Allocation waits for the full list, so large pages save time. Services come last
		 * because libcurl starts the most recently added request first.
		 */
		{API_SERVICE, .decode = decode_service, .prefilter = service_prefilter,
		 .page_size = 5000},
	};

	memcpy(out, kinds, sizeof(kinds));
	return RECONCILE_KINDS_MAX;
}

void reconcile_set_cache(struct reconcile *r, const struct cache *cache)
{
	r->ctx.cache = cache;
}

/*
 * Reports whether another client has removed an IP from the status. This operator releases an IP
 * before it removes it. Only a write without a precondition can arrive after a new allocation.
 */
static bool is_foreign_removal(const struct reconcile *r, const char *key,
			       const struct service *before, const struct service *after)
{
	struct alloc_info info;
	char ip[IP_STR_MAX];

	if (!assigner_manages(r->ctx.assigner, after) || writes_keep_failing(r->writes, key) ||
	    !allocator_find(reconcile_allocator(r), key, &info))
		return false;
	for (size_t i = 0; i < info.ips.n; i++)
		if (strs_contains(&before->ingress, ip_format(&info.ips.ip[i], ip)) &&
		    !strs_contains(&after->ingress, ip))
			return true;
	return false;
}

static void service_changed(struct reconcile *r, const char *key, const struct service *before,
			    const struct service *after, usec_t wall)
{
	if (!r->adopted)
		return;
	r->network_dirty |=
		strcmp(service_condition_message(before, SERVICE_CONDITION_DECLINED),
		       service_condition_message(after, SERVICE_CONDITION_DECLINED)) != 0;
	if (before && (!after || strcmp(before->obj.meta.uid, after->obj.meta.uid) != 0)) {
		assigner_release(r->ctx.assigner, key);
		writes_forget(r->writes, key);
		write_conflicts_forget(&r->conflicts, key);
		pool_status_enqueue(&r->ctx);
		enqueue(r, PENDING_KEY);
	}
	if (!after)
		return;
	if (before && is_foreign_removal(r, key, before, after))
		write_conflicts_add(&r->conflicts, key, wall - r->ctx.wall_offset);
	assigner_observe(r->ctx.assigner, after, wall);
	enqueue(r, key);
}

static bool node_changed(const struct node *before, const struct node *after)
{
	return !before || !after || !strs_equal(&before->addresses, &after->addresses);
}

static void vip_pods_changed(struct reconcile *r)
{
	_cleanup_(arena_freep) struct arena *a = arena_new();
	size_t n;
	const struct pod *const *pods = cache_list(r->ctx.cache, API_POD, a, &n);

	assigner_set_vip_pods(r->ctx.assigner, pods, n);
	pool_status_enqueue(&r->ctx);
	enqueue(r, PENDING_KEY);
}

static void state_changed(struct reconcile *r, const char *key,
			  const struct configuration_state *before,
			  const struct configuration_state *after)
{
	if (before && !after && strcmp(before->obj.meta.name, "controller") == 0) {
		config_state_deleted(r->state);
		reconcile_enqueue(&r->ctx, RECONCILE_STATE, "controller");
	} else if (network_reports_update(&r->reports, key, after)) {
		r->network_dirty = true;
		enqueue(r, PENDING_KEY);
	}
}

void reconcile_changed(struct reconcile *r, enum api_kind kind, const char *key, const void *before,
		       const void *after, usec_t now, usec_t wall)
{
	r->ctx.wall_offset = wall - now;
	if (kind == API_SERVICE) {
		service_changed(r, key, before, after, wall);
	} else if (kind == API_CONFIGURATIONSTATE) {
		state_changed(r, key, before, after);
	} else if (kind == API_POD) {
		vip_pods_changed(r);
	} else if (kind == API_NODE) {
		if (!node_changed(before, after))
			return;
		r->network_dirty = true;
		enqueue(r, PENDING_KEY);
	} else if (config_loader_changed(before, after)) {
		r->config_dirty = true;
		enqueue(r, PENDING_KEY);
	} else if (kind == API_IPADDRESSPOOL) {
		pool_status_enqueue(&r->ctx);
	}
}

void reconcile_synced(struct reconcile *r, usec_t now, usec_t wall)
{
	const struct kube_store *services = cache_store(r->ctx.cache, API_SERVICE);
	const struct service *svc;

	r->ctx.wall_offset = wall - now;
	for (size_t pos = 0; (svc = kube_store_next(services, &pos, NULL));)
		if (assigner_pending_since(svc))
			r->reports_deadline = wall + REPORTS_LIST_WAIT;
	enqueue(r, PENDING_KEY);
}

void reconcile_set_extra_errors(struct reconcile *r, json_object *errors)
{
	if (json_object_equal(errors, r->extra_errors))
		return;
	json_object_put(r->extra_errors);
	r->extra_errors = json_object_get(errors);
	r->config_dirty = true;
	enqueue(r, PENDING_KEY);
}

void reconcile_drain(struct reconcile *r)
{
	r->draining = true;
}

/* ---- configuration ---- */

/*
 * Adopts and enqueues all Services. Existing IPs, including those from a pool that has just become
 * valid, are adopted before any new IP is allocated.
 */
static void resync_all(struct reconcile *r, usec_t wall)
{
	const struct kube_store *store = cache_store(r->ctx.cache, API_SERVICE);
	_cleanup_free_ const struct service **services =
		xcalloc(kube_store_count(store) + 1, sizeof(*services));
	size_t n = 0, pos = 0;

	while ((services[n] = kube_store_next(store, &pos, NULL)))
		n++;
	assigner_resync(r->ctx.assigner, services, n, wall);
	for (size_t i = 0; i < n; i++) {
		const struct meta *meta = &services[i]->obj.meta;
		_cleanup_free_ char *key = kube_key(meta->namespace, meta->name);

		enqueue(r, key);
	}
}

/* Passes on the IPs of the nodes' network, and enqueues the Services that they may affect. */
static void apply_network(struct reconcile *r)
{
	const struct kube_store *nodes = cache_store(r->ctx.cache, API_NODE);
	const struct kube_store *services = cache_store(r->ctx.cache, API_SERVICE);
	struct network_ips ips = {}, usable = {};
	const struct service *svc;
	const struct node *node;
	const char *key;

	r->network_dirty = false;
	for (size_t pos = 0; (node = kube_store_next(nodes, &pos, NULL));)
		network_ips_add_node(&ips, node);
	for (size_t pos = 0; (svc = kube_store_next(services, &pos, NULL));)
		network_ips_add_declined(&ips, svc);
	network_reports_collect(&r->reports, r->ctx.cache, &ips, &usable);
	assigner_set_usable(r->ctx.assigner, &usable);
	assigner_set_network(r->ctx.assigner, &ips);
	/* The first configuration enqueues all Services, in an order that matters. */
	for (size_t pos = 0; r->loader.config && (svc = kube_store_next(services, &pos, &key));)
		if (assigner_has_news(r->ctx.assigner, svc))
			enqueue(r, key);
}

static void log_count(struct reconcile *r, const char *text, const char *field, size_t n)
{
	char number[24];

	snprintf(number, sizeof(number), "%zu", n);
	outbox_log(&r->outbox, LOG_INFO, text, field, number, NULL);
}

static void report_errors(struct reconcile *r, usec_t wall)
{
	_cleanup_(json_putp) json_object *errors = json_new("[]");

	json_for_each (r->extra_errors, error)
		json_append(errors, "%p", json_object_get(error));
	json_for_each (r->loader.errors.errors, error)
		json_append(errors, "%p", json_object_get(error));
	json_object_put(r->object_errors);
	r->object_errors = json_new("[]");
	json_for_each (errors, error)
		if (*kube_json_str(error, "kind"))
			json_append(r->object_errors, "%p", json_object_get(error));
	write_conflicts_report(&r->conflicts, errors, wall - r->ctx.wall_offset);
	if (config_state_set(r->state, errors, NULL, wall))
		reconcile_enqueue(&r->ctx, RECONCILE_STATE, "controller");
}

static void apply_config(struct reconcile *r, usec_t wall)
{
	struct config *old;
	bool changed =
		config_loader_build(&r->loader, r->ctx.cache, wall - r->ctx.wall_offset, &old);

	r->config_dirty = false;
	config_pace_rebuilt(&r->pace, r->ctx.cache, wall - r->ctx.wall_offset);
	report_errors(r, wall);
	/* A pool restored from a backup may have the same spec but a stale status. */
	pool_status_enqueue(&r->ctx);
	if (!changed)
		return;
	assigner_set_config(r->ctx.assigner, r->loader.config);
	config_free(old);
	r->metrics.updates++;
	log_count(r, "configuration loaded", "pools", r->loader.config->n_pools);
	resync_all(r, wall);
}

/* Applies pending network and configuration changes. Returns false until all inputs are loaded. */
static bool prepare(struct reconcile *r, usec_t wall)
{
	if (!cache_is_synced(r->ctx.cache) ||
	    (!r->adopted && !cache_is_listed(r->ctx.cache, API_CONFIGURATIONSTATE) &&
	     wall < r->reports_deadline))
		return false;
	if (!r->adopted) {
		r->adopted = r->config_dirty = r->network_dirty = true;
		log_count(r, "Service cache synced", "count",
			  kube_store_count(cache_store(r->ctx.cache, API_SERVICE)));
	}
	if (r->network_dirty)
		apply_network(r);
	if (r->config_dirty)
		apply_config(r, wall);
	return true;
}

/* ---- Services ---- */

static void reconcile_service(struct reconcile *r, const char *key, usec_t wall,
			      struct write_request *step)
{
	const struct service *svc = kube_store_find(cache_store(r->ctx.cache, API_SERVICE), key);
	struct assigner_result result;

	if (!svc)
		return;
	assigner_expect_reports(r->ctx.assigner, table_count(&r->reports.by_state) > 0 &&
							 writes_have_conditions(r->writes));
	assigner_reconcile(r->ctx.assigner, svc, wall, &result);
	r->metrics.updates++;
	if (result.failed)
		r->metrics.errors++;
	writes_start(r->writes, key, svc, &result, wall, step);
	step->requeue_at = writes_remind(r->writes, key, &result, wall - r->ctx.wall_offset);
	if (result.expires && result.expires - r->ctx.wall_offset < step->requeue_at)
		step->requeue_at = result.expires - r->ctx.wall_offset;
	/* The Service's IPs can change pool usage even if its status is not written. */
	pool_status_enqueue(&r->ctx);
	assigner_result_fini(&result);
	enqueue(r, PENDING_KEY);
}

static void retry_pending(struct reconcile *r)
{
	const char *key;
	size_t pos = 0;

	if (!assigner_take_recheck(r->ctx.assigner))
		return;
	pool_status_enqueue(&r->ctx);
	while ((key = assigner_next_pending(r->ctx.assigner, &pos)) != NULL)
		enqueue(r, key);
}

static void next_request(void *user, const char *key, usec_t now, struct write_request *step)
{
	struct reconcile *r = user;
	usec_t wall = r->ctx.wall_offset + now;

	/* No Service is reconciled with an outdated configuration. */
	if (r->config_dirty && now < r->pace.due) {
		step->requeue_at = r->pace.due;
		return;
	}
	if (r->draining)
		return;
	if (!prepare(r, wall)) {
		if (wall < r->reports_deadline)
			step->requeue_at = r->reports_deadline - r->ctx.wall_offset;
		return;
	}
	if (strcmp(key, PENDING_KEY) != 0) {
		reconcile_service(r, key, wall, step);
		return;
	}
	retry_pending(r);
	config_errors_tick(&r->loader.errors, now);
	if (now >= r->conflicts.due)
		report_errors(r, wall);
	step->requeue_at = config_errors_deadline(&r->loader.errors);
	if (r->conflicts.due < step->requeue_at)
		step->requeue_at = r->conflicts.due;
}

static void done(void *user, const char *key, enum write_verb verb,
		 const struct kube_result *response)
{
	struct reconcile *r = user;

	(void)verb;
	if (!writes_done(r->writes, key, response))
		r->metrics.errors++;
	pool_status_enqueue(&r->ctx);
}

static const char *version(void *user, const char *key)
{
	const struct reconcile *r = user;
	const struct service *svc = kube_store_find(cache_store(r->ctx.cache, API_SERVICE), key);

	return svc ? svc->obj.meta.resource_version : "";
}

/* ---- outputs ---- */

struct writer_spec reconcile_writer_spec(struct reconcile *r, enum reconcile_target target)
{
	switch (target) {
	case RECONCILE_POOLS:
		return pool_status_writer_spec(&r->ctx);
	case RECONCILE_STATE:
		return config_state_writer_spec(r->state);
	case RECONCILE_SERVICES:
	case RECONCILE_TARGET_COUNT:
		break;
	}
	return (struct writer_spec){
		.failure_message = "failed to update Service status",
		.next = next_request,
		.done = done,
		.version = version,
		.user = r,
		.may_discard = true,
		.in_flight_max = ASSIGNER_WRITES_MAX,
	};
}

struct outbox reconcile_take_outbox(struct reconcile *r)
{
	return outbox_take(&r->outbox);
}

struct reconcile_metrics reconcile_metrics(const struct reconcile *r)
{
	struct reconcile_metrics m = r->metrics;

	m.loaded = r->loader.config != NULL;
	m.config_errors = r->object_errors;
	return m;
}

const char *reconcile_next_pending(const struct reconcile *r, size_t *pos)
{
	const struct service *svc;
	const char *key;

	while ((svc = kube_store_next(cache_store(r->ctx.cache, API_SERVICE), pos, &key)))
		if (assigner_manages(r->ctx.assigner, svc) && svc->ingress.n == 0 &&
		    !svc->obj.meta.deleting)
			return key;
	return NULL;
}

const struct allocator *reconcile_allocator(const struct reconcile *r)
{
	return assigner_allocator(r->ctx.assigner);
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
	r->ctx = (struct reconcile_context){
		.spec = &r->spec,
		.assigner = assigner_new(spec->lb_class),
		.outbox = &r->outbox,
	};
	r->loader = (struct config_loader){spec->backend, {&r->outbox, spec->ns}};
	r->writes = writes_new(&r->ctx);
	r->state = config_state_new(&state);
	return r;
}

struct reconcile *reconcile_free(struct reconcile *r)
{
	if (!r)
		return NULL;
	config_state_free(r->state);
	json_object_put(r->extra_errors);
	json_object_put(r->object_errors);
	writes_free(r->writes);
	write_conflicts_fini(&r->conflicts);
	network_reports_fini(&r->reports);
	/* Free `assigner` first, because it borrows the loader's configuration. */
	assigner_free(r->ctx.assigner);
	config_loader_fini(&r->loader);
	outbox_fini(&r->outbox);
	free(r);
	return NULL;
}
