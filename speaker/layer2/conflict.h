/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tracks whether another host uses a VIP that this node announces. No I/O.
 *
 * One ARP or NDP claim is no conflict, because both nodes briefly claim a VIP while it moves. It
 * only starts a series of rechecks (responder_recheck()). The conflict begins when a recheck finds
 * a host outside the cluster, and ends when CONFLICT_RECHECKS in a row have found none.
 */
#ifndef METALLB_LAYER2_CONFLICT_H
#define METALLB_LAYER2_CONFLICT_H

#include "speaker/layer2/responder.h"

#define CONFLICT_FIRST_RECHECK USEC_PER_SEC /* after a claim */
#define CONFLICT_INTERVAL      (10 * USEC_PER_SEC)
#define CONFLICT_RECHECKS      3

/* The state of one VIP. Zero it when this node stops announcing the VIP. */
struct conflict {
	bool active;
	uint8_t rechecks_left;
	struct link_peer host; /* the other host, if `active` is set */
};

/* Handles a claim by a host that is not known to be a node. */
void conflict_claimed(struct conflict *c, struct responder *r, const struct ip *vip, usec_t now);
/*
 * Schedules one recheck of a VIP that this node has taken over without a probe, for a time at
 * which the failover is over.
 */
void conflict_taken_over(struct responder *r, const struct ip *vip, usec_t now);
/*
 * Handles the result of any probe of the VIP, and schedules the next. `foreign` is whether the
 * probe found a host that is not a node.
 */
void conflict_probed(struct conflict *c, struct responder *r, const struct responder_probe *result,
		     bool foreign, usec_t now);

#endif
