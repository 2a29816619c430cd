/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Detects localPref conflicts. Two advertisements that produce the same route for the same peer on
 * the same node must have the same localPref. Otherwise, the one with the lower precedence is
 * rejected.
 *
 * Equivalent advertisements form a class. Results are cached per pair of classes and reused across
 * pools.
 */
#include <string.h>

#include "lib/config/build.h"
#include "metallb/xalloc.h"

/* A pool's IP families, which determine the aggregation lengths to compare. */
enum families { ONLY_V4, ONLY_V6, BOTH, FAMILIES_COUNT };

enum cached_result { UNKNOWN, NO_CONFLICT, CONFLICT };

#define CLASSES_MAX 2048 /* with more classes, results are not cached */

struct conflict_cache {
	uint8_t *pairs[FAMILIES_COUNT]; /* n x n matrices of cached_result; NULL if too large */
	size_t n;
};

static bool peers_intersect(const struct bgpadv_build *x, const struct bgpadv_build *y)
{
	if (x->peers.n > y->peers.n)
		return peers_intersect(y, x);
	if (x->peers.n == 0)
		return true;
	for (size_t i = 0; i < x->peers.n; i++)
		if (strs_bsearch(&y->peers, x->peers.items[i]))
			return true;
	return false;
}

/*
 * Reports whether two advertisements select a common node. If no Nodes are known, as with local
 * manifests, returns true if either advertisement has no nodeSelectors.
 */
static bool nodes_intersect(const struct build *b, const struct bgpadv_build *x,
			    const struct bgpadv_build *y)
{
	if (b->nodes.n_nodes == 0)
		return x->in->node_selectors.n == 0 || y->in->node_selectors.n == 0;
	return node_sets_intersect(b, x->nodes, y->nodes);
}

static bool same_route(const struct bgpadv_build *x, const struct bgpadv_build *y, enum families f)
{
	bool v4 = x->out->aggregation_length == y->out->aggregation_length;
	bool v6 = x->out->aggregation_length_v6 == y->out->aggregation_length_v6;

	if (f == ONLY_V4)
		return v4;
	return f == ONLY_V6 ? v6 : v4 || v6;
}

static bool conflict(const struct build *b, const struct bgpadv_build *x,
		     const struct bgpadv_build *y, enum families f)
{
	return x->out->attrs.local_pref != y->out->attrs.local_pref &&
	       x->in->service_selectors.n == 0 && y->in->service_selectors.n == 0 &&
	       same_route(x, y, f) && peers_intersect(x, y) && nodes_intersect(b, x, y);
}

static bool conflict_cached(const struct build *b, struct conflict_cache *cache,
			    const struct bgpadv_build *x, const struct bgpadv_build *y,
			    enum families f)
{
	if (x->class == y->class)
		return false;
	if (!cache->pairs[f])
		return conflict(b, x, y, f);
	uint8_t *cached_result = &cache->pairs[f][(x->class - 1) * cache->n + y->class - 1];

	if (*cached_result == UNKNOWN)
		*cached_result = conflict(b, x, y, f) ? CONFLICT : NO_CONFLICT;
	return *cached_result == CONFLICT;
}

/*
 * Stores in `out` the pool's first valid advertisement from each class of equivalent
 * advertisements. Returns the number stored.
 */
static size_t pick_representatives(const struct pool_build *p, uint8_t *seen, size_t n_classes,
				   struct bgpadv_build **out)
{
	size_t n = 0;

	memset(seen, 0, n_classes + 1);
	for (size_t i = 0; i < p->n_bgpadvs; i++)
		if (!p->bgpadvs[i]->rejected && !seen[p->bgpadvs[i]->class]) {
			seen[p->bgpadvs[i]->class] = 1;
			out[n++] = p->bgpadvs[i];
		}
	return n;
}

/*
 * Returns an advertisement in `older` that precedes `adv` and has a conflicting localPref, or NULL.
 * Comparing pointers is enough, because b->advs is in order of precedence.
 */
static const struct bgpadv_build *find_conflict(const struct build *b, struct conflict_cache *cache,
						struct bgpadv_build *const *older, size_t n,
						const struct bgpadv_build *adv, enum families f)
{
	for (size_t i = 0; i < n && older[i] < adv; i++)
		if (!older[i]->rejected && conflict_cached(b, cache, older[i], adv, f))
			return older[i];
	return NULL;
}

static bool had_advertisement(const struct build *b, const struct pool_build *p,
			      const struct bgpadv_build *adv)
{
	const struct config_pool *old = config_find_pool(b->opt->history->cfg, p->out->name);

	for (size_t i = 0; old && i < old->n_bgpadvs; i++)
		if (strcmp(old->bgpadvs[i]->name, adv->out->name) == 0)
			return true;
	return false;
}

static void detach(struct pool_build *p, const struct bgpadv_build *adv)
{
	size_t n = 0;

	for (size_t i = 0; i < p->n_bgpadvs; i++)
		if (p->bgpadvs[i] != adv)
			p->bgpadvs[n++] = p->bgpadvs[i];
	p->n_bgpadvs = n;
}

/* Returns false if the pool has lost an advertisement, and must be checked again. */
static bool check_pool(struct build *b, struct conflict_cache *cache, struct pool_build *p,
		       uint8_t *seen, struct bgpadv_build **representatives)
{
	enum families f = ONLY_V4;

	if (p->has_v6)
		f = p->has_v4 ? BOTH : ONLY_V6;
	size_t n = pick_representatives(p, seen, b->n_classes, representatives);

	if (n < 2 || p->out->rejected)
		return true;
	for (size_t i = 0; i < p->n_bgpadvs; i++) {
		struct bgpadv_build *adv = p->bgpadvs[i];
		const struct bgpadv_build *other =
			adv->rejected ? NULL : find_conflict(b, cache, representatives, n, adv, f);

		if (!other)
			continue;
		/* An edit of the pool has caused the conflict, so it keeps what it had. */
		if (rounds_is_retained(b->rounds, &adv->in->obj)) {
			const struct bgpadv_build *added =
				had_advertisement(b, p, adv) ? other : adv;

			if (had_advertisement(b, p, added))
				continue;
			detach(p, added);
			return false;
		}
		adv->rejected = true;
		build_reject(b, &adv->in->obj, "spec.localPref",
			     "%u conflicts with %u in BGPAdvertisement %s for the same routes of "
			     "IPAddressPool %s",
			     adv->out->attrs.local_pref, other->out->attrs.local_pref,
			     other->out->name, p->out->name);
		/* Pick again: the rejected advertisement may be in `representatives`. */
		n = pick_representatives(p, seen, b->n_classes, representatives);
	}
	return true;
}

void check_local_prefs(struct build *b)
{
	struct conflict_cache cache = {.n = b->n_classes};
	uint8_t *seen = arena_alloc(b->scratch, b->n_classes + 1);
	struct bgpadv_build **representatives =
		arena_calloc(b->scratch, b->n_advs, sizeof(*representatives));

	if (b->n_classes < 2)
		return;
	for (int f = 0; f < FAMILIES_COUNT && cache.n <= CLASSES_MAX; f++)
		cache.pairs[f] = xcalloc(cache.n * cache.n, 1);
	for (size_t i = 0; i < b->n_pools; i++)
		while (!check_pool(b, &cache, &b->pools[i], seen, representatives))
			continue;
	for (int f = 0; f < FAMILIES_COUNT; f++)
		free(cache.pairs[f]);
}
