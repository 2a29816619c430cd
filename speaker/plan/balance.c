/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/plan/balance.h"

#include <string.h>

#include "metallb/xalloc.h"
#include "speaker/plan/decision.h"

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

static void event_emit(const struct plan_context *p, const struct balance *b, bool unbalanced)
{
	_cleanup_free_ char *pod = kube_key(p->opt->ns, p->opt->pod_name);
	_cleanup_free_ char *text =
		xasprintf("node %s has %zu layer 2 VIPs, its fair share is %.1f%s",
			  p->opt->node_name, b->owned, b->fair_share,
			  unbalanced ? "; run kubectl metallb rebalance to redistribute them" : "");

	outbox_event(p->outbox, API_POD, pod, unbalanced,
		     unbalanced ? "VIPsUnbalanced" : "VIPsBalanced", text);
}

bool balance_tick(struct balance_monitor *w, const struct plan_context *p, usec_t now)
{
	struct balance b;
	bool unbalanced;

	if (now < w->due)
		return false;
	w->due = now + BALANCE_CHECK_INTERVAL;
	b = balance_of(&p->decisions, p->opt->node_name);
	unbalanced = balance_is_skewed(&b);
	if (unbalanced !=
	    w->unbalanced) { /* Wait for a second check, in case the change is transient. */
		w->unbalanced = unbalanced;
		return false;
	}
	if (unbalanced ? now < w->event_at : w->event_at == 0)
		return false;
	event_emit(p, &b, unbalanced);
	w->event_at = unbalanced ? now + EVENT_REPEAT_INTERVAL : 0;
	w->reported = unbalanced ? b : (struct balance){0};
	return true;
}

void balance_report(const struct balance_monitor *w, json_object *health)
{
	const struct balance *b = &w->reported;

	json_set(health, "{'imbalance':%p}",
		 b->owned == 0 ? NULL
			       : json_new("{'vips':%zu, 'fairShare':%zu}", b->owned,
					  (size_t)(b->fair_share + .5)));
}
