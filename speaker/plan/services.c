/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/plan/services.h"

#include <string.h>
#include <sys/param.h>

#include "metallb/xalloc.h"
#include "speaker/net/timers.h"
#include "speaker/plan/changes.h"
#include "speaker/plan/delivery/serving.h"
#include "speaker/plan/layer2/vips.h"
#include "speaker/plan/provisional.h"
#include "speaker/plan/services_impl.h"

bool services_is_effective(const struct plan_context *ctx, const struct announce_decision *d,
			   enum announce_protocol protocol, size_t i)
{
	if (announce_reason_of(d, protocol, i) != ANNOUNCE_YES)
		return false;
	if (protocol == ANNOUNCE_BGP)
		return sessions_carry(ctx->sessions, d, i);
	return !vip_faults_find_blocking(&ctx->vip_faults, &d->ips[i]);
}

/* ---- applying decisions ---- */

/* Reports whether this node has decided to announce a further VIP. */
static bool has_gained(const struct announce_decision *old, const struct announce_decision *d,
		       enum announce_protocol protocol)
{
	for (size_t i = 0; i < d->n_ips; i++)
		if (announce_reason_of(d, protocol, i) == ANNOUNCE_YES &&
		    !announces(old, protocol, &d->ips[i]))
			return true;
	return false;
}

static void l2_apply(struct services *s, const char *key, const struct announce_decision *old,
		     const struct announce_decision *d)
{
	if (has_gained(old, d, ANNOUNCE_LAYER2)) {
		state_of(s, key)->n_reported[ANNOUNCE_LAYER2] = 0;
		s->n_acquired++;
	}
	services_report_missing_interfaces(s, key, old, d);
	services_report_withdrawn(s, key, old, d, ANNOUNCE_LAYER2);
}

static void bgp_apply(struct services *s, const char *key, const struct announce_decision *old,
		      const struct announce_decision *d)
{
	if (has_gained(old, d, ANNOUNCE_BGP))
		state_of(s, key)->n_reported[ANNOUNCE_BGP] = 0;
	services_report_withdrawn(s, key, old, d, ANNOUNCE_BGP);
	if (d->bgp.n_routes > 0 || (old && old->bgp.n_routes > 0))
		sessions_invalidate_routes(s->ctx->sessions);
}

static void pending_event_move(struct applied_decision *new, struct applied_decision *old)
{
	new->pending_event = old->pending_event;
	new->event_at = old->event_at;
	old->pending_event = NULL;
}

static void apply(struct services *s, const char *key, const struct announce_decision *d)
{
	struct applied_decision *applied = table_find(&s->ctx->decisions, key);
	const struct announce_decision *old = applied ? &applied->d : NULL;

	bool same_ips = old && decision_same_ips(old, d);
	bool l2 = !same_ips || !decision_same_l2(old, d);
	bool bgp = !same_ips || !decision_same_bgp(old, d);

	if (!l2 && !bgp && old->gate == d->gate)
		return;
	services_report_invalid_ips(s, key, old, d);
	services_report_gateways(s, key, old, d);
	s->ctx->changes |= PLAN_DECISIONS;
	if (decision_has_shares(old) || decision_has_shares(d))
		s->ctx->changes |= PLAN_SHARES;
	if (l2)
		l2_apply(s, key, old, d);
	if (bgp)
		bgp_apply(s, key, old, d);
	struct applied_decision *new = applied_decision_new(d);

	if (applied && applied_decision_replies_l2(new)) {
		new->conflicting_owners = applied->conflicting_owners;
		applied->conflicting_owners = NULL;
	}
	if (applied && applied_decision_announces_l2(new))
		pending_event_move(new, applied);
	table_set(&s->ctx->decisions, key, new);
	applied_decision_free(applied);
	statuses_enqueue(s->ctx->statuses, key);
}

static void apply_deletion(struct services *s, const char *key)
{
	struct applied_decision *old = table_del(&s->ctx->decisions, key);

	if (!old)
		return;
	s->ctx->changes |= PLAN_DECISIONS;
	if (decision_has_shares(&old->d))
		s->ctx->changes |= PLAN_SHARES;
	services_report_withdrawn(s, key, &old->d, NULL, ANNOUNCE_LAYER2);
	if (services_report_withdrawn(s, key, &old->d, NULL, ANNOUNCE_BGP))
		sessions_invalidate_routes(s->ctx->sessions);
	statuses_enqueue(s->ctx->statuses, key);
	applied_decision_free(old);
}

/* ---- deciding which VIPs this node announces ---- */

/* Evaluates a Service with MetalLB's rules. Returns false if the Service does not exist. */
static bool decide(const struct services *s, const char *key, struct arena *a,
		   struct announce_service *in, struct announce_decision *d)
{
	struct multimap_list slices = cache_find_by_service(s->ctx->cache, API_ENDPOINTSLICE, key);

	*in = (struct announce_service){
		.svc = kube_store_find(cache_store(s->ctx->cache, API_SERVICE), key),
		.slices = (const void *)slices.items,
		.n_slices = slices.n,
	};
	*d = (struct announce_decision){0};
	if (in->svc)
		announce_decide(s->view, in, a, d);
	return in->svc != NULL;
}

static void vips_sync(struct services *s, const char *key, const struct service *svc,
		      const struct announce_decision *d)
{
	const struct applied_decision *old = table_find(&s->ctx->decisions, key);
	size_t at;

	for (size_t i = 0; old && i < old->d.l2.n_ips; i++)
		if (d->l2.n_ips == 0 || !decision_find_ip(d, &old->d.ips[i], &at))
			vips_remove_service(s->ctx->vips, &old->d.ips[i], key);
	for (size_t i = 0; svc && i < d->l2.n_ips; i++)
		vips_add_service(s->ctx->vips, &d->ips[i], key, announce_assigned_at(svc));
}

/*
 * Delays the first layer 2 announcement if the Service has a new VIP or its first endpoint. The
 * wait is fixed, because no proxy reports when it has the rule for a VIP. A VIP that returns is not
 * new, or another controller that keeps removing it would keep it silent.
 */
static void first_announcement_update(struct services *s, const char *key,
				      const struct announce_decision *d, usec_t now)
{
	const struct applied_decision *old = table_find(&s->ctx->decisions, key);
	struct service_state *state = state_of(s, key);
	bool was_announceable = state->has_endpoints;
	size_t at;

	for (size_t i = 0; i < d->n_ips; i++) {
		const struct ip *ip = &d->ips[i];
		struct ip *last = &state->last_vips[ip_family_index(ip->family)];

		was_announceable &= ip_eq(last, ip) || (old && decision_find_ip(&old->d, ip, &at));
		*last = *ip;
	}
	state->has_endpoints = d->counts->n_serving > 0;
	if (lifecycle_has_planned(&s->ctx->lifecycle) && state->has_endpoints && !was_announceable)
		state->first_announcement = now + RULES_WAIT;
}

/* Adds what the Service `key` knows about the VIP's first announcement to `request`. */
static void request_add(struct services *s, const char *key, const struct service *svc,
			const struct announce_l2_ip *l2, struct vip_request *request)
{
	struct service_state *state = state_of(s, key);

	request->is_provisional &= service_is_provisional(svc, &l2->ip);
	if (l2->n_candidates > 0)
		request->first_announcement =
			MIN(request->first_announcement, state->first_announcement);
}

/* Adds a Service to the election of a shared VIP. */
static void sharer_add(struct services *s, const char *key, struct service_vip *v,
		       struct vip_request *request, usec_t now)
{
	struct announce_service *in = arena_alloc(v->arena, sizeof(*in));
	struct announce_decision d;
	size_t i;

	if (!decide(s, key, v->arena, in, &d) || d.l2.n_ips == 0 ||
	    !decision_find_ip(&d, &v->l2->ip, &i))
		return;
	const struct announce_l2_ip *other = &d.l2.ips[i];
	struct service_state *state = state_of(s, key);

	/* The Service's own reconciliation may still be in the queue. */
	first_announcement_update(s, key, &d, now);
	request_add(s, key, in->svc, other, request);
	/*
	 * MetalLB speakers elect an owner for each Service separately. If this node wins for any
	 * Service that shares the VIP, they expect this node to reply to ARP and NDP.
	 */
	if (s->ctx->hash_election && other->reason == ANNOUNCE_YES && v->l2->reason != ANNOUNCE_YES)
		v->l2->n_candidates = 0;
	if (v->l2->n_candidates == 0 && other->n_candidates > 0) {
		v->in = in;
		v->counts = d.counts;
	}
	bool split = !announce_l2_share(v->l2, other, !s->ctx->hash_election,
					s->ctx->opt->node_name, v->arena);

	if (split && !state->split && v->l2->reason == ANNOUNCE_YES)
		warn(s, key, "SharedIPNoCommonNode",
		     "no node can serve all Services that share this load balancer IP; the "
		     "Services that were assigned the IP first take precedence");
	state->split = split;
}

static void vip_elect(struct services *s, const char *key, struct service_vip v, const char *follow,
		      usec_t now)
{
	struct strs sharers = vips_services(s->ctx->vips, &v.l2->ip);
	struct vip_request request = {follow, statuses_l2_nodes(s->ctx->statuses, key, v.arena),
				      USEC_NEVER, .is_provisional = true};
	struct announce_l2_ip shared = *v.l2;

	if (strcmp(sharers.items[0], key) != 0) {
		vips_enqueue(s->ctx->vips, &v.l2->ip);
		return;
	}
	v.l2 = &shared;
	request_add(s, key, v.in->svc, &shared, &request);
	for (size_t i = 1; i < sharers.n; i++)
		sharer_add(s, sharers.items[i], &v, &request, now);
	vips_elect(s->ctx->vips, &v, &request, now);
}

static void routes_withdraw(struct announce_decision *d, size_t ip, enum announce_reason reason,
			    struct arena *a)
{
	enum announce_reason *reasons =
		arena_memdup(a, d->bgp.reasons, d->n_ips * sizeof(*reasons));
	struct announce_route *routes = arena_calloc(a, d->bgp.n_routes, sizeof(*routes));
	size_t n = 0;

	for (size_t i = 0; i < d->bgp.n_routes; i++)
		if (!prefix_contains(&d->bgp.routes[i].prefix, &d->ips[ip]))
			routes[n++] = d->bgp.routes[i];
	reasons[ip] = reason;
	d->bgp = (struct announce_bgp){n > 0 ? ANNOUNCE_YES : reasons[ip], reasons, routes, n};
}

/*
 * Adjusts the decision `d`, which follows MetalLB's stateless rules, for the current VIP owners and
 * for node health. `serving` is the result of serving_update().
 */
static void failover_apply(struct services *s, const char *key, const struct announce_service *in,
			   struct announce_decision *d, bool serving, struct arena *a, usec_t now)
{
	struct announce_l2_ip *ips = arena_memdup(a, d->l2.ips, d->l2.n_ips * sizeof(*ips));
	const struct applied_decision *old = table_find(&s->ctx->decisions, key);

	for (size_t i = 0; i < d->l2.n_ips; i++) {
		struct service_vip v = {s->ctx, in, d->pools[i], &ips[i], a, d->counts};
		/* At startup, the routers may still have the route of the previous speaker. */
		bool advertised = !lifecycle_has_planned(&s->ctx->lifecycle) ||
				  (old && announces(&old->d, ANNOUNCE_BGP, &d->ips[i]));

		vip_elect(s, key, v, i > 0 ? ips[0].winner : NULL, now);
		vips_describe(s->ctx->vips, &ips[i]);
		ips[i].winner = arena_strdup(a, ips[i].winner);
		vips_filter_shares(s->ctx->vips, &v, now);
		if (d->bgp.reasons[i] != ANNOUNCE_YES)
			continue;
		bool may_defer = state_of(s, key)->rehash.wait_until ? !advertised : !serving;

		if (provisional_withholds_routes(&v))
			routes_withdraw(d, i, ANNOUNCE_PROBING_ADDRESS, a);
		else if (delivery_should_withdraw(&v))
			routes_withdraw(d, i, ANNOUNCE_NODE_UNHEALTHY, a);
		else if (may_defer && delivery_should_defer(&v, advertised))
			routes_withdraw(d, i, ANNOUNCE_NO_LOCAL_ENDPOINTS, a);
	}
	d->l2.ips = ips;
	d->l2.reason = announce_l2_combined_reason(&d->l2);
}

void services_reconcile(struct services *s, const char *key, usec_t now)
{
	_cleanup_(arena_freep) struct arena *a = arena_new();
	struct announce_decision d;
	struct announce_service in;

	if (s->ctx->lifecycle.stop == LIFECYCLE_RESTARTING)
		return;
	bool exists = decide(s, key, a, &in, &d);

	vips_sync(s, key, in.svc, &d);
	if (!exists) {
		table_del(&s->states, key);
		serving_remove(s->ctx->serving, key);
		apply_deletion(s, key);
		provisional_update(s->ctx, key, &in, &d, now);
		return;
	}
	bool serving = serving_update(s->ctx->serving, key, &in, &d, now);
	bool awaits_forwarding =
		rehash_prepare(&state_of(s, key)->rehash, s->ctx, key, &in, &d, now);

	if (d.gate == ANNOUNCE_YES) {
		first_announcement_update(s, key, &d, now);
		failover_apply(s, key, &in, &d, serving, a, now);
	}
	if (!awaits_forwarding)
		serving_publish(s->ctx->serving, key, d.bgp.reason == ANNOUNCE_YES, now);
	apply(s, key, &d);
	struct applied_decision *applied = table_find(&s->ctx->decisions, key);
	struct unannounced_input report = {s->ctx, key, &in, &d, a};

	services_report_announced(s, key, applied, ANNOUNCE_LAYER2, now);
	services_report_announced(s, key, applied, ANNOUNCE_BGP, now);
	services_report_pending(s, key, applied, now);
	provisional_update(s->ctx, key, &in, &d, now);
	unannounced_update(&state_of(s, key)->unannounced, &report, now);
}

void services_updated(struct services *s, const char *key, const struct service *before,
		      const struct service *after)
{
	const struct applied_decision *applied = table_find(&s->ctx->decisions, key);

	for (size_t i = 0; before && applied && i < applied->d.l2.n_ips; i++) {
		const char *primary = vips_services(s->ctx->vips, &applied->d.ips[i]).items[0];

		if (changes_request_reelection(before, after, primary))
			vips_reelect(s->ctx->vips, &applied->d.ips[i]);
	}
}

void services_enqueue_all(struct services *s)
{
	const struct kube_store *store = cache_store(s->ctx->cache, API_SERVICE);
	const char *key;
	size_t pos = 0;

	while (kube_store_next(store, &pos, &key))
		kube_queue_add(s->ctx->services, key);
	table_for_each (&s->ctx->decisions, e)
		kube_queue_add(s->ctx->services, e->key);
}

void services_set_view(struct services *s, const struct announce_view *view)
{
	s->view = view;
}

size_t services_take_acquired(struct services *s)
{
	size_t n = s->n_acquired;

	s->n_acquired = 0;
	return n;
}

/* ---- lifecycle ---- */

struct services *services_new(struct plan_context *ctx)
{
	struct services *s = xcalloc(1, sizeof(*s));

	s->ctx = ctx;
	return s;
}

struct services *services_free(struct services *s)
{
	if (!s)
		return NULL;
	table_fini(&s->states);
	table_for_each (&s->ctx->decisions, e)
		applied_decision_free(e->value);
	table_fini(&s->ctx->decisions);
	provisional_fini(s->ctx);
	free(s);
	return NULL;
}
