/* SPDX-License-Identifier: Apache-2.0 */
#include "metallb/causes.h"

#include "metallb/keys.h"

const char *const cause_texts[CAUSE_NONE] = {
	[CAUSE_NOT_SELECTED] =
		"no advertisement selects both the Service and a node with a Ready speaker",
	[CAUSE_NO_LOCAL_ENDPOINT] =
		"externalTrafficPolicy is Local, and no eligible node has a ready pod",
	[CAUSE_NO_SPEAKER] = "its nodes are unreachable or have no ready speaker",
	[CAUSE_EXCLUDED] = ("its nodes have the label " ANNOUNCE_EXCLUDE_LABEL),
	[CAUSE_NO_NETWORK] = "its nodes have the NetworkUnavailable condition",
	[CAUSE_NODE_IP] = "its address is the IP of a node that cannot announce it",
	[CAUSE_GATEWAY] = "its address is the nodes' default gateway",
	[CAUSE_CONFLICTING] = "its BGPAdvertisements give one prefix different localPref values",
	[CAUSE_NO_PEER] = "only BGPAdvertisements select it, and there is no valid BGPPeer whose "
			  "nodeSelectors match a node",
	[CAUSE_OTHER_PEERS] =
		"spec.peers of its BGPAdvertisements names no valid BGPPeer that selects a node",
	[CAUSE_NO_SESSION] = "its nodes have no established BGP session for its BGPAdvertisements",
	[CAUSE_FAMILY] = "no BGP session of its nodes can carry the route",
	[CAUSE_NO_POOL] = "no valid IPAddressPool contains its address",
	[CAUSE_WITHDRAWN] = ("the speaker DaemonSet has the annotation " ANNOTATION_WITHDRAW),
};

enum cause cause_of_reason(enum announce_reason reason)
{
	switch (reason) {
	case ANNOUNCE_NOT_OWNER:
	case ANNOUNCE_NO_ADVERTISEMENT:
		return CAUSE_NOT_SELECTED;
	case ANNOUNCE_NO_LOCAL_ENDPOINTS:
		return CAUSE_NO_LOCAL_ENDPOINT;
	case ANNOUNCE_NODE_EXCLUDED:
		return CAUSE_EXCLUDED;
	case ANNOUNCE_NETWORK_UNAVAILABLE:
		return CAUSE_NO_NETWORK;
	case ANNOUNCE_OTHER_NODE_IP:
		return CAUSE_NODE_IP;
	case ANNOUNCE_CONFLICTING:
		return CAUSE_CONFLICTING;
	case ANNOUNCE_IP_NOT_ALLOWED:
		return CAUSE_NO_POOL;
	case ANNOUNCE_WITHDRAWN:
		return CAUSE_WITHDRAWN;
	default:
		return CAUSE_NONE;
	}
}

enum route_blocker cause_of_unsent(const struct cause_session *s, const struct ip *ip,
				   const char **why)
{
	const char *family_error = ip->family == IP_V6 ? s->ipv6_error : s->ipv4_error;

	if (s->peer && !config_peer_has_family(s->peer, ip)) {
		*why = "the session carries only the address family of spec.peerAddress";
		return BLOCKER_PEER_FAMILY;
	}
	if (family_error && *family_error) {
		*why = family_error;
		return BLOCKER_FAMILY;
	}
	*why = s->error;
	return *why ? BLOCKER_SESSION : BLOCKER_NONE;
}
