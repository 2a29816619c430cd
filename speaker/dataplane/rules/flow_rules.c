/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The expressions that the chains of flow forwarding share.
 */
#include "speaker/dataplane/rules/flows_impl.h"

#include <sys/param.h>

#include "speaker/dataplane/rules/clients.h"
#include "speaker/dataplane/rules/tables.h"

/* offsets in the TCP header */
#define TCP_NUMBERS 4
#define TCP_FLAGS   13

/* Rate limits per VIP and second: copies to all peers together, and flooded segments. */
#define COPY_RATE_MAX  20000
#define FLOOD_RATE_MAX 10000

const struct layout *flow_layout(const struct nft *n)
{
	static const struct layout v4 = {TYPE_IPV4,    4,  12, 16, NFT_REG32_01, NFT_REG32_02,
					 NFT_REG32_03, 16, 8};
	static const struct layout v6 = {TYPE_IPV6,    16,           8,  24, NFT_REG32_04,
					 NFT_REG32_05, NFT_REG32_09, 40, 20};

	return n->family == NFPROTO_IPV4 ? &v4 : &v6;
}

void flow_load_service(struct nft *n)
{
	const struct layout *l = flow_layout(n);

	nft_payload(n, NFT_PAYLOAD_NETWORK_HEADER, l->destination, l->len, l->to);
	nft_payload(n, NFT_PAYLOAD_TRANSPORT_HEADER, 2, 2, l->to_port);
}

void flow_load_connection(struct nft *n)
{
	const struct layout *l = flow_layout(n);

	nft_payload(n, NFT_PAYLOAD_NETWORK_HEADER, l->source, l->len, NFT_REG32_00);
	nft_payload(n, NFT_PAYLOAD_TRANSPORT_HEADER, 0, 2, l->port);
	flow_load_service(n);
}

void flow_load_sender(struct nft *n)
{
	nft_payload(n, NFT_PAYLOAD_LL_HEADER, 6, MAC_LEN, REST);
}

void flow_match_flag(struct nft *n, uint8_t flag)
{
	static const uint8_t none;

	nft_payload(n, NFT_PAYLOAD_TRANSPORT_HEADER, TCP_FLAGS, 1, REST);
	nft_bitwise(n, REST, &flag, &none, 1);
	nft_cmp(n, true, REST, &flag, 1);
}

void flow_match_state(struct nft *n, uint32_t states)
{
	static const uint32_t none;

	nft_ct(n, NFT_CT_STATE, REST);
	nft_bitwise(n, REST, &states, &none, sizeof(states));
	nft_cmp(n, false, REST, &none, sizeof(none));
}

void flow_record_client(struct nft *n, enum nft_dynset_ops op, uint64_t timeout_ms)
{
	flow_load_connection(n);
	nft_payload(n, NFT_PAYLOAD_TRANSPORT_HEADER, TCP_NUMBERS, 8, REST);
	nft_dynset(n, SET_CLIENTS, op, NFT_REG32_00, REST, timeout_ms);
}

void flow_add_returns(struct nft *n, const char *chain)
{
	nft_rule_begin(n, chain);
	flow_load_service(n);
	nft_lookup(n, SET_SERVICES, false, flow_layout(n)->to, 0);
	nft_rule_end_with(n, NFT_RETURN, NULL);
	nft_rule_begin(n, chain);
	ruleset_match_lease(n, false);
	nft_rule_end_with(n, NFT_RETURN, NULL);
}

void flow_return_unless_moved(struct nft *n, const struct dataplane_view *v, const char *chain)
{
	const struct layout *l = flow_layout(n);

	if (!v->on_demand)
		return;
	nft_rule_begin(n, chain);
	nft_payload(n, NFT_PAYLOAD_NETWORK_HEADER, l->destination, l->len, l->to);
	nft_lookup(n, SET_MOVED, false, l->to, 0);
	nft_rule_end_with(n, NFT_RETURN, NULL);
}

void flow_jump_if_marked(struct nft *n, const char *chain)
{
	nft_rule_begin(n, chain);
	mark_match(n, false, MARK_NONE);
	nft_rule_end_with(n, NFT_JUMP, "marked");
}

const struct ip *flow_peer_ip(const struct nft *n, const struct flow_peer *peer)
{
	return n->family == NFPROTO_IPV4 ? &peer->v4 : &peer->v6;
}

bool flow_is_reachable(const struct nft *n, const struct flow_peer *peer)
{
	return flow_peer_ip(n, peer)->family != IP_NONE && peer->n_macs > 0;
}

uint32_t flow_count_reachable(const struct nft *n, const struct dataplane_view *v)
{
	uint32_t count = 0;

	for (size_t i = 0; i < v->n_peers; i++)
		count += flow_is_reachable(n, &v->peers[i]);
	return count;
}

uint32_t flows_flood_rate(size_t n_peers)
{
	uint32_t rate = (uint32_t)(COPY_RATE_MAX / (n_peers ?: 1));

	return MIN(rate, FLOOD_RATE_MAX);
}
