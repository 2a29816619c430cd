/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The Adj-RIB-Out of one peer: the desired and the advertised state of each prefix. No I/O.
 *
 * bgp_rib_output() encodes the difference. Routes with equal attributes share UPDATEs, and
 * announcements precede withdrawals. Attribute changes are rate-limited per prefix with a token
 * bucket. New routes and withdrawals are never delayed, even if the prefix flaps.
 */
#ifndef BGP_RIB_H
#define BGP_RIB_H

#include "metallb/clock.h"
#include "speaker/bgp/message.h"

#define BGP_PACE_BURST    4
#define BGP_PACE_INTERVAL USEC_PER_SEC

/* An interned, reference-counted attribute set: equal attributes are the same object. */
struct bgp_attr_set {
	struct arena *arena; /* owns the set */
	struct route_attrs attrs;
	size_t refs;
	size_t n_dirty[2]; /* pending announcements: IPv4, IPv6 */
};

struct bgp_entry {
	struct prefix prefix;
	bool force;                /* send again although nothing changed */
	uint8_t tokens;            /* token bucket for attribute changes */
	usec_t refilled;           /* time of the last token refill */
	struct bgp_attr_set *want; /* NULL: must not be announced */
	struct bgp_attr_set *sent; /* NULL: not currently advertised */
};

struct bgp_rib {
	struct bgp_entry *entries; /* ascending by prefix */
	size_t n;
	struct bgp_attr_set **sets; /* ascending by route_attrs_cmp() */
	size_t n_sets, cap_sets;
	unsigned families; /* negotiated families; 0 while the session is down */
	size_t n_dirty[2]; /* pending changes per family, sendable or not */
	size_t n_sent, n_want;
	size_t scan_from; /* index at which the next scan for dirty entries starts */
	usec_t next_due;  /* earliest time at which there may be output */
	bool complete;    /* bgp_rib_set() has been called at least once */
	unsigned eor;     /* families with a pending End-of-RIB */
};

/* Initializes an empty RIB. */
void bgp_rib_init(struct bgp_rib *rib);
/* Frees all routes in the RIB. */
void bgp_rib_fini(struct bgp_rib *rib);
/* Moves all routes to the uninitialized RIB `to` and marks them as not advertised. */
void bgp_rib_move(struct bgp_rib *to, struct bgp_rib *from);

/* Validates a route. Returns NULL, or a static error message. */
const char *bgp_route_check(const struct bgp_route *r);
/*
 * Replaces all desired routes. The routes are copied and must pass bgp_route_check(). If a prefix
 * occurs more than once, the last route wins.
 */
void bgp_rib_set(struct bgp_rib *rib, const struct bgp_route *routes, size_t n);
void bgp_rib_clear(struct bgp_rib *rib); /* Withdraws all routes. */

/* Queues all routes of these families for a new session, followed by End-of-RIB. */
void bgp_rib_start(struct bgp_rib *rib, unsigned families);
/* Marks all routes as not advertised after the session went down. */
void bgp_rib_stop(struct bgp_rib *rib);
/* Readvertises all routes of these families, for a route refresh or new session attributes. */
void bgp_rib_resend(struct bgp_rib *rib, unsigned families);

/*
 * Writes the next UPDATE to `out` and returns its length, or 0 if none is due. Routes without a
 * usable next hop are withdrawn and stay pending.
 */
size_t bgp_rib_output(struct bgp_rib *rib, const struct bgp_encoding *enc, usec_t now,
		      uint8_t out[BGP_MSG_MAX]);
/* Returns when to call bgp_rib_output(): 0 for immediately, USEC_NEVER if nothing is waiting. */
usec_t bgp_rib_deadline(const struct bgp_rib *rib);
/* Reports whether the negotiated families have no pending changes. */
bool bgp_rib_is_synced(const struct bgp_rib *rib);
/* Returns the number of prefixes that are yet to be advertised or withdrawn. */
size_t bgp_rib_pending(const struct bgp_rib *rib);

#endif
