/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The part of the static plan that handles one VIP. Only plan.c uses it. No I/O.
 */
#ifndef SPEAKER_STATIC_VIP_H
#define SPEAKER_STATIC_VIP_H

#include "speaker/static/plan.h"

/*
 * Initializes a VIP. If the kernel already has a local route for the VIP, this node resumes as its
 * owner.
 */
void static_vip_init(struct static_plan *p, struct static_vip *v, const struct ip *ip);
/* Withdraws a VIP that is no longer configured, and frees its contents. */
void static_vip_remove(struct static_plan *p, struct static_vip *v);
/*
 * Publishes this node's candidacy and, once the plan is ready, runs the election and applies the
 * result. `renew` is set once per STATIC_RENEW_INTERVAL. Returns the next deadline.
 */
usec_t static_vip_run(struct static_plan *p, struct static_vip *v, bool renew, usec_t now);
/* Publishes the connections to this node's VIPs, so that a successor can reset them. */
void static_clients_publish(struct static_plan *p);

#endif
