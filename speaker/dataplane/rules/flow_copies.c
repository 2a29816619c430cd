/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The chains of flow forwarding that receive the copies from peers.
 */
#include <stdio.h>
#include <string.h>

#include "metallb/xalloc.h"
#include "speaker/dataplane/rules/flows_impl.h"

#define CONFIRMED_MS 500 /* how long a peer's claim or denial is valid */
#define KNOWN_MS     60000
#define CLIENT_MS    86400000 /* kube-proxy's conntrack timeout for an established connection */
#define CHAIN_MAX    32

/* After the filters, and before IPVS (98) takes the packet. */
#define PRIORITY_CLAIM 90

#define DIRECTION_ORIGINAL 0 /* IP_CT_DIR_ORIGINAL */

/* ---- on the node that has sent a query ---- */

/* Loads the key of SET_DENIED. */
static void load_denial(struct nft *n, const struct ip *peer)
{
	const struct layout *l = flow_layout(n);

	flow_load_connection(n);
	nft_value(n, NFT_REG32_00 + l->connection / 4, peer->b, l->len);
}

/* Uses a chain per peer, because nft(8) cannot list a rule that stores a map's result in a map. */
static void add_reply(struct nft *n)
{
	nft_rule_begin(n, "reply");
	flow_load_connection(n);
	nft_lookup(n, SET_FLOODED, false, NFT_REG32_00, 0);
	nft_rule_end_with(n, NF_DROP, NULL);

	/* An update would keep the old numbers. */
	nft_rule_begin(n, "reply");
	mark_match(n, true, MARK_REPLY);
	flow_record_client(n, NFT_DYNSET_OP_DELETE, 0);
	flow_record_client(n, NFT_DYNSET_OP_ADD, CLIENT_MS);
	nft_rule_end(n);

	nft_rule_begin(n, "reply");
	flow_load_sender(n);
	nft_lookup_goto(n, SET_CHAINS, REST);
	nft_rule_end(n);

	nft_rule_begin(n, "reply");
	nft_rule_end_with(n, NF_DROP, NULL);
}

static void add_peer(struct nft *n, const char *chain, const struct ip *ip)
{
	static const char *const timers[] = {SET_SEARCHED, SET_FLOODED, SET_AWAITING};

	nft_rule_begin(n, chain);
	mark_match(n, true, MARK_REPLY);
	flow_load_connection(n);
	for (size_t i = 0; i < ARRAY_SIZE(timers); i++)
		nft_dynset(n, timers[i], NFT_DYNSET_OP_DELETE, NFT_REG32_00, 0, 0);
	nft_value(n, ADDRESS, ip->b, flow_layout(n)->len);
	nft_dynset(n, SET_KNOWN, NFT_DYNSET_OP_UPDATE, NFT_REG32_00, ADDRESS, KNOWN_MS);
	nft_dynset(n, SET_CONFIRMED, NFT_DYNSET_OP_UPDATE, NFT_REG32_00, 0, CONFIRMED_MS);
	nft_rule_end_with(n, NF_DROP, NULL);

	nft_rule_begin(n, chain);
	mark_match(n, true, MARK_FORWARD);
	load_denial(n, ip);
	nft_dynset(n, SET_DENIED, NFT_DYNSET_OP_UPDATE, NFT_REG32_00, 0, CONFIRMED_MS);
	nft_rule_end_with(n, NFT_GOTO, "denial");

	nft_rule_begin(n, chain);
	nft_rule_end_with(n, NF_DROP, NULL);
}

/*
 * Each denial contains the client's segment, so the last one takes that segment's place. A client
 * that sends only one segment, such as a keepalive probe, thus needs no second one for its reset.
 */
static void add_denial(struct nft *n, const struct dataplane_view *v)
{
	/* The queries go out in the order of the peers, so the last peer usually replies last. */
	for (size_t i = v->n_peers; i-- > 0;) {
		if (!flow_is_reachable(n, &v->peers[i]))
			continue;
		nft_rule_begin(n, "denial");
		load_denial(n, flow_peer_ip(n, &v->peers[i]));
		nft_lookup(n, SET_DENIED, false, NFT_REG32_00, 0);
		nft_rule_end_with(n, NF_DROP, NULL);
	}
	nft_rule_begin(n, "denial");
	mark_remove(n, MARK_FORWARD);
	nft_rule_end_with(n, NFT_JUMP, "unclaimed");

	nft_rule_begin(n, "denial");
	nft_rule_end_with(n, NF_DROP, NULL);
}

/* ---- on the node that receives a query ---- */

/*
 * Claims a connection only when its segment has passed the reverse path check, routing and the
 * filters, because a claim for a segment that is then dropped would leave the client hanging. DNAT
 * has changed the destination by then, so the rule writes the VIP for the copy and changes it back.
 */
static void add_claim(struct nft *n)
{
	const struct layout *l = flow_layout(n);

	nft_rule_begin(n, "claim");
	flow_match_state(n, STATE_ESTABLISHED);
	nft_ct(n, NFT_CT_DIRECTION, REST);
	nft_cmp(n, true, REST, &(uint8_t){DIRECTION_ORIGINAL}, 1);
	nft_ct_original_destination(n, l->to);
	nft_ct_original_port(n, l->to_port);
	nft_lookup(n, SET_SERVICES, true, l->to, 0);
	ruleset_match_lease(n, true);
	flow_load_sender(n);
	nft_lookup(n, SET_ADDRESSES, true, REST, ADDRESS);
	nft_payload(n, NFT_PAYLOAD_NETWORK_HEADER, l->destination, l->len, NFT_REG32_00);
	nft_payload(n, NFT_PAYLOAD_TRANSPORT_HEADER, 2, 2, l->port);
	nft_destination_set(n, l->to);
	nft_payload_set(n, 2, 2, l->to_port);
	mark_send_copy(n, MARK_REPLY, ADDRESS);
	nft_destination_set(n, NFT_REG32_00);
	nft_payload_set(n, 2, 2, l->port);
	mark_remove(n, MARK_REPLY);
	nft_rule_end(n);
}

static void add_claim_hook(struct nft *n, const char *chain, uint32_t hook)
{
	nft_add_base_chain(n, chain, "filter", hook, PRIORITY_CLAIM);
	nft_rule_begin(n, chain);
	nft_match_protocol(n, true, IPPROTO_TCP);
	mark_match(n, true, MARK_QUERY);
	nft_rule_end_with(n, NFT_GOTO, "claim");
}

/*
 * Accepts a copy of a connection that this node tracks. A query keeps its mark for the chain
 * "claim", unless this node knows that the connection cannot continue through it.
 */
static void add_tracked(struct nft *n)
{
	const struct layout *l = flow_layout(n);

	nft_rule_begin(n, "tracked");
	nft_count(n, flow_counter_names[FLOW_ACCEPTED]);
	mark_remove(n, MARK_FORWARD);
	nft_rule_end_with(n, NF_ACCEPT, NULL);

	nft_rule_begin(n, "tracked");
	nft_fib(n, NFTA_FIB_F_SADDR, NFT_FIB_RESULT_OIFNAME, NFT_REG32_00);
	nft_lookup(n, SET_DOWN_LINKS, false, NFT_REG32_00, 0);
	nft_payload(n, NFT_PAYLOAD_NETWORK_HEADER, l->destination, l->len, l->to);
	nft_lookup(n, SET_UNDELIVERABLE, false, l->to, 0);
	mark_match(n, true, MARK_QUERY);
	nft_rule_end_with(n, NF_ACCEPT, NULL);

	nft_rule_begin(n, "tracked");
	mark_remove(n, MARK_QUERY);
	nft_rule_end_with(n, NF_ACCEPT, NULL);

	/* Drop the segment if the rules above could not remove its mark. */
	nft_rule_begin(n, "tracked");
	nft_rule_end_with(n, NF_DROP, NULL);
}

/*
 * Takes an untracked segment's mark alone as proof of a copy, because a peer may send from a MAC
 * address that it has not published. Flooding such a copy again would start a loop.
 */
static void add_unknown_sender(struct nft *n)
{
	nft_rule_begin(n, "marked");
	flow_load_sender(n);
	nft_lookup(n, SET_NODES, false, REST, 0);
	flow_match_state(n, STATE_NEW | STATE_INVALID);
	nft_count(n, flow_counter_names[FLOW_UNKNOWN]);
	nft_rule_end_with(n, NF_DROP, NULL);

	nft_rule_begin(n, "marked");
	flow_load_sender(n);
	nft_lookup(n, SET_NODES, false, REST, 0);
	nft_rule_end_with(n, NFT_RETURN, NULL);
}

static void add_deny(struct nft *n)
{
	nft_rule_begin(n, "deny");
	mark_match(n, true, MARK_QUERY);
	flow_load_sender(n);
	nft_lookup(n, SET_ADDRESSES, true, REST, ADDRESS);
	mark_send_copy(n, MARK_FORWARD, ADDRESS);
	nft_rule_end(n);

	nft_rule_begin(n, "deny");
	nft_rule_end_with(n, NF_DROP, NULL);
}

static void add_marked(struct nft *n)
{
	flow_add_returns(n, "marked");
	nft_rule_begin(n, "marked");
	flow_match_flag(n, FLAG_SYN); /* never copied */
	nft_rule_end_with(n, NFT_RETURN, NULL);
	add_unknown_sender(n);

	nft_rule_begin(n, "marked");
	mark_match(n, true, MARK_REPLY);
	nft_rule_end_with(n, NFT_GOTO, "reply");

	/* A conntrack entry outlasts its pod, and a claim for that pod would leave the client
	 * hanging. */
	nft_rule_begin(n, "marked");
	flow_match_state(n, STATE_ESTABLISHED);
	flow_load_service(n);
	nft_lookup(n, SET_LOCAL, true, flow_layout(n)->to, 0);
	nft_ct_reply_source(n, ADDRESS);
	nft_lookup(n, SET_PODS, false, ADDRESS, 0);
	nft_rule_end_with(n, NFT_GOTO, "deny");

	nft_rule_begin(n, "marked");
	flow_match_state(n, STATE_ESTABLISHED | STATE_RELATED);
	nft_rule_end_with(n, NFT_GOTO, "tracked");

	nft_rule_begin(n, "marked");
	mark_match(n, true, MARK_FORWARD); /* a denial */
	flow_load_connection(n);
	nft_lookup(n, SET_FLOODED, true, NFT_REG32_00, 0);
	nft_rule_end_with(n, NFT_GOTO, "reply");

	/* An invalid segment gets no denial: it may be outside the window of a local connection. */
	nft_rule_begin(n, "marked");
	nft_count(n, flow_counter_names[FLOW_UNKNOWN]);
	flow_match_state(n, STATE_NEW);
	nft_rule_end_with(n, NFT_GOTO, "deny");

	nft_rule_begin(n, "marked");
	nft_rule_end_with(n, NF_DROP, NULL);
}

/* ---- peers ---- */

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

static void add_peers(struct nft *n, const struct flow_peer *peers, size_t n_peers)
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

void flow_add_copies(struct nft *n, const struct dataplane_view *v)
{
	static const char *const chains[] = {"reply", "denial", "deny", "tracked", "claim"};

	for (size_t i = 0; i < ARRAY_SIZE(chains); i++)
		nft_add_chain(n, chains[i]);
	add_marked(n);
	add_deny(n);
	add_tracked(n);
	add_claim(n);
	add_claim_hook(n, "claim-forward", NF_INET_FORWARD);
	add_claim_hook(n, "claim-input", NF_INET_LOCAL_IN);
	add_reply(n);
	add_denial(n, v);
	add_peers(n, v->peers, v->n_peers);
}
