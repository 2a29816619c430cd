/*
 * Shorthands for reading and building JSON. The readers accept NULL and values of any type, because
 * API objects and bundles are untrusted. They return borrowed values.
 */
#ifndef CLI_JSON_H
#define CLI_JSON_H

#include <json-c/json.h>

#include "metallb/api.h"
#include "metallb/kube.h"

/* List accessors. `list` is a JSON array or an object with "items". */
size_t json_count(json_object *list);
json_object *json_item(json_object *list, size_t i);               /* NULL past the end */
json_object *json_find_named(json_object *list, const char *name); /* by metadata.name, or NULL */

/* Declares `item` and runs the following statement for each item of the list. */
#define json_for_each(list, item)                                                                  \
	for (size_t item##_i = 0, item##_once = 1; item##_once; item##_once = 0)                   \
		for (json_object *item##_list = (list), *item;                                     \
		     json_next(item##_list, &item##_i, &item);)
bool json_next(json_object *list, size_t *i, json_object **item);

/* Return o.outer.inner, or NULL, "" and 0 if it is absent: json_str_at(o, "status", "phase"). */
json_object *json_at(json_object *o, const char *outer, const char *inner);
const char *json_str_at(json_object *o, const char *outer, const char *inner);
int64_t json_int_at(json_object *o, const char *outer, const char *inner);
/* Returns whether the member is the string `value`. An absent member equals "". */
bool json_is(json_object *o, const char *key, const char *value);
/* Returns a boolean member, or false if it is absent. */
bool json_flag(json_object *o, const char *key);
/* Returns the object's status condition of this type, such as "Ready", if it is True; else NULL. */
json_object *json_true_condition(json_object *o, const char *type);

/* Set a member or append an item. Strings are copied. */
void json_set_str(json_object *o, const char *key, const char *value);
void json_set_int(json_object *o, const char *key, int64_t value);
void json_set_bool(json_object *o, const char *key, bool value);
void json_append_str(json_object *array, const char *value);
/* Returns an array of the nonempty strings, owned by the caller. */
json_object *json_from_strs(const struct strs *s);

#endif
