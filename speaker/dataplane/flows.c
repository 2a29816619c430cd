/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Flow forwarding (docs/design/dataplane.md). Chains:
 *
 *	prerouting	after conntrack, before kube-proxy; dispatches to the others
 *	marked		copies from a peer, marked MARK_QUERY or MARK_FORWARD
 *	reply, peer-N	copies marked MARK_REPLY: the sender owns the connection
 *	misdirected	segments of a connection that this node does not track
 *	sources		skips clients outside the source ranges; see sources.h
 *	flood		sends a copy to every peer
 *	too-big		ICMP errors of path MTU discovery, which also belong to a connection
 *	tunnel		admits only copies from the VXLAN interface
 *	input, forward	admit only the nodes' own VXLAN packets
 *	before-ipvs, after-ipvs	hide outgoing copies from IPVS
 */
#include "speaker/dataplane/tables.h"

#include "metallb/xalloc.h"
#include "speaker/dataplane/flows_impl.h"
#include "speaker/dataplane/sources.h"
#include "speaker/dataplane/tunnel.h"

#define PRIORITY (-150) /* between conntrack (-200) and DNAT (-100) */

/*
 * Minimum time to wait for a peer to claim a connection. A client retransmits after 0.2, 0.6 and
 * 1.4 s, so if no peer replies, the third retransmission gets a TCP reset.
 */
#define REPLY_TIMEOUT_MIN_MS 700
#define CLIENT_RTO_MAX_MS    2600   /* Slower clients may time out without a reset. */
#define CONNECTIONS_MAX      131072 /* capacity of each dynamic set */

/* The limit for all VIPs together is this many times higher, so that one VIP cannot exhaust it. */
#define TOTAL_RATE_FACTOR 2
#define FLOOD_RATE_MS     2000 /* how long the rate of an idle VIP is stored */

/* ---- sets ---- */

static void add_sets(struct nft *n)
{
	const struct layout *l = flow_layout(n);
	uint32_t service = TYPE_CONCAT(l->type, TYPE_PORT),
		 dynamic = NFT_SET_EVAL | NFT_SET_TIMEOUT;
	uint32_t connection = service << 12 | service;
	const struct nft_set sets[] = {
		{SET_SERVICES, 0, service, l->service, 0, 0, 0},
		{SET_NODES, 0, TYPE_ETHER, MAC_LEN, 0, 0, 0},
		{SET_ADDRESSES, NFT_SET_MAP, TYPE_ETHER, MAC_LEN, l->type, l->len, 0},
		{SET_CHAINS, NFT_SET_MAP, TYPE_ETHER, MAC_LEN, NFT_DATA_VERDICT, 0, 0},
		/* connection -> next hop of the peer that tracks it */
		{"known", dynamic | NFT_SET_MAP, connection, l->connection, l->type, l->len,
		 CONNECTIONS_MAX},
		/* connections that a peer confirmed within CONFIRMED_MS */
		{"confirmed", dynamic, connection, l->connection, 0, 0, CONNECTIONS_MAX},
		/*
		 * Connections that no peer has claimed yet. They stay in "awaiting-reply" until the
		 * reply timeout, and in "flooded" long enough to be reset.
		 */
		{"awaiting-reply", dynamic, connection, l->connection, 0, 0, CONNECTIONS_MAX},
		{"flooded", dynamic, connection, l->connection, 0, 0, CONNECTIONS_MAX},
		/* the rate limit of each VIP */
		{"flood-rates", dynamic, l->type, l->len, 0, 0, CONNECTIONS_MAX},
	};

	for (size_t i = 0; i < ARRAY_SIZE(sets); i++)
		nft_add_set(n, &sets[i]);
}

/* ---- chains ---- */

static void add_prerouting(struct nft *n)
{
	flow_too_big_rule_begin(n, "prerouting");
	nft_rule_end_with(n, NFT_GOTO, "too-big");

	nft_rule_begin(n, "prerouting");
	nft_match_protocol(n, false, IPPROTO_TCP);
	nft_rule_end_with(n, NF_ACCEPT, NULL);

	flow_jump_if_marked(n, "prerouting");

	nft_rule_begin(n, "prerouting");
	flow_match_state(n, STATE_NEW | STATE_INVALID | STATE_UNTRACKED);
	nft_rule_end_with(n, NFT_JUMP, "misdirected");
}

/*
 * Resets a connection that no peer claimed in time. An invalid segment may just be outside the
 * window of a local connection, so it triggers a reset only if it is a retransmitted FIN.
 */
static void add_reset(struct nft *n, bool invalid)
{
	nft_rule_begin(n, "misdirected");
	flow_match_state(n, invalid ? STATE_INVALID : STATE_NEW);
	if (invalid)
		flow_match_flag(n, FLAG_FIN);
	flow_load_connection(n);
	nft_lookup(n, "flooded", true, NFT_REG32_00, 0);
	nft_lookup(n, "awaiting-reply", false, NFT_REG32_00, 0);
	nft_count(n, flow_counter_names[FLOW_RESET]);
	nft_tcp_reset(n);
	nft_rule_end(n);
}

/*
 * Starts the timer within which a peer must claim the connection, unless that timer is already
 * running. A stalled peer may reply for as long as failure detection considers it alive. The
 * element of "flooded" must last until the client's next retransmission, whose interval doubles
 * each time (RFC 6298, section 5.5).
 */
static void await_reply(struct nft *n, const struct dataplane_view *v)
{
	uint64_t timeout_ms = (uint64_t)v->heartbeat_timeout / 1000;

	if (timeout_ms < REPLY_TIMEOUT_MIN_MS)
		timeout_ms = REPLY_TIMEOUT_MIN_MS;
	nft_dynset(n, "flooded", NFT_DYNSET_OP_ADD, NFT_REG32_00, 0,
		   2 * timeout_ms + CLIENT_RTO_MAX_MS);
	nft_dynset(n, "awaiting-reply", NFT_DYNSET_OP_ADD, NFT_REG32_00, 0, timeout_ms);
}

static void add_misdirected(struct nft *n, const struct dataplane_view *v)
{
	flow_add_returns(n, "misdirected");
	nft_rule_begin(n, "misdirected");
	flow_match_state(n, STATE_UNTRACKED);
	nft_count(n, flow_counter_names[FLOW_UNTRACKED]);
	nft_rule_end_with(n, NFT_RETURN, NULL);

	nft_rule_begin(n, "misdirected");
	flow_match_flag(n, FLAG_SYN);
	nft_rule_end_with(n, NFT_RETURN, NULL);
	sources_add_rules(n, &nft_families[n->family == NFPROTO_IPV6 ? 1 : 0], "misdirected");

	/* Replacing the rules empties the sets, so all timers start again when resets resume. */
	if (!v->peer_paused) {
		add_reset(n, false);
		add_reset(n, true);
	}
	mark_add_clamp_rule(n, "misdirected");
	for (int confirmed = 1; confirmed >= 0; confirmed--) {
		nft_rule_begin(n, "misdirected");
		flow_load_connection(n);
		if (confirmed)
			nft_lookup(n, "confirmed", true, NFT_REG32_00, 0);
		nft_lookup(n, "known", true, NFT_REG32_00, ADDRESS);
		if (!confirmed)
			await_reply(n, v);
		mark_send_copy(n, confirmed ? MARK_FORWARD : MARK_QUERY, ADDRESS);
		nft_count(n, flow_counter_names[FLOW_FORWARDED]);
		nft_rule_end_with(n, NF_DROP, NULL);
	}
	nft_rule_begin(n, "misdirected");
	nft_rule_end_with(n, NFT_GOTO, "flood");
}

static void add_flood(struct nft *n, const struct dataplane_view *v)
{
	uint32_t rate = flow_flood_rate(n, v);

	nft_rule_begin(n, "flood");
	nft_payload(n, NFT_PAYLOAD_NETWORK_HEADER, flow_layout(n)->destination, flow_layout(n)->len,
		    ADDRESS);
	nft_meter_over(n, "flood-rates", ADDRESS, rate, FLOOD_RATE_MS);
	nft_count(n, flow_counter_names[FLOW_RATE_LIMITED]);
	nft_rule_end_with(n, NF_DROP, NULL);

	rate *= TOTAL_RATE_FACTOR;
	nft_rule_begin(n, "flood");
	nft_limit_over(n, rate, rate);
	nft_count(n, flow_counter_names[FLOW_RATE_LIMITED]);
	nft_rule_end_with(n, NF_DROP, NULL);

	nft_rule_begin(n, "flood");
	nft_count(n, flow_counter_names[FLOW_FLOODED]);
	flow_load_connection(n);
	await_reply(n, v);
	nft_rule_end(n);

	for (size_t i = 0; i < v->n_peers; i++) {
		if (!flow_is_reachable(n, &v->peers[i]))
			continue;
		nft_rule_begin(n, "flood");
		nft_value(n, ADDRESS, flow_peer_ip(n, &v->peers[i])->b, flow_layout(n)->len);
		mark_send_copy(n, MARK_QUERY, ADDRESS);
		nft_rule_end(n);
	}
	nft_rule_begin(n, "flood");
	nft_rule_end_with(n, NF_DROP, NULL);
}

/* ---- IPVS ---- */

/* IPVS hooks into the output path at priorities -99 and -98. */
#define OUTPUT_BEFORE_IPVS (-101)
#define OUTPUT_AFTER_IPVS  (-97)

/*
 * Adds a chain that inverts the destination port of outgoing copies. One such chain runs before
 * IPVS, and a second one restores the port afterward. Otherwise IPVS could recognize the connection
 * and deliver the copy to the pod.
 */
static void add_port_inversion(struct nft *n, const char *chain, int32_t priority)
{
	static const uint8_t all_bits[2] = {0xff, 0xff};

	nft_add_base_chain(n, chain, "filter", NF_INET_LOCAL_OUT, priority);
	nft_rule_begin(n, chain);
	flow_match_state(n, STATE_UNTRACKED);
	nft_match_protocol(n, true, IPPROTO_TCP);
	mark_match(n, false, MARK_NONE);
	nft_payload(n, NFT_PAYLOAD_TRANSPORT_HEADER, 2, 2, REST);
	nft_bitwise(n, REST, all_bits, all_bits, 2);
	nft_payload_set(n, 2, 2, REST);
	nft_rule_end(n);
}

/* ---- the table ---- */

static void add_rules(struct nft *n, const struct dataplane_view *v)
{
	static const char *const chains[] = {"marked", "reply", "misdirected", "flood", "too-big"};

	add_sets(n);
	nft_add_base_chain(n, "prerouting", "filter", NF_INET_PRE_ROUTING, PRIORITY);
	for (size_t i = 0; i < ARRAY_SIZE(chains); i++)
		nft_add_chain(n, chains[i]);
	if (tunnel_local(v->peers, v->n_peers))
		flow_add_tunnel(n, v->peers, v->n_peers);
	if (v->ipvs) {
		add_port_inversion(n, "before-ipvs", OUTPUT_BEFORE_IPVS);
		add_port_inversion(n, "after-ipvs", OUTPUT_AFTER_IPVS);
	}
	add_prerouting(n);
	flow_add_reply(n);
	flow_add_marked(n);
	add_misdirected(n, v);
	add_flood(n, v);
	flow_add_too_big(n, v);
	flow_add_peers(n, v->peers, v->n_peers);
}

static void add_ports(struct ruleset *rules, const struct dataplane_vip *vip)
{
	for (size_t i = 0; i < vip->service->n_ports; i++) {
		struct set_key key = key_of_ip(&vip->ip);

		key_add_port(&key, vip->service->ports[i].port);
		if (vip->service->ports[i].protocol == SVC_TCP)
			ruleset_add_member(rules, SET_SERVICES, &key);
	}
}

struct ruleset *flows_build(const struct dataplane_view *v)
{
	struct ruleset *rules = ruleset_new(&flows_table);

	for (const struct nft_family *f = nft_families; f < nft_families + NFT_FAMILIES; f++) {
		add_rules(ruleset_add_family(rules, f->nfproto), v);
		for (size_t i = 0; i < v->n_vips; i++)
			if (v->vips[i].ip.family == f->ip)
				add_ports(rules, &v->vips[i]);
		sources_add_members(rules, f, v);
	}
	return ruleset_finish(rules);
}
