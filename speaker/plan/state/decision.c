/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Copies and compares struct announce_decision, which describes how this node announces a Service.
 */
#include "speaker/plan/state/decision.h"

#include <string.h>

#include "metallb/xalloc.h"

static const struct announce_share *shares_copy(const struct announce_l2_ip *ip, struct arena *a)
{
	struct announce_share *shares = arena_calloc(a, ip->n_shares, sizeof(*shares));

	for (size_t i = 0; i < ip->n_shares; i++)
		shares[i] = (struct announce_share){arena_strdup(a, ip->shares[i].node),
						    ip->shares[i].pods};
	return shares;
}

static void l2_copy(struct announce_l2 *to, const struct announce_l2 *from, struct arena *a)
{
	struct announce_l2_ip *ips = arena_calloc(a, from->n_ips, sizeof(*ips));

	*to = *from;
	for (size_t i = 0; i < from->n_ips; i++) {
		ips[i] = from->ips[i];
		ips[i].interfaces = strs_copy(a, &from->ips[i].interfaces);
		ips[i].winner = arena_strdup(a, ips[i].winner);
		ips[i].best = arena_strdup(a, ips[i].best);
		ips[i].tenant = NULL;
		ips[i].candidates = NULL;
		ips[i].advs = NULL;
		ips[i].n_advs = 0;
		ips[i].shares = shares_copy(&from->ips[i], a);
	}
	to->ips = ips;
}

static void bgp_copy(struct announce_bgp *to, const struct announce_bgp *from, size_t n_ips,
		     struct arena *a)
{
	struct announce_route *routes = arena_calloc(a, from->n_routes, sizeof(*routes));

	*to = *from;
	if (from->reasons)
		to->reasons = arena_memdup(a, from->reasons, n_ips * sizeof(*from->reasons));
	for (size_t i = 0; i < from->n_routes; i++) {
		const struct announce_route *r = &from->routes[i];

		routes[i] = *r;
		routes[i].attrs = route_attrs_copy(&r->attrs, a);
		routes[i].peers = strs_copy(a, &r->peers);
		routes[i].advertisement = arena_strdup(a, r->advertisement);
		routes[i].service = arena_strdup(a, r->service);
	}
	to->routes = routes;
}

/*
 * The size of the previous copy in bytes, used to size the next copy's arena. Nearly all
 * copies have the same size.
 */
static size_t expected_size;

struct applied_decision *applied_decision_new(const struct announce_decision *d)
{
	struct applied_decision *applied = xcalloc(1, sizeof(*applied));

	applied->arena = arena_new_sized(expected_size);
	applied->d.gate = d->gate;
	applied->d.ips = arena_memdup(applied->arena, d->ips, d->n_ips * sizeof(*d->ips));
	applied->d.n_ips = d->n_ips;
	l2_copy(&applied->d.l2, &d->l2, applied->arena);
	bgp_copy(&applied->d.bgp, &d->bgp, d->n_ips, applied->arena);
	expected_size = arena_used(applied->arena);
	return applied;
}

bool applied_decision_replies_l2(const struct applied_decision *applied)
{
	for (size_t i = 0; applied && i < applied->d.l2.n_ips; i++)
		if (applied->d.l2.ips[i].proxied)
			return true;
	return applied_decision_announces_l2(applied);
}

void applied_decision_clear_conflicts(struct applied_decision *applied)
{
	if (applied->conflicting_owners)
		table_fini(applied->conflicting_owners);
	free(applied->conflicting_owners);
	applied->conflicting_owners = NULL;
}

struct applied_decision *applied_decision_free(struct applied_decision *applied)
{
	if (!applied)
		return NULL;
	arena_free(applied->arena);
	applied_decision_clear_conflicts(applied);
	free(applied->pending_event);
	free(applied);
	return NULL;
}

bool decision_same_ips(const struct announce_decision *a, const struct announce_decision *b)
{
	if (a->n_ips != b->n_ips)
		return false;
	for (size_t i = 0; i < a->n_ips; i++)
		if (!ip_eq(&a->ips[i], &b->ips[i]))
			return false;
	return true;
}

bool decision_find_ip(const struct announce_decision *d, const struct ip *ip, size_t *i)
{
	for (*i = 0; d && *i < d->n_ips; (*i)++)
		if (ip_eq(&d->ips[*i], ip))
			return true;
	return false;
}

bool decision_is_gateway(const struct announce_decision *d, const struct ip *ip)
{
	size_t i;

	return decision_find_ip(d, ip, &i) &&
	       (announce_reason_of(d, ANNOUNCE_LAYER2, i) == ANNOUNCE_DEFAULT_GATEWAY ||
		announce_reason_of(d, ANNOUNCE_BGP, i) == ANNOUNCE_DEFAULT_GATEWAY);
}

bool decision_is_elected(const struct announce_decision *d, const char *node)
{
	for (size_t i = 0; i < d->l2.n_ips; i++)
		if (d->l2.ips[i].winner && strcmp(d->l2.ips[i].winner, node) == 0)
			return true;
	return false;
}

static bool node_same(const char *a, const char *b)
{
	return a && b ? strcmp(a, b) == 0 : a == b;
}

static bool shares_same(const struct announce_l2_ip *a, const struct announce_l2_ip *b)
{
	if (a->n_shares != b->n_shares)
		return false;
	for (size_t i = 0; i < a->n_shares; i++)
		if (a->shares[i].pods != b->shares[i].pods ||
		    strcmp(a->shares[i].node, b->shares[i].node) != 0)
			return false;
	return true;
}

bool decision_has_shares(const struct announce_decision *d)
{
	for (size_t i = 0; d && i < d->l2.n_ips; i++)
		if (d->l2.ips[i].n_shares > 0)
			return true;
	return false;
}

static bool l2_ip_same(const struct announce_l2_ip *a, const struct announce_l2_ip *b)
{
	return ip_eq(&a->ip, &b->ip) && a->reason == b->reason && a->detail == b->detail &&
	       a->ineligible_reason == b->ineligible_reason &&
	       a->yield_on_conflict == b->yield_on_conflict &&
	       a->all_interfaces == b->all_interfaces &&
	       strs_equal(&a->interfaces, &b->interfaces) && node_same(a->winner, b->winner) &&
	       node_same(a->best, b->best) && a->proxied == b->proxied &&
	       a->n_candidates == b->n_candidates && a->is_candidate == b->is_candidate &&
	       shares_same(a, b);
}

bool decision_same_l2(const struct announce_decision *a, const struct announce_decision *b)
{
	if (a->l2.reason != b->l2.reason || a->l2.n_ips != b->l2.n_ips)
		return false;
	for (size_t i = 0; i < a->l2.n_ips; i++)
		if (!l2_ip_same(&a->l2.ips[i], &b->l2.ips[i]))
			return false;
	return true;
}

static bool route_same(const struct announce_route *a, const struct announce_route *b)
{
	return prefix_cmp(&a->prefix, &b->prefix) == 0 &&
	       route_attrs_cmp(&a->attrs, &b->attrs) == 0 && a->pods == b->pods &&
	       strs_equal(&a->peers, &b->peers);
}

bool decision_same_bgp(const struct announce_decision *a, const struct announce_decision *b)
{
	if (a->bgp.reason != b->bgp.reason || a->bgp.n_routes != b->bgp.n_routes)
		return false;
	for (size_t i = 0; a->bgp.reasons && b->bgp.reasons && i < a->n_ips; i++)
		if (a->bgp.reasons[i] != b->bgp.reasons[i])
			return false;
	for (size_t i = 0; i < a->bgp.n_routes; i++)
		if (!route_same(&a->bgp.routes[i], &b->bgp.routes[i]))
			return false;
	return true;
}
