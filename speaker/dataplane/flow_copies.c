/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The chains of flow forwarding that receive the copies from peers.
 */
#include <stdio.h>
#include <string.h>

#include "metallb/xalloc.h"
#include "speaker/dataplane/flows_impl.h"

#define CONFIRMED_MS 500 /* how long a peer's claim to a connection is valid */
#define KNOWN_MS     60000
#define CHAIN_MAX    32

/*
 * Adds the rules that handle a peer's reply that it owns a connection. Uses a chain per peer,
 * because nft(8) cannot list a rule that stores a map's result in a map.
 */
void flow_add_reply(struct nft *n)
{
	nft_rule_begin(n, "reply");
	flow_load_connection(n);
	nft_lookup(n, "flooded", false, NFT_REG32_00, 0);
	nft_rule_end_with(n, NF_DROP, NULL);

	nft_rule_begin(n, "reply");
	flow_load_sender(n);
	nft_lookup_goto(n, SET_CHAINS, REST);
	nft_rule_end(n);

	nft_rule_begin(n, "reply");
	nft_rule_end_with(n, NF_DROP, NULL);
}

static void add_peer(struct nft *n, const char *chain, const struct ip *ip)
{
	nft_rule_begin(n, chain);
	flow_load_connection(n);
	nft_value(n, ADDRESS, ip->b, flow_layout(n)->len);
	nft_dynset(n, "known", NFT_DYNSET_OP_UPDATE, NFT_REG32_00, ADDRESS, KNOWN_MS);
	nft_dynset(n, "confirmed", NFT_DYNSET_OP_UPDATE, NFT_REG32_00, 0, CONFIRMED_MS);
	nft_dynset(n, "awaiting-reply", NFT_DYNSET_OP_DELETE, NFT_REG32_00, 0, 0);
	nft_dynset(n, "flooded", NFT_DYNSET_OP_DELETE, NFT_REG32_00, 0, 0);
	nft_rule_end_with(n, NF_DROP, NULL);
}

void flow_add_marked(struct nft *n)
{
	flow_add_returns(n, "marked");
	nft_rule_begin(n, "marked");
	flow_load_sender(n);
	nft_lookup(n, SET_NODES, false, REST, 0);
	nft_rule_end_with(n, NFT_RETURN, NULL);

	nft_rule_begin(n, "marked");
	mark_match(n, true, MARK_REPLY);
	nft_rule_end_with(n, NFT_GOTO, "reply");

	nft_rule_begin(n, "marked");
	flow_match_state(n, STATE_NEW | STATE_INVALID | STATE_UNTRACKED);
	nft_count(n, flow_counter_names[FLOW_UNKNOWN]);
	nft_rule_end_with(n, NF_DROP, NULL);

	/* This node tracks the connection, so restore the client's segment and accept it. */
	nft_rule_begin(n, "marked");
	mark_match(n, true, MARK_QUERY);
	flow_load_sender(n);
	nft_lookup(n, SET_ADDRESSES, true, REST, ADDRESS);
	mark_send_copy(n, MARK_REPLY, ADDRESS);
	mark_remove(n, MARK_REPLY);
	nft_count(n, flow_counter_names[FLOW_ACCEPTED]);
	nft_rule_end_with(n, NF_ACCEPT, NULL);

	nft_rule_begin(n, "marked");
	mark_remove(n, MARK_FORWARD);
	nft_count(n, flow_counter_names[FLOW_ACCEPTED]);
	nft_rule_end_with(n, NF_ACCEPT, NULL);

	/* Drop the segment if the rules above could not remove its mark. */
	nft_rule_begin(n, "marked");
	nft_rule_end_with(n, NF_DROP, NULL);
}

/* Reports whether MAC address `k` of peer `i` is a duplicate. The first occurrence wins. */
static bool is_duplicate_mac(const struct nft *n, const struct flow_peer *peers, size_t i, size_t k)
{
	const struct mac *mac = &peers[i].macs[k];

	for (size_t p = 0; p <= i; p++)
		for (size_t m = 0;
		     flow_is_reachable(n, &peers[p]) && m < (p < i ? peers[p].n_macs : k); m++)
			if (mac_eq(&peers[p].macs[m], mac))
				return true;
	return false;
}

static void add_macs(struct nft *n, const char *set, const struct flow_peer *peers, size_t n_peers)
{
	for (size_t i = 0; i < n_peers; i++) {
		const struct flow_peer *p = &peers[i];
		char chain[CHAIN_MAX];

		snprintf(chain, sizeof(chain), "peer-%zu", i);
		for (size_t k = 0; flow_is_reachable(n, p) && k < p->n_macs; k++) {
			struct nft_element element = {p->macs[k].b, MAC_LEN,
						      .data_len = flow_layout(n)->len};

			if (strcmp(set, SET_CHAINS) == 0)
				element.chain = chain;
			else if (strcmp(set, SET_ADDRESSES) == 0)
				element.data = flow_peer_ip(n, p)->b;
			if (!is_duplicate_mac(n, peers, i, k))
				nft_add_element(n, set, element);
		}
	}
}

void flow_add_peers(struct nft *n, const struct flow_peer *peers, size_t n_peers)
{
	static const char *const sets[] = {SET_NODES, SET_ADDRESSES, SET_CHAINS};

	for (size_t i = 0; i < n_peers; i++) {
		char chain[CHAIN_MAX];

		if (!flow_is_reachable(n, &peers[i]))
			continue;
		snprintf(chain, sizeof(chain), "peer-%zu", i);
		nft_add_chain(n, chain);
		add_peer(n, chain, flow_peer_ip(n, &peers[i]));
	}
	for (size_t i = 0; i < ARRAY_SIZE(sets); i++)
		add_macs(n, sets[i], peers, n_peers);
}
