/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tracks the used, excluded and free IPs of one pool. Memory use grows with the number of IPs in
 * use, not with the pool size. Allocation policy is in allocator.h. No I/O.
 */
#ifndef OPERATOR_POOL_H
#define OPERATOR_POOL_H

#include "metallb/config.h"
#include "operator/ipam/network.h"
#include "operator/ipam/runs.h"

/* Index into per-family arrays. */
enum { FAM_V4, FAM_V6, FAM_COUNT };

/* Returns the IP's index into per-family arrays. */
static inline unsigned fam_of(const struct ip *ip)
{
	return ip->family == IP_V4 ? FAM_V4 : FAM_V6;
}

static inline const char *fam_name(unsigned fam)
{
	return fam == FAM_V4 ? "IPv4" : "IPv6";
}

struct pool {
	const struct config_pool *cfg;
	const struct network_ips *skipped;
	struct runs used;       /* IPs in use, plus adjacent excluded IPs */
	struct ip_range *avoid; /* sorted, merged */
	size_t n_avoid;
	size_t first_free_range[FAM_COUNT]; /* index of the first range that may have a free IP */
	int64_t capacity[FAM_COUNT];        /* INT64_MAX means 2^62 or more */
	int64_t in_use[FAM_COUNT];          /* IPs in use; a shared IP counts once */
	bool has_family[FAM_COUNT];         /* The pool has a range of this family. */
};

/* Initializes an unused pool that excludes the sorted list `skipped`. Borrows both arguments. */
void pool_init(struct pool *p, const struct config_pool *cfg, const struct network_ips *skipped);
void pool_fini(struct pool *p);
/* Marks a free IP as in use. */
void pool_mark_used(struct pool *p, const struct ip *ip);
/* Marks a used IP as free. `range` is the index of the range that contains it. */
void pool_release(struct pool *p, const struct ip *ip, size_t range);
/* Reports whether avoidBuggyIPs excludes ip. */
bool pool_is_buggy(const struct pool *p, const struct ip *ip);
/* Reports whether spec.avoidAddresses excludes ip. */
bool pool_is_avoided(const struct pool *p, const struct ip *ip);
/* Finds the lowest free IP in the range with this index. Returns false if there is none. */
bool pool_lowest_in_range(const struct pool *p, size_t range, struct ip *out);
/* Finds the first free IP of a family in spec.addresses order. Returns false if there is none. */
bool pool_lowest(struct pool *p, unsigned fam, struct ip *out);
/* Returns the capacity minus the IPs in use, and at least 0. */
int64_t pool_available(const struct pool *p, unsigned fam);

#endif
