/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Selects the changes of a node's interfaces that can affect a VIP. Pod interfaces come and go all
 * the time, under any name, and must not replan the Services. The conditions mirror what
 * link_state_for_vip() and proxy ARP read. No I/O.
 */
#ifndef SPEAKER_PLAN_MEMBERSHIP_LINK_FILTER_H
#define SPEAKER_PLAN_MEMBERSHIP_LINK_FILTER_H

#include "speaker/plan/state/context.h"

/* Reports whether to replan after the node's RECORD_LINK `name` was added, changed or deleted. */
bool link_filter_link_matters(const struct plan_context *ctx, const struct health_node *node,
			      const char *name);
/* Like link_filter_link_matters(), for the key of a RECORD_SUBNET. */
bool link_filter_subnet_matters(const struct plan_context *ctx, const struct health_node *node,
				const char *key);

#endif
