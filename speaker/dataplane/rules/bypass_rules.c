/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Chains and maps:
 *
 *	prerouting, output	check the lease
 *	dispatch		for each prefix length L of the source ranges, looks up
 *				VIP . protocol . port . source/L in the map sources-L
 *	pick-N			DNAT to one of N endpoints, from the map endpoints-N
 *	postrouting		masquerades if kube-proxy did not
 *
 * Services add only map elements. A chain or map per Service is several times slower to install.
 *
 * IPVS takes packets after a firewall's INPUT rules, which DNAT would evade. In IPVS mode, only the
 * retry of a packet that IPVS has sent to a dead endpoint therefore reaches `dispatch`:
 *
 *	scheduled		records such a packet as an attempt, and drops it if it is TCP
 *	replied			forgets a UDP attempt if the endpoint replies after all
 *	*-zone			give a UDP retry a conntrack entry of its own
 */
#include "speaker/dataplane/rules/bypass_rules.h"

#include <stdio.h>

#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/netfilter/nf_conntrack_tuple_common.h>

#include "metallb/xalloc.h"
#include "speaker/dataplane/rules/sources.h"

#define BEFORE_CONNTRACK (-210)
#define BEFORE_DNAT      (-110)
#define AFTER_SNAT       110
#define REG              NFT_REG32_00
#define NAME_SIZE        32

/* kube-proxy's default mark: it masquerades such packets and accepts them in the FORWARD chain. */
#define MASQUERADE_MARK 0x4000u

#define SET_VIPS  "vips"
#define SET_STALE "stale" /* the keys of `stale` in struct bypass */

/*
 * The sets of attempts. A key is VIP . protocol . port . client IP . ID, where the ID is the
 * client's UDP port or initial TCP sequence number. If a set is full, IPVS keeps the connection.
 */
#define SET_ATTEMPTS   "attempts"
#define SET_RECENT     "recent" /* UDP attempts whose next datagram is no retry yet */
#define SET_REDIRECTED "redirected"

#define ATTEMPTS_MAX 262144
#define ATTEMPT_MS   30000 /* as long as conntrack keeps a UDP entry without replies */
#define RECENT_MS    500
#define RETRY_ZONE   0x1717 /* arbitrary */

/* ---- IPVS ---- */

static const uint8_t protocols[] = {IPPROTO_TCP, IPPROTO_UDP};

/* Extends the port key in the registers to the attempt of a client's packet. */
static void load_client(struct nft *n, const struct nft_family *f, uint8_t protocol)
{
	uint32_t client = REG + PORT_KEY_LEN(f) / 4;
	bool tcp = protocol == IPPROTO_TCP;

	nft_payload(n, NFT_PAYLOAD_NETWORK_HEADER, f->source, f->len, client);
	nft_payload(n, NFT_PAYLOAD_TRANSPORT_HEADER, tcp ? 4 : 0, tcp ? 4 : 2, client + f->len / 4);
}

/* Matches if the bits `mask` of the conntrack status have this value. */
static void match_status(struct nft *n, uint32_t mask, uint32_t value)
{
	nft_ct(n, NFT_CT_STATUS, REG);
	nft_bitwise(n, REG, &mask, &(uint32_t){0}, sizeof(mask));
	nft_cmp(n, true, REG, &value, sizeof(value));
}

/* Matches if the IP at `offset` is a dead endpoint of the connection's port. Loads the port key. */
static void match_stale(struct nft *n, const struct nft_family *f, uint32_t offset)
{
	nft_ct_original_destination(n, REG);
	nft_meta(n, NFT_META_L4PROTO, REG + f->len / 4);
	nft_ct_original_port(n, REG + f->len / 4 + 1);
	nft_payload(n, NFT_PAYLOAD_NETWORK_HEADER, offset, f->len, REG + PORT_KEY_LEN(f) / 4);
	nft_lookup(n, SET_STALE, true, REG, 0);
}

/*
 * NAT applies only to a packet without a conntrack entry. Dropping a SYN keeps it from getting one.
 * A datagram may never be repeated and the endpoint may work, so UDP uses a second zone instead.
 */
static void add_scheduled(struct nft *n, const struct nft_family *f, uint8_t protocol)
{
	nft_rule_begin(n, "scheduled");
	nft_match_protocol(n, true, protocol);
	match_status(n, IPS_CONFIRMED, 0);
	ruleset_match_lease(n, true);
	match_stale(n, f, f->destination);
	load_client(n, f, protocol);
	nft_lookup(n, SET_ATTEMPTS, false, REG, 0);
	if (protocol == IPPROTO_UDP)
		nft_dynset(n, SET_RECENT, NFT_DYNSET_OP_UPDATE, REG, 0, RECENT_MS);
	nft_dynset(n, SET_ATTEMPTS, NFT_DYNSET_OP_UPDATE, REG, 0, ATTEMPT_MS);
	nft_rule_end_with(n, protocol == IPPROTO_TCP ? NF_DROP : NF_ACCEPT, NULL);
}

/* Drops the error with which a local firewall rejects a retry, so that the client tries again. */
static void add_rejected(struct nft *n)
{
	nft_rule_begin(n, "scheduled");
	match_status(n, IPS_CONFIRMED | IPS_DST_NAT, IPS_DST_NAT);
	nft_ct(n, NFT_CT_DIRECTION, REG);
	nft_cmp(n, true, REG, &(uint8_t){IP_CT_DIR_REPLY}, 1);
	nft_ct_original_destination(n, REG);
	nft_lookup(n, SET_VIPS, true, REG, 0);
	ruleset_match_lease(n, true);
	nft_rule_end_with(n, NF_DROP, NULL);
}

static void add_attempts(struct nft *n, const struct nft_family *f)
{
	static const char *const sets[] = {SET_ATTEMPTS, SET_RECENT, SET_REDIRECTED};
	uint32_t type = TYPE_CONCAT(PORT_KEY_TYPE(f), f->type), len = PORT_KEY_LEN(f) + f->len;

	nft_add_set(n, &(struct nft_set){SET_STALE, 0, type, len});
	for (size_t i = 0; i < ARRAY_SIZE(sets); i++)
		nft_add_set(n, &(struct nft_set){sets[i], NFT_SET_EVAL | NFT_SET_TIMEOUT,
						 TYPE_CONCAT(type, TYPE_MARK), len + 4,
						 .size = ATTEMPTS_MAX});
	nft_add_base_chain(n, "scheduled", "filter", NF_INET_POST_ROUTING, 0);
	for (size_t i = 0; i < ARRAY_SIZE(protocols); i++)
		add_scheduled(n, f, protocols[i]);
	add_rejected(n);

	nft_add_base_chain(n, "replied", "filter", NF_INET_PRE_ROUTING, BEFORE_DNAT);
	nft_rule_begin(n, "replied");
	nft_match_protocol(n, true, IPPROTO_UDP);
	match_stale(n, f, f->source);
	nft_ct_original_source(n, REG + PORT_KEY_LEN(f) / 4, REG + len / 4);
	nft_dynset(n, SET_ATTEMPTS, NFT_DYNSET_OP_DELETE, REG, 0, 0);
	nft_rule_end(n);
}

/* Opens a rule that matches a retry, and loads its attempt. */
static void retry_rule_begin(struct nft *n, const struct nft_family *f, const char *chain,
			     uint8_t protocol)
{
	nft_rule_begin(n, chain);
	nft_match_protocol(n, true, protocol);
	ruleset_match_lease(n, true);
	key_load_port(n, f);
	load_client(n, f, protocol);
	nft_lookup(n, SET_ATTEMPTS, true, REG, 0);
	nft_lookup(n, SET_RECENT, false, REG, 0);
}

static void add_retries(struct nft *n, const struct nft_family *f, const char *chain, uint32_t hook)
{
	char zone_chain[NAME_SIZE];

	/* NAT sees a second retry only if a firewall has dropped the first. IPVS gets that one. */
	for (size_t i = 0; i < ARRAY_SIZE(protocols); i++) {
		retry_rule_begin(n, f, chain, protocols[i]);
		nft_lookup(n, SET_REDIRECTED, false, REG, 0);
		nft_dynset(n, SET_REDIRECTED, NFT_DYNSET_OP_UPDATE, REG, 0, ATTEMPT_MS);
		nft_rule_end_with(n, NFT_GOTO, "dispatch");
	}
	snprintf(zone_chain, sizeof(zone_chain), "%s-zone", chain);
	nft_add_base_chain(n, zone_chain, "filter", hook, BEFORE_CONNTRACK);
	retry_rule_begin(n, f, zone_chain, IPPROTO_UDP);
	nft_dynset(n, SET_ATTEMPTS, NFT_DYNSET_OP_UPDATE, REG, 0, ATTEMPT_MS);
	nft_ct_set_original_zone(n, RETRY_ZONE);
	nft_rule_end(n);
}

static void add_stale(struct ruleset *rules, const struct nft_family *f, const struct table *stale)
{
	table_for_each (stale, e) {
		struct set_key key = {0};

		key_add(&key, e->key, e->key_len);
		if (key.len == PORT_KEY_LEN(f) + f->len)
			ruleset_add_member(rules, SET_STALE, &key);
	}
}

/* ---- all modes ---- */

static void add_hook(struct nft *n, const struct nft_family *f, const char *chain, uint32_t hook,
		     bool ipvs)
{
	nft_add_base_chain(n, chain, "nat", hook, BEFORE_DNAT);
	if (ipvs) {
		add_retries(n, f, chain, hook);
		return;
	}
	nft_rule_begin(n, chain);
	ruleset_match_lease(n, true);
	nft_rule_end_with(n, NFT_GOTO, "dispatch");
}

/*
 * Adds the chain that masquerades bypassed connections. Packets reach its rule only if kube-proxy
 * has a nondefault masqueradeBit; otherwise kube-proxy masquerades them first.
 */
static void add_masquerade(struct nft *n)
{
	static const uint32_t mark = MASQUERADE_MARK, zero = 0;

	nft_add_base_chain(n, "postrouting", "nat", NF_INET_POST_ROUTING, AFTER_SNAT);
	nft_rule_begin(n, "postrouting");
	nft_meta(n, NFT_META_MARK, REG);
	nft_bitwise(n, REG, &mark, &zero, sizeof(mark));
	nft_cmp(n, false, REG, &zero, sizeof(zero));
	nft_ct_original_destination(n, REG);
	nft_lookup(n, SET_VIPS, true, REG, 0);
	ruleset_match_lease(n, true);
	nft_set_mark(n, MASQUERADE_MARK, 0);
	nft_masquerade(n);
	nft_rule_end(n);
}

/* Adds the chain and the map for ports that have the same number of targets. */
static void add_pick(struct nft *n, const struct nft_family *f, const struct bypass_port *ports,
		     size_t count)
{
	uint32_t n_targets = ports->n_targets;
	char chain[NAME_SIZE], map[NAME_SIZE];

	snprintf(chain, sizeof(chain), "pick-%u", n_targets);
	snprintf(map, sizeof(map), "endpoints-%u", n_targets);
	/* nft(8) cannot list a plain integer in a concatenation, hence TYPE_MARK for the index. */
	nft_add_set(n, &(struct nft_set){map, NFT_SET_MAP, TYPE_CONCAT(PORT_KEY_TYPE(f), TYPE_MARK),
					 PORT_KEY_LEN(f) + 4, TYPE_CONCAT(f->type, TYPE_PORT),
					 f->len + 4, (uint32_t)count * n_targets});
	nft_add_chain(n, chain);
	nft_rule_begin(n, chain);
	nft_count(n, bypass_counter_names[0]);
	nft_set_mark(n, MASQUERADE_MARK, MASQUERADE_MARK);
	key_load_port(n, f);
	nft_random(n, n_targets, REG + PORT_KEY_LEN(f) / 4);
	nft_lookup(n, map, true, REG, REG);
	nft_dnat(n, REG, REG + f->len / 4);
	nft_rule_end(n);

	for (const struct bypass_port *p = ports; p < ports + count; p++) {
		for (uint32_t i = 0; i < n_targets; i++) {
			struct set_key key = p->key;

			key_add(&key, &i, sizeof(i));
			nft_add_element(n, map,
					(struct nft_element){key.b, key.len, p->targets[i].b,
							     p->targets[i].len});
		}
	}
}

/*
 * Lets the clients in one source range use the bypass of one Service port. kube-proxy handles all
 * other clients.
 */
struct grant {
	struct prefix range;
	const struct bypass_port *port;
};

static int grant_cmp(const void *a, const void *b)
{
	const struct grant *x = a, *y = b;

	if (x->range.len != y->range.len)
		return x->range.len - y->range.len;
	if (x->port != y->port)
		return x->port < y->port ? -1 : 1;
	return prefix_cmp(&x->range, &y->range);
}

/* Writes a port's grants and returns their count. A range that cannot be parsed grants nothing. */
static size_t list_grants(const struct bypass_port *port, struct grant *out)
{
	const struct strs *ranges = &port->vip->service->source_ranges;
	struct prefix range = {{port->vip->ip.family}, 0};
	size_t n = 0;

	if (ranges->n == 0)
		out[n++] = (struct grant){range, port};
	for (size_t i = 0; i < ranges->n; i++)
		if (source_range_parse(ranges->items[i], port->vip->ip.family, &range))
			out[n++] = (struct grant){range, port};
	return n;
}

/* Adds the rule and the map for sorted grants that have the same prefix length. */
static void add_sources(struct nft *n, const struct nft_family *f, const struct grant *grants,
			size_t count)
{
	static const uint8_t zero[16];
	uint32_t source = REG + PORT_KEY_LEN(f) / 4;
	char map[NAME_SIZE], chain[NAME_SIZE];
	uint8_t mask[16] = {0};

	for (unsigned bit = 0; bit < grants->range.len; bit++)
		mask[bit / 8] |= (uint8_t)(0x80 >> bit % 8);
	snprintf(map, sizeof(map), "sources-%u", grants->range.len);
	nft_add_set(n, &(struct nft_set){map, NFT_SET_MAP, TYPE_CONCAT(PORT_KEY_TYPE(f), f->type),
					 PORT_KEY_LEN(f) + f->len, NFT_DATA_VERDICT, 0,
					 (uint32_t)count});
	nft_rule_begin(n, "dispatch");
	key_load_port(n, f);
	nft_payload(n, NFT_PAYLOAD_NETWORK_HEADER, f->source, f->len, source);
	nft_bitwise(n, source, mask, zero, f->len);
	nft_lookup_goto(n, map, REG);
	nft_rule_end(n);

	for (const struct grant *g = grants; g < grants + count; g++) {
		struct set_key key = g->port->key;

		if (g > grants && grant_cmp(g, g - 1) == 0)
			continue;
		key_add(&key, g->range.ip.b, f->len);
		snprintf(chain, sizeof(chain), "pick-%u", g->port->n_targets);
		nft_add_element(n, map, (struct nft_element){key.b, key.len, .chain = chain});
	}
}

static void add_dispatch(struct nft *n, const struct nft_family *f, const struct bypass_port *ports,
			 size_t n_ports)
{
	size_t max = n_ports, count = 0;

	for (size_t i = 0; i < n_ports; i++)
		max += ports[i].vip->service->source_ranges.n;
	_cleanup_free_ struct grant *grants = xcalloc(max, sizeof(*grants));

	for (size_t i = 0; i < n_ports; i++)
		count += list_grants(&ports[i], grants + count);
	qsort(grants, count, sizeof(*grants), grant_cmp);
	nft_add_chain(n, "dispatch");
	for (size_t first = 0, end = 0; first < count; first = end) {
		while (end < count && grants[end].range.len == grants[first].range.len)
			end++;
		add_sources(n, f, grants + first, end - first);
	}
}

/* Adds the bypass table of one IP family. `ports` must be sorted by the number of targets. */
static void add_family(struct ruleset *rules, const struct nft_family *f,
		       const struct bypass_port *ports, size_t count, bool ipvs)
{
	struct nft *n = ruleset_add_family(rules, f->nfproto);

	nft_add_set(n, &(struct nft_set){SET_VIPS, 0, f->type, f->len, .size = (uint32_t)count});
	for (size_t first = 0, end = 0; first < count; first = end) {
		while (end < count && ports[end].n_targets == ports[first].n_targets)
			end++;
		add_pick(n, f, ports + first, end - first);
	}
	for (size_t i = 0; i < count; i++) {
		struct set_key vip = key_of_ip(&ports[i].vip->ip);

		ruleset_add_member(rules, SET_VIPS, &vip);
	}
	add_dispatch(n, f, ports, count);
	if (ipvs)
		add_attempts(n, f);
	add_hook(n, f, "prerouting", NF_INET_PRE_ROUTING, ipvs);
	add_hook(n, f, "output", NF_INET_LOCAL_OUT, ipvs);
	add_masquerade(n);
}

static int port_cmp(const void *a, const void *b)
{
	const struct bypass_port *x = a, *y = b;

	if (x->n_targets != y->n_targets)
		return x->n_targets < y->n_targets ? -1 : 1;
	return key_cmp(&x->key, &y->key);
}

struct ruleset *bypass_rules_build(const struct bypass *b, bool ipvs)
{
	struct bypass_port *ports = arena_calloc(b->arena, b->n_bypassed, sizeof(*ports));
	struct ruleset *rules = ruleset_new(&bypass_table);

	for (const struct nft_family *f = nft_families; f < nft_families + NFT_FAMILIES; f++) {
		size_t count = 0;

		table_for_each (&b->ports, e)
			if (e->key_len == PORT_KEY_LEN(f))
				ports[count++] = *(const struct bypass_port *)e->value;
		if (count == 0)
			continue;
		qsort(ports, count, sizeof(*ports), port_cmp);
		add_family(rules, f, ports, count, ipvs);
		if (ipvs)
			add_stale(rules, f, &b->stale);
	}
	return ruleset_finish(rules);
}

struct ruleset *bypass_sample(bool ipvs)
{
	static const struct service service;
	static const struct dataplane_vip vip = {.ip = {IP_V4, {192, 0, 2, 1}},
						 .service = &service};
	struct set_key target = key_of_ip(&vip.ip);
	struct bypass_port port = {&vip, key_of_port(&vip.ip, &(struct service_port){.port = 9}),
				   &target, 1};
	struct ruleset *rules = ruleset_new(&bypass_table);

	key_add_port(&target, 9);
	add_family(rules, &nft_families[0], &port, 1, ipvs);
	return ruleset_finish(rules);
}
