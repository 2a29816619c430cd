/*
 * Periodically returns free heap memory to the kernel, which matters after bursts such as the
 * initial lists. By itself, malloc trims only the top of the heap.
 */
#ifndef METALLB_TRIM_H
#define METALLB_TRIM_H

#include <ev.h>
#include <malloc.h>

#define TRIM_INTERVAL 10. /* seconds; a trim takes less than 1 ms */

/* Timer callback that returns free heap memory to the kernel. */
static inline void trim_on_timer(struct ev_loop *loop, ev_timer *w, int revents)
{
	(void)loop;
	(void)w;
	(void)revents;
	malloc_trim(0);
}

static inline void trim_start(struct ev_loop *loop, ev_timer *w)
{
	/*
	 * Disable fastbins so that chunks coalesce on free. Otherwise every large allocation
	 * consolidates them, and OpenSSL makes one per TLS record.
	 */
	mallopt(M_MXFAST, 0);
	ev_timer_init(w, trim_on_timer, TRIM_INTERVAL, TRIM_INTERVAL);
	ev_timer_start(loop, w);
}

#endif
