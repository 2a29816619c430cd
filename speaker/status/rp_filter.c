/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/status/rp_filter.h"

#include <string.h>

#include "metallb/json.h"
#include "metallb/table.h"
#include "metallb/xalloc.h"
#include "speaker/net/return_gateway.h"

enum { RP_OFF, RP_STRICT, RP_LOOSE };

struct rp_filter_scan {
	const char *node;
	const struct links *links;
	const struct kernel_view *kernel;
	struct ip remote_client;
	struct table checked; /* interface names */
	struct usable_link *usable;
	size_t n_usable, cap_usable;
	json_object *findings;
};

static json_object *finding_new(const char *interface, const char *pool, int value,
				const char *reason, bool only_routed)
{
	return json_new("{'interface':%s, 'pool':%s, 'value':%d, 'reason':%s, 'drops':%s}",
			interface, pool, value, reason,
			only_routed ? "RoutedClients" : "AllClients");
}

static json_object *check_link(const struct rp_filter_scan *c, const struct usable_link *link,
			       const char *pool, const struct ip *vip)
{
	int value = kernel_view_max(c->kernel, link->name, "rp_filter");
	bool numbered = links_has_ipv4(c->links, link->ifindex);
	unsigned vrf = links_vrf(c->links, link->ifindex);

	/* On an interface without an address, loose mode behaves like strict mode. */
	if (value == RP_OFF || (numbered && value != RP_STRICT))
		return NULL;
	unsigned reverse_path = c->kernel->route(&c->remote_client, vrf);
	bool on_link = numbered || c->kernel->route(vip, vrf) == link->ifindex;

	if (reverse_path == link->ifindex || (on_link && !reverse_path))
		return NULL;
	return finding_new(link->name, pool, value, numbered ? "AsymmetricRoute" : "NoAddress",
			   on_link);
}

static bool replies_in_subnet(const struct rp_filter_scan *c, const struct usable_link *link,
			      const struct ip *vip)
{
	const char *name;

	for (size_t pos = 0; (name = links_subnet_next(c->links, vip, &pos));)
		if (strcmp(name, link->name) == 0)
			return true;
	return false;
}

/*
 * Checks rp_filter on the links that receive the VIP's traffic: the links in the VIP's subnet or,
 * if there are none, the links that the L2Advertisement names.
 */
static void check_vip(struct rp_filter_scan *c, const struct config_l2adv *adv, const char *pool,
		      const struct ip *vip)
{
	unsigned subnet_link = links_find_by_subnet(c->links, vip);

	for (size_t i = 0; i < c->n_usable; i++) {
		const struct usable_link *link = &c->usable[i];

		if (subnet_link && subnet_link != link->ifindex && !replies_in_subnet(c, link, vip))
			continue;
		bool receives = adv->all_interfaces ? subnet_link != 0
						    : strs_contains(&adv->interfaces, link->name);

		if (!receives || table_set(&c->checked, link->name, c))
			continue;
		json_object *finding = check_link(c, link, pool, vip);

		if (finding)
			json_append(c->findings, "%p", finding);
	}
}

/* The clients behind a return gateway send to the gateway's interface, in layer 2 and BGP mode. */
static void check_gateway(struct rp_filter_scan *c, const struct config_pool *pool)
{
	struct return_gateway g;

	return_gateway_select(pool->return_gateways[0].ips, pool->return_gateways[0].n, c->links,
			      &g);
	unsigned ifindex = g.ifindex;
	const char *name = links_name(c->links, ifindex);

	if (!ifindex || !config_pool_uses_node(pool, c->node) || table_set(&c->checked, name, c))
		return;
	int value = kernel_view_max(c->kernel, name, "rp_filter");
	unsigned reverse_path = c->kernel->route(&c->remote_client, links_vrf(c->links, ifindex));

	if (reverse_path ? value == RP_STRICT && reverse_path != ifindex : value != RP_OFF)
		json_append(c->findings, "%p",
			    finding_new(name, pool->name, value,
					reverse_path ? "AsymmetricRoute" : "NoRoute", true));
}

static void check_pool(struct rp_filter_scan *c, const struct config_pool *pool)
{
	if (pool->return_gateways[0].n > 0)
		check_gateway(c, pool);
	for (size_t i = 0; i < pool->n_l2advs; i++) {
		if (!strs_contains(&pool->l2advs[i]->nodes, c->node))
			continue;
		for (size_t k = 0; k < pool->n_ranges; k++)
			if (pool->ranges[k].range.last.family == IP_V4)
				check_vip(c, pool->l2advs[i], pool->name,
					  &pool->ranges[k].range.last);
	}
}

json_object *rp_filter_check(const struct config *config, const char *node,
			     const struct links *links, const struct kernel_view *kernel)
{
	struct rp_filter_scan c = {node, links, kernel, kernel_view_remote_client(IP_V4),
				   .findings = json_new("[]")};
	struct usable_link link;

	for (size_t pos = 0; links_usable_next(links, &pos, &link);) {
		ARRAY_GROW(c.usable, c.n_usable, c.cap_usable);
		c.usable[c.n_usable++] = link;
	}
	for (size_t i = 0; config && i < config->n_pools; i++)
		check_pool(&c, &config->pools[i]);
	table_fini(&c.checked);
	free(c.usable);
	return c.findings;
}
