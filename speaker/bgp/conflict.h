/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides whether a peer must leave its session to someone else. A router accepts one session per
 * pair of addresses, and takes a second connection for a restart of the first (RFC 4724), which
 * deletes the first one's routes. The other party is an older BGPPeer, or another process on the
 * node, such as a CNI plugin's BGP daemon. No I/O; conflict_io.c collects the evidence.
 *
 * Another process only keeps a peer from connecting. It never closes an established session.
 *
 *   NONE -------- another process has a connection ------------------> UNCONFIRMED
 *   UNCONFIRMED - the connection closes -----------------------------> NONE
 *   UNCONFIRMED - it is a BGP session and lasts BGP_FOREIGN_CONFIRM --> CONNECTED
 *   CONNECTED --- the session closes --------------------------------> WAITING
 *   WAITING ----- another process has a BGP session -----------------> CONNECTED
 *   WAITING ----- BGP_FOREIGN_WAIT passes ---------------------------> NONE
 *
 * A peer with bgp_peer_config.expect_daemon starts in WAITING. During a takeover (see
 * bgp_router_take_over()), the daemon will not return, so WAITING ends at once.
 */
#ifndef BGP_CONFLICT_H
#define BGP_CONFLICT_H

#include "speaker/bgp/bgp.h"

/* Exceeds the usual restart time (RFC 4724) and ConnectRetryTime (RFC 4271), both 120 s. */
#define BGP_FOREIGN_WAIT (150 * USEC_PER_SEC)
/*
 * A shorter session will not return: it belonged to a test tool, or to the speaker that this one
 * replaces. A session that a new peer finds counts from the start of the engine.
 */
#define BGP_FOREIGN_CONFIRM  (15 * USEC_PER_SEC)
#define BGP_CONFLICT_RECHECK USEC_PER_SEC /* while a conflict lasts */

enum bgp_foreign_state {
	BGP_FOREIGN_NONE,
	BGP_FOREIGN_UNCONFIRMED,
	BGP_FOREIGN_CONNECTED,
	BGP_FOREIGN_WAITING,
};

/* What is known about other processes. The zero value means that no check has run. */
struct bgp_foreign {
	enum bgp_foreign_state state;
	bool checked;
	bool had_session; /* A check has found another process's BGP session. */
	bool takeover;    /* from bgp_router_take_over() until the session is established */
	usec_t since;     /* when UNCONFIRMED or WAITING began */
	uint64_t cookie;  /* the connection that is UNCONFIRMED */
};

/* Another process's open connection between the addresses of a session. */
struct bgp_foreign_connection {
	uint64_t cookie; /* identifies the socket */
	bool is_session; /* Both ends have continued after their first message, the OPEN. */
};

struct bgp_peer;

/* Reports whether the peer must neither connect, accept a connection nor run BFD. */
bool bgp_peer_has_conflict(const struct bgp_peer *p);
/* Reports whether another BGP daemon has the peer's session, or is expected to return to it. */
bool bgp_peer_has_daemon(const struct bgp_peer *p);
/* Reports whether the peer has yet to replace a session that worked before a takeover. */
bool bgp_peer_is_taking_over(const struct bgp_peer *p);
/*
 * Applies the result of a check, which is due at p->check_at and before each connection.
 * `duplicate_of` names an older peer with the same session, or is "". A duplicate closes its
 * session as for a graceful restart. `foreign` is NULL if no other process has a connection, and
 * is ignored while the session is established. Emits BGP_EVENT_NEIGHBOR if the result of
 * bgp_peer_has_conflict() or bgp_peer_has_daemon() changes.
 */
void bgp_peer_checked(struct bgp_peer *p, const char *duplicate_of,
		      const struct bgp_foreign_connection *foreign, usec_t now);

#endif
