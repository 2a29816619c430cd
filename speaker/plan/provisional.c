/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/plan/provisional.h"

#include <string.h>

#include "metallb/xalloc.h"
#include "speaker/health/link_state.h"
#include "speaker/plan/layer2/node_addresses.h"
#include "speaker/plan/layer2/vips.h"
#include "speaker/plan/reports/unannounced.h"

#define LISTED_MAX  250
#define RESULTS_MAX 66 /* two VIPs, and as many IPs as a Service can decline */

enum verdict : uint8_t { VERDICT_NONE, VERDICT_USABLE, VERDICT_DECLINED };

struct result {
	struct ip ip;
	enum verdict verdict;
	bool is_checked; /* by vips_check() */
};

/* The results of one Service. */
struct results {
	size_t n;
	struct result items[];
};

/* ---- who checks an IP ---- */

/* Returns the first node with the best link among those that the advertisements select, or NULL. */
static const struct health_node *prober_of(const struct service_vip *v)
{
	const struct health *h = v->ctx->health;
	const struct health_node *prober = NULL;
	enum vip_link best = VIP_LINK_DOWN;
	const char *name;

	for (size_t i = 0; i < v->l2->n_advs; i++) {
		const struct strs *nodes = &v->l2->advs[i]->nodes;

		for (size_t k = 0; best != VIP_LINK_UP && k < nodes->n; k++) {
			const struct health_node *node = health_find(h, nodes->items[k]);

			if (!node || node->status.faults & FAULT_API ||
			    (node != health_self(h) && !node_is_active(node->state)))
				continue;
			enum vip_link link = vips_link_of(v, node, &name);

			if (link < best) {
				best = link;
				prober = node;
			}
		}
	}
	return prober;
}

/* Reports whether the IP is announced despite a host. A shared IP may be settled already. */
static bool needs_no_check(const struct service_vip *v)
{
	const struct kube_store *services = cache_store(v->ctx->cache, API_SERVICE);
	const struct vip *vip = vips_find(v->ctx->vips, &v->l2->ip);
	struct strs sharers = vip ? vips_services(v->ctx->vips, &vip->ip) : (struct strs){};

	for (size_t i = 0; i < sharers.n; i++)
		if (!service_is_provisional(kube_store_find(services, sharers.items[i]), &vip->ip))
			return true;
	return (vip && vip->served) || v->ctx->hash_election ||
	       !(v->l2->yield_on_conflict || vips_yield_while_new(v));
}

bool provisional_withholds_routes(const struct service_vip *v)
{
	if (!service_is_provisional(v->in->svc, &v->l2->ip) || needs_no_check(v))
		return false;
	return vips_find(v->ctx->vips, &v->l2->ip)->elected || prober_of(v) ||
	       node_addresses_find_holder(v->ctx, &v->l2->ip);
}

/* ---- the results ---- */

static enum verdict verdict_of_election(const struct plan_context *ctx, const struct vip *vip)
{
	if (vip->state == VIP_OWNER && !vip_faults_find_blocking(&ctx->vip_faults, &vip->ip))
		return VERDICT_USABLE;
	if (vip->state == VIP_CONFLICT && !vips_always_yields(ctx->vips, &vip->ip))
		return VERDICT_DECLINED;
	return VERDICT_NONE;
}

/* Evaluates an IP for which no node is elected. Without an advertisement, nothing is known yet. */
static struct result result_of_check(const char *key, const struct service_vip *v, usec_t now)
{
	const struct plan_context *ctx = v->ctx;
	const struct announce_l2_ip *l2 = v->l2;
	struct result r = {.ip = l2->ip};

	if (!lifecycle_has_joined(&ctx->lifecycle) || (l2->n_advs == 0 && v->pool->n_bgpadvs == 0))
		return r;
	if (needs_no_check(v)) {
		r.verdict = unannounced_is_reporter(ctx, &r.ip) ? VERDICT_USABLE : VERDICT_NONE;
		return r;
	}
	r.is_checked = l2->n_advs > 0 ? prober_of(v) == health_self(ctx->health)
				      : unannounced_is_reporter(ctx, &r.ip);
	enum vip_usage usage = r.is_checked ? vips_check(ctx->vips, key, v, now) : USAGE_UNKNOWN;

	if (usage == USAGE_FREE)
		r.verdict = VERDICT_USABLE;
	else if (usage == USAGE_TAKEN && !l2->yield_on_conflict)
		r.verdict = VERDICT_DECLINED;
	return r;
}

static struct result result_of(const struct plan_context *ctx, const char *key,
			       const struct announce_service *in, const struct config_pool *pool,
			       const struct ip *ip, usec_t now)
{
	const struct vip *vip = vips_find(ctx->vips, ip);

	if (vip && vip->elected)
		return (struct result){*ip, verdict_of_election(ctx, vip)};
	_cleanup_(arena_freep) struct arena *a = arena_new();
	struct announce_l2_ip l2 = announce_l2_match(in->svc, pool, ip, ctx->opt->node_name, a);

	return result_of_check(key, &(struct service_vip){ctx, in, pool, &l2, a}, now);
}

/* Returns how many IPs have a verdict or a running check, and stores those in `out`. */
static size_t results_collect(const struct plan_context *ctx, const char *key,
			      const struct announce_service *in, const struct announce_decision *d,
			      usec_t now, struct result out[RESULTS_MAX])
{
	const char *declined = service_condition_message(in->svc, SERVICE_CONDITION_DECLINED);
	bool waits = false;
	size_t n = 0;

	for (size_t i = 0; i < d->n_ips && n < RESULTS_MAX; i++) {
		if (!d->pools[i] || !service_is_provisional(in->svc, &d->ips[i]))
			continue;
		waits = true;
		out[n] = result_of(ctx, key, in, d->pools[i], &d->ips[i], now);
		if (out[n].verdict || out[n].is_checked)
			n++;
	}
	for (struct ip ip; waits && n < RESULTS_MAX && condition_next_ip(&declined, &ip);) {
		const struct config_pool *pool = config_pool_of(ctx->cfg, &ip);

		if (!pool || vips_find(ctx->vips, &ip))
			continue;
		out[n] = result_of(ctx, key, in, pool, &ip, now);
		if (out[n].verdict == VERDICT_DECLINED) /* The operator knows that. */
			out[n].verdict = VERDICT_NONE;
		if (out[n].verdict || out[n].is_checked)
			n++;
	}
	return n;
}

static bool is_checked(const struct result *results, size_t n, const struct ip *ip)
{
	for (size_t i = 0; i < n; i++)
		if (results[i].is_checked && ip_eq(&results[i].ip, ip))
			return true;
	return false;
}

void provisional_update(struct plan_context *ctx, const char *key,
			const struct announce_service *in, const struct announce_decision *d,
			usec_t now)
{
	struct result items[RESULTS_MAX];
	size_t n = in->svc && d->gate == ANNOUNCE_YES ? results_collect(ctx, key, in, d, now, items)
						      : 0;
	struct results *old = table_find(&ctx->provisional, key);

	if (old ? old->n == n && memcmp(old->items, items, n * sizeof(*items)) == 0 : n == 0)
		return;
	for (size_t i = 0; old && i < old->n; i++)
		if (old->items[i].is_checked && !is_checked(items, n, &old->items[i].ip))
			vips_end_check(ctx->vips, &old->items[i].ip);
	ctx->changes |= PLAN_FAULTS;
	free(table_del(&ctx->provisional, key));
	if (n == 0)
		return;
	struct results *new = xcalloc(1, sizeof(*new) + n * sizeof(*items));

	new->n = n;
	memcpy(new->items, items, n * sizeof(*items));
	table_set(&ctx->provisional, key, new);
}

void provisional_fini(struct plan_context *ctx)
{
	table_for_each (&ctx->provisional, e)
		free(e->value);
	table_fini(&ctx->provisional);
}

/* ---- the report ---- */

static void report_add(json_object *health, const char *member, const struct ip *ip)
{
	char text[IP_STR_MAX];

	if (member && json_length(kube_json_get(health, member)) < LISTED_MAX)
		json_append(json_child(health, member, "[]"), "%s", ip_format(ip, text));
}

void provisional_report(const struct plan_context *ctx, json_object *health)
{
	static const char *const members[] = {
		[VERDICT_USABLE] = "announcedVIPs", [VERDICT_DECLINED] = "declinedVIPs"};
	const struct health_node *self = health_self(ctx->health);
	const char *address;
	struct rd value;
	struct ip ip;

	json_set(health, "{'announcedVIPs':null, 'declinedVIPs':null, 'keptIPs':null}");
	table_for_each (&ctx->provisional, e) {
		const struct results *r = e->value;

		for (size_t i = 0; i < r->n; i++)
			report_add(health, members[r->items[i].verdict], &r->items[i].ip);
	}
	/* kube-proxy would take the traffic of these even if a Service had them unannounced. */
	for (size_t pos = 0; (address = health_next_record(self, RECORD_ADDRESS, &pos, &value));) {
		if (!ip_parse(address, &ip) || !node_addresses_find_holder(ctx, &ip))
			continue;
		const struct vip *vip = vips_find(ctx->vips, &ip);

		if (!vip || !vip->served)
			report_add(health, "keptIPs", &ip);
	}
}
