/*
 * The ring, who is missed by how many of those on it, and the facts that judge.c decides by.
 */
#include <string.h>

#include "metallb/hash.h"
#include "metallb/xalloc.h"
#include "speaker/liveness/private.h"

#define REPORTERS_MAX 64
#define ECHO_WITHIN   (120 * USEC_PER_MSEC) /* of the first of three requests */

/* The same on every node; mixed, so that names that differ in the end are far apart. */
uint64_t ring_order(const char *name)
{
	uint64_t h = hash_text(HASH_START, name);

	h ^= h >> 33;
	h *= 0xff51afd7ed558ccdu;
	return h ^ h >> 33;
}

static int order_cmp(uint64_t a, const char *a_name, uint64_t b, const char *b_name)
{
	if (a != b)
		return a < b ? -1 : 1;
	return strcmp(a_name, b_name);
}

static int peer_cmp(const void *pa, const void *pb)
{
	const struct peer *const *a = pa, *const *b = pb;

	return order_cmp((*a)->order, (*a)->name, (*b)->order, (*b)->name);
}

/* The ring has n_ring peers and this node, which stands before ring[own]. */
static size_t ring_size(const struct liveness *l)
{
	return l->n_ring + 1;
}

static size_t own_place(const struct liveness *l)
{
	return l->own;
}

/* NULL: this node. */
static const struct peer *ring_at(const struct liveness *l, size_t place)
{
	return place == l->own ? NULL : l->ring[place - (place > l->own)];
}

/* How far two places are from each other. */
static size_t ring_distance(const struct liveness *l, size_t a, size_t b)
{
	size_t d = a > b ? a - b : b - a;

	return d <= ring_size(l) - d ? d : ring_size(l) - d;
}

static bool stands_on_ring(const struct peer *p)
{
	return p->gossip == GOSSIP_ALIVE || liveness_counts(p->verdict);
}

void ring_rebuild(struct liveness *l, usec_t now)
{
	uint64_t order = ring_order(l->cfg.name);

	l->n_ring = 0;
	table_for_each (&l->names, e) {
		struct peer *p = e->value;

		p->usable = stands_on_ring(p);
		if (!p->usable)
			continue;
		ARRAY_GROW(l->ring, l->n_ring, l->cap_ring);
		l->ring[l->n_ring++] = p;
	}
	if (l->n_ring > 1)
		qsort(l->ring, l->n_ring, sizeof(*l->ring), peer_cmp);
	for (l->own = 0; l->own < l->n_ring; l->own++)
		if (order_cmp(l->ring[l->own]->order, l->ring[l->own]->name, order, l->cfg.name) >
		    0)
			break;
	for (size_t i = 0; i < l->n_ring; i++)
		l->ring[i]->place = i < l->own ? i : i + 1;
	table_for_each (&l->names, e) {
		struct peer *p = e->value;
		bool near = p->usable && ring_distance(l, p->place, own_place(l)) <= LIVENESS_REACH;

		if (near != p->near)
			peer_wake(l, p);
		if (near && !p->near) {
			p->hello_due = now;
			p->near_since = session_time(l, now);
		}
		if (!near)
			peer_session_end(p);
		p->near = near;
	}
}

static bool names_contain(const struct liveness_state *s, const char *name)
{
	for (size_t i = 0; i < s->n_down; i++)
		if (strcmp(s->down[i], name) == 0)
			return true;
	return false;
}

/* Peers whose word on others counts now: they were heard a moment ago, so they are awake. */
static size_t reporters_collect(const struct liveness *l, usec_t now,
				const struct peer *out[REPORTERS_MAX])
{
	size_t n = 0;

	for (size_t i = 0; i < l->n_awake && n < REPORTERS_MAX; i++) {
		const struct peer *p = l->awake[i];

		if (p->usable && p->state && p->state->n_down > 0 && !p->missed &&
		    session_time(l, now) - p->heard < LIVENESS_FRESH)
			out[n++] = p;
	}
	return n;
}

/* One that has only just started has not looked at the others yet. */
static bool can_tell(const struct peer *p)
{
	return p->session && p->bfd.state == BFD_UP && p->state && p->state->able;
}

/*
 * How many must say so: two, or one when no other that watches it is there to tell, as far as this
 * node knows.
 */
static size_t votes_needed(const struct liveness *l, const struct peer *x)
{
	bool watched = x->near && x->session;
	size_t others = watched; /* this node itself is one */

	for (size_t away = 0; away < ring_size(l); away++) {
		if (away == LIVENESS_REACH + 1 && ring_size(l) > away + LIVENESS_REACH)
			away = ring_size(l) - LIVENESS_REACH; /* on the other side */
		const struct peer *p = ring_at(l, (x->place + away) % ring_size(l));

		if (p && p != x)
			others += watched ? can_tell(p) : liveness_counts(p->verdict);
	}
	return others < VOTES ? 1 : VOTES;
}

static void reports_count(struct peer *x, const struct peer *const *reporters, size_t n)
{
	x->reports = x->n_silent = 0;
	for (size_t i = 0; i < n; i++) {
		if (reporters[i] == x || !names_contain(reporters[i]->state, x->name))
			continue;
		x->reports++;
		x->n_silent += reporters[i]->state->silent;
	}
}

/*
 * Its speaker said so, or had no time to say otherwise; or this process has never met it, as when
 * all speakers are killed at once.
 */
bool may_stay(const struct liveness *l, const struct peer *p, usec_t now)
{
	usec_t since = p->heard ? p->heard : l->born;

	return !p->lost && peer_stays(p) && session_time(l, now) - since < l->cfg.away_max;
}

/* The node has been asked, or is about to be, and may yet answer. */
static bool echo_is_open(const struct liveness *l, const struct peer *p, usec_t now)
{
	const struct check *c = &p->check;

	return p->n_silent == 0 && c->due != USEC_NEVER &&
	       (!c->echo_asked || session_time(l, now) - c->echo_asked < ECHO_WITHIN);
}

/* It may, and does. */
static bool stays(const struct liveness *l, const struct peer *p, usec_t now)
{
	return may_stay(l, p, now) &&
	       (peer_is_heard(l, p, now) || check_echo(l, p, now) ||
		check_ping(l, p, now) == PING_ANSWERED || echo_is_open(l, p, now));
}

static struct judge_facts facts_of(const struct liveness *l, const struct peer *p, usec_t now)
{
	return (struct judge_facts){
		.gossip = p->gossip,
		.ping = check_ping(l, p, now),
		.ready = check_ready(l, p, now) &&
			 (p->gossip != GOSSIP_LEFT || p->ready_since > p->gossip_since),
		.echo = check_echo(l, p, now),
		.before = p->verdict,
	};
}

/* It should be heard by this node, is not, and would be dead if others agreed. */
static bool is_missed(const struct liveness *l, const struct peer *p, usec_t now)
{
	struct judge_facts f = facts_of(l, p, now);
	bool was = p->missed && p->heard && session_time(l, now) - p->heard < MISSED_FOR;

	if (!(p->near && (p->session || p->reports > 0)) && !is_awaited(l, p, now) && !was &&
	    !l->alone)
		return false;
	if (peer_is_heard(l, p, now) || (p->state && !p->state->able))
		return false;
	f.beats = BEATS_MISSED;
	return judge(&f) == LIVENESS_DEAD; /* whether its node stays or not */
}

static enum judge_beats beats_of(const struct liveness *l, const struct peer *p, usec_t now)
{
	bool heard = peer_is_heard(l, p, now);
	bool suspect = p->suspect && !(p->near && p->session); /* what then comes of it decides */
	size_t votes = p->reports + p->missed;
	/* Gossip takes seconds more to give it up, and is no news of it meanwhile. */
	bool dead = p->verdict == LIVENESS_DEAD && p->gossip == GOSSIP_ALIVE;

	if (p->state && !p->state->able)
		return heard ? BEATS_UNABLE : BEATS_ENDED;
	if (heard)
		return p->state ? BEATS_ABLE : BEATS_NONE;
	return suspect || dead || (votes > 0 && votes >= votes_needed(l, p)) ? BEATS_MISSED
									     : BEATS_NONE;
}

static void verdict_set(struct liveness *l, struct peer *p, enum liveness_verdict v, usec_t now)
{
	bool died = v == LIVENESS_DEAD && p->verdict != LIVENESS_DEAD;

	if (p->verdict == v)
		return;
	if (!liveness_counts(p->verdict))
		p->counts_since = session_time(l, now);
	p->verdict = v;
	if (v < LIVENESS_AWAY && v != LIVENESS_UNABLE) {
		p->lapsed = p->heard;
		p->lost = p->told;
	} else if (v == LIVENESS_AWAY && !peer_is_heard(l, p, now)) {
		p->lapsed = p->heard; /* no longer a neighbour, it would have more time */
	}
	if (l->trouble_due > now + ASK_AGAIN)
		l->trouble_due = now + ASK_AGAIN;
	changed(l);
	if (!died)
		return;
	peer_output(l, LIVENESS_OUT_DIED, p)->silence =
		p->missed && p->session ? session_time(l, now) - p->heard : 0;
}

/* The nodes that this one misses, into what it says of itself; true when the list changed. */
static bool downs_update(struct liveness *l, size_t n_missed)
{
	struct liveness_state *s = &l->self;
	size_t n = 0;
	bool differs = false, silent = true;

	if (n_missed == 0 && s->n_down == 0)
		return false;
	table_for_each (&l->names, e) {
		const struct peer *p = e->value;

		if (!p->missed || n == LIVENESS_DOWN_MAX)
			continue;
		silent &= !p->goes_on;
		if (n >= s->n_down || strcmp(s->down[n], p->name) != 0) {
			memcpy(s->down[n], p->name, sizeof(s->down[n]));
			differs = true;
		}
		n++;
	}
	differs |= n != s->n_down;
	for (size_t i = n; i < LIVENESS_DOWN_MAX; i++)
		memset(s->down[i], 0, sizeof(s->down[i]));
	s->n_down = n;
	silent &= n > 0;
	differs |= silent != s->silent;
	s->silent = silent;
	return differs;
}

/* Behind a partition the others may be on the other side, too, or not: they are to be asked. */
static bool is_alone(const struct liveness *l, usec_t now)
{
	bool any = false;

	for (size_t i = 0; i < l->n_awake; i++) {
		const struct peer *p = l->awake[i];

		if (!p->near || !p->session)
			continue;
		if (liveness_counts(p->verdict) || peer_is_heard(l, p, now))
			return false;
		any = true;
	}
	return any;
}

/* All that is concluded about one peer. */
static void peer_judge(struct liveness *l, struct peer *p, const struct peer *const *reporters,
		       size_t n, usec_t now)
{
	bool was_missed = p->missed;

	reports_count(p, reporters, n);
	check_update(l, p, now);
	p->missed = is_missed(l, p, now);
	if (p->missed != was_missed)
		named_wake(l, p);
	if (p->missed && !was_missed)
		peer_output(l, LIVENESS_OUT_SUSPECT, p);
	struct judge_facts f = facts_of(l, p, now);

	f.beats = beats_of(l, p, now);
	p->goes_on = stays(l, p, now);
	f.stays = p->goes_on;
	verdict_set(l, p, judge(&f), now);
	l->n_takers -= p->takes;
	p->takes = peer_takes(l, p, now);
	l->n_takers += p->takes;
}

void verdicts_update(struct liveness *l, usec_t now)
{
	const struct peer *reporters[REPORTERS_MAX];
	size_t n = reporters_collect(l, now, reporters), n_checked = 0, n_missed = 0;
	bool ring_changed = false, was_alone = l->alone;

	l->alone = is_alone(l, now);
	if (l->alone != was_alone)
		table_for_each (&l->names, e)
			peer_wake(l, e->value);
	for (size_t i = 0; i < l->n_awake; i++) {
		struct peer *p = l->awake[i];

		peer_judge(l, p, reporters, n, now);
		n_checked += p->check.due != USEC_NEVER;
		n_missed += p->missed;
		ring_changed |= p->usable != stands_on_ring(p);
	}
	l->n_checked = n_checked;
	bool all_keep = l->cfg.keeps && l->n_takers == 0, differs = l->self.all_keep != all_keep;

	l->self.all_keep = all_keep;
	if (differs)
		changed(l); /* by time alone, maybe */
	if (downs_update(l, n_missed) || differs)
		self_changed(l, now);
	if (ring_changed)
		ring_rebuild(l, now);
}
