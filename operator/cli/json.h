/*
 * Shorthands for reading JSON. The functions accept NULL and values of any type,
 * because API objects are untrusted. Values that are read remain owned by their
 * container.
 */
#ifndef CLI_JSON_H
#define CLI_JSON_H

#include "metallb/api.h"
#include "metallb/json.h"
#include "metallb/kube.h"

/* Returns the number of items in `list`, which is a JSON array or an object with "items". */
size_t json_count(json_object *list);

/* Returns item `i` of the list, or NULL if `i` is out of range. */
json_object *json_item(json_object *list, size_t i);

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
