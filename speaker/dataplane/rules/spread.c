/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Spreads connections across nodes (docs/design/dataplane.md). Chains:
 *
 *	in-INTERFACE	the ingress hook of an interface
 *	spread		matches packets to Service ports, and the ICMP errors for those ports
 *	group-N		hashes the client to a bucket, which selects a node
 *	node-N-F	forwards to a peer over IP family F
 *
 * Packets in this node's buckets are delivered locally. So are fragments, because only the first
 * has ports, and packets that a peer has already forwarded.
 */
#include "speaker/dataplane/rules/tables.h"

#include <stdio.h>
#include <string.h>

#include "metallb/table.h"
#include "metallb/xalloc.h"
#include "speaker/dataplane/rules/buckets.h"
#include "speaker/dataplane/rules/mark.h"

#define NAME_MAX_ 64

#define REG_KEY     NFT_REG32_00
#define REG_BUCKET  NFT_REG32_14
#define REG_SCRATCH NFT_REG32_14

#define SET_NODES  "nodes"  /* the peers' source MAC addresses */
#define SET_ERRORS "errors" /* ICMP and ICMPv6 types that embed the offending packet */

/* The offsets of an IP address, the protocol and a port in a packet. */
struct offsets {
	enum nft_payload_bases base;
	uint32_t address, protocol;
	enum nft_payload_bases port_base;
	uint32_t port;
};

struct family {
	const struct nft_family *nft;
	uint16_t ethertype;                  /* EtherType */
	const char *services;                /* the map: address . protocol . port -> group */
	struct offsets to, from;             /* the Service and the client */
	struct offsets inner_to, inner_from; /* the same in the packet that an ICMP error embeds */
};

#define NET   NFT_PAYLOAD_NETWORK_HEADER
#define TRANS NFT_PAYLOAD_TRANSPORT_HEADER

static const struct family families[] = {
	{&nft_families[0],
	 0x0800,
	 "services4",
	 {NET, 16, 9, TRANS, 2},
	 {NET, 12, 9, TRANS, 0},
	 {TRANS, 8 + 12, 8 + 9, TRANS, 8 + 20},
	 {TRANS, 8 + 16, 8 + 9, TRANS, 8 + 22}},
	{&nft_families[1],
	 0x86dd,
	 "services6",
	 {NET, 24, 6, TRANS, 2},
	 {NET, 8, 6, TRANS, 0},
	 {TRANS, 8 + 8, 8 + 6, TRANS, 8 + 40},
	 {TRANS, 8 + 24, 8 + 6, TRANS, 8 + 42}},
};

static const struct family *family_of(const struct ip *ip)
{
	return &families[ip_family_index(ip->family)];
}

/* ---- sets ---- */

static void add_sets(struct nft *n)
{
	static const uint8_t errors[] = {1, 2, 3, 4, 11, 12};
	const struct nft_set sets[] = {
		{SET_NODES, 0, TYPE_ETHER, MAC_LEN, 0, 0, 0},
		{SET_ERRORS, 0, TYPE_INTEGER, 1, 0, 0, 0},
	};

	for (size_t i = 0; i < ARRAY_SIZE(sets); i++)
		nft_add_set(n, &sets[i]);
	for (size_t i = 0; i < ARRAY_SIZE(families); i++) {
		const struct family *f = &families[i];

		nft_add_set(n, &(struct nft_set){f->services, NFT_SET_MAP, PORT_KEY_TYPE(f->nft),
						 PORT_KEY_LEN(f->nft), NFT_DATA_VERDICT, 0, 0});
	}
	for (size_t i = 0; i < ARRAY_SIZE(errors); i++)
		nft_add_element(n, SET_ERRORS, (struct nft_element){&errors[i], 1});
}

static void fill_nodes(struct nft *n, const struct dataplane_view *v)
{
	for (size_t i = 0; i < v->n_peers; i++)
		for (size_t k = 0; k < v->peers[i].n_macs; k++)
			nft_add_element(n, SET_NODES,
					(struct nft_element){v->peers[i].macs[k].b, MAC_LEN});
}

/* ---- shared expressions ---- */

static void match_family(struct nft *n, const struct family *f)
{
	const uint8_t ethertype[2] = {(uint8_t)(f->ethertype >> 8), (uint8_t)f->ethertype};

	nft_meta(n, NFT_META_PROTOCOL, REG_SCRATCH);
	nft_cmp(n, true, REG_SCRATCH, ethertype, 2);
}

/* Adds a rule that delivers a packet locally unless it has arrived on this interface. */
static void require_interface(struct nft *n, const char *chain, uint32_t ifindex)
{
	nft_rule_begin(n, chain);
	nft_meta(n, NFT_META_IIF, REG_SCRATCH);
	nft_cmp(n, false, REG_SCRATCH, &ifindex, sizeof(ifindex));
	nft_count(n, spread_counter_names[SPREAD_LOCAL]);
	nft_rule_end_with(n, NF_ACCEPT, NULL);
}

/* ---- chains ---- */

static void add_fragments(struct nft *n)
{
	static const uint8_t none[2], offset_and_more[2] = {0x3f, 0xff}, header = IPPROTO_FRAGMENT;

	nft_rule_begin(n, "spread");
	match_family(n, &families[0]);
	nft_payload(n, NET, 6, 2, REG_SCRATCH);
	nft_bitwise(n, REG_SCRATCH, offset_and_more, none, 2);
	nft_cmp(n, false, REG_SCRATCH, none, 2);
	nft_rule_end_with(n, NF_ACCEPT, NULL);

	nft_rule_begin(n, "spread");
	match_family(n, &families[1]);
	nft_payload(n, NET, 6, 1, REG_SCRATCH);
	nft_cmp(n, true, REG_SCRATCH, &header, 1);
	nft_rule_end_with(n, NF_ACCEPT, NULL);
}

/*
 * Adds the rule that sends packets for a Service port to the VIP's group-N chain. If `error` is
 * set, the rule matches ICMP errors about that port instead.
 */
static void add_dispatch(struct nft *n, const struct family *f, bool error)
{
	const struct offsets *p = error ? &f->inner_to : &f->to;
	uint32_t protocol = REG_KEY + f->nft->len / 4;

	nft_rule_begin(n, "spread");
	match_family(n, f);
	if (error) {
		nft_match_protocol(n, true, f->nft->icmp);
		nft_payload(n, TRANS, 0, 1, REG_SCRATCH);
		nft_lookup(n, SET_ERRORS, true, REG_SCRATCH, 0);
	}
	nft_payload(n, p->base, p->address, f->nft->len, REG_KEY);
	if (error)
		nft_payload(n, p->base, p->protocol, 1, protocol);
	else
		nft_meta(n, NFT_META_L4PROTO, protocol);
	nft_payload(n, p->port_base, p->port, 2, protocol + 1);
	nft_lookup_goto(n, f->services, REG_KEY);
	nft_rule_end(n);
}

static void add_spread(struct nft *n)
{
	nft_rule_begin(n, "spread");
	ruleset_match_lease(n, false);
	nft_rule_end_with(n, NF_ACCEPT, NULL);

	nft_rule_begin(n, "spread");
	nft_payload(n, NFT_PAYLOAD_LL_HEADER, 6, MAC_LEN, REG_KEY);
	nft_lookup(n, SET_NODES, true, REG_KEY, 0);
	nft_rule_end_with(n, NF_ACCEPT, NULL);

	add_fragments(n);
	for (size_t i = 0; i < ARRAY_SIZE(families); i++) {
		add_dispatch(n, &families[i], false);
		add_dispatch(n, &families[i], true);
	}
}

static void add_interfaces(struct nft *n, const struct strs *interfaces)
{
	for (size_t i = 0; i < interfaces->n; i++) {
		char chain[NAME_MAX_];

		snprintf(chain, sizeof(chain), "in-%s", interfaces->items[i]);
		nft_add_ingress(n, chain, interfaces->items[i]);
		nft_rule_begin(n, chain);
		nft_rule_end_with(n, NFT_GOTO, "spread");
	}
}

/* ---- nodes ---- */

static unsigned ifindex_of(const struct flow_peer *node, const struct family *f)
{
	return f->nft->ip == IP_V4 ? node->ifindex4 : node->ifindex6;
}

static void node_chain(const struct family *f, size_t i, char chain[NAME_MAX_])
{
	snprintf(chain, NAME_MAX_, "node-%zu-%s", i, f->nft->ip == IP_V4 ? "ip" : "ip6");
}

static void add_node(struct nft *n, const struct family *f, const struct dataplane_view *v,
		     size_t i)
{
	const struct flow_peer *node = &v->peers[i];
	const struct ip *ip = f->nft->ip == IP_V4 ? &node->v4 : &node->v6;
	uint32_t ifindex = ifindex_of(node, f);
	char chain[NAME_MAX_];

	if (!ifindex)
		return;
	node_chain(f, i, chain);
	nft_add_chain(n, chain);
	/* The peer's route to a client on another network would not pass its reverse path check. */
	if (node->strict_rp_filter && f->nft->ip == IP_V4)
		require_interface(n, chain, ifindex);
	mark_add_clamp_rule(n, chain);
	nft_rule_begin(n, chain);
	nft_count(n, spread_counter_names[SPREAD_FORWARDED]);
	nft_value(n, REG_SCRATCH, &ifindex, sizeof(ifindex));
	nft_value(n, REG_KEY, ip->b, f->nft->len);
	nft_fwd(n, REG_SCRATCH, REG_KEY, f->nft->nfproto);
	nft_rule_end(n);
}

/* ---- groups ---- */

/* VIPs with the same distribution of pods over nodes. */
struct group {
	const struct family *f;
	unsigned gateway_link;         /* see gateway_link() */
	struct announce_share *shares; /* only the reachable nodes */
	size_t *nodes;                 /* per share: an index into the peers, or SELF */
	size_t n;
	char chain[NAME_MAX_], buckets[NAME_MAX_];
};
#define SELF SIZE_MAX

static size_t node_find(const struct dataplane_view *v, const struct family *f, const char *name)
{
	if (strcmp(name, v->self) == 0)
		return SELF;
	for (size_t i = 0; i < v->n_peers; i++)
		if (ifindex_of(&v->peers[i], f) && strcmp(v->peers[i].name, name) == 0)
			return i;
	return v->n_peers;
}

/* Returns the ifindex of the interface that leads to the VIP's return gateway, or 0. */
static unsigned gateway_link(const struct dataplane_view *v, const struct dataplane_vip *vip)
{
	for (size_t i = 0; i < v->n_gateways; i++)
		if (ip_eq(&v->gateways[i].ip, &vip->gateway))
			return v->gateways[i].ifindex;
	return 0;
}

static struct group *group_new(const struct dataplane_view *v, const struct dataplane_vip *vip,
			       size_t number, struct arena *a)
{
	struct group *g = arena_alloc(a, sizeof(*g));

	*g = (struct group){family_of(&vip->ip), gateway_link(v, vip)};
	g->shares = arena_calloc(a, vip->n_shares, sizeof(*g->shares));
	g->nodes = arena_calloc(a, vip->n_shares, sizeof(*g->nodes));
	for (size_t i = 0; i < vip->n_shares; i++) {
		size_t node = node_find(v, g->f, vip->shares[i].node);

		if (node == v->n_peers)
			continue;
		g->shares[g->n] = vip->shares[i];
		g->nodes[g->n++] = node;
	}
	snprintf(g->chain, sizeof(g->chain), "group-%zu", number);
	snprintf(g->buckets, sizeof(g->buckets), "rows-%zu", number);
	return g;
}

/* Maps each hash bucket to its node's chain. Local buckets have no element. */
static void fill_buckets(struct nft *n, const struct group *g)
{
	size_t buckets[SPREAD_BUCKETS];

	if (g->n == 0)
		return;
	spread_buckets_build(g->shares, g->n, buckets);
	for (uint32_t bucket = 0; bucket < SPREAD_BUCKETS; bucket++) {
		size_t node = g->nodes[buckets[bucket]];
		char chain[NAME_MAX_];

		if (node == SELF)
			continue;
		node_chain(g->f, node, chain);
		nft_add_element(n, g->buckets,
				(struct nft_element){&bucket, sizeof(bucket), .chain = chain});
	}
}

/* Hashes the client and dispatches to the bucket's node. */
static void add_pick(struct nft *n, const struct group *g, bool error)
{
	const struct family *f = g->f;
	const struct offsets *p = error ? &f->inner_from : &f->from;

	nft_rule_begin(n, g->chain);
	nft_match_protocol(n, error, f->nft->icmp);
	nft_payload(n, p->base, p->address, f->nft->len, REG_KEY);
	nft_payload(n, p->port_base, p->port, 2, REG_KEY + f->nft->len / 4);
	nft_jhash(n, REG_KEY, f->nft->len + 4, SPREAD_BUCKETS, REG_BUCKET);
	nft_lookup_goto(n, g->buckets, REG_BUCKET);
	nft_rule_end(n);
}

static void add_group(struct nft *n, const struct group *g)
{
	nft_add_set(n, &(struct nft_set){g->buckets, NFT_SET_MAP, TYPE_INTEGER, 4, NFT_DATA_VERDICT,
					 0, SPREAD_BUCKETS});
	fill_buckets(n, g);
	nft_add_chain(n, g->chain);
	/* A peer would send the replies to the gateway, wherever the client is. */
	if (g->gateway_link)
		require_interface(n, g->chain, g->gateway_link);
	add_pick(n, g, false);
	add_pick(n, g, true);
	nft_rule_begin(n, g->chain);
	nft_count(n, spread_counter_names[SPREAD_LOCAL]);
	nft_rule_end(n);
}

static void group_key(const struct dataplane_view *v, const struct dataplane_vip *vip,
		      struct buf *key)
{
	buf_printf(key, "%d %u", vip->ip.family, gateway_link(v, vip));
	for (size_t i = 0; i < vip->n_shares; i++)
		buf_printf(key, " %s %u", vip->shares[i].node, vip->shares[i].pods);
}

/* Finds or creates the VIP's group. Returns NULL if there are too many groups. */
static const struct group *group_get(struct nft *n, const struct dataplane_view *v,
				     const struct dataplane_vip *vip, struct table *groups,
				     struct arena *a)
{
	_cleanup_(buf_fini) struct buf key = {0};
	struct group *g;

	group_key(v, vip, &key);
	g = table_find(groups, buf_str(&key));
	if (g || table_count(groups) == SPREAD_GROUPS_MAX)
		return g;
	g = group_new(v, vip, table_count(groups), a);
	table_set(groups, buf_str(&key), g);
	add_group(n, g);
	return g;
}

/* Each change of the shares rehashes some clients, which would end their session affinity. */
static bool is_spread(const struct dataplane_vip *vip)
{
	return vip->n_shares > 0 && !has_affinity(vip->service);
}

/*
 * Maps the VIP's ports to the group's chain, except for those in the set `added`. The kernel would
 * reject the whole table if two Services on a shared IP mapped one port to different chains.
 */
static void add_ports(struct nft *n, const struct dataplane_vip *vip, const struct group *g,
		      struct table *added)
{
	for (size_t i = 0; i < vip->service->n_ports; i++) {
		const struct service_port *port = &vip->service->ports[i];
		struct set_key key = key_of_port(&vip->ip, port);

		if (port->protocol != SVC_SCTP && !table_set_n(added, key.b, key.len, added))
			nft_add_element(n, g->f->services,
					(struct nft_element){key.b, key.len, .chain = g->chain});
	}
}

/*
 * Maps the ports of each VIP with spreadConnections to the chain of the VIP's group. Returns the
 * number of VIPs that were skipped because SPREAD_GROUPS_MAX groups already exist.
 */
static size_t add_vips(struct nft *n, const struct dataplane_view *v)
{
	_cleanup_(arena_freep) struct arena *a = arena_new();
	_cleanup_(table_fini) struct table groups = {0}, ports = {0};
	size_t skipped = 0;

	for (const struct dataplane_vip *vip = v->vips; vip < v->vips + v->n_vips; vip++) {
		if (!is_spread(vip))
			continue;
		const struct group *g = group_get(n, v, vip, &groups, a);

		if (!g)
			skipped++;
		if (g)
			add_ports(n, vip, g, &ports);
	}
	return skipped;
}

/* ---- the table ---- */

struct ruleset *spread_build(const struct dataplane_view *v, size_t *skipped)
{
	bool any = false;

	*skipped = 0;
	for (size_t i = 0; i < v->n_vips; i++)
		any |= is_spread(&v->vips[i]);
	if (!any)
		return NULL;
	struct ruleset *rules = ruleset_new(&spread_table);
	struct nft *n = ruleset_add_family(rules, NFPROTO_NETDEV);

	add_sets(n);
	fill_nodes(n, v);
	for (size_t i = 0; i < v->n_peers; i++)
		for (size_t k = 0; k < ARRAY_SIZE(families); k++)
			add_node(n, &families[k], v, i);
	*skipped = add_vips(n, v);
	nft_add_chain(n, "spread");
	add_spread(n);
	add_interfaces(n, &v->interfaces);
	return ruleset_finish(rules);
}
