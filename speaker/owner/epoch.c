/* SPDX-License-Identifier: Apache-2.0 */
/*
 * When two nodes claim a VIP, the claim with the higher epoch wins.
 *
 * Nodes that see each other's claims adopt the owner's epoch, and a node that takes over adds 1.
 * Nodes that are cut off from each other cannot do that. Each of them instead adds or subtracts the
 * weight of its evidence that the clients are on its side, so that the node that has served them
 * keeps the VIP afterward. docs/design/failover.md has the resulting order.
 */
#include "metallb/strs.h"
#include "speaker/net/timers.h"
#include "speaker/owner/update.h"

/* Weights are multiples of this unit, so that they outweigh the handovers on the other side. */
#define UNIT (1 << 14)

/*
 * The weight of a takeover from an unreachable owner, by the share of nodes that this one reaches.
 */
static const int takeover_weights[] = {
	[QUORUM_MINORITY] = -4 * UNIT,
	[QUORUM_HALF] = -1 * UNIT,
	[QUORUM_MAJORITY] = 4 * UNIT,
};

enum {
	WEIGHT_CONFIRMED = 8 * UNIT,  /* The API server has accepted a takeover by a half. */
	WEIGHT_RECEIVING = 2 * UNIT,  /* An owner has lost all peers, but its links work. */
	WEIGHT_UNPLUGGED = -8 * UNIT, /* An owner's link to the VIP's network is down. */
};

static void epoch_add(struct vip *v, int weight)
{
	v->epoch += (uint64_t)weight; /* A negative weight wraps around, and so subtracts. */
}

void epoch_take(const struct owner_update *u)
{
	struct vip *v = u->v;
	bool was_owner = str_eq(v->owner, u->in->self);

	v->provisional = false;
	if (was_owner && !u->peer)
		return; /* The node resumes its own VIP, such as after a restart. */
	if (u->outranked) {
		epoch_add(v, 1);
		return;
	}
	/*
	 * The last owner is alive, but its claim is gone. It may have handed the VIP to another
	 * node, whose claim has not arrived here yet. Leave the epoch unchanged, so that this
	 * successor, which has added 1 and already serves the clients, wins.
	 */
	if (str_eq(u->choice.node, u->in->self) && v->owner &&
	    fitness_of(u, v->owner).presence == PRESENCE_ACTIVE)
		return;
	epoch_add(v, takeover_weights[u->in->quorum]);
	v->provisional = u->in->quorum == QUORUM_HALF;
}

/* Returns the weight of the current state of an owner's links, if it sees no other claim. */
static int link_weight(const struct owner_update *u)
{
	if (u->v->state != VIP_OWNER || u->v->n_claims > 0 || u->in->hash_only)
		return 0;
	if (fitness_of(u, u->in->self).impairment == IMPAIRED_DOWN)
		return WEIGHT_UNPLUGGED;
	return u->in->receives_alone ? WEIGHT_RECEIVING : 0;
}

void epoch_revise(const struct owner_update *u)
{
	struct vip *v = u->v;
	int weight = link_weight(u);

	/*
	 * In an even split, the half that can still write to the API server wins. The write counts
	 * only within CLAIM_WAIT of the takeover: later, the partition may have healed, and then
	 * both halves can write.
	 */
	if (v->provisional && u->in->confirmed && is_claiming(v->state) &&
	    u->now - v->since < CLAIM_WAIT) {
		v->provisional = false;
		epoch_add(v, WEIGHT_CONFIRMED);
	}
	/*
	 * Add the weight once, when the links enter a state, and keep it when they leave that
	 * state. It must still count when the links have recovered and the two owners compare their
	 * epochs.
	 */
	if (weight != v->link_weight)
		epoch_add(v, weight);
	v->link_weight = weight;
}
