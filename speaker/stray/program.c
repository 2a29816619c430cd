/*
 * Chains:
 *
 *	prerouting	after connection tracking, before kube-proxy: finds the few packets that the
 *			others are for
 *	marked		copies from a peer: "whose?", "yours"
 *	mine, peer-N	copies from a peer that say that the connection is its own
 *	stray		not of a connection that this node knows; its beginning goes on
 *	ask		a copy to each peer
 *	tunnel		what comes from nodes behind a router: copies, and nothing else
 *
 * Registers: the connection from 00 on (source . port . destination . port), with it the key of
 * SET_SERVICES; then an address to copy to, and room for the rest.
 */
#include "speaker/stray/program.h"

#include <net/if.h>
#include <stdio.h>
#include <string.h>

#include "metallb/xalloc.h"
#include "speaker/stray/mark.h"
#include "speaker/stray/tunnel.h"

#define PRIORITY  (-150) /* tracking is at -200, destination NAT at -100 */
#define ADDRESS   NFT_REG32_10
#define REST      NFT_REG32_14
#define TCP_FLAGS 13 /* offset in the TCP header */

#define FLAG_FIN 0x01
#define FLAG_SYN 0x02

/* Bits of a connection's state, see nft_ct.c. */
#define STATE_INVALID   1u
#define STATE_NEW       8u
#define STATE_UNTRACKED 64u

/* A client sends again after 0.2 s, 0.6 s, 1.4 s: the third time it is reset. */
#define ASK_MS      700
#define ASKED_MS    4000
#define SURE_MS     500 /* then the peer has to say again that the connection is its own */
#define KNOWN_MS    60000
#define CONNECTIONS 131072 /* that each set holds */

/* Copies a second, over all peers. */
#define COPIES  20000
#define ASK_MAX 10000

/* Peers, by the hardware addresses from which they send. */
#define SET_NODES     "nodes"
#define SET_ADDRESSES "addresses" /* to each, where it is copied to */
#define SET_CHAINS    "chains"    /* to each, its own */
#define SET_ENDS      "ends"      /* of the tunnel */
#define CHAIN_MAX     32

/* nft's numbers of types; it prints sets by them. */
enum { TYPE_IPV4 = 7, TYPE_IPV6 = 8, TYPE_ETHER = 9, TYPE_PROTOCOL = 12, TYPE_PORT = 13 };
#define TYPES(a, b) ((a) << 6 | (b))

const char *const stray_counter_names[STRAY_COUNTERS] = {
	[STRAY_ASKED] = "asked",         [STRAY_FORWARDED] = "forwarded",
	[STRAY_TAKEN] = "taken",         [STRAY_UNKNOWN] = "unknown",
	[STRAY_RESET] = "reset",         [STRAY_LIMITED] = "limited",
	[STRAY_UNTRACKED] = "untracked",
};

struct layout {
	uint32_t type, len;           /* of an address */
	uint32_t source, destination; /* in the IP header */
	uint32_t port, to, to_port;   /* registers; the source is in 00 */
	uint32_t connection, service; /* lengths of keys */
};

static const struct layout *layout(const struct nft *n)
{
	static const struct layout v4 = {TYPE_IPV4,    4,  12, 16, NFT_REG32_01, NFT_REG32_02,
					 NFT_REG32_03, 16, 8};
	static const struct layout v6 = {TYPE_IPV6,    16,           8,  24, NFT_REG32_04,
					 NFT_REG32_05, NFT_REG32_09, 40, 20};

	return n->family == NFPROTO_IPV4 ? &v4 : &v6;
}

/* ---- what rules have in common ---- */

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

	nft_ct_state(n, REST);
	nft_bitwise(n, REST, &states, &none, sizeof(states));
	nft_cmp(n, false, REST, &none, sizeof(none));
}

static void rule_end(struct nft *n, int32_t code)
{
	nft_verdict(n, code, NULL);
	nft_rule_end(n);
}

/* Most packets that come here are none of ours. */
static void add_returns(struct nft *n, const char *chain)
{
	nft_rule_begin(n, chain);
	load_service(n);
	nft_lookup(n, SET_SERVICES, false, layout(n)->to, 0);
	rule_end(n, NFT_RETURN);
	nft_rule_begin(n, chain);
	nft_meta(n, NFT_META_L4PROTO, REST);
	nft_lookup(n, SET_ACTIVE, false, REST, 0);
	rule_end(n, NFT_RETURN);
}

/* ---- sets ---- */

static void add_sets(struct nft *n)
{
	const struct layout *l = layout(n);
	uint32_t service = TYPES(l->type, TYPE_PORT), learnt = NFT_SET_EVAL | NFT_SET_TIMEOUT;
	uint32_t connection = service << 12 | service;
	const struct nft_set sets[] = {
		{SET_ACTIVE, NFT_SET_TIMEOUT, TYPE_PROTOCOL, 1, 0, 0, 0},
		{SET_SERVICES, 0, service, l->service, 0, 0, 0},
		{SET_NODES, 0, TYPE_ETHER, MAC_LEN, 0, 0, 0},
		{SET_ADDRESSES, NFT_SET_MAP, TYPE_ETHER, MAC_LEN, l->type, l->len, 0},
		{SET_CHAINS, NFT_SET_MAP, TYPE_ETHER, MAC_LEN, NFT_DATA_VERDICT, 0, 0},
		/* connections: of which a peer has lately said that they are its own ... */
		{"known", learnt | NFT_SET_MAP, connection, l->connection, l->type, l->len,
		 CONNECTIONS},
		/* ... just now */
		{"sure", learnt, connection, l->connection, 0, 0, CONNECTIONS},
		/* no answer yet, and one may still come; no answer yet */
		{"asking", learnt, connection, l->connection, 0, 0, CONNECTIONS},
		{"asked", learnt, connection, l->connection, 0, 0, CONNECTIONS},
	};

	for (size_t i = 0; i < ARRAY_SIZE(sets); i++)
		nft_add_set(n, &sets[i]);
}

/* ---- chains ---- */

/* The nodes behind a router, by their addresses. */
static void add_ends(struct nft *n, const struct stray_peer *peers, size_t n_peers)
{
	const struct layout *l = layout(n);
	const struct nft_set ends = {SET_ENDS, 0, l->type, l->len, 0, 0, 0};
	bool begun = false;

	nft_add_set(n, &ends);
	for (size_t i = 0; i < n_peers; i++) {
		if (peers[i].remote.family != (l->len == 4 ? IP_V4 : IP_V6))
			continue;
		if (!begun)
			nft_elements_begin(n, SET_ENDS, true);
		begun = true;
		nft_element(n, peers[i].remote.b, l->len, NULL, 0, 0);
	}
	if (begun)
		nft_elements_end(n);
}

static void match_protocol(struct nft *n, bool equal, uint8_t protocol)
{
	nft_meta(n, NFT_META_L4PROTO, REST);
	nft_cmp(n, equal, REST, &protocol, sizeof(protocol));
}

static void jump_if_marked(struct nft *n, const char *chain)
{
	nft_rule_begin(n, chain);
	mark_match(n, false, MARK_NONE);
	nft_verdict(n, NFT_JUMP, "marked");
	nft_rule_end(n);
}

static void add_prerouting(struct nft *n)
{
	nft_rule_begin(n, "prerouting");
	match_protocol(n, false, IPPROTO_TCP);
	rule_end(n, NF_ACCEPT);

	jump_if_marked(n, "prerouting");

	nft_rule_begin(n, "prerouting");
	match_state(n, STATE_NEW | STATE_INVALID | STATE_UNTRACKED);
	nft_verdict(n, NFT_JUMP, "stray");
	nft_rule_end(n);
}

/* By then, DNAT and IPVS have diverted the traffic of Services that use the tunnel's port. */
#define PRIORITY_AFTER_IPVS 200

/* From the tunnel come copies, and into it comes what nodes send. */
static void add_tunnel(struct nft *n, const struct stray_peer *peers, size_t n_peers)
{
	static const char device[IFNAMSIZ] = TUNNEL_NAME;
	static const uint8_t port[2] = {TUNNEL_PORT >> 8, TUNNEL_PORT & 0xff};
	const struct layout *l = layout(n);

	nft_add_chain(n, "tunnel");
	nft_rule_begin(n, "prerouting");
	nft_meta(n, NFT_META_IIFNAME, NFT_REG_1);
	nft_cmp(n, true, NFT_REG_1, device, sizeof(device));
	nft_verdict(n, NFT_GOTO, "tunnel");
	nft_rule_end(n);

	nft_rule_begin(n, "tunnel");
	match_protocol(n, false, IPPROTO_TCP);
	rule_end(n, NF_DROP);
	jump_if_marked(n, "tunnel");
	nft_rule_begin(n, "tunnel");
	rule_end(n, NF_DROP);

	add_ends(n, peers, n_peers);
	nft_add_input(n, "input", PRIORITY_AFTER_IPVS);
	nft_rule_begin(n, "input");
	match_protocol(n, true, IPPROTO_UDP);
	nft_payload(n, NFT_PAYLOAD_TRANSPORT_HEADER, 2, sizeof(port), REST);
	nft_cmp(n, true, REST, port, sizeof(port));
	nft_payload(n, NFT_PAYLOAD_NETWORK_HEADER, l->source, l->len, ADDRESS);
	nft_lookup(n, SET_ENDS, false, ADDRESS, 0);
	rule_end(n, NF_DROP);
}

/* A chain of its own for each peer, as nft cannot print a map's result that goes into another. */
static void add_mine(struct nft *n)
{
	nft_rule_begin(n, "mine");
	load_connection(n);
	nft_lookup(n, "asked", false, NFT_REG32_00, 0);
	rule_end(n, NF_DROP);

	nft_rule_begin(n, "mine");
	load_sender(n);
	nft_lookup_goto(n, SET_CHAINS, REST);
	nft_rule_end(n);

	nft_rule_begin(n, "mine");
	rule_end(n, NF_DROP);
}

static void add_peer(struct nft *n, const char *chain, const struct ip *ip)
{
	nft_rule_begin(n, chain);
	load_connection(n);
	nft_value(n, ADDRESS, ip->b, layout(n)->len);
	nft_dynset(n, "known", NFT_DYNSET_OP_UPDATE, NFT_REG32_00, ADDRESS, KNOWN_MS);
	nft_dynset(n, "sure", NFT_DYNSET_OP_UPDATE, NFT_REG32_00, 0, SURE_MS);
	nft_dynset(n, "asking", NFT_DYNSET_OP_DELETE, NFT_REG32_00, 0, 0);
	nft_dynset(n, "asked", NFT_DYNSET_OP_DELETE, NFT_REG32_00, 0, 0);
	rule_end(n, NF_DROP);
}

static void add_marked(struct nft *n)
{
	add_returns(n, "marked");
	nft_rule_begin(n, "marked");
	load_sender(n);
	nft_lookup(n, SET_NODES, false, REST, 0);
	rule_end(n, NFT_RETURN);

	nft_rule_begin(n, "marked");
	mark_match(n, true, MARK_MINE);
	nft_verdict(n, NFT_GOTO, "mine");
	nft_rule_end(n);

	nft_rule_begin(n, "marked");
	match_state(n, STATE_NEW | STATE_INVALID | STATE_UNTRACKED);
	nft_count(n, stray_counter_names[STRAY_UNKNOWN]);
	rule_end(n, NF_DROP);

	/* It is known here, and goes on as the client sent it. */
	nft_rule_begin(n, "marked");
	mark_match(n, true, MARK_WHOSE);
	load_sender(n);
	nft_lookup(n, SET_ADDRESSES, true, REST, ADDRESS);
	mark_send_copy(n, MARK_MINE, ADDRESS);
	mark_remove(n, MARK_MINE);
	nft_count(n, stray_counter_names[STRAY_TAKEN]);
	rule_end(n, NF_ACCEPT);

	nft_rule_begin(n, "marked");
	mark_remove(n, MARK_YOURS);
	nft_count(n, stray_counter_names[STRAY_TAKEN]);
	rule_end(n, NF_ACCEPT);

	/* The mark could not be removed. */
	nft_rule_begin(n, "marked");
	rule_end(n, NF_DROP);
}

/*
 * Asked for, and no node has answered. A packet may be invalid because it is out of the window of a
 * connection that lives here: only its end, which repeated means that nothing moves any more, is
 * reset then.
 */
static void add_reset(struct nft *n, bool invalid)
{
	nft_rule_begin(n, "stray");
	match_state(n, invalid ? STATE_INVALID : STATE_NEW);
	if (invalid)
		match_flag(n, FLAG_FIN);
	load_connection(n);
	nft_lookup(n, "asked", true, NFT_REG32_00, 0);
	nft_lookup(n, "asking", false, NFT_REG32_00, 0);
	nft_count(n, stray_counter_names[STRAY_RESET]);
	nft_tcp_reset(n);
	nft_rule_end(n);
}

/* An answer is waited for from now on, if none was before. */
static void expect_answer(struct nft *n)
{
	nft_dynset(n, "asked", NFT_DYNSET_OP_ADD, NFT_REG32_00, 0, ASKED_MS);
	nft_dynset(n, "asking", NFT_DYNSET_OP_ADD, NFT_REG32_00, 0, ASK_MS);
}

static void add_stray(struct nft *n)
{
	add_returns(n, "stray");
	nft_rule_begin(n, "stray");
	match_state(n, STATE_UNTRACKED);
	nft_count(n, stray_counter_names[STRAY_UNTRACKED]);
	rule_end(n, NFT_RETURN);

	nft_rule_begin(n, "stray");
	match_flag(n, FLAG_SYN);
	rule_end(n, NFT_RETURN);

	add_reset(n, false);
	add_reset(n, true);
	mark_add_clamp_rule(n, "stray");
	for (int sure = 1; sure >= 0; sure--) {
		nft_rule_begin(n, "stray");
		load_connection(n);
		if (sure)
			nft_lookup(n, "sure", true, NFT_REG32_00, 0);
		nft_lookup(n, "known", true, NFT_REG32_00, ADDRESS);
		if (!sure)
			expect_answer(n);
		mark_send_copy(n, sure ? MARK_YOURS : MARK_WHOSE, ADDRESS);
		nft_count(n, stray_counter_names[STRAY_FORWARDED]);
		rule_end(n, NF_DROP);
	}
	nft_rule_begin(n, "stray");
	nft_verdict(n, NFT_GOTO, "ask");
	nft_rule_end(n);
}

/* ---- peers ---- */

static const struct ip *peer_ip(const struct nft *n, const struct stray_peer *peer)
{
	return n->family == NFPROTO_IPV4 ? &peer->v4 : &peer->v6;
}

static bool is_asked(const struct nft *n, const struct stray_peer *peer)
{
	return peer_ip(n, peer)->family != IP_NONE && peer->n_macs > 0;
}

static void add_ask(struct nft *n, const struct stray_peer *peers, size_t n_peers)
{
	uint32_t asked = 0, rate;

	for (size_t i = 0; i < n_peers; i++)
		asked += is_asked(n, &peers[i]);
	rate = COPIES / (asked ? asked : 1);
	rate = rate > ASK_MAX ? ASK_MAX : rate;
	nft_rule_begin(n, "ask");
	nft_limit_over(n, rate, rate);
	nft_count(n, stray_counter_names[STRAY_LIMITED]);
	rule_end(n, NF_DROP);

	nft_rule_begin(n, "ask");
	nft_count(n, stray_counter_names[STRAY_ASKED]);
	load_connection(n);
	expect_answer(n);
	nft_rule_end(n);

	for (size_t i = 0; i < n_peers; i++) {
		if (!is_asked(n, &peers[i]))
			continue;
		nft_rule_begin(n, "ask");
		nft_value(n, ADDRESS, peer_ip(n, &peers[i])->b, layout(n)->len);
		mark_send_copy(n, MARK_WHOSE, ADDRESS);
		nft_rule_end(n);
	}
	nft_rule_begin(n, "ask");
	rule_end(n, NF_DROP);
}

/* Two that say the same: the first has it. */
static bool is_taken(const struct nft *n, const struct stray_peer *peers, size_t i, size_t k)
{
	const struct mac *mac = &peers[i].macs[k];

	for (size_t p = 0; p <= i; p++)
		for (size_t m = 0; is_asked(n, &peers[p]) && m < (p < i ? peers[p].n_macs : k); m++)
			if (mac_eq(&peers[p].macs[m], mac))
				return true;
	return false;
}

static void add_macs(struct nft *n, const char *set, const struct stray_peer *peers, size_t n_peers)
{
	bool begun = false;

	for (size_t i = 0; i < n_peers; i++) {
		const struct stray_peer *p = &peers[i];
		char chain[CHAIN_MAX];

		snprintf(chain, sizeof(chain), "peer-%zu", i);
		for (size_t k = 0; is_asked(n, p) && k < p->n_macs; k++) {
			if (is_taken(n, peers, i, k))
				continue;
			if (!begun)
				nft_elements_begin(n, set, true);
			begun = true;
			if (strcmp(set, SET_CHAINS) == 0)
				nft_element_goto(n, p->macs[k].b, MAC_LEN, chain);
			else if (strcmp(set, SET_ADDRESSES) == 0)
				nft_element(n, p->macs[k].b, MAC_LEN, peer_ip(n, p)->b,
					    layout(n)->len, 0);
			else
				nft_element(n, p->macs[k].b, MAC_LEN, NULL, 0, 0);
		}
	}
	if (begun)
		nft_elements_end(n);
}

static void add_peers(struct nft *n, const struct stray_peer *peers, size_t n_peers)
{
	static const char *const sets[] = {SET_NODES, SET_ADDRESSES, SET_CHAINS};

	for (size_t i = 0; i < n_peers; i++) {
		char chain[CHAIN_MAX];

		if (!is_asked(n, &peers[i]))
			continue;
		snprintf(chain, sizeof(chain), "peer-%zu", i);
		nft_add_chain(n, chain);
		add_peer(n, chain, peer_ip(n, &peers[i]));
	}
	for (size_t i = 0; i < ARRAY_SIZE(sets); i++)
		add_macs(n, sets[i], peers, n_peers);
}

/* ---- all of it ---- */

void program_add(struct nft *n, const struct stray_peer *peers, size_t n_peers)
{
	static const char *const chains[] = {"marked", "mine", "stray", "ask"};

	nft_add_table(n);
	for (size_t i = 0; i < STRAY_COUNTERS; i++)
		nft_add_counter(n, stray_counter_names[i]);
	add_sets(n);
	nft_add_prerouting(n, "prerouting", PRIORITY);
	for (size_t i = 0; i < ARRAY_SIZE(chains); i++)
		nft_add_chain(n, chains[i]);
	if (tunnel_local(peers, n_peers))
		add_tunnel(n, peers, n_peers);
	add_prerouting(n);
	add_mine(n);
	add_marked(n);
	add_stray(n);
	add_ask(n, peers, n_peers);
	add_peers(n, peers, n_peers);
}

size_t program_service_key(const struct stray_port *port, uint8_t key[KEY_MAX])
{
	size_t len = IP_BITS(port->ip.family) / 8;

	memset(key, 0, KEY_MAX);
	memcpy(key, port->ip.b, len);
	key[len] = (uint8_t)(port->port >> 8);
	key[len + 1] = (uint8_t)port->port;
	return len + 4;
}
