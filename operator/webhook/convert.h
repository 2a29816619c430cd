/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The conversion webhook for BGPPeer v1beta1 and v1beta2. No I/O.
 */
#ifndef OPERATOR_CONVERT_H
#define OPERATOR_CONVERT_H

#include <stddef.h>

#include "metallb/buf.h"
#include "operator/webhook/admission/review.h"

/* The annotation that preserves v1beta2-only fields, as JSON, on a v1beta1 object. */
#define CONVERT_ANNOTATION "metallb.io/v1beta2-fields"

/*
 * A ConversionReview in progress. It can contain every BGPPeer in the cluster, so objects are
 * parsed and converted in batches of a few milliseconds each.
 */
struct conversion {
	struct review review;          /* without the objects */
	const char *body;              /* borrowed */
	size_t at, end;                /* byte range of the remaining objects in `body` */
	struct json_object *converted; /* an array of json_verbatim() values */
};

/*
 * Parses the request envelope. Returns 0, or an HTTP error status with the message in `out`. Call
 * conversion_fini() in either case.
 */
int conversion_init(struct conversion *c, const char *body, size_t len, struct buf *out);
/* Converts one batch. Returns 0 if objects remain, or the HTTP status of the response in `out`. */
int conversion_step(struct conversion *c, struct buf *out);
void conversion_fini(struct conversion *c);

#endif
