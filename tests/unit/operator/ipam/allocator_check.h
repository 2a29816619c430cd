/* SPDX-License-Identifier: Apache-2.0 */
/* A consistency check of the allocator's internal state, for unit tests and simulations. */
#ifndef TESTS_UNIT_OPERATOR_IPAM_ALLOCATOR_CHECK_H
#define TESTS_UNIT_OPERATOR_IPAM_ALLOCATOR_CHECK_H

#include <string.h>

#include "operator/ipam/allocator_impl.h"

/* Returns whether an allocated IP is linked to its pool and to current allocations. */
static inline bool address_is_consistent(const struct allocator *a, const struct allocated_ip *addr)
{
	const struct range_entry *range_entry = allocator_find_range(a, &addr->ip);
	struct list *l;

	list_for_each (l, &addr->refs) {
		const struct ip_ref *ref = container_of(l, struct ip_ref, link);

		if (ref->address != addr ||
		    allocator_lookup(a, ref->allocation->key) != ref->allocation)
			return false;
	}
	return range_entry && range_entry->pool == addr->pool && !list_is_empty(&addr->refs);
}

/* Returns whether the allocator's indexes and counters agree with each other. */
static inline bool allocator_is_consistent(const struct allocator *a)
{
	int64_t in_use[FAM_COUNT] = {0}, counted[FAM_COUNT] = {0};

	table_for_each (&a->addresses, e) {
		const struct allocated_ip *addr = e->value;

		if (!address_is_consistent(a, addr))
			return false;
		counted[fam_of(&addr->ip)]++;
	}
	table_for_each (&a->claimed, e) {
		const struct ip *ip = (const void *)e->key;

		counted[fam_of(ip)] +=
			!allocator_owner_of(a, ip) && allocator_usage(a, ip) == USAGE_IN_USE;
	}
	for (size_t i = 0; i < a->n_pools; i++)
		for (unsigned f = 0; f < FAM_COUNT; f++)
			in_use[f] += a->pools[i].in_use[f];
	return memcmp(in_use, counted, sizeof(in_use)) == 0;
}

#endif
