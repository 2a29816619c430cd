/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Predicts IP allocations and announcements by running the operator's and the speaker's own logic
 * on a set of objects.
 */
#include "operator/cli/plan/predict.h"

#include "metallb/xalloc.h"
#include "operator/cli/plan/allocate.h"
#include "operator/cli/plan/notes.h"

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
	const struct plan_allocation *allocations = plan_allocate(cl, wall);

	cluster_forget_sharing(cl);
	for (size_t i = 0; i < cl->n_services; i++) {
		const struct plan_allocation *a = &allocations[i];

		cl->services[i].svc = a->svc;
		list[i] = (struct prediction){&cl->services[i], a->svc->ingress, a->pool ?: "",
					      *a->reason ? a->reason : NULL};
		report_unusable(cl, &cl->services[i]);
	}
	return list;
}
