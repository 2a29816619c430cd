/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The BFD session state machine: RFC 5880 sections 6.8.1 (variables), 6.8.2 and 6.8.3 (timers),
 * 6.8.4 (detection), 6.8.6 (reception), 6.8.7 (transmission) and 6.8.16 (AdminDown). No I/O.
 *
 * Unless the session is Up, new parameters apply immediately. Entering Up always starts a Poll
 * Sequence, which advertises the configured intervals.
 */
#include "speaker/bfd/session.h"

#include <assert.h>
#include <sys/param.h>

const char *bfd_reason_format(enum bfd_reason reason)
{
	static const char *const names[BFD_REASON_COUNT] = {
		"none",
		"detection time expired",
		"neighbor signaled session down",
		"neighbor is administratively down",
		"administratively down",
		"echo function failed",
	};

	assert(reason < BFD_REASON_COUNT);
	return names[reason];
}

static uint32_t desired_tx(const struct bfd_session *s)
{
	uint32_t slow = BFD_SLOW_TX;

	return s->state == BFD_UP ? s->params.min_tx : MAX(s->params.min_tx, slow);
}

usec_t bfd_session_detection_time(const struct bfd_session *s)
{
	return (usec_t)s->remote_mult * MAX(s->active_rx, s->remote_min_tx);
}

usec_t bfd_session_tx_interval(const struct bfd_session *s)
{
	return MAX(s->active_tx, s->remote_min_rx);
}

/* ---- transmit scheduling ---- */

/* Reports whether periodic transmission is allowed (RFC 5880 section 6.8.7). */
static bool is_periodic(const struct bfd_session *s)
{
	if (s->params.passive && s->remote_discr == 0)
		return false;
	if (s->remote_min_rx == 0)
		return false;
	return !(s->remote_demand && s->state == BFD_UP && s->remote_state == BFD_UP &&
		 !s->polling);
}

/* Returns the transmit interval reduced by 0 to 25%, or by 10 to 25% if Detect Mult is 1. */
static usec_t jittered(const struct bfd_session *s, const struct random_source *rnd)
{
	usec_t full = bfd_session_tx_interval(s);
	usec_t jitter = s->params.mult == 1 ? full * 15 / 100 : full / 4;

	return full * 3 / 4 + (usec_t)random_below(rnd, (uint32_t)jitter + 1);
}

/* Triggers an immediate packet to signal a change, subject to BFD_URGENT_MAX. */
static void send_urgent(struct bfd_session *s, usec_t now)
{
	if (now - s->urgent_since >= USEC_PER_SEC) {
		s->urgent_since = now;
		s->n_urgent = 0;
	}
	if (s->n_urgent >= BFD_URGENT_MAX || !is_periodic(s))
		return;
	s->n_urgent++;
	s->send = true;
}

/* Ensures that the next packet is due within the current transmit interval. */
static void tx_reschedule(struct bfd_session *s, usec_t now)
{
	usec_t latest = now + bfd_session_tx_interval(s);

	if (s->tx_at > latest)
		s->tx_at = latest;
}

/* ---- parameters ---- */

/* Applies the configured intervals (RFC 5880 section 6.8.3), unless a Poll Sequence is running. */
static void params_apply(struct bfd_session *s, usec_t now)
{
	uint32_t tx = desired_tx(s), rx = s->params.min_rx;
	bool up = s->state == BFD_UP;

	if (up && (s->polling || s->gap))
		return;
	if (up && (tx != s->advertised_tx || rx != s->advertised_rx)) {
		s->polling = true;
		send_urgent(s, now);
	}
	s->advertised_tx = tx;
	s->advertised_rx = rx;
	if (!up || tx < s->active_tx)
		s->active_tx = tx;
	if (!up || rx > s->active_rx)
		s->active_rx = rx;
	tx_reschedule(s, now);
}

static void poll_end(struct bfd_session *s, usec_t now)
{
	s->polling = false;
	s->gap = true;
	s->active_tx = s->advertised_tx;
	s->active_rx = s->advertised_rx;
	if (desired_tx(s) != s->advertised_tx || s->params.min_rx != s->advertised_rx)
		send_urgent(s, now);
}

static void set_state(struct bfd_session *s, enum bfd_state state, enum bfd_reason reason,
		      uint8_t diag, usec_t now)
{
	if (s->state == state)
		return;
	s->state = state;
	s->reason = reason;
	s->local_diag = diag;
	s->polling = s->gap = false;
	params_apply(s, now);
	s->polling = state == BFD_UP;
	send_urgent(s, now);
}

void bfd_session_init(struct bfd_session *s, const struct bfd_params *params, uint32_t discr,
		      usec_t now)
{
	assert(discr != 0 && params->mult != 0 && params->min_tx != 0 && params->min_rx != 0);
	*s = (struct bfd_session){
		.params = *params,
		.state = BFD_DOWN,
		.remote_state = BFD_DOWN,
		.local_discr = discr,
		.remote_min_rx = 1,
		.last_rx = USEC_NEVER,
		.tx_at = now,
		.urgent_since = now,
	};
	params_apply(s, now);
}

void bfd_session_set_params(struct bfd_session *s, const struct bfd_params *params, usec_t now)
{
	bool mult_changed = s->params.mult != params->mult;

	assert(params->mult != 0 && params->min_tx != 0 && params->min_rx != 0);
	s->params = *params;
	params_apply(s, now);
	if (mult_changed)
		send_urgent(s, now);
}

void bfd_session_set_admin(struct bfd_session *s, bool down, usec_t now)
{
	if (down)
		set_state(s, BFD_ADMIN_DOWN, BFD_REASON_ADMIN_DOWN, BFD_DIAG_ADMIN_DOWN, now);
	else if (s->state == BFD_ADMIN_DOWN)
		set_state(s, BFD_DOWN, BFD_REASON_NONE, BFD_DIAG_NONE, now);
}

void bfd_session_echo_failed(struct bfd_session *s, usec_t now)
{
	assert(s->state == BFD_UP);
	set_state(s, BFD_DOWN, BFD_REASON_ECHO_FAILED, BFD_DIAG_ECHO_FAILED, now);
}

/* ---- reception ---- */

/* Transitions of RFC 5880 section 6.8.6, indexed by local state and received state. */
static const uint8_t next_state[BFD_STATE_COUNT][BFD_STATE_COUNT] = {
	/*                   AdminDown       Down            Init            Up */
	[BFD_ADMIN_DOWN] = {BFD_ADMIN_DOWN, BFD_ADMIN_DOWN, BFD_ADMIN_DOWN, BFD_ADMIN_DOWN},
	[BFD_DOWN] = {BFD_DOWN, BFD_INIT, BFD_UP, BFD_DOWN},
	[BFD_INIT] = {BFD_DOWN, BFD_INIT, BFD_UP, BFD_UP},
	[BFD_UP] = {BFD_DOWN, BFD_DOWN, BFD_UP, BFD_UP},
};

static void state_step(struct bfd_session *s, enum bfd_state remote_state, usec_t now)
{
	enum bfd_state to = (enum bfd_state)next_state[s->state][remote_state];

	if (to != BFD_DOWN)
		set_state(s, to, BFD_REASON_NONE, BFD_DIAG_NONE, now);
	else
		set_state(s, to,
			  remote_state == BFD_ADMIN_DOWN ? BFD_REASON_NEIGHBOR_ADMIN_DOWN
							 : BFD_REASON_NEIGHBOR_DOWN,
			  BFD_DIAG_NEIGHBOR_DOWN, now);
}

const char *bfd_session_recv(struct bfd_session *s, const struct bfd_packet *pkt, usec_t now,
			     const struct random_source *rnd)
{
	bool was_periodic = is_periodic(s);

	if (pkt->your_discr != 0 && pkt->your_discr != s->local_discr)
		return "Your Discriminator mismatch";
	if (pkt->auth)
		return "authentication is not in use";
	s->remote_discr = pkt->my_discr;
	s->remote_state = pkt->state;
	s->remote_diag = pkt->diag;
	s->remote_demand = pkt->demand;
	s->remote_min_rx = pkt->min_rx;
	s->remote_min_tx = pkt->min_tx;
	s->remote_min_echo_rx = pkt->min_echo_rx;
	s->remote_mult = pkt->mult;
	/* Record the time even in AdminDown; otherwise the remote state would never expire. */
	s->last_rx = now;
	if (s->polling && pkt->final)
		poll_end(s, now);
	if (s->state == BFD_ADMIN_DOWN)
		return "session is administratively down";
	state_step(s, pkt->state, now);
	if (pkt->poll)
		s->send_final = true;
	if (!was_periodic && is_periodic(s))
		s->tx_at = now + (s->send ? jittered(s, rnd) : 0);
	tx_reschedule(s, now);
	return NULL;
}

/* ---- time ---- */

/* Handles a detection timeout and resets the remote state (RFC 5880 sections 6.8.4 and 6.8.1). */
static void expire(struct bfd_session *s, usec_t now)
{
	s->last_rx = USEC_NEVER;
	s->remote_discr = 0;
	s->remote_state = BFD_DOWN;
	s->remote_demand = false;
	s->remote_min_rx = 1;
	if (s->state == BFD_INIT || s->state == BFD_UP)
		set_state(s, BFD_DOWN, BFD_REASON_EXPIRED, BFD_DIAG_EXPIRED, now);
}

static usec_t expires_at(const struct bfd_session *s)
{
	return s->last_rx == USEC_NEVER ? USEC_NEVER : s->last_rx + bfd_session_detection_time(s);
}

void bfd_session_tick(struct bfd_session *s, usec_t now, const struct random_source *rnd)
{
	if (now >= expires_at(s))
		expire(s, now);
	if (!is_periodic(s) || now < s->tx_at)
		return;
	s->send = true;
	s->tx_at = now + jittered(s, rnd);
}

usec_t bfd_session_deadline(const struct bfd_session *s)
{
	usec_t due = is_periodic(s) ? s->tx_at : USEC_NEVER, expiry = expires_at(s);

	return MIN(due, expiry);
}

bool bfd_session_output(struct bfd_session *s, usec_t now, struct bfd_packet *pkt)
{
	bool final = s->send_final;

	if (!final && !s->send)
		return false;
	*pkt = (struct bfd_packet){
		.diag = s->local_diag,
		.state = s->state,
		.poll = !final && s->polling,
		.final = final,
		.mult = s->params.mult,
		.my_discr = s->local_discr,
		.your_discr = s->remote_discr,
		.min_tx = s->advertised_tx,
		.min_rx = s->advertised_rx,
		.min_echo_rx = s->params.echo_rx,
	};
	if (final)
		s->send_final = false;
	else
		s->send = false;
	if (s->gap) { /* This packet had no Poll bit, so the next Poll Sequence may start. */
		s->gap = false;
		params_apply(s, now);
	}
	return true;
}
