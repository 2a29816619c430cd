/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Faults for random schedules. No fault depends on a speaker's decisions, so a schedule has the
 * same effect on clusters with different settings.
 */
#ifndef SIM_SYSTEM_FAULTS_H
#define SIM_SYSTEM_FAULTS_H

#include "tests/sim/system_failover.h"

/* The nodes that a fault affects. Each fault uses the members that it needs. */
struct fault_target {
	unsigned node, other; /* two different nodes */
	unsigned nodes;       /* a bit set that includes `node` */
};

struct fault {
	const char *name;
	/* Injects the fault if `on` is true; otherwise ends the fault. */
	void (*set)(struct trial *t, const struct fault_target *target, bool on);
};

extern const struct fault faults[];
extern const unsigned n_faults;

/* Returns a random target. */
struct fault_target fault_target_draw(struct sim *s);

#endif
