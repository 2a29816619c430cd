/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides which BGP routes this node advertises for a Service, and merges the routes of all
 * Services into the paths for each peer.
 */
#include <stdlib.h>
#include <string.h>

#include "lib/announce/view.h"

/* ---- computing the routes of one Service ---- */

static bool lists_disjoint(const struct strs *a, const struct strs *b)
{
	for (size_t i = 0; i < a->n; i++)
		if (strs_contains(b, a->items[i]))
			return false;
	return true;
}

struct families {
	bool v4, v6;
};

static struct families pool_families(const struct config_pool *pool)
{
	struct families f = {0};

	for (size_t i = 0; i < pool->n_ranges; i++) {
		f.v4 |= pool->ranges[i].range.first.family == IP_V4;
		f.v6 |= pool->ranges[i].range.first.family == IP_V6;
	}
	return f;
}

/*
 * Reports whether the BGPAdvertisements `a` and `b` could send a peer the same prefix with
 * different localPref values. Without serviceSelectors, that is an error of the configuration,
 * which must not withdraw the routes; the highest value wins.
 */
static bool advs_conflict(const struct config_bgpadv *a, const struct config_bgpadv *b,
			  struct families f)
{
	bool v4_differ = a->aggregation_length != b->aggregation_length;
	bool v6_differ = a->aggregation_length_v6 != b->aggregation_length_v6;

	if (a->attrs.local_pref == b->attrs.local_pref ||
	    a->service_selectors.n + b->service_selectors.n == 0)
		return false;
	if ((v4_differ || !f.v4) && (v6_differ || !f.v6))
		return false;
	return a->peers.n == 0 || b->peers.n == 0 || !lists_disjoint(&a->peers, &b->peers);
}

static bool any_conflict(const struct config_bgpadv *const *advs, size_t n, struct families f)
{
	for (size_t i = 0; i < n; i++)
		for (size_t j = i + 1; j < n; j++)
			if (advs_conflict(advs[i], advs[j], f))
				return true;
	return false;
}

static enum announce_reason check_endpoints(const struct announce_view *view,
					    const struct announce_service *in,
					    const struct announce_counts *counts)
{
	if (!service_is_local(in->svc))
		return counts->has_address ? ANNOUNCE_YES : ANNOUNCE_NO_ENDPOINTS;
	return announce_host_of(counts, view->opt.node)->has_address ? ANNOUNCE_YES
								     : ANNOUNCE_NO_LOCAL_ENDPOINTS;
}

struct announce_bgp_match announce_bgp_match(const struct service *svc,
					     const struct config_pool *pool, const char *node,
					     struct arena *a)
{
	struct announce_bgp_match m = {ANNOUNCE_IP_NOT_ALLOWED};
	size_t n_node = 0;

	if (!pool)
		return m;
	m.advs = arena_calloc(a, pool->n_bgpadvs, sizeof(struct config_bgpadv *));
	for (size_t i = 0; i < pool->n_bgpadvs; i++) {
		const struct config_bgpadv *adv = pool->bgpadvs[i];

		if (!strs_bsearch(&adv->nodes, node))
			continue;
		n_node++;
		if (adv->service_selectors.n == 0 ||
		    selectors_match_any(&adv->service_selectors, &svc->obj.meta.labels))
			m.advs[m.n_advs++] = adv;
	}
	if (n_node == 0)
		m.reason = ANNOUNCE_NOT_OWNER;
	else if (m.n_advs == 0)
		m.reason = ANNOUNCE_NO_ADVERTISEMENT;
	else if (any_conflict(m.advs, m.n_advs, pool_families(pool)))
		m.reason = ANNOUNCE_CONFLICTING;
	else
		m.reason = ANNOUNCE_YES;
	return m;
}

static struct announce_bgp_match pool_evaluate(const struct announce_view *view,
					       const struct announce_service *in,
					       const struct announce_counts *counts,
					       const struct config_pool *pool, struct arena *a)
{
	struct announce_bgp_match m = announce_bgp_match(in->svc, pool, view->opt.node, a);

	if (m.reason == ANNOUNCE_YES)
		m.reason = view->node_reason;
	if (m.reason == ANNOUNCE_YES)
		m.reason = check_endpoints(view, in, counts);
	return m;
}

/*
 * Counts the Service's ready pods on this node. Returns at least 1, so that an advertised route
 * never has a link bandwidth of 0.
 */
static uint32_t pods_count(const struct announce_view *view, const struct announce_counts *counts,
			   const struct ip *ip)
{
	uint32_t n = host_ready_pods(announce_host_of(counts, view->opt.node), ip);

	return n > 0 ? n : 1;
}

/*
 * Sets the pod counts for linkBandwidth. Applies only to externalTrafficPolicy Local, where a node
 * sends traffic to its own pods.
 */
static void set_pod_counts(const struct announce_service *in, const struct announce_bgp_match *m,
			   uint32_t pods, struct arena *a, struct announce_route *out)
{
	const struct meta *meta = &in->svc->obj.meta;
	const char *service = NULL;

	if (m->reason != ANNOUNCE_YES || !service_is_local(in->svc))
		return;
	for (size_t i = 0; i < m->n_advs; i++) {
		if (!m->advs[i]->link_bandwidth)
			continue;
		if (!service)
			service = arena_printf(a, "%s/%s", meta->namespace, meta->name);
		out[i].service = service;
		out[i].pods = pods;
	}
}

static size_t routes_add(const struct announce_bgp_match *m, const struct config_pool *pool,
			 const struct ip *ip, struct announce_route *out)
{
	if (m->reason != ANNOUNCE_YES)
		return 0;
	for (size_t i = 0; i < m->n_advs; i++) {
		const struct config_bgpadv *adv = m->advs[i];
		unsigned len =
			ip->family == IP_V4 ? adv->aggregation_length : adv->aggregation_length_v6;

		if (len < IP_BITS(ip->family) && len < config_min_prefix_len(pool, ip))
			len = config_min_prefix_len(pool, ip);
		out[i] = (struct announce_route){
			.prefix = prefix_of(ip, len),
			.attrs = adv->attrs,
			.peers = adv->peers,
			.advertisement = adv->name,
		};
	}
	return m->n_advs;
}

/* Computes the Service's BGP routes. Each VIP uses the advertisements of its own pool. */
void bgp_decide(const struct announce_view *view, const struct announce_service *in,
		struct arena *a, struct announce_decision *d)
{
	struct announce_bgp_match *results = arena_calloc(a, d->n_ips, sizeof(*results));
	enum announce_reason *reasons = arena_calloc(a, d->n_ips, sizeof(*reasons));
	size_t max = 0;

	for (size_t i = 0; i < d->n_ips; i++) {
		results[i] = i > 0 && d->pools[i] == d->pools[i - 1]
				     ? results[i - 1]
				     : pool_evaluate(view, in, d->counts, d->pools[i], a);
	}
	for (size_t i = 0; i < d->n_ips; i++) {
		enum announce_reason reserved = reserved_reason(view, &d->ips[i]);

		if (results[i].reason == ANNOUNCE_YES && reserved != ANNOUNCE_YES)
			results[i] = (struct announce_bgp_match){.reason = reserved};
		reasons[i] = results[i].reason;
		max += results[i].n_advs;
	}
	struct announce_route *routes = arena_calloc(a, max, sizeof(*routes));

	for (size_t i = 0; i < d->n_ips; i++) {
		struct announce_route *out = &routes[d->bgp.n_routes];

		d->bgp.n_routes += routes_add(&results[i], d->pools[i], &d->ips[i], out);
		set_pod_counts(in, &results[i], pods_count(view, d->counts, &d->ips[i]), a, out);
	}
	d->bgp.routes = routes;
	d->bgp.reasons = reasons;
	d->bgp.reason = d->bgp.n_routes > 0 ? ANNOUNCE_YES : reasons[0];
}

/* ---- merging the routes for one BGP peer ---- */

bool announce_peer_selects_node(const struct config_peer *peer, const struct labels *labels)
{
	if (peer->node_selectors.n == 0)
		return true;
	return labels && selectors_match_any(&peer->node_selectors, labels);
}

bool announce_route_is_for(const struct announce_route *route, const char *peer)
{
	return route->peers.n == 0 || strs_contains(&route->peers, peer);
}

static int route_cmp(const void *pa, const void *pb)
{
	const struct announce_route *const *a = pa, *const *b = pb;
	int c = prefix_cmp(&(*a)->prefix, &(*b)->prefix);

	return c ? c : strcmp((*a)->service ?: "", (*b)->service ?: "");
}

/*
 * Sums the pod counts of routes that are sorted by Service, counting each Service once even if it
 * has several routes.
 */
static uint32_t pods_sum(const struct announce_route *const *routes, size_t n)
{
	uint32_t sum = 0;

	for (size_t i = 0; i < n; i++)
		if (routes[i]->service && (i == 0 || !routes[i - 1]->service ||
					   strcmp(routes[i]->service, routes[i - 1]->service) != 0))
			sum += routes[i]->pods;
	return sum;
}

/* Merges the routes for one prefix into a single path. */
static struct announce_path path_merge(const struct announce_route *const *routes, size_t n,
				       struct arena *a)
{
	const struct route_attrs **attrs = arena_calloc(a, n, sizeof(*attrs));

	for (size_t i = 0; i < n; i++)
		attrs[i] = &routes[i]->attrs;
	return (struct announce_path){
		.prefix = routes[0]->prefix,
		.attrs = route_attrs_merge(attrs, n, a),
		.pods = pods_sum(routes, n),
	};
}

const struct announce_path *announce_paths_build(const struct announce_route *const *routes,
						 size_t n_routes, const char *peer, struct arena *a,
						 size_t *n)
{
	const struct announce_route **selected = arena_calloc(a, n_routes, sizeof(*selected));
	struct announce_path *paths;
	size_t n_selected = 0;

	for (size_t i = 0; i < n_routes; i++)
		if (announce_route_is_for(routes[i], peer))
			selected[n_selected++] = routes[i];
	qsort(selected, n_selected, sizeof(*selected), route_cmp);
	paths = arena_calloc(a, n_selected, sizeof(*paths));
	*n = 0;
	for (size_t i = 0; i < n_selected;) {
		size_t end = i + 1;

		while (end < n_selected &&
		       prefix_cmp(&selected[i]->prefix, &selected[end]->prefix) == 0)
			end++;
		paths[(*n)++] = path_merge(&selected[i], end - i, a);
		i = end;
	}
	return paths;
}
