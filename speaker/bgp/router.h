/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Manages all BGP peers and applies configuration changes with minimal session resets. No I/O.
 */
#ifndef BGP_ROUTER_H
#define BGP_ROUTER_H

#include "speaker/bgp/peer.h"

struct bgp_router {
	struct bgp_shared_state shared;
	struct bgp_peer **peers; /* ascending by name */
	size_t n_peers;
	unsigned generation;       /* incremented by bgp_router_set_peers() */
	struct bgp_peer **closing; /* removed peers, freed once their sockets are closed */
	size_t n_closing, cap_closing;
	bool draining, close_after_drain;
	char *drain_reason;
};

/*
 * Validates a session configuration, using the BGPPeer rules. Returns false and sets `err` if
 * invalid.
 */
[[nodiscard]] bool bgp_peer_config_check(const struct bgp_peer_config *c, struct err *err);

/* Initializes a router without peers. Borrows `random`; see struct bgp_options for the rest. */
void bgp_router_init(struct bgp_router *r, const struct random_source *random,
		     const char *node_name, bool restarted);
/* Frees all peers and queued events. */
void bgp_router_fini(struct bgp_router *r);

/*
 * Replaces the set of peers. Sessions with unchanged parameters stay up. Removed peers, and the
 * routers that a changed peer leaves, get Cease/Peer De-configured. Other changed sessions close
 * without a NOTIFICATION if they have graceful restart, or else with Cease/Other Configuration
 * Change. Changed peers reconnect with the same routes. Invalid peers are treated as removed and
 * reported with BGP_EVENT_REJECTED.
 */
void bgp_router_set_peers(struct bgp_router *r, const struct bgp_peer_config *peers, size_t n,
			  usec_t now);
/*
 * Records that the node's previous BGP daemon is being told to close the sessions of the current
 * peers. Each peer connects as soon as its session is free, however long that takes.
 */
void bgp_router_take_over(struct bgp_router *r);
/*
 * Replaces the routes of one peer, given in any order, and queues the difference. End-of-RIB is
 * deferred until the first call, so a graceful restart helper retains stale routes until then.
 *
 * Returns false and sets `err` if the peer is unknown, there are too many routes, or a route is
 * invalid. In the last case, the valid routes are still applied.
 */
[[nodiscard]] bool bgp_router_set_routes(struct bgp_router *r, const char *peer,
					 const struct bgp_route *routes, size_t n, usec_t now,
					 struct err *err);
/*
 * Drains all peers: tags routes with GRACEFUL_SHUTDOWN (RFC 8326) and withdraws them after `wait`.
 * If `end` is set, sessions then close with Cease/Administrative Shutdown and `reason`; otherwise
 * they stay up. Each peer emits BGP_EVENT_DRAINED, immediately if its session is down. Route
 * changes are ignored until the drain is canceled. A repeated call can only turn on `end`.
 */
void bgp_router_drain(struct bgp_router *r, usec_t wait, bool end, const char *reason, usec_t now);
/* Cancels a drain. The caller must set the routes again. */
void bgp_router_undrain(struct bgp_router *r, usec_t now);
/* Reports whether a drain was requested and has completed for every peer. */
bool bgp_router_is_drained(const struct bgp_router *r);
/*
 * Closes all sessions for a process restart. Sessions with graceful restart close without a
 * NOTIFICATION, so the peer keeps forwarding; others get Cease/Administrative Reset. Sessions that
 * are still draining get Cease/Administrative Shutdown immediately.
 */
void bgp_router_shutdown(struct bgp_router *r, const char *reason, usec_t now);

/* Returns the named peer, valid until the next bgp_router_set_peers(), or NULL. */
struct bgp_peer *bgp_router_find(const struct bgp_router *r, const char *peer);
/*
 * Returns the peer for an incoming connection from `addr`, or NULL. `ifname` is the ingress
 * interface, compared only for link-local addresses. `vrf` is the listener's VRF.
 */
struct bgp_peer *bgp_router_match(const struct bgp_router *r, const struct ip *addr,
				  const char *ifname, const char *vrf);
/* Runs expired timers. Call it at bgp_router_deadline(). */
void bgp_router_tick(struct bgp_router *r, usec_t now);
/* Returns the earliest timer expiry of any peer, or USEC_NEVER if no timer is running. */
usec_t bgp_router_deadline(const struct bgp_router *r);
/* Frees removed peers whose connections are all closed. */
void bgp_router_reap(struct bgp_router *r);

/*
 * Returns the fallback router ID for a node name: its CRC-32 (IEEE), byte-swapped, as in MetalLB.
 * The first octet is replaced if the result would not be a unicast address.
 */
uint32_t bgp_router_id_of_name(const char *name);

#endif
