/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The BGP part of the plan. Selects this node's peers and the routes to advertise to each, and
 * reports session changes in the log and in Events on the BGPPeer. No I/O.
 */
#ifndef SPEAKER_PLAN_BGP_SESSIONS_H
#define SPEAKER_PLAN_BGP_SESSIONS_H

#include "speaker/bfd/bfd.h"
#include "speaker/bgp/router.h"
#include "speaker/plan/bgp/restart_note.h"
#include "speaker/plan/state/context.h"
#include "speaker/plan/state/decision.h"

struct sessions;

/*
 * Creates the BGP planning state, borrowing the pointers. `router` is NULL with frr-k8s.
 */
struct sessions *sessions_new(struct plan_context *ctx, struct bgp_router *router);
struct sessions *sessions_free(struct sessions *s); /* Accepts and returns NULL. */

/*
 * Applies a change to the configuration or this node's labels. Call before the previous
 * configuration is freed.
 */
void sessions_config_changed(struct sessions *s, usec_t now);
/* Reports a change to this node's Node object. */
void sessions_node_changed(struct sessions *s);
/* Reports a change to this node's interfaces, addresses or default gateways. */
void sessions_links_changed(struct sessions *s);
/* Makes the next sessions_flush() recompute the routes. */
void sessions_invalidate_routes(struct sessions *s);
enum sessions_mode {
	SESSIONS_ANNOUNCE,
	SESSIONS_WITHDRAW, /* Drain the routes, but keep the sessions established. */
	SESSIONS_CLOSE,    /* Drain the routes and close the sessions. */
	/* Like SESSIONS_CLOSE, but with a short drain and no graceful restart. */
	SESSIONS_SHUTDOWN,
};
/*
 * Sets the mode of all BGP sessions. A drain (graceful withdrawal of all routes) starts or is
 * canceled immediately, without waiting for sessions_flush().
 */
void sessions_set_mode(struct sessions *s, enum sessions_mode mode, usec_t now);
/* Passes changed routes to the BGP sessions. */
void sessions_flush(struct sessions *s, usec_t now);
/* Returns when to call sessions_tick(), or USEC_NEVER. */
usec_t sessions_deadline(const struct sessions *s);
/* Applies delayed changes of per-node values and link bandwidths. Call sessions_flush() next. */
void sessions_tick(struct sessions *s, usec_t now);
/*
 * Reports a BGP session event in the log and on the BGPPeer, and publishes to other speakers the
 * BGPAdvertisements for which this node has an established session.
 */
void sessions_event(struct sessions *s, const struct bgp_event *ev);

/*
 * Asks the routers to retain the routes until this speaker's successor is up. That takes a new
 * session with each router that has only BGP_RESTART_BRIEF_S.
 */
void sessions_extend_restart(struct sessions *s, usec_t now);
/* Reports whether no router is left that would retain the routes only that briefly. */
bool sessions_outlast_rollout(const struct sessions *s);
/* Returns until when those new sessions are worth waiting for, or 0. */
usec_t sessions_extending_until(const struct sessions *s);

/* Reports whether a graceful withdrawal of BGP routes is in progress. */
bool sessions_is_draining(const struct sessions *s);
/*
 * Returns the sorted names of the peers that receive any route of the Service described by
 * `applied`, allocated in `a`.
 */
struct strs sessions_peers_of(const struct sessions *s, const struct applied_decision *applied,
			      struct arena *a);

/*
 * Reports whether an established session carries a route for VIP number i of `d`. With frr-k8s,
 * every session counts as established while the FRRConfiguration can be written.
 */
bool sessions_carry(const struct sessions *s, const struct announce_decision *d, size_t i);
/* Reports whether a node's RECORD_BGP includes a session that carries the IP's address family. */
bool sessions_record_carries(struct rd record, const struct ip *ip);
/*
 * Returns " (BGPPeer NAME on node NAME: ERROR)", allocated in `a`, for a session of this node that
 * fails to carry VIP number i of `d`, or else "". The VIP must have a pool in `d`.
 */
const char *sessions_explain(const struct sessions *s, const struct announce_decision *d, size_t i,
			     struct arena *a);
/* Reports whether the configuration has a valid BGPPeer for any node. */
bool sessions_has_valid_peer(const struct sessions *s);
/* Reports whether one of the matching BGPAdvertisements is meant for such a BGPPeer. */
bool sessions_has_named_peer(const struct sessions *s, const struct announce_bgp_match *m);

/* ---- readiness ---- */

/*
 * Reports whether readiness depends on the restart note, which lists the BGP sessions that this
 * node's previous speaker had established.
 */
bool sessions_need_restart_note(const struct sessions *s);
/* Sets the previous speaker's restart note (copied). */
void sessions_set_restart_note(struct sessions *s, const struct restart_note *previous);
/*
 * Reports whether all sessions are established and have advertised their routes. After the startup
 * timeout (`timed_out`), only the sessions in the restart note must be established. A true result
 * also discards the note.
 */
bool sessions_are_converged(struct sessions *s, bool timed_out);
/* Formats the restart note for the next speaker into `out`. The note may be empty. */
void sessions_format_restart_note(const struct sessions *s, usec_t wall, struct buf *out);
/*
 * Formats the restart note that the previous speaker did not leave, because frr-k8s had its
 * sessions. The note is empty unless such a session has yet to be reestablished.
 */
void sessions_format_takeover_note(const struct sessions *s, struct buf *out);

/* ---- outputs and frr-k8s ---- */

/*
 * Records whether this node's FRRConfiguration has been deleted (`deleted`), and whether those of a
 * previous backend or namespace have been deleted (`clean`).
 */
void sessions_set_frrk8s(struct sessions *s, bool deleted, bool clean);
/* Sets why this node's FRRConfiguration cannot be written (copied), or NULL. */
void sessions_set_frrk8s_problem(struct sessions *s, const char *text);
/* Emits a warning Event on each of this node's BGPPeers. */
void sessions_failed(struct sessions *s, const char *reason, const char *text);
/* Returns this node's peers, borrowed until sessions_config_changed() or sessions_tick(). */
const struct config_peer *const *sessions_peers(const struct sessions *s, size_t *n);
/*
 * Returns the routes of all Services. The array is allocated in `a`, and the routes are borrowed.
 */
const struct announce_route **sessions_routes(const struct sessions *s, struct arena *a, size_t *n);

/* Returns the mode last set with sessions_set_mode(); initially SESSIONS_ANNOUNCE. */
enum sessions_mode sessions_get_mode(const struct sessions *s);

/* The reasons that are emitted in several places. */
#define PEER_EVENT_DOWN "BGPSessionDown"

/* Emits an Event on a BGPPeer. The message is `text`, preceded by this node's name. */
void plan_peer_event(const struct plan_context *ctx, const char *peer, bool warning,
		     const char *reason, const char *text);

#endif
