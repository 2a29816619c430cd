/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/plan/state/label_keys.h"

#include <stdlib.h>

#include "metallb/announce.h"
#include "metallb/labels.h"
#include "metallb/xalloc.h"

static const char *const all_keys[] = {""};
static const char *const initial_keys[] = {ANNOUNCE_EXCLUDE_LABEL};

struct key_set {
	const char *items[LABEL_KEYS_MAX + 1];
	size_t n;
};

static void add(struct key_set *set, const char *key)
{
	struct err err;

	/* Skip invalid keys, which configuration validation rejects. */
	if (set->n <= LABEL_KEYS_MAX && !strs_contains(&(struct strs){set->items, set->n}, key) &&
	    label_check_key(key, &err))
		set->items[set->n++] = key;
}

static void add_selector(struct key_set *set, const struct selector *s)
{
	for (size_t i = 0; i < s->match_labels.n; i++)
		add(set, s->match_labels.items[i].key);
	for (size_t i = 0; i < s->n_exprs; i++)
		add(set, s->exprs[i].key);
}

static void add_advertisement(struct key_set *set, const struct l2advertisement *adv)
{
	for (size_t i = 0; i < adv->node_selectors.n; i++)
		add_selector(set, &adv->node_selectors.items[i]);
	for (size_t i = 0; i < adv->n_preferred; i++)
		add_selector(set, &adv->preferred[i].preference);
}

bool label_keys_update(struct label_keys *l, const struct cache *cache,
		       const struct config_history *history)
{
	const struct kube_store *store = cache_store(cache, API_L2ADVERTISEMENT);
	const struct config_versions *applied = &history->applied[API_L2ADVERTISEMENT];
	const struct l2advertisement *adv;
	struct key_set set = {{ANNOUNCE_EXCLUDE_LABEL}, 1};
	struct strs keys;

	for (size_t pos = 0; (adv = kube_store_next(store, &pos, NULL));)
		add_advertisement(&set, adv);
	for (size_t i = 0; i < applied->n; i++)
		add_advertisement(&set, (const void *)applied->items[i]);
	qsort(set.items, set.n, sizeof(*set.items), strs_item_cmp);
	keys = set.n > LABEL_KEYS_MAX ? (struct strs){all_keys, 1}
				      : (struct strs){set.items, set.n};
	if (strs_equal(&keys, &l->keys))
		return false;

	arena_free(l->arena);
	l->arena = arena_new();
	l->keys = strs_copy(l->arena, &keys);
	return true;
}

bool label_keys_are_cached(const struct label_keys *l, const struct cache *cache)
{
	for (size_t i = 0; i < l->keys.n; i++)
		if (!cache_has_labels(cache, l->keys.items[i]))
			return false;
	return true;
}

void label_keys_init(struct label_keys *l)
{
	*l = (struct label_keys){NULL, {initial_keys, ARRAY_SIZE(initial_keys)}};
}

void label_keys_fini(struct label_keys *l)
{
	arena_free(l->arena);
}
