/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the VIPs with externalTrafficPolicy Local whose best route at a BGPPeer is an aggregate
 * that a node without a pod of the Service advertises for another Service. No I/O.
 */
#include <string.h>
#include <sys/param.h>

#include "metallb/xalloc.h"
#include "operator/cli/checks/checks_impl.h"

/* A route that a node sends to a BGPPeer for one of a Service's IPs. */
struct sent_route {
	struct prefix prefix;
	const char *peer, *node;
};

struct sent_routes {
	struct sent_route *items;
	size_t n, cap;
	struct table seen; /* set of "PREFIX PEER NODE" */
};

static void routes_fini(struct sent_routes *routes)
{
	free(routes->items);
	table_fini(&routes->seen);
}

static void route_add(struct sent_routes *routes, const struct sent_route *route)
{
	char text[PREFIX_STR_MAX];
	_cleanup_free_ char *key = xasprintf("%s %s %s", prefix_format(&route->prefix, text),
					     route->peer, route->node);

	if (table_set(&routes->seen, key, routes))
		return;
	ARRAY_GROW(routes->items, routes->n, routes->cap);
	routes->items[routes->n++] = *route;
}

/* Adds the routes for the IP that the advertisement makes the Service's announcing nodes send. */
static void add_advertised(const struct cluster *cl, const struct cluster_service *service,
			   const struct prefix *prefix, const struct config_bgpadv *adv,
			   struct sent_routes *out)
{
	for (size_t i = 0; i < service->n_announcements; i++) {
		const struct service_status *status = service->announcements[i].status;

		if (!strs_contains(&adv->nodes, status->node))
			continue;
		for (size_t k = 0; k < status->peers.n; k++) {
			const char *peer = status->peers.items[k];

			if ((adv->peers.n == 0 || strs_contains(&adv->peers, peer)) &&
			    !cluster_route_blocker(cl, peer, status->node, &prefix->ip))
				route_add(out, &(struct sent_route){*prefix, peer, status->node});
		}
	}
}

/* Adds the Service's host routes if `hosts` is set, and otherwise its aggregates. */
static void add_routes(const struct cluster *cl, const struct cluster_service *service, bool hosts,
		       struct sent_routes *out)
{
	const struct service *svc = service->svc;
	struct ip ip;

	for (size_t i = 0; i < svc->ingress.n; i++) {
		const struct config_pool *pool = ip_parse(svc->ingress.items[i], &ip)
							 ? config_pool_of_vip(cl->config, svc, &ip)
							 : NULL;

		for (size_t k = 0; pool && k < pool->n_bgpadvs; k++) {
			const struct config_bgpadv *adv = pool->bgpadvs[k];
			struct prefix prefix =
				prefix_of(&ip, ip.family == IP_V4 ? adv->aggregation_length
								  : adv->aggregation_length_v6);

			if (hosts == (prefix.len == IP_BITS(ip.family)) &&
			    (adv->service_selectors.n == 0 ||
			     selectors_match_any(&adv->service_selectors, &svc->obj.meta.labels)))
				add_advertised(cl, service, &prefix, adv, out);
		}
	}
}

/* Returns the length of the most specific route to `ip` that the peer gets, or 0. */
static unsigned best_length(const struct sent_routes *routes, const char *peer, const struct ip *ip)
{
	unsigned best = 0;

	for (const struct sent_route *r = routes->items; r < routes->items + routes->n; r++)
		if (prefix_contains(&r->prefix, ip) && strcmp(r->peer, peer) == 0)
			best = MAX(best, r->prefix.len);
	return best;
}

static void check_vip(struct checker *ck, const struct cluster_service *service, const char *vip,
		      const struct sent_routes *aggregates, const struct sent_routes *hosts)
{
	_cleanup_(table_fini) struct table checked = {0}; /* set of peers */
	char text[PREFIX_STR_MAX];
	struct ip ip;

	if (!ip_parse(vip, &ip))
		return;
	for (size_t i = 0; i < aggregates->n; i++) {
		const struct sent_route *r = &aggregates->items[i];

		if (!prefix_contains(&r->prefix, &ip) || table_find(&checked, r->peer) ||
		    cluster_has_endpoint(service, r->node) ||
		    best_length(aggregates, r->peer, &ip) > r->prefix.len)
			continue;
		table_set(&checked, r->peer, &checked);
		if (best_length(hosts, r->peer, &ip) > 0)
			continue;
		struct finding_subject about = check_about_vip(ck, service, vip);

		about.outage = true;
		check_report_on(
			ck, about, WARN,
			"add a BGPAdvertisement without aggregation for that peer, or use "
			"externalTrafficPolicy Cluster",
			"{} has externalTrafficPolicy Local, but the best route at BGPPeer "
			"%s is the aggregate %s, which also leads to nodes without its pods",
			r->peer, prefix_format(&r->prefix, text));
	}
}

void check_aggregates(struct checker *ck)
{
	const struct cluster *cl = ck->cluster;
	_cleanup_(routes_fini) struct sent_routes aggregates = {0};

	if (!cluster_has_full_list(cl, FACT_SLICES))
		return;
	for (size_t i = 0; i < cl->n_services; i++)
		add_routes(cl, &cl->services[i], false, &aggregates);
	for (size_t i = 0; aggregates.n > 0 && i < cl->n_services; i++) {
		const struct cluster_service *service = &cl->services[i];
		_cleanup_(routes_fini) struct sent_routes hosts = {0};

		/* A new or changed Service may not have its host routes yet. */
		if (!service_is_local(service->svc) || service->state != SERVICE_STATE_ANNOUNCED ||
		    service->is_new)
			continue;
		add_routes(cl, service, true, &hosts);
		for (size_t k = 0; k < service->svc->ingress.n; k++)
			check_vip(ck, service, service->svc->ingress.items[k], &aggregates, &hosts);
	}
}
