/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Selects the return gateway that this node uses for a pool. No I/O.
 */
#ifndef SPEAKER_NET_RETURN_GATEWAY_H
#define SPEAKER_NET_RETURN_GATEWAY_H

#include "speaker/net/netlink_parse.h"

struct links;

/* A pool's return gateway that is on-link. Several pools can have the same one. */
struct return_gateway {
	struct ip ip;
	unsigned prefix_len, ifindex; /* of this node's address in the gateway's subnet */
	char interface[NL_NAME_MAX];
	const char *pool;
	const struct prefix *subnets; /* the interface's other subnets; set by the data plane */
	size_t n_subnets;
};

/* Whether this node can send packets to a gateway, from best to worst. */
enum gateway_state {
	GATEWAY_USABLE,
	GATEWAY_LINK_DOWN, /* on-link, but the interface is down or has no carrier */
	GATEWAY_OWN_IP,
	GATEWAY_OFF_LINK,
};

/*
 * Selects the first of the `n` gateways in `ips` that has the best state, and returns that state.
 * `n` is at least 1. Sets out->ip, and the subnet and the interface if the gateway is on-link.
 */
enum gateway_state return_gateway_select(const struct ip *ips, size_t n, const struct links *links,
					 struct return_gateway *out);

#endif
