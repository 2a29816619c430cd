/*
 * What this node answers for: services, their addresses, and the interfaces there are. An address
 * that several services use is answered for while one of them is announced, on every interface that
 * any of them allows.
 */
#include "speaker/layer2/responder.h"

#include <assert.h>
#include <string.h>

#include "metallb/xalloc.h"
#include "speaker/layer2/responder_impl.h"

struct responder *responder_new(const struct responder_options *opt)
{
	struct responder *r = xcalloc(1, sizeof(*r));

	r->opt = *opt;
	r->probes = probes_new(opt->random);
	r->uplinks = uplinks_new(opt->uplink, opt->random);
	r->aways = aways_new();
	table_init(&r->services);
	table_init(&r->addresses);
	table_init(&r->counts);
	table_init(&r->groups);
	return r;
}

static void address_free(struct address *addr)
{
	free(addr->bindings);
	free(addr);
}

void service_entry_free(struct service_entry *s)
{
	arena_free(s->arena);
	free(s);
}

struct responder *responder_free(struct responder *r)
{
	if (!r)
		return NULL;
	table_for_each (&r->services, s)
		service_entry_free(s->value);
	table_for_each (&r->addresses, a)
		address_free(a->value);
	table_for_each (&r->counts, c)
		free(c->value);
	groups_fini(r);
	probes_free(r->probes);
	uplinks_free(r->uplinks);
	aways_free(r->aways);
	table_fini(&r->services);
	table_fini(&r->addresses);
	table_fini(&r->counts);
	deadlines_fini(&r->deadlines);
	deadlines_fini(&r->giving_up);
	free(r->links);
	free(r);
	return NULL;
}

struct address *responder_find_address(const struct responder *r, const struct ip *ip)
{
	return table_find_n(&r->addresses, ip, sizeof(*ip));
}

bool responder_has_ip(const struct responder *r, const struct ip *ip)
{
	return responder_find_address(r, ip) != NULL;
}

bool responder_keeps_ip(const struct responder *r, const struct ip *ip)
{
	const struct address *addr = responder_find_address(r, ip);

	return addr && !address_is_lingering(addr);
}

/* ---- interfaces ---- */

const struct responder_link *responder_find_link(const struct responder *r, unsigned ifindex)
{
	for (size_t i = 0; i < r->n_links; i++)
		if (r->links[i].ifindex == ifindex)
			return &r->links[i];
	return NULL;
}

bool link_carries(const struct responder_link *link, enum ip_family family)
{
	return family == IP_V4 ? link->arp : link->ndp;
}

static bool names_allow(bool all, const struct strs *names, const struct responder_link *link)
{
	for (size_t i = 0; i < names->n; i++)
		if (strcmp(names->items[i], link->name) == 0)
			return true;
	return all && !link->named_only;
}

bool binding_allows(const struct binding *b, const struct responder_link *link)
{
	return names_allow(b->all_interfaces, &b->interfaces, link);
}

bool address_allows(const struct address *addr, const struct responder_link *link)
{
	for (size_t i = 0; i < addr->n_bindings; i++)
		if (binding_allows(addr->bindings[i], link))
			return true;
	return false;
}

/* Could what was announced before have been heard, or heard rightly, on the changed link. */
static bool link_needs_burst(const struct responder_link *old, const struct responder_link *new)
{
	return !mac_eq(&old->mac, &new->mac) || strcmp(old->name, new->name) != 0 ||
	       (new->arp && !old->arp) || (new->ndp && !old->ndp) ||
	       (old->named_only && !new->named_only) || old->failover != new->failover;
}

void responder_link_set(struct responder *r, const struct responder_link *link, usec_t now)
{
	struct responder_link *old = NULL;

	for (size_t i = 0; i < r->n_links; i++)
		if (r->links[i].ifindex == link->ifindex)
			old = &r->links[i];
	bool burst = !old || link_needs_burst(old, link);

	if (!old) {
		ARRAY_GROW(r->links, r->n_links, r->cap_links);
		old = &r->links[r->n_links++];
	}
	*old = *link;
	r->groups_dirty = true;
	if (!burst)
		return;
	table_for_each (&r->addresses, e) {
		struct address *addr = e->value;

		if (link_carries(link, addr->ip.family) && address_allows(addr, link) &&
		    !address_is_lingering(addr))
			burst_start(r, addr, now);
	}
}

void responder_link_del(struct responder *r, unsigned ifindex)
{
	for (size_t i = 0; i < r->n_links; i++) {
		if (r->links[i].ifindex != ifindex)
			continue;
		r->links[i] = r->links[--r->n_links];
		r->groups_dirty = true;
		return;
	}
}

/* ---- services ---- */

static struct responder_counts *counts_get(struct responder *r, const struct ip *ip)
{
	struct responder_counts *c = table_find_n(&r->counts, ip, sizeof(*ip));

	if (!c) {
		c = xcalloc(1, sizeof(*c));
		c->ip = *ip;
		table_set_n(&r->counts, ip, sizeof(*ip), c);
	}
	return c;
}

const struct responder_counts *responder_counts_next(const struct responder *r, size_t *pos)
{
	struct table_entry *e = table_next(&r->counts, pos);

	return e ? e->value : NULL;
}

static struct address *address_get(struct responder *r, const struct ip *ip)
{
	struct address *addr = responder_find_address(r, ip);

	if (!addr) {
		addr = xcalloc(1, sizeof(*addr));
		addr->ip = *ip;
		addr->counts = counts_get(r, ip);
		table_set_n(&r->addresses, ip, sizeof(*ip), addr);
		r->groups_dirty = true;
	}
	return addr;
}

void binding_drop(struct responder *r, struct binding *b)
{
	struct address *addr = responder_find_address(r, &b->ip);

	assert(addr);
	for (size_t i = 0; i < addr->n_bindings;) {
		if (addr->bindings[i] == b)
			addr->bindings[i] = addr->bindings[--addr->n_bindings];
		else
			i++;
	}
	r->groups_dirty = true;
	linger_arm(r, addr);
	if (addr->n_bindings > 0)
		return;
	table_del_n(&r->addresses, &addr->ip, sizeof(addr->ip));
	address_free(addr);
}

/* Take the service's word about its addresses back; those that no other service has go. */
static void service_end(struct responder *r, struct service_entry *s)
{
	for (size_t i = 0; i < s->n_bindings; i++)
		binding_drop(r, s->bindings[i]);
	service_entry_free(s);
}

static const struct binding *binding_find(const struct service_entry *s, const struct ip *ip)
{
	for (size_t i = 0; s && i < s->n_bindings; i++)
		if (ip_eq(&s->bindings[i]->ip, ip))
			return s->bindings[i];
	return NULL;
}

static struct binding *binding_add(struct service_entry *s, const struct ip *ip,
				   bool all_interfaces, const struct strs *interfaces, usec_t until)
{
	struct binding *b = arena_alloc(s->arena, sizeof(*b));
	const char **names = arena_calloc(s->arena, interfaces->n, sizeof(*names));

	for (size_t i = 0; i < interfaces->n; i++)
		names[i] = arena_strdup(s->arena, interfaces->items[i]);
	*b = (struct binding){*ip, all_interfaces, {names, interfaces->n}, s, until, NULL};
	s->bindings[s->n_bindings++] = b;
	return b;
}

/* Answered for in the name of a node; goes on for a moment when that one is back. */
static void binding_add_away(struct service_entry *s, const struct announce_l2_ip *ip)
{
	binding_add(s, &ip->ip, ip->all_interfaces, &ip->interfaces, USEC_NEVER)->away =
		arena_strdup(s->arena, ip->winner);
}

/* What is to be answered for from now on, and what was until now and is lost to another node. */
static struct service_entry *service_entry_new(const struct responder *r, const char *name,
					       const struct announce_l2_ip *ips, size_t n,
					       usec_t now)
{
	const struct service_entry *old = table_find(&r->services, name);
	struct service_entry *s = xcalloc(1, sizeof(*s));

	s->arena = arena_new_for(n * (sizeof(struct binding) + 32) + strlen(name) + 1);
	s->name = arena_strdup(s->arena, name);
	s->bindings = arena_calloc(s->arena, n, sizeof(struct binding *));
	for (size_t i = 0; i < n; i++) {
		const struct binding *was = binding_find(old, &ips[i].ip);
		usec_t until = now;

		if (announce_l2_answers(&ips[i]))
			binding_add(s, &ips[i].ip, ips[i].all_interfaces, &ips[i].interfaces,
				    USEC_NEVER);
		else if (r->opt.node && announce_l2_stands_in(&ips[i], r->opt.node))
			binding_add_away(s, &ips[i]);
		else if (was && (was->until != USEC_NEVER || ips[i].detail == ANNOUNCE_DETAIL_LOST))
			until = linger_until(responder_find_address(r, &was->ip), was,
					     ips[i].is_candidate, now);
		if (until > now)
			binding_add(s, &was->ip, was->all_interfaces, &was->interfaces, until)
				->away = arena_strdup(s->arena, was->away);
	}
	return s;
}

/* Does this bring the address to an interface where it was not answered for before. */
static bool address_gains(const struct responder *r, const struct address *addr,
			  const struct binding *b)
{
	for (size_t i = 0; i < r->n_links; i++)
		if (link_carries(&r->links[i], b->ip.family) && binding_allows(b, &r->links[i]) &&
		    !address_allows(addr, &r->links[i]))
			return true;
	return address_is_lingering(addr);
}

void responder_announce(struct responder *r, const char *service, const struct announce_l2_ip *ips,
			size_t n, usec_t now)
{
	struct service_entry *s = service_entry_new(r, service, ips, n, now), *old;

	for (size_t i = 0; i < s->n_bindings; i++) {
		struct binding *b = s->bindings[i];
		struct address *addr = address_get(r, &b->ip);
		bool gains = b->until == USEC_NEVER && !b->away && address_gains(r, addr, b);

		ARRAY_GROW(addr->bindings, addr->n_bindings, addr->cap_bindings);
		addr->bindings[addr->n_bindings++] = b;
		linger_arm(r, addr);
		if (gains)
			burst_start(r, addr, now);
	}
	old = s->n_bindings > 0 ? table_set(&r->services, service, s)
				: table_del(&r->services, service);
	if (s->n_bindings == 0)
		service_entry_free(s);
	if (old)
		service_end(r, old);
	r->groups_dirty = true;
}

void responder_withdraw(struct responder *r, const char *service)
{
	responder_announce(r, service, NULL, 0, 0);
}

/* ---- probes and questions ---- */

void responder_probe(struct responder *r, const struct announce_l2_ip *where, usec_t now)
{
	unsigned *ifindexes = xcalloc(r->n_links, sizeof(*ifindexes));
	size_t n = 0;

	for (size_t i = 0; i < r->n_links; i++)
		if (link_carries(&r->links[i], where->ip.family) &&
		    names_allow(where->all_interfaces, &where->interfaces, &r->links[i]))
			ifindexes[n++] = r->links[i].ifindex;
	probes_start(r->probes, &where->ip, ifindexes, n, now);
	free(ifindexes);
}

void responder_ask(struct responder *r, const struct responder_question *q)
{
	if (r->n_questions < RESPONDER_QUESTIONS_MAX)
		r->questions[r->n_questions++] = *q;
}

void responder_set_nodes(struct responder *r, const struct ip *nodes, size_t n)
{
	probes_set_nodes(r->probes, nodes, n);
}

bool responder_probe_next(struct responder *r, struct responder_probe *out)
{
	return probes_next(r->probes, out);
}

/* ---- nodes without a speaker ---- */

void responder_set_away(struct responder *r, const struct responder_away *nodes, size_t n,
			usec_t now)
{
	aways_set(r->aways, nodes, n, now);
}

bool responder_is_lost(const struct responder *r, const char *node, usec_t now)
{
	return aways_is_lost(r->aways, node, now);
}

/* ---- uplinks ---- */

void responder_set_gateways(struct responder *r, const struct responder_gateway *gateways, size_t n,
			    usec_t now)
{
	uplinks_set(r->uplinks, gateways, r->opt.uplink > 0 ? n : 0, now);
}

enum responder_uplink responder_uplink(const struct responder *r, unsigned ifindex)
{
	return uplinks_state(r->uplinks, ifindex);
}

bool responder_take_uplink_change(struct responder *r)
{
	return uplinks_take_change(r->uplinks);
}
