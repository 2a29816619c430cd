/*
 * Chains:
 *
 *	in-INTERFACE	what comes in there; on to:
 *	spread		finds packets to ports that are spread, and ICMP errors about them
 *	group-N		of all ports that are shared out alike: the hash, and the row's node
 *	node-N-F	on to another node, for IPv4 or IPv6
 *
 * A row of this node has no element: the packet goes on here. So do fragments, of which only the
 * first has ports, and what comes from another node, which has chosen already.
 */
#include "speaker/spread/program.h"

#include <stdio.h>
#include <string.h>

#include "metallb/table.h"
#include "metallb/xalloc.h"
#include "speaker/spread/rows.h"
#include "speaker/stray/mark.h"

#define ACTIVE_MS 300000 /* a speaker's restart may take so long */

#define NAME_MAX_ 64

#define FIRST NFT_REG32_00
#define ROW   NFT_REG32_14
#define REST  NFT_REG32_14

#define SET_ACTIVE "active" /* protocols: empty means that the rules do nothing */
#define SET_NODES  "nodes"  /* hardware addresses from which the other nodes send */
#define SET_ERRORS "errors" /* types of ICMP and ICMPv6 messages with a packet inside */

/* nft's numbers of types; it prints sets by them. */
enum {
	TYPE_INTEGER = 4,
	TYPE_IPV4 = 7,
	TYPE_IPV6 = 8,
	TYPE_ETHER = 9,
	TYPE_PROTOCOL = 12,
	TYPE_PORT = 13
};

const char *const spread_counter_names[SPREAD_COUNTERS] = {
	[SPREAD_PASSED] = "passed",
	[SPREAD_KEPT] = "kept",
};

/* Where a packet has what the rules want to know; of an ICMP error, the packet inside. */
struct place {
	enum nft_payload_bases base;
	uint32_t address, protocol;
	enum nft_payload_bases port_base;
	uint32_t port;
};

struct family {
	uint8_t nfproto, family; /* NFPROTO_*, IP_V* */
	uint16_t ether;          /* in network order */
	uint8_t icmp;            /* the protocol */
	uint32_t type, len;      /* of an address */
	const char *services;    /* the map: address . protocol . port -> group */
	struct place to, from;   /* the Service and the client; its protocol is not read there */
	struct place in_to, in_from; /* ... in an ICMP error */
};

#define NET   NFT_PAYLOAD_NETWORK_HEADER
#define TRANS NFT_PAYLOAD_TRANSPORT_HEADER

static const struct family families[] = {
	{NFPROTO_IPV4,
	 IP_V4,
	 0x0800,
	 IPPROTO_ICMP,
	 TYPE_IPV4,
	 4,
	 "services4",
	 {NET, 16, 9, TRANS, 2},
	 {NET, 12, 9, TRANS, 0},
	 {TRANS, 8 + 12, 8 + 9, TRANS, 8 + 20},
	 {TRANS, 8 + 16, 8 + 9, TRANS, 8 + 22}},
	{NFPROTO_IPV6,
	 IP_V6,
	 0x86dd,
	 IPPROTO_ICMPV6,
	 TYPE_IPV6,
	 16,
	 "services6",
	 {NET, 24, 6, TRANS, 2},
	 {NET, 8, 6, TRANS, 0},
	 {TRANS, 8 + 8, 8 + 6, TRANS, 8 + 40},
	 {TRANS, 8 + 24, 8 + 6, TRANS, 8 + 42}},
};

static const struct family *family_of(const struct ip *ip)
{
	return &families[ip->family == IP_V6];
}

/* ---- sets ---- */

static void add_sets(struct nft *n)
{
	static const uint8_t errors[] = {1, 2, 3, 4, 11, 12};
	const struct nft_set sets[] = {
		{SET_ACTIVE, NFT_SET_TIMEOUT, TYPE_PROTOCOL, 1, 0, 0, 0},
		{SET_NODES, 0, TYPE_ETHER, MAC_LEN, 0, 0, 0},
		{SET_ERRORS, 0, TYPE_INTEGER, 1, 0, 0, 0},
	};

	for (size_t i = 0; i < ARRAY_SIZE(sets); i++)
		nft_add_set(n, &sets[i]);
	for (size_t i = 0; i < ARRAY_SIZE(families); i++) {
		const struct family *f = &families[i];

		nft_add_set(n, &(struct nft_set){f->services, NFT_SET_MAP,
						 (f->type << 6 | TYPE_PROTOCOL) << 6 | TYPE_PORT,
						 f->len + 8, NFT_DATA_VERDICT, 0, 0});
	}
	nft_elements_begin(n, SET_ERRORS, true);
	for (size_t i = 0; i < ARRAY_SIZE(errors); i++)
		nft_element(n, &errors[i], 1, NULL, 0, 0);
	nft_elements_end(n);
}

static bool is_known(const struct spread_node *nodes, size_t i, size_t k)
{
	for (size_t p = 0; p <= i; p++)
		for (size_t m = 0; m < (p < i ? nodes[p].peer->n_macs : k); m++)
			if (mac_eq(&nodes[p].peer->macs[m], &nodes[i].peer->macs[k]))
				return true;
	return false;
}

static void fill_nodes(struct nft *n, const struct spread_wanted *w)
{
	bool begun = false;

	for (size_t i = 0; i < w->n_nodes; i++) {
		for (size_t k = 0; k < w->nodes[i].peer->n_macs; k++) {
			if (is_known(w->nodes, i, k))
				continue;
			if (!begun)
				nft_elements_begin(n, SET_NODES, true);
			begun = true;
			nft_element(n, w->nodes[i].peer->macs[k].b, MAC_LEN, NULL, 0, 0);
		}
	}
	if (begun)
		nft_elements_end(n);
}

/* ---- what rules have in common ---- */

static void match_u8(struct nft *n, enum nft_meta_keys key, bool equal, uint8_t value)
{
	nft_meta(n, key, REST);
	nft_cmp(n, equal, REST, &value, 1);
}

static void match_family(struct nft *n, const struct family *f)
{
	const uint8_t ether[2] = {(uint8_t)(f->ether >> 8), (uint8_t)f->ether};

	nft_meta(n, NFT_META_PROTOCOL, REST);
	nft_cmp(n, true, REST, ether, 2);
}

static void rule_accept(struct nft *n)
{
	nft_verdict(n, NF_ACCEPT, NULL);
	nft_rule_end(n);
}

/* ---- chains ---- */

static void add_fragments(struct nft *n)
{
	static const uint8_t none[2], offset_and_more[2] = {0x3f, 0xff}, header = IPPROTO_FRAGMENT;

	nft_rule_begin(n, "spread");
	match_family(n, &families[0]);
	nft_payload(n, NET, 6, 2, REST);
	nft_bitwise(n, REST, offset_and_more, none, 2);
	nft_cmp(n, false, REST, none, 2);
	rule_accept(n);

	nft_rule_begin(n, "spread");
	match_family(n, &families[1]);
	nft_payload(n, NET, 6, 1, REST);
	nft_cmp(n, true, REST, &header, 1);
	rule_accept(n);
}

/* On to the group of the Service's port. */
static void add_find(struct nft *n, const struct family *f, bool error)
{
	const struct place *p = error ? &f->in_to : &f->to;
	uint32_t protocol = FIRST + f->len / 4;

	nft_rule_begin(n, "spread");
	match_family(n, f);
	if (error) {
		match_u8(n, NFT_META_L4PROTO, true, f->icmp);
		nft_payload(n, TRANS, 0, 1, REST);
		nft_lookup(n, SET_ERRORS, true, REST, 0);
	}
	nft_payload(n, p->base, p->address, f->len, FIRST);
	if (error)
		nft_payload(n, p->base, p->protocol, 1, protocol);
	else
		nft_meta(n, NFT_META_L4PROTO, protocol);
	nft_payload(n, p->port_base, p->port, 2, protocol + 1);
	nft_lookup_goto(n, f->services, FIRST);
	nft_rule_end(n);
}

static void add_spread(struct nft *n)
{
	nft_rule_begin(n, "spread");
	nft_meta(n, NFT_META_L4PROTO, REST);
	nft_lookup(n, SET_ACTIVE, false, REST, 0);
	rule_accept(n);

	nft_rule_begin(n, "spread");
	nft_payload(n, NFT_PAYLOAD_LL_HEADER, 6, MAC_LEN, FIRST);
	nft_lookup(n, SET_NODES, true, FIRST, 0);
	rule_accept(n);

	add_fragments(n);
	for (size_t i = 0; i < ARRAY_SIZE(families); i++) {
		add_find(n, &families[i], false);
		add_find(n, &families[i], true);
	}
}

static void add_interfaces(struct nft *n, const struct strs *interfaces)
{
	for (size_t i = 0; i < interfaces->n; i++) {
		char chain[NAME_MAX_];

		snprintf(chain, sizeof(chain), "in-%s", interfaces->items[i]);
		nft_add_ingress(n, chain, interfaces->items[i]);
		nft_rule_begin(n, chain);
		nft_verdict(n, NFT_GOTO, "spread");
		nft_rule_end(n);
	}
}

/* ---- nodes ---- */

static unsigned way_of(const struct spread_node *node, const struct family *f)
{
	return f->family == IP_V4 ? node->way4 : node->way6;
}

static void node_chain(const struct family *f, size_t i, char chain[NAME_MAX_])
{
	snprintf(chain, NAME_MAX_, "node-%zu-%s", i, f->family == IP_V4 ? "ip" : "ip6");
}

static void add_node(struct nft *n, const struct family *f, const struct spread_wanted *w, size_t i)
{
	const struct spread_node *node = &w->nodes[i];
	const struct ip *ip = f->family == IP_V4 ? &node->peer->v4 : &node->peer->v6;
	uint32_t way = way_of(node, f);
	char chain[NAME_MAX_];

	if (!way)
		return;
	node_chain(f, i, chain);
	nft_add_chain(n, chain);
	mark_add_clamp_rule(n, chain);
	nft_rule_begin(n, chain);
	nft_count(n, spread_counter_names[SPREAD_PASSED]);
	nft_value(n, REST, &way, sizeof(way));
	nft_value(n, FIRST, ip->b, f->len);
	nft_fwd(n, REST, FIRST, f->nfproto);
	nft_rule_end(n);
}

/* ---- groups ---- */

/* Ports with the same nodes behind them. */
struct group {
	const struct family *f;
	const struct spread_port *port; /* the first */
	struct announce_share *shares;  /* nodes that packets can go to */
	size_t *nodes;                  /* of each share, in spread_wanted; SELF */
	size_t n;
	char chain[NAME_MAX_], rows[NAME_MAX_];
};
#define SELF SIZE_MAX

static size_t node_find(const struct spread_wanted *w, const struct family *f, const char *name)
{
	if (strcmp(name, w->self) == 0)
		return SELF;
	for (size_t i = 0; i < w->n_nodes; i++)
		if (way_of(&w->nodes[i], f) && strcmp(w->nodes[i].name, name) == 0)
			return i;
	return w->n_nodes;
}

static struct group *group_new(const struct spread_wanted *w, const struct spread_port *port,
			       size_t number, struct arena *a)
{
	struct group *g = arena_alloc(a, sizeof(*g));

	*g = (struct group){.f = family_of(&port->ip), .port = port};
	g->shares = arena_calloc(a, port->n_shares, sizeof(*g->shares));
	g->nodes = arena_calloc(a, port->n_shares, sizeof(*g->nodes));
	for (size_t i = 0; i < port->n_shares; i++) {
		size_t node = node_find(w, g->f, port->shares[i].node);

		if (node == w->n_nodes)
			continue;
		g->shares[g->n] = port->shares[i];
		g->nodes[g->n++] = node;
	}
	snprintf(g->chain, sizeof(g->chain), "group-%zu", number);
	snprintf(g->rows, sizeof(g->rows), "rows-%zu", number);
	return g;
}

/* Rows of this node have no element. */
static void fill_rows(struct nft *n, const struct group *g)
{
	size_t rows[SPREAD_ROWS];
	bool begun = false;

	if (g->n == 0)
		return;
	spread_rows_build(g->shares, g->n, rows);
	for (uint32_t row = 0; row < SPREAD_ROWS; row++) {
		size_t node = g->nodes[rows[row]];
		char chain[NAME_MAX_];

		if (node == SELF)
			continue;
		if (!begun)
			nft_elements_begin(n, g->rows, true);
		begun = true;
		node_chain(g->f, node, chain);
		nft_element_goto(n, &row, sizeof(row), chain);
	}
	if (begun)
		nft_elements_end(n);
}

/* On to the row's node. */
static void add_pick(struct nft *n, const struct group *g, bool error)
{
	const struct family *f = g->f;
	const struct place *p = error ? &f->in_from : &f->from;
	uint32_t len = f->len;

	nft_rule_begin(n, g->chain);
	match_u8(n, NFT_META_L4PROTO, error, f->icmp);
	nft_payload(n, p->base, p->address, f->len, FIRST);
	if (!g->port->by_client) {
		nft_payload(n, p->port_base, p->port, 2, FIRST + f->len / 4);
		len += 4;
	}
	nft_jhash(n, FIRST, len, SPREAD_ROWS, ROW);
	nft_lookup_goto(n, g->rows, ROW);
	nft_rule_end(n);
}

static void add_group(struct nft *n, const struct group *g)
{
	nft_add_set(n, &(struct nft_set){g->rows, NFT_SET_MAP, TYPE_INTEGER, 4, NFT_DATA_VERDICT, 0,
					 SPREAD_ROWS});
	fill_rows(n, g);
	nft_add_chain(n, g->chain);
	add_pick(n, g, false);
	add_pick(n, g, true);
	nft_rule_begin(n, g->chain);
	nft_count(n, spread_counter_names[SPREAD_KEPT]);
	nft_rule_end(n);
}

static void group_key(const struct spread_port *port, struct buf *key)
{
	buf_printf(key, "%d %d", port->ip.family, port->by_client);
	for (size_t i = 0; i < port->n_shares; i++)
		buf_printf(key, " %s %u", port->shares[i].node, port->shares[i].pods);
}

/* NULL: there are too many. */
static const struct group *group_get(struct nft *n, const struct spread_wanted *w,
				     const struct spread_port *port, struct table *groups,
				     struct arena *a)
{
	_cleanup_(buf_fini) struct buf key = {0};
	struct group *g;

	group_key(port, &key);
	g = table_find(groups, buf_str(&key));
	if (g || table_count(groups) == SPREAD_GROUPS_MAX)
		return g;
	g = group_new(w, port, table_count(groups), a);
	table_set(groups, buf_str(&key), g);
	add_group(n, g);
	return g;
}

static void add_port(struct nft *n, const struct group *g, const struct spread_port *port)
{
	uint8_t key[24] = {0};
	size_t len = g->f->len;

	memcpy(key, port->ip.b, len);
	key[len] = port->protocol;
	key[len + 4] = (uint8_t)(port->port >> 8);
	key[len + 5] = (uint8_t)port->port;
	nft_elements_begin(n, g->f->services, true);
	nft_element_goto(n, key, len + 8, g->chain);
	nft_elements_end(n);
}

static size_t add_ports(struct nft *n, const struct spread_wanted *w)
{
	_cleanup_(arena_freep) struct arena *a = arena_new();
	struct table groups;
	size_t left_out = 0;

	table_init(&groups);
	for (size_t i = 0; i < w->n_ports; i++) {
		const struct group *g = group_get(n, w, &w->ports[i], &groups, a);

		if (g)
			add_port(n, g, &w->ports[i]);
		else
			left_out++;
	}
	table_fini(&groups);
	return left_out;
}

/* ---- all of it ---- */

void program_spread_renew(struct nft *n)
{
	static const uint8_t protocols[] = {IPPROTO_TCP, IPPROTO_UDP, IPPROTO_ICMP, IPPROTO_ICMPV6};

	nft_flush_set(n, SET_ACTIVE);
	nft_elements_begin(n, SET_ACTIVE, true);
	for (size_t i = 0; i < ARRAY_SIZE(protocols); i++)
		nft_element(n, &protocols[i], 1, NULL, 0, ACTIVE_MS);
	nft_elements_end(n);
}

size_t program_spread(struct nft *n, const struct spread_wanted *w)
{
	nft_add_table(n);
	for (size_t i = 0; i < SPREAD_COUNTERS; i++)
		nft_add_counter(n, spread_counter_names[i]);
	add_sets(n);
	fill_nodes(n, w);
	for (size_t i = 0; i < w->n_nodes; i++)
		for (size_t k = 0; k < ARRAY_SIZE(families); k++)
			add_node(n, &families[k], w, i);
	size_t left_out = add_ports(n, w);

	nft_add_chain(n, "spread");
	add_spread(n);
	add_interfaces(n, &w->interfaces);
	program_spread_renew(n);
	return left_out;
}
