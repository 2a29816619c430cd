/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Emits the Warning Event NotAnnounced, with the cause, for as long as a Service has a serving
 * endpoint and no node announces its VIP. No I/O.
 *
 * Each VIP has one reporter, so the number of Events does not depend on the number of nodes. The
 * reporter is the elected layer 2 node, which knows the VIP's faults, or else the live speaker
 * whose node name sorts first. The reporter learns the other nodes' BGP sessions from their
 * heartbeats, and stays silent if a node whose state is unknown may announce the VIP.
 */
#ifndef SPEAKER_PLAN_REPORTS_UNANNOUNCED_H
#define SPEAKER_PLAN_REPORTS_UNANNOUNCED_H

#include "speaker/plan/bgp/sessions.h"

/* Longer than a new Service, a handover or a new speaker needs to announce a VIP. */
#define UNANNOUNCED_GRACE (15 * USEC_PER_SEC)

/* The state of one Service. Zeroed while its VIPs are announced. */
struct unannounced {
	usec_t due;      /* when to emit the next Event */
	uint64_t causes; /* a hash of that Event's message */
};

/* One Service as it is being reconciled. All pointers are borrowed. */
struct unannounced_input {
	const struct plan_context *ctx;
	const char *key; /* "namespace/name" */
	const struct announce_service *in;
	const struct announce_decision *d; /* with its pools and advertisements */
	struct arena *arena;
};

/* Emits the Event if it is due, and enqueues the Service for the time of the next Event. */
void unannounced_update(struct unannounced *u, const struct unannounced_input *input, usec_t now);
/* Reports whether this node is the VIP's reporter. */
bool unannounced_is_reporter(const struct plan_context *ctx, const struct ip *vip);
/* Reports whether a live peer whose node name sorts before this node's has the IP in a subnet. */
bool unannounced_has_earlier_neighbor(const struct plan_context *ctx, const struct ip *ip);

#endif
