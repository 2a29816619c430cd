/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads BGP session states from BGPSessions and from frr-k8s's BGPSessionStates, and the speakers'
 * errors about BGPPeers.
 */
#include <stdlib.h>
#include <string.h>

#include "metallb/config_state.h"
#include "metallb/xalloc.h"
#include "operator/cli/model/cluster.h"

static bool selects_node(const struct cluster *cl, const char *name, const char *node)
{
	const struct config_peer *peer = config_find_peer(cl->config, name);
	const struct node *found = table_find(&cl->node_by_name, node);

	return peer && announce_peer_selects_node(peer, found ? &found->obj.meta.labels : NULL);
}

bool cluster_peer_runs(const struct cluster *cl, const char *name, const char *node)
{
	return cluster_has_speaker(cl, node) && selects_node(cl, name, node);
}

/* Reports whether the speakers use the same gateways, which a previewed manifest may change. */
static bool gateway_is_applied(const struct cluster *cl, const struct config_peer *peer)
{
	json_for_each (cl->f->results[FACT_PEERS].value, o) {
		json_object *spec = kube_json_get(o, "spec");

		if (strcmp(kube_meta_str(o, "name"), peer->name) == 0)
			return json_is(kube_json_get(spec, "peerAddressFrom"), "defaultGateway",
				       peer->gateway_family == IP_V6 ? "IPv6" : "IPv4") &&
			       json_is(spec, "interface", peer->interface) &&
			       json_is(spec, "vrf", peer->vrf);
	}
	return false;
}

bool cluster_resolve_peer(const struct cluster *cl, const struct config_peer *peer,
			  const char *node, struct config_peer *out, struct err *err)
{
	_cleanup_free_ char *key = xasprintf("%s %s", peer->name, node);
	const struct bgp_session_status *session = table_find(&cl->reported, key);
	const struct node *found = table_find(&cl->node_by_name, node);
	struct ip gateway;

	if (!config_peer_resolve(peer, found ? &found->obj.meta : NULL, out, err))
		return false;
	if (peer->gateway_family && session && gateway_is_applied(cl, peer) &&
	    ip_parse_n(session->address, strcspn(session->address, "%"), &gateway))
		out->address = gateway;
	return true;
}

bool cluster_reports_sessions(const struct cluster *cl, const char *node)
{
	const struct reported_health *rh = cluster_health_node(&cl->health, node);

	if (pod_runs_unready(rh->pod))
		return rh->entry.state != NODE_DOWN;
	return cluster_has_speaker(cl, node) && !cluster_has_old_speaker(cl, node) &&
	       !reported_health_is_silent(rh);
}

static int session_cmp(const void *pa, const void *pb)
{
	const struct down_session *a = pa, *b = pb;
	int c = strcmp(a->peer, b->peer);

	c = c ? c : strcmp(a->error, b->error);
	return c ? c : strcmp(a->node, b->node);
}

static void down_session_add(struct cluster *cl, const struct bgp_session_status *status)
{
	char *error = arena_strdup(cl->arena,
				   *status->last_error ? status->last_error : "not connected yet");
	char *source = strstr(error, BGP_ERROR_SOURCE);

	/* Without the address, the nodes that have the same error share one finding. */
	if (source) {
		*source = '\0';
		source += strlen(BGP_ERROR_SOURCE);
	}
	ARRAY_GROW(cl->sessions, cl->n_sessions, cl->cap_sessions);
	cl->sessions[cl->n_sessions++] =
		(struct down_session){status->peer, status->node, error, source, status};
}

static void load_peer_errors(struct cluster *cl)
{
	json_for_each (cl->f->results[FACT_CONFIG_STATES].value, state) {
		json_object *status = kube_json_get(state, "status");
		const char *node = json_str_at(status, "health", "node");

		json_for_each (kube_json_get(status, "errors"), error) {
			if (!json_is(error, "kind", "BGPPeer") ||
			    json_flag(error, CONFIG_STATE_PREVIOUS))
				continue;
			_cleanup_free_ char *key =
				xasprintf("%s %s", kube_json_str(error, "name"), node);

			table_set(&cl->peer_errors, key, error);
		}
	}
}

static void session_add(struct cluster *cl, const struct bgp_session_status *status)
{
	_cleanup_free_ char *key = xasprintf("%s %s", status->peer, status->node);
	bool retained =
		cl->retains[API_BFDPROFILE] || cluster_is_retained(cl, API_BGPPEER, status->peer);

	ARRAY_GROW(cl->all_sessions, cl->n_all_sessions, cl->cap_all_sessions);
	cl->all_sessions[cl->n_all_sessions++] = status;
	if ((!retained && !selects_node(cl, status->peer, status->node)) ||
	    !cluster_reports_sessions(cl, status->node))
		return;
	table_set(&cl->reported, key, (void *)(uintptr_t)status);
	if (strcmp(status->state, BGP_SESSION_ESTABLISHED) == 0)
		table_set(&cl->established, key, (void *)(uintptr_t)status);
	else if (strcmp(status->state, SESSION_NOT_CHECKED) != 0)
		down_session_add(cl, status);
}

/* ---- frr-k8s ---- */

/*
 * Returns the neighbor as a BGPSessionState names it, in the syntax of a label value: an interface,
 * an IPv4 address, or an expanded IPv6 address with hyphens.
 */
static const char *frr_neighbor(struct arena *a, const struct config_peer *peer)
{
	_cleanup_(buf_fini) struct buf text = {0};
	const uint8_t *b = peer->address.b;

	if (*peer->interface)
		return peer->interface;
	if (peer->address.family == IP_V4)
		return arena_strdup(a, ip_format(&peer->address, (char[IP_STR_MAX]){0}));
	for (size_t i = 0; i < 16; i += 2)
		buf_printf(&text, "%s%02x%02x", i ? "-" : "", b[i], b[i + 1]);
	return arena_strdup(a, buf_str(&text));
}

/* Adds the node's session with the peer. `states` is the index of load_frr_sessions(). */
static void frr_session_add(struct cluster *cl, const struct table *states,
			    const struct config_peer *peer, const char *node)
{
	struct bgp_session_status *status = arena_alloc(cl->arena, sizeof(*status));
	_cleanup_free_ char *key = xasprintf("%s %s %s", node, frr_neighbor(cl->arena, peer),
					     strcmp(peer->vrf, "default") == 0 ? "" : peer->vrf);
	json_object *found = table_find(states, key);
	const char *state = kube_json_str(found, "bgpStatus");
	char address[IP_STR_MAX];

	*status = (struct bgp_session_status){
		.node = node,
		.peer = peer->name,
		.address = arena_strdup(cl->arena, ip_format(&peer->address, address)),
		.vrf = peer->vrf,
		.state = *state ? state : SESSION_NOT_CHECKED,
		.reason = "",
		.duplicate_of = "",
		.bfd_state = "",
		.last_error = "",
		.ipv4_error = "",
		.ipv6_error = "",
	};
	if (*state && strcmp(state, BGP_SESSION_ESTABLISHED) != 0) {
		status->state = BGP_SESSION_DOWN;
		/* By default, frr-k8s polls FRR every two minutes. */
		status->last_error = arena_printf(
			cl->arena, "frr-k8s reports the state %s, which can be two minutes old",
			state);
	}
	if (*state && *peer->bfd_profile)
		status->bfd_state =
			json_is(found, "bfdStatus", "Up") ? BGP_BFD_STATE_UP : BGP_BFD_STATE_DOWN;
	session_add(cl, status);
}

/*
 * Adds a session for each BGPPeer and each of its nodes. frr-k8s also reports the sessions of other
 * FRRConfigurations, which are ignored.
 */
static void load_frr_sessions(struct cluster *cl)
{
	_cleanup_(table_fini) struct table states = {0};  /* "NODE NEIGHBOR VRF" -> status */
	_cleanup_(table_fini) struct table unready = {0}; /* pods, by name */

	json_for_each (cl->f->results[FACT_PODS].value, pod)
		if (!json_true_condition(pod, "Ready"))
			table_set(&unready, kube_meta_str(pod, "name"), pod);
	json_for_each (cl->f->results[FACT_FRR_SESSIONS].value, o) {
		json_object *status = kube_json_get(o, "status");
		json_object *owner = json_item(json_at(o, "metadata", "ownerReferences"), 0);
		_cleanup_free_ char *key =
			xasprintf("%s %s %s", kube_json_str(status, "node"),
				  kube_json_str(status, "peer"), kube_json_str(status, "vrf"));

		/* A state keeps its last value when the pod that writes it stops. */
		if (owner && table_find(&unready, kube_json_str(owner, "name")))
			continue;
		/* frr-k8s reads the FRRConfigurations of its own namespace only. */
		if (status &&
		    strcmp(kube_meta_str(o, "namespace"), cl->settings.frr_k8s_namespace) == 0)
			table_set(&states, key, status);
	}
	for (size_t i = 0; i < cl->config->n_peers; i++)
		for (size_t k = 0; k < cl->n_nodes; k++) {
			const struct config_peer *peer = &cl->config->peers[i];
			const char *node = cl->nodes[k]->obj.meta.name;
			_cleanup_free_ char *key = xasprintf("%s %s", peer->name, node);

			/* While the backend changes, a node can still have a BGPSession. */
			if (selects_node(cl, peer->name, node) &&
			    cluster_reports_sessions(cl, node) && !table_find(&cl->reported, key))
				frr_session_add(cl, &states, peer, node);
		}
}

/* ---- all sessions ---- */

void cluster_load_sessions(struct cluster *cl)
{
	size_t n;
	const struct bgp_session_status *const *all = cluster_list(cl, API_BGPSESSION, &n);

	load_peer_errors(cl);
	for (size_t i = 0; i < n; i++)
		session_add(cl, all[i]);
	if (cl->settings.frr_k8s_namespace)
		load_frr_sessions(cl);
	if (cl->n_sessions > 1)
		qsort(cl->sessions, cl->n_sessions, sizeof(*cl->sessions), session_cmp);
	for (size_t i = 0; i < cl->n_sessions; i++)
		table_set(&cl->down,
			  arena_printf(cl->arena, "%s %s", cl->sessions[i].peer,
				       cl->sessions[i].node),
			  &cl->sessions[i]);
}

const struct down_session *cluster_find_down_session(const struct cluster *cl, const char *peer,
						     const char *node)
{
	_cleanup_free_ char *key = xasprintf("%s %s", peer, node);

	return table_find(&cl->down, key);
}
