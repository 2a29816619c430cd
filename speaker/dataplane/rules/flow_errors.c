/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The chain of flow forwarding for the ICMP errors of path MTU discovery.
 */
#include "speaker/dataplane/rules/flows_impl.h"
#include "speaker/dataplane/rules/tables.h"

#define EMBEDDED 8 /* offset of the offending packet in an ICMP error */

void flow_too_big_rule_begin(struct nft *n, const char *chain)
{
	/* The type and code of "fragmentation needed" and of "packet too big". */
	static const uint8_t v4[] = {3, 4}, v6[] = {2, 0};
	bool is_v4 = n->family == NFPROTO_IPV4;

	nft_rule_begin(n, chain);
	nft_match_protocol(n, true, is_v4 ? IPPROTO_ICMP : IPPROTO_ICMPV6);
	nft_payload(n, NFT_PAYLOAD_TRANSPORT_HEADER, 0, sizeof(v4), REST);
	nft_cmp(n, true, REST, is_v4 ? v4 : v6, sizeof(v4));
}

/*
 * Adds rules that return from "too-big" unless the error is about a TCP reply from a Service port.
 */
static void add_too_big_returns(struct nft *n)
{
	const struct layout *l = flow_layout(n);
	uint32_t protocol = n->family == NFPROTO_IPV4 ? 9 : 6; /* offset in the IP header */
	uint32_t header_len = l->destination + l->len;

	nft_rule_begin(n, "too-big");
	nft_payload(n, NFT_PAYLOAD_TRANSPORT_HEADER, EMBEDDED + protocol, 1, REST);
	nft_cmp(n, false, REST, &(uint8_t){IPPROTO_TCP}, 1);
	nft_rule_end_with(n, NFT_RETURN, NULL);
	nft_rule_begin(n, "too-big");
	nft_payload(n, NFT_PAYLOAD_TRANSPORT_HEADER, EMBEDDED + l->source, l->len, l->to);
	nft_payload(n, NFT_PAYLOAD_TRANSPORT_HEADER, EMBEDDED + header_len, 2, l->to_port);
	nft_lookup(n, SET_SERVICES, false, l->to, 0);
	nft_rule_end_with(n, NFT_RETURN, NULL);
	nft_rule_begin(n, "too-big");
	ruleset_match_lease(n, false);
	nft_rule_end_with(n, NFT_RETURN, NULL);
}

/*
 * A router sends its errors to the VIP, so they reach the VIP's owner rather than the node that
 * tracks the connection. Without them, a pod that has forgotten the path MTU retransmits its large
 * segments forever. The errors are rare, so each one is copied to all peers. They have their own
 * rate limit, because no source range restricts their senders.
 */
void flow_add_too_big(struct nft *n, const struct dataplane_view *v)
{
	add_too_big_returns(n);
	nft_rule_begin(n, "too-big");
	flow_match_state(n, STATE_RELATED);
	mark_set_error(n, false);
	nft_count(n, flow_counter_names[FLOW_ACCEPTED]);
	nft_rule_end_with(n, NF_ACCEPT, NULL);

	nft_rule_begin(n, "too-big");
	mark_match_error(n, true);
	nft_count(n, flow_counter_names[FLOW_UNKNOWN]);
	nft_rule_end_with(n, NF_DROP, NULL);

	nft_rule_begin(n, "too-big");
	flow_match_state(n, STATE_RELATED | STATE_UNTRACKED);
	nft_rule_end_with(n, NFT_RETURN, NULL);
	flow_return_unless_moved(n, v, "too-big");

	nft_rule_begin(n, "too-big");
	nft_limit_over(n, flows_flood_rate(flow_count_reachable(n, v)),
		       flows_flood_rate(flow_count_reachable(n, v)));
	nft_count(n, flow_counter_names[FLOW_RATE_LIMITED]);
	nft_rule_end_with(n, NF_DROP, NULL);

	nft_rule_begin(n, "too-big");
	mark_set_error(n, true);
	nft_count(n, flow_counter_names[FLOW_FLOODED]);
	nft_rule_end(n);
	for (size_t i = 0; i < v->n_peers; i++) {
		if (!flow_is_reachable(n, &v->peers[i]))
			continue;
		nft_rule_begin(n, "too-big");
		mark_match_error(n, true);
		nft_value(n, ADDRESS, flow_peer_ip(n, &v->peers[i])->b, flow_layout(n)->len);
		nft_dup(n, ADDRESS);
		nft_rule_end(n);
	}
	nft_rule_begin(n, "too-big");
	nft_rule_end_with(n, NF_DROP, NULL);
}
