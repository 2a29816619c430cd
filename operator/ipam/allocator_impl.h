/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Data structures and helpers shared by the allocator's source files.
 */
#ifndef OPERATOR_ALLOCATOR_IMPL_H
#define OPERATOR_ALLOCATOR_IMPL_H

#include "metallb/list.h"
#include "metallb/table.h"
#include "operator/ipam/ip_history.h"

/* Links an allocation to one of its IPs. */
struct ip_ref {
	struct list link; /* in address.refs */
	struct allocation *allocation;
	struct allocated_ip *address;
};

/* An allocated IP. All Services that share it have the same sharing key and backend key. */
struct allocated_ip {
	struct ip ip;
	struct pool *pool;
	struct list refs;
};

/* The allocation of one Service. */
struct allocation {
	char *key, *sharing_key, *backend_key;
	uint32_t *ports; /* protocol << 16 | port, ascending */
	size_t n_ports;
	bool local;
	usec_t since;
	uint64_t sharing_hash; /* see struct alloc_info */
	struct ip_ref refs[ALLOC_IPS_MAX];
	size_t n;
};

/* The IPs allocated under one sharing key, in ascending order. */
struct sharing_group {
	struct ip *items;
	size_t n, cap;
};

/* An entry in the sorted index of all pools' ranges, which do not overlap. */
struct range_entry {
	struct ip_range range;
	struct pool *pool;
	size_t index;
};

struct pool_list {
	struct pool **items;
	size_t n, cap;
};

struct allocator {
	struct pool *pools;     /* sorted by name; without the IPs in `unusable` */
	struct pool *unclaimed; /* like `pools`, without `network` and Services' previous IPs */
	size_t n_pools;
	struct range_entry *range_index;
	size_t n_ranges;
	struct pool_list generic;  /* autoAssign, no serviceAllocation; by name */
	struct pool_list selector; /* autoAssign, serviceAllocation without namespaces */
	struct table by_ns;        /* namespace -> pool_list of autoAssign pools that list it */
	struct table ns_lists;     /* owns the values of `by_ns`, which namespaces can share */
	struct network_ips network;
	struct network_ips unusable; /* the part of `network` in pools that is no normal choice */
	struct table allocations;    /* key -> allocation */
	struct table addresses;      /* bytes of struct ip -> address */
	struct table sharing_groups; /* sharing key -> sharing_group */
	struct table claims[CLAIM_KIND_COUNT]; /* key -> ip_claim_set */
	struct table claimed;                  /* bytes of struct ip -> claimed_ip */
};

/* Returns whether the Service already has the IPs of an assignment from this source. */
static inline bool alloc_is_from_status(enum alloc_source source)
{
	return source == ALLOC_ADOPTED || source == ALLOC_CURRENT;
}

/* Returns whether the Service `key` is in the namespace of svc. */
bool alloc_same_namespace(const struct alloc_service *svc, const char *key);
/* Returns the pool range that contains ip, or NULL. */
const struct range_entry *allocator_find_range(const struct allocator *a, const struct ip *ip);
/* Returns the allocation of a Service, or NULL. */
struct allocation *allocator_lookup(const struct allocator *a, const char *key);
/* Reports whether the pool's serviceAllocation allows svc. */
bool allocator_pool_selects(const struct pool *p, const struct alloc_service *svc);
/*
 * Creates an allocation record for svc that has no IPs yet. Free the record with allocation_free().
 */
struct allocation *allocation_new(const struct alloc_service *svc);
void allocation_free(struct allocation *b);
/* Returns false, with the reason in err, if svc cannot share ip with the Service `o`. */
bool allocator_check_pair(const struct allocator *a, const struct alloc_service *svc,
			  const struct allocation *o, const struct ip *ip, enum alloc_source source,
			  struct err *err);
/* Returns false, with the reason in err, if an allocation or claim keeps svc from using ip. */
bool allocator_check_sharing(const struct allocator *a, const struct alloc_service *svc,
			     const struct ip *ip, enum alloc_source source, struct err *err);
/*
 * Appends the pool's IPs of one family that are free, but are in a->unusable. They are in the order
 * of spec.addresses.
 */
void allocator_list_unusable(const struct allocator *a, const struct pool *p, unsigned fam,
			     struct network_ips *out);
/* Frees the pools and their indexes, but not the allocations. */
void allocator_free_pools(struct allocator *a);

/* ---- claims.c ---- */

enum ip_usage { USAGE_FREE, USAGE_LAST_RESORT, USAGE_IN_USE };

/*
 * Returns the availability of ip. USAGE_LAST_RESORT means that ip is free but is in a Service's
 * allocation history, so other IPs are allocated first.
 */
enum ip_usage allocator_usage(const struct allocator *a, const struct ip *ip);
/*
 * Updates the usage of the pool that contains ip after an allocation or claim changed. `before` is
 * allocator_usage() from before the change. ip must be in a pool.
 */
void allocator_usage_changed(struct allocator *a, const struct ip *ip, enum ip_usage before);
/* Enters all allocations and claims into freshly initialized pools. */
void allocator_rebuild_usage(struct allocator *a);
/* Returns false, with the claimant in err, if a claim keeps svc from getting ip. */
bool allocator_check_claims(const struct allocator *a, const struct alloc_service *svc,
			    const struct ip *ip, enum alloc_source source, struct err *err);
/* Appends the Service whose spec.externalIPs block the most IPs of a pool. False if none does. */
bool allocator_explain_claims(const struct allocator *a, const struct pool *p,
			      const struct alloc_service *svc, unsigned fam, struct buf *out);
/* Frees all claims. Call allocator_free_pools() first. */
void allocator_free_claims(struct allocator *a);

#endif
