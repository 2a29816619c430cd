/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Determines whether a rollout of the DaemonSet will replace this speaker's pod. No I/O.
 *
 * A newer pod template alone is no evidence, because that template may no longer select this node.
 * The DaemonSet controller then counts one more misscheduled pod.
 */
#ifndef SPEAKER_PLAN_SUCCESSOR_H
#define SPEAKER_PLAN_SUCCESSOR_H

#include "speaker/plan/state/context.h"

/* Zero-initialize. */
struct successor {
	int64_t misscheduled; /* while this pod had the newest template */
};

enum succession {
	SUCCESSION_NONE,
	SUCCESSION_UNKNOWN, /* The DaemonSet controller has yet to report on the newer template. */
	SUCCESSION_DUE,
};

/* Call after each change of the DaemonSet. */
void successor_update(struct successor *s, const struct plan_context *ctx);
/* Returns whether a new pod will start on this node if this speaker's pod is deleted. */
enum succession successor_expected(const struct successor *s, const struct plan_context *ctx);

#endif
