/*
 * Layer 2: does this node answer for a service's addresses, and on which interfaces. Addresses of
 * one pool are elected together, on the first of them, as MetalLB does. A service with addresses of
 * several pools, which MetalLB does not announce, gets one node for all of them where one may
 * announce them all, else one for each pool. Services that share an address can be elected as a
 * group.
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

bool announce_service_may_share(const struct service *svc)
{
	const struct labels *notes = &svc->obj.meta.annotations;

	return labels_get(notes, "metallb.io/allow-shared-ip") ||
	       labels_get(notes, "metallb.universe.tf/allow-shared-ip");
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
		if (strs_contains(&m->advs[i]->nodes, node))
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

/* The nodes with an endpoint that serves, sorted; for externalTrafficPolicy Local. */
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
	return strs_sorted(&(struct strs){names, n}, a);
}

static const struct strs *lost_of(const struct announce_view *view, const char *node)
{
	for (size_t i = 0; i < view->n_lost; i++)
		if (strcmp(view->lost[i].node, node) == 0)
			return &view->lost[i].interfaces;
	return NULL;
}

/* On no interface that the advertisements name for the node it can be heard there. */
static bool node_is_silent(const struct announce_view *view, const struct matching *m,
			   const char *node)
{
	const struct strs *lost = lost_of(view, node);
	size_t named = 0;

	for (size_t i = 0; lost && i < m->n; i++) {
		const struct config_l2adv *adv = m->advs[i];

		if (!strs_contains(&adv->nodes, node))
			continue;
		if (adv->all_interfaces && !strs_contains(lost, ANNOUNCE_LOST_WAYS_OUT))
			return false;
		named += adv->all_interfaces;
		for (size_t j = 0; j < adv->interfaces.n; j++, named++)
			if (!strs_contains(lost, adv->interfaces.items[j]))
				return false;
	}
	return named > 0;
}

/* Those that can be heard; all, when none can. */
static void silent_remove(const struct announce_view *view, const struct matching *m,
			  struct announce_candidate *candidates, size_t *n)
{
	size_t kept = 0;

	for (size_t i = 0; view->n_lost > 0 && i < *n; i++)
		kept += !node_is_silent(view, m, candidates[i].node);
	if (kept == 0 || kept == *n)
		return;
	kept = 0;
	for (size_t i = 0; i < *n; i++)
		if (!node_is_silent(view, m, candidates[i].node))
			candidates[kept++] = candidates[i];
	*n = kept;
}

static bool is_among(const struct strs *names, const char *name)
{
	for (size_t i = 0; i < names->n; i++)
		if (strcmp(names->items[i], name) == 0)
			return true;
	return false;
}

/* Nodes without a speaker that hold it go on doing so. serving: they must be among these. */
static void away_add(const struct announce_view *view, const struct announce_service *in,
		     const struct matching *m, const struct strs *serving,
		     struct announce_candidate *out, size_t *n)
{
	for (size_t i = 0; i < view->away.n; i++) {
		const char *node = view->away.items[i];

		if (is_among(&in->holders, node) && matching_has_node(m, node) &&
		    (!serving || strs_contains(serving, node)))
			out[(*n)++] = (struct announce_candidate){
				.node = node, .score = matching_score(m, node), .away = true};
	}
}

static struct announce_candidate *candidates_collect(const struct announce_view *view,
						     const struct announce_service *in,
						     const struct matching *m, struct arena *a,
						     size_t *n)
{
	bool local = strcmp(in->svc->external_traffic_policy, "Local") == 0;
	struct strs serving = local ? serving_nodes(in, a) : (struct strs){0};
	struct announce_candidate *out =
		arena_calloc(a, view->usable.n + view->away.n, sizeof(*out));

	*n = 0;
	for (size_t i = 0; i < view->usable.n; i++) {
		const char *node = view->usable.items[i];

		if (!matching_has_node(m, node) || (local && !strs_contains(&serving, node)))
			continue;
		out[(*n)++] =
			(struct announce_candidate){.node = node, .score = matching_score(m, node)};
	}
	away_add(view, in, m, local ? &serving : NULL, out, n);
	silent_remove(view, m, out, n);
	return out;
}

/* ---- elections ---- */

/* The addresses of one pool: its advertisements treat them alike. */
struct part {
	const struct config_pool *pool;
	const struct ip *first;
	struct matching m;
	struct announce_candidate *candidates;
	size_t n;
	struct strs kept;   /* nodes that have one of the addresses and keep it */
	const char *winner; /* NULL: there are no candidates */
	const char *best;
	const char *stand_in;
};

struct parts {
	struct part *items; /* in the order of the service's addresses */
	size_t n;
};

static struct part *part_find(const struct parts *p, const struct config_pool *pool)
{
	for (size_t i = 0; i < p->n; i++)
		if (p->items[i].pool == pool)
			return &p->items[i];
	return NULL;
}

/* In `a`; names may come twice. */
static struct strs strs_join(const struct strs *x, const struct strs *y, struct arena *a)
{
	const char **items = arena_calloc(a, x->n + y->n, sizeof(*items));

	for (size_t i = 0; i < x->n + y->n; i++)
		items[i] = i < x->n ? x->items[i] : y->items[i - x->n];
	return (struct strs){items, x->n + y->n};
}

static void kept_collect(struct part *p, const struct announce_service *in,
			 const struct announce_decision *d, struct arena *a)
{
	for (size_t i = 0; in->kept && i < d->n_ips; i++)
		if (d->pools[i] == p->pool)
			p->kept = strs_join(&p->kept, &in->kept[i], a);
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
		kept_collect(p, in, d, a);
	}
	return parts;
}

/* Keep those of `all` that are in `other` too, adding their scores. */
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

/* Nodes that are candidates for several parts, of one service or more. */
struct common {
	struct announce_candidate *items; /* NULL: no part with candidates was added */
	size_t n;
	const struct ip *key; /* the first address of the one part; of several the smallest */
	struct strs kept;
};

static void common_add(struct common *c, const struct parts *parts, struct arena *a)
{
	for (size_t i = 0; i < parts->n; i++) {
		const struct part *p = &parts->items[i];

		if (p->n == 0)
			continue;
		c->kept = strs_join(&c->kept, &p->kept, a);
		if (!c->items) {
			c->items = arena_memdup(a, p->candidates, p->n * sizeof(*p->candidates));
			c->n = p->n;
			c->key = p->first;
			continue;
		}
		c->n = candidates_intersect(c->items, c->n, p->candidates, p->n);
		c->key = ip_cmp(p->first, c->key) < 0 ? p->first : c->key;
	}
}

struct elected {
	const char *node;
	const char *best;     /* ... if none kept what it has */
	const char *stand_in; /* the next one with a speaker, when the node has none */
};

/* The best of those that have it comes first, unless others have a higher score. */
static void kept_first(struct announce_candidate *ranked, size_t n, const struct strs *kept)
{
	for (size_t i = 0; i < n && ranked[i].score == ranked[0].score; i++) {
		struct announce_candidate keeper = ranked[i];

		if (!is_among(kept, keeper.node))
			continue;
		memmove(&ranked[1], &ranked[0], i * sizeof(*ranked));
		ranked[0] = keeper;
		return;
	}
}

static struct elected elect(struct announce_candidate *candidates, size_t n, const struct ip *key,
			    const struct strs *kept)
{
	struct elected out = {0};

	announce_elect_rank(candidates, n, key);
	out.best = candidates[0].node;
	kept_first(candidates, n, kept);
	out.node = candidates[0].node;
	for (size_t i = 1; candidates[0].away && !out.stand_in && i < n; i++)
		if (!candidates[i].away)
			out.stand_in = candidates[i].node;
	return out;
}

/* No other node could take the address over, but any with a speaker can answer for it. */
static const char *stand_in_find(const struct announce_view *view, const struct matching *m,
				 const struct ip *key, struct arena *a)
{
	struct announce_candidate *list = arena_calloc(a, view->usable.n, sizeof(*list));
	size_t n = 0;

	for (size_t i = 0; i < view->usable.n; i++)
		if (matching_has_node(m, view->usable.items[i]))
			list[n++].node = view->usable.items[i];
	announce_elect_rank(list, n, key);
	return n > 0 ? list[0].node : NULL;
}

static void part_set(const struct announce_view *view, struct part *p, const struct elected *e,
		     struct arena *a)
{
	bool away = strs_contains(&view->away, e->node);

	p->winner = e->node;
	p->best = e->best;
	p->stand_in = away && !e->stand_in ? stand_in_find(view, &p->m, p->first, a) : e->stand_in;
}

static void parts_elect(const struct announce_view *view, const struct parts *parts, bool apart,
			struct arena *a)
{
	struct common all = {0};
	struct elected one = {0};

	if (!apart)
		common_add(&all, parts, a);
	if (all.n > 0)
		one = elect(all.items, all.n, all.key, &all.kept);
	for (size_t i = 0; i < parts->n; i++) {
		struct part *p = &parts->items[i];

		if (p->n == 0)
			continue;
		struct elected e = one.node ? one : elect(p->candidates, p->n, p->first, &p->kept);

		part_set(view, p, &e, a);
	}
}

/* ---- the verdicts for this node ---- */

/* On which interfaces this node answers. */
static void interfaces_decide(const struct announce_view *view, const struct matching *m,
			      struct arena *a, struct announce_l2_ip *out)
{
	size_t max = 0, n = 0;
	bool any_here = false;
	const char **names;

	for (size_t i = 0; i < m->n; i++)
		max += m->advs[i]->interfaces.n;
	names = arena_calloc(a, max, sizeof(*names));
	for (size_t i = 0; i < m->n; i++) {
		const struct config_l2adv *adv = m->advs[i];

		if (!strs_contains(&adv->nodes, view->opt.node))
			continue;
		out->all_interfaces |= adv->all_interfaces;
		for (size_t j = 0; j < adv->interfaces.n; j++)
			names[n++] = adv->interfaces.items[j];
	}
	if (out->all_interfaces)
		return;
	out->interfaces = strs_sorted(&(struct strs){names, n}, a);
	for (size_t i = 0; i < out->interfaces.n; i++)
		any_here |= strs_contains(&view->interfaces, out->interfaces.items[i]);
	if (!any_here)
		out->detail = ANNOUNCE_DETAIL_NO_INTERFACE;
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

/* Why this node is no candidate, although its advertisements select it. */
static enum announce_reason objection_find(const struct announce_view *view,
					   const struct announce_service *in)
{
	if (view->node_says != ANNOUNCE_YES)
		return view->node_says;
	return strcmp(in->svc->external_traffic_policy, "Local") == 0 ? ANNOUNCE_NO_LOCAL_ENDPOINTS
								      : ANNOUNCE_YES;
}

/* For the addresses of one part; .ip is still to be set. */
static struct announce_l2_ip part_judge(const struct announce_view *view,
					const struct announce_service *in, const struct part *p,
					struct arena *a)
{
	struct announce_l2_ip out = {0};

	if (!p)
		return (struct announce_l2_ip){.reason = ANNOUNCE_IP_NOT_ALLOWED};
	if (!matching_has_node(&p->m, view->opt.node)) {
		out.reason = ANNOUNCE_NO_ADVERTISEMENT;
		out.detail = p->n > 0 ? ANNOUNCE_DETAIL_LOST : ANNOUNCE_DETAIL_NONE;
	} else if (p->n == 0) {
		out = not_owner(ANNOUNCE_DETAIL_NO_CANDIDATES);
		out.objection = objection_find(view, in);
	} else if (strcmp(p->winner, view->opt.node) != 0) {
		out = not_owner(ANNOUNCE_DETAIL_LOST);
	} else {
		interfaces_decide(view, &p->m, a, &out);
	}
	out.winner = p->winner;
	out.best = p->best;
	out.stand_in = p->stand_in;
	if (announce_l2_stands_in(&out, view->opt.node)) {
		struct announce_l2_ip where = {0};

		interfaces_decide(view, &p->m, a, &where);
		out.all_interfaces = where.all_interfaces;
		out.interfaces = where.interfaces;
	}
	out.n_candidates = p->n;
	for (size_t i = 0; i < p->n; i++)
		out.is_candidate |= strcmp(p->candidates[i].node, view->opt.node) == 0;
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
	return (strs_contains(&view->usable, node) || strs_contains(&view->away, node)) &&
	       matching_has_node(m, node) && !node_is_silent(view, m, node);
}

static int name_cmp(const void *a, const void *b)
{
	return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* Nodes with ready pods, whichever of them answers for the address. */
static void shares_collect(const struct announce_view *view, const struct announce_service *in,
			   const struct matching *m, struct arena *a, struct announce_l2_ip *out)
{
	size_t n;
	const char **nodes = announce_ready_nodes(in, &out->ip, a, &n);
	struct announce_share *shares = arena_calloc(a, n, sizeof(*shares));

	if (n > 1)
		qsort(nodes, n, sizeof(*nodes), name_cmp);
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

/* No endpoint anywhere can serve: nobody is elected. */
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

	parts_elect(view, &parts, in->apart, a);
	parts_judge(view, in, &parts, a, d);
}

/* ---- groups of services ---- */

/* Does the service take part in an election at all. */
static bool is_electing(const struct announce_decision *d)
{
	for (size_t i = 0; i < d->l2.n_ips; i++)
		if (d->l2.ips[i].winner)
			return true;
	return false;
}

bool announce_decide_group(const struct announce_view *view, const struct announce_service *in,
			   size_t n, const struct ip *shared, struct arena *a,
			   struct announce_decision *decisions)
{
	struct parts *parts = arena_calloc(a, n, sizeof(*parts));
	struct common all = {0};

	for (size_t i = 0; i < n; i++) {
		if (!is_electing(&decisions[i]))
			continue;
		parts[i] = parts_collect(view, &in[i], a, &decisions[i]);
		common_add(&all, &parts[i], a);
	}
	if (!all.items)
		return true; /* nobody elects: nothing to agree on */
	if (all.n == 0)
		return false;
	struct elected winner = elect(all.items, all.n, shared, &all.kept);

	for (size_t i = 0; i < n; i++) {
		for (size_t j = 0; j < parts[i].n; j++)
			if (parts[i].items[j].n > 0)
				part_set(view, &parts[i].items[j], &winner, a);
		if (parts[i].n > 0)
			parts_judge(view, &in[i], &parts[i], a, &decisions[i]);
	}
	return true;
}
