/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/plan/state/node_detail.h"

#include <sys/param.h>

void node_detail_init(struct node_detail *d, bool full)
{
	*d = (struct node_detail){full, USEC_NEVER, USEC_NEVER};
}

void node_detail_update(struct node_detail *d, bool all_publish, usec_t now)
{
	if (all_publish != d->full)
		d->due = USEC_NEVER;
	else if (d->due == USEC_NEVER)
		d->due = now + (d->full ? NODE_DETAIL_TABLE_AFTER : NODE_DETAIL_FULL_AFTER);
}

static usec_t list_time(size_t n_nodes, const struct random_source *random, usec_t now)
{
	usec_t n = (usec_t)n_nodes, jitter = n * n * NODE_DETAIL_LIST_JITTER;

	return jitter > NODE_DETAIL_LIST_MAX ? USEC_NEVER
					     : now + random_below(random, (uint32_t)jitter + 1);
}

unsigned node_detail_tick(struct node_detail *d, size_t n_nodes, const struct random_source *random,
			  usec_t now)
{
	unsigned changes = 0;

	if (d->due <= now) {
		d->full = !d->full;
		d->due = USEC_NEVER;
		d->list_due = d->full ? list_time(n_nodes, random, now) : USEC_NEVER;
		changes = NODE_DETAIL_CHANGED;
	}
	if (d->list_due <= now) {
		d->list_due = USEC_NEVER;
		changes |= NODE_DETAIL_LIST;
	}
	return changes;
}

usec_t node_detail_deadline(const struct node_detail *d)
{
	return MIN(d->due, d->list_due);
}
