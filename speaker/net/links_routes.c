/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The default routes of the link table, and the choice of a default gateway. No I/O.
 */
#include <linux/if.h>
#include <string.h>

#include "metallb/xalloc.h"
#include "speaker/net/links_impl.h"

static void gateway_add(struct gateways *g, const struct ip *ip)
{
	if (ip_is_link_local(ip) || g->n == LINKS_GATEWAYS_MAX)
		return;
	for (size_t i = 0; i < g->n; i++)
		if (ip_eq(&g->items[i], ip))
			return;
	g->items[g->n++] = *ip;
}

static void next_hop_add(struct gateways *g, const struct nl_event *e, struct nl_next_hop hop)
{
	if (hop.gateway.family == IP_NONE)
		return;
	gateway_add(g, &hop.gateway);
	/* The router preference decides only between equal metrics. */
	if (g->n_routes < LINKS_GATEWAYS_MAX)
		g->routes[g->n_routes++] = (struct default_route){
			hop, 3 * (int64_t)e->metric - e->preference, e->main_table};
}

void links_route_apply(struct links *l, const struct nl_event *e)
{
	if (!e->dumped || e->prefix != 0)
		return;
	if (e->next_hops[0].ifindex == 0)
		next_hop_add(&l->dumped_gateways, e, (struct nl_next_hop){e->gateway, e->ifindex});
	for (size_t i = 0; i < ARRAY_SIZE(e->next_hops); i++)
		next_hop_add(&l->dumped_gateways, e, e->next_hops[i]);
}

void links_routes_begin(struct links *l)
{
	l->dumped_gateways.n = l->dumped_gateways.n_routes = 0;
}

static bool route_eq(const struct default_route *a, const struct default_route *b)
{
	return ip_eq(&a->hop.gateway, &b->hop.gateway) && a->hop.ifindex == b->hop.ifindex &&
	       a->rank == b->rank && a->main_table == b->main_table;
}

bool links_routes_end(struct links *l)
{
	bool changed = l->gateways.n != l->dumped_gateways.n ||
		       l->gateways.n_routes != l->dumped_gateways.n_routes;

	for (size_t i = 0; !changed && i < l->gateways.n; i++)
		changed = !ip_eq(&l->gateways.items[i], &l->dumped_gateways.items[i]);
	for (size_t i = 0; !changed && i < l->gateways.n_routes; i++)
		changed = !route_eq(&l->gateways.routes[i], &l->dumped_gateways.routes[i]);
	l->gateways = l->dumped_gateways;
	return changed;
}

const struct ip *links_gateways(const struct links *l, size_t *n)
{
	*n = l->gateways.n;
	return l->gateways.items;
}

bool links_has_default_route(const struct links *l, unsigned ifindex)
{
	for (size_t i = 0; i < l->gateways.n_routes; i++)
		if (l->gateways.routes[i].hop.ifindex == ifindex)
			return true;
	return false;
}

static bool route_is_usable(const struct links *l, const struct default_route *r,
			    const char *interface, const char *vrf)
{
	const struct link_ *link = link_find(l, r->hop.ifindex);

	return link && (link->info.flags & IFF_LOWER_UP) &&
	       (!*interface || strcmp(link->info.name, interface) == 0) &&
	       (*vrf ? strcmp(links_name(l, links_vrf(l, r->hop.ifindex)), vrf) == 0
		     : r->main_table);
}

bool links_choose_gateway(const struct links *l, enum ip_family family, const char *interface,
			  const char *vrf, struct links_gateway *gateway)
{
	const struct default_route *best = NULL;
	int64_t current_rank = INT64_MAX;

	for (size_t i = 0; i < l->gateways.n_routes; i++) {
		const struct default_route *r = &l->gateways.routes[i];
		const struct ip *ip = &r->hop.gateway;

		if (ip->family != family || !route_is_usable(l, r, interface, vrf))
			continue;
		if (!best || r->rank < best->rank ||
		    (r->rank == best->rank && ip_cmp(ip, &best->hop.gateway) < 0))
			best = r;
		if (r->rank < current_rank && ip_eq(ip, &gateway->ip) &&
		    strcmp(links_name(l, r->hop.ifindex), gateway->interface) == 0)
			current_rank = r->rank;
	}
	if (!best || best->rank == current_rank)
		return false;
	gateway->ip = best->hop.gateway;
	memcpy(gateway->interface, link_find(l, best->hop.ifindex)->info.name, NL_NAME_MAX);
	return true;
}
