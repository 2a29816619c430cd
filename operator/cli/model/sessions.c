/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads BGP session states from BGPSession objects, and the speakers' errors about BGPPeers.
 */
#include <stdlib.h>
#include <string.h>

#include "metallb/xalloc.h"
#include "operator/cli/model/cluster.h"

bool cluster_peer_runs(const struct cluster *s, const char *name, const char *node)
{
	const struct config_peer *peer = config_find_peer(s->config, name);
	const struct node *found = table_find(&s->node_by_name, node);

	return peer && cluster_has_speaker(s, node) &&
	       announce_peer_selects_node(peer, found ? &found->obj.meta.labels : NULL);
}

/* Reports whether the speakers use the same gateways, which a previewed manifest may change. */
static bool gateway_is_applied(const struct cluster *s, const struct config_peer *peer)
{
	json_for_each (s->f->results[FACT_PEERS].value, o) {
		json_object *spec = kube_json_get(o, "spec");

		if (strcmp(kube_meta_str(o, "name"), peer->name) == 0)
			return json_is(kube_json_get(spec, "peerAddressFrom"), "defaultGateway",
				       peer->gateway_family == IP_V6 ? "IPv6" : "IPv4") &&
			       json_is(spec, "interface", peer->interface) &&
			       json_is(spec, "vrf", peer->vrf);
	}
	return false;
}

bool cluster_resolve_peer(const struct cluster *s, const struct config_peer *peer, const char *node,
			  struct config_peer *out, struct err *err)
{
	_cleanup_free_ char *key = xasprintf("%s %s", peer->name, node);
	const struct bgp_session_status *session = table_find(&s->reported, key);
	const struct node *found = table_find(&s->node_by_name, node);
	struct ip gateway;

	if (!config_peer_resolve(peer, found ? &found->obj.meta : NULL, out, err))
		return false;
	if (peer->gateway_family && session && gateway_is_applied(s, peer) &&
	    ip_parse_n(session->address, strcspn(session->address, "%"), &gateway))
		out->address = gateway;
	return true;
}

bool cluster_reports_sessions(const struct cluster *s, const char *node)
{
	return cluster_has_speaker(s, node) &&
	       !reported_health_is_silent(cluster_health_node(&s->health, node));
}

static int session_cmp(const void *pa, const void *pb)
{
	const struct down_session *a = pa, *b = pb;
	int c = strcmp(a->peer, b->peer);

	c = c ? c : strcmp(a->error, b->error);
	return c ? c : strcmp(a->node, b->node);
}

static void session_add(struct cluster *s, const struct bgp_session_status *o)
{
	ARRAY_GROW(s->sessions, s->n_sessions, s->cap_sessions);
	s->sessions[s->n_sessions++] = (struct down_session){
		o->peer, o->node, *o->last_error ? o->last_error : "not connected yet", o};
}

static void load_peer_errors(struct cluster *s)
{
	json_for_each (s->f->results[FACT_CONFIG_STATES].value, state) {
		json_object *status = kube_json_get(state, "status");
		const char *node = json_str_at(status, "health", "node");

		json_for_each (kube_json_get(status, "errors"), error) {
			if (!json_is(error, "kind", "BGPPeer"))
				continue;
			_cleanup_free_ char *key =
				xasprintf("%s %s", kube_json_str(error, "name"), node);

			table_set(&s->peer_errors, key, error);
		}
	}
}

void cluster_load_sessions(struct cluster *s)
{
	size_t n;
	const struct bgp_session_status *const *all = cluster_list(s, API_BGPSESSION, &n);

	load_peer_errors(s);
	for (size_t i = 0; i < n; i++) {
		const struct bgp_session_status *o = all[i];
		_cleanup_free_ char *key = xasprintf("%s %s", o->peer, o->node);

		if (!cluster_peer_runs(s, o->peer, o->node) ||
		    !cluster_reports_sessions(s, o->node))
			continue;
		table_set(&s->reported, key, (void *)(uintptr_t)o);
		if (strcmp(o->state, BGP_SESSION_ESTABLISHED) == 0) {
			if (!table_set(&s->established, key, (void *)(uintptr_t)o))
				s->n_up++;
		} else
			session_add(s, o);
	}
	if (s->n_sessions > 1)
		qsort(s->sessions, s->n_sessions, sizeof(*s->sessions), session_cmp);
	for (size_t i = 0; i < s->n_sessions; i++)
		table_set(&s->down,
			  arena_printf(s->arena, "%s %s", s->sessions[i].peer, s->sessions[i].node),
			  &s->sessions[i]);
}

const struct down_session *cluster_find_down_session(const struct cluster *s, const char *peer,
						     const char *node)
{
	_cleanup_free_ char *key = xasprintf("%s %s", peer, node);

	return table_find(&s->down, key);
}
