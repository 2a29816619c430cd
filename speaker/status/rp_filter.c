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

static json_object *check_link(const struct rp_filter_scan *scan, const struct usable_link *link,
			       const char *pool, const struct ip *vip)
{
	int value = kernel_view_max(scan->kernel, link->name, "rp_filter");
	bool numbered = links_has_ipv4(scan->links, link->ifindex);
	unsigned vrf = links_vrf(scan->links, link->ifindex);

	/* On an interface without an address, loose mode behaves like strict mode. */
	if (value == RP_OFF || (numbered && value != RP_STRICT))
		return NULL;
	unsigned reverse_path = scan->kernel->route(&scan->remote_client, vrf);
	bool on_link = numbered || scan->kernel->route(vip, vrf) == link->ifindex;

	if (reverse_path == link->ifindex || (on_link && !reverse_path))
		return NULL;
	return finding_new(link->name, pool, value, numbered ? "AsymmetricRoute" : "NoAddress",
			   on_link);
}

static bool replies_in_subnet(const struct rp_filter_scan *scan, const struct usable_link *link,
			      const struct ip *vip)
{
	const char *name;

	for (size_t pos = 0; (name = links_subnet_next(scan->links, vip, &pos));)
		if (strcmp(name, link->name) == 0)
			return true;
	return false;
}

/*
 * Checks rp_filter on the links that receive the VIP's traffic: the links in the VIP's subnet or,
 * if there are none, the links that the L2Advertisement names.
 */
static void check_vip(struct rp_filter_scan *scan, const struct config_l2adv *adv, const char *pool,
		      const struct ip *vip)
{
	unsigned subnet_link = links_find_by_subnet(scan->links, vip);

	for (size_t i = 0; i < scan->n_usable; i++) {
		const struct usable_link *link = &scan->usable[i];

		if (subnet_link && subnet_link != link->ifindex &&
		    !replies_in_subnet(scan, link, vip))
			continue;
		bool receives = adv->all_interfaces ? subnet_link != 0
						    : strs_contains(&adv->interfaces, link->name);

		if (!receives || table_set(&scan->checked, link->name, scan))
			continue;
		json_object *finding = check_link(scan, link, pool, vip);

		if (finding)
			json_append(scan->findings, "%p", finding);
	}
}

/* The clients behind a return gateway send to the gateway's interface, in layer 2 and BGP mode. */
static void check_gateway(struct rp_filter_scan *scan, const struct config_pool *pool)
{
	struct return_gateway g;

	return_gateway_select(pool->return_gateways[0].ips, pool->return_gateways[0].n, scan->links,
			      &g);
	unsigned ifindex = g.ifindex;
	const char *name = links_name(scan->links, ifindex);

	if (!ifindex || !config_pool_uses_node(pool, scan->node) ||
	    table_set(&scan->checked, name, scan))
		return;
	int value = kernel_view_max(scan->kernel, name, "rp_filter");
	unsigned reverse_path =
		scan->kernel->route(&scan->remote_client, links_vrf(scan->links, ifindex));

	if (reverse_path ? value == RP_STRICT && reverse_path != ifindex : value != RP_OFF)
		json_append(scan->findings, "%p",
			    finding_new(name, pool->name, value,
					reverse_path ? "AsymmetricRoute" : "NoRoute", true));
}

static void check_pool(struct rp_filter_scan *scan, const struct config_pool *pool)
{
	if (pool->return_gateways[0].n > 0)
		check_gateway(scan, pool);
	for (size_t i = 0; i < pool->n_l2advs; i++) {
		if (!strs_contains(&pool->l2advs[i]->nodes, scan->node))
			continue;
		for (size_t k = 0; k < pool->n_ranges; k++)
			if (pool->ranges[k].range.last.family == IP_V4)
				check_vip(scan, pool->l2advs[i], pool->name,
					  &pool->ranges[k].range.last);
	}
}

json_object *rp_filter_check(const struct config *config, const char *node,
			     const struct links *links, const struct kernel_view *kernel)
{
	struct rp_filter_scan scan = {node, links, kernel, kernel_view_remote_client(IP_V4),
				      .findings = json_new("[]")};
	struct usable_link link;

	for (size_t pos = 0; links_usable_next(links, &pos, &link);) {
		ARRAY_GROW(scan.usable, scan.n_usable, scan.cap_usable);
		scan.usable[scan.n_usable++] = link;
	}
	for (size_t i = 0; config && i < config->n_pools; i++)
		check_pool(&scan, &config->pools[i]);
	table_fini(&scan.checked);
	free(scan.usable);
	return scan.findings;
}
