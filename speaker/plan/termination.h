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

/* Classifies the termination. Set `timed_out` once a pod deletion would have reached the cache. */
enum termination termination_classify(const struct plan_context *p, bool timed_out);

#endif
