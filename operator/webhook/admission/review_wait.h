/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Briefly delays admission requests to compensate for cache lag. No I/O. Times are monotonic.
 *
 * After a write is allowed, the next request from the same source IP waits for a watch event, so
 * that the second of two conflicting objects applied back to back is denied. A request that is
 * denied because of other objects is evaluated again if the cache changes, because another replica
 * may already have admitted their deletion.
 *
 * While a watch is interrupted, as after an API server restart, the cache can miss any number of
 * writes. A request whose result depends on the cache then waits, for a bounded time, until the
 * watch has resumed.
 */
#ifndef OPERATOR_REVIEW_WAIT_H
#define OPERATOR_REVIEW_WAIT_H

#include <stdint.h>

#include "metallb/clock.h"
#include "metallb/ip.h"

/*
 * Maximum wait for an allowed write to reach the cache. The wait is bounded because the API server
 * can still reject a write that this webhook allowed.
 */
#define REVIEW_CACHE_LAG_MAX (500 * USEC_PER_MSEC)
/* Maximum wait for a change that could reverse a denial, and minimum time between evaluations. */
#define REVIEW_DENIAL_DELAY   (250 * USEC_PER_MSEC)
#define REVIEW_RETRY_INTERVAL (50 * USEC_PER_MSEC)
#define REVIEW_WRITES_MAX     8 /* source IPs tracked with pending writes */
/*
 * Maximum wait for interrupted watches. Longer than the Retry-After of a starting API server (5 s)
 * plus a relist, and shorter than the timeout of the CREATE and UPDATE webhooks (10 s).
 */
#define REVIEW_OUTAGE_WAIT_MAX (8 * USEC_PER_SEC)
/* Time allowed for a resumed watch to deliver the missed events, or to end with 410 Gone. */
#define REVIEW_CATCH_UP_TIME (100 * USEC_PER_MSEC)

/* Tracks cache updates and the writes that the cache does not reflect yet. */
struct review_cache_state {
	uint64_t n_changes; /* cache updates so far */
	/* Set by the caller: when the last watch was established, or USEC_NEVER. */
	usec_t watching_since;
	struct review_write {
		struct ip source;
		usec_t expected_until;
	} writes[REVIEW_WRITES_MAX]; /* allowed but not yet observed */
};

/* Handles a cache update and clears all pending writes. */
void review_cache_changed(struct review_cache_state *cs);
/* Adds an allowed write from `source`. Evicts the oldest entry if the table is full. */
void review_cache_expect(struct review_cache_state *cs, const struct ip *source, usec_t now);

/* The wait state of one request. */
struct review_wait {
	usec_t arrived;
	usec_t denied_at, evaluated_at; /* times of the first and last provisional denial, or 0 */
	uint64_t n_changes;             /* review_cache_state.n_changes at the last evaluation */
	bool awaits_watches; /* The last evaluation was discarded by review_wait_stale(). */
};

enum review_next {
	REVIEW_EVALUATE,
	REVIEW_WAIT, /* Wait for a cache update, at most for *delay. */
	REVIEW_DENY, /* Send the earlier denial; the cache has not changed. */
};

/* Returns whether to evaluate, delay or deny the request. Sets *delay only for REVIEW_WAIT. */
enum review_next review_wait_next(const struct review_wait *r, const struct review_cache_state *cs,
				  const struct ip *source, usec_t now, usec_t *delay);
/*
 * Notes that the request conflicts with other objects. Returns true if the denial should be
 * delayed, because a cache update could still resolve the conflict.
 */
bool review_wait_denied(struct review_wait *r, const struct review_cache_state *cs, usec_t now);
/*
 * Notes that the request's result depends on the cache. Returns true if the result must be
 * discarded and the request deferred, because an interrupted watch could still resume in time.
 */
bool review_wait_stale(struct review_wait *r, const struct review_cache_state *cs, usec_t now);

#endif
