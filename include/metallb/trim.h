/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Calls malloc_trim() periodically to return freed heap memory to the kernel. Without this call,
 * glibc releases memory only from the end of the heap, so memory usage would stay high after a
 * peak, such as listing all Kubernetes objects at startup.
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

/* Starts the timer `w`, which calls malloc_trim() every TRIM_INTERVAL seconds. */
static inline void trim_start(struct ev_loop *loop, ev_timer *w)
{
	/*
	 * Disable glibc's fastbins (lists of small freed chunks), so that free() merges adjacent
	 * chunks immediately. Otherwise, every large allocation must merge the chunks first, and
	 * OpenSSL makes a large allocation for each TLS record.
	 */
	mallopt(M_MXFAST, 0);
	ev_timer_init(w, trim_on_timer, TRIM_INTERVAL, TRIM_INTERVAL);
	ev_timer_start(loop, w);
}

#endif
