/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides which updates of API objects affect the plan. No I/O.
 *
 * `before` and `after` are two versions of one object. Where noted, `before` is NULL for a new
 * object and `after` is NULL for a deleted object; both count as changes.
 */
#ifndef SPEAKER_PLAN_CHANGES_H
#define SPEAKER_PLAN_CHANGES_H

#include "metallb/api.h"

/* Reports whether a Node update affects the plan. Kubelet heartbeats do not. Accepts NULL. */
bool changes_affect_node(const struct node *before, const struct node *after);
/* Reports whether an update of a speaker pod affects the set of speakers. Accepts NULL. */
bool changes_affect_pod(const struct pod *before, const struct pod *after);
/*
 * Reports whether the update sets or changes the metallb.io/re-elect annotation, and the Service
 * may move the VIP. `primary` is the "namespace/name" of the Service for which the VIP's owner is
 * elected. A Service that shares the VIP from another namespace may not move it.
 */
bool changes_request_reelection(const struct service *before, const struct service *after,
				const char *primary);

#endif
