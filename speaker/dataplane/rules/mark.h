/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The mark that distinguishes a forwarded copy of a TCP segment from the original, as nftables
 * expressions. No I/O.
 *
 * The mark is the two high bits of the urgent pointer, a field that only the endpoints interpret
 * and only if URG is set (RFC 9293, section 3.1). The reserved header bits are not an option: Linux
 * 7.3 accepts a rule that writes them, but aborts that rule for every packet.
 *
 * All functions overwrite register NFT_REG32_14. Unless stated otherwise, they append to an open
 * rule that only TCP segments reach.
 */
#ifndef SPEAKER_DATAPLANE_RULES_MARK_H
#define SPEAKER_DATAPLANE_RULES_MARK_H

#include "speaker/dataplane/rules/nft.h"

/* Values of the urgent pointer's first byte. docs/design/dataplane.md describes the protocol. */
enum mark { MARK_NONE = 0, MARK_REPLY = 0x40, MARK_FORWARD = 0x80, MARK_QUERY = 0xc0 };

/* Continues the rule only if the segment has (equal) or does not have (!equal) this mark. */
void mark_match(struct nft *n, bool equal, enum mark mark);

/*
 * Removes `mark` from the TCP segment. The rule continues only if the segment had that mark and is
 * now unmarked.
 */
void mark_remove(struct nft *n, enum mark mark);

/*
 * Marks the segment and sends a copy to the next hop in register `address`. Use this instead of
 * nft_dup(): no copy is sent unless it is marked, because every peer would copy an unmarked segment
 * again.
 */
void mark_send_copy(struct nft *n, enum mark mark, uint32_t address);

/*
 * A firewall can clear the urgent pointer, so a flooded segment gets a second mark: a TTL or hop
 * limit that a client's packet has only after 48 hops. Tickle ACKs have it too.
 */
#define FLOODED_TTL 0xcf
void mark_set_ttl(struct nft *n);
/* Continues the rule only if the segment has that TTL, or has lost up to 3 of it. */
void mark_match_ttl(struct nft *n);

/*
 * Appends a rule to `chain` that limits a client's urgent pointer to 16383, so that a peer cannot
 * mistake it for a mark. The new rule must precede every rule that passes client traffic to a peer.
 * A clamped pointer still points beyond its segment, and later segments advance it to the exact
 * position (the technique of RFC 2675, section 5.2).
 */
void mark_add_clamp_rule(struct nft *n, const char *chain);

/*
 * The next two functions are for a rule that only ICMP "fragmentation needed" and ICMPv6 "packet
 * too big" errors reach. Their mark is the high bit of the header's fifth byte, which is unused in
 * the former (RFC 1191, section 4) and would mean an MTU of 2 GiB in the latter (RFC 4443,
 * section 3.2).
 */

/* Continues the rule only if the error is marked or, if `marked` is false, unmarked. */
void mark_match_error(struct nft *n, bool marked);
/* Adds or removes the error's mark. The rule continues only if that has worked. */
void mark_set_error(struct nft *n, bool marked);

#endif
