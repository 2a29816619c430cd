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
 */
#include "speaker/dataplane/bypass.h"

#include <stdio.h>

#include "metallb/xalloc.h"
#include "speaker/dataplane/sources.h"

#define BEFORE_DNAT (-110)
#define AFTER_SNAT  110
#define REG         NFT_REG32_00
#define NAME_SIZE   32

/* kube-proxy's default mark: it masquerades such packets and accepts them in the FORWARD chain. */
#define MASQUERADE_MARK 0x4000u

/*
 * target_port() compares about this many ports in the time that it takes to install one map
 * element.
 */
#define COMPARISONS_PER_COST 256

#define SET_VIPS "vips"

/* A bypassed Service port. `vip` is valid only during bypass_build(). */
struct port {
	const struct dataplane_vip *vip;
	struct set_key key;
	struct set_key *targets; /* IP . port */
	uint32_t n_targets;
	usec_t until; /* USEC_NEVER while a dead endpoint is listed as ready */
	struct ip ip;
};

/* ---- rules ---- */

static void add_hook(struct nft *n, const char *chain, uint32_t hook)
{
	nft_add_base_chain(n, chain, "nat", hook, BEFORE_DNAT);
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
static void add_pick(struct nft *n, const struct nft_family *f, const struct port *ports,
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

	for (const struct port *p = ports; p < ports + count; p++) {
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
	const struct port *port;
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
static size_t list_grants(const struct port *port, struct grant *out)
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

static void add_dispatch(struct nft *n, const struct nft_family *f, const struct port *ports,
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
static void add_family(struct ruleset *rules, const struct nft_family *f, const struct port *ports,
		       size_t count)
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
	add_hook(n, "prerouting", NF_INET_PRE_ROUTING);
	add_hook(n, "output", NF_INET_LOCAL_OUT);
	add_masquerade(n);
}

static int key_cmp(const void *a, const void *b)
{
	return memcmp(a, b, sizeof(struct set_key));
}

static int port_cmp(const void *a, const void *b)
{
	const struct port *x = a, *y = b;

	if (x->n_targets != y->n_targets)
		return x->n_targets < y->n_targets ? -1 : 1;
	return key_cmp(&x->key, &y->key);
}

static struct ruleset *rules_build(const struct bypass *b)
{
	struct port *ports = arena_calloc(b->arena, b->n_bypassed, sizeof(*ports));
	struct ruleset *rules = ruleset_new(&bypass_table);

	for (const struct nft_family *f = nft_families; f < nft_families + NFT_FAMILIES; f++) {
		size_t count = 0;

		table_for_each (&b->ports, e)
			if (e->key_len == PORT_KEY_LEN(f))
				ports[count++] = *(const struct port *)e->value;
		if (count == 0)
			continue;
		qsort(ports, count, sizeof(*ports), port_cmp);
		add_family(rules, f, ports, count);
	}
	return ruleset_finish(rules);
}

struct ruleset *bypass_sample(void)
{
	static const struct service service;
	static const struct dataplane_vip vip = {.ip = {IP_V4, {192, 0, 2, 1}},
						 .service = &service};
	struct set_key target = key_of_ip(&vip.ip);
	struct port port = {&vip, key_of_port(&vip.ip, &(struct service_port){.port = 9}), &target,
			    1};
	struct ruleset *rules = ruleset_new(&bypass_table);

	key_add_port(&target, 9);
	add_family(rules, &nft_families[0], &port, 1);
	return ruleset_finish(rules);
}

/* ---- selecting ports and endpoints ---- */

struct selection {
	struct bypass *next;
	const struct bypass *previous;
	const struct strs *dead;
	/*
	 * Maps a port key to its struct dataplane_vip. If several Services claim the port, the
	 * value is a pointer to this table instead.
	 */
	struct table owners;
	usec_t now;
};

struct candidate {
	const struct dataplane_vip *vip;
	size_t n_endpoints, cost;
};

static bool is_dead(const struct selection *s, const struct endpoint *ep)
{
	return strs_bsearch(s->dead, ep->node_name);
}

static bool is_ready(const struct dataplane_vip *vip, const struct endpointslice *slice,
		     const struct endpoint *ep)
{
	return ep->ready != TRI_FALSE && ep->address.family == vip->ip.family &&
	       strcmp(slice->address_type, vip->ip.family == IP_V4 ? "IPv4" : "IPv6") == 0;
}

/*
 * Returns the endpoints' port number for a Service port, or 0 if the EndpointSlice does not serve
 * that port. A named port may differ from slice to slice.
 */
static uint16_t target_port(const struct endpointslice *slice, const struct service_port *port)
{
	for (size_t i = 0; i < slice->n_ports; i++)
		if (slice->ports[i].protocol == port->protocol &&
		    strcmp(slice->ports[i].name, port->name) == 0)
			return slice->ports[i].port;
	return 0;
}

/*
 * Writes the sorted keys (IP . port) of ready endpoints to `out` and returns their count. Selects
 * the endpoints on dead nodes if `dead` is set, and otherwise those on all other nodes.
 */
static uint32_t list_endpoints(const struct selection *s, const struct dataplane_vip *vip,
			       const struct service_port *port, bool dead, struct set_key *out)
{
	uint32_t n = 0, unique = 0;

	for (size_t i = 0; i < vip->slices.n; i++) {
		const struct endpointslice *slice = vip->slices.items[i];
		uint16_t number = target_port(slice, port);

		slice_for_each (slice, ep) {
			if (number == 0 || !is_ready(vip, slice, &ep) || is_dead(s, &ep) != dead)
				continue;
			out[n] = key_of_ip(&ep.address);
			key_add_port(&out[n++], number);
		}
	}
	qsort(out, n, sizeof(*out), key_cmp);
	for (uint32_t i = 0; i < n; i++)
		if (i == 0 || key_cmp(&out[i], &out[unique - 1]) != 0)
			out[unique++] = out[i];
	return unique;
}

static void select_port(struct selection *s, const struct candidate *c,
			const struct service_port *port)
{
	struct bypass *b = s->next;
	struct port p = {c->vip, key_of_port(&c->vip->ip, port), .until = USEC_NEVER,
			 .ip = c->vip->ip};
	const struct port *before = table_find_n(&s->previous->ports, p.key.b, p.key.len);

	/* If two Services claim a port, the source ranges that kube-proxy applies are unknown. */
	if (port->protocol == SVC_SCTP || table_find_n(&s->owners, p.key.b, p.key.len) != c->vip)
		return;
	p.targets = arena_calloc(b->arena, c->n_endpoints, sizeof(*p.targets));
	p.n_targets = list_endpoints(s, c->vip, port, false, p.targets);
	struct set_key *dead = p.targets + p.n_targets;
	uint32_t n_dead = list_endpoints(s, c->vip, port, true, dead);

	if (p.n_targets == 0 || (n_dead == 0 && (!before || before->until <= s->now)))
		return;
	if (n_dead == 0)
		p.until = before->until == USEC_NEVER ? s->now + BYPASS_LINGER : before->until;
	if (p.until < b->deadline)
		b->deadline = p.until;
	table_set_n(&b->ports, p.key.b, p.key.len, arena_memdup(b->arena, &p, sizeof(p)));
	for (uint32_t i = 0; i < n_dead; i++) {
		struct set_key flow = p.key;

		key_add(&flow, dead[i].b, IP_BITS(c->vip->ip.family) / 8);
		const usec_t *known = table_find_n(&s->previous->stale, flow.b, flow.len);
		usec_t paused_until = known ? *known : s->now + PAUSE_GRACE;

		table_set_n(&b->stale, flow.b, flow.len,
			    arena_memdup(b->arena, &paused_until, sizeof(paused_until)));
	}
}

/* Records the VIP's ports in `owners`. Returns true if any of those ports may need the bypass. */
static bool examine(struct selection *s, const struct dataplane_vip *vip, struct candidate *out)
{
	const struct service *service = vip->service;
	size_t comparisons = 0; /* per Service port */
	bool affected = false;

	*out = (struct candidate){vip};
	for (size_t i = 0; i < service->n_ports; i++) {
		struct set_key key = key_of_port(&vip->ip, &service->ports[i]);

		if (table_set_n(&s->owners, key.b, key.len, (void *)vip))
			table_set_n(&s->owners, key.b, key.len, &s->owners);
		affected |= table_find_n(&s->previous->ports, key.b, key.len) != NULL;
	}
	if (has_affinity(service) || service_is_local(service))
		return false;
	for (size_t i = 0; i < vip->slices.n; i++) {
		const struct endpointslice *slice = vip->slices.items[i];

		out->n_endpoints += slice->n_endpoints;
		comparisons += 1 + slice->n_ports;
		slice_for_each (slice, ep)
			affected = affected || (is_ready(vip, slice, &ep) && is_dead(s, &ep));
	}
	out->cost = service->n_ports * (out->n_endpoints + service->source_ranges.n) +
		    service->n_ports * comparisons / COMPARISONS_PER_COST;
	return affected && out->n_endpoints > 0;
}

static int candidate_cmp(const void *a, const void *b)
{
	const struct candidate *x = a, *y = b;

	if (x->cost != y->cost)
		return x->cost < y->cost ? -1 : 1;
	return ip_cmp(&x->vip->ip, &y->vip->ip);
}

static void select_all(struct selection *s, const struct dataplane_view *v)
{
	_cleanup_free_ struct candidate *candidates = xcalloc(v->n_vips, sizeof(*candidates));
	size_t n = 0, total = 0;

	for (size_t i = 0; i < v->n_vips; i++)
		if (examine(s, &v->vips[i], &candidates[n]))
			n++;
	qsort(candidates, n, sizeof(*candidates), candidate_cmp);
	for (const struct candidate *c = candidates; c < candidates + n; c++) {
		total += c->cost;
		if (c->cost > BYPASS_VIP_COST_MAX || total > BYPASS_TOTAL_COST_MAX) {
			s->next->n_skipped++;
			continue;
		}
		for (size_t i = 0; i < c->vip->service->n_ports; i++)
			select_port(s, c, &c->vip->service->ports[i]);
	}
	table_fini(&s->owners);
}

struct ruleset *bypass_build(struct bypass *b, const struct dataplane_view *v, usec_t now)
{
	_cleanup_(bypass_fini) struct bypass previous = *b;

	*b = (struct bypass){.deadline = USEC_NEVER};
	if (v->dead.n == 0 || v->n_vips == 0)
		return NULL;
	b->arena = arena_new();
	select_all(&(struct selection){b, &previous, &v->dead, .now = now}, v);
	b->n_bypassed = table_count(&b->ports);
	return rules_build(b);
}

bool bypass_has_any(const struct bypass *b, const struct table *ips)
{
	table_for_each (&b->ports, e)
		if (table_find_n(ips, &((const struct port *)e->value)->ip, sizeof(struct ip)))
			return true;
	return false;
}

void bypass_fini(struct bypass *b)
{
	table_fini(&b->ports);
	table_fini(&b->stale);
	arena_free(b->arena);
	*b = (struct bypass){.deadline = USEC_NEVER};
}
