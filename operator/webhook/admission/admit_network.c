/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Compares pools with the nodes' network. The results are only warnings: MetalLB accepts such
 * pools, and a router can have an on-link route to a pool outside the nodes' subnets.
 */
#include <string.h>

#include "metallb/xalloc.h"
#include "operator/webhook/admission/admit_impl.h"

/* kube-proxy binds each VIP on every node, whether or not a speaker announces it. */
#define IPVS_EFFECT "in IPVS mode, allocating it cuts the nodes off from that IP"

/* Returns the first of `addresses` that a pool can allocate, or NULL. */
static const char *find_allocatable(const struct config *cfg, const struct strs *addresses)
{
	struct ip ip;

	for (size_t i = 0; i < addresses->n; i++)
		if (ip_parse(addresses->items[i], &ip) && config_can_allocate(cfg, &ip))
			return addresses->items[i];
	return NULL;
}

static void warn_reserved(const struct admit_snapshot *s, const struct config *cfg,
			  struct admit_result *res)
{
	const char *node_ip = NULL, *gateway = NULL;

	for (size_t i = 0; !gateway && i < s->n_states; i++)
		gateway = find_allocatable(cfg, &s->states[i]->gateways);
	for (size_t i = 0; !node_ip && i < s->objs.n_nodes; i++)
		node_ip = find_allocatable(cfg, &s->objs.nodes[i]->addresses);
	if (gateway)
		admit_warn(
			res,
			"spec.addresses: contains the default gateway %s, which only a Service "
			"that requests it can get, and which speakers do not announce; " IPVS_EFFECT
			"; to exclude it, add it to spec.avoidAddresses",
			gateway);
	if (node_ip)
		admit_warn(res,
			   "spec.addresses: contains the node IP %s, which cannot fail over and is "
			   "allocated only on request or from an entry that consists of node "
			   "IPs; " IPVS_EFFECT "; to exclude it, add it to spec.avoidAddresses",
			   node_ip);
}

/* Reports whether `object` is the pool of a layer 2 announcement, or its L2Advertisement. */
static bool announces_in_layer2(const struct api_object *object, const struct config_pool *pool)
{
	for (size_t i = 0; i < pool->n_l2advs; i++)
		if (object->kind == API_IPADDRESSPOOL ||
		    strcmp(pool->l2advs[i]->name, object->meta.name) == 0)
			return true;
	return false;
}

static void warn_off_link(const struct table *subnets, const struct config_pool *pool,
			  struct admit_result *res)
{
	int i = config_pool_off_link(pool, subnets);

	if (i >= 0)
		admit_warn(
			res,
			"IPAddressPool %s: spec.addresses[%d]: \"%s\" is in no node's subnet; in "
			"layer 2, clients need an on-link route to it",
			pool->name, i, pool->ranges[i].text);
}

void admit_warn_network(const struct admit_snapshot *s, const struct api_object *object,
			const struct config *cfg, struct admit_result *res)
{
	_cleanup_(table_fini) struct table subnets = {0};

	if (object->kind == API_IPADDRESSPOOL)
		warn_reserved(s, cfg, res);
	else if (object->kind != API_L2ADVERTISEMENT)
		return;
	for (size_t i = 0; i < s->n_states; i++)
		for (size_t k = 0; k < s->states[i]->subnets.n; k++)
			table_set(&subnets, s->states[i]->subnets.items[k], &subnets);
	for (size_t i = 0; i < cfg->n_pools && res->n_warnings < ADMIT_WARNINGS_MAX; i++)
		if (announces_in_layer2(object, &cfg->pools[i]))
			warn_off_link(&subnets, &cfg->pools[i], res);
}
