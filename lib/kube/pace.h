/*
 * Adaptive read batching for busy watch streams. A wakeup costs more than processing a chunk, so at
 * high rates sockets are read only once per PACE_WAIT. Batching stops when batches get small, so
 * sequential request-response exchanges are not delayed. No I/O.
 */
#ifndef KUBE_PACE_H
#define KUBE_PACE_H

#include <stdbool.h>

#include "metallb/clock.h"

#define PACE_WAIT  (50 * USEC_PER_MSEC)
#define PACE_MANY  120 /* chunks per second to start batching */
#define PACE_WORTH 4   /* chunks per interval to keep batching */

/* Initialize to zero. */
struct pace {
	usec_t since;
	unsigned n;
	bool gathers; /* Batching is active. */
};

void pace_count(struct pace *p, usec_t now); /* records one received chunk */
/* Ends a batch interval and decides whether to keep batching. */
void pace_round_over(struct pace *p, usec_t now);

#endif
