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
 *
 * The registers from 00 hold the connection (source . port . destination . port), whose second half
 * is the key of SET_SERVICES. ADDRESS holds the next hop of a copy, and REST is scratch space.
 */
#include "speaker/dataplane/tables.h"

#include <net/if.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "metallb/xalloc.h"
#include "speaker/dataplane/mark.h"
#include "speaker/dataplane/sources.h"
#include "speaker/dataplane/tunnel.h"

#define PRIORITY  (-150) /* between conntrack (-200) and DNAT (-100) */
#define ADDRESS   NFT_REG32_10
#define REST      NFT_REG32_14
#define TCP_FLAGS 13 /* offset in the TCP header */
#define EMBEDDED  8  /* offset of the offending packet in an ICMP error */

#define FLAG_FIN 0x01
#define FLAG_SYN 0x02

/* Conntrack state bits; see the kernel's nft_ct.c. */
#define STATE_INVALID   1u
#define STATE_RELATED   4u
#define STATE_NEW       8u
#define STATE_UNTRACKED 64u

/*
 * Minimum time to wait for a peer to claim a connection. A client retransmits after 0.2, 0.6 and
 * 1.4 s, so if no peer replies, the third retransmission gets a TCP reset.
 */
#define REPLY_TIMEOUT_MIN_MS 700
#define CLIENT_RTO_MAX_MS    2600 /* Slower clients may time out without a reset. */
#define CONFIRMED_MS         500  /* how long a peer's claim to a connection is valid */
#define KNOWN_MS             60000
#define CONNECTIONS_MAX      131072 /* capacity of each dynamic set */

/* Rate limits per VIP and second: copies to all peers together, and flooded segments. */
#define COPY_RATE_MAX  20000
#define FLOOD_RATE_MAX 10000
/* The limit for all VIPs together is this many times higher, so that one VIP cannot exhaust it. */
#define TOTAL_RATE_FACTOR 2
#define FLOOD_RATE_MS     2000 /* how long the rate of an idle VIP is stored */

#define SET_SERVICES "services" /* VIP . port */

/* The next three sets are keyed by the peers' source MAC addresses. */
#define SET_NODES            "nodes"
#define SET_ADDRESSES        "addresses"        /* maps to the peer's next hop */
#define SET_CHAINS           "chains"           /* maps to the peer's chain */
#define SET_TUNNEL_ENDPOINTS "tunnel-endpoints" /* remote tunnel endpoints */
#define CHAIN_MAX            32

struct layout {
	uint32_t type, len;           /* IP address length */
	uint32_t source, destination; /* offsets in the IP header */
	uint32_t port, to, to_port;   /* registers; the source is in 00 */
	uint32_t connection, service; /* key lengths */
};

static const struct layout *layout(const struct nft *n)
{
	static const struct layout v4 = {TYPE_IPV4,    4,  12, 16, NFT_REG32_01, NFT_REG32_02,
					 NFT_REG32_03, 16, 8};
	static const struct layout v6 = {TYPE_IPV6,    16,           8,  24, NFT_REG32_04,
					 NFT_REG32_05, NFT_REG32_09, 40, 20};

	return n->family == NFPROTO_IPV4 ? &v4 : &v6;
}

/* ---- shared expressions ---- */

static void load_service(struct nft *n)
{
	const struct layout *l = layout(n);

	nft_payload(n, NFT_PAYLOAD_NETWORK_HEADER, l->destination, l->len, l->to);
	nft_payload(n, NFT_PAYLOAD_TRANSPORT_HEADER, 2, 2, l->to_port);
}

static void load_connection(struct nft *n)
{
	const struct layout *l = layout(n);

	nft_payload(n, NFT_PAYLOAD_NETWORK_HEADER, l->source, l->len, NFT_REG32_00);
	nft_payload(n, NFT_PAYLOAD_TRANSPORT_HEADER, 0, 2, l->port);
	load_service(n);
}

static void load_sender(struct nft *n)
{
	nft_payload(n, NFT_PAYLOAD_LL_HEADER, 6, MAC_LEN, REST);
}

static void match_flag(struct nft *n, uint8_t flag)
{
	static const uint8_t none;

	nft_payload(n, NFT_PAYLOAD_TRANSPORT_HEADER, TCP_FLAGS, 1, REST);
	nft_bitwise(n, REST, &flag, &none, 1);
	nft_cmp(n, true, REST, &flag, 1);
}

static void match_state(struct nft *n, uint32_t states)
{
	static const uint32_t none;

	nft_ct(n, NFT_CT_STATE, REST);
	nft_bitwise(n, REST, &states, &none, sizeof(states));
	nft_cmp(n, false, REST, &none, sizeof(none));
}

/*
 * Adds rules that return from `chain` if the packet is not for a Service port or the table's lease
 * (see struct table_spec) has expired.
 */
static void add_returns(struct nft *n, const char *chain)
{
	nft_rule_begin(n, chain);
	load_service(n);
	nft_lookup(n, SET_SERVICES, false, layout(n)->to, 0);
	nft_rule_end_with(n, NFT_RETURN, NULL);
	nft_rule_begin(n, chain);
	ruleset_match_lease(n, false);
	nft_rule_end_with(n, NFT_RETURN, NULL);
}

/* ---- sets ---- */

static void add_sets(struct nft *n)
{
	const struct layout *l = layout(n);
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

/* Adds the tunnel endpoints of the peers in other subnets. */
static void add_tunnel_endpoints(struct nft *n, const struct flow_peer *peers, size_t n_peers)
{
	const struct layout *l = layout(n);
	const struct nft_set endpoints = {SET_TUNNEL_ENDPOINTS, 0, l->type, l->len, 0, 0, 0};

	nft_add_set(n, &endpoints);
	for (size_t i = 0; i < n_peers; i++) {
		if (peers[i].remote.family != (l->len == 4 ? IP_V4 : IP_V6))
			continue;
		nft_add_element(n, SET_TUNNEL_ENDPOINTS,
				(struct nft_element){peers[i].remote.b, l->len});
	}
}

static void jump_if_marked(struct nft *n, const char *chain)
{
	nft_rule_begin(n, chain);
	mark_match(n, false, MARK_NONE);
	nft_rule_end_with(n, NFT_JUMP, "marked");
}

/* Opens a rule for the ICMP errors of path MTU discovery. */
static void too_big_rule_begin(struct nft *n, const char *chain)
{
	/* The type and code of "fragmentation needed" and of "packet too big". */
	static const uint8_t v4[] = {3, 4}, v6[] = {2, 0};
	bool is_v4 = n->family == NFPROTO_IPV4;

	nft_rule_begin(n, chain);
	nft_match_protocol(n, true, is_v4 ? IPPROTO_ICMP : IPPROTO_ICMPV6);
	nft_payload(n, NFT_PAYLOAD_TRANSPORT_HEADER, 0, sizeof(v4), REST);
	nft_cmp(n, true, REST, is_v4 ? v4 : v6, sizeof(v4));
}

static void add_prerouting(struct nft *n)
{
	too_big_rule_begin(n, "prerouting");
	nft_rule_end_with(n, NFT_GOTO, "too-big");

	nft_rule_begin(n, "prerouting");
	nft_match_protocol(n, false, IPPROTO_TCP);
	nft_rule_end_with(n, NF_ACCEPT, NULL);

	jump_if_marked(n, "prerouting");

	nft_rule_begin(n, "prerouting");
	match_state(n, STATE_NEW | STATE_INVALID | STATE_UNTRACKED);
	nft_rule_end_with(n, NFT_JUMP, "misdirected");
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
	nft_payload(n, NFT_PAYLOAD_NETWORK_HEADER, offset, layout(n)->len, ADDRESS);
}

/*
 * Admits VXLAN packets only from a peer's tunnel endpoint to the local one. Masquerading would give
 * a pod's packet such addresses, so no packet is forwarded to a peer's endpoint either.
 */
static void add_tunnel_port_filter(struct nft *n, const struct flow_peer *peers, size_t n_peers)
{
	const struct layout *l = layout(n);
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

/* Accepts only marked copies from the VXLAN interface, and VXLAN packets only from peers. */
static void add_tunnel(struct nft *n, const struct flow_peer *peers, size_t n_peers)
{
	static const char device[IFNAMSIZ] = TUNNEL_NAME;

	nft_add_chain(n, "tunnel");
	nft_rule_begin(n, "prerouting");
	nft_meta(n, NFT_META_IIFNAME, NFT_REG_1);
	nft_cmp(n, true, NFT_REG_1, device, sizeof(device));
	nft_rule_end_with(n, NFT_GOTO, "tunnel");

	too_big_rule_begin(n, "tunnel");
	mark_match_error(n, true);
	nft_rule_end_with(n, NFT_JUMP, "too-big");
	nft_rule_begin(n, "tunnel");
	nft_match_protocol(n, false, IPPROTO_TCP);
	nft_rule_end_with(n, NF_DROP, NULL);
	jump_if_marked(n, "tunnel");
	nft_rule_begin(n, "tunnel");
	nft_rule_end_with(n, NF_DROP, NULL);
	add_tunnel_port_filter(n, peers, n_peers);
}

/*
 * Adds the rules that handle a peer's reply that it owns a connection. Uses a chain per peer,
 * because nft(8) cannot list a rule that stores a map's result in a map.
 */
static void add_reply(struct nft *n)
{
	nft_rule_begin(n, "reply");
	load_connection(n);
	nft_lookup(n, "flooded", false, NFT_REG32_00, 0);
	nft_rule_end_with(n, NF_DROP, NULL);

	nft_rule_begin(n, "reply");
	load_sender(n);
	nft_lookup_goto(n, SET_CHAINS, REST);
	nft_rule_end(n);

	nft_rule_begin(n, "reply");
	nft_rule_end_with(n, NF_DROP, NULL);
}

static void add_peer(struct nft *n, const char *chain, const struct ip *ip)
{
	nft_rule_begin(n, chain);
	load_connection(n);
	nft_value(n, ADDRESS, ip->b, layout(n)->len);
	nft_dynset(n, "known", NFT_DYNSET_OP_UPDATE, NFT_REG32_00, ADDRESS, KNOWN_MS);
	nft_dynset(n, "confirmed", NFT_DYNSET_OP_UPDATE, NFT_REG32_00, 0, CONFIRMED_MS);
	nft_dynset(n, "awaiting-reply", NFT_DYNSET_OP_DELETE, NFT_REG32_00, 0, 0);
	nft_dynset(n, "flooded", NFT_DYNSET_OP_DELETE, NFT_REG32_00, 0, 0);
	nft_rule_end_with(n, NF_DROP, NULL);
}

static void add_marked(struct nft *n)
{
	add_returns(n, "marked");
	nft_rule_begin(n, "marked");
	load_sender(n);
	nft_lookup(n, SET_NODES, false, REST, 0);
	nft_rule_end_with(n, NFT_RETURN, NULL);

	nft_rule_begin(n, "marked");
	mark_match(n, true, MARK_REPLY);
	nft_rule_end_with(n, NFT_GOTO, "reply");

	nft_rule_begin(n, "marked");
	match_state(n, STATE_NEW | STATE_INVALID | STATE_UNTRACKED);
	nft_count(n, flow_counter_names[FLOW_UNKNOWN]);
	nft_rule_end_with(n, NF_DROP, NULL);

	/* This node tracks the connection, so restore the client's segment and accept it. */
	nft_rule_begin(n, "marked");
	mark_match(n, true, MARK_QUERY);
	load_sender(n);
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

/*
 * Resets a connection that no peer claimed in time. An invalid segment may just be outside the
 * window of a local connection, so it triggers a reset only if it is a retransmitted FIN.
 */
static void add_reset(struct nft *n, bool invalid)
{
	nft_rule_begin(n, "misdirected");
	match_state(n, invalid ? STATE_INVALID : STATE_NEW);
	if (invalid)
		match_flag(n, FLAG_FIN);
	load_connection(n);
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
	add_returns(n, "misdirected");
	nft_rule_begin(n, "misdirected");
	match_state(n, STATE_UNTRACKED);
	nft_count(n, flow_counter_names[FLOW_UNTRACKED]);
	nft_rule_end_with(n, NFT_RETURN, NULL);

	nft_rule_begin(n, "misdirected");
	match_flag(n, FLAG_SYN);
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
		load_connection(n);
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

/* ---- peers ---- */

static const struct ip *peer_ip(const struct nft *n, const struct flow_peer *peer)
{
	return n->family == NFPROTO_IPV4 ? &peer->v4 : &peer->v6;
}

static bool is_reachable(const struct nft *n, const struct flow_peer *peer)
{
	return peer_ip(n, peer)->family != IP_NONE && peer->n_macs > 0;
}

/* Returns how many packets per second one VIP may have copied to all peers. */
static uint32_t flood_rate(const struct nft *n, const struct dataplane_view *v)
{
	uint32_t reachable = 0, rate;

	for (size_t i = 0; i < v->n_peers; i++)
		if (is_reachable(n, &v->peers[i]))
			reachable++;
	rate = COPY_RATE_MAX / (reachable ? reachable : 1);
	return MIN(rate, FLOOD_RATE_MAX);
}

static void add_flood(struct nft *n, const struct dataplane_view *v)
{
	uint32_t rate = flood_rate(n, v);

	nft_rule_begin(n, "flood");
	nft_payload(n, NFT_PAYLOAD_NETWORK_HEADER, layout(n)->destination, layout(n)->len, ADDRESS);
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
	load_connection(n);
	await_reply(n, v);
	nft_rule_end(n);

	for (size_t i = 0; i < v->n_peers; i++) {
		if (!is_reachable(n, &v->peers[i]))
			continue;
		nft_rule_begin(n, "flood");
		nft_value(n, ADDRESS, peer_ip(n, &v->peers[i])->b, layout(n)->len);
		mark_send_copy(n, MARK_QUERY, ADDRESS);
		nft_rule_end(n);
	}
	nft_rule_begin(n, "flood");
	nft_rule_end_with(n, NF_DROP, NULL);
}

/*
 * Adds rules that return from "too-big" unless the error is about a TCP reply from a Service port.
 */
static void add_too_big_returns(struct nft *n)
{
	const struct layout *l = layout(n);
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
static void add_too_big(struct nft *n, const struct dataplane_view *v)
{
	add_too_big_returns(n);
	nft_rule_begin(n, "too-big");
	match_state(n, STATE_RELATED);
	mark_set_error(n, false);
	nft_count(n, flow_counter_names[FLOW_ACCEPTED]);
	nft_rule_end_with(n, NF_ACCEPT, NULL);

	nft_rule_begin(n, "too-big");
	mark_match_error(n, true);
	nft_count(n, flow_counter_names[FLOW_UNKNOWN]);
	nft_rule_end_with(n, NF_DROP, NULL);

	nft_rule_begin(n, "too-big");
	match_state(n, STATE_RELATED | STATE_UNTRACKED);
	nft_rule_end_with(n, NFT_RETURN, NULL);

	nft_rule_begin(n, "too-big");
	nft_limit_over(n, flood_rate(n, v), flood_rate(n, v));
	nft_count(n, flow_counter_names[FLOW_RATE_LIMITED]);
	nft_rule_end_with(n, NF_DROP, NULL);

	nft_rule_begin(n, "too-big");
	mark_set_error(n, true);
	nft_count(n, flow_counter_names[FLOW_FLOODED]);
	nft_rule_end(n);
	for (size_t i = 0; i < v->n_peers; i++) {
		if (!is_reachable(n, &v->peers[i]))
			continue;
		nft_rule_begin(n, "too-big");
		mark_match_error(n, true);
		nft_value(n, ADDRESS, peer_ip(n, &v->peers[i])->b, layout(n)->len);
		nft_dup(n, ADDRESS);
		nft_rule_end(n);
	}
	nft_rule_begin(n, "too-big");
	nft_rule_end_with(n, NF_DROP, NULL);
}

/* Reports whether MAC address `k` of peer `i` is a duplicate. The first occurrence wins. */
static bool is_duplicate_mac(const struct nft *n, const struct flow_peer *peers, size_t i, size_t k)
{
	const struct mac *mac = &peers[i].macs[k];

	for (size_t p = 0; p <= i; p++)
		for (size_t m = 0; is_reachable(n, &peers[p]) && m < (p < i ? peers[p].n_macs : k);
		     m++)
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
		for (size_t k = 0; is_reachable(n, p) && k < p->n_macs; k++) {
			struct nft_element element = {p->macs[k].b, MAC_LEN,
						      .data_len = layout(n)->len};

			if (strcmp(set, SET_CHAINS) == 0)
				element.chain = chain;
			else if (strcmp(set, SET_ADDRESSES) == 0)
				element.data = peer_ip(n, p)->b;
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

		if (!is_reachable(n, &peers[i]))
			continue;
		snprintf(chain, sizeof(chain), "peer-%zu", i);
		nft_add_chain(n, chain);
		add_peer(n, chain, peer_ip(n, &peers[i]));
	}
	for (size_t i = 0; i < ARRAY_SIZE(sets); i++)
		add_macs(n, sets[i], peers, n_peers);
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
	match_state(n, STATE_UNTRACKED);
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
		add_tunnel(n, v->peers, v->n_peers);
	if (v->ipvs) {
		add_port_inversion(n, "before-ipvs", OUTPUT_BEFORE_IPVS);
		add_port_inversion(n, "after-ipvs", OUTPUT_AFTER_IPVS);
	}
	add_prerouting(n);
	add_reply(n);
	add_marked(n);
	add_misdirected(n, v);
	add_flood(n, v);
	add_too_big(n, v);
	add_peers(n, v->peers, v->n_peers);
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
