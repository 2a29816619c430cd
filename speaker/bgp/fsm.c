/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The BGP state machine (RFC 4271 section 8.2.2), with one function per state. The unit tests cover
 * every combination of state and event. Deliberate deviations:
 * - A NOTIFICATION never triggers a NOTIFICATION (section 6.4 overrides "any other event").
 * - FSM errors carry the subcodes of RFC 6608.
 * - A TCP failure in OpenSent leads to Idle instead of Active. The IdleHoldTimer schedules the
 *   retry, and incoming connections have their own FSMs.
 */
#include "speaker/bgp/fsm.h"

#include <assert.h>
#include <sys/param.h>

const char *bgp_state_format(enum bgp_state st)
{
	static const char *const names[BGP_ST_COUNT] = {
		"Idle", "Connect", "Active", "OpenSent", "OpenConfirm", "Established",
	};

	assert(st < BGP_ST_COUNT);
	return names[st];
}

static const struct bgp_fsm_input no_input;

static void stop_timers(struct bgp_fsm *f)
{
	for (size_t i = 0; i < BGP_TIMER_COUNT; i++)
		f->timer[i] = USEC_NEVER;
}

void bgp_fsm_init(struct bgp_fsm *f, const struct bgp_fsm_params *params, usec_t now)
{
	*f = (struct bgp_fsm){.params = params, .state = BGP_ST_IDLE, .since = now};
	stop_timers(f);
}

/* Returns a random 75 to 100 percent of `t` (RFC 4271 section 10). */
static usec_t jitter(const struct bgp_fsm *f, usec_t t)
{
	return t - t / 4 * random_below(f->params->random, 1024) / 1024;
}

static void set_state(struct bgp_fsm *f, enum bgp_state st, usec_t now)
{
	if (f->state != st)
		f->since = now;
	f->state = st;
}

/* Returns the reconnect backoff: BGP_RETRY_FIRST, then 1, 2, 4, ... s up to the maximum. */
static usec_t idle_hold_time(const struct bgp_fsm *f)
{
	usec_t t = BGP_RETRY_FIRST;

	if (f->failures > 0) {
		unsigned shift = MIN(f->failures - 1, 16);

		t = USEC_PER_SEC << shift;
	}
	if (t > f->params->connect_max)
		t = f->params->connect_max;
	return jitter(f, t);
}

void bgp_fsm_arm_idle(struct bgp_fsm *f, usec_t now)
{
	assert(f->state == BGP_ST_IDLE);
	f->timer[BGP_TIMER_IDLE_HOLD] = now + idle_hold_time(f);
}

void bgp_fsm_retry_now(struct bgp_fsm *f, usec_t now)
{
	assert(f->state == BGP_ST_IDLE && f->failures > 0);
	f->failures--;
	f->timer[BGP_TIMER_IDLE_HOLD] = now;
}

static void arm_hold(struct bgp_fsm *f, usec_t now)
{
	f->timer[BGP_TIMER_HOLD] = f->hold_s ? now + f->hold_s * USEC_PER_SEC : USEC_NEVER;
}

static void arm_keepalive(struct bgp_fsm *f, usec_t now)
{
	f->timer[BGP_TIMER_KEEPALIVE] =
		f->keepalive_s ? now + jitter(f, f->keepalive_s * USEC_PER_SEC) : USEC_NEVER;
}

/* Enters Idle and schedules a retry. */
static unsigned fail(struct bgp_fsm *f, usec_t now)
{
	unsigned acts = f->state == BGP_ST_ESTABLISHED ? BGP_ACT_DOWN : 0;

	/* Attempts that failed before this session say nothing about the next one; flaps do. */
	if (acts && now - f->since >= BGP_STABLE)
		f->flaps = 0;
	if (acts)
		f->failures = f->flaps++;
	stop_timers(f);
	set_state(f, BGP_ST_IDLE, now);
	bgp_fsm_arm_idle(f, now);
	f->failures++;
	return acts | BGP_ACT_DROP;
}

/* Enters Idle without scheduling a retry. */
static unsigned stop(struct bgp_fsm *f, usec_t now)
{
	unsigned acts = f->state == BGP_ST_ESTABLISHED ? BGP_ACT_DOWN : 0;

	stop_timers(f);
	f->failures = f->flaps = 0;
	set_state(f, BGP_ST_IDLE, now);
	return acts | BGP_ACT_DROP;
}

static unsigned notify(struct bgp_fsm *f, const struct bgp_error *e, unsigned acts)
{
	assert(e);
	f->notify = *e;
	return acts | BGP_ACT_NOTIFY;
}

static unsigned notify_code(struct bgp_fsm *f, uint8_t code, uint8_t subcode, const char *detail,
			    unsigned acts)
{
	bgp_error_set(&f->notify, code, subcode, NULL, 0, "%s", detail);
	return acts | BGP_ACT_NOTIFY;
}

static unsigned connect_start(struct bgp_fsm *f, usec_t now)
{
	stop_timers(f);
	f->timer[BGP_TIMER_CONNECT_RETRY] = now + BGP_CONNECT_TIMEOUT;
	set_state(f, BGP_ST_CONNECT, now);
	return BGP_ACT_CONNECT;
}

static unsigned tcp_up(struct bgp_fsm *f, usec_t now)
{
	stop_timers(f);
	f->timer[BGP_TIMER_HOLD] = now + BGP_OPEN_TIMEOUT;
	set_state(f, BGP_ST_OPENSENT, now);
	return BGP_ACT_OPEN;
}

static unsigned step_idle(struct bgp_fsm *f, enum bgp_fsm_event ev, usec_t now)
{
	switch (ev) {
	case BGP_EV_START:
	case BGP_EV_IDLE_HOLD_EXPIRES:
		return connect_start(f, now);
	case BGP_EV_START_PASSIVE:
		stop_timers(f);
		set_state(f, BGP_ST_ACTIVE, now);
		return 0;
	case BGP_EV_STOP:
	case BGP_EV_AUTO_STOP:
		stop_timers(f); /* Cancels a pending automatic start. */
		return 0;
	default:
		return 0;
	}
}

/* Handles Connect and Active, which differ only in whether a connection attempt is pending. */
static unsigned step_connect(struct bgp_fsm *f, enum bgp_fsm_event ev, usec_t now)
{
	switch (ev) {
	case BGP_EV_START:
	case BGP_EV_START_PASSIVE:
		return 0;
	case BGP_EV_STOP:
		return stop(f, now);
	case BGP_EV_CONNECT_RETRY_EXPIRES:
		if (f->state == BGP_ST_ACTIVE)
			return connect_start(f, now);
		return BGP_ACT_DROP | connect_start(f, now);
	case BGP_EV_TCP_UP:
		return tcp_up(f, now);
	default:
		return fail(f, now);
	}
}

/* Handles the events common to OpenSent, OpenConfirm and Established. */
static unsigned step_connected(struct bgp_fsm *f, enum bgp_fsm_event ev,
			       const struct bgp_fsm_input *in, usec_t now)
{
	static const struct {
		uint8_t subcode;
		const char *detail;
	} fsm_errors[BGP_ST_COUNT] = {
		[BGP_ST_OPENSENT] = {1, "unexpected message in OpenSent"},
		[BGP_ST_OPENCONFIRM] = {2, "unexpected message in OpenConfirm"},
		[BGP_ST_ESTABLISHED] = {3, "unexpected message in Established"},
	};

	switch (ev) {
	case BGP_EV_START:
	case BGP_EV_START_PASSIVE:
	case BGP_EV_TCP_UP: /* A second connection gets its own FSM. */
		return 0;
	case BGP_EV_STOP:
		return notify(f, in->error, stop(f, now));
	case BGP_EV_AUTO_STOP:
	case BGP_EV_HEADER_ERR:
	case BGP_EV_OPEN_ERR:
		return notify(f, in->error, fail(f, now));
	case BGP_EV_HOLD_EXPIRES:
		return notify_code(f, BGP_ERR_HOLD, 0, "hold timer expired", fail(f, now));
	case BGP_EV_COLLISION_DUMP:
		return notify_code(f, BGP_ERR_CEASE, BGP_CEASE_COLLISION, "connection collision",
				   fail(f, now));
	case BGP_EV_TCP_FAILS:
	case BGP_EV_NOTIF_VERSION:
	case BGP_EV_NOTIF:
		return fail(f, now);
	default: {
		enum bgp_state st = f->state;

		return notify_code(f, BGP_ERR_FSM, fsm_errors[st].subcode, fsm_errors[st].detail,
				   fail(f, now));
	}
	}
}

static unsigned step_opensent(struct bgp_fsm *f, enum bgp_fsm_event ev,
			      const struct bgp_fsm_input *in, usec_t now)
{
	switch (ev) {
	case BGP_EV_OPEN:
		stop_timers(f);
		f->hold_s = in->hold_s;
		f->keepalive_s = f->params->keepalive_s;
		/* Cap the keepalive interval at a third of the negotiated hold time. */
		if (f->hold_s == 0)
			f->keepalive_s = 0;
		else if (f->keepalive_s == 0 || f->keepalive_s > f->hold_s / 3)
			f->keepalive_s = f->hold_s / 3;
		arm_hold(f, now);
		arm_keepalive(f, now);
		set_state(f, BGP_ST_OPENCONFIRM, now);
		return BGP_ACT_KEEPALIVE;
	default:
		return step_connected(f, ev, in, now);
	}
}

static unsigned step_openconfirm(struct bgp_fsm *f, enum bgp_fsm_event ev,
				 const struct bgp_fsm_input *in, usec_t now)
{
	switch (ev) {
	case BGP_EV_KEEPALIVE_EXPIRES:
		arm_keepalive(f, now);
		return BGP_ACT_KEEPALIVE;
	case BGP_EV_KEEPALIVE:
		arm_hold(f, now);
		set_state(f, BGP_ST_ESTABLISHED, now);
		return BGP_ACT_UP;
	default:
		return step_connected(f, ev, in, now);
	}
}

static unsigned step_established(struct bgp_fsm *f, enum bgp_fsm_event ev,
				 const struct bgp_fsm_input *in, usec_t now)
{
	switch (ev) {
	case BGP_EV_KEEPALIVE_EXPIRES:
		arm_keepalive(f, now);
		return BGP_ACT_KEEPALIVE;
	case BGP_EV_KEEPALIVE:
	case BGP_EV_UPDATE:
	case BGP_EV_REFRESH:
		arm_hold(f, now);
		return 0;
	case BGP_EV_UPDATE_ERR:
		return notify(f, in->error, fail(f, now));
	default:
		return step_connected(f, ev, in, now);
	}
}

unsigned bgp_fsm_step(struct bgp_fsm *f, enum bgp_fsm_event ev, const struct bgp_fsm_input *in,
		      usec_t now)
{
	assert(ev < BGP_EV_COUNT);
	if (!in)
		in = &no_input;
	switch (f->state) {
	case BGP_ST_IDLE:
		return step_idle(f, ev, now);
	case BGP_ST_CONNECT:
	case BGP_ST_ACTIVE:
		return step_connect(f, ev, now);
	case BGP_ST_OPENSENT:
		return step_opensent(f, ev, in, now);
	case BGP_ST_OPENCONFIRM:
		return step_openconfirm(f, ev, in, now);
	case BGP_ST_ESTABLISHED:
		return step_established(f, ev, in, now);
	default:
		assert(0 && "unknown state");
		return 0;
	}
}

usec_t bgp_fsm_deadline(const struct bgp_fsm *f)
{
	usec_t t = USEC_NEVER;

	for (size_t i = 0; i < BGP_TIMER_COUNT; i++)
		if (f->timer[i] < t)
			t = f->timer[i];
	return t;
}

bool bgp_fsm_due(const struct bgp_fsm *f, usec_t now, enum bgp_fsm_event *ev)
{
	static const enum bgp_fsm_event events[BGP_TIMER_COUNT] = {
		[BGP_TIMER_CONNECT_RETRY] = BGP_EV_CONNECT_RETRY_EXPIRES,
		[BGP_TIMER_HOLD] = BGP_EV_HOLD_EXPIRES,
		[BGP_TIMER_KEEPALIVE] = BGP_EV_KEEPALIVE_EXPIRES,
		[BGP_TIMER_IDLE_HOLD] = BGP_EV_IDLE_HOLD_EXPIRES,
	};

	for (size_t i = 0; i < BGP_TIMER_COUNT; i++)
		if (f->timer[i] <= now) {
			*ev = events[i];
			return true;
		}
	return false;
}
