/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Counts a Service's endpoints by node. A tenant decides how many endpoints there are and which
 * nodes they name, so this is the only pass over them, and it stores nothing for an unknown node.
 */
#include <sys/param.h>

#include "lib/announce/view.h"

static const struct view_node *node_find(const struct announce_view *view, const char *name)
{
	return strs_item_find(view->nodes, view->n_nodes, sizeof(*view->nodes),
			      offsetof(struct view_node, name), name);
}

static bool node_has_ip(const struct view_node *node, const struct ip *ip)
{
	for (size_t i = 0; i < node->n_ips; i++)
		if (ip_eq(&node->ips[i], ip))
			return true;
	return false;
}

static void host_add(struct announce_host *host, const struct view_node *node,
		     const struct endpointslice *slice, const struct endpoint *ep)
{
	bool terminating = ep->terminating == TRI_TRUE;
	enum announce_endpoints state =
		terminating ? ANNOUNCE_ENDPOINTS_DRAINING : ANNOUNCE_ENDPOINTS_READY;

	host->node = node->name;
	host->best = MAX(state, host->best);
	host->has_terminating |= terminating;
	host->has_address |= ep->has_address;
	host->n_serving++;
	host->n_host_network += node_has_ip(node, &ep->address);
	if (!ep->has_address || ep->ready == TRI_FALSE)
		return;
	host->n_ready_v4 += strcmp(slice->address_type, "IPv6") != 0;
	host->n_ready_v6 += strcmp(slice->address_type, "IPv4") != 0;
}

const struct announce_counts *announce_count(const struct announce_view *view,
					     const struct announce_service *in, struct arena *a)
{
	struct announce_counts *c = arena_alloc(a, sizeof(*c));
	size_t max = 0;

	for (size_t i = 0; i < in->n_slices; i++)
		max += in->slices[i]->n_endpoints;
	c->view = view;
	c->hosts = arena_calloc(a, MIN(max, view->n_nodes), sizeof(*c->hosts));
	c->positions = arena_calloc(a, view->n_nodes, sizeof(*c->positions));
	for (size_t i = 0; i < in->n_slices; i++) {
		slice_for_each (in->slices[i], ep) {
			c->has_terminating |= ep.terminating == TRI_TRUE;
			if (!announce_endpoint_is_serving(&ep))
				continue;
			const struct view_node *node = node_find(view, ep.node_name);

			c->n_serving++;
			c->n_without_node += !ep.node_name[0];
			c->has_address |= ep.has_address;
			if (!node)
				continue;
			uint32_t *position = &c->positions[node - view->nodes];

			if (*position == 0)
				*position = (uint32_t)++c->n_hosts;
			host_add(&c->hosts[*position - 1], node, in->slices[i], &ep);
		}
	}
	return c;
}

const struct announce_host *announce_host_of(const struct announce_counts *c, const char *node)
{
	static const struct announce_host empty;
	const struct view_node *found = node_find(c->view, node);
	uint32_t position = found ? c->positions[found - c->view->nodes] : 0;

	return position > 0 ? &c->hosts[position - 1] : &empty;
}
