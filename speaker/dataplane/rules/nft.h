/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A compact notation for libnftnl: each call appends an nf_tables netlink message to a buffer, or
 * an expression to the open rule. The same calls always produce the same bytes. No I/O; allocation
 * failures abort.
 */
#ifndef SPEAKER_DATAPLANE_RULES_NFT_H
#define SPEAKER_DATAPLANE_RULES_NFT_H

#include <netinet/in.h>

#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>

#include "metallb/buf.h"
#include "metallb/ip.h"

/* Set the first three fields and zero the rest. Call nft_flush() before you read `out`. */
struct nft {
	struct buf *out;
	const char *table;
	uint8_t family; /* NFPROTO_IPV4, NFPROTO_IPV6 or NFPROTO_NETDEV */

	struct nftnl_rule *rule;
	struct nftnl_set *pending; /* elements that will share a message */
	uint16_t pending_type;
	uint32_t n_pending, n_sets;
};

/* The data types of nft(8), which only affect how it lists a set. */
enum {
	TYPE_NFPROTO = 2,
	TYPE_INTEGER = 4,
	TYPE_IPV4 = 7,
	TYPE_IPV6 = 8,
	TYPE_ETHER = 9,
	TYPE_PROTOCOL = 12,
	TYPE_PORT = 13,
	TYPE_MARK = 19,
	TYPE_IFNAME = 41,
};
#define TYPE_CONCAT(a, b) ((a) << 6 | (b))

struct nft_family {
	uint8_t nfproto, ip, icmp;    /* NFPROTO_*, enum ip_family, IPPROTO_* */
	uint32_t type, len;           /* IP address length in bytes */
	uint32_t source, destination; /* offsets in the IP header */
};
#define NFT_FAMILIES 2
extern const struct nft_family nft_families[NFT_FAMILIES]; /* IPv4, IPv6 */

/* ---- messages ---- */

/* Appends the message that begins an atomic transaction. */
void nft_batch_begin(struct buf *out);
/* Appends the commit message, without which the kernel only validates the transaction. */
void nft_batch_end(struct buf *out);
/*
 * Writes the pending set elements. Appending any other message to `n` also writes those elements
 * first.
 */
void nft_flush(struct nft *n);

void nft_add_table(struct nft *n);
/* Deletes the table if it exists. */
void nft_clear_table(struct nft *n);
void nft_add_counter(struct nft *n, const char *name);
void nft_add_chain(struct nft *n, const char *name);
/* Adds a chain of type "filter", "nat" or "route" on an NF_INET_* hook, with the policy accept. */
void nft_add_base_chain(struct nft *n, const char *name, const char *type, uint32_t hook,
			int32_t priority);
/* Adds a netdev chain that sees an interface's frames before the IP layer. */
void nft_add_ingress(struct nft *n, const char *name, const char *interface);

struct nft_set {
	const char *name;
	uint32_t flags; /* NFT_SET_* */
	uint32_t key_type, key_len;
	uint32_t data_type, data_len; /* maps only; NFT_DATA_VERDICT maps to chains */
	uint32_t size;                /* maximum number of elements; 0: unlimited */
};
void nft_add_set(struct nft *n, const struct nft_set *set);
void nft_empty_set(struct nft *n, const char *name);

struct nft_element {
	const void *key;
	size_t key_len;
	const void *data; /* maps only */
	size_t data_len;
	const char *chain;   /* verdict maps only: goto */
	uint64_t timeout_ms; /* 0: permanent */
};
void nft_add_element(struct nft *n, const char *set, struct nft_element element);
void nft_delete_element(struct nft *n, const char *set, struct nft_element element);

/* ---- rules: the kernel evaluates expressions in order until one does not match ---- */

/* Opens a rule in `chain`. Calls up to nft_rule_end() append expressions to the rule. */
void nft_rule_begin(struct nft *n, const char *chain);
void nft_rule_end(struct nft *n);

/* Appends an expression without its attributes, to test whether the kernel knows it. */
void nft_bare_expression(struct nft *n, const char *name);

/* Loads `len` packet bytes, at byte `offset` from the header `base`, into register `reg`. */
void nft_payload(struct nft *n, enum nft_payload_bases base, uint32_t offset, uint32_t len,
		 uint32_t reg);
/* Loads the packet metadata `key` into register `reg`. */
void nft_meta(struct nft *n, enum nft_meta_keys key, uint32_t reg);
/* Loads the conntrack data `key` into register `reg`. */
void nft_ct(struct nft *n, enum nft_ct_keys key, uint32_t reg);
/* These two load the destination IP and the destination port before DNAT into register `reg`. */
void nft_ct_original_destination(struct nft *n, uint32_t reg);
void nft_ct_original_port(struct nft *n, uint32_t reg);
/* Loads the destination IP after DNAT into register `reg`. */
void nft_ct_reply_source(struct nft *n, uint32_t reg);
/* Loads the source IP and port before SNAT into the registers `address` and `port`. */
void nft_ct_original_source(struct nft *n, uint32_t address, uint32_t port);
/* Looks up the route for the packet fields in `flags` (NFTA_FIB_F_*) into register `reg`. */
void nft_fib(struct nft *n, uint32_t flags, enum nft_fib_result result, uint32_t reg);
/* Loads a constant into register `reg`. */
void nft_value(struct nft *n, uint32_t reg, const void *value, size_t len);
/* Loads a random number below `modulus` into register `reg`. */
void nft_random(struct nft *n, uint32_t modulus, uint32_t reg);
/* Hashes `len` bytes, starting at register `from`. All nodes get the same result. */
void nft_jhash(struct nft *n, uint32_t from, uint32_t len, uint32_t modulus, uint32_t reg);
/* reg = (reg & mask) ^ flip */
void nft_bitwise(struct nft *n, uint32_t reg, const void *mask, const void *flip, uint32_t len);

void nft_cmp(struct nft *n, bool equal, uint32_t reg, const void *value, size_t len);
/* Matches the transport protocol. Overwrites NFT_REG32_14. */
void nft_match_protocol(struct nft *n, bool equal, uint8_t protocol);
/*
 * Matches if the value of register `key` is in the set or, if `in` is false, is absent. For a map,
 * loads the mapped value into register `data`, unless `data` is 0.
 */
void nft_lookup(struct nft *n, const char *set, bool in, uint32_t key, uint32_t data);
/* Matches the packets that exceed `rate` per second. */
void nft_limit_over(struct nft *n, uint64_t rate, uint32_t burst);
/*
 * Like nft_limit_over(), with a separate limit for each value of register `key` and a burst of one
 * second. The dynamic set `set` keeps the state of a value until it is unused for `timeout_ms`.
 */
void nft_meter_over(struct nft *n, const char *set, uint32_t key, uint32_t rate,
		    uint64_t timeout_ms);

/* Writes to the TCP header and updates its checksum. */
void nft_payload_set(struct nft *n, uint32_t offset, uint32_t len, uint32_t reg);
/* Does the same for an ICMP or ICMPv6 header. */
void nft_icmp_set(struct nft *n, uint32_t offset, uint32_t len, uint32_t reg);
/* Writes the destination IP, and updates the checksums that cover it. */
void nft_destination_set(struct nft *n, uint32_t reg);
#define NFT_TTL_OFFSET(n) ((n)->family == NFPROTO_IPV4 ? 8u : 7u) /* in the IP header */
/* Writes IPv6's hop limit, or IPv4's TTL and protocol, because its checksum covers whole words. */
void nft_ttl_set(struct nft *n, uint32_t reg);
/* Sets the bits `mask` of the packet mark to `mark`. Overwrites NFT_REG32_00. */
void nft_set_mark(struct nft *n, uint32_t mask, uint32_t mark);
/* Sets the conntrack data `key` from register `reg`. */
void nft_ct_set(struct nft *n, enum nft_ct_keys key, uint32_t reg);
/* Makes conntrack use `zone` for this packet, but not for replies. Overwrites NFT_REG32_00. */
void nft_ct_set_original_zone(struct nft *n, uint16_t zone);
/*
 * Adds, updates or deletes the set element in register `key`. NFT_DYNSET_OP_UPDATE restarts the
 * timeout of an existing element; NFT_DYNSET_OP_ADD does not.
 */
void nft_dynset(struct nft *n, const char *set, enum nft_dynset_ops op, uint32_t key, uint32_t data,
		uint64_t timeout_ms);
/* Counts the packet in the named counter. */
void nft_count(struct nft *n, const char *counter);
/* Sends a copy of the packet to the next hop in register `address`. */
void nft_dup(struct nft *n, uint32_t address);

/* Forwards the packet to the interface and next hop in registers `ifindex` and `address`. */
void nft_fwd(struct nft *n, uint32_t ifindex, uint32_t address, uint8_t family);
/* Translates the destination to the values of registers `address` and `port`. */
void nft_dnat(struct nft *n, uint32_t address, uint32_t port); /* port 0: unchanged */
/* Translates the destination IP to an IP of this node. */
void nft_redirect(struct nft *n);
/* Translates the source IP to the IP of the outgoing interface. */
void nft_masquerade(struct nft *n);
/* Rejects the packet with a TCP reset. */
void nft_tcp_reset(struct nft *n);
/* Rejects the packet with an ICMP port unreachable error. */
void nft_port_unreachable(struct nft *n);
/* Goes to the chain that `map` lists for the value of register `key`, if any. */
void nft_lookup_goto(struct nft *n, const char *map, uint32_t key);
/* Ends the rule with the verdict `code`. `chain` is the target of NFT_JUMP or NFT_GOTO, or NULL. */
void nft_rule_end_with(struct nft *n, int32_t code, const char *chain);

#endif
