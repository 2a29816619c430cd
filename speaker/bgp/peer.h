/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One BGP peer: connection FSMs, message handling, collision detection (RFC 4271 section 6.8),
 * capabilities, graceful restart, draining and the Adj-RIB-Out. No I/O.
 *
 * Connection 0 is outgoing; the others are incoming. After each call, the I/O layer checks every
 * connection: it handles want_close (flush tx, then close), then want_connect, and writes tx.
 */
#ifndef BGP_PEER_H
#define BGP_PEER_H

#include "metallb/buf.h"
#include "speaker/bgp/conflict.h"
#include "speaker/bgp/fsm.h"
#include "speaker/bgp/rib.h"

#define BGP_CONNS       3
#define BGP_TX_LOW      16384 /* UPDATEs are generated only while tx holds fewer bytes */
#define BGP_EVENTS_MAX  4096
#define BGP_DRAIN_LIMIT (10 * USEC_PER_SEC) /* timeout for flushing withdrawals */

/* The local end of a TCP connection. */
struct bgp_local {
	struct ip addr;
	struct ip v4, v6; /* the interface's best address of each family, or IP_NONE */
};

/* The neighbor on an interface. An unknown address is IP_NONE. */
struct bgp_discovered {
	struct ip link_local; /* from a router advertisement */
	unsigned ifindex;
	struct ip ipv4; /* the other end of a /30 or /31 subnet */
};

struct bgp_conn {
	struct bgp_fsm fsm;
	bool is_open; /* A socket exists; it may still be connecting. */
	bool want_connect, want_close;
	bool notified;  /* We have sent a NOTIFICATION, so the peer will close the connection. */
	uint32_t my_id; /* as sent in our OPEN */
	struct bgp_open peer_open;
	struct bgp_local local;
	struct buf rx, tx;
	void *io; /* owned by the I/O layer */
};

/* Events awaiting delivery, oldest first. */
struct bgp_events {
	struct bgp_event *items;
	size_t n, cap;
};

/* Queues an event, or drops it if BGP_EVENTS_MAX events are pending. */
void bgp_event_add(struct bgp_events *q, enum bgp_event_type type, const char *peer,
		   const char *fmt, ...) __attribute__((format(printf, 4, 5)));

enum bgp_drain_step { BGP_DRAIN_NONE, BGP_DRAIN_GSHUT, BGP_DRAIN_WITHDRAW, BGP_DRAIN_DONE };

enum bgp_bfd_state { BGP_BFD_UNUSED, BGP_BFD_DOWN, BGP_BFD_UP };

/* State shared by all peers of a router. */
struct bgp_shared_state {
	const struct random_source *random;
	uint32_t fallback_id; /* CRC of the node's name */
	bool restarted;
	usec_t started_at; /* when the engine started */
	struct bgp_events events;
};

#define BGP_LAST_ATTEMPT "; last attempt: "

struct bgp_peer {
	struct bgp_shared_state *shared;
	struct bgp_peer_config cfg; /* strings owned */
	struct bgp_fsm_params params;
	struct ip remote;    /* cfg.address, or discovered; IP_NONE while cfg.unresolved is set */
	unsigned ifindex;    /* scope of a discovered link-local address */
	struct ip alternate; /* the other discovered address, or IP_NONE; see unnumbered.c */
	bool is_fallback;    /* `alternate` has just failed, and its error is the one to report. */
	bool enabled;
	struct bgp_conn conn[BGP_CONNS];
	struct bgp_conn *up; /* the established connection, or NULL */
	bool got_update;     /* The router has sent an UPDATE on `up`, so it has the session too. */
	bool was_up;         /* established at least once since the process started */
	usec_t last_transition; /* when `up` last changed, or the peer was created */
	enum bgp_bfd_state bfd; /* for the status; set by the owner of the BFD sessions */

	/* Other users of the session; see conflict.h. */
	char duplicate_of[BGP_TEXT_MAX]; /* the name of an older peer, or "" */
	struct bgp_foreign foreign;
	bool conflict_reported;
	usec_t check_at; /* when the I/O layer calls bgp_peer_checked(), or USEC_NEVER */

	/* Negotiated for the established session. */
	struct bgp_encoding enc;
	unsigned families;
	bool gr;

	struct bgp_rib rib;
	enum bgp_drain_step drain;
	bool close_after_drain; /* Close the session after the drain. */
	usec_t drain_at;
	char *drain_reason;
	unsigned refresh;    /* families with a pending route refresh */
	usec_t refresh_next; /* earliest time for the next route refresh */
	usec_t notice_next;  /* earliest time to report another malformed UPDATE */
	usec_t accept_refilled;
	unsigned accept_tokens;
	struct bgp_counters counters;
	char last_notification[BGP_TEXT_MAX];
	/* Why the last session ended, or why an OPEN was rejected since; "" while one is up. */
	char down_reason[BGP_TEXT_MAX];
	/* That cause, followed by the error of the last attempt if it is another one. */
	char last_error[2 * BGP_TEXT_MAX + sizeof(BGP_LAST_ATTEMPT)];
	bool bfd_failed;   /* BFD ended the last session, on either side. */
	bool prefix_limit; /* The router ended that session because of its prefix limit. */
	/* When each of the latest losses of the session stops counting as a flap, oldest first. */
	usec_t flaps_expire[BGP_FLAP_COUNT];
	usec_t report_again_at; /* earliest time to report an unchanged last_error again */
};

/* Creates a peer and schedules its first connection. Copies `cfg` and borrows `shared`. */
struct bgp_peer *bgp_peer_new(struct bgp_shared_state *shared, const struct bgp_peer_config *cfg,
			      usec_t now);
/* Frees the peer and its routes. `p` may be NULL. Always returns NULL. */
struct bgp_peer *bgp_peer_free(struct bgp_peer *p);

/* ---- input from the I/O layer ---- */
/* Reports that the outgoing TCP connection is established. */
void bgp_peer_connected(struct bgp_peer *p, size_t conn, const struct bgp_local *local, usec_t now);
/* Reports a connection's current local addresses. Readvertises routes whose next hop changes. */
void bgp_peer_local_changed(struct bgp_peer *p, size_t conn, const struct bgp_local *local,
			    usec_t now);
/* Reports a failed connect() or a lost connection. `error` is a positive errno, or 0 for EOF. */
void bgp_peer_disconnected(struct bgp_peer *p, size_t conn, int error, usec_t now);
/* Reports that the socket was closed, and frees the connection's buffers. */
void bgp_peer_closed(struct bgp_peer *p, size_t conn);
/*
 * Assigns an incoming connection to a slot in p->conn and returns the slot's index. Returns -1 if
 * the peer is disabled, has a conflict, connects too often, or has no free slot.
 */
int bgp_peer_accept(struct bgp_peer *p, const struct bgp_local *local, usec_t now);
/* Handles received bytes. Incomplete messages are buffered. */
void bgp_peer_recv(struct bgp_peer *p, size_t conn, const uint8_t *data, size_t len, usec_t now);
/* Reports that the first `n` bytes of tx were written. */
void bgp_peer_sent(struct bgp_peer *p, size_t conn, size_t n, usec_t now);
/* Runs expired timers. Call it at bgp_peer_deadline(). */
void bgp_peer_tick(struct bgp_peer *p, usec_t now);
/* Returns when to call bgp_peer_tick(), or USEC_NEVER if no timer is running. */
usec_t bgp_peer_deadline(const struct bgp_peer *p);
/*
 * Sets the possible addresses of an unnumbered peer. Resets the session if its address is no longer
 * among them. Returns whether they changed.
 */
bool bgp_peer_discovered(struct bgp_peer *p, const struct bgp_discovered *found, usec_t now);

/* ---- control ---- */
/* Generates UPDATEs after a change to the RIB. */
void bgp_peer_flush(struct bgp_peer *p, usec_t now);
/* Closes all connections with the given Cease subcode and does not reconnect. */
void bgp_peer_stop(struct bgp_peer *p, uint8_t subcode, const char *reason, usec_t now);
/* Stops the peer for a successor with the same router; see bgp_peer_close_gracefully(). */
void bgp_peer_hand_over(struct bgp_peer *p, const char *reason, usec_t now);
/* Stops the peer for a process restart; see bgp_router_shutdown(). */
void bgp_peer_shutdown(struct bgp_peer *p, const char *reason, usec_t now);
/* Starts gracefully withdrawing all routes from one peer; see bgp_router_drain(). */
void bgp_peer_drain(struct bgp_peer *p, usec_t wait, bool end, const char *reason, usec_t now);
/* Cancels bgp_peer_drain(). The caller must set the routes again. */
void bgp_peer_undrain(struct bgp_peer *p, usec_t now);
/*
 * Reports a BFD state change. Down closes the session with Cease/BFD Down (RFC 9384); up resets the
 * reconnect backoff.
 */
void bgp_peer_bfd(struct bgp_peer *p, bool up, usec_t now);
/* Gets the status, using the state of the most advanced connection. Strings are borrowed. */
void bgp_peer_get_status(const struct bgp_peer *p, struct bgp_peer_status *out);
/* Reports whether a session can switch between the two configurations without a reset. */
bool bgp_peer_config_same_session(const struct bgp_peer_config *a, const struct bgp_peer_config *b);
/* Applies a configuration for which bgp_peer_config_same_session() is true. */
void bgp_peer_update_config(struct bgp_peer *p, const struct bgp_peer_config *cfg, usec_t now);

/* ---- internal to peer.c, session.c, conflict.c, explain.c and unnumbered.c ---- */
/* Switches to the alternate address, if any, after an outgoing connection failed without an OPEN.
 */
void bgp_peer_try_alternate(struct bgp_peer *p, usec_t now);
/* Records that the current address has sent an OPEN. */
void bgp_peer_confirm_address(struct bgp_peer *p);
/* Closes all connections with the given Cease subcode, upon which the router removes the routes. */
void bgp_peer_cease(struct bgp_peer *p, uint8_t subcode, const char *reason, usec_t now);
/*
 * Closes all connections without a NOTIFICATION, so that a graceful restart helper retains the
 * routes. Sends the given Cease instead if either side is known to lack graceful restart.
 */
void bgp_peer_close_gracefully(struct bgp_peer *p, uint8_t subcode, const char *reason, usec_t now);
/* Records and reports why there is no session. Repeats are rate-limited. */
void bgp_peer_attempt_failed(struct bgp_peer *p, const char *detail, usec_t now);
/* Records why either side has rejected an OPEN. A router may close later connections silently. */
void bgp_peer_open_rejected(struct bgp_peer *p, const char *detail);
/* Describes a connection error for the user. `error` is a positive errno, or 0 for EOF. */
void bgp_explain_error(const struct bgp_peer *p, const struct bgp_conn *c, int error,
		       char out[BGP_TEXT_MAX]);
/* Describes an expired timer and returns `out`, or returns NULL if the expiry is not a failure. */
const char *bgp_explain_timer(const struct bgp_peer *p, const struct bgp_conn *c,
			      enum bgp_fsm_event ev, char out[BGP_TEXT_MAX]);
/* Runs an FSM event and performs its actions. `detail` is the failure reason to report, or NULL. */
void bgp_peer_step(struct bgp_peer *p, struct bgp_conn *c, enum bgp_fsm_event ev,
		   const struct bgp_fsm_input *in, const char *detail, usec_t now);
/* Handles one complete message; `body` excludes the header. */
void bgp_peer_handle(struct bgp_peer *p, struct bgp_conn *c, uint8_t type, const uint8_t *body,
		     size_t len, usec_t now);
/* Queues this node's OPEN message on connection `c`. */
void bgp_peer_send_open(struct bgp_peer *p, struct bgp_conn *c);
/* Derives families, graceful restart and next hops for the session established on `c`. */
void bgp_peer_negotiate(struct bgp_peer *p, struct bgp_conn *c);
/* Queues an event about the peer, with printf-style text. */
void bgp_peer_event(struct bgp_peer *p, enum bgp_event_type type, const char *fmt, ...)
	__attribute__((format(printf, 3, 4)));
/* Appends an encoded message to the connection's transmit buffer. */
void bgp_conn_add(struct bgp_peer *p, struct bgp_conn *c, const struct wr *w);

#endif
