/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Pool selection helpers of the allocator.
 */
#ifndef OPERATOR_CHOOSE_H
#define OPERATOR_CHOOSE_H

#include "operator/ipam/allocator_impl.h"

/* Sorts pools in allocation order: by priority, then by name. */
void pool_list_sort(struct pool_list *l);
/* Finds the IP of a family that svc would get from the pool. Returns false if there is none. */
bool allocator_next_available(const struct allocator *a, struct pool *p,
			      const struct alloc_service *svc, unsigned fam, struct ip *out);

#endif
