/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/plan/reports/balance.h"

#include <string.h>

#include "metallb/xalloc.h"
#include "speaker/plan/state/decision.h"

#define BALANCE_CHECK_INTERVAL (10 * USEC_PER_SEC)
#define EVENT_REPEAT_INTERVAL  (120 * USEC_PER_SEC)

struct balance balance_of(const struct table *decisions, const char *node)
{
	struct balance b = {0};

	table_for_each (decisions, e) {
		const struct announce_l2 *l2 = &((const struct applied_decision *)e->value)->d.l2;

		for (size_t i = 0; i < l2->n_ips; i++) {
			const struct announce_l2_ip *ip = &l2->ips[i];

			if (!ip->winner || !ip->is_candidate)
				continue;
			b.fair_share += 1. / (double)ip->n_candidates;
			if (strcmp(ip->winner, node) != 0)
				continue;
			b.owned++;
			if (ip->best && strcmp(ip->best, node) != 0)
				b.movable++;
		}
	}
	return b;
}

/*
 * Reports whether the node owns more than 2 * fair_share + 1 VIPs and a re-election would move at
 * least one VIP.
 */
static bool balance_is_skewed(const struct balance *b)
{
	return b->movable > 0 &&
	       (double)b->owned > 2 * b->fair_share + 1; /* + 1 tolerates small counts */
}

static void event_emit(const struct plan_context *ctx, const struct balance *b, bool unbalanced)
{
	_cleanup_free_ char *pod = kube_key(ctx->opt->ns, ctx->opt->pod_name);
	_cleanup_free_ char *text =
		xasprintf("node %s has %zu layer 2 VIPs, its fair share is %.1f%s",
			  ctx->opt->node_name, b->owned, b->fair_share,
			  unbalanced ? "; run kubectl metallb rebalance to redistribute them" : "");

	outbox_event(ctx->outbox, API_POD, pod, unbalanced,
		     unbalanced ? "VIPsUnbalanced" : "VIPsBalanced", text);
}

bool balance_tick(struct balance_monitor *m, const struct plan_context *ctx, usec_t now)
{
	struct balance b;
	bool unbalanced;

	if (now < m->due)
		return false;
	m->due = now + BALANCE_CHECK_INTERVAL;
	b = balance_of(&ctx->decisions, ctx->opt->node_name);
	unbalanced = balance_is_skewed(&b);
	if (unbalanced !=
	    m->unbalanced) { /* Wait for a second check, in case the change is transient. */
		m->unbalanced = unbalanced;
		return false;
	}
	if (unbalanced ? now < m->event_at : m->event_at == 0)
		return false;
	event_emit(ctx, &b, unbalanced);
	m->event_at = unbalanced ? now + EVENT_REPEAT_INTERVAL : 0;
	m->reported = unbalanced ? b : (struct balance){0};
	return true;
}

void balance_report(const struct balance_monitor *m, json_object *health)
{
	const struct balance *b = &m->reported;

	json_set(health, "{'imbalance':%p}",
		 b->owned == 0 ? NULL
			       : json_new("{'vips':%zu, 'fairShare':%zu}", b->owned,
					  (size_t)(b->fair_share + .5)));
}
