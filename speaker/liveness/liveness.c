/*
 * Inputs, time, outputs, and what the detector answers.
 */
#include "speaker/liveness/liveness.h"

#include <assert.h>
#include <string.h>

#include "metallb/xalloc.h"
#include "speaker/liveness/private.h"

struct peer *peer_find(const struct liveness *l, const char *name)
{
	return table_find(&l->names, name);
}

struct liveness_output *output_add(struct liveness *l, enum liveness_output_type type)
{
	ARRAY_GROW(l->outputs, l->n_outputs, l->cap_outputs);
	struct liveness_output *o = &l->outputs[l->n_outputs++];

	*o = (struct liveness_output){.type = type};
	return o;
}

struct liveness_output *peer_output(struct liveness *l, enum liveness_output_type type,
				    const struct peer *p)
{
	struct liveness_output *o = output_add(l, type);

	memcpy(o->name, p->name, sizeof(o->name));
	o->addr = p->addr;
	return o;
}

void drop(struct liveness *l, const char *why)
{
	output_add(l, LIVENESS_OUT_DROP)->why = why;
}

void changed(struct liveness *l)
{
	output_add(l, LIVENESS_OUT_CHANGED);
}

bool liveness_next_output(struct liveness *l, struct liveness_output *out)
{
	if (l->next_output == l->n_outputs) {
		l->next_output = l->n_outputs = 0;
		return false;
	}
	*out = l->outputs[l->next_output++];
	return true;
}

/* ---- time ---- */

static void pokes_send(struct liveness *l, usec_t now)
{
	if (l->pokes_left == 0 || now < l->poke_due)
		return;
	l->pokes_left--;
	l->poke_due = now + (l->pokes_left > 1 ? 1 : 2) * ASK_INTERVAL;
	for (size_t i = 0; i < l->n_ring; i++)
		peer_poke(l, l->ring[i]);
}

void self_changed(struct liveness *l, usec_t now)
{
	l->generation++;
	l->pokes_left = POKES;
	l->poke_due = now;
	pokes_send(l, now);
}

static bool is_pause(const struct liveness *l, usec_t now)
{
	return l->planned != USEC_NEVER && now - l->planned >= l->cfg.timeout;
}

usec_t liveness_woke(const struct liveness *l, usec_t now)
{
	return is_pause(l, now) ? now : l->woke;
}

/* Count the time that this process has not run: it says nothing about the others. */
void clock_advance(struct liveness *l, usec_t now)
{
	usec_t late = l->planned == USEC_NEVER ? 0 : now - l->planned;

	l->woke = liveness_woke(l, now);
	if (late < PAUSE_MIN)
		return;
	l->missed += late;
	l->planned = l->resumed = now;
	if (late < l->cfg.timeout)
		return;
	output_add(l, LIVENESS_OUT_PAUSED)->silence = late;
	self_changed(l, now); /* the others may think that this node is dead: let them ask */
}

static usec_t next_due(const struct liveness *l)
{
	const struct deadline *first = deadlines_first(&l->asleep);
	usec_t due = l->trouble_due;

	if (first && first->due < due)
		due = first->due;
	for (size_t i = 0; i < l->n_awake; i++) {
		usec_t d = peer_deadline(l, l->awake[i]);

		due = d < due ? d : due;
	}
	for (size_t i = 0; i < l->n_questions; i++)
		due = l->questions[i].due < due ? l->questions[i].due : due;
	if (l->pokes_left > 0 && l->poke_due < due)
		due = l->poke_due;
	return due;
}

void conclude(struct liveness *l, usec_t now)
{
	verdicts_update(l, now);
	peers_settle(l, now);
	usec_t due = next_due(l);

	l->planned = due > now ? due : now;
}

usec_t liveness_deadline(const struct liveness *l)
{
	return l->planned;
}

/* Ask again what those say that are starting or stopping, or that miss others. */
static void trouble_check(struct liveness *l, usec_t now)
{
	if (now < l->trouble_due)
		return;
	l->trouble_due = now + LOOK_AGAIN;
	table_for_each (&l->names, e) {
		struct peer *p = e->value;

		if (!p->usable || !p->state || (p->state->able && p->state->n_down == 0))
			continue;
		l->trouble_due = now + ASK_AGAIN;
		peer_ask(l, p, now);
	}
}

/* Nobody has answered: the last word on it, for this time. */
static void question_end(struct liveness *l, struct question *q)
{
	struct liveness_output *o = output_add(l, LIVENESS_OUT_ANSWER);

	memcpy(o->name, q->name, sizeof(o->name));
	o->ip = q->ip;
	*q = l->questions[--l->n_questions];
}

static void questions_tick(struct liveness *l, usec_t now)
{
	for (size_t i = 0; i < l->n_questions;) {
		struct question *q = &l->questions[i];

		if (now < q->due) {
			i++;
		} else if (q->tries == 0) {
			question_end(l, q);
		} else {
			q->tries--;
			q->due = now + ASK_INTERVAL;
			question_send(l, q, now);
			i++;
		}
	}
}

static bool beat_is_due(const struct liveness *l, usec_t now)
{
	for (size_t i = 0; i < l->n_awake; i++)
		if (l->awake[i]->session &&
		    bfd_session_deadline(&l->awake[i]->bfd) <= session_time(l, now))
			return true;
	return false;
}

void liveness_tick(struct liveness *l, usec_t now)
{
	clock_advance(l, now);
	trouble_check(l, now);
	questions_tick(l, now);
	pokes_send(l, now);
	peers_wake_due(l, now);
	if (beat_is_due(l, now))
		beats_join(l, now);
	for (size_t i = 0; i < l->n_awake; i++)
		peer_tick(l, l->awake[i], now);
	ports_update(l, now);
	conclude(l, now);
}

/* ---- other inputs ---- */

void liveness_recv(struct liveness *l, const void *data, size_t len, usec_t now)
{
	struct liveness_message m;
	size_t key;
	const char *why = liveness_decode(data, len, &l->cfg.keyring, &m, &key);

	if (!why && strcmp(m.to, l->cfg.name) != 0)
		why = "for another node";
	if (!why && strcmp(m.from, l->cfg.name) == 0)
		why = "our own name";
	struct peer *p = why ? NULL : peer_find(l, m.from);

	if (!p) { /* anybody can send such: it must not cost a look at all members */
		drop(l, why ? why : "unknown node");
		return;
	}
	clock_advance(l, now);
	gsp_peer_used(&p->keys, key);
	peer_wake(l, p);
	peer_recv(l, p, &m, now);
	named_wake(l, p);
	conclude(l, now);
}

static void peer_free(struct peer *p)
{
	free(p->state);
	free(p);
}

static struct peer *peer_add(struct liveness *l, const struct liveness_member *m, size_t n,
			     usec_t now)
{
	struct peer *p = xcalloc(1, sizeof(*p));

	memcpy(p->name, m->name, strlen(m->name) + 1);
	p->order = ring_order(p->name);
	p->issued = random_token(l);
	p->hello_due = now;
	check_reset(p);
	p->nonce = random_token(l);
	p->tries = ASK_TRIES;
	/* not all of a large cluster at once */
	p->ask_due = now + random_below(l->random, (uint32_t)(n * 1000 + 1));
	table_set(&l->names, p->name, p);
	peer_wake(l, p);
	return p;
}

static bool is_as_before(const struct peer *p, const struct liveness_member *m)
{
	return m->gossip == p->gossip && m->suspect == p->suspect &&
	       m->udp_closed == p->udp_closed && m->ready == p->ready && m->beats == p->beats &&
	       ip_eq(&m->addr, &p->addr);
}

static void member_set(struct liveness *l, const struct liveness_member *m, size_t n, usec_t now)
{
	struct peer *p;

	if (strcmp(m->name, l->cfg.name) == 0 || strlen(m->name) > LIVENESS_NAME_MAX)
		return;
	p = peer_find(l, m->name);
	if (!p && table_count(&l->names) >= LIVENESS_PEERS_MAX)
		return;
	if (!p)
		p = peer_add(l, m, n, now);
	p->listed = true;
	if (is_as_before(p, m))
		return;
	peer_wake(l, p);
	if (m->gossip != p->gossip)
		p->gossip_since = session_time(l, now);
	if (m->ready != p->ready) {
		p->ready_since = session_time(l, now);
		if (m->ready)
			check_renew(p);
	}
	p->gossip = m->gossip;
	p->suspect = m->suspect;
	p->udp_closed = m->udp_closed;
	p->ready = m->ready;
	p->beats = m->beats;
	p->addr = m->addr;
}

/* Neither gossip nor a pod speaks of it any more. */
static void member_drop(struct liveness *l, struct peer *p, usec_t now)
{
	if (p->gossip != GOSSIP_NONE)
		p->gossip_since = session_time(l, now);
	p->gossip = GOSSIP_NONE;
	p->ready = p->beats = p->suspect = p->udp_closed = false;
	if (p->unlisted_since == 0) {
		p->unlisted_since = now;
		peer_wake(l, p);
	}
	if (now - p->unlisted_since <= FORGET || liveness_counts(p->verdict))
		return;
	table_del(&l->names, p->name);
	peer_forget(l, p);
	peer_free(p);
}

void liveness_set_members(struct liveness *l, const struct liveness_member *members, size_t n,
			  usec_t now)
{
	clock_advance(l, now);
	table_for_each (&l->names, e)
		((struct peer *)e->value)->listed = false;
	for (size_t i = 0; i < n; i++)
		member_set(l, &members[i], n, now);
	table_for_each (&l->names, e) {
		struct peer *p = e->value;

		if (p->listed)
			p->unlisted_since = 0;
		else
			member_drop(l, p, now);
	}
	ring_rebuild(l, now);
	conclude(l, now);
}

void liveness_set_self(struct liveness *l, const struct liveness_state *self, usec_t now)
{
	struct liveness_state next = *self;

	clock_advance(l, now);
	memcpy(next.down, l->self.down, sizeof(next.down));
	next.n_down = l->self.n_down;
	next.silent = l->self.silent;
	next.able = self->able && !l->leaving;
	next.stays = l->self.stays;
	next.keeps = l->self.keeps;
	next.all_keep = l->self.all_keep;
	if (!liveness_state_eq(&next, &l->self)) {
		l->self = next;
		self_changed(l, now);
	}
	conclude(l, now);
}

void liveness_speak(struct liveness *l, usec_t now)
{
	l->cfg.mute = false;
	self_changed(l, now);
	conclude(l, now);
}

void liveness_set_keyring(struct liveness *l, const struct gsp_keyring *ring)
{
	l->cfg.keyring = *ring;
	table_for_each (&l->names, e)
		((struct peer *)e->value)->keys = (struct gsp_peer_keys){0};
}

bool liveness_ask(struct liveness *l, const char *name, const struct ip *ip, usec_t now)
{
	struct question *q;

	if (!peer_find(l, name) || l->n_questions == QUESTIONS_MAX)
		return false;
	for (size_t i = 0; i < l->n_questions; i++)
		if (strcmp(l->questions[i].name, name) == 0 && ip_eq(&l->questions[i].ip, ip))
			return false;
	clock_advance(l, now);
	q = &l->questions[l->n_questions++];
	*q = (struct question){.ip = *ip, .nonce = random_token(l), .tries = ASK_TRIES, .due = now};
	memcpy(q->name, name, strlen(name) + 1);
	questions_tick(l, now);
	conclude(l, now);
	return true;
}

void liveness_leave(struct liveness *l, bool stays, usec_t now)
{
	l->leaving = true;
	l->self.able = false;
	l->self.stays &= stays;
	table_for_each (&l->names, e) {
		struct peer *p = e->value;

		if (p->session)
			bfd_session_set_admin(&p->bfd, true, session_time(l, now));
	}
	self_changed(l, now);
	liveness_tick(l, now);
}

bool liveness_has_left(const struct liveness *l)
{
	for (size_t i = 0; i < l->n_ring && l->pokes_left > 0; i++)
		if (l->ring[i]->knows != l->generation)
			return false;
	return l->leaving;
}

/* ---- answers ---- */

enum liveness_verdict liveness_verdict(const struct liveness *l, const char *name)
{
	const struct peer *p = peer_find(l, name);

	return p ? p->verdict : LIVENESS_UNKNOWN;
}

bool liveness_answers(const struct liveness *l, const char *name)
{
	const struct peer *p = peer_find(l, name);

	return p && !p->unanswered;
}

const char *liveness_verdict_text(enum liveness_verdict v)
{
	static const char *const names[LIVENESS_VERDICT_COUNT] = {
		[LIVENESS_UNKNOWN] = "unknown",
		[LIVENESS_UNABLE] = "starting or stopping",
		[LIVENESS_DEAD] = "dead",
		[LIVENESS_AWAY] = "away, its node goes on",
		[LIVENESS_MEMBER] = "up by gossip",
		[LIVENESS_UP] = "up",
		[LIVENESS_PINGED] = "up by gossip pings",
		[LIVENESS_CLOSED] = "up, its ports are closed",
	};

	assert(v < LIVENESS_VERDICT_COUNT);
	return names[v];
}

const char *liveness_next(const struct liveness *l, size_t *pos)
{
	struct table_entry *e = table_next(&l->names, pos);

	return e ? e->key : NULL;
}

const char *liveness_node_of_mac(const struct liveness *l, const struct mac *mac)
{
	table_for_each (&l->names, e) {
		const struct peer *p = e->value;

		for (size_t i = 0; p->state && i < p->state->n_macs; i++)
			if (mac_eq(&p->state->macs[i], mac))
				return p->name;
	}
	return NULL;
}

const struct liveness_state *liveness_state_of(const struct liveness *l, const char *name)
{
	const struct peer *p = peer_find(l, name);

	return p ? p->state : NULL;
}

/* One that has only just been found has time to speak for itself. */
static bool is_new(const struct liveness *l, const struct peer *p, usec_t now)
{
	return session_time(l, now) - p->counts_since < TELLS_WITHIN;
}

bool liveness_lets_stay(const struct liveness *l, usec_t now)
{
	table_for_each (&l->names, e) {
		const struct peer *p = e->value;

		if (liveness_counts(p->verdict) &&
		    !(p->state ? p->state->stays : peer_stays(p) && is_new(l, p, now)))
			return false;
	}
	return l->cfg.away_max > 0;
}

/*
 * What was last heard of one whose port is closed since still holds: it has to, on both sides. One
 * that this process has never heard is taken for one of ours by its pod, as that one takes this one
 * by what it has heard of the process before.
 */
static bool keeps(const struct liveness *l, const struct peer *p, usec_t now)
{
	return p->state ? p->state->keeps : p->beats || is_new(l, p, now);
}

bool peer_takes(const struct liveness *l, const struct peer *p, usec_t now)
{
	return liveness_counts(p->verdict) && !keeps(l, p, now);
}

bool liveness_all_keep(const struct liveness *l)
{
	table_for_each (&l->names, e) {
		const struct peer *p = e->value;

		if (liveness_counts(p->verdict) &&
		    !(p->state ? p->state->keeps && p->state->all_keep : p->beats))
			return false;
	}
	return l->cfg.keeps;
}

void liveness_count_sessions(const struct liveness *l, size_t *up, size_t *all)
{
	*up = *all = 0;
	for (size_t i = 0; i < l->n_ring; i++) {
		*all += l->ring[i]->near;
		*up += l->ring[i]->session && l->ring[i]->bfd.state == BFD_UP;
	}
}

/* ---- life ---- */

struct liveness *liveness_new(const struct liveness_config *cfg, const struct random_source *random,
			      usec_t now)
{
	struct liveness *l = xcalloc(1, sizeof(*l));

	l->cfg = *cfg;
	if (l->cfg.interval == 0)
		l->cfg.interval = cfg->timeout / 3 < INTERVAL_MAX ? cfg->timeout / 3 : INTERVAL_MAX;
	assert(l->cfg.interval > 0 && l->cfg.timeout / l->cfg.interval >= 3 &&
	       l->cfg.timeout / l->cfg.interval <= 50);
	l->random = random;
	l->self.stays = cfg->away_max > 0;
	l->self.keeps = l->self.all_keep = cfg->keeps;
	l->session = random_token(l);
	l->trouble_due = now + LOOK_AGAIN;
	l->answers_since = l->born = now;
	table_init(&l->names);
	conclude(l, now);
	return l;
}

struct liveness *liveness_free(struct liveness *l)
{
	struct liveness_output o;

	if (!l)
		return NULL;
	while (liveness_next_output(l, &o))
		buf_fini(&o.data);
	table_for_each (&l->names, e)
		peer_free(e->value);
	table_fini(&l->names);
	ports_fini(l);
	deadlines_fini(&l->asleep);
	free(l->awake);
	free(l->ring);
	free(l->outputs);
	free(l);
	return NULL;
}
