/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Computes the link bandwidth to advertise for each prefix (linkBandwidth in a BGPAdvertisement).
 * The value is proportional to the number of pods, and changes are rate-limited so that a rollout
 * does not cause an UPDATE per pod. No I/O.
 */
#ifndef SPEAKER_PLAN_BGP_WEIGHTS_H
#define SPEAKER_PLAN_BGP_WEIGHTS_H

#include "metallb/announce.h"
#include "metallb/clock.h"

struct weights;

struct weights *weights_new(void);
struct weights *weights_free(struct weights *w); /* Accepts and returns NULL. */

/*
 * Starts recomputing the bandwidths. Call weights_get() for every path of every peer, then
 * weights_end().
 */
void weights_begin(struct weights *w);
/*
 * Returns the link bandwidth to advertise to `peer` for `path`, in bytes per second, or 0 to
 * advertise none.
 */
uint32_t weights_get(struct weights *w, const char *peer, const struct announce_path *path,
		     usec_t now);
/* Discards the state of the paths that were not passed to weights_get() since weights_begin(). */
void weights_end(struct weights *w);
/*
 * Returns when to recompute the bandwidths to apply a rate-limited change, or USEC_NEVER if no
 * change is pending.
 */
usec_t weights_deadline(const struct weights *w);

#endif
