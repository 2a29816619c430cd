/*
 * Derives this node's own faults from its connectivity and from the age of its API cache. Both
 * compare this node with its peers: a condition that all nodes share is not a fault. No I/O.
 */
#ifndef SPEAKER_HEALTH_LOCAL_H
#define SPEAKER_HEALTH_LOCAL_H

#include "speaker/health/health.h"

/* The state of this node's API cache. Initialize with zeros. */
struct local_health {
	struct cache_lag {
		/* a resourceVersion that a peer has received and this node has not; 0 if none */
		uint64_t target;
		usec_t since, confirmed;
	} lag[CACHE_KINDS];
};

/*
 * Compares the version of this node's API cache with the version that a peer has just reported, and
 * records whether this node is behind.
 */
void local_compare_cache(struct local_health *l, const struct cache_version own[CACHE_KINDS],
			 const struct cache_version peer[CACHE_KINDS], usec_t now);
/*
 * Returns how long this node's API cache has lagged behind a peer's, or 0 if the cache is current.
 */
usec_t local_cache_lag(const struct local_health *l, usec_t now);

/*
 * Returns this node's enum node_fault bits for network isolation and a stale API cache.
 */
unsigned local_faults(const struct local_health *l, const struct health *h, usec_t now);

#endif
