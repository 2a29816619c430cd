/*
 * Builds JSON from templates. No I/O.
 *
 *	json_object *peer = json_new("{'name':%s, 'asn':%u, 'vrf'?:%s}", name, asn, vrf);
 *
 *	json_set(peer, "{'up':%p}", json_boolean(up));
 *	json_append(json_child(peer, "nodes", "[]"), "{'name':%s}", node);
 *	json_write(&body, "{'status':{'peers':[%p]}}", peer);
 *
 * A template is a string literal with one complete JSON value. Strings are written in single
 * quotes, without escapes. The compiler checks the arguments of these placeholders:
 *
 *	%s          a string, or null for NULL; also valid as a key
 *	%d, %u      an integer; as in printf, %zu is a size_t, %jd an int64_t and %ju a uint64_t
 *	%f          a finite double
 *	%p          a json_object, or null for NULL. The result takes over the caller's reference.
 *
 * A member whose key is followed by `?` is omitted if its value is null or "". Arguments are never
 * parsed, so they can hold untrusted text. A malformed template fails an assertion.
 *
 * `hack/lint json` checks the syntax of every template, and that JSON is built in no other way. The
 * logger and the YAML and protobuf decoders are exempt.
 */
#ifndef METALLB_JSON_H
#define METALLB_JSON_H

#include <json-c/json.h>
#include <stdbool.h>

#include "metallb/buf.h"
#include "metallb/strs.h"

#define JSON_TEMPLATE(n) __attribute__((format(printf, n, n + 1)))

/* Returns a new value, which the caller releases with json_object_put(). null is NULL. */
json_object *json_new(const char *fmt, ...) JSON_TEMPLATE(1);
/* Adds the members of an object template to `object`, replacing members with the same keys. */
void json_set(json_object *object, const char *fmt, ...) JSON_TEMPLATE(2);
/* Appends a value to `array`. Returns the value, which the array owns. */
json_object *json_append(json_object *array, const char *fmt, ...) JSON_TEMPLATE(2);
/* Appends a value to `out` as compact text. Invalid UTF-8 becomes U+FFFD. */
void json_write(struct buf *out, const char *fmt, ...) JSON_TEMPLATE(2);
/*
 * Returns the borrowed member `key` of `object`. `empty` is "{}" or "[]", and becomes the member's
 * value if the member is absent or has another type.
 */
json_object *json_child(json_object *object, const char *key, const char *empty);

/* ---- values for %p ---- */

json_object *json_boolean(bool value);
/* Returns an array of the list's nonempty strings. */
json_object *json_strings(const struct strs *list);
/*
 * Returns a string that is wiped from memory when it is released. json_object_deep_copy() fails for
 * such a value.
 */
json_object *json_secret(const char *text);
/* Like json_secret(), for the base64 encoding of `len` bytes. */
json_object *json_base64(const void *data, size_t len);
/*
 * Returns a value that is written as `text`, which must be valid JSON. It saves parsing a value
 * that is only passed on, and cannot be inspected.
 */
json_object *json_verbatim(const char *text);

/* Releases *value. For use with _cleanup_(). */
void json_putp(json_object **value);

#endif
