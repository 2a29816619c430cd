/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/dataplane/rules/bypass.h"

#include <sys/param.h>

#include "metallb/xalloc.h"
#include "speaker/dataplane/rules/bypass_rules.h"
#include "speaker/net/timers.h"

/*
 * target_port() compares about this many ports in the time that it takes to install one map
 * element.
 */
#define COMPARISONS_PER_COST 256

struct selection {
	struct bypass *next;
	const struct bypass *previous;
	const struct dataplane_view *view;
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
	return strs_bsearch(&s->view->dead, ep->node_name);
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

/* Adds an endpoint on a dead node to `stale`. An update never postpones the move of UDP flows. */
static void add_stale(const struct selection *s, struct set_key flow, const struct endpoint *ep)
{
	struct bypass *b = s->next;
	usec_t at = s->now + PAUSE_GRACE;

	key_add(&flow, ep->address.b, IP_BITS(ep->address.family) / 8);
	const usec_t *known = table_find_n(&s->previous->stale, flow.b, flow.len);
	bool shut_down = strs_bsearch(&s->view->shut_down, ep->node_name);
	bool running = strs_bsearch(&s->view->running, ep->node_name);

	if (shut_down || running)
		at = shut_down ? s->now : USEC_NEVER;
	/* IPVS keeps a flow with its pod while that pod replies, so sweep again when it is off. */
	b->stale_changed |= !known || at < *known || (s->view->ipvs && shut_down && !running);
	at = known ? MIN(*known, at) : at;
	table_set_n(&b->stale, flow.b, flow.len, arena_memdup(b->arena, &at, sizeof(at)));
}

/* Adds the port's ready endpoints on dead nodes to `stale`. Returns false if there are none. */
static bool add_dead_endpoints(const struct selection *s, const struct bypass_port *p,
			       const struct service_port *port)
{
	bool any = false;

	for (size_t i = 0; i < p->vip->slices.n; i++) {
		const struct endpointslice *slice = p->vip->slices.items[i];

		if (target_port(slice, port) == 0)
			continue;
		slice_for_each (slice, ep) {
			if (!is_ready(p->vip, slice, &ep) || !is_dead(s, &ep))
				continue;
			add_stale(s, p->key, &ep);
			any = true;
		}
	}
	return any;
}

/*
 * Writes the sorted keys (IP . port) of the ready endpoints on live nodes to `out`, and returns
 * their count.
 */
static uint32_t list_targets(const struct selection *s, const struct dataplane_vip *vip,
			     const struct service_port *port, struct set_key *out)
{
	uint32_t n = 0, unique = 0;

	for (size_t i = 0; i < vip->slices.n; i++) {
		const struct endpointslice *slice = vip->slices.items[i];
		uint16_t number = target_port(slice, port);

		slice_for_each (slice, ep) {
			if (number == 0 || !is_ready(vip, slice, &ep) || is_dead(s, &ep))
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
	struct bypass_port p = {c->vip, key_of_port(&c->vip->ip, port), .until = USEC_NEVER};
	const struct bypass_port *before = table_find_n(&s->previous->ports, p.key.b, p.key.len);

	/* If two Services claim a port, the source ranges that kube-proxy applies are unknown. */
	if (port->protocol == SVC_SCTP || table_find_n(&s->owners, p.key.b, p.key.len) != c->vip)
		return;
	p.targets = arena_calloc(b->arena, c->n_endpoints, sizeof(*p.targets));
	p.n_targets = list_targets(s, c->vip, port, p.targets);
	if (p.n_targets == 0)
		return;
	bool any_dead = add_dead_endpoints(s, &p, port);

	if (!any_dead && (!before || before->until <= s->now))
		return;
	if (!any_dead)
		p.until = before->until == USEC_NEVER ? s->now + BYPASS_LINGER : before->until;
	if (p.until < b->deadline)
		b->deadline = p.until;
	table_set_n(&b->ports, p.key.b, p.key.len, arena_memdup(b->arena, &p, sizeof(p)));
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
	select_all(&(struct selection){b, &previous, v, .now = now}, v);
	b->n_bypassed = table_count(&b->ports);
	return bypass_rules_build(b, v->ipvs);
}

void bypass_fini(struct bypass *b)
{
	table_fini(&b->ports);
	table_fini(&b->stale);
	arena_free(b->arena);
	*b = (struct bypass){.deadline = USEC_NEVER};
}
