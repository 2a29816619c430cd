/*
 * Determines which labels of other Nodes the speaker needs: the load balancer exclusion label and
 * the keys in L2Advertisement node selectors. BGPPeers and BGPAdvertisements need only this node's
 * labels. Skipping the rest matters because Nodes dominate watch traffic in large clusters. No I/O.
 */
#ifndef SPEAKER_PLAN_LABEL_KEYS_H
#define SPEAKER_PLAN_LABEL_KEYS_H

#include "metallb/cache.h"

#define LABEL_KEYS_MAX (CACHE_LABELS_MAX / 2) /* Old and new keys are watched concurrently. */

struct label_keys {
	struct arena *arena;
	struct strs keys; /* sorted; a single "" means all labels */
};

void label_keys_init(struct label_keys *l);
void label_keys_fini(struct label_keys *l);
/* Collects the keys from the cached L2Advertisements. Returns whether they changed. */
bool label_keys_update(struct label_keys *l, const struct cache *w);
/* Reports whether the cache has the Node labels for all keys. */
bool label_keys_are_cached(const struct label_keys *l, const struct cache *w);

#endif
