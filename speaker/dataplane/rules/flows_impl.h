/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What the files that build the flow forwarding table share; flows.c lists the chains. No I/O.
 *
 * The registers from 00 hold the connection (source . port . destination . port), whose second half
 * is the key of SET_SERVICES. ADDRESS holds the next hop of a copy, and REST is scratch space.
 */
#ifndef SPEAKER_DATAPLANE_RULES_FLOWS_IMPL_H
#define SPEAKER_DATAPLANE_RULES_FLOWS_IMPL_H

#include "speaker/dataplane/protocol/view.h"
#include "speaker/dataplane/rules/mark.h"
#include "speaker/dataplane/rules/ruleset.h"

#define ADDRESS NFT_REG32_10
#define REST    NFT_REG32_14

#define FLAG_FIN 0x01
#define FLAG_SYN 0x02
#define FLAG_ACK 0x10

#define CONNECTION_TYPE(ip) TYPE_CONCAT(TYPE_CONCAT(TYPE_CONCAT(ip, TYPE_PORT), ip), TYPE_PORT)

/* Conntrack state bits; see the kernel's nft_ct.c. */
#define STATE_INVALID     1u
#define STATE_ESTABLISHED 2u
#define STATE_RELATED     4u
#define STATE_NEW         8u
#define STATE_UNTRACKED   64u

#define SET_SERVICES      "services" /* VIP . port */
#define SET_LOCAL         "local"    /* those with policy Local */
#define SET_PODS          "pods"     /* IPs; see struct dataplane_view */
#define SET_PAUSED        "paused" /* has the table's family while a Down peer may only be paused */
#define SET_DOWN_LINKS    "down-links"    /* names of this node's interfaces */
#define SET_MOVED         "moved"         /* VIPs; only for forwarding on demand */
#define SET_UNDELIVERABLE "undeliverable" /* VIPs; see struct dataplane_vip */

/* The next three sets are keyed by the peers' source MAC addresses. */
#define SET_NODES     "nodes"
#define SET_ADDRESSES "addresses" /* maps to the peer's next hop */
#define SET_CHAINS    "chains"    /* maps to the peer's chain */

/* The dynamic sets are keyed by the connection. */
#define SET_KNOWN     "known"     /* maps to the next hop of the peer that tracks the connection */
#define SET_CONFIRMED "confirmed" /* That peer has just claimed the connection. */
#define SET_AWAITING  "awaiting-reply" /* The peers still have time to claim the connection. */
#define SET_FLOODED   "flooded"        /* No claim has followed a query of the last seconds. */
#define SET_SEARCHED                                                                               \
	"searched"          /* No claim has followed a query to all peers of the last minutes. */
#define SET_DENIED "denied" /* connection . the next hop of a peer that does not track it */

/* ---- flow_rules.c ---- */

struct layout {
	uint32_t type, len;           /* IP address length */
	uint32_t source, destination; /* offsets in the IP header */
	uint32_t port, to, to_port;   /* registers; the source is in 00 */
	uint32_t connection, service; /* key lengths */
};

/* Returns the layout for the builder's IP family. */
const struct layout *flow_layout(const struct nft *n);

/* These three load the key of SET_SERVICES, the connection, and the source MAC address (to REST).
 */
void flow_load_service(struct nft *n);
void flow_load_connection(struct nft *n);
void flow_load_sender(struct nft *n);
/* Continues the open rule only if the segment has this TCP flag. */
void flow_match_flag(struct nft *n, uint8_t flag);
/* Continues the open rule only if the packet has one of the STATE_* bits in `states`. */
void flow_match_state(struct nft *n, uint32_t states);
/* Adds the segment's connection to SET_CLIENTS, or deletes it. Ends the rule if the set is full. */
void flow_record_client(struct nft *n, enum nft_dynset_ops op, uint64_t timeout_ms);

/*
 * Adds rules that return from `chain` if the packet is not for a Service port or the table's lease
 * (see struct table_spec) has expired.
 */
void flow_add_returns(struct nft *n, const char *chain);
/* For forwarding on demand, adds a rule that returns from `chain` unless the VIP has moved here. */
void flow_return_unless_moved(struct nft *n, const struct dataplane_view *v, const char *chain);
/* Adds a rule to `chain` that jumps to the chain "marked" for a marked segment. */
void flow_jump_if_marked(struct nft *n, const char *chain);

/* Returns the peer's next hop in the builder's IP family. */
const struct ip *flow_peer_ip(const struct nft *n, const struct flow_peer *peer);
/* Reports whether copies can be exchanged with the peer in the builder's IP family. */
bool flow_is_reachable(const struct nft *n, const struct flow_peer *peer);
uint32_t flow_count_reachable(const struct nft *n, const struct dataplane_view *v);

/* ---- flow_copies.c ---- */

/*
 * Adds the rules of the chain "marked", the chains that follow it, and the elements of the sets
 * that are keyed by the peers' MAC addresses. The chain "unclaimed" must exist.
 */
void flow_add_copies(struct nft *n, const struct dataplane_view *v);

/* ---- flow_errors.c ---- */

/* Opens a rule for the ICMP errors of path MTU discovery. */
void flow_too_big_rule_begin(struct nft *n, const char *chain);
/* Adds the rules of the chain "too-big". */
void flow_add_too_big(struct nft *n, const struct dataplane_view *v);

/* ---- flow_tunnel.c ---- */

/* Accepts only marked copies from the VXLAN interface, and VXLAN packets only from peers. */
void flow_add_tunnel(struct nft *n, const struct flow_peer *peers, size_t n_peers);

#endif
