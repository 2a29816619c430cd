/*
 * Joins large numbers of IPv6 multicast groups. Each membership makes the kernel send the MLD
 * reports that switches with MLD snooping require.
 */
#ifndef METALLB_LAYER2_MEMBERSHIPS_H
#define METALLB_LAYER2_MEMBERSHIPS_H

#include <stdbool.h>

#include "metallb/ip.h"

struct memberships;

struct memberships *memberships_new(void);
/* Leaves all groups and returns NULL. */
struct memberships *memberships_free(struct memberships *m);
/* Joins a group on an interface, unless it is already joined. Returns 0 or -errno. */
int memberships_join(struct memberships *m, unsigned ifindex, const struct ip *group);
void memberships_leave(struct memberships *m, unsigned ifindex, const struct ip *group);

#endif
