/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Derives the election's choice and the guards that the table in fsm.c tests. A guard that depends
 * on the clock is computed as the time at which it begins or ends. If that time is still ahead, it
 * becomes the deadline for the VIP's next update.
 */
#include <sys/param.h>

#include "metallb/strs.h"
#include "speaker/net/timers.h"
#include "speaker/owner/update.h"

/* ---- choosing a node ---- */

/*
 * Returns when `node` preempts this node as the owner, or USEC_NEVER. `node` is the winner of an
 * election that ignores the current owner, so `node` would own the VIP if both nodes had started
 * together.
 *
 * Preemption is due START_WAIT after the later of the two nodes has joined, which gives the service
 * proxy and the pod network time to start. It stays possible for another START_WAIT. A node that
 * becomes the winner after that does so for another reason, such as a new endpoint, which does not
 * justify a move.
 */
static usec_t preemption_time(const struct owner_update *u, const char *node)
{
	if (!is_claiming(u->v->state) || u->now >= u->v->preemption_until ||
	    str_eq(node, u->in->self))
		return USEC_NEVER;
	struct fitness own = fitness_of(u, u->in->self), other = fitness_of(u, node);
	usec_t due = MAX(own.since, other.since) + START_WAIT;

	if (own.impairment || other.impairment || other.presence != PRESENCE_ACTIVE)
		return USEC_NEVER;
	if (own.in_subnet && !other.in_subnet)
		return USEC_NEVER;
	return u->now < due + START_WAIT ? due : USEC_NEVER;
}

/*
 * Reports whether this node returns the VIP to the owner from which it took over during a pause.
 * Only that node has the conntrack entries of the UDP flows. The node must first withdraw its old
 * claim, so that it takes the VIP in an ordinary handover.
 */
static bool returns_to_previous(const struct owner_update *u)
{
	const struct vip *v = u->v;
	usec_t resumed_at = u->in->previous_resumed_at;

	if (v->state != VIP_OWNER || v->reason != MOVE_OWNER_DOWN || v->n_claims > 0 ||
	    resumed_at <= v->since || u->now >= resumed_at + START_WAIT)
		return false;
	struct fitness f = fitness_of(u, v->previous);

	return f.presence == PRESENCE_ACTIVE && !f.impairment &&
	       elect(&u->in->election, v->previous).reason == MOVE_NONE;
}

/* Returns the best-ranked candidate whose speaker is alive, or NULL. */
static const char *first_running(const struct owner_update *u)
{
	const struct election *e = &u->in->election;

	for (size_t i = 0; i < e->n_candidates; i++)
		if (fitness_of(u, e->candidates[i].node).presence >= PRESENCE_SILENT)
			return e->candidates[i].node;
	return NULL;
}

bool vip_is_silent(const struct owner_update *u, const char *node)
{
	return node && fitness_of(u, node).presence == PRESENCE_SILENT;
}

struct choice vip_choose(const struct owner_update *u, usec_t *changes_at)
{
	const struct election *e = &u->in->election;
	const struct vip *v = u->v;
	const char *first = u->peer ? NULL : first_running(u);
	struct choice kept = elect(e, v->owner), fresh = elect(e, NULL);

	*changes_at = USEC_NEVER;
	/*
	 * A silent peer and this node do not see each other's claims, so they may disagree about
	 * the current owner. Both compute the same ranking, so the first running candidate wins.
	 */
	if (vip_is_silent(u, first))
		return (struct choice){first, MOVE_NO_HEARTBEATS};
	if (!fresh.node)
		return kept;
	if (str_eq(first, u->in->self) && vip_is_silent(u, v->owner))
		return (struct choice){fresh.node, MOVE_NO_HEARTBEATS};
	if (u->in->reelect || (v->state == VIP_RELEASING && v->reason == MOVE_REQUESTED))
		return (struct choice){fresh.node, MOVE_REQUESTED};
	if (kept.reason != MOVE_NONE)
		return kept;
	if (returns_to_previous(u))
		return (struct choice){v->previous, MOVE_RESUMED};
	/*
	 * Once a release for a return or for preemption has begun, the successor may already own
	 * the VIP. Complete the release even if its time has passed, unless the successor itself
	 * could no longer keep the VIP.
	 */
	if (v->state == VIP_RELEASING &&
	    (v->reason == MOVE_RESUMED || v->reason == MOVE_PREEMPTION)) {
		struct choice successor = elect(e, v->elected);

		if (successor.reason == MOVE_NONE &&
		    fitness_of(u, successor.node).presence == PRESENCE_ACTIVE)
			return (struct choice){successor.node, v->reason};
	}
	usec_t preemption_at = preemption_time(u, fresh.node);

	if (u->now >= preemption_at)
		return (struct choice){fresh.node, MOVE_PREEMPTION};
	*changes_at = preemption_at;
	return kept;
}

bool vip_should_probe_owner(const struct owner_update *u)
{
	const struct election *e = &u->in->election;

	if (!u->peer || u->peer->state != VIP_OWNER || u->in->stale ||
	    fitness_of(u, u->peer->node).in_subnet || !fitness_of(u, u->in->self).in_subnet)
		return false;
	for (size_t i = 0; i < e->n_candidates; i++) {
		const char *node = e->candidates[i].node;
		struct fitness f = fitness_of(u, node);

		if (f.presence == PRESENCE_ACTIVE && !f.impairment && f.in_subnet)
			return str_eq(node, u->in->self) && elect(e, node).reason == MOVE_NONE;
	}
	return false;
}

/* ---- the times at which guards begin or end; 0 means at once ---- */

/* Returns when the VIP may leave its owner, for the reason that the election gave. */
static usec_t move_time(const struct owner_update *u)
{
	const struct vip *v = u->v;

	switch (u->choice.reason) {
	case MOVE_OWNER_DOWN:
	case MOVE_NO_HEARTBEATS:
	case MOVE_RESUMED:
		return 0;
	case MOVE_OWNER_IMPAIRED:
		if (v->moves < MOVES_FREE || fitness_of(u, v->owner).impairment == IMPAIRED_DOWN)
			return 0;
		return v->backoff_until;
	default:
		return v->backoff_until;
	}
}

/*
 * Returns when a VIP without a known owner may be taken. There are two reasons to wait:
 *
 *  - The service proxy needs time to install its rules. A connection that arrives earlier gets a
 *    conntrack entry without DNAT, which also applies to its retransmissions.
 *  - A speaker that has just become ready may not have received the current owner's claim yet.
 */
static usec_t start_time(const struct owner_update *u)
{
	usec_t listened = u->in->ready_since + CLAIM_SKEW;

	if (u->v->owner)
		return 0;
	if (str_eq(u->choice.node, u->in->self) && listened > u->in->first_announcement)
		return listened;
	return u->in->first_announcement;
}

/*
 * Returns the number of active candidates, besides the chosen one, that are healthier than this
 * node, or as healthy and ranked higher. Returns -1 if this node is not a candidate.
 */
static int count_better_candidates(const struct owner_update *u)
{
	const struct election *e = &u->in->election;
	enum impairment own = fitness_of(u, u->in->self).impairment;
	bool past_self = false;
	int n = 0;

	for (size_t i = 0; i < e->n_candidates; i++) {
		const char *node = e->candidates[i].node;
		struct fitness f = fitness_of(u, node);

		past_self |= str_eq(node, u->in->self);
		if (f.presence != PRESENCE_ACTIVE || str_eq(node, u->choice.node))
			continue;
		if (f.impairment < own || (f.impairment == own && !past_self))
			n++;
	}
	return past_self ? n : -1;
}

/*
 * Returns when this node stops waiting for the chosen node's claim, or USEC_NEVER. Lower-ranked
 * candidates wait longer (compare Skew_Time in RFC 5798).
 */
static usec_t overdue_time(const struct owner_update *u)
{
	struct fitness own = fitness_of(u, u->in->self);
	usec_t earliest = u->v->unclaimed_since + CLAIM_WAIT;

	if (!u->v->unclaimed_since || u->in->stale || own.presence != PRESENCE_ACTIVE)
		return USEC_NEVER;
	/*
	 * Nearly every claim arrives before `earliest`, so put off the cost of assessing all
	 * candidates until then.
	 */
	if (u->now < earliest)
		return earliest;
	/*
	 * If this node cannot deliver traffic, it does not take over while a proxy has a claim,
	 * because the proxy's replies still serve the clients. It also does not take over if it
	 * considers the owner down: this node's own fault may be hiding an owner that the chosen
	 * node still hears.
	 */
	if (own.impairment >= IMPAIRED_FORWARDING &&
	    (u->v->n_claims > 0 || u->choice.reason == MOVE_OWNER_DOWN))
		return USEC_NEVER;
	int better = count_better_candidates(u);

	return better < 0 ? USEC_NEVER : earliest + better * CLAIM_SKEW;
}

/* ---- the guards of each situation ---- */

static unsigned guard_if(bool holds, enum vip_guard guard)
{
	return holds ? guard : 0;
}

/*
 * Returns `guard` if the time `begin` has been reached. Otherwise returns no guard, and `begin` as
 * the time at which the result changes.
 */
static struct vip_guards guard_from(const struct owner_update *u, usec_t begin,
				    enum vip_guard guard)
{
	if (u->now >= begin)
		return (struct vip_guards){guard, USEC_NEVER};
	return (struct vip_guards){0, begin};
}

static bool is_proxying_for_choice(const struct owner_update *u)
{
	return u->v->state == VIP_PROXY && str_eq(u->choice.node, u->v->elected);
}

/*
 * Reports whether a peer replies on behalf of the last owner, that is, has a claim in the state
 * Proxy. Other claims are ignored: if an unclaimed VIP has one, a proxy's claim has outranked it,
 * and the outranked node is about to withdraw it.
 */
static bool is_peer_proxying(const struct vip *v)
{
	for (size_t i = 0; i < v->n_claims; i++)
		if (v->claims[i].state == VIP_PROXY)
			return true;
	return false;
}

bool vip_awaits_claim(const struct owner_update *u)
{
	if (!u->choice.node || str_eq(u->choice.node, u->in->self) || u->now < start_time(u))
		return false;
	bool peer_proxies = is_peer_proxying(u->v);

	switch (fitness_of(u, u->choice.node).presence) {
	case PRESENCE_SILENT:
		return false;
	case PRESENCE_ACTIVE:
		return !(peer_proxies && u->choice.reason == MOVE_OWNER_DOWN);
	default:
		return !peer_proxies && !is_proxying_for_choice(u);
	}
}

static struct vip_guards unclaimed_guards(const struct owner_update *u)
{
	unsigned common = guard_if(is_peer_proxying(u->v), GUARD_PEER_PROXYING) |
			  guard_if(u->choice.reason == MOVE_OWNER_DOWN, GUARD_OWNER_DOWN);
	usec_t start = start_time(u);

	if (u->now < start)
		return (struct vip_guards){common | GUARD_STARTING, start};
	if (str_eq(u->choice.node, u->in->self))
		return (struct vip_guards){common, USEC_NEVER};
	enum presence presence = fitness_of(u, u->choice.node).presence;
	struct vip_guards guards = guard_from(u, overdue_time(u), GUARD_OVERDUE);

	guards.bits |= common | guard_if(presence == PRESENCE_SILENT, GUARD_CHOSEN_SILENT) |
		       guard_if(presence == PRESENCE_RESTARTING, GUARD_CHOSEN_RESTARTING) |
		       guard_if(u->in->is_proxy, GUARD_BEST_PROXY) |
		       guard_if(is_proxying_for_choice(u), GUARD_PROXYING);
	return guards;
}

/* Returns the guards that only the rows of this situation test. */
static struct vip_guards situation_guards(const struct owner_update *u,
					  enum vip_situation situation)
{
	struct vip_guards none = {0, USEC_NEVER};
	bool chosen = str_eq(u->choice.node, u->in->self);
	usec_t prepared = u->v->preferred_since ? u->v->preferred_since + u->in->preferred_wait : 0;

	if (!u->choice.node)
		return (struct vip_guards){GUARD_NO_CANDIDATE, USEC_NEVER};
	switch (situation) {
	case SITUATION_UNCLAIMED:
		return unclaimed_guards(u);
	case SITUATION_PEER_OWNS:
		if (chosen || u->v->reach == REACH_SILENT)
			return guard_from(u, MAX(move_time(u), prepared), GUARD_MAY_MOVE);
		return none;
	case SITUATION_PEER_RELEASING:
		if (str_eq(u->peer->subject, u->in->self) &&
		    fitness_of(u, u->in->self).presence == PRESENCE_ACTIVE)
			return guard_from(u, prepared, GUARD_SUCCESSOR);
		return none;
	case SITUATION_PROBING:
	case SITUATION_OWNER:
		return chosen ? none : guard_from(u, move_time(u), GUARD_MAY_MOVE);
	case SITUATION_RELEASING:
		return guard_from(u, u->v->release_end, GUARD_OVERDUE);
	case SITUATION_ELECTED:
		break;
	}
	return none;
}

struct vip_guards vip_guards_of(const struct owner_update *u, enum vip_situation situation)
{
	struct vip_guards guards = situation_guards(u, situation);
	const struct vip *v = u->v;
	bool in_use = v->usage == USAGE_TAKEN ||
		      (v->usage == USAGE_AMBIGUOUS && u->in->yield_on_conflict);
	bool yields = u->in->yield_on_conflict || (yields_as_new(u) && v->usage == USAGE_UNKNOWN);

	guards.bits |= guard_if(str_eq(u->choice.node, u->in->self), GUARD_CHOSEN) |
		       guard_if(!u->in->stale, GUARD_CURRENT) |
		       guard_if(v->reach == REACH_SILENT, GUARD_OWNER_OFF_NETWORK) |
		       guard_if(yields, GUARD_YIELDS) |
		       guard_if(v->usage == USAGE_FREE, GUARD_VERIFIED) |
		       guard_if(in_use, GUARD_IN_USE) | guard_if(yields_as_new(u), GUARD_NEW);
	return guards;
}
