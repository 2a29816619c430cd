/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Parses JSON from the API server. Private to lib/kube.
 */
#ifndef LIB_KUBE_CLIENT_PARSE_H
#define LIB_KUBE_CLIENT_PARSE_H

#include <stddef.h>

#include "metallb/json.h"

/* State for finding the end of an object or array in chunked input. Initialize to zero. */
struct kube_json_scan {
	size_t depth; /* bracket nesting */
	bool in_string, escaped;
};
/* Returns how many bytes of `text` belong to the value, and sets *ends if they complete it. */
size_t kube_json_scan(struct kube_json_scan *s, const char *text, size_t len, bool *ends);

/*
 * Parses exactly one JSON value and returns a new reference, or NULL. Leaves managedFields empty,
 * because they are unused and make up about half of the data.
 */
struct json_object *kube_json_parse(const char *text, size_t len);
/*
 * Like kube_json_parse(), with the caller's tokener, which reports syntax errors. Trailing data
 * gives NULL without a tokener error. Do not set JSON_TOKENER_STRICT: with that flag, json-c 0.18
 * rejects every non-ASCII character.
 */
struct json_object *kube_json_parse_with(struct json_tokener *t, const char *text, size_t len);

#endif
