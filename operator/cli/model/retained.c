/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Accounts for invalid objects whose previous versions are in use. Only the speakers have those
 * versions, so their reports replace the prediction. No I/O.
 */
#include <string.h>

#include "metallb/config_state.h"
#include "metallb/xalloc.h"
#include "operator/cli/model/cluster.h"

static bool is_rejected(const struct cluster *cl, const struct api_object *obj)
{
	for (size_t i = 0; i < cl->report->n_findings; i++)
		if (cl->report->findings[i].obj == obj &&
		    cl->report->findings[i].effect != EFFECT_NONE)
			return true;
	return false;
}

/* Reports whether a previewed manifest replaces the object with a valid version. */
static bool is_repaired(const struct cluster *cl, enum api_kind kind, const char *name)
{
	for (size_t i = cl->docs.n; i-- > 0 && !cl->docs.items[i].stored;) {
		const struct doc *doc = &cl->docs.items[i];

		if (doc->obj && doc->kind == kind && strcmp(doc->name, name) == 0)
			return !is_rejected(cl, doc->obj);
	}
	return false;
}

static void load_error(struct cluster *cl, json_object *error)
{
	const char *kind_name = kube_json_str(error, "kind"), *name = kube_json_str(error, "name");
	_cleanup_free_ char *key = xasprintf("%s %s", kind_name, name);
	enum api_kind kind;

	if (!json_flag(error, CONFIG_STATE_PREVIOUS) ||
	    !api_kind_find("metallb.io/v1beta1", kind_name, &kind) || kind >= CONFIG_KIND_COUNT ||
	    is_repaired(cl, kind, name))
		return;
	table_set(&cl->retained, key, error);
	cl->retains[kind] = true;
}

void cluster_load_retained(struct cluster *cl)
{
	json_for_each (cl->f->results[FACT_CONFIG_STATES].value, state)
		if (strcmp(kube_meta_str(state, "name"), "controller") != 0)
			json_for_each (json_at(state, "status", "errors"), error)
				load_error(cl, error);
}

bool cluster_is_retained(const struct cluster *cl, enum api_kind kind, const char *name)
{
	_cleanup_free_ char *key = xasprintf("%s %s", api_kind_info(kind)->kind, name);

	return table_find(&cl->retained, key);
}

/* ---- completing a prediction ---- */

static bool add_layer2(const struct service *svc, const struct service_status *status,
		       json_object *list)
{
	size_t n = json_count(list);

	for (size_t i = 0; i < svc->ingress.n; i++)
		if (!json_find(list, "address", svc->ingress.items[i]))
			json_append(list,
				    "{'address':%s, 'node':%s, 'interfaces':%p, "
				    "'previousVersion':true}",
				    svc->ingress.items[i], status->node,
				    status->interfaces.n > 0 ? json_strings(&status->interfaces)
							     : json_new("'all'"));
	return json_count(list) > n;
}

/* The prefixes and attributes are unknown, so there is one entry for each peer. */
static bool add_route(const char *peer, const char *node, json_object *list)
{
	json_object *entry = NULL;

	json_for_each (list, route) {
		if (!json_is(route, "peer", peer))
			continue;
		json_for_each (kube_json_get(route, "nodes"), name)
			if (strcmp(json_object_get_string(name), node) == 0)
				return false;
		if (json_flag(route, "previousVersion"))
			entry = route;
	}
	if (!entry)
		entry = json_append(list, "{'peer':%s, 'nodes':[], 'previousVersion':true}", peer);
	json_append(kube_json_get(entry, "nodes"), "%s", node);
	return true;
}

static bool has_retained_pool(const struct cluster *cl, const struct service *svc)
{
	const char *pools = labels_get(&svc->obj.meta.annotations, ANNOTATION_FROM_POOL);
	_cleanup_free_ char *copy = xstrdup(pools ? pools : "");

	for (char *rest = copy; rest;)
		if (cluster_is_retained(cl, API_IPADDRESSPOOL, strsep(&rest, ",")))
			return true;
	return false;
}

bool cluster_add_retained(const struct cluster *cl, const struct cluster_service *service,
			  json_object *planned)
{
	const struct service *svc = service->svc;
	bool pool = has_retained_pool(cl, svc), l2 = false, bgp = false;
	bool any_peer = pool || cl->retains[API_BGPADVERTISEMENT] || cl->retains[API_BFDPROFILE] ||
			cl->retains[API_COMMUNITY];

	for (size_t i = 0; i < service->n_announcements; i++) {
		const struct service_status *status = service->announcements[i].status;

		if (status->obj.kind == API_SERVICEL2STATUS &&
		    (pool || cl->retains[API_L2ADVERTISEMENT]))
			l2 |= add_layer2(svc, status, kube_json_get(planned, "layer2"));
		for (size_t k = 0; k < status->peers.n; k++) {
			const char *peer = status->peers.items[k];

			if ((any_peer || cluster_is_retained(cl, API_BGPPEER, peer)) &&
			    cluster_peer_carries(cl, svc, peer, status->node))
				bgp |= add_route(peer, status->node, kube_json_get(planned, "bgp"));
		}
	}
	/* The predicted reasons assume that the invalid objects are skipped. */
	if (l2)
		json_set(planned, "{'layer2Reasons':{}}");
	if (bgp) {
		json_set(planned, "{'bgpReasons':{}}");
		json_object_object_del(planned, "peerErrors");
	}
	return l2 || bgp;
}
