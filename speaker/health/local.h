/*
 * Derives this node's own faults from kube-proxy's health endpoint and from the age of its API
 * cache. Both are relative: a condition that all nodes share is not a fault. No I/O.
 */
#ifndef SPEAKER_HEALTH_LOCAL_H
#define SPEAKER_HEALTH_LOCAL_H

#include "speaker/health/health.h"

enum kube_proxy_state {
	KUBE_PROXY_UNHEALTHY, /* no endpoint, an error, or no rules written yet */
	KUBE_PROXY_PENDING,   /* The first check has not finished. */
	KUBE_PROXY_HEALTHY,
};

/* Initialize with zeros. */
struct local_health {
	enum kube_proxy_state proxy;
	bool proxy_was_healthy;
	usec_t proxy_since;
	struct cache_lag {
		/* a resourceVersion that a peer has received and this node has not; 0 if none */
		uint64_t target;
		usec_t since, confirmed;
	} lag[CACHE_KINDS];
};

/*
 * Reports whether kube-proxy's /metrics response shows that it has not written any rules yet.
 * Returns false for text that does not come from kube-proxy.
 */
bool kube_proxy_awaits_sync(const char *metrics);
void local_set_kube_proxy(struct local_health *l, enum kube_proxy_state state, usec_t now);

/* Compares this node's cache with the one that a peer has just reported. */
void local_compare_cache(struct local_health *l, const struct cache_version own[CACHE_KINDS],
			 const struct cache_version peer[CACHE_KINDS], usec_t now);
/* Returns how long this node has been missing a change that a peer has, or 0. */
usec_t local_cache_lag(const struct local_health *l, usec_t now);

/* Returns the current enum node_fault bits, except those that concern links. */
unsigned local_faults(const struct local_health *l, const struct health *h, usec_t now);

#endif
