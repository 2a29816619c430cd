/*
 * Derives this node's own faults from kube-proxy's health endpoint and from the age of its API
 * cache. Both checks compare this node with its peers: a condition that all nodes share is not a
 * fault. No I/O.
 */
#ifndef SPEAKER_HEALTH_LOCAL_H
#define SPEAKER_HEALTH_LOCAL_H

#include "speaker/health/health.h"

enum kube_proxy_state {
	/* The health check failed, or kube-proxy has not written any rules yet. */
	KUBE_PROXY_UNHEALTHY,
	KUBE_PROXY_PENDING, /* The first check has not finished. */
	KUBE_PROXY_HEALTHY,
};

/* The state of this node's kube-proxy and API cache. Initialize with zeros. */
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

/* Records the result of a kube-proxy health check. */
void local_set_kube_proxy(struct local_health *l, enum kube_proxy_state state, usec_t now);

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
 * Returns this node's enum node_fault bits for kube-proxy, network isolation and a stale API cache.
 */
unsigned local_faults(const struct local_health *l, const struct health *h, usec_t now);

#endif
