/* SPDX-License-Identifier: Apache-2.0 */
/*
 * JSON merge patches, and the part of JSON Patch (RFC 6902) that the operator sends for Services,
 * for models of the API server.
 */
#ifndef TESTS_UNIT_SUPPORT_JSON_PATCH_H
#define TESTS_UNIT_SUPPORT_JSON_PATCH_H

#include <stdlib.h>
#include <string.h>

#include "metallb/json.h"
#include "metallb/xalloc.h"

/* Applies a JSON merge patch (RFC 7386). */
static inline void json_merge_patch(json_object *target, json_object *patch)
{
	json_object_object_foreach(patch, key, value)
	{
		if (!value)
			json_object_object_del(target, key);
		else if (json_object_is_type(value, json_type_object))
			json_merge_patch(json_child(target, key, "{}"), value);
		else
			json_object_object_add(target, key, json_object_get(value));
	}
}

/* Applies a "test" operation, or the "remove" operation for an array element. */
static inline bool json_patch_step(json_object *object, json_object *op)
{
	_cleanup_free_ char *path = xstrdup(kube_json_str(op, "path"));
	char *last = strrchr(path, '/');
	json_object *value;

	if (json_pointer_get(object, path, &value) < 0)
		return false;
	if (json_is(op, "op", "test"))
		return json_object_equal(value, kube_json_get(op, "value"));
	*last = '\0';
	return json_is(op, "op", "remove") && json_pointer_get(object, path, &value) == 0 &&
	       json_object_array_del_idx(value, strtoul(last + 1, NULL, 10), 1) == 0;
}

/* Returns a patched copy of `object`, or NULL if an operation fails. */
static inline json_object *json_patched(json_object *object, json_object *patch)
{
	json_object *copy = NULL;

	json_object_deep_copy(object, &copy, NULL);
	json_for_each (patch, op) {
		if (json_patch_step(copy, op))
			continue;
		json_object_put(copy);
		return NULL;
	}
	return copy;
}

#endif
