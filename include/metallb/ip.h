/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Parsing, formatting and arithmetic for IPv4 and IPv6 addresses, prefixes and ranges. No I/O.
 *
 * The text form follows Go's net package, because MetalLB hashes and compares that text. An
 * IPv4-mapped IPv6 address is treated as IPv4. IPv6 is printed in lowercase without a dotted quad,
 * and the first longest run of two or more zero groups becomes "::". The parser rejects zones,
 * non-ASCII digits and leading zeros in IPv4 octets.
 */
#ifndef METALLB_IP_H
#define METALLB_IP_H

#include <stddef.h>
#include <stdint.h>

#define IP_STR_MAX     46 /* bytes, including the terminating NUL */
#define PREFIX_STR_MAX 50
#define IP_BITS(fam)   ((fam) == IP_V4 ? 32u : 128u)

enum ip_family { IP_NONE = 0, IP_V4 = 4, IP_V6 = 6 };

/* Returns the index into an array with one element for IPv4 and one for IPv6. */
static inline size_t ip_family_index(enum ip_family family)
{
	return family == IP_V6 ? 1 : 0;
}

/* Network byte order; IPv4 uses b[0..3], the rest is zero (so memcmp of whole structs works). */
struct ip {
	uint8_t family; /* enum ip_family */
	uint8_t b[16];
};

struct prefix {
	struct ip ip; /* host bits are zero */
	uint8_t len;
};

/* An inclusive range within one address family; first <= last. */
struct ip_range {
	struct ip first, last;
};

/* Parses an IPv4 or IPv6 address. Returns false if the text is invalid. */
bool ip_parse(const char *s, struct ip *ip);
/* Like ip_parse(), for the `len` bytes at `s`. */
bool ip_parse_n(const char *s, size_t len, struct ip *ip);
char *ip_format(const struct ip *ip, char buf[IP_STR_MAX]); /* returns buf; "" for IP_NONE */
/* Builds an IPv4 address from four bytes in network byte order. */
struct ip ip_from_v4(const void *four_bytes);
struct ip ip_from_v6(const void *sixteen_bytes); /* a mapped address becomes IPv4 */
/* Orders by family (IPv4 first), then numerically. Returns -1, 0 or 1. */
int ip_cmp(const struct ip *a, const struct ip *b);
static inline bool ip_eq(const struct ip *a, const struct ip *b)
{
	return ip_cmp(a, b) == 0;
}
/* The qsort() and bsearch() comparator for an array of struct ip. */
int ip_item_cmp(const void *a, const void *b);
/*
 * Returns the index of the first element whose key is >= ip, or n, in O(log n). The n elements of
 * `size` bytes must be sorted by their key, a struct ip at `offset`.
 */
size_t ip_lower_bound(const void *items, size_t n, size_t size, size_t offset, const struct ip *ip);
/* The same for the first element whose key is > ip. */
size_t ip_upper_bound(const void *items, size_t n, size_t size, size_t offset, const struct ip *ip);

bool ip_is_link_local(const struct ip *ip); /* 169.254/16, fe80::/10 */
bool ip_is_multicast(const struct ip *ip);
bool ip_is_unspecified(const struct ip *ip);
/* Returns false for IP_NONE and unspecified, loopback, link-local, multicast or broadcast IPs. */
bool ip_is_global_unicast(const struct ip *ip);
/* Computes ip + n. Returns false on overflow. */
bool ip_add(const struct ip *ip, uint64_t n, struct ip *out);
/* Computes ip - n. Returns false on underflow. */
bool ip_sub(const struct ip *ip, uint64_t n, struct ip *out);
/* Returns b - a, saturating at UINT64_MAX. Requires a <= b and the same family. */
uint64_t ip_distance(const struct ip *a, const struct ip *b);

/* Parses CIDR notation and clears the host bits. Returns false if invalid. */
bool prefix_parse(const char *s, struct prefix *p);
/* Like prefix_parse(), for the `len` bytes at `s`. */
bool prefix_parse_n(const char *s, size_t len, struct prefix *p);
/* Formats the prefix in CIDR notation. Returns buf. */
char *prefix_format(const struct prefix *p, char buf[PREFIX_STR_MAX]);
/* Returns the prefix of `len` bits that contains `ip`. */
struct prefix prefix_of(const struct ip *ip, unsigned len);
bool prefix_contains(const struct prefix *p, const struct ip *ip);
bool prefix_overlaps(const struct prefix *a, const struct prefix *b);
/* Compares two prefixes by address, then by prefix length. */
int prefix_cmp(const struct prefix *a, const struct prefix *b);
/* Returns the highest address in the prefix. */
struct ip prefix_last(const struct prefix *p);
/* Returns the length of the largest CIDR prefix that lies within the range. */
unsigned range_min_prefix_len(const struct ip_range *range);
bool ranges_overlap(const struct ip_range *a, const struct ip_range *b);

#endif
