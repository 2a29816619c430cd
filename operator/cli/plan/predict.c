/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Predicts IP allocations and announcements by running the operator's and the speaker's own logic
 * on a set of objects.
 */
#include "operator/cli/plan/predict.h"

#include "metallb/xalloc.h"
#include "operator/cli/plan/notes.h"
#include "operator/services/assigner.h"

/* ---- assumptions for input from files, which may omit Nodes and EndpointSlices ---- */

static void assume_pods(struct cluster *cl)
{
	_cleanup_(buf_fini) struct buf ready = {0};
	struct endpointslice *slice = arena_alloc(cl->arena, sizeof(*slice));

	for (size_t i = 0; i < cl->n_nodes; i++)
		slice_pack(&ready, &(struct endpoint){.node_name = cl->nodes[i]->obj.meta.name,
						      .ready = TRI_TRUE,
						      .has_address = true});
	slice_pack_end(&ready);
	*slice = (struct endpointslice){.service_name = "",
					.address_type = "",
					.endpoints = arena_memdup(cl->arena, ready.data, ready.len),
					.n_endpoints = cl->n_nodes};
	for (struct cluster_service *service = cl->services;
	     service < cl->services + cl->n_services; service++) {
		ARRAY_GROW(service->slices, service->n_slices, service->cap_slices);
		service->slices[service->n_slices++] = slice;
	}
}

static void note_assumptions(struct cluster *cl)
{
	const char *class = cl->settings.lb_class;

	if (cl->n_nodes == 0) {
		doc_report(&cl->docs, NULL, "note", "",
			   "announcements cannot be predicted without Nodes: add them to the "
			   "input, or use --cluster");
	} else if (cl->lists.n[API_ENDPOINTSLICE] == 0) {
		assume_pods(cl);
		doc_report(&cl->docs, NULL, "note", "",
			   "there are no EndpointSlices: each Service is assumed to have a ready "
			   "pod on each node");
	}
	for (const struct doc *doc = cl->docs.items; doc < cl->docs.items + cl->docs.n; doc++)
		if (doc->obj && doc->kind == API_SERVICE &&
		    json_is(kube_json_get(doc->json, "spec"), "type", "LoadBalancer") &&
		    !cluster_find_service(cl, doc->ns, doc->name))
			doc_report(&cl->docs, doc, "note", "spec.loadBalancerClass",
				   "ignored: this installation manages only Services %s%s",
				   *class ? "of class " : "without a class", class);
}

/* ---- allocation ---- */

/*
 * Returns the Services in the order in which the operator reconciles them. Services that do not
 * exist yet are assumed to be created after all others, in input order.
 */
static const struct service **resync(const struct cluster *cl, struct assigner *as, usec_t wall)
{
	size_t n = cl->lists.n[API_SERVICE];
	const struct service **order = arena_calloc(cl->arena, n + 1, sizeof(*order));

	for (size_t i = 0; i < n; i++) {
		struct service *svc =
			arena_memdup(cl->arena, cl->lists.items[API_SERVICE][i], sizeof(*svc));

		if (!svc->obj.meta.created)
			svc->obj.meta.created = USEC_NEVER - (usec_t)(n - i);
		order[i] = svc;
	}
	assigner_resync(as, order, n, wall);
	return order;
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

/* Returns a copy of the Service with its allocated IPs, and describes the allocation in `out`. */
static struct service *as_allocated(struct arena *a, const struct service *svc,
				    const struct assigner_result *r, struct prediction *out)
{
	struct service *next = arena_memdup(a, svc, sizeof(*svc));
	const char **ips = arena_calloc(a, ALLOC_IPS_MAX, sizeof(*ips));
	const char **hosts = arena_calloc(a, ALLOC_IPS_MAX, sizeof(*hosts));
	char buf[IP_STR_MAX];

	if (!r->keep_ips) {
		for (size_t i = 0; i < r->ips.n; i++) {
			ips[i] = arena_strdup(a, ip_format(&r->ips.ip[i], buf));
			hosts[i] = "";
		}
		next->ingress = (struct strs){ips, r->ips.n};
		next->ingress_hostnames = (struct strs){hosts, r->ips.n};
		next->ingress_json = (struct strs){0};
		next->ingress_proxied = false;
	}
	out->addresses = next->ingress;
	out->pool = arena_strdup(a, r->pool ?: "");
	out->reason = *failure(r) ? arena_strdup(a, failure(r)) : NULL;
	return next;
}

/* Allocates the IPs of all Services, and describes cl->services[i] in item i of `list`. */
static void allocate(struct cluster *cl, usec_t wall, struct prediction *list)
{
	struct assigner *as = assigner_new(cl->settings.lb_class);
	struct network_ips network = {0};

	cluster_collect_network(cl, &network);
	assigner_set_network(as, &network);
	assigner_set_vip_pods(as, (const void *)cl->lists.items[API_POD], cl->lists.n[API_POD]);
	assigner_set_config(as, cl->config);
	for (const struct service **svc = resync(cl, as, wall); *svc; svc++) {
		const struct meta *meta = &(*svc)->obj.meta;
		struct cluster_service *ours =
			cluster_find_service(cl, meta->namespace, meta->name);
		struct assigner_result r;

		assigner_reconcile(as, *svc, wall, &r);
		if (ours) {
			ours->svc = as_allocated(cl->arena, *svc, &r, &list[ours - cl->services]);
			assigner_observe(as, ours->svc, wall);
		}
		assigner_result_fini(&r);
	}
	assigner_free(as);
}

/* Reports the Service's predicted VIPs that cannot work. */
static void report_unusable(struct cluster *cl, const struct cluster_service *service)
{
	for (size_t i = 0; i < service->svc->ingress.n; i++) {
		const char *vip = service->svc->ingress.items[i];
		const struct network_ip *unusable = cluster_unusable_vip(cl, vip);

		if (unusable)
			doc_report(&cl->docs, NULL, "error", "",
				   "%s (%s) cannot work: its VIP is %s", service->key, vip,
				   network_role_text(unusable->role));
	}
}

struct prediction *plan_predict(struct cluster *cl, usec_t wall)
{
	struct prediction *list = arena_calloc(cl->arena, cl->n_services, sizeof(*list));

	notes_find(cl);
	if (!cl->f->results[FACT_SERVICES].value && cl->lists.n[API_SERVICE] > 0)
		note_assumptions(cl);
	allocate(cl, wall, list);
	cluster_forget_sharing(cl);
	for (size_t i = 0; i < cl->n_services; i++) {
		list[i].service = &cl->services[i];
		report_unusable(cl, &cl->services[i]);
	}
	return list;
}
