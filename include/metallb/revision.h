/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The metadata that the Helm chart puts on the configuration resources in its values. No I/O.
 *
 * A revision is one set of values. Revisions do not affect the configuration: the operator and the
 * speakers apply whichever objects are stored. Only admission and the plugin read this metadata.
 */
#ifndef METALLB_REVISION_H
#define METALLB_REVISION_H

#include "metallb/api.h"

/* A hash of all resources in the values. */
#define LABEL_REVISION "metallb.io/revision"
/* The number of those resources. */
#define ANNOTATION_REVISION_COUNT "metallb.io/revision-count"
/*
 * The address ranges of their pools, each as POOL=RANGE, separated by spaces. If that exceeds
 * 2 KiB, only the ranges beside those of this pool, or of the pools that this advertisement names.
 */
#define ANNOTATION_REVISION_POOLS "metallb.io/revision-pools"
/* The object's name in the values. It differs from the name of a copy. */
#define ANNOTATION_RENDERED_AS "metallb.io/rendered-as"

/* Returns the object's revision (borrowed), or "" if the chart did not render the object. */
const char *revision_of(const struct api_object *o);

#endif
