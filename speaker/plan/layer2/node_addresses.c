/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/plan/layer2/node_addresses.h"

#include "metallb/strs.h"

static void link_publish(const struct plan_context *ctx, unsigned ifindex)
{
	const struct node *node = cache_find(ctx->cache, API_NODE, NULL, ctx->opt->node_name);
	char key[IP_STR_MAX];
	struct prefix subnet;
	struct ip ip;

	for (size_t pos = 0; links_address_next(ctx->links, ifindex, &pos, &ip, &subnet);) {
		ip_format(&ip, key);
		if (config_pool_of(ctx->cfg, &ip) &&
		    !(node && strs_contains(&node->addresses, key)))
			health_publish_key(ctx->health, RECORD_ADDRESS, key, true);
	}
}

/* The service proxies put the VIPs on dummy interfaces, which layer 2 does not use. */
void node_addresses_publish(const struct plan_context *ctx)
{
	struct link_info link;

	if (!ctx->cfg)
		return;
	health_replace_begin(ctx->health, RECORD_ADDRESS);
	link_publish(ctx, links_find_by_name(ctx->links, "lo"));
	for (size_t pos = 0; links_info_next(ctx->links, &pos, &link);)
		link_publish(ctx, link.ifindex);
	health_replace_end(ctx->health, RECORD_ADDRESS);
}

static bool is_excluded(const struct plan_context *ctx, const char *name)
{
	const struct node *node = cache_find(ctx->cache, API_NODE, NULL, name);

	return node && !ctx->opt->ignore_exclude_lb &&
	       labels_get(&node->obj.meta.labels, ANNOUNCE_EXCLUDE_LABEL);
}

const char *node_addresses_find_holder(const struct plan_context *ctx, const struct ip *ip)
{
	const struct health_node *self = health_self(ctx->health), *node = self;
	char key[IP_STR_MAX];
	size_t n = health_count(ctx->health, RECORD_ADDRESS, ip_format(ip, key));
	bool is_floating = n > 1 || ctx->n_nodes == 1;
	const char *holder = NULL;

	for (size_t pos = 0; n > 0 && node; node = health_next_peer(ctx->health, &pos)) {
		struct rd record = health_record(node, RECORD_ADDRESS, key);

		if (node != self && !node_is_active(node->state))
			continue;
		if (rd_left(&record) > 0)
			holder = node->name;
		else if (!is_excluded(ctx, node->name))
			is_floating = false;
	}
	return is_floating ? NULL : holder;
}
