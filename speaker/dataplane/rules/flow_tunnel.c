/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The chains of flow forwarding that guard the VXLAN interface.
 */
#include <net/if.h>

#include "speaker/dataplane/protocol/tunnel.h"
#include "speaker/dataplane/rules/flows_impl.h"

#define SET_TUNNEL_ENDPOINTS "tunnel-endpoints" /* remote tunnel endpoints */

/* Adds the tunnel endpoints of the peers in other subnets. */
static void add_tunnel_endpoints(struct nft *n, const struct flow_peer *peers, size_t n_peers)
{
	const struct layout *l = flow_layout(n);
	const struct nft_set endpoints = {SET_TUNNEL_ENDPOINTS, 0, l->type, l->len, 0, 0, 0};

	nft_add_set(n, &endpoints);
	for (size_t i = 0; i < n_peers; i++) {
		if (peers[i].remote.family != (l->len == 4 ? IP_V4 : IP_V6))
			continue;
		nft_add_element(n, SET_TUNNEL_ENDPOINTS,
				(struct nft_element){peers[i].remote.b, l->len});
	}
}

/*
 * The input chain runs after DNAT and IPVS, so that it does not drop the traffic of a Service that
 * uses the tunnel's UDP port.
 */
#define PRIORITY_AFTER_IPVS 200

/* Opens a rule for VXLAN packets, and loads the IP at `offset` in the header into ADDRESS. */
static void tunnel_rule_begin(struct nft *n, const char *chain, uint32_t offset)
{
	static const uint8_t port[2] = {TUNNEL_PORT >> 8, TUNNEL_PORT & 0xff};

	nft_rule_begin(n, chain);
	nft_match_protocol(n, true, IPPROTO_UDP);
	nft_payload(n, NFT_PAYLOAD_TRANSPORT_HEADER, 2, sizeof(port), REST);
	nft_cmp(n, true, REST, port, sizeof(port));
	nft_payload(n, NFT_PAYLOAD_NETWORK_HEADER, offset, flow_layout(n)->len, ADDRESS);
}

/*
 * Admits VXLAN packets only from a peer's tunnel endpoint to the local one. Masquerading would give
 * a pod's packet such addresses, so no packet is forwarded to a peer's endpoint either.
 */
static void add_tunnel_port_filter(struct nft *n, const struct flow_peer *peers, size_t n_peers)
{
	const struct layout *l = flow_layout(n);
	const struct ip *local = tunnel_local(peers, n_peers);

	add_tunnel_endpoints(n, peers, n_peers);
	nft_add_base_chain(n, "input", "filter", NF_INET_LOCAL_IN, PRIORITY_AFTER_IPVS);
	tunnel_rule_begin(n, "input", l->source);
	nft_lookup(n, SET_TUNNEL_ENDPOINTS, false, ADDRESS, 0);
	nft_rule_end_with(n, NF_DROP, NULL);
	if (IP_BITS(local->family) == 8 * l->len) {
		tunnel_rule_begin(n, "input", l->destination);
		nft_cmp(n, false, ADDRESS, local->b, l->len);
		nft_rule_end_with(n, NF_DROP, NULL);
	}
	nft_add_base_chain(n, "forward", "filter", NF_INET_FORWARD, 0);
	tunnel_rule_begin(n, "forward", l->destination);
	nft_lookup(n, SET_TUNNEL_ENDPOINTS, true, ADDRESS, 0);
	nft_rule_end_with(n, NF_DROP, NULL);
}

void flow_add_tunnel(struct nft *n, const struct flow_peer *peers, size_t n_peers)
{
	static const char device[IFNAMSIZ] = TUNNEL_NAME;

	nft_add_chain(n, "tunnel");
	nft_rule_begin(n, "prerouting");
	nft_meta(n, NFT_META_IIFNAME, NFT_REG_1);
	nft_cmp(n, true, NFT_REG_1, device, sizeof(device));
	nft_rule_end_with(n, NFT_GOTO, "tunnel");

	flow_too_big_rule_begin(n, "tunnel");
	mark_match_error(n, true);
	nft_rule_end_with(n, NFT_JUMP, "too-big");
	nft_rule_begin(n, "tunnel");
	nft_match_protocol(n, false, IPPROTO_TCP);
	nft_rule_end_with(n, NF_DROP, NULL);
	flow_jump_if_marked(n, "tunnel");
	nft_rule_begin(n, "tunnel");
	nft_rule_end_with(n, NF_DROP, NULL);
	add_tunnel_port_filter(n, peers, n_peers);
}
