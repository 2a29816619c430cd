/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Connects the VIP state machine to the health engine and the ARP and NDP responder, in the same
 * way for Services and for the static mode. No I/O.
 */
#ifndef SPEAKER_OWNER_NODE_H
#define SPEAKER_OWNER_NODE_H

#include "speaker/health/link_state.h"
#include "speaker/layer2/responder.h"
#include "speaker/owner/owner.h"

/*
 * Returns how fit `node` is to own the VIP `ip`. `delivery` says whether the node delivers the
 * traffic that reaches it, and `link` is the state of its link to the VIP's network.
 */
struct fitness vip_assess(const struct health *h, const struct health_node *node,
			  const struct ip *ip, enum impairment delivery, enum vip_link link);

/* Makes the responder reply with `entry`, or stop, as the VIP's state requires. */
void vip_responder_update(const struct vip *v, struct responder *r,
			  const struct responder_entry *entry, usec_t now);

/* Translates the result of responder_probe() for vip_probe_finished(). */
enum vip_probe_result vip_probe_result_of(const struct responder_probe *probe);

#endif
