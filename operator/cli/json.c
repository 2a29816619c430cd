#include "operator/cli/json.h"

#include <string.h>

#include "metallb/buf.h"

size_t json_count(json_object *list)
{
	if (json_object_is_type(list, json_type_object))
		list = kube_json_get(list, "items");
	return json_object_is_type(list, json_type_array) ? json_object_array_length(list) : 0;
}

json_object *json_item(json_object *list, size_t i)
{
	if (json_object_is_type(list, json_type_object))
		list = kube_json_get(list, "items");
	return json_object_is_type(list, json_type_array) ? json_object_array_get_idx(list, i)
							  : NULL;
}

bool json_next(json_object *list, size_t *i, json_object **item)
{
	*item = json_item(list, (*i)++);
	return *item || *i <= json_count(list); /* an item may be null */
}

json_object *json_at(json_object *o, const char *outer, const char *inner)
{
	return kube_json_get(kube_json_get(o, outer), inner);
}

const char *json_str_at(json_object *o, const char *outer, const char *inner)
{
	return kube_json_str(kube_json_get(o, outer), inner);
}

int64_t json_int_at(json_object *o, const char *outer, const char *inner)
{
	return json_object_get_int64(kube_json_get(kube_json_get(o, outer), inner));
}

json_object *json_find_named(json_object *list, const char *name)
{
	for (size_t i = 0; i < json_count(list); i++)
		if (strcmp(kube_meta_str(json_item(list, i), "name"), name) == 0)
			return json_item(list, i);
	return NULL;
}

bool json_is(json_object *o, const char *key, const char *value)
{
	return strcmp(kube_json_str(o, key), value) == 0;
}

bool json_flag(json_object *o, const char *key)
{
	return json_object_get_boolean(kube_json_get(o, key));
}

json_object *json_true_condition(json_object *o, const char *type)
{
	json_for_each (json_at(o, "status", "conditions"), condition)
		if (json_is(condition, "type", type))
			return json_is(condition, "status", "True") ? condition : NULL;
	return NULL;
}

char *json_join(json_object *list)
{
	struct buf b = {0};

	for (size_t i = 0; i < json_count(list); i++)
		buf_printf(&b, "%s%s", i ? ", " : "", json_object_get_string(json_item(list, i)));
	return buf_steal(&b);
}
