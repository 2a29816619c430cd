#include "speaker/plan/balance.h"

#include <string.h>

#include "metallb/xalloc.h"
#include "speaker/plan/record.h"

#define LOOK_EACH  (10 * USEC_PER_SEC)
#define TELL_AGAIN (120 * USEC_PER_SEC) /* `kubectl metallb status` uses only recent Events. */

struct balance balance_of(const struct table *records, const char *node)
{
	struct balance b = {0};

	table_for_each (records, e) {
		const struct announce_l2 *l2 = &((const struct record *)e->value)->d.l2;

		for (size_t i = 0; i < l2->n_ips; i++) {
			const struct announce_l2_ip *ip = &l2->ips[i];

			if (!ip->winner || !ip->is_candidate)
				continue;
			b.fair += 1. / (double)ip->n_candidates;
			if (strcmp(ip->winner, node) != 0)
				continue;
			b.held++;
			b.kept += ip->best && strcmp(ip->best, node) != 0;
		}
	}
	return b;
}

bool balance_is_uneven(const struct balance *b)
{
	return b->kept > 0 && (double)b->held > 2 * b->fair + 1; /* + 1 tolerates small counts */
}

static void tell(const struct parts *p, const struct balance *b, bool uneven)
{
	_cleanup_free_ char *pod = kube_key(p->opt->ns, p->opt->pod_name);
	_cleanup_free_ char *text =
		xasprintf("node %s has %zu layer 2 VIPs, its fair share is %.1f%s",
			  p->opt->node_name, b->held, b->fair,
			  uneven ? "; run kubectl metallb rebalance to redistribute them" : "");

	news_event(p->news, API_POD, pod, uneven, uneven ? "VIPsUnbalanced" : "VIPsBalanced", text);
}

void balance_tick(struct balance_watch *w, const struct parts *p, usec_t now)
{
	struct balance b;
	bool uneven;

	if (now < w->due)
		return;
	w->due = now + LOOK_EACH;
	b = balance_of(&p->records, p->opt->node_name);
	uneven = balance_is_uneven(&b);
	if (uneven != w->uneven) { /* Wait for a second check, in case the change is transient. */
		w->uneven = uneven;
		return;
	}
	if (uneven ? now < w->tell_at : w->tell_at == 0)
		return;
	tell(p, &b, uneven);
	w->tell_at = uneven ? now + TELL_AGAIN : 0;
}
