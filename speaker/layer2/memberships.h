/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Joins large numbers of IPv6 multicast groups. Each membership makes the kernel send the MLD
 * reports that switches with MLD snooping require.
 */
#ifndef METALLB_LAYER2_MEMBERSHIPS_H
#define METALLB_LAYER2_MEMBERSHIPS_H

#include "metallb/ip.h"

struct memberships;

struct memberships *memberships_new(void);
/* Leaves all groups and returns NULL. */
struct memberships *memberships_free(struct memberships *m);
/* Joins a group on an interface. Returns 0, or -errno if the join failed and is now pending. */
int memberships_join(struct memberships *m, unsigned ifindex, const struct ip *group);
/* Retries the pending joins. Returns how many are still pending. */
size_t memberships_retry(struct memberships *m);
/* Leaves a group, or cancels its pending join. */
void memberships_leave(struct memberships *m, unsigned ifindex, const struct ip *group);

#endif
