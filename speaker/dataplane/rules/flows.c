/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Flow forwarding (docs/design/dataplane.md). Chains:
 *
 *	prerouting	after conntrack, before kube-proxy; dispatches to the others
 *	misdirected	segments of a connection that this node does not track
 *	sources		skips clients outside the source ranges; see sources.h
 *	flood		sends a query to every peer
 *	limited		passes a segment beyond the rate limits to kube-proxy
 *	unclaimed	passes a segment that no peer has claimed to kube-proxy
 *	marked		all copies; replies to a query with a denial if the connection is unknown
 *	deny		sends that denial
 *	tracked		copies of a connection that this node tracks
 *	claim		after routing, replies to such a query with a claim
 *	reply, peer-N	record a peer's claim or denial
 *	denial		finds out whether all peers have sent a denial
 *	too-big		ICMP errors of path MTU discovery, which also belong to a connection
 *	tunnel		admits only copies from the VXLAN interface
 *	input, forward	admit only the nodes' own VXLAN packets
 *	before-ipvs, after-ipvs	hide outgoing copies from IPVS
 */
#include "speaker/dataplane/rules/tables.h"

#include <net/if.h>
#include <stdio.h>

#include "metallb/xalloc.h"
#include "speaker/dataplane/protocol/tunnel.h"
#include "speaker/dataplane/rules/clients.h"
#include "speaker/dataplane/rules/flows_impl.h"
#include "speaker/dataplane/rules/sources.h"
#include "speaker/net/timers.h"

#define PRIORITY (-150) /* between conntrack (-200) and DNAT (-100) */

/*
 * Minimum time to wait for a peer that sends neither a claim nor a denial. A client retransmits
 * after 0.2, 0.6 and 1.4 s, so its third retransmission then goes to kube-proxy.
 */
#define REPLY_TIMEOUT_MIN_MS 700
#define CLIENT_RTO_MS        2600   /* a retransmission timeout before it has backed off */
#define CLIENT_RTO_MAX_MS    120000 /* Linux's limit, which also exceeds its keepalive interval */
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
	uint32_t connection = CONNECTION_TYPE(l->type);
	const struct nft_set sets[] = {
		{SET_SERVICES, 0, service, l->service, 0, 0, 0},
		{SET_LOCAL, 0, service, l->service, 0, 0, 0},
		{SET_PODS, 0, l->type, l->len, 0, 0, 0},
		{SET_NODES, 0, TYPE_ETHER, MAC_LEN, 0, 0, 0},
		{SET_ADDRESSES, NFT_SET_MAP, TYPE_ETHER, MAC_LEN, l->type, l->len, 0},
		{SET_CHAINS, NFT_SET_MAP, TYPE_ETHER, MAC_LEN, NFT_DATA_VERDICT, 0, 0},
		{SET_PAUSED, 0, TYPE_NFPROTO, 1, 0, 0, 0},
		{SET_DOWN_LINKS, 0, TYPE_IFNAME, IFNAMSIZ, 0, 0, 0},
		{SET_UNDELIVERABLE, 0, l->type, l->len, 0, 0, 0},
		{SET_KNOWN, dynamic | NFT_SET_MAP, connection, l->connection, l->type, l->len,
		 CONNECTIONS_MAX},
		{SET_CONFIRMED, dynamic, connection, l->connection, 0, 0, CONNECTIONS_MAX},
		{SET_AWAITING, dynamic, connection, l->connection, 0, 0, CONNECTIONS_MAX},
		{SET_FLOODED, dynamic, connection, l->connection, 0, 0, CONNECTIONS_MAX},
		{SET_SEARCHED, dynamic, connection, l->connection, 0, 0, CONNECTIONS_MAX},
		{SET_DENIED, dynamic, TYPE_CONCAT(connection, l->type), l->connection + l->len, 0,
		 0, CONNECTIONS_MAX},
		{SET_CLIENTS, dynamic | NFT_SET_MAP, connection, l->connection, TYPE_INTEGER, 8,
		 CLIENTS_MAX},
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
 * Gives a segment the path that it would take without this table: kube-proxy picks the connection
 * up, and a pod continues or resets it. Returns while a peer may only be paused.
 */
static void add_unclaimed(struct nft *n, const struct dataplane_view *v)
{
	nft_rule_begin(n, "unclaimed");
	nft_meta(n, NFT_META_NFPROTO, REST);
	nft_lookup(n, SET_PAUSED, true, REST, 0);
	nft_rule_end_with(n, NFT_RETURN, NULL);

	nft_rule_begin(n, "unclaimed");
	nft_count(n, flow_counter_names[FLOW_RESET]);
	/* Conntrack picks up no FIN, so without IPVS, nothing would ever reply to this one. */
	if (!v->ipvs) {
		flow_match_state(n, STATE_INVALID);
		flow_match_flag(n, FLAG_FIN);
		nft_tcp_reset(n);
	}
	nft_rule_end(n);

	nft_rule_begin(n, "unclaimed");
	nft_rule_end_with(n, NF_ACCEPT, NULL);
}

static void add_limited(struct nft *n)
{
	nft_rule_begin(n, "limited");
	nft_count(n, flow_counter_names[FLOW_RATE_LIMITED]);
	nft_rule_end_with(n, NFT_JUMP, "unclaimed");

	nft_rule_begin(n, "limited");
	nft_rule_end_with(n, NF_DROP, NULL);
}

/* Adds the rules that end the search for a connection's node. */
static void add_give_up(struct nft *n, const struct dataplane_view *v)
{
	static const char *const sets[] = {SET_FLOODED, SET_SEARCHED};

	if (flow_count_reachable(n, v) == 0) {
		nft_rule_begin(n, "misdirected");
		flow_match_state(n, STATE_NEW);
		nft_rule_end_with(n, NFT_JUMP, "unclaimed");
	}
	for (size_t i = 0; i < ARRAY_SIZE(sets); i++) {
		nft_rule_begin(n, "misdirected");
		flow_load_connection(n);
		nft_lookup(n, sets[i], true, NFT_REG32_00, 0);
		nft_lookup(n, SET_AWAITING, false, NFT_REG32_00, 0);
		nft_rule_end_with(n, NFT_JUMP, "unclaimed");
	}
}

/* A stalled peer may reply for as long as failure detection considers it alive. */
static uint64_t reply_timeout_ms(const struct dataplane_view *v)
{
	uint64_t timeout_ms = (uint64_t)v->heartbeat_timeout / 1000;

	return timeout_ms < REPLY_TIMEOUT_MIN_MS ? REPLY_TIMEOUT_MIN_MS : timeout_ms;
}

/*
 * Starts the timer within which a peer must claim the connection, unless that timer is already
 * running. The element of SET_FLOODED must last until an active client's next retransmission.
 */
static void await_reply(struct nft *n, const struct dataplane_view *v)
{
	nft_dynset(n, SET_AWAITING, NFT_DYNSET_OP_ADD, NFT_REG32_00, 0, reply_timeout_ms(v));
	nft_dynset(n, SET_FLOODED, NFT_DYNSET_OP_ADD, NFT_REG32_00, 0,
		   2 * reply_timeout_ms(v) + CLIENT_RTO_MS);
}

/* Resets a forwarded connection whose Service port was deleted, because no pod would. */
static void add_deleted_port(struct nft *n)
{
	nft_rule_begin(n, "misdirected");
	flow_match_flag(n, FLAG_ACK);
	flow_load_connection(n);
	nft_lookup(n, SET_SERVICES, false, flow_layout(n)->to, 0);
	nft_lookup(n, SET_CLIENTS, true, NFT_REG32_00, REST);
	ruleset_match_lease(n, true);
	nft_tcp_reset(n);
	nft_rule_end(n);
}

static void add_misdirected(struct nft *n, const struct dataplane_view *v)
{
	add_deleted_port(n);
	flow_add_returns(n, "misdirected");
	flow_return_unless_moved(n, v, "misdirected");
	nft_rule_begin(n, "misdirected");
	flow_match_state(n, STATE_UNTRACKED);
	nft_count(n, flow_counter_names[FLOW_UNTRACKED]);
	nft_rule_end_with(n, NFT_RETURN, NULL);

	nft_rule_begin(n, "misdirected");
	flow_match_flag(n, FLAG_SYN);
	nft_rule_end_with(n, NFT_RETURN, NULL);

	/* This is a copy that has lost its mark. A pod here would reset the connection. */
	nft_rule_begin(n, "misdirected");
	mark_match_ttl(n);
	nft_count(n, flow_counter_names[FLOW_UNKNOWN]);
	nft_rule_end_with(n, NF_DROP, NULL);
	sources_add_rules(n, &nft_families[n->family == NFPROTO_IPV6 ? 1 : 0], "misdirected");

	add_give_up(n, v);
	for (int confirmed = 1; confirmed >= 0; confirmed--) {
		nft_rule_begin(n, "misdirected");
		flow_load_connection(n);
		if (confirmed)
			nft_lookup(n, SET_CONFIRMED, true, NFT_REG32_00, 0);
		nft_lookup(n, SET_KNOWN, true, NFT_REG32_00, ADDRESS);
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
	uint32_t rate = flows_flood_rate(flow_count_reachable(n, v));

	nft_rule_begin(n, "flood");
	nft_payload(n, NFT_PAYLOAD_NETWORK_HEADER, flow_layout(n)->destination, flow_layout(n)->len,
		    ADDRESS);
	nft_meter_over(n, "flood-rates", ADDRESS, rate, FLOOD_RATE_MS);
	nft_rule_end_with(n, NFT_GOTO, "limited");

	rate *= TOTAL_RATE_FACTOR;
	nft_rule_begin(n, "flood");
	nft_limit_over(n, rate, rate);
	nft_rule_end_with(n, NFT_GOTO, "limited");

	nft_rule_begin(n, "flood");
	nft_count(n, flow_counter_names[FLOW_FLOODED]);
	flow_load_connection(n);
	await_reply(n, v);
	/*
	 * The intervals of retransmissions double (RFC 6298, section 5.5). This set is separate and
	 * comes last, because a port scan can fill it, which must not stop the claims.
	 */
	nft_dynset(n, SET_SEARCHED, NFT_DYNSET_OP_ADD, NFT_REG32_00, 0,
		   2 * reply_timeout_ms(v) + CLIENT_RTO_MAX_MS);
	nft_rule_end(n);

	/* If no claim follows, the segment may be dropped during a pause grace. */
	nft_rule_begin(n, "flood");
	flow_record_client(n, NFT_DYNSET_OP_ADD, 2 * PAUSE_GRACE / USEC_PER_MSEC);
	nft_rule_end(n);

	nft_rule_begin(n, "flood");
	mark_set_ttl(n);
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
	static const char *const chains[] = {"misdirected", "flood",  "limited",
					     "unclaimed",   "marked", "too-big"};

	add_sets(n);
	if (v->on_demand)
		nft_add_set(n, &(struct nft_set){SET_MOVED, 0, flow_layout(n)->type,
						 flow_layout(n)->len});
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
	add_misdirected(n, v);
	add_flood(n, v);
	add_limited(n);
	add_unclaimed(n, v);
	flow_add_copies(n, v);
	flow_add_too_big(n, v);
}

static void add_vip(struct ruleset *rules, const struct dataplane_vip *vip)
{
	const struct set_key ip = key_of_ip(&vip->ip);

	if (vip->undeliverable)
		ruleset_add_member(rules, SET_UNDELIVERABLE, &ip);
	for (size_t i = 0; i < vip->service->n_ports; i++) {
		struct set_key key = ip;

		key_add_port(&key, vip->service->ports[i].port);
		if (vip->service->ports[i].protocol != SVC_TCP)
			continue;
		ruleset_add_member(rules, SET_SERVICES, &key);
		if (service_is_local(vip->service))
			ruleset_add_member(rules, SET_LOCAL, &key);
	}
}

static void add_ips(struct ruleset *rules, const struct nft_family *f, const char *set,
		    const struct ip *ips, size_t n)
{
	for (size_t i = 0; i < n; i++) {
		if (ips[i].family != f->ip)
			continue;
		struct set_key key = key_of_ip(&ips[i]);

		ruleset_add_member(rules, set, &key);
	}
}

/* These states are set members, because different rules would empty the dynamic sets. */
static void add_node_states(struct ruleset *rules, const struct nft_family *f,
			    const struct dataplane_view *v)
{
	if (v->peer_paused)
		ruleset_add_member(rules, SET_PAUSED, &(struct set_key){1, {f->nfproto}});
	add_ips(rules, f, SET_MOVED, v->moved, v->on_demand ? v->n_moved : 0);
	add_ips(rules, f, SET_PODS, v->pods, v->n_pods);
	for (size_t i = 0; i < v->down_links.n; i++) {
		struct set_key key = {IFNAMSIZ};

		snprintf((char *)key.b, IFNAMSIZ, "%s", v->down_links.items[i]);
		ruleset_add_member(rules, SET_DOWN_LINKS, &key);
	}
}

struct ruleset *flows_build(const struct dataplane_view *v)
{
	struct ruleset *rules = ruleset_new(&flows_table);

	for (const struct nft_family *f = nft_families; f < nft_families + NFT_FAMILIES; f++) {
		add_rules(ruleset_add_family(rules, f->nfproto), v);
		add_node_states(rules, f, v);
		for (size_t i = 0; i < v->n_vips; i++)
			if (v->vips[i].ip.family == f->ip)
				add_vip(rules, &v->vips[i]);
		sources_add_members(rules, f, v);
	}
	return ruleset_finish(rules);
}
