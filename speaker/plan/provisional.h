/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What this node has found out about provisional VIPs (SERVICE_CONDITION_PROVISIONAL). The operator
 * confirms a VIP that is announced, and replaces one that is declined. No I/O.
 */
#ifndef SPEAKER_PLAN_PROVISIONAL_H
#define SPEAKER_PLAN_PROVISIONAL_H

#include "metallb/json.h"
#include "speaker/plan/state/context.h"

/*
 * Updates ctx->provisional for the Service `key` from the decision that was just applied. `svc` is
 * NULL if the Service does not exist.
 */
void provisional_update(struct plan_context *ctx, const char *key, const struct service *svc,
			const struct announce_decision *d);
/*
 * Sets "announcedVIPs" and "declinedVIPs" in `health`, or null for an empty list. A long list is
 * cut off, and continues when the operator has handled its start.
 */
void provisional_report(const struct plan_context *ctx, json_object *health);

#endif
