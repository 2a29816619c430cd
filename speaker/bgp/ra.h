/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Discovers unnumbered BGP neighbors through IPv6 router advertisements (RFC 4861 sections 4.1, 4.2
 * and 6.1), as FRR does. No I/O.
 *
 * Our advertisements have a router lifetime of 0 and no prefixes, so no host uses this node as a
 * default router. They only reveal its link-local address.
 */
#ifndef BGP_RA_H
#define BGP_RA_H

#include <stddef.h>
#include <stdint.h>

#include "metallb/clock.h"
#include "metallb/ip.h"

#define BGP_RA_LEN        16
#define BGP_RS_LEN        8
#define BGP_RA_INTERVAL   (10 * USEC_PER_SEC)
#define BGP_RA_FAST       USEC_PER_SEC /* interval of the initial advertisements */
#define BGP_RA_FAST_COUNT 3
/* A neighbor that is silent for this long can be replaced by another router. */
#define BGP_NEIGHBOR_STALE (3 * BGP_RA_INTERVAL)

enum bgp_nd { BGP_ND_OTHER, BGP_ND_ADVERTISEMENT, BGP_ND_SOLICITATION };
/* Validates and classifies an ICMPv6 message (RFC 4861 section 6.1); BGP_ND_OTHER if invalid. */
enum bgp_nd bgp_ra_decode(const uint8_t *data, size_t len, const struct ip *src, int hop_limit);
/* Encodes a router advertisement. The kernel fills in the checksum. */
void bgp_ra_encode(uint8_t out[BGP_RA_LEN]);
/* Encodes a router solicitation. The kernel fills in the checksum. */
void bgp_rs_encode(uint8_t out[BGP_RS_LEN]);

/* The discovery state of one interface. */
struct bgp_neighbor {
	struct ip addr; /* IP_NONE: none seen */
	usec_t seen;
	unsigned n_sent;
	usec_t next_send;
};

/* Resets discovery: no neighbor is known, and a router advertisement is due at `now`. */
void bgp_neighbor_init(struct bgp_neighbor *n, usec_t now);
/* Handles a decoded message. Returns true if the neighbor's address changed. */
bool bgp_neighbor_recv(struct bgp_neighbor *n, enum bgp_nd type, const struct ip *src, usec_t now);
/*
 * Returns true if an advertisement is due, and schedules the next one. *solicit then indicates that
 * no neighbor is known and a solicitation is due as well.
 */
bool bgp_neighbor_tick(struct bgp_neighbor *n, usec_t now, bool *solicit);

#endif
