/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Builds JSON from templates, and reads the JSON of API objects. No I/O.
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
#include <stdint.h>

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

/* ---- parsing ---- */

#define KUBE_JSON_DEPTH_MAX 64 /* the deepest nesting that is accepted from the API server */

/*
 * Parses a response of the API server, including the managedFields that the client omits from its
 * results. Returns a new reference, or NULL if `text` is NULL or malformed.
 */
json_object *kube_json_parse_full(const char *text);

/*
 * ---- reading ----
 *
 * These functions accept NULL and values of any type, because API objects are untrusted. Values
 * that are read remain owned by their container.
 */

/* Returns a member of `o`, or NULL if the member is absent or `o` is not an object. */
json_object *kube_json_get(json_object *o, const char *name);
/* Returns a string member, or "" if it is absent or not a string. */
const char *kube_json_str(json_object *o, const char *name);
/* Like kube_json_str(), for a member of the object's metadata. */
const char *kube_meta_str(json_object *o, const char *name);

/* Returns the length of an array, or 0 for any other value. */
size_t json_length(json_object *array);

/* Returns the number of items in `list`, which is a JSON array or an object with "items". */
size_t json_count(json_object *list);

/* Returns item `i` of the list, or NULL if `i` is out of range. */
json_object *json_item(json_object *list, size_t i);

/* Returns the first list item for which json_is() is true, or NULL. */
json_object *json_find(json_object *list, const char *key, const char *value);

/* Returns the list item whose metadata.name is `name`, or NULL. */
json_object *json_find_named(json_object *list, const char *name);

/* Declares `item` and runs the following statement for each item of the list. */
#define json_for_each(list, item)                                                                  \
	for (size_t item##_i = 0, item##_once = 1; item##_once; item##_once = 0)                   \
		for (json_object *item##_list = (list), *item;                                     \
		     json_next(item##_list, &item##_i, &item);)

/* Stores item *i of the list in *item and increments *i. Returns false at the end of the list. */
bool json_next(json_object *list, size_t *i, json_object **item);

/* Returns the nested member o[outer][inner], or NULL if it is absent. */
json_object *json_at(json_object *o, const char *outer, const char *inner);

/* Returns the string o[outer][inner], or "" if it is absent. */
const char *json_str_at(json_object *o, const char *outer, const char *inner);

/* Returns the integer o[outer][inner], or 0 if it is absent. */
int64_t json_int_at(json_object *o, const char *outer, const char *inner);
/* Returns whether o[key] is the string `value`. An absent member equals "". */
bool json_is(json_object *o, const char *key, const char *value);
/* Returns a boolean member, or false if it is absent. */
bool json_flag(json_object *o, const char *key);
/*
 * Returns the object's status condition `type`, such as "Ready". Returns NULL if the condition is
 * absent or not True.
 */
json_object *json_true_condition(json_object *o, const char *type);

/* Joins a JSON array of strings with ", ". The caller frees the result. */
char *json_join(json_object *list);

#endif
