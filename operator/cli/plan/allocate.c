/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Feeds the operator's assigner in the order of operator/services/reconcile.c, with an API server
 * that completes all concurrent writes at once. The order matters, because an IP is free only after
 * the write that removes it from its Service.
 */
#include "operator/cli/plan/allocate.h"

#include "metallb/kube_queue.h"
#include "metallb/xalloc.h"
#include "operator/services/assigner.h"

#define PENDING_KEY "" /* retries the pending Services */

struct entry {
	struct plan_allocation allocation;
	const char *key;
};

struct run {
	struct arena *arena;
	usec_t wall;
	struct assigner *assigner;
	struct kube_queue *queue;
	struct table entries; /* "namespace/name" -> struct entry */
	struct entry *in_flight[ASSIGNER_WRITES_MAX];
	size_t n_in_flight;
};

/* Returns the *n objects of a kind as the API server has them, even if a manifest replaces one. */
static void *list_stored(const struct cluster *cl, enum api_kind kind, size_t *n)
{
	const struct api_object **list = arena_calloc(cl->arena, cl->docs.n, sizeof(*list));

	*n = 0;
	for (const struct doc *doc = cl->docs.items; doc < cl->docs.items + cl->docs.n; doc++)
		if (doc->stored && doc->obj && doc->kind == kind)
			list[(*n)++] = doc->obj;
	return list;
}

/*
 * Applies the model's configuration to an operator that has been running without the manifests.
 * Unlike a restarted operator, it holds each allocation until it reconciles the Service.
 */
static void configure(struct run *run, const struct cluster *cl)
{
	struct objects stored = {0};
	struct network_ips network = {0};
	struct config_report *report;
	struct config *config;
	size_t n;
	const struct service **services = list_stored(cl, API_SERVICE, &n);

	cluster_collect_network(cl, &network);
	assigner_set_network(run->assigner, &network);
	assigner_set_vip_pods(run->assigner, (const void *)cl->lists.items[API_POD],
			      cl->lists.n[API_POD]);
	stored.pools = list_stored(cl, API_IPADDRESSPOOL, &stored.n_pools);
	stored.namespaces = list_stored(cl, API_NAMESPACE, &stored.n_namespaces);
	config_build(&stored, &(struct config_options){0}, &config, &report);
	assigner_set_config(run->assigner, config);
	assigner_resync(run->assigner, services, n, run->wall);
	assigner_set_config(run->assigner, cl->config);
	config_report_free(report);
	config_free(config);
}

/* Adopts and enqueues all Services, as the operator does after a change of the configuration. */
static void resync(struct run *run, const struct cluster *cl)
{
	size_t n = cl->lists.n[API_SERVICE];
	_cleanup_free_ const struct service **order = xcalloc(n + 1, sizeof(*order));

	for (size_t i = 0; i < n; i++) {
		struct service *svc =
			arena_memdup(run->arena, cl->lists.items[API_SERVICE][i], sizeof(*svc));

		if (!svc->obj.meta.created)
			svc->obj.meta.created = USEC_NEVER - (usec_t)(n - i);
		order[i] = svc;
	}
	assigner_resync(run->assigner, order, n, run->wall);
	for (size_t i = 0; i < n; i++) {
		const struct meta *meta = &order[i]->obj.meta;
		const char *key = arena_printf(run->arena, "%s/%s", meta->namespace, meta->name);

		*(struct entry *)table_ensure(&run->entries, key, sizeof(struct entry)) =
			(struct entry){{order[i], NULL, ""}, key};
		kube_queue_add(run->queue, key);
	}
}

static void retry_pending(struct run *run)
{
	const char *key;

	if (!assigner_take_recheck(run->assigner))
		return;
	for (size_t pos = 0; (key = assigner_next_pending(run->assigner, &pos));)
		kube_queue_add(run->queue, key);
}

/* Returns why allocation failed: the condition's message, else the last warning Event, else "". */
static const char *failure(const struct assigner_result *r)
{
	if (r->condition.wanted && !r->condition.status)
		return r->condition.message;
	for (size_t i = r->n_events; i-- > 0;)
		if (r->events[i].warning)
			return r->events[i].message;
	return "";
}

/* Returns true if the Service must be written. Its key then stays active in the queue. */
static bool reconcile(struct run *run, struct entry *entry)
{
	struct plan_allocation *out = &entry->allocation;
	_cleanup_(assigner_result_fini) struct assigner_result r;

	assigner_reconcile(run->assigner, out->svc, run->wall, &r);
	const struct service *patched = assigner_patched(out->svc, &r, run->wall, run->arena);
	const char *reason = failure(&r);

	if (strcmp(reason, out->reason) != 0)
		out->reason = arena_strdup(run->arena, reason);
	out->pool = arena_strdup(run->arena, r.pool);
	kube_queue_add(run->queue, PENDING_KEY);
	if (!patched)
		return false;
	out->svc = patched;
	run->in_flight[run->n_in_flight++] = entry;
	return true;
}

static void start_writes(struct run *run)
{
	const char *key;

	while (run->n_in_flight < ASSIGNER_WRITES_MAX && kube_queue_pop(run->queue, 0, &key)) {
		if (strcmp(key, PENDING_KEY) == 0)
			retry_pending(run);
		else if (reconcile(run, table_find(&run->entries, key)))
			continue;
		kube_queue_done(run->queue, key);
	}
}

static void complete_writes(struct run *run)
{
	for (size_t i = 0; i < run->n_in_flight; i++) {
		const struct entry *entry = run->in_flight[i];

		assigner_observe(run->assigner, entry->allocation.svc, run->wall);
		kube_queue_add(run->queue, entry->key);
		kube_queue_done(run->queue, entry->key);
	}
	run->n_in_flight = 0;
}

const struct plan_allocation *plan_allocate(const struct cluster *cl, usec_t wall)
{
	struct plan_allocation *out = arena_calloc(cl->arena, cl->n_services, sizeof(*out));
	struct run run = {.arena = cl->arena,
			  .wall = wall,
			  .assigner = assigner_new(cl->settings.lb_class),
			  .queue = kube_queue_new(0, 0, NULL)};

	configure(&run, cl);
	resync(&run, cl);
	retry_pending(&run);
	for (start_writes(&run); run.n_in_flight > 0; start_writes(&run))
		complete_writes(&run);
	for (size_t i = 0; i < cl->n_services; i++) {
		const struct entry *entry = table_find(&run.entries, cl->services[i].key);

		out[i] = entry->allocation;
	}
	table_fini(&run.entries);
	kube_queue_free(run.queue);
	assigner_free(run.assigner);
	return out;
}
