/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/plan/membership/link_filter.h"

#include <string.h>

#include "speaker/health/link_state.h"

static bool overlaps_pool(const struct config *cfg, const struct prefix *subnet)
{
	return config_may_have_vip(cfg, &(struct ip_range){subnet->ip, prefix_last(subnet)});
}

static bool has_pool_subnet(const struct config *cfg, const struct health_node *node,
			    const char *name)
{
	char link[LINK_NAME_MAX];
	struct prefix subnet;
	const char *key;
	struct rd value;

	for (size_t pos = 0; (key = health_next_record(node, RECORD_SUBNET, &pos, &value));)
		if (link_state_parse_subnet_key(key, link, &subnet) && strcmp(link, name) == 0 &&
		    overlaps_pool(cfg, &subnet))
			return true;
	return false;
}

/* A link without addresses is identified by its name on this node or on a ring neighbor. */
static bool is_on_pool_network(const struct plan_context *ctx, const struct health_node *node,
			       const char *name)
{
	const struct health_node *peer;

	for (size_t pos = 0;
	     pos < HEALTH_NEIGHBORS && (peer = health_next_peer(ctx->health, &pos));)
		if (has_pool_subnet(ctx->cfg, peer, name))
			return true;
	return has_pool_subnet(ctx->cfg, node, name) ||
	       has_pool_subnet(ctx->cfg, health_self(ctx->health), name);
}

/* For a VIP outside all subnets, the node's best link counts, whichever that is. */
static bool may_be_best(const struct config *cfg, const struct health_node *node, const char *name,
			enum ip_family family)
{
	for (size_t i = 0; i < cfg->n_spans; i++)
		if (cfg->spans[i].range.first.family == family && cfg->spans[i].pool->n_l2advs > 0)
			return !link_state_has_other_up(node, name, family);
	return cfg->overlapping_pools.n > 0; /* The spans lack the rejected pools. */
}

/* Proxy ARP uses each local link that has a counterpart on the restarting node. */
static bool may_proxy(const struct health *h, const struct health_node *node, const char *name)
{
	const struct health_node *peer;
	struct mac mac;

	if (node != health_self(h) || health_state_count(h, NODE_RESTARTING) == 0)
		return false;
	for (size_t pos = 0; (peer = health_next_peer(h, &pos));)
		if (peer->state == NODE_RESTARTING && link_state_peer_mac(h, peer, name, &mac))
			return true;
	return false;
}

bool link_filter_link_matters(const struct plan_context *ctx, const struct health_node *node,
			      const char *name)
{
	if (!ctx->cfg)
		return false;
	return config_names_interface(ctx->cfg, name) || is_on_pool_network(ctx, node, name) ||
	       may_be_best(ctx->cfg, node, name, IP_V4) ||
	       may_be_best(ctx->cfg, node, name, IP_V6) || may_proxy(ctx->health, node, name);
}

bool link_filter_subnet_matters(const struct plan_context *ctx, const struct health_node *node,
				const char *key)
{
	char name[LINK_NAME_MAX];
	struct prefix subnet;

	if (!ctx->cfg)
		return false;
	return !link_state_parse_subnet_key(key, name, &subnet) ||
	       overlaps_pool(ctx->cfg, &subnet) || may_proxy(ctx->health, node, name);
}
