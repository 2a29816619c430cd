/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A BGPPeer with this node's values: those from its Node object, and its default gateway. No I/O.
 */
#ifndef SPEAKER_PLAN_BGP_LOCAL_PEER_H
#define SPEAKER_PLAN_BGP_LOCAL_PEER_H

#include "metallb/config.h"
#include "speaker/net/links.h"

/* How long an established session stays with a router that is no longer the default gateway. */
#define LOCAL_PEER_GATEWAY_HOLD (10 * USEC_PER_SEC)

/* Must not be copied, because peer.interface can point into `gateway`. */
struct local_peer {
	const struct config_peer *spec; /* as configured for all nodes; borrowed */
	struct config_peer peer;        /* with this node's values */
	struct err error;               /* why a value is unknown; an empty message if none is */
	struct links_gateway gateway;   /* the default gateway in use; IP_NONE if there is none */
	usec_t switch_at;               /* when to change to a better gateway, or USEC_NEVER */
};

struct local_peer_inputs {
	const struct meta *node; /* of this node's Node object, or NULL */
	const struct links *links;
	const struct local_peer *previous; /* the last result for this BGPPeer, or NULL */
	bool established;                  /* The session with `previous` is established. */
};

/*
 * Resolves `spec` into *out. The previous gateway is kept while the node has no other. Call again
 * when an input changes, and at out->switch_at.
 */
void local_peer_resolve(const struct config_peer *spec, const struct local_peer_inputs *in,
			usec_t now, struct local_peer *out);
/* Reports whether `links` has a better gateway for the peer, or a change of gateway is pending. */
bool local_peer_may_switch(const struct local_peer *l, const struct links *links);

#endif
