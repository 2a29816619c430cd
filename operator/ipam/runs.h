/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A set of IPs stored as sorted runs of consecutive addresses. A full /8 is a single run, and
 * finding the lowest IP outside the set takes O(log runs). No I/O.
 */
#ifndef OPERATOR_RUNS_H
#define OPERATOR_RUNS_H

#include <stddef.h>
#include <stdint.h>

#include "metallb/ip.h"

struct run;

/* A zeroed struct is an empty set. */
struct runs {
	struct run *root;
	size_t count; /* number of runs */
	uint64_t rng_state;
};

void runs_fini(struct runs *r);
/* Adds a range, which may overlap the set. */
void runs_add(struct runs *r, const struct ip_range *range);
/* Removes an IP if it is in the set. */
void runs_del(struct runs *r, const struct ip *ip);
/* Removes the run that starts at `first`, which must exist. */
void runs_del_run(struct runs *r, const struct ip *first);
/* Finds the run that contains ip. Returns false if ip is not in the set. */
bool runs_find(const struct runs *r, const struct ip *ip, struct ip_range *out);

#endif
