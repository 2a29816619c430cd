/*
 * Determines whether a termination signal means a pod replacement or a node shutdown. No I/O.
 */
#ifndef SPEAKER_PLAN_ENDING_H
#define SPEAKER_PLAN_ENDING_H

#include "speaker/plan/parts.h"

enum ending {
	ENDING_UNKNOWN,
	ENDING_RESTART, /* The pod is being deleted and will be replaced. */
	ENDING_SHUTDOWN /* The pod is not being deleted, so the node is shutting down. */
};

/* Classifies the termination. Set `late` once a pod deletion would have reached the cache. */
enum ending ending_find(const struct parts *p, bool late);

#endif
