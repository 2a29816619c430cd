/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides who may read /metrics. The API server authenticates the bearer token with a TokenReview,
 * then authorizes its user with a SubjectAccessReview. No I/O.
 *
 * Each function returns the HTTP status for the client: 200, 401, 403, or 503 if a review cannot be
 * completed. A function that returns METRICS_AUTH_PENDING has appended the next review to `body`.
 * Send that review, and pass the API server's reply, or NULL on failure, to the next function.
 */
#ifndef SERVE_METRICS_AUTH_H
#define SERVE_METRICS_AUTH_H

#include "lib/serve/authcache.h"
#include "metallb/buf.h"

#define METRICS_AUTH_PENDING     0
#define METRICS_AUTH_REVIEWS_MAX 16 /* tokens under review at once */

struct json_object;

/* Initialize with zeros. */
struct metrics_auth {
	struct authcache cache;
	size_t n_reviews;
};

/* Identifies a token under review. */
struct metrics_review {
	uint8_t hash[AUTHCACHE_HASH];
};

/*
 * Evaluates an Authorization header, which is "" if absent. If the result is pending, fills in
 * `review`, and `body` is a TokenReview that contains the token.
 */
int metrics_auth_begin(struct metrics_auth *a, const char *header, usec_t now,
		       struct metrics_review *review, struct buf *body);
/* Evaluates a TokenReview. If the result is pending, `body` is a SubjectAccessReview. */
int metrics_auth_token_reviewed(struct metrics_auth *a, const struct metrics_review *review,
				struct json_object *reply, usec_t now, struct buf *body);
/* Evaluates a SubjectAccessReview. The result is never pending. */
int metrics_auth_access_reviewed(struct metrics_auth *a, const struct metrics_review *review,
				 struct json_object *reply, usec_t now);

#endif
