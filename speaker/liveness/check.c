/*
 * Peers in doubt are asked on every way: on the heartbeats' port, by gossip pings, and their node
 * by an echo. In doubt is one that should have been heard by now, that others miss, or that gossip
 * does not count. First in quick succession, then no more often than heartbeats come: so a node
 * whose port for these is closed is still watched.
 */
#include <stdlib.h>
#include <string.h>

#include "speaker/gossip/swim.h"
#include "speaker/liveness/private.h"

#define OPEN_ROUNDS   3                   /* before these an unanswered ping says nothing */
#define QUICK_ROUNDS  10                  /* six within the timeout */
#define PATIENT_AFTER 50                  /* rounds without an answer */
#define CROWD         (5 * USEC_PER_MSEC) /* between the questions of a node with many in doubt */
#define ECHO_FOR      (2 * SWIM_PING_TIMEOUT)
#define NOTICED_AFTER (60 * USEC_PER_SEC)
#define REFUSED_FOR   (2500 * USEC_PER_MSEC) /* a speaker that ended is not Ready any more */

/* Many in doubt, or many that ask the same one. */
static usec_t crowd_of(const struct liveness *l, const struct peer *p)
{
	return (usec_t)(p->near ? l->n_checked : l->n_ring) * CROWD;
}

static usec_t pace_of(const struct liveness *l, const struct peer *p)
{
	usec_t crowd = crowd_of(l, p), quick = l->cfg.timeout / 6, pace = 2 * quick;

	if (p->check.rounds < OPEN_ROUNDS)
		return quick / 2;
	if (p->check.rounds < QUICK_ROUNDS)
		pace = quick;
	else if (p->check.rounds > PATIENT_AFTER && p->verdict < LIVENESS_AWAY)
		pace = 10 * quick;
	return crowd > pace ? crowd : pace;
}

/* Does what came then still hold. Not for as long when others have found out that it is silent. */
static bool is_fresh(const struct liveness *l, const struct peer *p, usec_t when, usec_t now)
{
	usec_t crowd = 6 * crowd_of(l, p);
	usec_t window = (p->reports >= VOTES ? 1 : 2) * l->cfg.timeout;

	return when && session_time(l, now) - when < (crowd > window ? crowd : window);
}

bool peer_is_heard(const struct liveness *l, const struct peer *p, usec_t now)
{
	if (p->heard <= p->lapsed)
		return false;
	if (p->near && p->session)
		return session_time(l, now) - p->heard < l->cfg.timeout;
	return is_fresh(l, p, p->heard, now);
}

/* A heartbeat should have come long since. */
static bool is_silent(const struct liveness *l, const struct peer *p, usec_t now)
{
	return session_time(l, now) - p->heard >= l->cfg.timeout / 2;
}

/* A neighbour that sends heartbeats, by its pod, and has not greeted this process yet.
 */
bool is_awaited(const struct liveness *l, const struct peer *p, usec_t now)
{
	return p->near && !p->session && p->beats && !l->cfg.mute &&
	       session_time(l, now) - p->near_since >= l->cfg.timeout;
}

static bool is_doubtful(const struct liveness *l, const struct peer *p, usec_t now)
{
	if (p->near && p->session)
		return is_silent(l, p, now);
	if (p->gossip != GOSSIP_ALIVE)
		return p->ready || p->state || p->verdict >= LIVENESS_AWAY || may_stay(l, p, now);
	return p->missed || p->reports > 0 || p->suspect || is_awaited(l, p, now) ||
	       p->verdict == LIVENESS_DEAD || l->alone ||
	       (p->state && !p->state->able && is_silent(l, p, now));
}

static void ask_all_ways(struct liveness *l, struct peer *p, usec_t now)
{
	struct check *c = &p->check;
	bool answered = c->acked && session_time(l, now) - c->acked < 2 * pace_of(l, p);
	struct liveness_output *o = peer_output(l, LIVENESS_OUT_PING, p);

	/* a hung speaker's queue of connections has an end */
	o->hard = c->rounds > 0 && !answered && (!c->taken || c->rounds % QUICK_ROUNDS == 0);
	if ((c->rounds > 0 || may_stay(l, p, now)) && !answered) {
		peer_output(l, LIVENESS_OUT_ECHO, p);
		c->echo_asked = c->echo_asked ? c->echo_asked : session_time(l, now);
		if (session_time(l, now) - c->echo_asked >= l->cfg.timeout)
			c->gone = session_time(l, now);
	}
	peer_ask(l, p, now);
}

void check_update(struct liveness *l, struct peer *p, usec_t now)
{
	struct check *c = &p->check;

	if (!is_doubtful(l, p, now)) {
		*c = (struct check){.due = USEC_NEVER};
		return;
	}
	if (c->due == USEC_NEVER) {
		c->due = now;
		c->since = session_time(l, now);
		p->keys = (struct gsp_peer_keys){0}; /* maybe another process, which knows others */
	}
	if (now < c->due)
		return;
	if (now - l->resumed < PAUSE_MIN) { /* what came meanwhile may not have been read yet */
		c->due = l->resumed + PAUSE_MIN;
		return;
	}
	ask_all_ways(l, p, now);
	c->rounds++;
	c->due = now + pace_of(l, p);
}

void check_reset(struct peer *p)
{
	p->check = (struct check){.due = USEC_NEVER};
}

void check_renew(struct peer *p)
{
	p->check.taken = false;
	p->check.refused = p->check.gone = p->check.echo_asked = 0;
}

/*
 * Has it been asked for so long that its silence says something. Where heartbeats are missing or
 * gossip has given it up, some time had passed before.
 */
static bool is_asked_enough(const struct liveness *l, const struct peer *p, usec_t now)
{
	bool late = p->gossip != GOSSIP_ALIVE || (p->near && p->session);

	return p->check.rounds >= OPEN_ROUNDS &&
	       (late || session_time(l, now) - p->check.since >= l->cfg.timeout);
}

enum judge_ping check_ping(const struct liveness *l, const struct peer *p, usec_t now)
{
	const struct check *c = &p->check;

	if (is_fresh(l, p, c->acked, now))
		return PING_ANSWERED;
	if (!is_asked_enough(l, p, now))
		return p->reports >= VOTES ? PING_STOPPED : PING_OPEN;
	if (c->taken)
		return PING_STOPPED;
	/* a firewall may refuse in the name of a speaker that runs */
	if (c->refused &&
	    !(check_ready(l, p, now) && session_time(l, now) - c->refused >= REFUSED_FOR))
		return PING_STOPPED;
	/* a node that has just come back: there has been no time to connect */
	if (check_ready(l, p, now) && check_echo(l, p, now) &&
	    session_time(l, now) - c->echo_since < ECHO_FOR)
		return PING_OPEN;
	return PING_SILENT;
}

bool check_echo(const struct liveness *l, const struct peer *p, usec_t now)
{
	return is_fresh(l, p, p->check.echoed, now);
}

bool check_ready(const struct liveness *l, const struct peer *p, usec_t now)
{
	const struct check *c = &p->check;

	if (c->gone <= p->heard || c->gone <= c->acked)
		return p->ready;
	return p->ready && check_echo(l, p, now) &&
	       session_time(l, now) - c->echo_since >= NOTICED_AFTER;
}

/* It said that it stops; now it runs, and says nothing: another program, or a closed port. */
static void word_forget(struct peer *p)
{
	if (!p->state || p->state->able)
		return;
	free(p->state);
	p->state = NULL;
}

void liveness_pinged(struct liveness *l, const char *name, enum liveness_reply reply, usec_t now)
{
	struct peer *p = peer_find(l, name);

	if (!p || p->check.due == USEC_NEVER)
		return;
	struct check *c = &p->check;

	clock_advance(l, now);
	switch (reply) {
	case LIVENESS_REPLY_ANSWER:
		c->acked = session_time(l, now);
		c->taken = false;
		c->refused = 0;
		if (!peer_is_heard(l, p, now))
			word_forget(p);
		peer_found(l, p, now);
		break;
	case LIVENESS_REPLY_TAKEN:
		c->taken = true;
		break;
	case LIVENESS_REPLY_REFUSED:
		c->refused = c->refused ? c->refused : session_time(l, now);
		break;
	}
	conclude(l, now);
}

void liveness_echoed(struct liveness *l, const struct ip *addr, usec_t now)
{
	clock_advance(l, now);
	table_for_each (&l->names, e) {
		struct peer *p = e->value;

		if (!ip_eq(&p->addr, addr))
			continue;
		peer_wake(l, p);
		if (!check_echo(l, p, now))
			p->check.echo_since = session_time(l, now);
		p->check.echoed = session_time(l, now);
		p->check.echo_asked = 0;
	}
	conclude(l, now);
}
