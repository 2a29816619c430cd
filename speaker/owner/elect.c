/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/owner/elect.h"

#include <string.h>

struct best_candidate {
	const struct candidate *candidate;
	enum impairment impairment;
};

static struct best_candidate best_active(const struct election *e)
{
	struct best_candidate best = {0};

	for (size_t i = 0; i < e->n_candidates && (!best.candidate || best.impairment); i++) {
		struct fitness f = e->assess(e->user, e->candidates[i].node);

		if (f.presence == PRESENCE_ACTIVE &&
		    (!best.candidate || f.impairment < best.impairment))
			best = (struct best_candidate){&e->candidates[i], f.impairment};
	}
	return best;
}

/*
 * Decides whether `node` keeps the VIP. Returns `node` if so, and otherwise the best candidate and
 * the reason for the move.
 */
static struct choice defend(const struct election *e, const char *node, struct best_candidate best)
{
	struct choice lost = {best.candidate ? best.candidate->node : NULL, MOVE_UNOWNED};
	const struct candidate *c = NULL;

	if (!node)
		return lost;
	struct fitness f = e->assess(e->user, node);

	for (size_t i = 0; !c && i < e->n_candidates; i++)
		if (strcmp(e->candidates[i].node, node) == 0)
			c = &e->candidates[i];
	if (f.presence == PRESENCE_NONE)
		lost.reason = MOVE_OWNER_DOWN;
	else if (!c)
		lost.reason = MOVE_OWNER_INELIGIBLE;
	else if (best.candidate && f.impairment >= IMPAIRED_FORWARDING &&
		 best.impairment < f.impairment)
		lost.reason = MOVE_OWNER_IMPAIRED;
	else if (best.candidate && !best.impairment && best.candidate->score > c->score)
		lost.reason = MOVE_PREFERRED;
	else
		return (struct choice){c->node, MOVE_NONE};
	return lost;
}

struct choice elect(const struct election *e, const char *owner)
{
	struct best_candidate best = best_active(e);
	struct choice choice = defend(e, owner, best);

	if (!choice.node)
		return (struct choice){NULL, MOVE_NO_CANDIDATE};
	/*
	 * Follow the owner of the related VIP only if this VIP has to move anyway. A move just to
	 * bring the two VIPs onto one node would drop connections.
	 */
	if (choice.reason == MOVE_NONE || !e->follow)
		return choice;
	struct choice followed = defend(e, e->follow, best);

	if (followed.reason == MOVE_NONE &&
	    e->assess(e->user, followed.node).presence != PRESENCE_SILENT)
		choice.node = followed.node;
	return choice;
}

const char *move_reason_text(enum move_reason reason)
{
	static const char *const texts[MOVE_REASON_COUNT] = {
		[MOVE_NONE] = "the owner keeps the VIP",
		[MOVE_UNOWNED] = "the VIP had no owner",
		[MOVE_OWNER_DOWN] = "the owner is down or has no speaker",
		[MOVE_OWNER_INELIGIBLE] = "the owner is no longer eligible",
		[MOVE_OWNER_IMPAIRED] = "the owner cannot deliver the traffic",
		[MOVE_PREFERRED] = "another node has a higher preference",
		[MOVE_REQUESTED] = "a re-election was requested",
		[MOVE_HASH] = "the hash election chose another node",
		[MOVE_PREEMPTION] = "a better-ranked node preempts the owner after a start",
		[MOVE_NO_HEARTBEATS] = "the owner and the first candidate exchange no heartbeats",
		[MOVE_OWNER_OFF_NETWORK] = "the owner does not reply on the VIP's network",
		[MOVE_UNCLAIMED] = "the elected node did not claim the VIP",
		[MOVE_SUPERSEDED] = "another node claimed the VIP",
		[MOVE_RELEASE_TIMEOUT] = "the successor did not confirm the takeover",
		[MOVE_OWNER_RESTARTING] = "the owner's speaker is restarting",
		[MOVE_NO_CANDIDATE] = "no node is eligible",
		[MOVE_RESUMED] = "the earlier owner was only paused",
	};

	return reason < MOVE_REASON_COUNT ? texts[reason]
					  : "the owner gave a reason from a later version";
}
