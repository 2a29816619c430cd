/* SPDX-License-Identifier: Apache-2.0 */
/*
 * When two nodes claim a VIP, the claim with the higher epoch wins.
 *
 * Nodes that see each other's claims adopt the owner's epoch, and a node that takes over adds 1.
 * Nodes on different sides of a partition do not see each other's claims. Each owner instead adds a
 * weight to its epoch: positive for evidence that the clients are on its side, and negative for
 * evidence that they are not. When the partition heals, the node that has served the clients thus
 * keeps the VIP. docs/design/failover.md lists the weights.
 */
#include "metallb/strs.h"
#include "speaker/net/timers.h"
#include "speaker/owner/update.h"

/*
 * Weights are multiples of this unit. Each handover on the other side of a partition adds only 1 to
 * the epoch, so the handovers do not outweigh the evidence.
 */
#define UNIT (1 << 14)

/*
 * The weight of a takeover from an unreachable owner, by the share of all nodes that this node
 * reaches.
 */
static const int takeover_weights[] = {
	[QUORUM_MINORITY] = -4 * UNIT,
	[QUORUM_HALF] = -1 * UNIT,
	[QUORUM_MAJORITY] = 4 * UNIT,
};

enum {
	/* A node that took over with exactly half of the nodes has written to the API server. */
	WEIGHT_CONFIRMED = 8 * UNIT,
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
	 * The last owner is alive, but has withdrawn its claim. It may have handed the VIP to a
	 * successor whose claim has not arrived here yet. That successor has added 1 to the epoch
	 * and already serves the clients. Leave this node's epoch unchanged, so that the
	 * successor's claim wins.
	 */
	if (str_eq(u->choice.node, u->in->self) && v->owner &&
	    fitness_of(u, v->owner).presence == PRESENCE_ACTIVE)
		return;
	epoch_add(v, takeover_weights[u->in->quorum]);
	v->provisional = u->in->quorum == QUORUM_HALF;
}

/*
 * Returns the weight for the current state of this node's links. It is 0 unless this node is the
 * owner and no peer claims the VIP.
 */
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
	 * Add the weight once, when the links enter a state, and do not subtract it when they leave
	 * that state. The two owners compare their epochs only after the links have recovered, and
	 * the weight must still count then.
	 */
	if (weight != v->link_weight)
		epoch_add(v, weight);
	v->link_weight = weight;
}
