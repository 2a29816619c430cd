/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Parses the untrusted body of an AdmissionReview request, and writes the envelope of the response.
 * No I/O.
 */
#ifndef OPERATOR_REVIEW_H
#define OPERATOR_REVIEW_H

#include <json-c/json.h>
#include <stddef.h>

#include "metallb/buf.h"
#include "metallb/err.h"
#include "metallb/json.h"

#define REVIEW_DEPTH_MAX 64  /* maximum JSON nesting; Kubernetes objects stay below 32 */
#define REVIEW_UID_MAX   256 /* maximum length of request.uid in bytes */

/* The highest review_cost() accepted. tests/bench/admit_bench.c measures the worst cases. */
#define REVIEW_COST_MAX ((size_t)8 << 20)
/*
 * Estimates the cost of processing a request body without parsing it: the length in bytes, plus a
 * penalty for each JSON object, array, element and string.
 */
size_t review_cost(const char *body, size_t len);

/*
 * Locates the value of request.<name> at byte offsets [*start, *end). Scans only brackets and
 * strings, without parsing the JSON. Returns false if the member is absent.
 */
bool review_find(const char *body, size_t len, const char *name, size_t *start, size_t *end);

struct review {
	struct json_object *root;
	struct json_object *request; /* borrowed from root */
	const char *api_version, *uid;
};

/*
 * Parses a v1 or v1beta1 AdmissionReview, which must have a request.uid. Returns false and sets
 * `err` if the body is invalid. Release `r` with review_fini().
 */
bool review_decode(struct review *r, const char *body, size_t len, struct err *err);
void review_fini(struct review *r);
/* Appends the reply to the review. Takes over the reference to `response`. */
void review_format(const struct review *r, struct json_object *response, struct buf *out);

/* Returns a borrowed member, or NULL if it is absent or has another type. */
struct json_object *review_get(struct json_object *o, const char *name, enum json_type type);

#endif
