/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The desired content of one nftables table as a value, and the messages that turn one such value
 * into another. NULL stands for "no table". No I/O.
 *
 * A ruleset has a program (chains, rules and fixed sets) and members (set elements that change with
 * every Service). A different program replaces the table, which resets its counters and dynamic
 * sets. Different members are added and deleted in place.
 */
#ifndef SPEAKER_DATAPLANE_RULES_RULESET_H
#define SPEAKER_DATAPLANE_RULES_RULESET_H

#include "metallb/api.h"
#include "speaker/dataplane/protocol/specs.h"
#include "speaker/dataplane/rules/nft.h"

/* A concatenation as nftables stores it: each field is padded to a multiple of four bytes. */
struct set_key {
	uint8_t len, b[48];
};
void key_add(struct set_key *key, const void *field, size_t len);
void key_add_port(struct set_key *key, uint16_t port); /* host byte order */
/* Orders two struct set_key, for qsort(). */
int key_cmp(const void *a, const void *b);
struct set_key key_of_ip(const struct ip *ip);
/* Returns the set key that concatenates the IP, protocol and port number. */
struct set_key key_of_port(const struct ip *ip, const struct service_port *port);
#define PORT_KEY_TYPE(family) TYPE_CONCAT(TYPE_CONCAT((family)->type, TYPE_PROTOCOL), TYPE_PORT)
#define PORT_KEY_LEN(family)  ((family)->len + 8)
/* Loads the packet's destination IP . protocol . port into the registers from NFT_REG32_00 on. */
void key_load_port(struct nft *n, const struct nft_family *f);

struct ruleset;

/* ---- building ---- */

struct ruleset *ruleset_new(const struct table_spec *spec); /* borrows the spec */
struct ruleset *ruleset_free(struct ruleset *r);            /* accepts and returns NULL */
/*
 * Starts the table of a family (NFPROTO_*), with counters and lease. Returns the builder for the
 * table's rules.
 */
struct nft *ruleset_add_family(struct ruleset *r, uint8_t family);
#define SET_NAME_MAX 20 /* bytes, including the NUL */
/* Adds `key` to a set of the current family. Duplicates are ignored. */
void ruleset_add_member(struct ruleset *r, const char *set, const struct set_key *key);
/*
 * Continues the open rule only if the table's lease is still valid or, if `valid` is false, has
 * expired. Overwrites NFT_REG32_14.
 */
void ruleset_match_lease(struct nft *n, bool valid);
/*
 * Makes the ruleset immutable and returns it. If no family was added, frees the ruleset and returns
 * NULL.
 */
struct ruleset *ruleset_finish(struct ruleset *r);

/* ---- applying ---- */

size_t ruleset_family_count(const struct ruleset *r);
/* Reports whether both rulesets exist and differ at most in their members. */
bool ruleset_same_program(const struct ruleset *a, const struct ruleset *b);
/*
 * Appends the messages that turn `from` into `to`, or nothing if they are equal. Returns true if
 * the messages create, replace or delete the table. A new table is inactive until its lease is
 * renewed.
 */
bool ruleset_diff(const struct ruleset *from, const struct ruleset *to, struct buf *out);
/* Appends the messages that renew the lease. */
void ruleset_renew(const struct ruleset *r, struct buf *out);

#endif
