/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/plan/delivery/return_paths.h"

#include <stdio.h>
#include <sys/param.h>

#include "metallb/xalloc.h"
#include "speaker/net/return_gateway.h"
#include "speaker/net/timers.h"

/* The way to one pool's gateways of one IP family. */
struct path {
	bool works;
	usec_t since;   /* when `works` last changed */
	bool published; /* as missing */
};

static const char *key_format(const struct config_pool *pool, bool v6, char key[RECORD_MAX])
{
	snprintf(key, RECORD_MAX, "%d %s", v6 ? 6 : 4, pool->name);
	return key;
}

/*
 * Updates `path` from this node's links. Returns when the published value follows, or USEC_NEVER.
 */
static usec_t path_update(struct path *path, const struct path *old, bool no_rules,
			  const struct plan_context *ctx, const struct config_gateways *gateways,
			  usec_t now)
{
	struct return_gateway g;
	enum gateway_state state =
		return_gateway_select(gateways->ips, gateways->n, ctx->links, &g);
	bool works = state == GATEWAY_USABLE && !no_rules;

	*path = (struct path){works, old && old->works == works ? old->since : now, !works};
	if (!old || old->published == path->published)
		return USEC_NEVER;
	/* IPv6 addresses return late after their link was briefly set down. */
	bool settles = works || (state == GATEWAY_OFF_LINK && g.ip.family == IP_V6);
	usec_t at =
		path->since + (settles ? LINK_SETTLE : SUSPECT_AFTER(health_timeout(ctx->health)));

	if (now >= at)
		return USEC_NEVER;
	path->published = old->published;
	return at;
}

void return_paths_publish(struct return_paths *r, const struct plan_context *ctx, usec_t now)
{
	_cleanup_(table_fini) struct table before = r->paths;
	const struct config *cfg = ctx->cfg;
	size_t n_pools = cfg && ctx->opt->data_plane ? cfg->n_pools : 0;
	char key[RECORD_MAX];

	table_init(&r->paths);
	r->due = USEC_NEVER;
	for (size_t i = 0; i < n_pools; i++) {
		for (int v6 = 0; v6 <= 1; v6++) {
			const struct config_gateways *gateways = &cfg->pools[i].return_gateways[v6];

			if (gateways->n == 0)
				continue;
			key_format(&cfg->pools[i], v6, key);
			struct path *path = table_ensure(&r->paths, key, sizeof(*path));
			usec_t at = path_update(path, table_find(&before, key), r->no_rules, ctx,
						gateways, now);

			r->due = MIN(at, r->due);
			health_publish_key(ctx->health, RECORD_NO_GATEWAY, key, path->published);
		}
	}
	table_for_each (&before, e)
		if (!table_find(&r->paths, e->key))
			health_publish_key(ctx->health, RECORD_NO_GATEWAY, e->key, false);
}

static void retained_delete(struct return_paths *r, const char *node)
{
	struct table *keys = table_find(&r->retained, node);

	if (!keys)
		return;
	table_fini(keys);
	table_del(&r->retained, node);
}

void return_paths_node_changed(struct return_paths *r, const struct health_node *node)
{
	const char *key;
	struct rd value;

	retained_delete(r, node->name);
	if (node->state != NODE_RESTARTING)
		return;
	for (size_t pos = 0; (key = health_next_record(node, RECORD_NO_GATEWAY, &pos, &value));)
		table_set(table_ensure(&r->retained, node->name, sizeof(struct table)), key, r);
}

void return_paths_fini(struct return_paths *r)
{
	table_for_each (&r->retained, e)
		table_fini(e->value);
	table_fini(&r->retained);
	table_fini(&r->paths);
}

bool return_path_is_missing(const struct return_paths *r, const struct health_node *node,
			    const struct config_pool *pool, const struct ip *vip)
{
	bool v6 = vip->family == IP_V6;
	char key[RECORD_MAX];

	if (!pool || pool->return_gateways[v6].n == 0)
		return false;
	struct rd record = health_record(node, RECORD_NO_GATEWAY, key_format(pool, v6, key));
	const struct table *retained = table_find(&r->retained, node->name);

	return rd_left(&record) > 0 || (retained && table_find(retained, key));
}
