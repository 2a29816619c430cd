/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Recognizes VIPs that belong to the infrastructure. Announcing the default gateway or another
 * node's IP would cut off that router or node.
 */
#include <string.h>

#include "lib/announce/view.h"
#include "metallb/xalloc.h"

struct node_ips {
	struct node_ip *items;
	size_t n, cap;
};

static int node_ip_cmp(const void *pa, const void *pb)
{
	const struct node_ip *a = pa, *b = pb;
	int c = ip_cmp(&a->ip, &b->ip);

	return c ? c : strcmp(a->node, b->node);
}

static bool may_be_vip(const struct announce_view *view, const struct ip *ip)
{
	return config_may_have_vip(view->cfg, &(struct ip_range){*ip, *ip});
}

static void node_ips_add(struct node_ips *list, const struct announce_view *view, const char *node,
			 const struct strs *addresses)
{
	for (size_t i = 0; *node && i < addresses->n; i++) {
		struct ip ip;

		if (!ip_parse(addresses->items[i], &ip) || !may_be_vip(view, &ip))
			continue;
		ARRAY_GROW(list->items, list->n, list->cap);
		list->items[list->n++] = (struct node_ip){ip, arena_strdup(view->arena, node)};
	}
}

void reserved_collect(struct announce_view *view, const struct announce_inputs *in)
{
	struct node_ips list = {0};

	if (!view->cfg)
		return;
	for (size_t i = 0; i < in->n_nodes; i++)
		node_ips_add(&list, view, in->nodes[i]->obj.meta.name, &in->nodes[i]->addresses);
	for (size_t i = 0; i < in->n_pods; i++)
		node_ips_add(&list, view, in->pods[i]->node_name, &in->pods[i]->pod_ips);
	if (list.n > 1)
		qsort(list.items, list.n, sizeof(*list.items), node_ip_cmp);
	view->node_ips = arena_calloc(view->arena, list.n, sizeof(*list.items));
	for (size_t i = 0; i < list.n; i++)
		if (i == 0 || node_ip_cmp(&list.items[i - 1], &list.items[i]) != 0)
			view->node_ips[view->n_node_ips++] = list.items[i];
	free(list.items);
	reserved_set_gateways(view, in->gateways, in->n_gateways, view->arena);
}

void reserved_set_gateways(struct announce_view *view, const struct ip *gateways, size_t n,
			   struct arena *a)
{
	view->gateways = arena_calloc(a, n, sizeof(*gateways));
	view->n_gateways = 0;
	for (size_t i = 0; view->cfg && i < n; i++)
		if (may_be_vip(view, &gateways[i]))
			view->gateways[view->n_gateways++] = gateways[i];
}

bool reserved_equal(const struct announce_view *a, const struct announce_view *b)
{
	if (a->n_node_ips != b->n_node_ips || a->n_gateways != b->n_gateways)
		return false;
	for (size_t i = 0; i < a->n_node_ips; i++)
		if (node_ip_cmp(&a->node_ips[i], &b->node_ips[i]) != 0)
			return false;
	for (size_t i = 0; i < a->n_gateways; i++)
		if (!ip_eq(&a->gateways[i], &b->gateways[i]))
			return false;
	return true;
}

static int key_ip_cmp(const void *ip, const void *entry)
{
	return ip_cmp(ip, &((const struct node_ip *)entry)->ip);
}

bool reserved_is_node_ip(const struct announce_view *view, const struct ip *ip)
{
	return view->n_node_ips > 0 &&
	       bsearch(ip, view->node_ips, view->n_node_ips, sizeof(struct node_ip), key_ip_cmp);
}

bool reserved_for_other_node(const struct announce_view *view, const struct ip *ip,
			     const char *node)
{
	struct node_ip key = {*ip, node};

	return reserved_is_node_ip(view, ip) &&
	       !bsearch(&key, view->node_ips, view->n_node_ips, sizeof(key), node_ip_cmp);
}

enum announce_reason reserved_reason(const struct announce_view *view, const struct ip *ip)
{
	for (size_t i = 0; i < view->n_gateways; i++)
		if (ip_eq(&view->gateways[i], ip))
			return ANNOUNCE_DEFAULT_GATEWAY;
	return reserved_for_other_node(view, ip, view->opt.node) ? ANNOUNCE_OTHER_NODE_IP
								 : ANNOUNCE_YES;
}
