/*
 * Who announces what, where, with which attributes, and if not, why. Used by the speaker and by
 * `kubectl metallb plan`. Pure.
 *
 * A view holds what all services have in common at one moment (configuration, nodes, live speakers,
 * this node's interfaces); announce_decide() answers for one service. Every speaker comes to the
 * same answer from the same input, so there is no leader. Election, order of the checks and reasons
 * are MetalLB's, so that a cluster may mix both.
 */
#ifndef METALLB_ANNOUNCE_H
#define METALLB_ANNOUNCE_H

#include <stdbool.h>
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
	/* of the service itself, for both protocols */
	ANNOUNCE_NO_CONFIG,
	ANNOUNCE_OTHER_CLASS,
	ANNOUNCE_NOT_LOADBALANCER,
	ANNOUNCE_NO_IP,
	ANNOUNCE_INVALID_IP,
	ANNOUNCE_IP_NOT_ALLOWED,
	ANNOUNCE_WITHDRAWN,
	/* of a protocol on this node */
	ANNOUNCE_NOT_OWNER,
	ANNOUNCE_NO_ADVERTISEMENT,
	ANNOUNCE_CONFLICTING,
	ANNOUNCE_NETWORK_UNAVAILABLE,
	ANNOUNCE_NODE_EXCLUDED,
	ANNOUNCE_NO_LOCAL_ENDPOINTS,
	ANNOUNCE_NO_ENDPOINTS,
	/* conflictPolicy Refuse, decided by the speaker */
	ANNOUNCE_ADDRESS_PROBED,
	ANNOUNCE_ADDRESS_IN_USE,
	ANNOUNCE_NODE_UNHEALTHY, /* BGP, decided by the speaker */
	ANNOUNCE_REASON_COUNT
};

/* MetalLB's word: "notOwner", ...; "" for ANNOUNCE_YES. */
const char *announce_reason_text(enum announce_reason reason);

struct announce_options {
	const char *node;       /* this node */
	const char *lb_class;   /* "" = services without a class */
	bool ignore_exclude_lb; /* the exclude label does not count */
	bool several_pools; /* a service's addresses may lie in several pools; MetalLB: in one */
};

/* The options' strings and the configuration are borrowed for the life of the view, the rest only
 * while it is made. */
struct announce_world {
	const struct config *cfg; /* NULL: none yet */
	const struct node *const *nodes;
	size_t n_nodes;
	const struct strs *speakers; /* names of nodes with a live speaker; NULL: all nodes */
	struct strs interfaces;      /* names of this node's interfaces that may be used */
	bool withdraw;               /* all speakers shall withdraw everything */
};

struct announce_view;
struct announce_view *announce_view_new(const struct announce_options *opt,
					const struct announce_world *world);
struct announce_view *announce_view_free(struct announce_view *view); /* returns NULL */
/* Both lead to the same decisions; the same nodes are candidates in both. */
bool announce_view_same(const struct announce_view *a, const struct announce_view *b);
bool announce_view_same_nodes(const struct announce_view *a, const struct announce_view *b);
/* This node is kept from announcing by its exclude label. */
bool announce_view_is_excluded(const struct announce_view *view);

/* One service with the slices of its endpoints. */
struct announce_service {
	const struct service *svc;
	const struct endpointslice *const *slices;
	size_t n_slices;
};

/* What `reason` does not tell of an address in layer 2. */
enum announce_detail {
	ANNOUNCE_DETAIL_NONE,
	/* of ANNOUNCE_NOT_OWNER; the last one also of ANNOUNCE_NO_ADVERTISEMENT */
	ANNOUNCE_DETAIL_NO_ENDPOINTS,  /* no endpoint anywhere can serve */
	ANNOUNCE_DETAIL_NO_CANDIDATES, /* no node passes the filters, this one for `objection` */
	ANNOUNCE_DETAIL_LOST,          /* `winner` has it */
	/* of ANNOUNCE_YES */
	ANNOUNCE_DETAIL_NO_INTERFACE /* none of the wanted interfaces is here (announceFailed) */
};

/* A node, and the ready pods of a Service that run there. */
struct announce_share {
	const char *node;
	uint32_t pods;
};

/* What layer 2 makes of one address on this node. */
struct announce_l2_ip {
	struct ip ip;
	/* where it is answered for, if it is */
	bool all_interfaces;
	struct strs interfaces; /* sorted, unique; names of the advertisements, here or not */
	enum announce_reason reason;
	enum announce_detail detail;
	enum announce_reason objection; /* ANNOUNCE_YES: none is known */
	const char *winner;             /* the elected node; NULL: there is no election */
	const char *best;               /* the first candidate */
	bool proxied;          /* This node replies for the winner, whose speaker is restarting. */
	bool lacks_interfaces; /* None of `interfaces` exists on this node. */
	/* The advertisements that apply and the ranked candidates. Copies do not keep them. */
	const struct config_l2adv *const *advs;
	size_t n_advs;
	const struct announce_candidate *candidates;
	size_t n_candidates;
	bool is_candidate;    /* this node is among them */
	bool refuse_conflict; /* an advertisement has conflictPolicy: Refuse */
	/* With spreadConnections and the policy Local: the nodes that serve it, by name. */
	const struct announce_share *shares;
	size_t n_shares;
};

/* Replaces the result of the election, if there was one. `winner` may be NULL. */
void announce_l2_set_winner(struct announce_l2_ip *ip, const char *winner, const char *self);
/* Returns true if the node may announce on all interfaces, and otherwise lists them in `a`. */
bool announce_l2_interfaces(const struct announce_l2_ip *ip, const char *node, struct arena *a,
			    struct strs *out);

static inline bool announce_l2_answers(const struct announce_l2_ip *ip)
{
	return ip->reason == ANNOUNCE_YES && ip->detail == ANNOUNCE_DETAIL_NONE;
}

struct announce_l2 {
	enum announce_reason reason; /* ANNOUNCE_YES: one address at least is this node's */
	/* one for each address of the service; none when the gate is closed */
	const struct announce_l2_ip *ips;
	size_t n_ips;
};
/* The reason for all of the addresses together. */
enum announce_reason announce_l2_sum(const struct announce_l2 *l2);

/* What one advertisement makes of one address. */
struct announce_route {
	struct prefix prefix;
	uint32_t local_pref;                       /* 0 = not set */
	const struct community_value *communities; /* sorted, unique */
	size_t n_communities;
	struct strs peers; /* BGPPeer names; empty: all */
	const char *advertisement;
	/* With linkBandwidth, for a Service with the policy Local: its ready pods on this node. */
	uint32_t pods;
	const char *service; /* with pods: namespace/name */
};

struct announce_bgp {
	enum announce_reason reason;         /* ANNOUNCE_YES: one address at least has routes */
	const enum announce_reason *reasons; /* of each address; NULL when the gate is closed */
	const struct announce_route *routes; /* with ANNOUNCE_YES */
	size_t n_routes;
};

struct announce_decision {
	enum announce_reason gate; /* ANNOUNCE_YES: both protocols below were evaluated */
	const struct ip *ips;      /* of the service, in status order */
	size_t n_ips;
	const struct config_pool *const *pools; /* of each address; NULL: it lies in none */
	struct announce_l2 l2;
	struct announce_bgp bgp;
};

/*
 * All that the result points to lives in `a`, in the view or in its configuration. With a
 * gate other than ANNOUNCE_YES, l2.reason and bgp.reason repeat it.
 */
void announce_decide(const struct announce_view *view, const struct announce_service *in,
		     struct arena *a, struct announce_decision *out);

/*
 * A shared IP has one owner, which is elected for its first Service. This adds another Service's
 * advertisements to that election and, with `narrow`, drops the candidates that cannot serve it.
 * Returns false, and keeps the candidates, if none can.
 */
bool announce_l2_share(struct announce_l2_ip *ip, const struct announce_l2_ip *other, bool narrow,
		       const char *self, struct arena *a);
/* Returns when the operator assigned the Service its IPs or, if unknown, the creation time. */
usec_t announce_assigned_at(const struct service *svc);
/* Orders Services by that time, then by "namespace/name". */
bool announce_precedes(usec_t assigned, const char *key, usec_t other_assigned,
		       const char *other_key);

enum announce_protocol { ANNOUNCE_LAYER2, ANNOUNCE_BGP };
/* Why the protocol announces address i of the service here (ANNOUNCE_YES), or does not. */
enum announce_reason announce_reason_of(const struct announce_decision *d,
					enum announce_protocol protocol, size_t i);
/*
 * For a person: why layer 2 / BGP does or does not announce here. One sentence when it holds for
 * all of the addresses, else one for each.
 */
void announce_explain(const struct announce_decision *d, enum announce_protocol protocol,
		      struct buf *out);
/* The same of the addresses that are not announced here; nothing when all are. */
void announce_explain_missing(const struct announce_decision *d, enum announce_protocol protocol,
			      struct buf *out);

/* ---- election (MetalLB's, byte exact) ---- */

#define ANNOUNCE_HASH_SIZE 32
/* SHA-256 over the node's name, '#', the address as text. */
void announce_elect_hash(const char *node, const struct ip *ip, uint8_t out[ANNOUNCE_HASH_SIZE]);

struct announce_candidate {
	const char *node;
	int64_t score;
	uint8_t hash[ANNOUNCE_HASH_SIZE];
};
/* Fills the hashes and sorts: higher score first, then the smaller hash. */
void announce_elect_rank(struct announce_candidate *candidates, size_t n, const struct ip *ip);

/* Reports whether the Service has a serving endpoint on the node. */
bool announce_node_serves(const struct announce_service *in, const char *node);
/* Can this endpoint serve: ready absent or true, or serving true. */
bool announce_endpoint_serves(const struct endpoint *ep);

/* ---- routes of one peer ---- */

/* Routes of many services merged for a peer: one per prefix. */
struct announce_path {
	struct prefix prefix;
	uint32_t local_pref;
	const struct community_value *communities; /* sorted, unique: the union */
	size_t n_communities;
	uint32_t pods; /* of all Services with this prefix; 0: not told */
};

bool announce_route_is_for(const struct announce_route *route, const char *peer);
/*
 * Merge those of the routes that go to `peer` (order does not matter). Of different local
 * preferences the highest stays. *n gets the count; ascending by prefix.
 */
const struct announce_path *announce_paths_build(const struct announce_route *const *routes,
						 size_t n_routes, const char *peer, struct arena *a,
						 size_t *n);
/* Equal in all that goes over the wire. */
bool announce_path_equal(const struct announce_path *a, const struct announce_path *b);
/*
 * Does this peer's session run on this node (nodeSelectors; none: everywhere). labels NULL: the
 * node is not known yet, only peers without selectors run.
 */
bool announce_peer_runs(const struct config_peer *peer, const struct labels *labels);
/* "65000:1", "large:1:2:3"; buf of 48 bytes; returns buf. */
char *announce_community_format(const struct community_value *c, char buf[48]);
int announce_community_cmp(const struct community_value *a, const struct community_value *b);

#endif
