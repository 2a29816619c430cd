/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/net/return_gateway.h"

#include <stdio.h>

#include "speaker/net/links.h"

static enum gateway_state resolve(struct return_gateway *g, const struct links *links)
{
	struct prefix subnet;
	unsigned ifindex = links_find_subnet(links, &g->ip, &subnet);

	if (links_find_by_address(links, &g->ip))
		return GATEWAY_OWN_IP;
	if (!ifindex || subnet.len == 0)
		return GATEWAY_OFF_LINK;
	g->ifindex = ifindex;
	g->prefix_len = subnet.len;
	snprintf(g->interface, sizeof(g->interface), "%s", links_name(links, ifindex));
	return links_has_carrier(links, ifindex) ? GATEWAY_USABLE : GATEWAY_LINK_DOWN;
}

enum gateway_state return_gateway_select(const struct ip *ips, size_t n, const struct links *links,
					 struct return_gateway *out)
{
	enum gateway_state best = GATEWAY_OFF_LINK;

	*out = (struct return_gateway){ips[0]};
	for (size_t i = 0; i < n && best != GATEWAY_USABLE; i++) {
		struct return_gateway g = {ips[i]};
		enum gateway_state state = resolve(&g, links);

		if (state < best) {
			best = state;
			*out = g;
		}
	}
	return best;
}
