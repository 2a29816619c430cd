/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Determines which labels of other Nodes the speaker needs: the load balancer exclusion label and
 * the keys in L2Advertisement node selectors. BGPPeers and BGPAdvertisements need only this node's
 * labels. Skipping the other labels matters because Nodes dominate watch traffic in large clusters.
 * No I/O.
 */
#ifndef SPEAKER_PLAN_STATE_LABEL_KEYS_H
#define SPEAKER_PLAN_STATE_LABEL_KEYS_H

#include "metallb/cache.h"

/*
 * Half of the cache's limit, because both the old and the new label keys are watched during a
 * change.
 */
#define LABEL_KEYS_MAX (CACHE_LABELS_MAX / 2)

struct label_keys {
	struct arena *arena;
	struct strs keys; /* sorted; a single "" means all labels */
};

/* Initializes the set of keys with only the load balancer exclusion label. */
void label_keys_init(struct label_keys *l);
void label_keys_fini(struct label_keys *l);
/*
 * Collects the label keys from the node selectors of the cached L2Advertisements, and of their
 * previous versions in `history`. Returns whether the set of keys changed.
 */
bool label_keys_update(struct label_keys *l, const struct cache *cache,
		       const struct config_history *history);
/* Reports whether the cache has the Node labels for all keys. */
bool label_keys_are_cached(const struct label_keys *l, const struct cache *cache);

#endif
