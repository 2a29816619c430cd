/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Adaptive read batching for busy watch streams. A wakeup costs more than processing a chunk, so at
 * high rates sockets are read only once per READ_BATCH_INTERVAL. Batching stops when batches get
 * small, so sequential request-response exchanges are not delayed. No I/O.
 */
#ifndef LIB_KUBE_CLIENT_READ_BATCH_H
#define LIB_KUBE_CLIENT_READ_BATCH_H

#include "metallb/clock.h"

#define READ_BATCH_INTERVAL   (50 * USEC_PER_MSEC)
#define READ_BATCH_START_RATE 120 /* chunks per second to start batching */
#define READ_BATCH_MIN_CHUNKS 4   /* chunks per interval to keep batching */

/* Initialize to zero. */
struct read_batch {
	usec_t since;
	unsigned n;
	bool batching; /* Batching is active. */
};

void read_batch_count(struct read_batch *batch, usec_t now); /* records one received chunk */
/* Ends a batch interval and decides whether to keep batching. */
void read_batch_end_interval(struct read_batch *batch, usec_t now);

#endif
