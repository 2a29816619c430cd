/*
 * Decides whether this node announces a Service's VIPs in layer 2, and on which interfaces. As in
 * MetalLB, VIPs from the same pool share one election, keyed by the first VIP. A Service with VIPs
 * from several pools, which MetalLB does not announce, gets a single owner if some node is eligible
 * for all of the pools, and otherwise one owner per pool.
 */
#include <string.h>

#include "lib/announce/view.h"
#include "metallb/xalloc.h"

/* The advertisements that apply to a service. */
struct matching {
	const struct config_l2adv **advs;
	size_t n;
};

static struct matching matching_collect(const struct config_pool *pool, const struct service *svc,
					struct arena *a)
{
	struct matching m = {
		.advs = arena_calloc(a, pool->n_l2advs, sizeof(struct config_l2adv *))};

	for (size_t i = 0; i < pool->n_l2advs; i++) {
		const struct config_l2adv *adv = pool->l2advs[i];

		if (adv->service_selectors.n > 0 &&
		    !selectors_match_any(&adv->service_selectors, &svc->obj.meta.labels))
			continue;
		m.advs[m.n++] = adv;
	}
	return m;
}

bool announce_node_serves(const struct announce_service *in, const char *node)
{
	for (size_t i = 0; i < in->n_slices; i++)
		slice_for_each (in->slices[i], ep)
			if (strcmp(ep.node_name, node) == 0 && announce_endpoint_serves(&ep))
				return true;
	return false;
}

static bool any_endpoint_serves(const struct announce_service *in)
{
	for (size_t i = 0; i < in->n_slices; i++)
		slice_for_each (in->slices[i], ep)
			if (announce_endpoint_serves(&ep))
				return true;
	return false;
}

static bool matching_has_node(const struct matching *m, const char *node)
{
	for (size_t i = 0; i < m->n; i++)
		if (strs_bsearch(&m->advs[i]->nodes, node))
			return true;
	return false;
}

static int64_t matching_score(const struct matching *m, const char *node)
{
	int64_t sum = 0;

	for (size_t i = 0; i < m->n; i++)
		for (size_t j = 0; j < m->advs[i]->scored_nodes.n; j++)
			if (strcmp(m->advs[i]->scored_nodes.items[j], node) == 0)
				sum += m->advs[i]->scores[j];
	return sum;
}

/* Returns the sorted nodes that have a serving endpoint, for externalTrafficPolicy Local. */
static struct strs serving_nodes(const struct announce_service *in, struct arena *a)
{
	const char **names;
	size_t max = 0, n = 0;

	for (size_t i = 0; i < in->n_slices; i++)
		max += in->slices[i]->n_endpoints;
	names = arena_calloc(a, max, sizeof(*names));
	for (size_t i = 0; i < in->n_slices; i++)
		slice_for_each (in->slices[i], ep)
			if (ep.node_name[0] && announce_endpoint_serves(&ep))
				names[n++] = ep.node_name;
	return strs_sorted(a, &(struct strs){names, n});
}

static struct announce_candidate *candidates_collect(const struct announce_view *view,
						     const struct announce_service *in,
						     const struct matching *m, struct arena *a,
						     size_t *n)
{
	bool local = strcmp(in->svc->external_traffic_policy, "Local") == 0;
	struct strs serving = local ? serving_nodes(in, a) : (struct strs){0};
	struct announce_candidate *out = arena_calloc(a, view->usable.n, sizeof(*out));

	*n = 0;
	for (size_t i = 0; i < view->usable.n; i++) {
		const char *node = view->usable.items[i];

		if (!matching_has_node(m, node) || (local && !strs_bsearch(&serving, node)))
			continue;
		out[(*n)++] =
			(struct announce_candidate){.node = node, .score = matching_score(m, node)};
	}
	return out;
}

/* ---- elections ---- */

/* A Service's VIPs from one pool, which share advertisements and candidates. */
struct part {
	const struct config_pool *pool;
	const struct ip *first;
	struct matching m;
	struct announce_candidate *candidates;
	size_t n;
};

struct parts {
	struct part *items; /* in the order of the Service's VIPs */
	size_t n;
};

static struct part *part_find(const struct parts *p, const struct config_pool *pool)
{
	for (size_t i = 0; i < p->n; i++)
		if (p->items[i].pool == pool)
			return &p->items[i];
	return NULL;
}

static struct parts parts_collect(const struct announce_view *view,
				  const struct announce_service *in, struct arena *a,
				  const struct announce_decision *d)
{
	struct parts parts = {.items = arena_calloc(a, d->n_ips, sizeof(*parts.items))};

	for (size_t i = 0; i < d->n_ips; i++) {
		if (!d->pools[i] || part_find(&parts, d->pools[i]))
			continue;
		struct part *p = &parts.items[parts.n++];

		p->pool = d->pools[i];
		p->first = &d->ips[i];
		p->m = matching_collect(p->pool, in->svc, a);
		p->candidates = candidates_collect(view, in, &p->m, a, &p->n);
	}
	return parts;
}

/* Reduces `all` to the candidates also in `other` and sums their scores. Returns the new count. */
static size_t candidates_intersect(struct announce_candidate *all, size_t n,
				   const struct announce_candidate *other, size_t n_other)
{
	size_t kept = 0;

	for (size_t i = 0; i < n; i++) {
		for (size_t j = 0; j < n_other; j++) {
			if (strcmp(all[i].node, other[j].node) == 0) {
				all[kept] = all[i];
				all[kept++].score += other[j].score;
				break;
			}
		}
	}
	return kept;
}

/* Ranks the nodes that are candidates for all pools or, if there are none, each pool's own. */
static void parts_rank(const struct parts *parts, struct arena *a)
{
	struct announce_candidate *common = NULL;
	const struct ip *key = NULL;
	size_t n = 0;

	for (size_t i = 0; i < parts->n; i++) {
		const struct part *p = &parts->items[i];

		if (p->n == 0)
			continue;
		n = common ? candidates_intersect(common, n, p->candidates, p->n) : p->n;
		common = common ? common : arena_memdup(a, p->candidates, n * sizeof(*common));
		key = !key || ip_cmp(p->first, key) < 0 ? p->first : key;
	}
	if (n > 0)
		announce_elect_rank(common, n, key);
	for (size_t i = 0; i < parts->n; i++) {
		struct part *p = &parts->items[i];

		if (n > 0 && p->n > 0) {
			p->candidates = common;
			p->n = n;
		} else {
			announce_elect_rank(p->candidates, p->n, p->first);
		}
	}
}

/* ---- results for this node ---- */

bool announce_l2_interfaces(const struct announce_l2_ip *ip, const char *node, struct arena *a,
			    struct strs *out)
{
	size_t max = 0, n = 0;

	*out = (struct strs){0};
	for (size_t i = 0; i < ip->n_advs; i++)
		max += ip->advs[i]->interfaces.n;
	const char **names = arena_calloc(a, max, sizeof(*names));

	for (size_t i = 0; i < ip->n_advs; i++) {
		const struct config_l2adv *adv = ip->advs[i];

		if (!strs_bsearch(&adv->nodes, node))
			continue;
		if (adv->all_interfaces)
			return true;
		for (size_t j = 0; j < adv->interfaces.n; j++)
			names[n++] = adv->interfaces.items[j];
	}
	*out = strs_sorted(a, &(struct strs){names, n});
	return false;
}

void announce_l2_set_winner(struct announce_l2_ip *ip, const char *winner, const char *self)
{
	bool selected = ip->all_interfaces || ip->interfaces.n > 0;

	if (ip->n_candidates == 0)
		return;
	ip->winner = winner;
	if (selected && winner && strcmp(winner, self) == 0) {
		ip->reason = ANNOUNCE_YES;
		ip->detail =
			ip->lacks_interfaces ? ANNOUNCE_DETAIL_NO_INTERFACE : ANNOUNCE_DETAIL_NONE;
		return;
	}
	ip->reason = selected ? ANNOUNCE_NOT_OWNER : ANNOUNCE_NO_ADVERTISEMENT;
	ip->detail = winner ? ANNOUNCE_DETAIL_LOST : ANNOUNCE_DETAIL_NO_CANDIDATES;
}

static void candidates_set(struct announce_l2_ip *ip, const struct announce_candidate *ranked,
			   size_t n, const char *self)
{
	ip->candidates = ranked;
	ip->n_candidates = n;
	ip->best = n > 0 ? ranked[0].node : NULL;
	ip->is_candidate = false;
	for (size_t i = 0; i < n; i++)
		ip->is_candidate |= strcmp(ranked[i].node, self) == 0;
	announce_l2_set_winner(ip, ip->best, self);
}

static bool any_refuses(const struct matching *m)
{
	for (size_t i = 0; i < m->n; i++)
		if (m->advs[i]->refuse_conflict)
			return true;
	return false;
}

static struct announce_l2_ip not_owner(enum announce_detail detail)
{
	return (struct announce_l2_ip){.reason = ANNOUNCE_NOT_OWNER, .detail = detail};
}

/* Returns why this node is not a candidate although an advertisement selects it. */
static enum announce_reason objection_find(const struct announce_view *view,
					   const struct announce_service *in)
{
	if (view->node_says != ANNOUNCE_YES)
		return view->node_says;
	return strcmp(in->svc->external_traffic_policy, "Local") == 0 ? ANNOUNCE_NO_LOCAL_ENDPOINTS
								      : ANNOUNCE_YES;
}

/* Returns this node's result for the VIPs of one pool. The caller sets .ip. */
static struct announce_l2_ip part_judge(const struct announce_view *view,
					const struct announce_service *in, const struct part *p,
					struct arena *a)
{
	struct announce_l2_ip out = {0};

	if (!p)
		return (struct announce_l2_ip){.reason = ANNOUNCE_IP_NOT_ALLOWED};
	if (!matching_has_node(&p->m, view->opt.node)) {
		out.reason = ANNOUNCE_NO_ADVERTISEMENT;
	} else if (p->n == 0) {
		out = not_owner(ANNOUNCE_DETAIL_NO_CANDIDATES);
		out.objection = objection_find(view, in);
	}
	out.advs = p->m.advs;
	out.n_advs = p->m.n;
	out.all_interfaces = announce_l2_interfaces(&out, view->opt.node, a, &out.interfaces);
	out.lacks_interfaces = !out.all_interfaces;
	for (size_t i = 0; i < out.interfaces.n; i++)
		out.lacks_interfaces &= !strs_bsearch(&view->interfaces, out.interfaces.items[i]);
	candidates_set(&out, p->candidates, p->n, view->opt.node);
	out.refuse_conflict = any_refuses(&p->m);
	return out;
}

static bool any_spreads(const struct matching *m)
{
	for (size_t i = 0; i < m->n; i++)
		if (m->advs[i]->spreads)
			return true;
	return false;
}

static bool may_serve(const struct announce_view *view, const struct matching *m, const char *node)
{
	return strs_bsearch(&view->usable, node) && matching_has_node(m, node);
}

/* Counts the ready pods on each eligible node, regardless of which node owns the VIP. */
static void shares_collect(const struct announce_view *view, const struct announce_service *in,
			   const struct matching *m, struct arena *a, struct announce_l2_ip *out)
{
	size_t n;
	const char **nodes = announce_ready_nodes(in, &out->ip, a, &n);
	struct announce_share *shares = arena_calloc(a, n, sizeof(*shares));

	if (n > 1)
		qsort(nodes, n, sizeof(*nodes), strs_item_cmp);
	for (size_t i = 0; i < n; i++) {
		struct announce_share *last = out->n_shares ? &shares[out->n_shares - 1] : NULL;

		if (last && strcmp(last->node, nodes[i]) == 0)
			last->pods++;
		else if (may_serve(view, m, nodes[i]))
			shares[out->n_shares++] = (struct announce_share){nodes[i], 1};
	}
	out->shares = shares;
}

static void parts_judge(const struct announce_view *view, const struct announce_service *in,
			const struct parts *parts, struct arena *a, struct announce_decision *d)
{
	struct announce_l2_ip *ips = arena_calloc(a, d->n_ips, sizeof(*ips));
	bool local = strcmp(in->svc->external_traffic_policy, "Local") == 0;

	for (size_t i = 0; i < d->n_ips; i++) {
		const struct part *p = part_find(parts, d->pools[i]);

		if (i > 0 && d->pools[i] == d->pools[i - 1])
			ips[i] = ips[i - 1];
		else
			ips[i] = part_judge(view, in, p, a);
		ips[i].ip = d->ips[i];
		ips[i].n_shares = 0;
		if (p && local && any_spreads(&p->m))
			shares_collect(view, in, &p->m, a, &ips[i]);
	}
	d->l2.ips = ips;
	d->l2.n_ips = d->n_ips;
	d->l2.reason = announce_l2_sum(&d->l2);
}

enum announce_reason announce_l2_sum(const struct announce_l2 *l2)
{
	for (size_t i = 0; i < l2->n_ips; i++)
		if (l2->ips[i].reason == ANNOUNCE_YES)
			return ANNOUNCE_YES;
	return l2->ips[0].reason;
}

/* Sets the result for a Service without serving endpoints: no owner is elected. */
static void nobody_serves(struct arena *a, struct announce_decision *d)
{
	struct announce_l2_ip *ips = arena_calloc(a, d->n_ips, sizeof(*ips));

	for (size_t i = 0; i < d->n_ips; i++) {
		ips[i] = not_owner(ANNOUNCE_DETAIL_NO_ENDPOINTS);
		ips[i].ip = d->ips[i];
	}
	d->l2 = (struct announce_l2){ANNOUNCE_NOT_OWNER, ips, d->n_ips};
}

void l2_decide(const struct announce_view *view, const struct announce_service *in, struct arena *a,
	       struct announce_decision *d)
{
	if (!any_endpoint_serves(in)) {
		nobody_serves(a, d);
		return;
	}
	struct parts parts = parts_collect(view, in, a, d);

	parts_rank(&parts, a);
	parts_judge(view, in, &parts, a, d);
}

/* ---- shared IPs ---- */

usec_t announce_assigned_at(const struct service *svc)
{
	for (size_t i = 0; i < svc->n_conditions; i++)
		if (strcmp(svc->conditions[i].type, SERVICE_CONDITION_ALLOCATED) == 0 &&
		    svc->conditions[i].last_transition)
			return svc->conditions[i].last_transition;
	return svc->obj.meta.created;
}

bool announce_precedes(usec_t assigned, const char *key, usec_t other_assigned,
		       const char *other_key)
{
	return assigned != other_assigned ? assigned < other_assigned : strcmp(key, other_key) < 0;
}

static void advertisements_add(struct announce_l2_ip *ip, const struct announce_l2_ip *other,
			       struct arena *a)
{
	const struct config_l2adv **advs =
		arena_calloc(a, ip->n_advs + other->n_advs, sizeof(struct config_l2adv *));

	memcpy(advs, ip->advs, ip->n_advs * sizeof(struct config_l2adv *));
	for (size_t i = 0; i < other->n_advs; i++) {
		size_t k = 0;

		while (k < ip->n_advs && advs[k] != other->advs[i])
			k++;
		if (k == ip->n_advs)
			advs[ip->n_advs++] = other->advs[i];
	}
	ip->advs = advs;
}

bool announce_l2_share(struct announce_l2_ip *ip, const struct announce_l2_ip *other, bool narrow,
		       const char *self, struct arena *a)
{
	if (other->n_candidates == 0)
		return true;
	if (ip->n_candidates == 0) {
		*ip = *other;
		return true;
	}
	struct announce_candidate *common = arena_calloc(a, ip->n_candidates, sizeof(*common));
	const char **names = arena_calloc(a, other->n_candidates, sizeof(*names));
	size_t n = 0;

	for (size_t i = 0; i < other->n_candidates; i++)
		names[i] = other->candidates[i].node;
	struct strs theirs = strs_sorted(a, &(struct strs){names, other->n_candidates});

	for (size_t i = 0; i < ip->n_candidates; i++)
		if (strs_bsearch(&theirs, ip->candidates[i].node))
			common[n++] = ip->candidates[i];
	advertisements_add(ip, other, a);
	ip->all_interfaces = announce_l2_interfaces(ip, self, a, &ip->interfaces);
	if (narrow && n > 0)
		candidates_set(ip, common, n, self);
	return n > 0;
}
