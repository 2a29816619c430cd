/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Checks peers that share a node. frr-k8s requires one router ID and, per VRF, one local ASN and
 * one session per neighbor. With the built-in BGP implementation, each speaker runs the oldest of
 * equal peers, so a duplicate is rejected only at admission, or if it would give up another
 * session.
 */
#include <stdlib.h>
#include <string.h>

#include "lib/config/build.h"
#include "metallb/strs.h"
#include "metallb/xalloc.h"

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

static bool is_being_admitted(const struct build *b, const struct api_object *obj)
{
	return obj == b->opt->newest ||
	       (b->opt->admitting_since && obj->meta.created >= b->opt->admitting_since);
}

static void check_duplicate(struct build *b, struct peer_build *old, struct peer_build *p)
{
	if (!is_same_session(old->out, p->out) || !surely_share_node(b, old, p))
		return;
	if (is_being_admitted(b, &p->in->obj) || replaces_session(b, p))
		reject_duplicate(b, p, old);
	else if (replaces_session(b, old) && build_previous_peer(b, p->in))
		reject_duplicate(b, old,
				 p); /* Both were edited, but `p` already had the session. */
}

/* Reports whether peers with different neighbors can conflict. */
static bool all_pairs_matter(const struct build *b)
{
	for (size_t i = 1; b->opt->backend == BACKEND_FRR_K8S && i < b->n_peers; i++)
		if (b->peers[i].in->my_asn != b->peers[0].in->my_asn ||
		    strcmp(b->peers[i].in->router_id, b->peers[0].in->router_id) != 0)
			return true;
	return false;
}

/* Peers that can conflict, in order of precedence. */
struct peer_group {
	struct peer_build **peers;
	size_t n, cap;
	struct node_set nodes;
	struct peer_build all; /* stands for a peer on the nodes of all members */
};

static void group_add(struct build *b, struct peer_group *g, struct peer_build *p)
{
	size_t n_words = b->nodes.labels.n_words;

	if (g->n == 0)
		g->nodes.bits = arena_calloc(b->scratch, n_words, sizeof(*g->nodes.bits));
	if (g->n == 0 || p->in->node_selectors.n == 0)
		g->all = (struct peer_build){.in = p->in, .nodes = &g->nodes};
	for (size_t i = 0; i < n_words; i++)
		g->nodes.bits[i] |= p->nodes->bits[i];
	ARRAY_GROW(g->peers, g->n, g->cap);
	g->peers[g->n++] = p;
}

static void check_against_group(struct build *b, const struct peer_group *g, struct peer_build *p)
{
	bool frr_k8s = b->opt->backend == BACKEND_FRR_K8S;

	if (g->n == 0 || !(frr_k8s ? share_node(b, &g->all, p) : surely_share_node(b, &g->all, p)))
		return;
	for (size_t i = 0; i < g->n && !p->rejected; i++) {
		if (g->peers[i]->rejected)
			continue;
		if (frr_k8s)
			p->rejected =
				share_node(b, g->peers[i], p) && !check_pair(b, g->peers[i], p);
		else
			check_duplicate(b, g->peers[i], p);
	}
}

void check_peer_pairs(struct build *b)
{
	struct table groups = {0}; /* neighbor -> struct peer_group */
	bool one_group = all_pairs_matter(b);
	char address[IP_STR_MAX];

	for (size_t i = 0; i < b->n_peers; i++) {
		struct peer_build *p = &b->peers[i];
		const char *key = *p->in->peer_address ? ip_format(&p->out->address, address)
						       : p->in->interface;
		struct peer_group *g = table_ensure(&groups, one_group ? "" : key, sizeof(*g));

		check_against_group(b, g, p);
		if (!p->rejected)
			group_add(b, g, p);
	}
	table_for_each (&groups, e)
		free(((struct peer_group *)e->value)->peers);
	table_fini(&groups);
}
