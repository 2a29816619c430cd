/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An intrusive min-heap of deadlines. The heap does not own its elements. No I/O.
 */
#ifndef METALLB_DEADLINES_H
#define METALLB_DEADLINES_H

#include <stddef.h>

#include "metallb/clock.h"

struct deadline {
	usec_t due;
	size_t pos; /* 1-based heap index; 0 if not scheduled */
};

struct deadlines {
	struct deadline **items;
	size_t n, cap;
};

void deadlines_fini(struct deadlines *heap);
/* Schedules or reschedules `d` for `due`. If `due` is USEC_NEVER, removes `d` from the heap. */
void deadlines_set(struct deadlines *heap, struct deadline *d, usec_t due);
/* Returns the earliest deadline, or NULL. */
struct deadline *deadlines_first(const struct deadlines *heap);

#endif
