/*
 * The kernel's packet filter rules (nf_tables) as netlink messages, one transaction in a buffer.
 * Only what the rules of this folder need. Pure.
 */
#ifndef SPEAKER_STRAY_NFT_H
#define SPEAKER_STRAY_NFT_H

#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "metallb/buf.h"

struct nft {
	struct buf *out;
	uint8_t family;    /* NFPROTO_IPV4 or NFPROTO_IPV6; NFPROTO_NETDEV */
	const char *table; /* that all the messages are about */
	uint32_t seq;
	size_t message, list, item; /* where the open ones begin */
};

/* ---- a transaction ---- */

void nft_begin(struct nft *n, struct buf *out, const char *table);
/* The kernel answers when all of it is done, or tells what it refuses. */
void nft_commit(struct nft *n);
void nft_add_table(struct nft *n);
void nft_delete_table(struct nft *n);
void nft_add_counter(struct nft *n, const char *name);
void nft_clear_table(struct nft *n); /* it is gone then, whether it was there or not */
void nft_add_chain(struct nft *n, const char *name);
/* One that the kernel calls itself, for what comes in. */
void nft_add_prerouting(struct nft *n, const char *name, int32_t priority);
/* Adds a base chain for packets that are delivered to a local socket. */
void nft_add_input(struct nft *n, const char *name, int32_t priority);

/* What comes in on an interface, before the IP layer sees it; of NFPROTO_NETDEV. */
void nft_add_ingress(struct nft *n, const char *name, const char *interface);

struct nft_set {
	const char *name;
	uint32_t flags; /* NFT_SET_* */
	uint32_t key_type, key_len;
	uint32_t data_type, data_len; /* of maps; NFT_DATA_VERDICT: to a chain */
	uint32_t size;                /* most elements; 0: no limit */
};
void nft_add_set(struct nft *n, const struct nft_set *set);
void nft_flush_set(struct nft *n, const char *name);

/* Elements go into as few messages as they fit. */
void nft_elements_begin(struct nft *n, const char *set, bool add);
/* data NULL: none; timeout_ms 0: it stays. */
void nft_element(struct nft *n, const void *key, size_t key_len, const void *data, size_t data_len,
		 uint64_t timeout_ms);
/* Of a map to chains. */
void nft_element_goto(struct nft *n, const void *key, size_t key_len, const char *chain);
void nft_elements_end(struct nft *n);

/* ---- rules: expressions from left to right, until one does not match ---- */

void nft_rule_begin(struct nft *n, const char *chain);
void nft_rule_end(struct nft *n);

void nft_payload(struct nft *n, enum nft_payload_bases base, uint32_t offset, uint32_t len,
		 uint32_t reg);
/* Write to the TCP header; its checksum follows. */
void nft_payload_set(struct nft *n, uint32_t offset, uint32_t len, uint32_t reg);
void nft_meta(struct nft *n, enum nft_meta_keys key, uint32_t reg);
void nft_ct_state(struct nft *n, uint32_t reg);
/* reg = reg & mask ^ flip */
void nft_bitwise(struct nft *n, uint32_t reg, const void *mask, const void *flip, uint32_t len);
void nft_cmp(struct nft *n, bool equal, uint32_t reg, const void *value, size_t len);
/* Is the key in the set, or not; of a map, the data goes to `data` unless it is 0. */
void nft_lookup(struct nft *n, const char *set, bool in, uint32_t key, uint32_t data);
/* On in the chain that the map has for the key. */
void nft_lookup_goto(struct nft *n, const char *map, uint32_t key);
/* op NFT_DYNSET_OP_ADD: one that is there stays as it is; _UPDATE: its time begins anew. */
void nft_dynset(struct nft *n, const char *set, enum nft_dynset_ops op, uint32_t key, uint32_t data,
		uint64_t timeout_ms);
void nft_value(struct nft *n, uint32_t reg, const void *value, size_t len);
void nft_dup(struct nft *n, uint32_t address);
/* to = a number below `modulus`, from len octets; the same on all nodes. */
void nft_jhash(struct nft *n, uint32_t from, uint32_t len, uint32_t modulus, uint32_t to);
/* Send it out by the interface in `way` to the neighbour in `address`, of that family. */
void nft_fwd(struct nft *n, uint32_t way, uint32_t address, uint8_t family);
void nft_count(struct nft *n, const char *counter);
/* Matches what is beyond so many packets a second. */
void nft_limit_over(struct nft *n, uint64_t rate, uint32_t burst);
void nft_tcp_reset(struct nft *n);
/* NF_ACCEPT, NF_DROP, NFT_RETURN; NFT_JUMP and NFT_GOTO with a chain. */
void nft_verdict(struct nft *n, int32_t code, const char *chain);

#endif
