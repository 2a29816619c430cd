/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Handles the traffic to a VIP that kube-proxy ignores. The NAT chains run after kube-proxy's and
 * see only the first packet of a connection that kube-proxy did not translate.
 */
#include <linux/rtnetlink.h>
#include <netinet/icmp6.h>

#include "speaker/dataplane/rules/tables.h"

#define ICMP_ECHO 8 /* RFC 792; netinet/ip_icmp.h conflicts with our struct ip */

#define AFTER_DNAT   (-90)
#define AFTER_FILTER 10
#define REG          NFT_REG32_00

#define SET_VIPS      "vips"
#define SET_ANNOUNCED "announced"
#define SET_PORTS     "ports"

static void rule_begin(struct nft *n, const struct nft_family *f, const char *chain,
		       const char *set)
{
	nft_rule_begin(n, chain);
	nft_payload(n, NFT_PAYLOAD_NETWORK_HEADER, f->destination, f->len, REG);
	nft_lookup(n, set, true, REG, 0);
	ruleset_match_lease(n, true);
}

/*
 * Adds the rule that delivers pings for a VIP to this node. Uses DNAT to the node IP if that is
 * known, because a redirect works only if the incoming interface has an address.
 */
static void add_ping(struct nft *n, const struct nft_family *f, const char *chain,
		     const struct ip *self)
{
	const uint8_t echo_request = f->ip == IP_V4 ? ICMP_ECHO : ICMP6_ECHO_REQUEST;

	rule_begin(n, f, chain, SET_VIPS);
	nft_match_protocol(n, true, f->icmp);
	nft_payload(n, NFT_PAYLOAD_TRANSPORT_HEADER, 0, 1, REG);
	nft_cmp(n, true, REG, &echo_request, 1);
	nft_count(n, vip_counter_names[VIP_PING]);
	if (self->family == IP_NONE) {
		nft_redirect(n);
	} else {
		nft_value(n, REG, self->b, f->len);
		nft_dnat(n, REG, 0);
	}
	nft_rule_end(n);
}

/*
 * Adds the rules that reject traffic to unused ports of announced VIPs. The rules skip a VIP that
 * is a local address, as with IPVS: its packets cannot loop, and other programs may listen on it.
 */
static void add_reject(struct nft *n, const struct nft_family *f)
{
	static const uint32_t local = RTN_LOCAL;

	nft_add_chain(n, "unhandled");
	rule_begin(n, f, "prerouting", SET_ANNOUNCED);
	nft_fib(n, NFTA_FIB_F_DADDR, NFT_FIB_RESULT_ADDRTYPE, REG);
	nft_cmp(n, false, REG, &local, sizeof(local));
	nft_rule_end_with(n, NFT_GOTO, "unhandled");

	nft_rule_begin(n, "unhandled");
	key_load_port(n, f);
	nft_lookup(n, SET_PORTS, true, REG, 0);
	nft_rule_end_with(n, NF_ACCEPT, NULL);

	nft_rule_begin(n, "unhandled");
	nft_count(n, vip_counter_names[VIP_REJECTED]);
	nft_match_protocol(n, true, IPPROTO_TCP);
	nft_tcp_reset(n);
	nft_rule_end(n);

	nft_rule_begin(n, "unhandled");
	nft_port_unreachable(n);
	nft_rule_end(n);
}

static void add_rules(struct nft *n, const struct nft_family *f, const struct ip *self)
{
	nft_add_set(n, &(struct nft_set){SET_VIPS, 0, f->type, f->len});
	nft_add_set(n, &(struct nft_set){SET_ANNOUNCED, 0, f->type, f->len});
	nft_add_set(n, &(struct nft_set){SET_PORTS, 0, PORT_KEY_TYPE(f), PORT_KEY_LEN(f)});
	nft_add_base_chain(n, "prerouting", "nat", NF_INET_PRE_ROUTING, AFTER_DNAT);
	nft_add_base_chain(n, "output", "nat", NF_INET_LOCAL_OUT, AFTER_DNAT);
	add_ping(n, f, "prerouting", self);
	add_ping(n, f, "output", self);
	add_reject(n, f);

	/*
	 * Invalid packets, and those for which kube-proxy has no rule yet, would loop between this
	 * node and the router, so drop them.
	 */
	nft_add_base_chain(n, "forward", "filter", NF_INET_FORWARD, AFTER_FILTER);
	rule_begin(n, f, "forward", SET_ANNOUNCED);
	nft_count(n, vip_counter_names[VIP_DROPPED]);
	nft_rule_end_with(n, NF_DROP, NULL);
}

static void add_members(struct ruleset *rules, const struct dataplane_vip *vip)
{
	struct set_key key = key_of_ip(&vip->ip);

	ruleset_add_member(rules, SET_VIPS, &key);
	if (vip->announced)
		ruleset_add_member(rules, SET_ANNOUNCED, &key);
	for (size_t i = 0; i < vip->service->n_ports; i++) {
		key = key_of_port(&vip->ip, &vip->service->ports[i]);
		ruleset_add_member(rules, SET_PORTS, &key);
	}
}

struct ruleset *vips_build(const struct dataplane_view *v)
{
	struct ruleset *rules = ruleset_new(&vips_table);

	for (const struct nft_family *f = nft_families; f < nft_families + NFT_FAMILIES; f++) {
		for (size_t i = 0, added = 0; i < v->n_vips; i++) {
			/* Pods must still reach the kubelet and other ports of a node IP. */
			if (v->vips[i].ip.family != f->ip || v->vips[i].is_node_ip)
				continue;
			if (added++ == 0)
				add_rules(ruleset_add_family(rules, f->nfproto), f,
					  f->ip == IP_V4 ? &v->self4 : &v->self6);
			add_members(rules, &v->vips[i]);
		}
	}
	return ruleset_finish(rules);
}
