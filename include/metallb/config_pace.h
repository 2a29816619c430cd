/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Limits the rate of configuration rebuilds, so that a burst of changes costs linear time. A
 * rebuild takes time in proportion to the number of configuration resources, so the interval
 * between rebuilds grows in the same proportion. The limit is a token bucket, which never delays
 * single edits. No I/O.
 */
#ifndef METALLB_CONFIG_PACE_H
#define METALLB_CONFIG_PACE_H

#include <sys/param.h>

#include "metallb/cache.h"

#define CONFIG_PACE_BURST      4   /* rebuilds in a row without a delay */
#define CONFIG_PACE_PER_OBJECT 500 /* microseconds of the interval */

/* Initialize with zeros. */
struct config_pace {
	usec_t full_at; /* when the bucket is full again */
	usec_t due;     /* the earliest time of the next rebuild */
};

/* Accounts for a rebuild from the cache's objects, and updates `due`. */
static inline void config_pace_rebuilt(struct config_pace *pace, const struct cache *cache,
				       usec_t now)
{
	usec_t interval = 0;

	for (enum api_kind kind = 0; kind < CONFIG_KIND_COUNT; kind++)
		interval +=
			CONFIG_PACE_PER_OBJECT * (usec_t)kube_store_count(cache_store(cache, kind));
	usec_t credit = (CONFIG_PACE_BURST - 1) * interval;

	/* Rebuilds that could not wait do not lengthen the delay of others. */
	pace->full_at = MIN(MAX(pace->full_at, now), now + credit) + interval;
	pace->due = pace->full_at > now + credit ? pace->full_at - credit : now;
}

#endif
