/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Private to nft_listing.c: the state of a listing, and the text of netlink attributes and
 * constants.
 */
#ifndef TESTS_UNIT_SPEAKER_DATAPLANE_NFT_VALUES_H
#define TESTS_UNIT_SPEAKER_DATAPLANE_NFT_VALUES_H

#include <arpa/inet.h>
#include <assert.h>
#include <libmnl/libmnl.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "metallb/arena.h"
#include "metallb/buf.h"
#include "metallb/table.h"
#include "metallb/xalloc.h"

#define ATTRS_MAX 32
#define WORDS     20 /* the verdict register and the data registers, in units of four bytes */

struct attrs {
	const struct nlattr *of[ATTRS_MAX];
};

struct set {
	uint32_t key_type, key_len, data_type, data_len;
};

/* What a register holds. */
struct value {
	const char *text; /* NULL: nothing starts at this register */
	uint32_t len;
	bool host_order; /* a 32-bit integer in host byte order */
};

struct listing {
	struct buf *out;
	struct arena *arena;
	struct table sets;     /* by family and name */
	const char *heading;   /* the last one */
	const char *table;     /* of the current message, with its family */
	const char *separator; /* precedes the next statement */
	struct value registers[WORDS];
};

__attribute__((format(printf, 2, 3))) static inline const char *format(struct listing *l,
								       const char *f, ...)
{
	char text[512];
	va_list args;

	va_start(args, f);
	vsnprintf(text, sizeof(text), f, args);
	va_end(args);
	return arena_strdup(l->arena, text);
}

static inline size_t align(size_t len)
{
	return (len + 3) / 4 * 4;
}

/* ---- attributes ---- */

static inline int on_attr(const struct nlattr *a, void *user)
{
	struct attrs *attrs = user;

	assert(mnl_attr_get_type(a) < ATTRS_MAX);
	attrs->of[mnl_attr_get_type(a)] = a;
	return MNL_CB_OK;
}

static inline struct attrs nested(const struct nlattr *a)
{
	struct attrs attrs = {0};

	if (a)
		mnl_attr_parse_nested(a, on_attr, &attrs);
	return attrs;
}

/* Returns a big-endian integer of any size, or 0 if the attribute is absent. */
static inline uint32_t number(const struct nlattr *a)
{
	uint32_t n = 0;

	for (size_t i = 0; a && i < mnl_attr_get_payload_len(a); i++)
		n = n << 8 | ((const uint8_t *)mnl_attr_get_payload(a))[i];
	return n;
}

/* Some versions of libnftnl omit the terminator of a string. */
static inline const char *string(struct listing *l, const struct nlattr *a)
{
	return a ? format(l, "%.*s", mnl_attr_get_payload_len(a), mnl_attr_get_str(a)) : "";
}

/* Returns " LABEL N", or "" if the attribute is absent. */
static inline const char *option(struct listing *l, const char *label, const struct nlattr *a)
{
	return a ? format(l, " %s %u", label, number(a)) : "";
}

#define NAME(l, names, n) ((n) < ARRAY_SIZE(names) && names[n] ? names[n] : format(l, "%u", n))

/* ---- constants ---- */

static inline const char *constant(struct listing *l, const uint8_t *p, size_t len, bool host_order)
{
	const char *text = "0x";
	uint32_t n;

	if (host_order && len == sizeof(n)) {
		memcpy(&n, p, sizeof(n));
		return format(l, "%#x", n);
	}
	for (size_t i = 0; i < len; i++)
		text = format(l, "%s%02x", text, p[i]);
	return text;
}

/* The data types of nft(8). An integer can have any length. */
static const struct {
	const char *name;
	size_t len;
} types[64] = {
	[2] = {"nf_proto", 1},      [4] = {"integer", 0},    [7] = {"ipv4_addr", 4},
	[8] = {"ipv6_addr", 16},    [9] = {"ether_addr", 6}, [12] = {"inet_proto", 1},
	[13] = {"inet_service", 2}, [19] = {"mark", 4},      [41] = {"ifname", 16},
};

static inline const char *type_name(struct listing *l, uint32_t type)
{
	const char *last = types[type % 64].name ? types[type % 64].name : "?";

	return type < 64 ? last : format(l, "%s . %s", type_name(l, type / 64), last);
}

static inline const char *scalar(struct listing *l, uint32_t type, const uint8_t *p, size_t len)
{
	char text[INET6_ADDRSTRLEN];

	if (type == 7 || type == 8)
		return format(l, "%s",
			      inet_ntop(type == 7 ? AF_INET : AF_INET6, p, text, sizeof(text)));
	if (len <= 2)
		return format(l, "%d", len == 1 ? p[0] : p[0] << 8 | p[1]);
	return constant(l, p, len, true);
}

/* Formats a set element's key or data. The fields of a concatenation are padded to four bytes. */
static inline const char *typed(struct listing *l, uint32_t type, const uint8_t *p, size_t len)
{
	size_t field = types[type % 64].len, padded = align(field);

	if (type < 64)
		return field && field != len ? "?" : scalar(l, type, p, len);
	if (padded == 0 || padded >= len)
		return "?";
	return format(l, "%s . %s", typed(l, type / 64, p, len - padded),
		      scalar(l, type % 64, p + len - padded, field));
}

static inline const char *verdict(struct listing *l, const struct nlattr *a)
{
	static const char *const names[] = {"accept", "drop",  "continue", "break",
					    "jump ",  "goto ", "return"};
	struct attrs v = nested(a);
	uint32_t index = NF_ACCEPT - number(v.of[NFTA_VERDICT_CODE]);

	return format(l, "%s%s", NAME(l, names, index), string(l, v.of[NFTA_VERDICT_CHAIN]));
}

/* Formats a struct of NFTA_DATA_* attributes. */
static inline const char *data(struct listing *l, const struct nlattr *a, uint32_t type)
{
	struct attrs d = nested(a);
	const struct nlattr *value = d.of[NFTA_DATA_VALUE];

	if (!value)
		return verdict(l, d.of[NFTA_DATA_VERDICT]);
	return typed(l, type, mnl_attr_get_payload(value), mnl_attr_get_payload_len(value));
}

#endif
