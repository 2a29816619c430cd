/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Internal to lib/announce: the state shared by all Services' decisions, and the per-protocol
 * steps.
 */
#ifndef METALLB_ANNOUNCE_VIEW_H
#define METALLB_ANNOUNCE_VIEW_H

#include "metallb/announce.h"

struct node_ip {
	struct ip ip;
	const char *node;
};

struct view_node {
	const char *name;
	const struct ip *ips;
	size_t n_ips;
};

struct announce_view {
	struct arena *arena;
	struct announce_options opt;
	const struct config *cfg;
	struct view_node *nodes; /* the Nodes, the speakers' nodes and this node, sorted by name */
	size_t n_nodes;
	struct strs eligible;   /* eligible nodes with a live speaker, sorted */
	struct strs interfaces; /* the local ones that an L2Advertisement names, sorted */
	bool withdraw, hash_election;
	enum announce_reason node_reason; /* why this node is ineligible, or ANNOUNCE_YES */
	/* Only the node IPs and default gateways that are in a pool. */
	struct node_ip *node_ips;
	struct ip *gateways;
	size_t n_node_ips, n_gateways;
};

/* Fills in the node IPs and gateways of a view that has its arena and configuration. */
void reserved_collect(struct announce_view *view, const struct announce_inputs *inputs);
/* Replaces the view's gateways, allocating in `a`. */
void reserved_set_gateways(struct announce_view *view, const struct ip *gateways, size_t n,
			   struct arena *a);
/* Reports whether two views have the same node IPs and gateways. */
bool reserved_equal(const struct announce_view *a, const struct announce_view *b);
bool reserved_is_node_ip(const struct announce_view *view, const struct ip *ip);
/* Reports whether `ip` is an IP of one or more nodes, of which `node` is none. */
bool reserved_for_other_node(const struct announce_view *view, const struct ip *ip,
			     const char *node);
/*
 * Returns ANNOUNCE_DEFAULT_GATEWAY or ANNOUNCE_OTHER_NODE_IP if this node must not announce `ip`,
 * and otherwise ANNOUNCE_YES.
 */
enum announce_reason reserved_reason(const struct announce_view *view, const struct ip *ip);

/* Returns the number of the node's ready endpoints in the IP family of `ip`. */
static inline uint32_t host_ready_pods(const struct announce_host *host, const struct ip *ip)
{
	return ip->family == IP_V6 ? host->n_ready_v6 : host->n_ready_v4;
}

/* Finds the candidates for each VIP of e->common, allocating in `a`. */
void l2_elect(const struct announce_view *view, struct announce_election *e, bool rank,
	      struct arena *a);
/* Decides the Service's layer 2 announcements on this node: fills in d->l2, allocating in `a`. */
void l2_decide(const struct announce_view *view, const struct announce_election *e, struct arena *a,
	       struct announce_decision *d);
/*
 * Computes the Service's BGP routes: fills in d->bgp from d->ips, d->pools and d->counts,
 * allocating in `a`.
 */
void bgp_decide(const struct announce_view *view, const struct announce_service *in,
		struct arena *a, struct announce_decision *d);

#endif
