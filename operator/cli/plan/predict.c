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

static void assume_pods(struct cluster *s)
{
	_cleanup_(buf_fini) struct buf ready = {0};
	struct endpointslice *slice = arena_alloc(s->arena, sizeof(*slice));

	for (size_t i = 0; i < s->n_nodes; i++)
		slice_pack(&ready, &(struct endpoint){.node_name = s->nodes[i]->obj.meta.name,
						      .ready = TRI_TRUE,
						      .has_address = true});
	slice_pack_end(&ready);
	*slice = (struct endpointslice){.service_name = "",
					.address_type = "",
					.endpoints = arena_memdup(s->arena, ready.data, ready.len),
					.n_endpoints = s->n_nodes};
	for (struct cluster_service *v = s->services; v < s->services + s->n_services; v++) {
		ARRAY_GROW(v->slices, v->n_slices, v->cap_slices);
		v->slices[v->n_slices++] = slice;
	}
}

static void note_assumptions(struct cluster *s)
{
	const char *class = s->settings.lb_class;

	if (s->n_nodes == 0) {
		doc_report(&s->docs, NULL, "note", "",
			   "announcements cannot be predicted without Nodes: add them to the "
			   "input, or use --cluster");
	} else if (s->lists.n[API_ENDPOINTSLICE] == 0) {
		assume_pods(s);
		doc_report(&s->docs, NULL, "note", "",
			   "there are no EndpointSlices: each Service is assumed to have a ready "
			   "pod on each node");
	}
	for (const struct doc *doc = s->docs.items; doc < s->docs.items + s->docs.n; doc++)
		if (doc->obj && doc->kind == API_SERVICE &&
		    json_is(kube_json_get(doc->json, "spec"), "type", "LoadBalancer") &&
		    !cluster_find_service(s, doc->ns, doc->name))
			doc_report(&s->docs, doc, "note", "spec.loadBalancerClass",
				   "ignored: this installation manages only Services %s%s",
				   *class ? "of class " : "without a class", class);
}

/* ---- allocation ---- */

static void set_node_addresses(const struct cluster *s, struct assigner *b)
{
	struct ip *ips = NULL;
	const char **names = NULL;
	size_t n = 0, cap_ips = 0, cap_names = 0;

	for (size_t i = 0; i < s->n_nodes; i++)
		for (size_t j = 0; j < s->nodes[i]->addresses.n; j++) {
			struct ip ip;

			if (!ip_parse(s->nodes[i]->addresses.items[j], &ip))
				continue;
			ARRAY_GROW(ips, n, cap_ips);
			ARRAY_GROW(names, n, cap_names);
			ips[n] = ip;
			names[n++] = s->nodes[i]->obj.meta.name;
		}
	assigner_set_nodes(b, ips, names, n);
	free(ips);
	free(names);
}

/*
 * Returns the Services in the order in which the operator reconciles them. Services that do not
 * exist yet are assumed to be created after all others, in input order.
 */
static const struct service **resync(const struct cluster *s, struct assigner *b, usec_t wall)
{
	size_t n = s->lists.n[API_SERVICE];
	const struct service **order = arena_calloc(s->arena, n + 1, sizeof(*order));

	for (size_t i = 0; i < n; i++) {
		struct service *svc =
			arena_memdup(s->arena, s->lists.items[API_SERVICE][i], sizeof(*svc));

		if (!svc->obj.meta.created)
			svc->obj.meta.created = USEC_NEVER - (usec_t)(n - i);
		order[i] = svc;
	}
	assigner_resync(b, order, n, wall);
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
				    const struct assigner_result *r, json_object *out)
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
	json_set(out, "{'addresses':%p}", json_strings(&next->ingress));
	if (svc->external_ips.n > 0)
		json_set(out, "{'externalIPs':%p}", json_strings(&svc->external_ips));
	json_set(out, "{'pool':%s, 'reason'?:%s}", r->pool, failure(r));
	return next;
}

/* Allocates the IPs of all Services, and describes s->services[i] in item i of `list`. */
static void allocate(struct cluster *s, usec_t wall, json_object *list)
{
	struct assigner *b = assigner_new(s->settings.lb_class);

	set_node_addresses(s, b);
	assigner_set_vip_pods(b, (const void *)s->lists.items[API_POD], s->lists.n[API_POD]);
	assigner_set_config(b, s->config);
	for (const struct service **svc = resync(s, b, wall); *svc; svc++) {
		const struct meta *meta = &(*svc)->obj.meta;
		struct cluster_service *ours = cluster_find_service(s, meta->namespace, meta->name);
		struct assigner_result r;

		assigner_reconcile(b, *svc, wall, &r);
		if (ours) {
			ours->svc = as_allocated(s->arena, *svc, &r,
						 json_item(list, (size_t)(ours - s->services)));
			assigner_observe(b, ours->svc, wall);
		}
		assigner_result_fini(&r);
	}
	assigner_free(b);
}

json_object *plan_build(struct cluster *s, const struct cluster_service *only, usec_t wall)
{
	_cleanup_(json_putp) json_object *all = json_new("[]");
	json_object *list = json_new("[]");

	notes_find(s);
	if (!s->f->results[FACT_SERVICES].value && s->lists.n[API_SERVICE] > 0)
		note_assumptions(s);
	for (size_t i = 0; i < s->n_services; i++)
		json_append(all, "{'namespace':%s, 'name':%s}",
			    s->services[i].svc->obj.meta.namespace,
			    s->services[i].svc->obj.meta.name);
	/* Announcements depend on which Services share an IP. */
	allocate(s, wall, all);
	for (size_t i = 0; i < s->n_services; i++)
		if (!only || only == &s->services[i])
			plan_announce(s, &s->services[i],
				      json_append(list, "%p", json_object_get(json_item(all, i))));
	return json_new("{'services':%p, 'findings':%p}", list, json_object_get(s->docs.findings));
}

bool plan_is_partial(json_object *svc)
{
	size_t n = json_count(kube_json_get(svc, "unannounced"));

	return n > 0 && n < json_count(kube_json_get(svc, "addresses"));
}
