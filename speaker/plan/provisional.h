/* SPDX-License-Identifier: Apache-2.0 */
/*
 * What this node has found out about provisional VIPs (SERVICE_CONDITION_PROVISIONAL). The operator
 * settles a VIP that is usable, and replaces one that is declined. No I/O.
 *
 * One node decides: the VIP's elected node or, while there is none, a node that an L2Advertisement
 * selects. The same check ends a decline (SERVICE_CONDITION_DECLINED) for a Service that waits.
 */
#ifndef SPEAKER_PLAN_PROVISIONAL_H
#define SPEAKER_PLAN_PROVISIONAL_H

#include "metallb/json.h"
#include "speaker/plan/delivery/delivery.h"

/*
 * Reports whether the VIP's routes must wait for its check. They would take the traffic of another
 * host, or make a router with proxy ARP reply to the probe.
 */
bool provisional_withholds_routes(const struct service_vip *v);
/*
 * Updates ctx->provisional for the Service `key` from the decision that was just applied, and
 * starts the probes that are due. in->svc is NULL if the Service does not exist.
 */
void provisional_update(struct plan_context *ctx, const char *key,
			const struct announce_service *in, const struct announce_decision *d,
			usec_t now);
/*
 * Sets "announcedVIPs", "declinedVIPs" and "keptIPs" in `health`, or null for an empty list. A long
 * list is cut off, and continues when the operator has handled its start.
 */
void provisional_report(const struct plan_context *ctx, json_object *health);
void provisional_fini(struct plan_context *ctx);

#endif
