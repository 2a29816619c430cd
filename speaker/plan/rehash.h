/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps the connections of a BGP Service with policy Local when its pods change nodes. No I/O.
 *
 * A router rehashes the flows whenever it gains or loses a next hop, so any next hop can receive
 * any node's connections. Each therefore makes all other nodes with pods its sources for flow
 * forwarding (layer2/forwarding.h), before it changes its own route.
 */
#ifndef SPEAKER_PLAN_REHASH_H
#define SPEAKER_PLAN_REHASH_H

#include "metallb/announce.h"
#include "speaker/plan/state/context.h"

/* The state of one Service. Zero-initialize. */
struct rehash {
	uint64_t hosts_hash; /* of the nodes with serving pods, as of the last call */
	usec_t wait_until;   /* 0 unless the route waits for the rules */
};

/*
 * Call in each reconciliation of the Service `key`, with the decision by MetalLB's rules. Returns
 * true while this node's route should stay as it is, and enqueues the Service when that may end.
 * A wait lasts at most FORWARDING_WAIT, however often the pods change.
 */
bool rehash_prepare(struct rehash *r, const struct plan_context *ctx, const char *key,
		    const struct announce_service *in, const struct announce_decision *d,
		    usec_t now);

#endif
