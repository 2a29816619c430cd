/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads BGP session states from BGPSession objects, and the speakers' errors about BGPPeers.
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

static void session_add(struct cluster *cl, const struct bgp_session_status *status)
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

void cluster_load_sessions(struct cluster *cl)
{
	size_t n;
	const struct bgp_session_status *const *all = cluster_list(cl, API_BGPSESSION, &n);

	load_peer_errors(cl);
	for (size_t i = 0; i < n; i++) {
		const struct bgp_session_status *status = all[i];
		_cleanup_free_ char *key = xasprintf("%s %s", status->peer, status->node);
		bool retained = cl->retains[API_BFDPROFILE] ||
				cluster_is_retained(cl, API_BGPPEER, status->peer);

		if ((!retained && !selects_node(cl, status->peer, status->node)) ||
		    !cluster_reports_sessions(cl, status->node))
			continue;
		table_set(&cl->reported, key, (void *)(uintptr_t)status);
		if (strcmp(status->state, BGP_SESSION_ESTABLISHED) == 0) {
			if (!table_set(&cl->established, key, (void *)(uintptr_t)status))
				cl->n_up++;
		} else
			session_add(cl, status);
	}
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
