/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The Kubernetes objects that a speaker watches. No I/O.
 */
#ifndef SPEAKER_PLAN_SUBSCRIPTIONS_H
#define SPEAKER_PLAN_SUBSCRIPTIONS_H

#include "metallb/cache.h"
#include "speaker/options/options.h"

struct bgp_router;

/* The strings that the subscriptions refer to. They must outlive the caches. */
struct subscriptions {
	const struct speaker_options *opt;
	char *own_selector; /* selects this node's status objects */
	char *state_name;   /* of this node's ConfigurationState */
};

/* Borrows `opt`. Release `s` with subscriptions_fini(). */
void subscriptions_init(struct subscriptions *s, const struct speaker_options *opt);
void subscriptions_fini(struct subscriptions *s);

/*
 * Reports whether the speaker watches its BGPSessions. `router` is NULL without native BGP. With
 * frr-k8s, the speaker only deletes those that an earlier speaker left.
 */
bool subscriptions_have_bgp_sessions(const struct speaker_options *opt,
				     const struct bgp_router *router);
/* Reports whether the speaker watches the canary's Service. */
bool subscriptions_have_canary(const struct speaker_options *opt);

/* Creates the cache for plan_set_cache(), with the callbacks in `spec`. The caller owns it. */
struct cache *subscriptions_new_cache(const struct subscriptions *s,
				      const struct bgp_router *router, struct cache_spec spec);
/* Likewise creates the cache of the NodePort Services among which canary_find() searches. */
struct cache *subscriptions_new_canary_cache(const struct subscriptions *s, struct cache_spec spec);

#endif
