/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Internal to speaker/owner: the working state of one vip_update(), and its steps.
 */
#ifndef SPEAKER_OWNER_UPDATE_H
#define SPEAKER_OWNER_UPDATE_H

#include <string.h>

#include "speaker/owner/owner.h"

struct owner_update {
	struct vip *v;
	const struct vip_input *in;
	usec_t now;
	/* the strongest claim, or NULL if there is none or it is this node's or a proxy's */
	const struct vip_claim *peer;
	/* A peer has the strongest claim: either `peer`, or a proxy. */
	bool outranked;
	struct choice choice;
};

/* Reports whether a node in this state owns the VIP or is about to own it. */
static inline bool is_claiming(enum vip_state state)
{
	return state != VIP_BACKUP && state != VIP_PROXY;
}

/* Reports whether the VIP yields to another host only because it is new. */
static inline bool yields_as_new(const struct owner_update *u)
{
	return u->in->is_new && !u->in->yield_on_conflict && !u->v->served;
}

/* Returns the health of a node, as the caller of vip_update() sees it. */
static inline struct fitness fitness_of(const struct owner_update *u, const char *node)
{
	return u->in->election.assess(u->in->election.user, node);
}

/* ---- guards.c: the inputs of the table. None of these functions changes the VIP. ---- */

/* The guards of a situation. */
struct vip_guards {
	unsigned bits;     /* enum vip_guard */
	usec_t changes_at; /* when time alone changes a bit, or USEC_NEVER */
};

/*
 * Returns the node that should own the VIP. Sets *changes_at to when time alone changes the result,
 * or USEC_NEVER.
 */
struct choice vip_choose(const struct owner_update *u, usec_t *changes_at);
/* Reports whether `node`, which may be NULL, is alive but its claims do not arrive. */
bool vip_is_silent(const struct owner_update *u, const char *node);
/* Reports whether this node expects a claim from u->choice, in SITUATION_UNCLAIMED. */
bool vip_awaits_claim(const struct owner_update *u);
/* Evaluates the guards that the rows of the situation test. Requires a current unclaimed_since. */
struct vip_guards vip_guards_of(const struct owner_update *u, enum vip_situation situation);
/*
 * Reports whether this node should probe the VIP to test its owner. That is so if the owner has no
 * IP in the VIP's subnet, and this node is the first healthy candidate that has an IP there and
 * could keep the VIP. The owner may still be on that network through an interface without an IP, so
 * the VIP moves only if the probe gets no reply.
 */
bool vip_should_probe_owner(const struct owner_update *u);

/* ---- epoch.c: which of two owners stays ---- */

#define EPOCH_INITIAL ((uint64_t)1 << 62) /* leaves room to add and subtract weights */

/* Adjusts the epoch when this node takes the VIP. Call before changing v->owner. */
void epoch_take(const struct owner_update *u);
/*
 * Adjusts the epoch for evidence that arrives after a takeover: a confirmation by the API server,
 * or a change of this node's links. Call at the end of each update.
 */
void epoch_revise(const struct owner_update *u);

#endif
