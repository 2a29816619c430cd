/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reconciles one FRRConfiguration: determines the next API request from the desired spec, the
 * observed object and the last write. No I/O. Functions take their own references to JSON
 * arguments.
 *
 * The API server may apply defaults and prune unknown fields. Drift is therefore detected against
 * the spec that the server returned for the last write, not the spec that was sent.
 */
#ifndef METALLB_SPEAKER_FRRK8S_SYNC_H
#define METALLB_SPEAKER_FRRK8S_SYNC_H

#include "metallb/clock.h"
#include "metallb/keys.h"
#include "speaker/frrk8s/rejections.h"

struct json_object;

enum frr_step { FRR_NOTHING, FRR_CREATE, FRR_UPDATE, FRR_DELETE };

/*
 * Zero-initialize the struct and set `ns` and `name`. Nothing is written before
 * frr_sync_set_desired().
 */
struct frr_sync {
	const char *ns, *name;        /* borrowed */
	bool has_desired;             /* The desired state is known. */
	struct json_object *wanted;   /* the spec from frr_sync_set_desired() */
	struct json_object *desired;  /* `wanted` without rejected changes; NULL for no object */
	struct json_object *observed; /* observed object; NULL if it does not exist */
	/* The spec of the last write, as sent and as returned by the API server. */
	struct json_object *sent, *stored;
	struct frr_rejections rejections;
	usec_t retry_at, retry_delay; /* when to send the rejected changes again */
};

/* Releases all JSON references. */
void frr_sync_fini(struct frr_sync *s);
/* Sets the desired spec, or NULL to delete the object. Returns true if the desired spec changed. */
bool frr_sync_set_desired(struct frr_sync *s, struct json_object *spec);
/* Records the observed object, or NULL if it does not exist. */
void frr_sync_set_observed(struct frr_sync *s, struct json_object *object);
/* Returns the API request needed to reach the desired state. */
enum frr_step frr_sync_next(const struct frr_sync *s);
/* Builds the request body for FRR_CREATE or FRR_UPDATE. Release it with json_object_put(). */
struct json_object *frr_sync_body(const struct frr_sync *s, enum frr_step step);
/* Records a successful write: the spec sent and the object returned, both NULL for FRR_DELETE. */
void frr_sync_done(struct frr_sync *s, struct json_object *sent, struct json_object *response);
/* Records that the write of `sent` was rejected. The next writes omit its session changes. */
void frr_sync_rejected(struct frr_sync *s, struct json_object *sent, usec_t now);
/* Reports whether the desired spec has a session that is not written because it was rejected. */
bool frr_sync_has_rejected(const struct frr_sync *s);
/*
 * Includes the rejected changes again if they are due and all other changes are written. Call it
 * before frr_sync_next(). Returns when to call it again at the latest, or USEC_NEVER.
 */
usec_t frr_sync_tick(struct frr_sync *s, usec_t now);
/* Reports whether the object's FRR_WRITER_ANNOTATION is FRR_WRITER. */
bool frr_object_is_ours(struct json_object *object);
/*
 * Reports whether a program named "speaker", such as MetalLB's, has written the object's spec. This
 * distinguishes it from a user's object of the same name. The object must have its managedFields.
 */
bool frr_object_is_from_speaker(struct json_object *object);

#endif
