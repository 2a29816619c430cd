/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Checks peers that share a node. frr-k8s requires one router ID and, per VRF, one local ASN and
 * one session per neighbor. With the built-in BGP implementation, each speaker runs the oldest of
 * equal peers, so a duplicate is rejected only at admission, or if it would give up another
 * session.
 */
#include <string.h>

#include "lib/config/build.h"
#include "metallb/strs.h"

static const char *neighbor(const struct bgppeer *p)
{
	return *p->peer_address ? p->peer_address : p->interface;
}

static bool share_node(const struct build *b, const struct peer_build *x,
		       const struct peer_build *y)
{
	return b->nodes.n_nodes == 0 || node_sets_intersect(b, x->nodes, y->nodes);
}

static bool check_pair(struct build *b, const struct peer_build *x, const struct peer_build *y)
{
	const struct bgppeer *old = x->in, *p = y->in;
	bool same_vrf = strcmp(old->vrf, p->vrf) == 0;

	if (strcmp(old->router_id, p->router_id) != 0)
		return build_reject(b, &p->obj, "spec.routerID",
				    "differs from that of BGPPeer %s, which runs on the same "
				    "nodes; frr-k8s requires the same value",
				    old->obj.meta.name);
	if (same_vrf && ip_eq(&x->out->address, &y->out->address) &&
	    strcmp(old->interface, p->interface) == 0)
		return build_reject(b, &p->obj, "spec.peerAddress",
				    "BGPPeer %s has a session with %s on the same nodes; frr-k8s "
				    "allows only one session per neighbor",
				    old->obj.meta.name, neighbor(p));
	if (same_vrf && old->my_asn != p->my_asn)
		return build_reject(b, &p->obj, "spec.myASN",
				    "differs from that of BGPPeer %s, which runs on the same nodes "
				    "in the same VRF; frr-k8s requires the same value",
				    old->obj.meta.name);
	return true;
}

static bool node_key_eq(const struct config_node_key *a, const struct config_node_key *b)
{
	return str_eq(a->key, b->key) && a->annotation == b->annotation;
}

/* Reports whether the peers have the same session on any node, whatever its per-node values are. */
static bool is_same_session(const struct config_peer *a, const struct config_peer *b)
{
	return ip_eq(&a->address, &b->address) && a->gateway_family == b->gateway_family &&
	       node_key_eq(&a->from[PEER_ADDRESS], &b->from[PEER_ADDRESS]) &&
	       ip_eq(&a->source_address, &b->source_address) &&
	       node_key_eq(&a->from[PEER_SOURCE], &b->from[PEER_SOURCE]) && a->port == b->port &&
	       strcmp(a->interface, b->interface) == 0 && strcmp(a->vrf, b->vrf) == 0;
}

/* Unlike share_node(), requires proof: two selectors may be disjoint if no node is known. */
static bool surely_share_node(const struct build *b, const struct peer_build *x,
			      const struct peer_build *y)
{
	if (b->nodes.n_nodes == 0)
		return x->in->node_selectors.n == 0 || y->in->node_selectors.n == 0;
	return node_sets_intersect(b, x->nodes, y->nodes);
}

static bool replaces_session(const struct build *b, const struct peer_build *p)
{
	return build_change_of(b, &p->in->obj) == OBJECT_EDITED &&
	       !is_same_session(build_previous_peer(b, p->in), p->out);
}

static void reject_duplicate(struct build *b, struct peer_build *p, const struct peer_build *other)
{
	p->rejected = true;
	build_reject_strict(b, &p->in->obj, "spec",
			    "BGPPeer %s defines the same session on the same nodes, and a "
			    "router accepts only one; edit or delete that BGPPeer, or set "
			    "different nodeSelectors or a different sourceAddress",
			    other->in->obj.meta.name);
}

static void check_duplicate(struct build *b, struct peer_build *old, struct peer_build *p)
{
	if (!is_same_session(old->out, p->out) || !surely_share_node(b, old, p))
		return;
	if (&p->in->obj == b->opt->newest || replaces_session(b, p))
		reject_duplicate(b, p, old);
	else if (replaces_session(b, old) && build_previous_peer(b, p->in))
		reject_duplicate(b, old,
				 p); /* Both were edited, but `p` already had the session. */
}

static void check_against(struct build *b, struct peer_build *old, struct peer_build *p)
{
	if (b->opt->backend != BACKEND_FRR_K8S)
		check_duplicate(b, old, p);
	else
		p->rejected = share_node(b, old, p) && !check_pair(b, old, p);
}

void check_peer_pairs(struct build *b)
{
	for (size_t i = 1; i < b->n_peers; i++)
		for (size_t j = 0; j < i && !b->peers[i].rejected; j++)
			if (!b->peers[j].rejected)
				check_against(b, &b->peers[j], &b->peers[i]);
}
