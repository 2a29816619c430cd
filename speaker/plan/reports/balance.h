/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Compares the number of layer 2 VIPs that this node owns with its fair share. There is no
 * preemption, so a node that stayed up while others were down can end up with most VIPs. No I/O.
 */
#ifndef SPEAKER_PLAN_REPORTS_BALANCE_H
#define SPEAKER_PLAN_REPORTS_BALANCE_H

#include "speaker/plan/state/context.h"

struct balance {
	size_t owned;
	size_t movable; /* owned VIPs for which another node ranks first */
	double fair_share;
};

/* Counts the VIPs of this node, whose name is `node`, in the plan's decisions. */
struct balance balance_of(const struct table *decisions, const char *node);

struct balance_monitor {
	usec_t due;
	bool unbalanced;         /* the result of the last check */
	usec_t event_at;         /* when to repeat the warning Event; 0 if there is no warning */
	struct balance reported; /* as of the last warning; zeroed if there is none */
};

/*
 * Emits Events on the speaker pod while the node owns too many VIPs. Call it at m->due. Returns
 * whether balance_report() may have changed.
 */
bool balance_tick(struct balance_monitor *m, const struct plan_context *ctx, usec_t now);
/* Sets "imbalance" in `health`, to null if the node does not own too many VIPs. */
void balance_report(const struct balance_monitor *m, json_object *health);

#endif
