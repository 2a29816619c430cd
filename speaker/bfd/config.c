/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Converts a BGPPeer and its BFDProfile to a session configuration: applies FRR's defaults and
 * selects single-hop or multihop. No I/O.
 */
#include <string.h>

#include "speaker/bfd/bfd.h"

#define INTERVAL_DEFAULT_MS 300
#define MULT_DEFAULT        3
#define MIN_TTL_DEFAULT     254
#define ECHO_DEFAULT_MS     50

bool bfd_path_eq(const struct bfd_path *a, const struct bfd_path *b)
{
	return ip_eq(&a->remote, &b->remote) && ip_eq(&a->local, &b->local) &&
	       a->ifindex == b->ifindex && a->multihop == b->multihop &&
	       strcmp(a->vrf, b->vrf) == 0;
}

bool bfd_params_eq(const struct bfd_params *a, const struct bfd_params *b)
{
	return a->min_tx == b->min_tx && a->min_rx == b->min_rx && a->mult == b->mult &&
	       a->passive == b->passive && a->echo == b->echo && a->echo_rx == b->echo_rx;
}

static int64_t or_default(int64_t value, int64_t fallback)
{
	return value == BFD_UNSET ? fallback : value;
}

static uint32_t interval_us(int64_t ms, int64_t fallback)
{
	return (uint32_t)(or_default(ms, fallback) * USEC_PER_MSEC);
}

static bool is_multihop(const struct config_peer *peer, const struct bfd_route *route)
{
	/* These sessions cross routers without ebgpMultiHop, so the route decides. */
	bool may_be_distant = config_peer_is_internal(peer) || peer->peer_asn == peer->my_asn ||
			      peer->ttl_security_hops > 1;

	return peer->ebgp_multihop || (may_be_distant && !route->connected && route->ifindex == 0);
}

void bfd_session_config_build(const struct config_peer *peer, const struct config_bfd *profile,
			      const struct bfd_route *route, struct bfd_session_config *out)
{
	bool in_vrf = peer->vrf && *peer->vrf;

	*out = (struct bfd_session_config){
		.path = {.remote = route->remote,
			 .local = peer->source_address,
			 .ifindex = route->ifindex,
			 .multihop = is_multihop(peer, route)},
		.params = {.min_tx = interval_us(profile->transmit_interval, INTERVAL_DEFAULT_MS),
			   .min_rx = interval_us(profile->receive_interval, INTERVAL_DEFAULT_MS),
			   .mult = (uint8_t)or_default(profile->detect_multiplier, MULT_DEFAULT),
			   .passive = profile->passive_mode},
		.min_ttl = (uint8_t)or_default(profile->minimum_ttl, MIN_TTL_DEFAULT),
	};
	if (profile->echo_mode && !out->path.multihop && !in_vrf &&
	    !(route->remote.family == IP_V6 && ip_is_link_local(&route->remote)))
		out->params.echo = interval_us(profile->echo_interval, ECHO_DEFAULT_MS);
	if (route->forwarding)
		out->params.echo_rx = out->params.echo;
	if (in_vrf)
		memcpy(out->path.vrf, peer->vrf, strnlen(peer->vrf, sizeof(out->path.vrf) - 1));
}
