/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/plan/bgp/local_peer.h"

#include <string.h>

static bool same_gateway_scope(const struct config_peer *a, const struct config_peer *b)
{
	return a->gateway_family == b->gateway_family && strcmp(a->interface, b->interface) == 0 &&
	       strcmp(a->vrf, b->vrf) == 0;
}

static void gateway_choose(struct local_peer *l, const struct local_peer_inputs *in, usec_t now)
{
	const struct config_peer *spec = l->spec;
	const struct local_peer *old =
		in->previous && same_gateway_scope(in->previous->spec, spec) ? in->previous : NULL;
	struct links_gateway best;

	if (old)
		l->gateway = old->gateway;
	best = l->gateway;
	if (!links_choose_gateway(in->links, spec->gateway_family, spec->interface, spec->vrf,
				  &best))
		return;
	if (old && in->established) {
		usec_t at = old->switch_at != USEC_NEVER ? old->switch_at
							 : now + LOCAL_PEER_GATEWAY_HOLD;

		if (now < at) {
			l->switch_at = at;
			return;
		}
	}
	l->gateway = best;
}

void local_peer_resolve(const struct config_peer *spec, const struct local_peer_inputs *in,
			usec_t now, struct local_peer *out)
{
	*out = (struct local_peer){.spec = spec, .switch_at = USEC_NEVER};
	if (!config_peer_resolve(spec, in->node, &out->peer, &out->error) ||
	    spec->gateway_family == IP_NONE)
		return;
	gateway_choose(out, in, now);
	out->peer.address = out->gateway.ip;
	if (out->gateway.ip.family == IP_NONE)
		err_set(&out->error,
			"spec.peerAddressFrom: the node has no IPv%d default gateway%s%s%s%s",
			spec->gateway_family, *spec->interface ? " on interface " : "",
			spec->interface, *spec->vrf ? " in VRF " : "", spec->vrf);
	else if (ip_is_link_local(&out->gateway.ip))
		out->peer.interface = out->gateway.interface;
}

bool local_peer_may_switch(const struct local_peer *l, const struct links *links)
{
	const struct config_peer *spec = l->spec;
	struct links_gateway best = l->gateway;

	if (spec->gateway_family == IP_NONE)
		return false;
	return l->switch_at != USEC_NEVER ||
	       links_choose_gateway(links, spec->gateway_family, spec->interface, spec->vrf, &best);
}
