/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Validates IPAddressPools, resolves serviceAllocation, and matches advertisements to pools.
 */
#include <stdlib.h>
#include <string.h>

#include "lib/config/build.h"
#include "metallb/buf.h"
#include "metallb/xalloc.h"

/* Returns the named namespaces and those in the bitmap, sorted and deduplicated. */
static struct strs list_namespaces(struct build *b, const struct strs *named, const uint64_t *bits)
{
	_cleanup_free_ const char **names =
		xcalloc(named->n + b->objs->n_namespaces + 1, sizeof(*names));
	size_t n = 0;

	for (; n < named->n; n++)
		names[n] = named->items[n];
	for (size_t i = 0; i < b->namespace_labels.n_words; i++)
		for (uint64_t word = bits[i]; word; word &= word - 1)
			names[n++] = b->objs->namespaces[i * 64 + (size_t)__builtin_ctzll(word)]
					     ->obj.meta.name;
	struct strs sorted = strs_sorted(b->scratch, &(struct strs){names, n});

	return strs_copy(b->arena, &sorted);
}

/* Returns the pool's namespaces. Pools that name and select the same namespaces share one list. */
static struct strs resolve_namespaces(struct build *b, const struct ipaddresspool *p)
{
	_cleanup_free_ uint64_t *bits = xcalloc(b->namespace_labels.n_words, sizeof(*bits));
	_cleanup_(buf_fini) struct buf key = {0};

	if (p->namespace_selectors.n > 0)
		label_index_match(b, &b->namespace_labels, &p->namespace_selectors, bits);
	buf_add(&key, bits, b->namespace_labels.n_words * sizeof(*bits));
	for (size_t i = 0; i < p->namespaces.n; i++)
		buf_add(&key, p->namespaces.items[i], strlen(p->namespaces.items[i]) + 1);
	struct strs *set = table_find_n(&b->namespace_sets, key.data, key.len);

	if (!set) {
		set = arena_alloc(b->scratch, sizeof(*set));
		*set = list_namespaces(b, &p->namespaces, bits);
		table_set_n(&b->namespace_sets, key.data, key.len, set);
	}
	return *set;
}

static bool build_allocation(struct build *b, const struct ipaddresspool *p,
			     struct config_pool *out)
{
	if (!p->has_allocation)
		return true;
	if (!check_duplicates(b, &p->obj, "spec.serviceAllocation.namespaces", &p->namespaces) ||
	    !check_selectors(b, &p->obj, "spec.serviceAllocation.namespaceSelectors",
			     &p->namespace_selectors) ||
	    !check_selectors(b, &p->obj, "spec.serviceAllocation.serviceSelectors",
			     &p->service_selectors))
		return false;
	out->has_allocation = true;
	out->priority = p->priority;
	out->namespaces = resolve_namespaces(b, p);
	out->restricts_namespaces = p->namespaces.n > 0 || p->namespace_selectors.n > 0;
	out->service_selectors = copy_selectors(b->arena, &p->service_selectors);
	/* A serviceAllocation with only a priority matches every Service. */
	if (!out->restricts_namespaces && p->service_selectors.n == 0)
		out->service_selectors =
			(struct selectors){arena_alloc(b->arena, sizeof(struct selector)), 1};
	return true;
}

static bool build_pool(struct build *b, struct pool_build *w)
{
	const struct ipaddresspool *p = w->in;

	*w->out = (struct config_pool){
		.name = copy_str(b->arena, p->obj.meta.name),
		.labels = labels_copy(b->arena, &p->obj.meta.labels),
		.auto_assign = p->auto_assign,
		.avoid_buggy_ips = p->avoid_buggy_ips,
	};
	if (!*p->obj.meta.name)
		return build_reject(b, &p->obj, "metadata.name", "is required");
	if (table_find(&b->pool_names, p->obj.meta.name))
		return build_reject(b, &p->obj, "metadata.name", "duplicate IPAddressPool %s",
				    p->obj.meta.name);
	return build_ranges(b, w) && build_allocation(b, p, w->out);
}

static int by_name(const void *x, const void *y)
{
	const struct pool_build *a = x, *b = y;

	return strcmp(a->out->name, b->out->name);
}

static void index_namespaces(struct build *b)
{
	size_t n = b->objs->n_namespaces;
	const struct labels **labels = arena_calloc(b->scratch, n, sizeof(*labels));

	for (size_t i = 0; i < n; i++)
		labels[i] = &b->objs->namespaces[i]->obj.meta.labels;
	label_index_init(&b->namespace_labels, labels, n);
}

static struct strs invalid_pool_names(struct build *b)
{
	const struct rounds *r = b->rounds;
	const char **names = arena_calloc(b->scratch, r->n_findings, sizeof(*names));
	size_t n = 0;

	for (size_t i = 0; i < r->n_findings; i++)
		if (r->findings[i].obj->kind == API_IPADDRESSPOOL &&
		    (r->findings[i].effect == EFFECT_SKIPPED ||
		     r->findings[i].effect == EFFECT_OVERLAP))
			names[n++] = r->findings[i].obj->meta.name;
	struct strs sorted = strs_sorted(b->scratch, &(struct strs){names, n});

	return strs_copy(b->arena, &sorted);
}

void build_pools(struct build *b)
{
	size_t n = b->objs->n_pools;
	const struct api_object **order = build_sort_by_precedence(b, b->objs->pools, n);
	struct config_pool *out = arena_calloc(b->scratch, n, sizeof(*out));

	b->pools = arena_calloc(b->scratch, n, sizeof(*b->pools));
	index_namespaces(b);
	for (size_t i = 0; i < n; i++) {
		struct pool_build w = {.in = (const void *)order[i], .out = &out[i]};

		if (!build_pool(b, &w))
			continue;
		table_set(&b->pool_names, w.out->name, &out[i]);
		b->pools[b->n_pools++] = w;
	}
	check_overlaps(b);
	b->cfg->invalid_pools = invalid_pool_names(b);
	qsort(b->pools, b->n_pools, sizeof(*b->pools), by_name);
	/* Index the remaining pools for pools_select(). */
	table_fini(&b->pool_names);
	const struct labels **labels = arena_calloc(b->scratch, b->n_pools, sizeof(*labels));

	for (size_t i = 0; i < b->n_pools; i++) {
		table_set(&b->pool_names, b->pools[i].out->name, &b->pools[i]);
		labels[i] = &b->pools[i].out->labels;
	}
	label_index_init(&b->pool_labels, labels, b->n_pools);
}

void pools_select(struct build *b, const struct api_object *obj, const struct strs *names,
		  const struct selectors *selectors,
		  void (*fn)(struct build *b, struct pool_build *p, void *user), void *user)
{
	bool all = names->n == 0 && selectors->n == 0;
	struct strs sorted = strs_sorted(b->scratch, names);

	for (size_t i = 0; i < sorted.n; i++) {
		struct pool_build *p = table_find(&b->pool_names, sorted.items[i]);

		if (p)
			fn(b, p, user);
		else if (!b->opt->ignore_references &&
			 !strs_bsearch(&b->cfg->invalid_pools, sorted.items[i]))
			build_warn(b, obj, "spec.ipAddressPools", "IPAddressPool %s not found",
				   sorted.items[i]);
	}
	if (!all && selectors->n == 0)
		return;
	uint64_t *bits = arena_calloc(b->scratch, b->pool_labels.n_words, sizeof(*bits));

	label_index_match(b, &b->pool_labels, selectors, bits);
	for (size_t i = 0; i < b->pool_labels.n_words; i++)
		for (uint64_t w = bits[i]; w; w &= w - 1) {
			struct pool_build *p = &b->pools[i * 64 + (size_t)__builtin_ctzll(w)];

			if (!strs_bsearch(&sorted, p->out->name))
				fn(b, p, user);
		}
}
