/*
 * Predicts IP allocations and announcements by running the operator's and the speaker's own logic
 * on a set of objects.
 */
#include "operator/cli/plan/plan_impl.h"

#include <stdlib.h>
#include <string.h>

#include "metallb/xalloc.h"
#include "operator/cli/validate/notes.h"

/* ---- decoding and the configuration ---- */

static void add_finding(struct planner *m, const char *severity, const char *kind, const char *ns,
			const char *name, const char *field, const char *reason)
{
	json_append(
		m->findings,
		"{'severity':%s, 'kind':%s, 'namespace':%s, 'name':%s, 'field':%s, 'reason':%s}",
		severity, kind, ns, name, field, reason);
}

/*
 * Adds placeholder cluster IPs to a Service manifest that has none, assuming a dual-stack cluster.
 * The allocator derives a Service's address families from its cluster IPs.
 */
static void assume_cluster_ips(json_object *service)
{
	json_object *spec = NULL, *v = NULL, *ips;
	const char *policy = "", *first = "IPv4";

	if (!json_object_object_get_ex(service, "spec", &spec) ||
	    !json_object_is_type(spec, json_type_object) ||
	    json_object_object_get_ex(spec, "clusterIP", &v) ||
	    json_object_object_get_ex(spec, "clusterIPs", &v))
		return;
	if (json_object_object_get_ex(spec, "ipFamilyPolicy", &v) && json_object_get_string(v))
		policy = json_object_get_string(v);
	if (json_object_object_get_ex(spec, "ipFamilies", &v) &&
	    json_object_is_type(v, json_type_array) && json_count(v) > 0)
		first = json_object_get_string(json_item(v, 0));
	bool v6 = first && strcmp(first, "IPv6") == 0, dual = strstr(policy, "DualStack") != NULL;

	ips = json_new("[]");
	json_append(ips, "%s", v6 ? "::" : "0.0.0.0");
	if (dual)
		json_append(ips, "%s", v6 ? "0.0.0.0" : "::");
	json_set(spec, "{'clusterIPs':%p}", ips);
}

static void decode_all(struct planner *m)
{
	for (size_t i = 0; i < m->docs->n; i++) {
		struct doc *doc = &m->docs->items[i];
		_cleanup_(buf_fini) struct buf why = {0};
		struct err err;

		if (doc_explain_unknown(doc, &why))
			add_finding(m, "error", doc->kind_name, doc->ns, doc->name, "",
				    buf_str(&why));
		if (!doc->known || doc->obj)
			continue;
		if (doc->kind == API_SERVICE)
			assume_cluster_ips(doc->json);
		doc->obj = api_decode(doc->kind, doc->json, &err);
		if (!doc->obj)
			add_finding(m, "error", doc->kind_name, doc->ns, doc->name, "",
				    doc_strip_name(doc, err.msg));
	}
	doc_lists_init(&m->lists, m->docs, m->docs->n, NULL);
}

static void build_config(struct planner *m)
{
	struct config_options opt = {.backend = m->opt->backend,
				     .secret_passthrough = m->docs->lacks_secrets};

	config_build(&m->lists.objs, &opt, &m->cfg, &m->report);
	for (size_t i = 0; i < m->report->n_findings; i++) {
		const struct config_finding *f = &m->report->findings[i];

		add_finding(m, f->severity == FINDING_WARNING ? "warning" : "error",
			    api_kind_info(f->obj->kind)->kind, f->obj->meta.namespace,
			    f->obj->meta.name, f->field, f->message);
	}
}

/* If only one Service is planned, reports only the notes about that Service, as warnings. */
static void add_note(void *user, const struct doc *doc, const char *field, const char *reason)
{
	struct planner *m = user;
	const char *only = m->opt->only_service;
	_cleanup_free_ char *key = kube_key(doc->ns, doc->name);

	if (!only || (doc->kind == API_SERVICE && strcmp(only, key) == 0))
		add_finding(m, only ? "warning" : "note", doc->kind_name, doc->ns, doc->name, field,
			    reason);
}

/* ---- assumptions for incomplete input ---- */

/*
 * Returns whether any document came from a cluster. Input from a cluster is complete, whereas files
 * may omit Nodes and EndpointSlices.
 */
static bool is_from_cluster(const struct planner *m)
{
	for (size_t i = 0; i < m->docs->n; i++)
		if (strcmp(m->docs->items[i].file, "cluster") == 0)
			return true;
	return false;
}

static void assume_pods(struct planner *m)
{
	_cleanup_(buf_fini) struct buf ready = {0};
	struct endpointslice *slice = arena_alloc(m->arena, sizeof(*slice));

	for (size_t i = 0; i < m->n_nodes; i++)
		slice_pack(&ready, &(struct endpoint){.node_name = m->nodes[i]->obj.meta.name,
						      .ready = TRI_TRUE,
						      .has_address = true});
	slice_pack_end(&ready);
	*slice = (struct endpointslice){.service_name = "",
					.address_type = "",
					.endpoints = arena_memdup(m->arena, ready.data, ready.len),
					.n_endpoints = m->n_nodes};
	m->assumed = slice;
}

static void assume_missing_input(struct planner *m)
{
	if (m->lists.n[API_SERVICE] == 0 || is_from_cluster(m))
		return;
	if (m->n_nodes == 0) {
		add_finding(m, "note", "", "", "", "",
			    "announcements cannot be predicted without Nodes: add the output of "
			    "kubectl get nodes -o yaml, or use --cluster");
	} else if (m->lists.n[API_ENDPOINTSLICE] == 0) {
		assume_pods(m);
		add_finding(m, "note", "", "", "", "",
			    "there are no EndpointSlices: each Service is assumed to have a ready "
			    "pod on each node");
	}
}

static void note_class(struct planner *m, const struct service *svc)
{
	const char *ours = m->opt->lb_class;

	if (strcmp(svc->type, "LoadBalancer") != 0 || is_from_cluster(m))
		return;
	_cleanup_free_ char *reason =
		xasprintf("ignored: this installation manages only Services %s%s",
			  *ours ? "of class " : "without a class", ours);

	add_finding(m, "note", "Service", svc->obj.meta.namespace, svc->obj.meta.name,
		    "spec.loadBalancerClass", reason);
}

static int object_cmp(const void *x, const void *y)
{
	const struct api_object *const *a = x, *const *b = y;
	int c = strcmp((*a)->meta.namespace, (*b)->meta.namespace);

	return c ? c : strcmp((*a)->meta.name, (*b)->meta.name);
}

static void index_slices(struct planner *m)
{
	for (size_t i = 0; i < m->lists.n[API_ENDPOINTSLICE]; i++) {
		const struct endpointslice *s = m->lists.items[API_ENDPOINTSLICE][i];
		const char *key =
			arena_printf(m->arena, "%s/%s", s->obj.meta.namespace, s->service_name);
		struct slice_list *l = table_find(&m->slices, key);

		if (!l) {
			l = arena_alloc(m->arena, sizeof(*l));
			table_set(&m->slices, key, l);
		}
		ARRAY_GROW(l->items, l->n, l->cap);
		l->items[l->n++] = s;
	}
}

/* ---- allocation ---- */

/* Returns the names of invalid pools. Services keep the IPs that they have from these pools. */
static struct strs invalid_pools(struct planner *m)
{
	const struct objects *o = &m->lists.objs;
	const char **names = arena_calloc(m->arena, o->n_pools, sizeof(*names));
	size_t n = 0;

	for (size_t i = 0; i < o->n_pools; i++)
		if (!config_find_pool(m->cfg, o->pools[i]->obj.meta.name))
			names[n++] = o->pools[i]->obj.meta.name;
	return (struct strs){names, n};
}

static void set_node_addresses(struct planner *m)
{
	struct ip *ips = NULL;
	const char **names = NULL;
	size_t n = 0, cap_ips = 0, cap_names = 0;

	for (size_t i = 0; i < m->n_nodes; i++)
		for (size_t j = 0; j < m->nodes[i]->addresses.n; j++) {
			struct ip ip;

			if (!ip_parse(m->nodes[i]->addresses.items[j], &ip))
				continue;
			ARRAY_GROW(ips, n, cap_ips);
			ARRAY_GROW(names, n, cap_names);
			ips[n] = ip;
			names[n++] = m->nodes[i]->obj.meta.name;
		}
	balancers_set_nodes(m->services, ips, names, n);
	free(ips);
	free(names);
}

/*
 * Returns the Services in the order in which the operator reconciles them. Services that do not
 * exist yet are assumed to be created after all others, in input order.
 */
static const struct service **init_allocator(struct planner *m)
{
	size_t n = m->lists.n[API_SERVICE];
	const struct service **order = arena_calloc(m->arena, n + 1, sizeof(*order));
	struct strs invalid = invalid_pools(m);

	for (size_t i = 0; i < n; i++) {
		struct service *svc =
			arena_memdup(m->arena, m->lists.items[API_SERVICE][i], sizeof(*svc));

		if (!svc->obj.meta.created)
			svc->obj.meta.created = USEC_NEVER - (usec_t)(n - i);
		order[i] = svc;
	}
	m->services = balancers_new(m->opt->lb_class);
	set_node_addresses(m);
	balancers_set_config(m->services, m->cfg, &invalid);
	balancers_resync(m->services, order, n, m->wall);
	return order;
}

/* Returns why allocation failed: the condition's message, else the last warning Event, else "". */
static const char *failure(const struct balancers_result *r)
{
	if (r->condition.wanted && !r->condition.status)
		return r->condition.message;
	for (size_t i = r->n_events; i-- > 0;)
		if (r->events[i].warning)
			return r->events[i].message;
	return "";
}

/* Returns a copy of the Service with its allocated IPs, and describes the allocation in `out`. */
static struct service *as_allocated(struct planner *m, const struct service *svc,
				    const struct balancers_result *r, json_object *out)
{
	struct service *next = arena_memdup(m->arena, svc, sizeof(*svc));
	const char **ips = arena_calloc(m->arena, ALLOC_IPS_MAX, sizeof(*ips));
	const char **hosts = arena_calloc(m->arena, ALLOC_IPS_MAX, sizeof(*hosts));
	char buf[IP_STR_MAX];

	if (!r->keep_ips) {
		for (size_t i = 0; i < r->ips.n; i++) {
			ips[i] = arena_strdup(m->arena, ip_format(&r->ips.ip[i], buf));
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

static void plan_service(struct planner *m, const struct service *svc)
{
	struct balancers_result r;

	balancers_reconcile(m->services, svc, m->wall, &r);
	if (r.managed && strcmp(svc->type, "LoadBalancer") == 0) {
		struct item *item = &m->items[m->n_items++];
		const struct slice_list *slices;

		item->key = arena_printf(m->arena, "%s/%s", svc->obj.meta.namespace,
					 svc->obj.meta.name);
		item->out = json_new("{'namespace':%s, 'name':%s}", svc->obj.meta.namespace,
				     svc->obj.meta.name);
		slices = table_find(&m->slices, item->key);
		item->in = (struct announce_service){
			as_allocated(m, svc, &r, item->out),
			slices ? slices->items : &m->assumed,
			slices ? slices->n : m->assumed != NULL,
		};
		balancers_observe(m->services, item->in.svc, m->wall);
		table_set(&m->by_key, item->key, item);
	} else if (!r.managed) {
		note_class(m, svc);
	}
	balancers_result_fini(&r);
}

static int by_name(const void *x, const void *y)
{
	json_object *a = *(json_object *const *)x, *b = *(json_object *const *)y;
	int c = strcmp(kube_json_str(a, "namespace"), kube_json_str(b, "namespace"));

	return c ? c : strcmp(kube_json_str(a, "name"), kube_json_str(b, "name"));
}

/*
 * Returns the predictions for the Services, sorted by namespace and name. Allocates all IPs first,
 * because announcements depend on which Services share an IP.
 */
static json_object *plan_services(struct planner *m, const struct service *const *order)
{
	json_object *list = json_new("[]");

	m->items = arena_calloc(m->arena, m->lists.n[API_SERVICE], sizeof(*m->items));
	for (size_t i = 0; i < m->lists.n[API_SERVICE]; i++)
		plan_service(m, order[i]);
	plan_index_shared_ips(m);
	plan_find_owners(m);
	for (size_t i = 0; i < m->n_items; i++) {
		if (m->opt->only_service && strcmp(m->opt->only_service, m->items[i].key) != 0) {
			json_object_put(m->items[i].out);
			continue;
		}
		plan_announce(m, &m->items[i]);
		json_append(list, "%p", m->items[i].out);
	}
	json_object_array_sort(list, by_name);
	return list;
}

static void planner_fini(struct planner *m)
{
	for (size_t i = 0; i < m->n_nodes; i++)
		announce_view_free(m->views[i]);
	free(m->views);
	multimap_fini(&m->sharers);
	table_fini(&m->by_key);
	balancers_free(m->services);
	config_report_free(m->report);
	config_free(m->cfg);
	table_for_each (&m->slices, e) {
		struct slice_list *l = e->value;

		free(l->items);
	}
	table_fini(&m->slices);
	doc_lists_fini(&m->lists);
	arena_free(m->arena);
}

json_object *plan_build(const struct cli_options *opt, struct docs *docs, usec_t wall)
{
	struct planner m = {.opt = opt, .docs = docs, .wall = wall, .arena = arena_new()};

	m.out = json_new("{}");
	m.findings = json_new("[]");
	table_init(&m.slices);
	table_init(&m.by_key);
	decode_all(&m);
	build_config(&m);
	m.nodes = m.lists.objs.nodes;
	m.n_nodes = m.lists.objs.n_nodes;
	if (m.n_nodes > 1)
		qsort(m.lists.items[API_NODE], m.n_nodes, sizeof(void *), object_cmp);
	index_slices(&m);
	notes_find(docs, m.cfg, add_note, &m);
	assume_missing_input(&m);
	const struct service **order = init_allocator(&m);

	plan_find_speakers(&m);
	plan_build_views(&m);
	json_set(m.out, "{'services':%p, 'findings':%p}", plan_services(&m, order), m.findings);
	planner_fini(&m);
	return m.out;
}

bool plan_is_partial(json_object *svc)
{
	size_t n = json_count(kube_json_get(svc, "unannounced"));

	return n > 0 && n < json_count(kube_json_get(svc, "addresses"));
}
