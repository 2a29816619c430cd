#include "operator/cli/model/cluster.h"

#include <stdlib.h>
#include <string.h>

#include "metallb/clock.h"
#include "metallb/xalloc.h"
#include "operator/coexist/rival.h"

/* ---- decoding ---- */

const void *served_decode(struct served *s, enum doctor_fact fact, enum api_kind kind, size_t *n)
{
	json_object *list = s->f->known[fact].value;
	const struct api_object **items =
		arena_calloc(s->arena, doctor_count(list) + 1, sizeof(*items));

	*n = 0;
	json_for_each (list, item) {
		struct err err;
		struct api_object *o = api_decode(kind, item, &err);

		if (!o)
			continue;
		ARRAY_GROW(s->objects, s->n_objects, s->cap_objects);
		s->objects[s->n_objects++] = o;
		items[(*n)++] = o;
	}
	return items;
}

static void build_config(struct served *s)
{
	struct config_options opt = {.ignore_references = true};
	struct objects objs = {0};

	objs.pools = served_decode(s, FACT_POOLS, API_IPADDRESSPOOL, &objs.n_pools);
	objs.l2advs = served_decode(s, FACT_L2ADVS, API_L2ADVERTISEMENT, &objs.n_l2advs);
	objs.bgpadvs = served_decode(s, FACT_BGPADVS, API_BGPADVERTISEMENT, &objs.n_bgpadvs);
	objs.peers = served_decode(s, FACT_PEERS, API_BGPPEER, &objs.n_peers);
	objs.nodes = served_decode(s, FACT_NODES, API_NODE, &objs.n_nodes);
	s->nodes = objs.nodes;
	s->n_nodes = objs.n_nodes;
	for (size_t i = 0; i < s->n_nodes; i++)
		table_set(&s->node_by_name, s->nodes[i]->obj.meta.name,
			  (void *)(uintptr_t)s->nodes[i]);
	config_build(&objs, &opt, &s->config, &s->report);
}

/* ---- speakers ---- */

static bool is_ready_speaker(json_object *pod)
{
	const char *image;
	enum rival_kind kind = rival_of(pod, &image);

	return (kind == RIVAL_OUR_SPEAKER || kind == RIVAL_METALLB_SPEAKER) &&
	       doctor_is_true(pod, "Ready");
}

static void find_speakers(struct served *s)
{
	json_object *pods = s->f->known[FACT_PODS].value;
	const char **names =
		arena_calloc(s->arena, doctor_count(pods) + s->n_nodes + 1, sizeof(*names));
	size_t n = 0;

	s->knows_speakers = pods != NULL;
	json_for_each (pods, pod)
		if (is_ready_speaker(pod))
			names[n++] = doctor_text(pod, "spec", "nodeName");
	for (size_t i = 0; i < s->n_nodes && !pods; i++)
		names[n++] = s->nodes[i]->obj.meta.name;
	s->speakers = strs_sorted(s->arena, &(struct strs){names, n});
}

bool served_has_speaker(const struct served *s, const char *node)
{
	return !s->knows_speakers || strs_bsearch(&s->speakers, node);
}

/* ---- BGP sessions ---- */

static bool sends_nothing(const struct served *s, const struct service *svc,
			  const struct service_status *status)
{
	for (size_t i = 0; i < status->peers.n; i++)
		if (served_peer_carries(s, svc, status->peers.items[i], status->node))
			return false;
	return status->peers.n > 0;
}

/* ---- Services ---- */

static bool is_ours(const struct service *svc, const char *class)
{
	const char *own = svc->load_balancer_class ? svc->load_balancer_class : "";

	return strcmp(svc->type, "LoadBalancer") == 0 && strcmp(own, class) == 0;
}

static int service_cmp(const void *pa, const void *pb)
{
	const struct served_service *a = pa, *b = pb;
	int c = strcmp(a->svc->obj.meta.namespace, b->svc->obj.meta.namespace);

	return c ? c : strcmp(a->svc->obj.meta.name, b->svc->obj.meta.name);
}

static void find_services(struct served *s)
{
	const char *class = doctor_class(s->f);
	size_t n;
	const struct service *const *all = served_decode(s, FACT_SERVICES, API_SERVICE, &n);

	s->services = arena_calloc(s->arena, n + 1, sizeof(*s->services));
	for (size_t i = 0; i < n; i++)
		if (is_ours(all[i], class))
			s->services[s->n_services++].svc = all[i];
	if (s->n_services > 1)
		qsort(s->services, s->n_services, sizeof(*s->services), service_cmp);
	for (size_t i = 0; i < s->n_services; i++) {
		const struct meta *meta = &s->services[i].svc->obj.meta;
		_cleanup_free_ char *key = kube_key(meta->namespace, meta->name);

		s->services[i].key = arena_strdup(s->arena, key);
		table_set(&s->by_key, key, &s->services[i]);
	}
	served_find_claimants(s, all, n);
}

struct served_service *served_find_service(const struct served *s, const char *ns, const char *name)
{
	_cleanup_free_ char *key = kube_key(ns, name);

	return table_find(&s->by_key, key);
}

static void add_slices(struct served *s)
{
	size_t n;
	const struct endpointslice *const *all =
		served_decode(s, FACT_SLICES, API_ENDPOINTSLICE, &n);

	for (size_t i = 0; i < n; i++) {
		struct served_service *service =
			served_find_service(s, all[i]->obj.meta.namespace, all[i]->service_name);

		if (!service)
			continue;
		ARRAY_GROW(service->slices, service->n_slices, service->cap_slices);
		service->slices[service->n_slices++] = all[i];
	}
}

static void add_events(struct served *s)
{
	json_for_each (s->f->known[FACT_REASONS].value, event) {
		struct served_service *service =
			served_find_service(s, doctor_text(event, "involvedObject", "namespace"),
					    doctor_text(event, "involvedObject", "name"));

		if (!service)
			continue;
		if (!service->events)
			service->events = json_object_new_array();
		json_object_array_add(service->events, json_object_get(event));
	}
}

/* Attaches status objects to their Services, skipping stale ones from stopped speakers. */
static void add_statuses(struct served *s, enum doctor_fact fact, enum api_kind kind)
{
	size_t n;
	const struct service_status *const *all = served_decode(s, fact, kind, &n);

	for (size_t i = 0; i < n; i++) {
		struct served_service *service =
			served_find_service(s, all[i]->service_namespace, all[i]->service_name);

		if (!service || !served_status_is_live(s, all[i]))
			continue;
		ARRAY_GROW(service->by, service->n_by, service->cap_by);
		service->by[service->n_by++] =
			(struct served_by){all[i], kind == API_SERVICEBGPSTATUS &&
							   sends_nothing(s, service->svc, all[i])};
	}
}

static bool has_endpoint(const struct served_service *service)
{
	for (size_t i = 0; i < service->n_slices; i++)
		slice_for_each (service->slices[i], ep)
			if (announce_endpoint_serves(&ep))
				return true;
	return false;
}

bool served_is_known(const struct served *s, enum doctor_fact fact)
{
	const struct doctor_known *k = &s->f->known[fact];

	return k->value && !json_flag(k->value, "truncated");
}

static enum served_state judge(const struct served *s, const struct served_service *service)
{
	for (size_t i = 0; i < service->n_by; i++)
		if (!service->by[i].down && service->svc->ingress.n > 0)
			return SERVED_ANNOUNCED;
	if (service->svc->ingress.n == 0)
		return SERVED_PENDING;
	if (served_is_known(s, FACT_SLICES) && !has_endpoint(service))
		return SERVED_NO_ENDPOINT;
	return served_is_known(s, FACT_L2STATUSES) && served_is_known(s, FACT_BGPSTATUSES)
		       ? SERVED_UNANNOUNCED
		       : SERVED_UNKNOWN;
}

struct served *served_new(const struct doctor_facts *f)
{
	struct arena *arena = arena_new();
	struct served *s = arena_alloc(arena, sizeof(*s));

	s->f = f;
	s->arena = arena;
	build_config(s);
	find_speakers(s);
	cluster_health_init(&s->health, f);
	served_find_sessions(s);
	find_services(s);
	add_slices(s);
	add_events(s);
	add_statuses(s, FACT_L2STATUSES, API_SERVICEL2STATUS);
	add_statuses(s, FACT_BGPSTATUSES, API_SERVICEBGPSTATUS);
	for (size_t i = 0; i < s->n_services; i++) {
		served_drop_superseded(s, &s->services[i]);
		s->services[i].state = judge(s, &s->services[i]);
		s->n_unannounced += s->services[i].state == SERVED_UNANNOUNCED;
	}
	return s;
}

struct served *served_free(struct served *s)
{
	if (!s)
		return NULL;
	for (size_t i = 0; s->views && i < s->speakers.n; i++)
		announce_view_free(s->views[i]);
	free(s->views);
	for (size_t i = 0; i < s->n_services; i++) {
		json_object_put(s->services[i].events);
		free(s->services[i].by);
		free(s->services[i].slices);
	}
	cluster_health_fini(&s->health);
	table_fini(&s->by_key);
	table_fini(&s->established);
	table_fini(&s->down);
	table_fini(&s->node_by_name);
	config_report_free(s->report);
	config_free(s->config);
	for (size_t i = 0; i < s->n_objects; i++)
		api_object_free(s->objects[i]);
	free(s->objects);
	free(s->sessions);
	arena_free(s->arena);
	return NULL;
}
