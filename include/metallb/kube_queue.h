/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A deduplicating work queue with per-key exponential backoff. A key is not popped again while it
 * is being processed. No I/O; the caller supplies the time and the random source.
 *
 *	while (kube_queue_pop(q, now, &key)) {
 *		... process the key, possibly asynchronously, then: ...
 *		kube_queue_forget(q, key) or kube_queue_retry(q, key, now);
 *		kube_queue_done(q, key);
 *	}
 *	arm a timer for kube_queue_deadline(q)
 */
#ifndef METALLB_KUBE_QUEUE_H
#define METALLB_KUBE_QUEUE_H

#include <stddef.h>

#include "metallb/clock.h"

struct kube_queue;

#define KUBE_QUEUE_BASE (5 * USEC_PER_MSEC) /* initial backoff */
#define KUBE_QUEUE_MAX  (60 * USEC_PER_SEC)

/*
 * Creates a queue. `base` and `max` are the initial and maximum retry backoff; 0 selects the
 * default. `random` must outlive the queue; NULL disables jitter.
 */
struct kube_queue *kube_queue_new(usec_t base, usec_t max, const struct random_source *random);
struct kube_queue *kube_queue_free(struct kube_queue *q);
/* Enqueues a copy of the key. A key that is being processed is requeued when it is done. */
void kube_queue_add(struct kube_queue *q, const char *key);
/* Enqueues the key for time `due`, unless it is already due earlier. */
void kube_queue_add_after(struct kube_queue *q, const char *key, usec_t due);
/* Makes all delayed keys due immediately. */
void kube_queue_expedite(struct kube_queue *q);
/* Requeues a failed key with exponential backoff. Returns the delay. */
usec_t kube_queue_retry(struct kube_queue *q, const char *key, usec_t now);
/* Resets the key's backoff. */
void kube_queue_forget(struct kube_queue *q, const char *key);
/*
 * Pops the next due key, or returns false. *key is valid until it is passed to kube_queue_done().
 */
bool kube_queue_pop(struct kube_queue *q, usec_t now, const char **key);
/* Ends the processing of a popped key, and requeues the key if it was added again meanwhile. */
void kube_queue_done(struct kube_queue *q, const char *key);
/* Returns when the next key is due: 0 for now, USEC_NEVER if the queue is empty. */
usec_t kube_queue_deadline(const struct kube_queue *q);
/* Returns the number of keys that are being processed. */
size_t kube_queue_active(const struct kube_queue *q);
/* Returns the number of kube_queue_retry() calls for the key since its backoff was last reset. */
unsigned kube_queue_failures(const struct kube_queue *q, const char *key);

#endif
