/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Applies a new configuration or network to the allocator: rebuilds the pools and their
 * indexes, and retains the allocations that are still within a pool.
 */
#include <assert.h>

#include "metallb/multimap.h"
#include "metallb/xalloc.h"
#include "operator/ipam/choose.h"

const struct range_entry *allocator_find_range(const struct allocator *a, const struct ip *ip)
{
	size_t lo = ip_upper_bound(a->range_index, a->n_ranges, sizeof(*a->range_index),
				   offsetof(struct range_entry, range.first), ip);

	if (lo == 0 || ip_cmp(&a->range_index[lo - 1].range.last, ip) < 0)
		return NULL;
	return &a->range_index[lo - 1];
}

static void pool_list_add(struct pool_list *l, struct pool *p)
{
	ARRAY_GROW(l->items, l->n, l->cap);
	l->items[l->n++] = p;
}

/* Frees a table whose values are pool lists. */
static void pool_lists_fini(struct table *lists)
{
	table_for_each (lists, e) {
		struct pool_list *l = e->value;

		free(l->items);
		free(l);
	}
	table_fini(lists);
}

void allocator_free_pools(struct allocator *a)
{
	for (size_t i = 0; i < a->n_pools; i++) {
		pool_fini(&a->pools[i]);
		pool_fini(&a->unclaimed[i]);
	}
	network_ips_fini(&a->unusable);
	free(a->unclaimed);
	free(a->pools);
	free(a->range_index);
	free(a->generic.items);
	free(a->selector.items);
	pool_lists_fini(&a->ns_lists);
	table_fini(&a->by_ns);
	a->pools = a->unclaimed = NULL;
	a->range_index = NULL;
	a->generic = a->selector = (struct pool_list){0};
	a->n_pools = a->n_ranges = 0;
}

/* Indexes an autoAssign pool that has no namespaces, to avoid scanning all pools. */
static void index_pool(struct allocator *a, struct pool *p)
{
	const struct config_pool *c = p->cfg;

	if (!c->auto_assign)
		return;
	if (!c->has_allocation) {
		pool_list_add(&a->generic, p);
		return;
	}
	if (c->namespaces.n == 0 && c->service_selectors.n > 0)
		pool_list_add(&a->selector, p);
}

/* Returns the pools of all these pool lists in allocation order. Equal inputs share the result. */
static struct pool_list *merge_groups(struct allocator *a, struct multimap_list groups)
{
	size_t size = groups.n * sizeof(*groups.items);
	struct pool_list *merged = table_find_n(&a->ns_lists, groups.items, size);

	if (merged)
		return merged;
	merged = xcalloc(1, sizeof(*merged));
	for (size_t i = 0; i < groups.n; i++) {
		const struct pool_list *group = groups.items[i];

		for (size_t k = 0; k < group->n; k++)
			pool_list_add(merged, group->items[k]);
	}
	pool_list_sort(merged);
	table_set_n(&a->ns_lists, groups.items, size, merged);
	return merged;
}

/*
 * Fills a->by_ns. Pools that share one list of namespaces form a group, so that many pools for many
 * namespaces do not cost their product.
 */
static void index_namespaces(struct allocator *a)
{
	_cleanup_(pool_lists_fini) struct table groups = {
		0}; /* bytes of struct strs -> pool_list */
	_cleanup_(multimap_fini) struct multimap groups_of_ns = {0};

	for (struct pool *p = a->pools; p < a->pools + a->n_pools; p++) {
		const struct strs *namespaces = &p->cfg->namespaces;

		if (!p->cfg->auto_assign || !p->cfg->has_allocation)
			continue;
		struct pool_list *group = table_find_n(&groups, namespaces, sizeof(*namespaces));

		if (!group) {
			group = xcalloc(1, sizeof(*group));
			table_set_n(&groups, namespaces, sizeof(*namespaces), group);
			for (size_t i = 0; i < namespaces->n; i++)
				multimap_add(&groups_of_ns, namespaces->items[i], group);
		}
		pool_list_add(group, p);
	}
	table_for_each (&groups_of_ns.keys, e)
		table_set(&a->by_ns, e->key, merge_groups(a, multimap_find(&groups_of_ns, e->key)));
}

static void init_pool(struct allocator *a, size_t i, const struct config_pool *cfg)
{
	pool_init(&a->pools[i], cfg, &a->unusable);
	pool_init(&a->unclaimed[i], cfg, &a->network);
}

/* Sets a->unusable. A range that consists of node IPs shows that they are meant as VIPs. */
static void find_unusable(struct allocator *a)
{
	network_ips_fini(&a->unusable);
	for (size_t i = 0; i < a->n_ranges; i++) {
		const struct ip_range *range = &a->range_index[i].range;
		size_t first, n = network_ips_within(&a->network, range, &first);
		bool only_nodes = n > ip_distance(&range->first, &range->last);

		for (size_t k = first; k < first + n; k++)
			only_nodes &= a->network.items[k].node != NULL;
		for (size_t k = first; !only_nodes && k < first + n; k++)
			network_ips_add(&a->unusable, &a->network.items[k].ip,
					a->network.items[k].role, NULL);
	}
}

static int range_entry_cmp(const void *x, const void *y)
{
	const struct range_entry *a = x, *b = y;

	return ip_cmp(&a->range.first, &b->range.first);
}

static void build_pools(struct allocator *a, const struct config *cfg)
{
	size_t n_ranges = 0;

	for (size_t i = 0; cfg && i < cfg->n_pools; i++)
		n_ranges += cfg->pools[i].n_ranges;
	a->pools = xcalloc(cfg ? cfg->n_pools + 1 : 1, sizeof(*a->pools));
	a->unclaimed = xcalloc(cfg ? cfg->n_pools + 1 : 1, sizeof(*a->unclaimed));
	a->range_index = xcalloc(n_ranges ? n_ranges : 1, sizeof(*a->range_index));
	for (size_t i = 0; cfg && i < cfg->n_pools; i++) {
		struct pool *p = &a->pools[a->n_pools];

		if (cfg->pools[i].rejected)
			continue;
		init_pool(a, a->n_pools++, &cfg->pools[i]);
		for (size_t j = 0; j < p->cfg->n_ranges; j++)
			a->range_index[a->n_ranges++] =
				(struct range_entry){p->cfg->ranges[j].range, p, j};
		index_pool(a, p);
	}
	qsort(a->range_index, a->n_ranges, sizeof(*a->range_index), range_entry_cmp);
	find_unusable(a);
	pool_list_sort(&a->selector);
	index_namespaces(a);
}

/* Reports whether every IP of the allocation is still in a pool. */
static bool is_covered(const struct allocator *a, const struct allocation *b)
{
	for (size_t i = 0; i < b->n; i++) {
		const struct ip *ip = &b->refs[i].address->ip;
		const struct range_entry *range_entry = allocator_find_range(a, ip);

		if (!range_entry || pool_is_buggy(range_entry->pool, ip))
			return false;
	}
	return true;
}

static void remap_allocations(struct allocator *a)
{
	table_for_each (&a->addresses, e) {
		((struct allocated_ip *)e->value)->pool = NULL;
	}
	table_for_each (&a->allocations, b) {
		if (!is_covered(a, b->value))
			allocator_release(a, b->key);
	}
	table_for_each (&a->addresses, e) {
		struct allocated_ip *addr = e->value;
		const struct range_entry *range_entry = allocator_find_range(a, &addr->ip);

		assert(range_entry);
		addr->pool = range_entry->pool;
	}
	allocator_rebuild_usage(a);
}

void allocator_set_config(struct allocator *a, const struct config *cfg)
{
	allocator_free_pools(a);
	build_pools(a, cfg);
	remap_allocations(a);
}

bool allocator_set_network(struct allocator *a, struct network_ips *ips)
{
	network_ips_sort(ips);
	if (network_ips_equal(&a->network, ips)) {
		network_ips_fini(ips);
		return false;
	}
	network_ips_fini(&a->network);
	a->network = *ips;
	*ips = (struct network_ips){0};
	find_unusable(a);
	/* The excluded IPs have changed, so rebuild each pool's set of used IPs. */
	for (size_t i = 0; i < a->n_pools; i++) {
		const struct config_pool *cfg = a->pools[i].cfg;

		pool_fini(&a->pools[i]);
		pool_fini(&a->unclaimed[i]);
		init_pool(a, i, cfg);
	}
	allocator_rebuild_usage(a);
	return true;
}
