/*
 * Computes the link bandwidth to advertise for each prefix (linkBandwidth in a BGPAdvertisement).
 * The value is proportional to the number of pods, and changes are rate-limited so that a rollout
 * does not cause an UPDATE per pod. No I/O.
 */
#ifndef SPEAKER_PLAN_WEIGHTS_H
#define SPEAKER_PLAN_WEIGHTS_H

#include "metallb/announce.h"
#include "metallb/clock.h"

struct weights;

struct weights *weights_new(void);
struct weights *weights_free(struct weights *w); /* Accepts and returns NULL. */

/* Starts a pass, in which weights_get() must be called for every path of every peer. */
void weights_begin(struct weights *w);
/* Returns the bandwidth in bytes per second, or 0 to advertise none. */
uint32_t weights_get(struct weights *w, const char *peer, const struct announce_path *path,
		     usec_t now);
/* Ends the pass and removes the paths that it did not use. */
void weights_end(struct weights *w);
/* Returns when a delayed change requires another pass, or USEC_NEVER. */
usec_t weights_deadline(const struct weights *w);

#endif
