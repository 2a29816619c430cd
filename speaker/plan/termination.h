/*
 * Determines whether a termination signal means a pod replacement or a node shutdown. No I/O.
 */
#ifndef SPEAKER_PLAN_TERMINATION_H
#define SPEAKER_PLAN_TERMINATION_H

#include "speaker/plan/context.h"

enum termination {
	TERMINATION_UNKNOWN,
	TERMINATION_RESTART, /* The pod is being deleted and will be replaced. */
	TERMINATION_SHUTDOWN /* The pod is not being deleted, so the node is shutting down. */
};

/*
 * Returns TERMINATION_RESTART if this speaker's pod is being deleted. Otherwise returns
 * TERMINATION_SHUTDOWN if the wait for the deletion's watch event has `timed_out`, or else
 * TERMINATION_UNKNOWN.
 */
enum termination termination_classify(const struct plan_context *p, bool timed_out);

#endif
