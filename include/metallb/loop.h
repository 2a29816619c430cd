/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Arms libev timers from absolute deadlines.
 */
#ifndef METALLB_LOOP_H
#define METALLB_LOOP_H

#include <ev.h>

#include "metallb/clock.h"

/*
 * Arms a one-shot timer for the monotonic time `due`, which may be in the past. If `due` is
 * USEC_NEVER, stops the timer.
 */
static inline void loop_timer_at(struct ev_loop *loop, ev_timer *t, usec_t due)
{
	usec_t now;

	ev_timer_stop(loop, t);
	if (due == USEC_NEVER)
		return;
	now = clock_now();
	ev_now_update(loop); /* libev's cached time may be stale */
	ev_timer_set(t, due > now ? (double)(due - now) / 1e6 : 0., 0.);
	ev_timer_start(loop, t);
}

#endif
