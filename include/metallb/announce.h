/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides which node announces each VIP and with which attributes, or why a VIP is not announced.
 * Used by the speaker and by `kubectl metallb plan`. No I/O.
 *
 * A view is a snapshot of the inputs that all Services share: configuration, nodes, live speakers
 * and local interfaces. announce_decide() evaluates one Service against a view. The result is
 * deterministic, so speakers need no leader. The election, the order of checks and the reasons
 * match MetalLB's, so a cluster can run both implementations.
 */
#ifndef METALLB_ANNOUNCE_H
#define METALLB_ANNOUNCE_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "metallb/api.h"
#include "metallb/arena.h"
#include "metallb/buf.h"
#include "metallb/config.h"
#include "metallb/ip.h"

#define ANNOUNCE_EXCLUDE_LABEL "node.kubernetes.io/exclude-from-external-load-balancers"

enum announce_reason {
	ANNOUNCE_YES,
	/* Service-level reasons, which apply to both protocols. */
	ANNOUNCE_NO_CONFIG,
	ANNOUNCE_OTHER_CLASS,
	ANNOUNCE_NOT_LOADBALANCER,
	ANNOUNCE_NO_IP,
	ANNOUNCE_INVALID_IP,
	ANNOUNCE_IP_NOT_ALLOWED,
	ANNOUNCE_WITHDRAWN,
	/* Reasons for one protocol on this node. */
	ANNOUNCE_NOT_OWNER,
	ANNOUNCE_NO_ADVERTISEMENT,
	ANNOUNCE_CONFLICTING,
	ANNOUNCE_NETWORK_UNAVAILABLE,
	ANNOUNCE_NODE_EXCLUDED,
	ANNOUNCE_NO_LOCAL_ENDPOINTS,
	ANNOUNCE_NO_ENDPOINTS,
	/* Reasons for one VIP on this node, which MetalLB lacks. */
	ANNOUNCE_DEFAULT_GATEWAY,
	ANNOUNCE_OTHER_NODE_IP,
	/* Set by the speaker for a VIP that yields to other hosts; see conflictPolicy. */
	ANNOUNCE_PROBING_ADDRESS,
	ANNOUNCE_ADDRESS_IN_USE,
	ANNOUNCE_NODE_UNHEALTHY, /* Set by the speaker, for BGP only. */
	ANNOUNCE_REASON_COUNT
};

/* Returns MetalLB's name for the reason, such as "notOwner", or "" for ANNOUNCE_YES. */
const char *announce_reason_text(enum announce_reason reason);

struct announce_options {
	const char *node;       /* this node */
	const char *lb_class;   /* "" selects Services without a class */
	bool ignore_exclude_lb; /* Ignore ANNOUNCE_EXCLUDE_LABEL. */
};

/*
 * The inputs of a view. The configuration and the strings in the options must outlive the view.
 * Everything else is borrowed only during announce_view_new().
 */
struct announce_inputs {
	const struct config *cfg; /* NULL if not loaded yet */
	const struct node *const *nodes;
	size_t n_nodes;
	const struct strs *speakers; /* names of nodes with a live speaker; NULL: all nodes */
	struct strs interfaces;      /* names of the usable local interfaces */
	bool withdraw;               /* Withdraw all announcements cluster-wide. */
	/* Rank nodes with terminating pods like the others, to agree with MetalLB speakers. */
	bool hash_election;
	/* The speaker pods. Their IPs are node IPs, which a Node in Table format may lack. */
	const struct pod *const *pods;
	size_t n_pods;
	const struct ip *gateways; /* this node's default gateways */
	size_t n_gateways;
};

struct announce_view;
/* Creates a snapshot of the inputs. Free the result with announce_view_free(). */
struct announce_view *announce_view_new(const struct announce_options *opt,
					const struct announce_inputs *inputs);
struct announce_view *announce_view_free(struct announce_view *view); /* returns NULL */
/*
 * Returns the view of the speaker on node `name`, which has the Node `node` (NULL if unknown) and
 * these default gateways. The result is allocated in `a`, and borrows `view` and `name`.
 */
const struct announce_view *announce_view_from(const struct announce_view *view, const char *name,
					       const struct node *node, const struct ip *gateways,
					       size_t n_gateways, struct arena *a);
/* Reports whether two views produce the same decisions. */
bool announce_view_equal(const struct announce_view *a, const struct announce_view *b);
/* Reports whether two views have the same candidate nodes. */
bool announce_view_same_nodes(const struct announce_view *a, const struct announce_view *b);
/* Reports whether ANNOUNCE_EXCLUDE_LABEL prevents this node from announcing. */
bool announce_view_is_excluded(const struct announce_view *view);

/* A Service and its EndpointSlices. */
struct announce_service {
	const struct service *svc;
	const struct endpointslice *const *slices;
	size_t n_slices;
};

enum announce_endpoints {
	ANNOUNCE_ENDPOINTS_NONE,
	ANNOUNCE_ENDPOINTS_DRAINING, /* They still serve, but all of them are terminating. */
	ANNOUNCE_ENDPOINTS_READY,
};

/* A Service's serving endpoints on one node. */
struct announce_host {
	const char *node;
	enum announce_endpoints best;      /* the state of the best endpoint */
	bool has_terminating, has_address; /* true of at least one endpoint */
	uint32_t n_serving;
	uint32_t n_host_network;         /* those that have an IP of the node */
	uint32_t n_ready_v4, n_ready_v6; /* those that are ready and have an address */
};

/*
 * A Service's serving endpoints, counted by node. Read these counts instead of the EndpointSlices,
 * whose size is up to a tenant.
 */
struct announce_counts {
	size_t n_serving;      /* including those on nodes that the view does not know */
	size_t n_without_node; /* those that name no node */
	bool has_address;      /* true of at least one endpoint */
	bool has_terminating;  /* the same, but including the endpoints that do not serve */
	/* The nodes of the view that have a serving endpoint, in no particular order. */
	struct announce_host *hosts;
	size_t n_hosts;
	/* Private: for each node of the view, 0 or its position in `hosts`, starting at 1. */
	const struct announce_view *view;
	uint32_t *positions;
};

/* Counts the endpoints in one pass. The result points into `a` and the view. */
const struct announce_counts *announce_count(const struct announce_view *view,
					     const struct announce_service *in, struct arena *a);
/* Returns the endpoints on a node. All members are zero if there are none. */
const struct announce_host *announce_host_of(const struct announce_counts *c, const char *node);

/* Refines the announce_reason of a layer 2 VIP. */
enum announce_detail {
	ANNOUNCE_DETAIL_NONE,
	/*
	 * Details of the reason ANNOUNCE_NOT_OWNER. ANNOUNCE_DETAIL_LOST can also accompany
	 * ANNOUNCE_NO_ADVERTISEMENT.
	 */
	ANNOUNCE_DETAIL_NO_ENDPOINTS,  /* The Service has no serving endpoint. */
	ANNOUNCE_DETAIL_NO_CANDIDATES, /* No node is eligible; see `ineligible_reason`. */
	ANNOUNCE_DETAIL_LOST,          /* Another node, `winner`, was elected. */
	/* Details of the reason ANNOUNCE_YES. */
	ANNOUNCE_DETAIL_NO_INTERFACE /* No selected interface exists (announceFailed). */
};

/* The number of a Service's ready pods on one node. */
struct announce_share {
	const char *node;
	uint32_t pods;
};

/* The layer 2 decision for one VIP on this node. */
struct announce_l2_ip {
	struct ip ip;
	/* The interfaces on which to reply to ARP and NDP requests. */
	bool all_interfaces;
	/*
	 * Sorted, unique names from the advertisements. This node may lack some of the interfaces.
	 */
	struct strs interfaces;
	enum announce_reason reason;
	enum announce_detail detail;
	enum announce_reason ineligible_reason; /* why this node is ineligible, or ANNOUNCE_YES */
	const char *winner;                     /* the elected node; NULL without an election */
	const char *best;                       /* the top-ranked candidate */
	/*
	 * This node sends ARP and NDP replies on behalf of `winner`, whose speaker is restarting.
	 */
	bool proxied;
	bool lacks_interfaces; /* None of `interfaces` exists on this node. */
	/*
	 * The Service's namespace, the advertisements that apply to the VIP and the ranked
	 * candidate nodes. Copies of the decision do not keep these.
	 */
	const char *tenant;
	const struct config_l2adv *const *advs;
	size_t n_advs;
	const struct announce_candidate *candidates;
	size_t n_candidates;
	bool is_candidate;      /* This node is a candidate. */
	bool yield_on_conflict; /* an advertisement has conflictPolicy: Yield */
	/*
	 * The nodes that run ready pods of the Service, sorted by name. Set only with
	 * spreadConnections and externalTrafficPolicy Local.
	 */
	const struct announce_share *shares;
	size_t n_shares;
};

/*
 * Overrides the VIP's elected node with `winner`, which may be NULL. `self` is this node's name.
 * Does nothing if no election took place for the VIP.
 */
void announce_l2_set_winner(struct announce_l2_ip *ip, const char *winner, const char *self);
/*
 * Stores in *out the interfaces that the VIP's advertisements name for `node`, allocated in `a`.
 * Returns true if an advertisement names none, which allows all interfaces.
 */
bool announce_l2_interfaces(const struct announce_l2_ip *ip, const char *node, struct arena *a,
			    struct strs *out);

/*
 * Returns only what the advertisements of `pool` say about the IP, whether or not the Service has
 * that IP or an endpoint: `advs`, `yield_on_conflict` and the interfaces of the node `self`.
 */
struct announce_l2_ip announce_l2_match(const struct service *svc, const struct config_pool *pool,
					const struct ip *ip, const char *self, struct arena *a);

/* Reports whether this node replies to ARP or NDP requests for the VIP. */
static inline bool announce_l2_responds(const struct announce_l2_ip *ip)
{
	return ip->reason == ANNOUNCE_YES && ip->detail == ANNOUNCE_DETAIL_NONE;
}

struct announce_l2 {
	enum announce_reason reason; /* ANNOUNCE_YES if this node owns at least one VIP */
	/* One entry per VIP. Empty unless announce_decision.gate is ANNOUNCE_YES. */
	const struct announce_l2_ip *ips;
	size_t n_ips;
};
/* Combines the per-VIP reasons into one reason for the Service. */
enum announce_reason announce_l2_combined_reason(const struct announce_l2 *l2);

/* The route that one BGPAdvertisement produces for one VIP. */
struct announce_route {
	struct prefix prefix;
	struct route_attrs attrs;
	struct strs peers; /* BGPPeer names; empty: all */
	const char *advertisement;
	/* The number of local ready pods. Set with linkBandwidth and traffic policy Local. */
	uint32_t pods;
	const char *service; /* "namespace/name"; set together with `pods` */
};

struct announce_bgp {
	enum announce_reason reason; /* ANNOUNCE_YES if any VIP has routes */
	/* One reason per VIP. NULL unless announce_decision.gate is ANNOUNCE_YES. */
	const enum announce_reason *reasons;
	const struct announce_route *routes; /* set only if `reason` is ANNOUNCE_YES */
	size_t n_routes;
};

/* The BGPAdvertisements of a pool that select a Service and a node. */
struct announce_bgp_match {
	/* ANNOUNCE_YES, or why the advertisements produce no route on that node. */
	enum announce_reason reason;
	const struct config_bgpadv **advs;
	size_t n_advs;
};

/* Matches the advertisements of `pool`, which may be NULL. The list is allocated in `a`. */
struct announce_bgp_match announce_bgp_match(const struct service *svc,
					     const struct config_pool *pool, const char *node,
					     struct arena *a);

struct announce_decision {
	/*
	 * The result of the Service-level checks. Layer 2 and BGP are evaluated only if the result
	 * is ANNOUNCE_YES.
	 */
	enum announce_reason gate;
	const struct ip *ips; /* the VIPs, in status order */
	size_t n_ips;
	/* The pool of each VIP. An entry is NULL if no pool contains that VIP. */
	const struct config_pool *const *pools;
	const struct announce_counts *counts; /* NULL without VIPs, and in copies of the decision */
	struct announce_l2 l2;
	struct announce_bgp bgp;
};

/*
 * Decides how this node announces a Service. The result points into `a`, the view and its
 * configuration. If a Service-level check fails, out->gate, out->l2.reason and out->bgp.reason all
 * hold the reason for the failure.
 */
void announce_decide(const struct announce_view *view, const struct announce_service *in,
		     struct arena *a, struct announce_decision *out);

/* The part of a decision that is the same on every node, and whose cost grows with the nodes. */
struct announce_election {
	struct announce_service in;
	struct announce_decision common;         /* without `l2` and `bgp` */
	const struct announce_ranking *rankings; /* private */
};

/*
 * The first step of announce_decide(). The result borrows the Service and its EndpointSlices.
 * Unless `rank` is set, which costs a hash for each node, the candidates are sorted by name.
 */
void announce_elect(const struct announce_view *view, const struct announce_service *in, bool rank,
		    struct arena *a, struct announce_election *out);
/* The second step. `view` is that of the election, or comes from it by announce_view_from(). */
void announce_decide_elected(const struct announce_view *view, const struct announce_election *e,
			     struct arena *a, struct announce_decision *out);

/*
 * Merges `other`, another Service's decision for the same shared VIP, into `ip`. A shared VIP has
 * one owner, which is elected for the first Service that has candidates. Adds the other Service's
 * advertisements. If `narrow` is set and both Services are in the same namespace, drops the
 * candidate nodes that cannot serve the other Service; so one tenant cannot move another's VIP. If
 * no candidate would remain, keeps all candidates and returns false.
 */
bool announce_l2_share(struct announce_l2_ip *ip, const struct announce_l2_ip *other, bool narrow,
		       const char *self, struct arena *a);
/* Returns when the operator assigned the Service its IPs or, if unknown, the creation time. */
usec_t announce_assigned_at(const struct service *svc);
/*
 * Reports whether the Service `key` sorts before the Service `other_key`: by IP assignment time
 * (see announce_assigned_at()), then by "namespace/name".
 */
bool announce_precedes(usec_t assigned, const char *key, usec_t other_assigned,
		       const char *other_key);

enum announce_protocol { ANNOUNCE_LAYER2, ANNOUNCE_BGP };
/* Returns ANNOUNCE_YES if this node announces VIP i over the protocol, and otherwise why not. */
enum announce_reason announce_reason_of(const struct announce_decision *d,
					enum announce_protocol protocol, size_t i);
/*
 * Appends a human-readable explanation of the decision for a protocol: one sentence if it applies
 * to all VIPs, otherwise one per VIP.
 */
void announce_explain(const struct announce_decision *d, enum announce_protocol protocol,
		      struct buf *out);
/* Like announce_explain(), but covers only the VIPs that this node does not announce. */
void announce_explain_missing(const struct announce_decision *d, enum announce_protocol protocol,
			      struct buf *out);

/* ---- election (identical to MetalLB's) ---- */

#define ANNOUNCE_HASH_SIZE 32 /* the SHA-256 of the string "<node>#<ip>" */

struct announce_candidate {
	const char *node;
	int64_t score; /* of preferredNodeSelectors; negative if the node is draining */
	uint8_t hash[ANNOUNCE_HASH_SIZE];
};
/* Fills in the hashes and sorts the candidates by descending score, then ascending hash. */
void announce_elect_rank(struct announce_candidate *candidates, size_t n, const struct ip *ip);

/* Reports whether the endpoint can take traffic: ready is unset or true, or serving is true. */
bool announce_endpoint_is_serving(const struct endpoint *ep);

/* ---- routes of one peer ---- */

/* The merged routes of all Services for one prefix and peer. */
struct announce_path {
	struct prefix prefix;
	struct route_attrs attrs;
	/*
	 * The local ready pods of all Services with this prefix; 0 if no link bandwidth is
	 * advertised.
	 */
	uint32_t pods;
};

/* Reports whether the route is advertised to the named BGPPeer. */
bool announce_route_is_for(const struct announce_route *route, const char *peer);
/*
 * Merges the routes for `peer`, given in any order, into one path per prefix with
 * route_attrs_merge(). Returns *n paths, allocated in `a` and sorted by prefix.
 */
const struct announce_path *announce_paths_build(const struct announce_route *const *routes,
						 size_t n_routes, const char *peer, struct arena *a,
						 size_t *n);
/*
 * Reports whether the peer's nodeSelectors match a node. A peer without selectors matches all
 * nodes. If the Node is not known yet, pass NULL for `labels`, which matches only peers without
 * selectors.
 */
bool announce_peer_selects_node(const struct config_peer *peer, const struct labels *labels);

#endif
