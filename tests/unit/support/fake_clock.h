/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Replaces the C library's clocks, so that neither clock_now() nor libev's timers advance unless
 * the test says so. Include this file once per program.
 */
#ifndef TESTS_UNIT_SUPPORT_FAKE_CLOCK_H
#define TESTS_UNIT_SUPPORT_FAKE_CLOCK_H

#include <ev.h>
#include <time.h>

#include "metallb/clock.h"

static usec_t fake_now = 100 * USEC_PER_SEC;

int clock_gettime(clockid_t id, struct timespec *out)
{
	(void)id;
	*out = (struct timespec){fake_now / USEC_PER_SEC, fake_now % USEC_PER_SEC * 1000};
	return 0;
}

/* Advances the clock by `time`, and runs the event loop every 10 ms. */
static inline void run_for(struct ev_loop *loop, usec_t time)
{
	for (usec_t end = fake_now + time; fake_now < end;) {
		fake_now += 10 * USEC_PER_MSEC;
		ev_run(loop, EVRUN_NOWAIT);
	}
}

#endif
