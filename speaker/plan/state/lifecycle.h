/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The speaker's lifecycle. Only the event loop advances it, in ../lifecycle.c. No I/O.
 *
 *   STARTING ---> ELECTING ---> JOINING ---> CONVERGING ---> READY
 *       |            |            |              |             |
 *       +------------+------+-----+--------------+-------------+
 *                           | SIGTERM
 *                           v
 *                      TERMINATING ---> RESTARTING ------+
 *                           |                            v
 *                           +---------> SHUTTING_DOWN -> STOPPED
 *
 * The first row goes on after the signal, because peers may already count on this speaker. So
 * struct lifecycle has one state of each part. Any state can end in STOPPED, as after SIGINT.
 */
#ifndef SPEAKER_PLAN_STATE_LIFECYCLE_H
#define SPEAKER_PLAN_STATE_LIFECYCLE_H

#include "speaker/health/health.h"

enum lifecycle_state {
	LIFECYCLE_STARTING,   /* Waits for the cache, the peers and the previous VIP owners. */
	LIFECYCLE_ELECTING,   /* Has a configuration, and plans each Service for the first time. */
	LIFECYCLE_JOINING,    /* Has told its peers that it is ready, and waits for their claims. */
	LIFECYCLE_CONVERGING, /* Waits for its BGP sessions, or stops a rollout. */
	LIFECYCLE_READY,      /* The readiness probe passes. */

	LIFECYCLE_TERMINATING,   /* Finds out whether the pod is replaced or the node shuts down. */
	LIFECYCLE_RESTARTING,    /* Keeps its VIPs for the next speaker, and plans nothing more. */
	LIFECYCLE_SHUTTING_DOWN, /* Hands its VIPs over to other nodes. */
	LIFECYCLE_STOPPED,
};

/* Zero at the start. */
struct lifecycle {
	enum lifecycle_state start; /* up to LIFECYCLE_READY */
	enum lifecycle_state stop;  /* from LIFECYCLE_TERMINATING on; 0 before the signal */
};

/* Reports whether each Service has been planned once. */
static inline bool lifecycle_has_planned(const struct lifecycle *l)
{
	return l->start >= LIFECYCLE_JOINING;
}

/* Reports whether the peers know that this speaker is ready, and it has their claims since. */
static inline bool lifecycle_has_joined(const struct lifecycle *l)
{
	return l->start >= LIFECYCLE_CONVERGING;
}

/* Returns the phase that this speaker publishes to its peers. */
static inline enum node_phase lifecycle_phase(const struct lifecycle *l)
{
	if (l->stop == LIFECYCLE_SHUTTING_DOWN)
		return PHASE_SHUTDOWN;
	return lifecycle_has_planned(l) && l->stop <= LIFECYCLE_TERMINATING ? PHASE_READY
									    : PHASE_NOT_READY;
}

#endif
