/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Lookups in a built configuration.
 */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "lib/config/build.h"
#include "metallb/xalloc.h"

static int span_cmp(const void *x, const void *y)
{
	const struct config_span *a = x, *b = y;

	return ip_cmp(&a->range.first, &b->range.first);
}

void build_spans(struct build *b)
{
	const struct config *cfg = b->cfg;
	size_t n = 0;

	for (size_t i = 0; i < cfg->n_pools; i++)
		n += cfg->pools[i].n_ranges;
	struct config_span *spans = arena_calloc(b->arena, n, sizeof(*spans));

	n = 0;
	for (size_t i = 0; i < cfg->n_pools; i++)
		for (size_t j = 0; !cfg->pools[i].rejected && j < cfg->pools[i].n_ranges; j++)
			spans[n++] =
				(struct config_span){cfg->pools[i].ranges[j].range, &cfg->pools[i],
						     cfg->pools[i].ranges[j].text};
	qsort(spans, n, sizeof(*spans), span_cmp);
	b->cfg->spans = spans;
	b->cfg->n_spans = n;
}

/* Counts the pool address ranges that start at or before `ip`. */
static size_t count_upto(const struct config *cfg, const struct ip *ip)
{
	return ip_upper_bound(cfg->spans, cfg->n_spans, sizeof(*cfg->spans),
			      offsetof(struct config_span, range.first), ip);
}

const struct config_pool *config_pool_of(const struct config *cfg, const struct ip *ip)
{
	size_t n = count_upto(cfg, ip);

	if (n == 0 || ip_cmp(ip, &cfg->spans[n - 1].range.last) > 0)
		return NULL;
	return cfg->spans[n - 1].pool;
}

/* Returns the pool's range that contains `ip`, or NULL. */
static const struct ip_range *range_of(const struct config_pool *pool, const struct ip *ip)
{
	for (size_t i = 0; i < pool->n_ranges; i++)
		if (ranges_overlap(&pool->ranges[i].range, &(struct ip_range){*ip, *ip}))
			return &pool->ranges[i].range;
	return NULL;
}

unsigned config_min_prefix_len(const struct config_pool *pool, const struct ip *ip)
{
	const struct ip_range *range = range_of(pool, ip);

	return range ? range_min_prefix_len(range) : IP_BITS(ip->family);
}

/*
 * Returns the name of the pool that allocated `ip`, or NULL. The caller frees the name. Reads the
 * Allocated condition (docs/reference/events.md, "Stored formats"), which a tenant cannot write. A
 * Service that only MetalLB has reconciled has just the annotation.
 */
static char *allocated_pool_name(const struct service *svc, const struct ip *ip)
{
	const char *annotation = labels_get(&svc->obj.meta.annotations, ANNOTATION_FROM_POOL);
	const struct api_condition *c = service_find_condition(svc, SERVICE_CONDITION_ALLOCATED);
	char text[IP_STR_MAX];

	if (!c)
		return annotation ? xstrdup(annotation) : NULL;
	_cleanup_free_ char *start = xasprintf("%s from pool ", ip_format(ip, text));
	const char *item = strstr(c->message, start);

	if (!item || item > strchrnul(c->message, ';') || strcmp(c->status, "True") != 0)
		return NULL;
	item += strlen(start);
	return xstrndup(item, strcspn(item, " ,;"));
}

const struct config_pool *config_pool_of_vip(const struct config *cfg, const struct service *svc,
					     const struct ip *ip)
{
	const struct config_pool *pool = config_pool_of(cfg, ip);

	if (cfg->overlapping_pools.n == 0)
		return pool;
	_cleanup_free_ char *name = allocated_pool_name(svc, ip);
	const struct config_pool *own = name && strs_bsearch(&cfg->overlapping_pools, name)
						? config_find_pool(cfg, name)
						: NULL;

	return own && (!pool || range_of(own, ip)) ? own : pool;
}

struct config_gateways config_return_gateways(const struct config *cfg, const struct ip *vip)
{
	const struct config_pool *pool = config_pool_of(cfg, vip);

	return pool ? pool->return_gateways[ip_family_index(vip->family)]
		    : (struct config_gateways){0};
}

bool config_pool_uses_node(const struct config_pool *pool, const char *node)
{
	for (size_t i = 0; i < pool->n_l2advs; i++)
		if (strs_bsearch(&pool->l2advs[i]->nodes, node))
			return true;
	for (size_t i = 0; i < pool->n_bgpadvs; i++)
		if (strs_bsearch(&pool->bgpadvs[i]->nodes, node))
			return true;
	return false;
}

bool config_names_interface(const struct config *cfg, const char *name)
{
	for (size_t i = 0; i < cfg->n_l2advs; i++)
		if (strs_contains(&cfg->l2advs[i]->interfaces, name))
			return true;
	return false;
}

bool config_can_allocate(const struct config *cfg, const struct ip *ip)
{
	const struct config_pool *pool = config_pool_of(cfg, ip);

	for (size_t i = 0; pool && i < pool->n_avoid; i++)
		if (ranges_overlap(&pool->avoid[i], &(struct ip_range){*ip, *ip}))
			return false;
	return pool && !(pool->avoid_buggy_ips && config_ip_is_buggy(ip));
}

static bool is_off_link(const struct ip_range *range, const struct table *subnets)
{
	bool known = false;

	table_for_each (subnets, e) {
		struct prefix subnet;

		if (!prefix_parse(e->key, &subnet))
			continue;
		if (ranges_overlap(range, &(struct ip_range){subnet.ip, prefix_last(&subnet)}))
			return false;
		known = true;
	}
	return known;
}

int config_pool_off_link(const struct config_pool *pool, const struct table *subnets)
{
	for (size_t i = 0; i < pool->n_ranges; i++)
		if (is_off_link(&pool->ranges[i].range, subnets))
			return (int)i;
	return -1;
}

bool config_pool_selects(const struct config_pool *pool, const char *ns,
			 const struct labels *labels)
{
	if (pool->namespaces.n > 0 && !strs_bsearch(&pool->namespaces, ns))
		return false;
	if (pool->service_selectors.n > 0)
		return selectors_match_any(&pool->service_selectors, labels);
	/*
	 * The pool has no Service selectors. If the pool has a serviceAllocation but no namespaces,
	 * its namespace selectors matched nothing, so no Service qualifies.
	 */
	return pool->namespaces.n > 0 || !pool->has_allocation;
}

bool config_pool_allows(const struct config_pool *pool, const struct ip *ip, const char *ns,
			const struct labels *labels, const char *requested)
{
	return !(pool->avoid_buggy_ips && config_ip_is_buggy(ip)) &&
	       (!*requested || strcmp(requested, pool->name) == 0) &&
	       config_pool_selects(pool, ns, labels);
}

bool config_is_from_invalid_pool(const struct config *cfg, const struct ip *ip,
				 const char *allocated_from)
{
	if (config_pool_of(cfg, ip))
		return false;
	_cleanup_free_ char *first = xstrdup(allocated_from);
	char *second = first;

	strsep(&second, ",");
	return strs_bsearch(&cfg->invalid_pools, first) ||
	       (second && strs_bsearch(&cfg->invalid_pools, second));
}

const struct config_span *config_find_overlap(const struct config *cfg, const struct ip_range *r,
					      const char *except)
{
	/* Spans are sorted and disjoint, so stop at the first one that ends before r. */
	for (size_t i = count_upto(cfg, &r->last); i > 0; i--) {
		const struct config_span *s = &cfg->spans[i - 1];

		if (ip_cmp(&s->range.last, &r->first) < 0)
			return NULL;
		if (strcmp(s->pool->name, except) != 0)
			return s;
	}
	return NULL;
}

bool config_may_have_vip(const struct config *cfg, const struct ip_range *r)
{
	return cfg->overlapping_pools.n > 0 || config_find_overlap(cfg, r, "");
}

const struct config_pool *config_find_pool(const struct config *cfg, const char *name)
{
	return strs_item_find(cfg->pools, cfg->n_pools, sizeof(*cfg->pools),
			      offsetof(struct config_pool, name), name);
}

const struct config_peer *config_find_peer(const struct config *cfg, const char *name)
{
	return strs_item_find(cfg->peers, cfg->n_peers, sizeof(*cfg->peers),
			      offsetof(struct config_peer, name), name);
}

const struct config_bfd *config_find_bfd(const struct config *cfg, const char *name)
{
	return strs_item_find(cfg->bfds, cfg->n_bfds, sizeof(*cfg->bfds),
			      offsetof(struct config_bfd, name), name);
}

bool config_ip_is_buggy(const struct ip *ip)
{
	return ip->family == IP_V4 && (ip->b[3] == 0 || ip->b[3] == 255);
}

bool config_peer_is_internal(const struct config_peer *p)
{
	if (p->dynamic_asn && *p->dynamic_asn)
		return strcmp(p->dynamic_asn, "internal") == 0;
	return p->peer_asn != 0 && p->peer_asn == (p->local_asn ? p->local_asn : p->my_asn);
}

bool config_peer_has_family(const struct config_peer *p, const struct ip *ip)
{
	enum ip_family family = p->gateway_family ? p->gateway_family : p->address.family;

	return p->dual_stack || family == IP_NONE || family == ip->family;
}
