/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Detects overlapping ranges within and between pools. All ranges are sorted once. Each pool,
 * in order of precedence, is then checked against the pools accepted so far. Accepted ranges are
 * disjoint, so it is enough to check the last one that starts at or before the new range's end. A
 * hierarchical bitmap finds that predecessor.
 */
#include <assert.h>
#include <stdlib.h>

#include "lib/config/build.h"

#define LEVELS 5 /* 64^5 ranges */

struct span {
	struct ip first, last;
	struct pool_build *pool;
	const struct config_range *range;
};

struct accepted_spans {
	uint64_t *level[LEVELS];
};

static void accepted_add(struct accepted_spans *k, size_t i)
{
	for (int l = 0; l < LEVELS; l++, i /= 64)
		k->level[l][i / 64] |= UINT64_C(1) << (i % 64);
}

static size_t highest(uint64_t word)
{
	return 63 - (size_t)__builtin_clzll(word);
}

/*
 * Returns the highest index below i that belongs to an accepted range, or SIZE_MAX if there is
 * none.
 */
static size_t accepted_below(const struct accepted_spans *k, size_t i)
{
	for (int l = 0; l < LEVELS; l++, i /= 64) {
		uint64_t below = i % 64 ? k->level[l][i / 64] << (64 - i % 64) >> (64 - i % 64) : 0;

		if (!below)
			continue;
		i = i / 64 * 64 + highest(below);
		while (l-- > 0)
			i = i * 64 + highest(k->level[l][i]);
		return i;
	}
	return SIZE_MAX;
}

static const struct span *find_overlap(const struct span *spans, size_t n,
				       const struct accepted_spans *accepted,
				       const struct ip_range *r)
{
	size_t i = accepted_below(accepted, ip_upper_bound(spans, n, sizeof(*spans),
							   offsetof(struct span, first), &r->last));

	return i != SIZE_MAX && ip_cmp(&spans[i].last, &r->first) >= 0 ? &spans[i] : NULL;
}

struct overlap_search {
	struct span *spans;
	size_t n;
	size_t *span_index; /* each range's index in `spans`, in pool order */
	struct accepted_spans accepted;
};

static int span_cmp(const void *x, const void *y)
{
	const struct span *a = x, *b = y;

	return ip_cmp(&a->first, &b->first);
}

/* Collects and sorts the ranges of all pools, and allocates the bitmaps. */
static void work_init(struct build *b, struct overlap_search *w)
{
	size_t n = 0, size;

	for (size_t i = 0; i < b->n_pools; i++)
		n += b->pools[i].out->n_ranges;
	w->spans = arena_calloc(b->scratch, n, sizeof(*w->spans));
	w->span_index = arena_calloc(b->scratch, n, sizeof(*w->span_index));
	for (size_t i = 0; i < b->n_pools; i++)
		for (size_t j = 0; j < b->pools[i].out->n_ranges; j++) {
			const struct config_range *r = &b->pools[i].out->ranges[j];

			w->spans[w->n++] =
				(struct span){r->range.first, r->range.last, &b->pools[i], r};
		}
	qsort(w->spans, n, sizeof(*w->spans), span_cmp);
	size = n + 1;
	for (int l = 0; l < LEVELS; l++) {
		size = size / 64 + 1;
		w->accepted.level[l] = arena_calloc(b->scratch, size, sizeof(uint64_t));
	}
}

static void index_spans(struct build *b, struct overlap_search *w)
{
	size_t *start = arena_calloc(b->scratch, b->n_pools, sizeof(*start)), n = 0;

	for (size_t i = 0; i < b->n_pools; i++) {
		start[i] = n;
		n += b->pools[i].out->n_ranges;
	}
	for (size_t i = 0; i < w->n; i++) {
		const struct span *s = &w->spans[i];
		size_t pool = (size_t)(s->pool - b->pools);

		w->span_index[start[pool] + (size_t)(s->range - s->pool->out->ranges)] = i;
	}
}

static bool reject(struct build *b, const struct pool_build *p, size_t i, const struct span *other)
{
	const char *field = arena_printf(b->scratch, "spec.addresses[%zu]", i);

	if (other->pool == p)
		build_reject(b, &p->in->obj, field, "\"%s\" overlaps \"%s\" of this pool",
			     p->out->ranges[i].text, other->range->text);
	else
		build_reject(b, &p->in->obj, field, "\"%s\" overlaps \"%s\" of IPAddressPool %s",
			     p->out->ranges[i].text, other->range->text, other->pool->out->name);
	build_set_effect(b, EFFECT_OVERLAP);
	p->out->rejected = true;
	return false;
}

/* Checks a pool's ranges against the accepted pools, then against each other. */
static bool check_pool(struct build *b, const struct overlap_search *w, const struct pool_build *p,
		       const size_t *span_index)
{
	size_t n = p->out->n_ranges;

	assert(w->spans && n > 0);
	for (size_t i = 0; i < n; i++) {
		const struct span *other =
			find_overlap(w->spans, w->n, &w->accepted, &p->out->ranges[i].range);

		if (other)
			return reject(b, p, i, other);
	}
	struct span *own = arena_calloc(b->scratch, n, sizeof(*own));

	for (size_t i = 0; i < n; i++)
		own[i] = w->spans[span_index[i]];
	qsort(own, n, sizeof(*own), span_cmp);
	for (size_t i = 1; i < n; i++)
		if (ip_cmp(&own[i - 1].last, &own[i].first) >= 0)
			return reject(b, p, (size_t)(own[i].range - p->out->ranges), &own[i - 1]);
	return true;
}

/*
 * Returns the names of the pools on either side of an overlap. Includes those of earlier rounds,
 * because an operator without the previous versions allocates from the stored ones.
 */
static struct strs overlapping_names(struct build *b, const struct overlap_search *w)
{
	struct table *set = &b->rounds->overlapping;
	const struct span *furthest = w->spans;

	for (size_t i = 1; i < w->n; i++) {
		const struct span *s = &w->spans[i];

		if (ip_cmp(&s->first, &furthest->last) <= 0) {
			table_set(set, s->pool->out->name, set);
			table_set(set, furthest->pool->out->name, set);
		}
		if (ip_cmp(&s->last, &furthest->last) > 0)
			furthest = s;
	}
	const char **names = arena_calloc(b->scratch, table_count(set), sizeof(*names));
	size_t n = 0;

	table_for_each (set, e)
		names[n++] = e->key;
	struct strs sorted = strs_sorted(b->scratch, &(struct strs){names, n});

	return strs_copy(b->arena, &sorted);
}

void check_overlaps(struct build *b)
{
	struct overlap_search w = {0};
	size_t start = 0;

	work_init(b, &w);
	index_spans(b, &w);
	for (size_t i = 0; i < b->n_pools; i++) {
		size_t n_ranges = b->pools[i].out->n_ranges;

		if (check_pool(b, &w, &b->pools[i], &w.span_index[start]))
			for (size_t j = 0; j < n_ranges; j++)
				accepted_add(&w.accepted, w.span_index[start + j]);
		start += n_ranges;
	}
	b->cfg->overlapping_pools = overlapping_names(b, &w);
}
