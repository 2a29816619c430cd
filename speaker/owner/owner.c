#include "speaker/owner/owner.h"

#include "metallb/hash.h"
#include "metallb/xalloc.h"
#include "speaker/health/timers.h"

/*
 * When two nodes claim a VIP, the claim with the higher epoch wins. The epoch starts high because a
 * takeover in a minority partition lowers it, so that the minority's claim loses when the partition
 * heals.
 */
#define EPOCH_INITIAL  ((uint64_t)1 << 62)
#define EPOCH_TAKEOVER ((uint64_t)1 << 16)
#define CONTESTS_MAX   8 /* maximum number of hold-down doublings */

struct step {
	enum vip_event event;
	struct choice choice;
};

static bool same(const char *a, const char *b)
{
	return a && b && strcmp(a, b) == 0;
}

static void name_set(char **name, const char *value)
{
	if (same(*name, value))
		return;
	free(*name);
	*name = value ? xstrdup(value) : NULL;
}

static bool is_claiming(enum vip_state state)
{
	return state != VIP_BACKUP && state != VIP_PROXY;
}

/* Reports whether the time `due` has passed. If not, ensures that v->deadline is no later. */
static bool has_passed(struct vip *v, usec_t due, usec_t now)
{
	if (now < due && due < v->deadline)
		v->deadline = due;
	return now >= due;
}

/* ---- claims ---- */

bool vip_set_claim(struct vip *v, const char *node, struct rd value)
{
	struct vip_claim claim = {.state = rd_u8(&value)};
	char subject[NODE_NAME_MAX + 1];
	bool was_owner = false;

	claim.epoch = rd_u64(&value);
	for (struct vip_claim *c = v->claims; v->n_claims && c < v->claims + v->n_claims; c++) {
		if (!same(c->node, node))
			continue;
		was_owner = c->state == VIP_OWNER;
		free(c->node);
		free(c->subject);
		*c = v->claims[--v->n_claims];
		break;
	}
	if (wire_take_string(rd_sub(&value, rd_u8(&value)), subject, sizeof(subject)) &&
	    !value.bad && claim.state != VIP_BACKUP && claim.state < VIP_STATE_COUNT) {
		claim.node = xstrdup(node);
		claim.subject = xstrdup(subject);
		v->claims = xreallocarray(v->claims, v->n_claims + 1, sizeof(claim));
		v->claims[v->n_claims++] = claim;
	}
	return was_owner && claim.state != VIP_OWNER && v->state == VIP_OWNER;
}

size_t vip_encode_claim(const struct vip *v, uint8_t out[VIP_CLAIM_MAX])
{
	const char *subject = v->state == VIP_RELEASING || v->state == VIP_PROXY ? v->elected : "";
	struct wr w = wr_init(out, VIP_CLAIM_MAX);

	if (v->state == VIP_BACKUP)
		return 0;
	wr_u8(&w, (uint8_t)v->state);
	wr_u64(&w, v->epoch);
	wr_u8(&w, (uint8_t)strlen(subject));
	wr_bytes(&w, subject, strlen(subject));
	return wr_len(&w);
}

static int strength(enum vip_state state)
{
	return state == VIP_PROXY ? 0 : state == VIP_RELEASING ? 1 : 2;
}

static bool beats(const struct vip_claim *c, enum vip_state state, uint64_t epoch, const char *node)
{
	if (strength(c->state) != strength(state))
		return strength(c->state) > strength(state);
	return c->epoch != epoch ? c->epoch > epoch : strcmp(c->node, node) < 0;
}

/* Learns the owner from the peers' claims. Returns the claim of a peer that owns the VIP now. */
static const struct vip_claim *claims_resolve(struct vip *v, const struct vip_input *in)
{
	const struct vip_claim *top = NULL;

	for (size_t i = 0; i < v->n_claims; i++)
		if (!top || beats(&v->claims[i], top->state, top->epoch, top->node))
			top = &v->claims[i];
	if (!top && !v->owner && in->last_owner) {
		name_set(&v->owner, in->last_owner);
		v->usage = USAGE_FREE;
	}
	if (!top || ((is_claiming(v->state) || v->state == top->state) &&
		     !beats(top, v->state, v->epoch, in->self)))
		return NULL;
	v->epoch = top->epoch;
	name_set(&v->owner, top->state == VIP_PROXY ? top->subject : top->node);
	if (top->state != VIP_PROBING && top->state != VIP_CONFLICT)
		v->usage = USAGE_FREE;
	return top->state == VIP_PROXY ? NULL : top;
}

/* ---- hold-down: nodes that disagree about the candidates must not pass a VIP back and forth */

static void hold_update(struct vip *v, const struct vip_input *in, usec_t now)
{
	uint64_t inputs = HASH_START;

	for (size_t i = 0; i < in->election.n_candidates; i++)
		inputs = hash_text(inputs, in->election.candidates[i].node) +
			 (uint64_t)in->election.candidates[i].score;
	if (inputs != v->inputs || in->reelect ||
	    now > v->hold_until + (HOLD_DOWN << v->contests)) {
		v->contests = 0;
		v->hold_until = 0;
	}
	v->inputs = inputs;
}

static void hold_start(struct vip *v, usec_t now)
{
	v->hold_until = now + (HOLD_DOWN << v->contests);
	v->contests += v->contests < CONTESTS_MAX;
}

static bool may_move(struct vip *v, enum move_reason reason, usec_t now)
{
	return reason == MOVE_OWNER_DOWN || (reason == MOVE_OWNER_IMPAIRED && v->contests < 2) ||
	       has_passed(v, v->hold_until, now);
}

/* ---- deriving the event ---- */

static enum presence presence_of(const struct vip_input *in, const char *node)
{
	return in->election.assess(in->election.user, node).presence;
}

static struct choice choose(const struct vip *v, const struct vip_input *in)
{
	const struct election *e = &in->election;
	bool reelect = in->reelect || (v->state == VIP_RELEASING && v->reason == MOVE_REQUESTED);
	struct choice c = elect(e, reelect ? NULL : v->owner);

	if (in->hash_only && e->n_candidates > 0) {
		c.node = e->candidates[0].node;
		if (same(c.node, v->owner))
			c.reason = MOVE_NONE;
		else if (c.reason == MOVE_NONE || c.reason == MOVE_OWNER_IMPAIRED)
			c.reason = MOVE_HASH;
	} else if (reelect && c.node) {
		c.reason = MOVE_REQUESTED;
	}
	return c;
}

/* Chooses the next state machine event when this node has the strongest claim to the VIP. */
static struct step step_as_owner(struct vip *v, const struct vip_input *in, struct choice c,
				 usec_t now)
{
	if (!c.node)
		return (struct step){VIP_EV_NOT_ELECTED, c};
	if (same(c.node, in->self))
		return (struct step){VIP_EV_ELECTED, c};
	if (in->hash_only && v->foreign_announcement > v->since &&
	    now - v->foreign_announcement < STARTUP_WAIT)
		return (struct step){VIP_EV_NOT_ELECTED, {c.node, MOVE_SUPERSEDED}};
	if (v->state != VIP_RELEASING && !in->hash_only && !may_move(v, c.reason, now))
		return (struct step){VIP_EV_ELECTED, {in->self, MOVE_NONE}};
	usec_t start = v->state == VIP_RELEASING ? v->since : now;

	if (has_passed(v, start + (v->ip.family == IP_V4 ? RELEASE_V4 : RELEASE_V6), now))
		return (struct step){VIP_EV_NOT_ELECTED, {c.node, MOVE_RELEASE_TIMEOUT}};
	return (struct step){VIP_EV_RESIGN, c};
}

/* Chooses the next state machine event when a peer has the strongest claim to the VIP. */
static struct step step_as_backup(struct vip *v, const struct vip_input *in,
				  const struct vip_claim *top, struct choice c, usec_t now)
{
	bool chosen = same(c.node, in->self);

	if (in->hash_only)
		return (struct step){chosen ? VIP_EV_ELECTED : VIP_EV_NOT_ELECTED, c};
	if (top->state == VIP_RELEASING) {
		if (!same(top->subject, in->self) || !c.node ||
		    presence_of(in, in->self) != PRESENCE_ACTIVE)
			return (struct step){VIP_EV_NOT_ELECTED, {top->subject, MOVE_HANDOVER}};
		hold_start(v, now);
		return (struct step){VIP_EV_ELECTED, {in->self, chosen ? c.reason : MOVE_HANDOVER}};
	}
	if (is_claiming(v->state))
		hold_start(v, now);
	if (chosen && !in->stale && may_move(v, c.reason, now))
		return (struct step){VIP_EV_ELECTED, c};
	return (struct step){VIP_EV_NOT_ELECTED, {top->node, MOVE_SUPERSEDED}};
}

/*
 * Returns when this node takes the VIP if the elected node has not claimed it, or USEC_NEVER.
 * Lower-ranked candidates wait longer (compare Skew_Time in RFC 5798).
 */
static usec_t takeover_time(const struct vip *v, const struct vip_input *in, const char *elected,
			    usec_t now)
{
	const struct election *e = &in->election;
	struct fitness own = e->assess(e->user, in->self);
	usec_t due = v->unclaimed_since + HOLD_DOWN;
	bool found = false;

	if (in->stale || own.presence != PRESENCE_ACTIVE)
		return USEC_NEVER;
	if (now < due)
		return due; /* A claim normally arrives first, so do not assess every node yet. */
	for (size_t i = 0; i < e->n_candidates; i++) {
		const char *node = e->candidates[i].node;
		struct fitness f = e->assess(e->user, node);

		found |= same(node, in->self);
		if (f.presence == PRESENCE_ACTIVE && !same(node, elected) &&
		    (f.impairment == own.impairment ? !found : f.impairment < own.impairment))
			due += STARTUP_WAIT;
	}
	return found ? due : USEC_NEVER;
}

/* Chooses the next state machine event when no active node claims the VIP. */
static struct step step_unclaimed(struct vip *v, const struct vip_input *in, struct choice c,
				  usec_t waiting_since, usec_t now)
{
	/* Speakers that start together wait for each other, or the first would take every VIP. */
	if (same(c.node, in->self) &&
	    (v->owner || in->hash_only || has_passed(v, in->ready_since + STARTUP_WAIT, now)))
		return (struct step){VIP_EV_ELECTED, c};
	if (!c.node || in->hash_only || same(c.node, in->self))
		return (struct step){VIP_EV_NOT_ELECTED, c};
	bool restarting = presence_of(in, c.node) == PRESENCE_RESTARTING;
	bool stays_proxy = v->state == VIP_PROXY && same(c.node, v->elected) &&
			   (!restarting || v->n_claims == 0);
	struct step proxy = {VIP_EV_PROXY_NEEDED, {c.node, MOVE_OWNER_RESTARTING}};

	if (restarting && v->usage == USAGE_FREE && (in->is_proxy || stays_proxy))
		return proxy;
	if (restarting && v->n_claims > 0)
		return (struct step){VIP_EV_NOT_ELECTED, proxy.choice};
	v->unclaimed_since = waiting_since && same(c.node, v->elected) ? waiting_since : now;
	if (!has_passed(v, takeover_time(v, in, c.node, now), now))
		return stays_proxy ? proxy : (struct step){VIP_EV_NOT_ELECTED, c};
	if (restarting && v->usage == USAGE_FREE)
		return proxy;
	hold_start(v, now);
	return (struct step){VIP_EV_ELECTED, {in->self, MOVE_UNCLAIMED}};
}

/* ---- state transitions ---- */

static void take(struct vip *v, const struct vip_input *in, bool from_active_peer)
{
	bool resumed = same(v->owner, in->self);

	v->provisional = !from_active_peer && !resumed && in->quorum == QUORUM_HALF;
	if (from_active_peer)
		v->epoch++;
	else if (!resumed)
		v->epoch += in->quorum == QUORUM_MAJORITY ? EPOCH_TAKEOVER : -EPOCH_TAKEOVER;
	name_set(&v->previous, resumed ? NULL : v->owner);
	name_set(&v->owner, in->self);
}

static void apply(struct vip *v, const struct vip_input *in, struct step step, usec_t now)
{
	if (step.event == VIP_EV_ELECTED && in->yield_on_conflict && v->usage != USAGE_FREE)
		step.event =
			v->usage == USAGE_TAKEN ? VIP_EV_ELECTED_IN_USE : VIP_EV_ELECTED_UNVERIFIED;
	enum vip_state next = vip_next_state(v->state, step.event);

	name_set(&v->elected, step.choice.node);
	/*
	 * Record the elected node as the owner without waiting for its claim: MetalLB speakers
	 * publish no claims, and this node must not retake a VIP that it has just released.
	 */
	if (v->elected && !is_claiming(next) && (in->hash_only || is_claiming(v->state)))
		name_set(&v->owner, v->elected);
	if (in->hash_only && v->elected && next == VIP_BACKUP && !in->yield_on_conflict)
		v->usage = USAGE_FREE;
	if (next == v->state)
		return;
	v->state = next;
	v->reason = step.choice.reason;
	v->since = now;
}

bool vip_update(struct vip *v, const struct vip_input *in, usec_t now)
{
	usec_t waiting_since = v->unclaimed_since;
	const struct vip_claim *top;
	struct step step;

	v->epoch = v->epoch ? v->epoch : EPOCH_INITIAL;
	v->deadline = USEC_NEVER;
	v->unclaimed_since = 0;
	hold_update(v, in, now);
	top = claims_resolve(v, in);
	if (top)
		step = step_as_backup(v, in, top, choose(v, in), now);
	else if (is_claiming(v->state))
		step = step_as_owner(v, in, choose(v, in), now);
	else
		step = step_unclaimed(v, in, choose(v, in), waiting_since, now);
	/* The hash election ignores epochs, so duplicate owners must not keep incrementing them. */
	if (step.event == VIP_EV_ELECTED && (!is_claiming(v->state) || (top && !in->hash_only)))
		take(v, in, top != NULL);
	else if (step.event == VIP_EV_ELECTED)
		name_set(&v->owner, in->self);
	apply(v, in, step, now);
	if (step.event != VIP_EV_ELECTED)
		return false;
	if (v->provisional && in->confirmed && now - v->since < HOLD_DOWN) {
		v->provisional = false;
		v->epoch += 2 * EPOCH_TAKEOVER;
	}
	bool probe = v->usage != USAGE_FREE && has_passed(v, v->probe_at, now);

	if (probe)
		v->probe_at = USEC_NEVER;
	if (v->state == VIP_OWNER)
		v->usage = USAGE_FREE;
	return probe;
}

void vip_probe_finished(struct vip *v, bool in_use, usec_t now)
{
	v->probe_at = now + RETEST_AFTER;
	if (v->usage != USAGE_FREE)
		v->usage = in_use ? USAGE_TAKEN : USAGE_FREE;
}

void vip_announcement_heard(struct vip *v, usec_t now)
{
	v->foreign_announcement = now;
}

void vip_reset(struct vip *v)
{
	free(v->owner);
	free(v->previous);
	free(v->elected);
	*v = (struct vip){.ip = v->ip, .claims = v->claims, .n_claims = v->n_claims};
}

void vip_fini(struct vip *v)
{
	vip_reset(v);
	for (size_t i = 0; i < v->n_claims; i++) {
		free(v->claims[i].node);
		free(v->claims[i].subject);
	}
	free(v->claims);
}
