/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The last applied decision for a Service, stored as a deep copy for comparison with the next
 * decision. No I/O.
 */
#ifndef SPEAKER_PLAN_STATE_DECISION_H
#define SPEAKER_PLAN_STATE_DECISION_H

#include "metallb/announce.h"

struct applied_decision {
	struct arena *arena;
	struct announce_decision d; /* without pools or other pointers into the configuration */
	/*
	 * The other nodes whose ServiceL2Statuses claim the Service while this node replies for it:
	 * name -> bool, whether the node's speaker has been Ready since. NULL if there are none.
	 */
	struct table *conflicting_owners;
	/* For the nodeAssigned Event due at `event_at`: the node that yielded or "". Else NULL. */
	char *pending_event;
	usec_t event_at;
};

/* Returns a deep copy of the decision. Free the copy with applied_decision_free(). */
struct applied_decision *applied_decision_new(const struct announce_decision *d);
struct applied_decision *applied_decision_free(struct applied_decision *applied);

/* Reports whether this node announces the Service in layer 2. `applied` may be NULL. */
static inline bool applied_decision_announces_l2(const struct applied_decision *applied)
{
	return applied && applied->d.l2.reason == ANNOUNCE_YES;
}

/* Like applied_decision_announces_l2(), but also true for a proxy. */
bool applied_decision_replies_l2(const struct applied_decision *applied);
/* Frees applied->conflicting_owners and sets it to NULL. */
void applied_decision_clear_conflicts(struct applied_decision *applied);

/* Reports whether this node advertises the Service over BGP. `applied` may be NULL. */
static inline bool applied_decision_announces_bgp(const struct applied_decision *applied)
{
	return applied && applied->d.bgp.reason == ANNOUNCE_YES;
}

/* Reports whether some node should announce the Service: it has a VIP and a serving endpoint. */
static inline bool decision_is_announceable(const struct announce_decision *d)
{
	return d->gate == ANNOUNCE_IP_NOT_ALLOWED ||
	       (d->gate == ANNOUNCE_YES && d->l2.ips[0].detail != ANNOUNCE_DETAIL_NO_ENDPOINTS);
}

/*
 * Sets *i to the index of the VIP in `d`, which may be NULL. Returns false if the VIP is not found.
 */
bool decision_find_ip(const struct announce_decision *d, const struct ip *ip, size_t *i);

/* Reports whether the VIP is withheld as this node's default gateway. `d` may be NULL. */
bool decision_is_gateway(const struct announce_decision *d, const struct ip *ip);

/* Reports whether the node owns one of the Service's VIPs. */
bool decision_is_elected(const struct announce_decision *d, const char *node);
/* Reports whether two decisions have the same VIPs in the same order. */
bool decision_same_ips(const struct announce_decision *a, const struct announce_decision *b);
/* Reports whether any VIP spreads connections across nodes. `d` may be NULL. */
bool decision_has_shares(const struct announce_decision *d);
/* Reports whether two decisions for the same VIPs have equal layer 2 results and reasons. */
bool decision_same_l2(const struct announce_decision *a, const struct announce_decision *b);
/* Reports whether two decisions for the same VIPs have equal BGP routes and reasons. */
bool decision_same_bgp(const struct announce_decision *a, const struct announce_decision *b);

#endif
