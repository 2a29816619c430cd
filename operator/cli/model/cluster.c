/* SPDX-License-Identifier: Apache-2.0 */
#include "operator/cli/model/cluster.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "metallb/clock.h"
#include "metallb/config_state.h"
#include "metallb/xalloc.h"
#include "operator/coexist/workload.h"
#include "operator/services/assigner.h"

#define CHANGE_TIME "endpoints.kubernetes.io/last-change-trigger-time"

/* ---- decoding ---- */

const void *cluster_list(const struct cluster *cl, enum api_kind kind, size_t *n)
{
	*n = cl->lists.n[kind];
	return cl->lists.items[kind];
}

static void build_config(struct cluster *cl)
{
	const struct fact_result *r = cl->f->results;
	bool lacks_secrets =
		r[FACT_SERVICES].value && !r[FACT_PASSWORDS].value && !r[FACT_SECRETS].value;
	struct config_options opt = {
		.backend = cl->settings.backend,
		.ignore_references = r[FACT_BFDS].error || r[FACT_COMMUNITIES].error,
		.secret_passthrough = cl->settings.secret_passthrough || lacks_secrets,
		.history = cl->docs.history,
	};

	cl->nodes = cluster_list(cl, API_NODE, &cl->n_nodes);
	qsort(cl->lists.items[API_NODE], cl->n_nodes, sizeof(void *), api_object_name_cmp);
	for (size_t i = 0; i < cl->n_nodes; i++)
		table_set(&cl->node_by_name, cl->nodes[i]->obj.meta.name,
			  (void *)(uintptr_t)cl->nodes[i]);
	config_build(&cl->lists.objs, &opt, &cl->config, &cl->report);
}

void cluster_collect_network(const struct cluster *cl, struct network_ips *out)
{
	struct err err;

	for (size_t i = 0; i < cl->n_nodes; i++)
		network_ips_add_node(out, cl->nodes[i]);
	json_for_each (cl->f->results[FACT_CONFIG_STATES].value, json) {
		struct configuration_state *state =
			(void *)api_decode_stored(API_CONFIGURATIONSTATE, json, &err);

		if (!state)
			continue; /* The operator's cache drops it too. */
		network_ips_add_report(out, state);
		api_object_free(&state->obj);
	}
	for (size_t i = 0; i < cl->lists.n[API_SERVICE]; i++)
		network_ips_add_declined(out, cl->lists.items[API_SERVICE][i]);
}

const struct network_ip *cluster_unusable_vip(const struct cluster *cl, const char *vip)
{
	struct ip ip;
	const struct network_ip *e =
		ip_parse(vip, &ip) ? network_ips_find(&cl->network, &ip) : NULL;

	return e && network_role_cannot_work(e->role) ? e : NULL;
}

/* ---- speakers ---- */

/* Reports whether the speaker works, and is unready only on purpose. */
static bool stops_rollout(const struct cluster *cl, json_object *pod)
{
	/*
	 * A speaker reports in status.errors that it stays unready on purpose, but MetalLB's
	 * ConfigurationState CRD prunes that field. So assume that any running speaker that is
	 * unready is unready on purpose.
	 */
	if (cl->settings.speaker_only)
		return pod_runs_unready(pod);
	json_for_each (cl->f->results[FACT_CONFIG_STATES].value, state) {
		json_object *error = json_find(json_at(state, "status", "errors"), "kind",
					       CONFIG_STATE_STOPS_ROLLOUT);

		if (error && json_is(error, "name", kube_meta_str(pod, "name")))
			return true;
	}
	return false;
}

static bool is_ready_speaker(const struct cluster *cl, json_object *pod)
{
	enum workload_kind kind = workload_kind_of(pod);

	return (kind == WORKLOAD_OUR_SPEAKER || kind == WORKLOAD_METALLB_SPEAKER) &&
	       (json_true_condition(pod, "Ready") || stops_rollout(cl, pod));
}

static void find_speakers(struct cluster *cl)
{
	json_object *pods = cl->docs.has_pod_list ? cl->f->results[FACT_PODS].value : NULL;
	size_t max = json_count(pods) + cl->n_nodes + table_count(&cl->health.nodes) + 1;
	const char **names = arena_calloc(cl->arena, max, sizeof(*names));
	size_t n = 0;

	json_for_each (pods, pod)
		if (is_ready_speaker(cl, pod))
			names[n++] = json_str_at(pod, "spec", "nodeName");
	for (size_t i = 0; i < cl->n_nodes && !pods; i++)
		names[n++] = cl->nodes[i]->obj.meta.name;
	cl->speakers = strs_sorted(cl->arena, &(struct strs){names, n});
	table_for_each (&cl->health.nodes, e) {
		const struct reported_health *rh = e->value;

		if (rh->restarting && !cluster_has_speaker(cl, rh->name))
			names[n++] = rh->name;
	}
	cl->members = strs_sorted(cl->arena, &(struct strs){names, n});
}

bool cluster_has_speaker(const struct cluster *cl, const char *node)
{
	return !cl->docs.has_pod_list || strs_bsearch(&cl->speakers, node);
}

/* ---- BGP sessions ---- */

static bool sends_nothing(const struct cluster *cl, const struct service *svc,
			  const struct service_status *status)
{
	for (size_t i = 0; i < status->peers.n; i++)
		if (cluster_peer_carries(cl, svc, status->peers.items[i], status->node))
			return false;
	return status->peers.n > 0;
}

/* ---- Services ---- */

static bool is_ours(const struct service *svc, const char *class)
{
	return strcmp(svc->type, "LoadBalancer") == 0 && str_eq(svc->load_balancer_class, class);
}

static int service_cmp(const void *pa, const void *pb)
{
	const struct cluster_service *a = pa, *b = pb;
	int c = strcmp(a->svc->obj.meta.namespace, b->svc->obj.meta.namespace);

	return c ? c : strcmp(a->svc->obj.meta.name, b->svc->obj.meta.name);
}

static void find_services(struct cluster *cl)
{
	size_t n;
	const struct service *const *all = cluster_list(cl, API_SERVICE, &n);

	cl->services = arena_calloc(cl->arena, n + 1, sizeof(*cl->services));
	for (size_t i = 0; i < n; i++)
		if (is_ours(all[i], cl->settings.lb_class))
			cl->services[cl->n_services++].svc = all[i];
	if (cl->n_services > 1)
		qsort(cl->services, cl->n_services, sizeof(*cl->services), service_cmp);
	for (size_t i = 0; i < cl->n_services; i++) {
		const struct meta *meta = &cl->services[i].svc->obj.meta;
		_cleanup_free_ char *key = kube_key(meta->namespace, meta->name);

		cl->services[i].key = arena_strdup(cl->arena, key);
		cl->services[i].is_new =
			cluster_is_recent(cl, announce_assigned_at(cl->services[i].svc));
		table_set(&cl->by_key, key, &cl->services[i]);
	}
}

struct cluster_service *cluster_find_service(const struct cluster *cl, const char *ns,
					     const char *name)
{
	_cleanup_free_ char *key = kube_key(ns, name);

	return table_find(&cl->by_key, key);
}

struct api_condition cluster_allocated_condition(const struct service *svc)
{
	const struct api_condition *c = service_find_condition(svc, SERVICE_CONDITION_ALLOCATED);

	return c ? *c : (struct api_condition){.reason = "", .message = ""};
}

static void add_slices(struct cluster *cl)
{
	size_t n;
	const struct endpointslice *const *all = cluster_list(cl, API_ENDPOINTSLICE, &n);

	for (size_t i = 0; i < n; i++) {
		struct cluster_service *service =
			cluster_find_service(cl, all[i]->obj.meta.namespace, all[i]->service_name);

		if (!service)
			continue;
		ARRAY_GROW(service->slices, service->n_slices, service->cap_slices);
		service->slices[service->n_slices++] = all[i];
	}
	/* Decoded EndpointSlices have no annotations. */
	json_for_each (cl->f->results[FACT_SLICES].value, o) {
		const char *name = kube_json_str(json_at(o, "metadata", "labels"),
						 "kubernetes.io/service-name");
		struct cluster_service *service =
			cluster_find_service(cl, kube_meta_str(o, "namespace"), name);
		usec_t at;

		if (service &&
		    clock_parse_rfc3339(
			    kube_json_str(json_at(o, "metadata", "annotations"), CHANGE_TIME), &at))
			service->is_new |= cluster_is_recent(cl, at);
	}
}

static void add_events(struct cluster *cl)
{
	json_for_each (cl->f->results[FACT_SERVICE_EVENTS].value, event) {
		const char *ns = json_str_at(event, "involvedObject", "namespace");
		struct cluster_service *service =
			cluster_find_service(cl, ns, json_str_at(event, "involvedObject", "name"));

		/* The API server lets a tenant's Event refer to an object in another namespace. */
		if (!service || strcmp(kube_meta_str(event, "namespace"), ns) != 0)
			continue;
		/* An earlier Service of this name has another UID. */
		if (!json_is(kube_json_get(event, "involvedObject"), "uid",
			     service->svc->obj.meta.uid))
			continue;
		if (!service->events)
			service->events = json_new("[]");
		json_append(service->events, "%p", json_object_get(event));
	}
}

static void add_write_conflicts(struct cluster *cl)
{
	json_for_each (cl->f->results[FACT_CONFIG_STATES].value, state)
		json_for_each (json_at(state, "status", "errors"), error) {
			struct cluster_service *service =
				table_find(&cl->by_key, kube_json_str(error, "name"));

			if (service && json_is(error, "kind", CONFIG_STATE_WRITE_CONFLICT))
				service->has_write_conflict = true;
		}
}

/* Attaches status objects to their Services, skipping stale ones from stopped speakers. */
static void add_statuses(struct cluster *cl, enum api_kind kind)
{
	size_t n;
	const struct service_status *const *all = cluster_list(cl, kind, &n);

	for (size_t i = 0; i < n; i++) {
		struct cluster_service *service =
			cluster_find_service(cl, all[i]->service_namespace, all[i]->service_name);

		cl->reports_lag |= cluster_is_recent(cl, all[i]->obj.meta.created);
		if (!service || !cluster_status_is_live(cl, all[i]))
			continue;
		ARRAY_GROW(service->announcements, service->n_announcements,
			   service->cap_announcements);
		service->announcements[service->n_announcements++] =
			(struct announcement){.status = all[i],
					      .down = kind == API_SERVICEBGPSTATUS &&
						      sends_nothing(cl, service->svc, all[i])};
	}
}

bool cluster_is_recent(const struct cluster *cl, usec_t at)
{
	usec_t services = facts_read_at(cl->f, FACT_SERVICES),
	       slices = facts_read_at(cl->f, FACT_SLICES);
	usec_t read_at = MAX(services, slices);

	/* A time after the reply comes from a wrong clock. */
	return at > 0 && at > cl->f->now - MOVE_SLACK && at < read_at + MOVE_SLACK;
}

bool cluster_is_served(const struct cluster_service *service)
{
	return service->state == SERVICE_STATE_ANNOUNCED ||
	       service->state == SERVICE_STATE_ALLOCATED;
}

bool cluster_has_endpoint(const struct cluster_service *service, const char *node)
{
	for (size_t i = 0; i < service->n_slices; i++)
		slice_for_each (service->slices[i], ep)
			if (announce_endpoint_is_serving(&ep) &&
			    (!node || strcmp(ep.node_name, node) == 0))
				return true;
	return false;
}

bool cluster_has_full_list(const struct cluster *cl, enum fact fact)
{
	const struct fact_result *res = &cl->f->results[fact];

	return res->value && !json_flag(res->value, "truncated");
}

bool cluster_has_bgp_statuses(const struct cluster *cl, const struct cluster_service *service)
{
	return cluster_has_full_list(cl, FACT_BGPSTATUSES) ||
	       json_at(cl->f->results[FACT_BGPSTATUSES].value, "completeFor", service->key);
}

bool cluster_lacks_statuses(const struct cluster *cl, const struct cluster_service *service)
{
	_cleanup_(buf_fini) struct buf why = {0};
	_cleanup_(fix_fini) struct fix fix = {0};

	if (cluster_has_bgp_statuses(cl, service))
		return false;
	return service->state == SERVICE_STATE_UNKNOWN ||
	       (service->state == SERVICE_STATE_ANNOUNCED &&
		cluster_unsent_ip(cl, service, &why, &fix));
}

static enum service_state evaluate_state(const struct cluster *cl,
					 const struct cluster_service *service)
{
	for (size_t i = 0; i < service->n_announcements; i++)
		if (!service->announcements[i].down && service->svc->ingress.n > 0)
			return SERVICE_STATE_ANNOUNCED;
	if (service->svc->ingress.n == 0)
		return SERVICE_STATE_PENDING;
	if (cluster_has_full_list(cl, FACT_SLICES) && !cluster_has_endpoint(service, NULL))
		return SERVICE_STATE_NO_ENDPOINT;
	if (cl->settings.allocation_only)
		return SERVICE_STATE_ALLOCATED;
	if (cluster_foreign_announcer(cl, service))
		return SERVICE_STATE_UNKNOWN;
	return cluster_has_full_list(cl, FACT_L2STATUSES) && cluster_has_bgp_statuses(cl, service)
		       ? SERVICE_STATE_UNANNOUNCED
		       : SERVICE_STATE_UNKNOWN;
}

struct cluster *cluster_build(const struct facts *f, struct docs *docs,
			      const struct cli_options *opt)
{
	struct arena *arena = arena_new();
	struct cluster *cl = arena_alloc(arena, sizeof(*cl));

	cl->f = f;
	cl->arena = arena;
	cl->docs = *docs;
	*docs = (struct docs){0};
	docs_decode(&cl->docs);
	doc_lists_init(&cl->lists, &cl->docs, cl->docs.n);
	cl->settings = cluster_settings_read(f, &cl->docs, opt);
	build_config(cl);
	cluster_collect_network(cl, &cl->network);
	network_ips_sort(&cl->network);
	cluster_health_init(&cl->health, f);
	cl->reports_lag = cl->health.has_changed;
	find_speakers(cl);
	cluster_load_foreign(cl);
	cluster_load_retained(cl);
	cluster_load_sessions(cl);
	find_services(cl);
	add_slices(cl);
	add_events(cl);
	add_write_conflicts(cl);
	add_statuses(cl, API_SERVICEL2STATUS);
	add_statuses(cl, API_SERVICEBGPSTATUS);
	for (size_t i = 0; i < cl->n_services; i++)
		cluster_drop_superseded(cl, &cl->services[i]);
	cluster_add_shared(cl);
	for (struct cluster_service *s = cl->services; s < cl->services + cl->n_services; s++) {
		s->state = evaluate_state(cl, s);
		s->is_unreported =
			s->state == SERVICE_STATE_UNANNOUNCED && cluster_awaits_report(cl, s);
		if (s->is_unreported)
			s->state = SERVICE_STATE_UNKNOWN;
	}
	return cl;
}

struct cluster *cluster_new(const struct facts *f)
{
	struct docs docs;

	docs_init(&docs, f);
	return cluster_build(f, &docs, NULL);
}

struct cluster *cluster_free(struct cluster *cl)
{
	if (!cl)
		return NULL;
	announce_view_free(cl->view);
	table_fini(&cl->views);
	cluster_forget_sharing(cl);
	for (size_t i = 0; i < cl->n_services; i++) {
		json_object_put(cl->services[i].events);
		free(cl->services[i].announcements);
		free(cl->services[i].slices);
	}
	cluster_health_fini(&cl->health);
	network_ips_fini(&cl->network);
	table_fini(&cl->foreign);
	table_fini(&cl->by_key);
	multimap_fini(&cl->sessions_by_node);
	table_fini(&cl->retained);
	table_fini(&cl->node_by_name);
	config_report_free(cl->report);
	config_free(cl->config);
	doc_lists_fini(&cl->lists);
	docs_fini(&cl->docs);
	free(cl->sessions);
	arena_free(cl->arena);
	return NULL;
}
