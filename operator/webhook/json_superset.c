/* SPDX-License-Identifier: Apache-2.0 */
/*
 * See json_superset.h. The API server treats lists of named entries (containers, env, volumes,
 * webhooks) as maps. All other lists are compared as atomic lists. No I/O.
 */
#include "operator/webhook/json_superset.h"

#include "metallb/json.h"

static bool is_named(struct json_object *list)
{
	json_object *first = json_length(list) > 0 ? json_object_array_get_idx(list, 0) : NULL;

	return json_object_is_type(kube_json_get(first, "name"), json_type_string);
}

static struct json_object *find_superset(struct json_object *actual, struct json_object *desired)
{
	for (size_t i = 0; i < json_length(actual); i++) {
		struct json_object *item = json_object_array_get_idx(actual, i);

		if (json_is_superset(item, desired))
			return item;
	}
	return NULL;
}

static bool list_is_superset(struct json_object *actual, struct json_object *desired)
{
	size_t n = json_object_array_length(desired);

	if (!json_object_is_type(actual, json_type_array) || json_length(actual) != n)
		return false;
	for (size_t i = 0; i < n; i++)
		if (!json_is_superset(json_object_array_get_idx(actual, i),
				      json_object_array_get_idx(desired, i)))
			return false;
	return true;
}

static bool named_list_is_superset(struct json_object *actual, struct json_object *desired)
{
	for (size_t i = 0; i < json_object_array_length(desired); i++)
		if (!find_superset(actual, json_object_array_get_idx(desired, i)))
			return false;
	return true;
}

bool json_is_superset(struct json_object *actual, struct json_object *desired)
{
	if (json_object_is_type(desired, json_type_array))
		return is_named(desired) ? named_list_is_superset(actual, desired)
					 : list_is_superset(actual, desired);
	if (!json_object_is_type(desired, json_type_object))
		return json_object_equal(actual, desired);
	json_object_object_foreach(desired, key, value)
	{
		struct json_object *v;

		if (!json_object_is_type(actual, json_type_object) ||
		    !json_object_object_get_ex(actual, key, &v) || !json_is_superset(v, value))
			return false;
	}
	return true;
}

static bool list_has_extra_entries(struct json_object *actual, struct json_object *desired)
{
	if (!is_named(desired))
		return false;
	if (json_length(actual) > json_object_array_length(desired))
		return true;
	json_for_each (desired, w)
		if (json_has_extra_entries(json_find(actual, "name", kube_json_str(w, "name")), w))
			return true;
	return false;
}

static int count_limits(struct json_object *resources)
{
	struct json_object *limits = kube_json_get(resources, "limits");

	return json_object_is_type(limits, json_type_object) ? json_object_object_length(limits)
							     : 0;
}

bool json_has_extra_entries(struct json_object *actual, struct json_object *desired)
{
	if (json_object_is_type(desired, json_type_array))
		return list_has_extra_entries(actual, desired);
	if (!json_object_is_type(desired, json_type_object) ||
	    !json_object_is_type(actual, json_type_object))
		return false;
	if (count_limits(actual) > count_limits(desired))
		return true; /* The API server does not default limits. */
	json_object_object_foreach(desired, key, value)
	{
		if (json_has_extra_entries(kube_json_get(actual, key), value))
			return true;
	}
	return false;
}
