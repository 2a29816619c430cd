/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Isolates the session changes that frr-k8s rejects, such as a neighbor that conflicts with another
 * FRRConfiguration, so that routes and other sessions can still change. No I/O.
 *
 * frr-k8s accepts or rejects a whole object. All session changes of a rejected write therefore
 * count as rejected. All `spec` arguments are FRRConfiguration specs, are borrowed and may be NULL.
 */
#ifndef METALLB_SPEAKER_FRRK8S_REJECTIONS_H
#define METALLB_SPEAKER_FRRK8S_REJECTIONS_H

#include "metallb/table.h"

struct json_object;

/* Zero-initialize the struct. */
struct frr_rejections {
	struct table sessions; /* set of the settings of the new and edited neighbors */
	struct table removals; /* set of the neighbors that were removed in the same write */
};

/* Frees the records, and leaves `r` empty. */
void frr_rejections_clear(struct frr_rejections *r);
/*
 * Records the changes of a rejected write. `accepted` is the last successful write, as it was sent,
 * and `stored` is the spec in the cluster.
 */
void frr_rejections_add(struct frr_rejections *r, struct json_object *rejected,
			struct json_object *accepted, struct json_object *stored);
/* Reports whether `spec` has a rejected session. */
bool frr_rejections_match(const struct frr_rejections *r, struct json_object *spec);
/*
 * Returns `wanted` without the rejected changes, or NULL if no neighbor remains: an edited neighbor
 * keeps its settings from `stored`, and a new one is omitted. Release it with json_object_put().
 */
struct json_object *frr_rejections_omit(const struct frr_rejections *r, struct json_object *wanted,
					struct json_object *stored);

#endif
