/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Marks the replies that a routing rule (routes.h) sends to a return gateway. Chains:
 *
 *	prerouting	before DNAT; dispatches to the others
 *	arrival		finds out whether the client has come through the gateway
 *	from-peer	the same for a packet that another node has spread or copied
 *	track		sets the connection mark
 *	tracked		gives a reply the packet mark of its VIP's gateway
 *	output		the same for the node's own packets, such as ICMP errors and tickle ACKs
 *	postrouting	clears the packet mark, which a tunnel would copy to its outer packet
 *
 * The connection mark does not identify the gateway, so connections follow a change of the pool.
 */
#include <netinet/in.h>
#include <stdio.h>

#include <linux/netfilter/nf_conntrack_tuple_common.h>

#include "speaker/dataplane/rules/flows_impl.h"
#include "speaker/dataplane/rules/routes.h"
#include "speaker/dataplane/rules/tables.h"

#define PRIORITY (-160) /* after conntrack, and before flow forwarding, which sends resets */
#define REG      NFT_REG32_00

#define SET_VIPS   "vips"
#define SET_PORTS  "ports"  /* of VIPs that are node IPs, whose other traffic must keep its path */
#define SET_DIRECT "direct" /* unknown connections that have just arrived without the gateway */

#define DIRECT_MS  2000 /* outlasts the search for a connection's node */
#define DIRECT_MAX 65536

/* Continues the rule if the bits `mask` of REG equal `value`. */
static void match_bits(struct nft *n, uint32_t mask, uint32_t value)
{
	nft_bitwise(n, REG, &mask, &(uint32_t){0}, sizeof(mask));
	nft_cmp(n, true, REG, &value, sizeof(value));
}

/* Opens a rule for the connections that have the connection mark. */
static void tracked_rule_begin(struct nft *n, const char *chain)
{
	nft_rule_begin(n, chain);
	nft_ct(n, NFT_CT_MARK, REG);
	match_bits(n, RETURN_MARK_MASK, RETURN_TRACKED);
}

/* Adds a rule that clears a gateway's packet mark, and leaves other programs' marks alone. */
static void add_unmark(struct nft *n, const char *chain)
{
	tracked_rule_begin(n, chain);
	nft_meta(n, NFT_META_MARK, REG);
	match_bits(n, RETURN_SIGNATURE_MASK, RETURN_MARK);
	nft_set_mark(n, RETURN_MARK_MASK, 0);
	nft_rule_end(n);
}

static void add_hooks(struct nft *n, const struct nft_family *f)
{
	nft_add_base_chain(n, "prerouting", "filter", NF_INET_PRE_ROUTING, PRIORITY);
	tracked_rule_begin(n, "prerouting");
	nft_rule_end_with(n, NFT_GOTO, "tracked");

	nft_rule_begin(n, "prerouting");
	nft_payload(n, NFT_PAYLOAD_NETWORK_HEADER, f->destination, f->len, REG);
	nft_lookup(n, SET_VIPS, true, REG, 0);
	nft_rule_end_with(n, NFT_GOTO, "arrival");

	nft_rule_begin(n, "prerouting");
	key_load_port(n, f);
	nft_lookup(n, SET_PORTS, true, REG, 0);
	nft_rule_end_with(n, NFT_GOTO, "arrival");

	/* With fwmark_reflect=1, an ICMP error to the pod inherits the mark of the reply. */
	nft_add_base_chain(n, "output", "route", NF_INET_LOCAL_OUT, PRIORITY);
	add_unmark(n, "output");
	tracked_rule_begin(n, "output");
	nft_rule_end_with(n, NFT_GOTO, "tracked");

	/* The forward hook would be too early, because IPVS routes a reply again there. */
	nft_add_base_chain(n, "postrouting", "filter", NF_INET_POST_ROUTING, PRIORITY);
	add_unmark(n, "postrouting");
}

/*
 * Only the gateway's clients are spread. Among the copies of flow forwarding, only the denial of a
 * segment that this node has just received starts a connection.
 */
static void add_from_peer(struct nft *n)
{
	nft_rule_begin(n, "arrival");
	flow_load_sender(n);
	nft_lookup(n, SET_NODES, true, REST, 0);
	nft_rule_end_with(n, NFT_GOTO, "from-peer");

	nft_rule_begin(n, "from-peer");
	flow_match_state(n, STATE_NEW);
	flow_load_connection(n);
	nft_lookup(n, SET_DIRECT, false, REG, 0);
	nft_rule_end_with(n, NFT_GOTO, "track");
}

/*
 * Ends the chain "arrival", for the packets from other interfaces than the gateway's. If the route
 * to the client uses that interface, as for a pod, the replies need no gateway. Otherwise, it may
 * be a second interface on the gateway's network.
 */
static void add_other_interfaces(struct nft *n, const struct nft_family *f,
				 const struct dataplane_view *v)
{
	uint32_t node_link = v->node_links[ip_family_index(f->ip)];

	nft_rule_begin(n, "arrival");
	nft_meta(n, NFT_META_IIF, REG);
	nft_cmp(n, false, REG, &node_link, sizeof(node_link));
	nft_fib(n, NFTA_FIB_F_SADDR | NFTA_FIB_F_IIF, NFT_FIB_RESULT_OIF, REG);
	nft_cmp(n, true, REG, &(uint32_t){0}, sizeof(uint32_t));
	nft_rule_end_with(n, NFT_GOTO, "track");

	nft_rule_begin(n, "arrival");
	flow_match_state(n, STATE_NEW);
	nft_match_protocol(n, true, IPPROTO_TCP);
	flow_match_flag(n, FLAG_ACK);
	flow_load_connection(n);
	nft_dynset(n, SET_DIRECT, NFT_DYNSET_OP_UPDATE, REG, 0, DIRECT_MS);
	nft_rule_end(n);
}

static void add_track(struct nft *n)
{
	nft_rule_begin(n, "track");
	ruleset_match_lease(n, true);
	nft_ct(n, NFT_CT_MARK, REG);
	nft_bitwise(n, REG, &(uint32_t){~RETURN_MARK_MASK}, &(uint32_t){RETURN_TRACKED},
		    sizeof(uint32_t));
	nft_ct_set(n, NFT_CT_MARK, REG);
	nft_count(n, return_counter_names[0]);
	nft_rule_end(n);
}

static void add_rules(struct nft *n, const struct nft_family *f)
{
	nft_add_set(n, &(struct nft_set){SET_VIPS, 0, f->type, f->len});
	nft_add_set(n, &(struct nft_set){SET_PORTS, 0, PORT_KEY_TYPE(f), PORT_KEY_LEN(f)});
	nft_add_set(n, &(struct nft_set){SET_NODES, 0, TYPE_ETHER, MAC_LEN});
	nft_add_set(n, &(struct nft_set){SET_DIRECT, NFT_SET_EVAL | NFT_SET_TIMEOUT,
					 CONNECTION_TYPE(f->type), flow_layout(n)->connection,
					 .size = DIRECT_MAX});
	nft_add_chain(n, "arrival");
	nft_add_chain(n, "from-peer");
	nft_add_chain(n, "track");
	nft_add_chain(n, "tracked");
	add_hooks(n, f);
	add_from_peer(n);
	add_track(n);
}

static void add_peers(struct ruleset *rules, const struct dataplane_view *v)
{
	for (size_t i = 0; i < v->n_peers; i++) {
		for (size_t k = 0; k < v->peers[i].n_macs; k++) {
			struct set_key key = {MAC_LEN};

			memcpy(key.b, v->peers[i].macs[k].b, MAC_LEN);
			ruleset_add_member(rules, SET_NODES, &key);
		}
	}
}

static void add_gateway(struct ruleset *rules, struct nft *n, const struct nft_family *f,
			const struct dataplane_view *v, const struct route_entry *route)
{
	uint32_t slot = route->table - RETURN_TABLE;
	char set[SET_NAME_MAX];

	snprintf(set, sizeof(set), "table-%u", route->table);
	nft_add_set(n, &(struct nft_set){set, 0, f->type, f->len});
	nft_rule_begin(n, "arrival");
	nft_meta(n, NFT_META_IIF, REG);
	nft_cmp(n, true, REG, &route->ifindex, sizeof(route->ifindex));
	nft_payload(n, NFT_PAYLOAD_NETWORK_HEADER, f->destination, f->len, REG);
	nft_lookup(n, set, true, REG, 0);
	nft_rule_end_with(n, NFT_GOTO, "track");

	nft_rule_begin(n, "tracked");
	nft_ct(n, NFT_CT_DIRECTION, REG);
	nft_cmp(n, true, REG, &(uint8_t){IP_CT_DIR_REPLY}, 1);
	nft_ct_original_destination(n, REG);
	nft_lookup(n, set, true, REG, 0);
	nft_set_mark(n, RETURN_MARK_MASK, RETURN_MARK + slot);
	nft_rule_end_with(n, NF_ACCEPT, NULL);

	nft_rule_begin(n, "output");
	nft_meta(n, NFT_META_MARK, REG);
	match_bits(n, RETURN_MARK_MASK, RETURN_TRACKED);
	nft_payload(n, NFT_PAYLOAD_NETWORK_HEADER, f->source, f->len, REG);
	nft_lookup(n, set, true, REG, 0);
	nft_set_mark(n, RETURN_MARK_MASK, RETURN_MARK + slot);
	nft_rule_end(n);

	for (const struct dataplane_vip *vip = v->vips; vip < v->vips + v->n_vips; vip++) {
		struct set_key key = key_of_ip(&vip->ip);

		if (!ip_eq(&vip->gateway, &route->via))
			continue;
		ruleset_add_member(rules, set, &key);
		if (!vip->is_node_ip)
			ruleset_add_member(rules, SET_VIPS, &key);
		for (size_t i = 0; vip->is_node_ip && i < vip->service->n_ports; i++) {
			key = key_of_port(&vip->ip, &vip->service->ports[i]);
			ruleset_add_member(rules, SET_PORTS, &key);
		}
	}
}

struct ruleset *return_build(const struct dataplane_view *v, const struct routes *plan)
{
	struct ruleset *rules = ruleset_new(&return_table);

	for (const struct nft_family *f = nft_families; f < nft_families + NFT_FAMILIES; f++) {
		struct nft *n = NULL;

		for (size_t i = 0; i < plan->n; i++) {
			if (plan->entries[i].via.family != f->ip)
				continue;
			if (!n) {
				n = ruleset_add_family(rules, f->nfproto);
				add_rules(n, f);
				add_peers(rules, v);
			}
			add_gateway(rules, n, f, v, &plan->entries[i]);
		}
		if (n)
			add_other_interfaces(n, f, v);
	}
	return ruleset_finish(rules);
}
