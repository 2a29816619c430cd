/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Plans the upgrade of a CRD. The upgrade replaces spec.names and spec.versions, and preserves
 * unknown fields and values, conversion settings, stored versions and metadata added by other
 * tools. No I/O.
 */
#include "operator/install/crd_plan.h"

#include <json-c/json.h>
#include <stdlib.h>
#include <string.h>

#include "metallb/json.h"
#include "metallb/keys.h"
#include "metallb/xalloc.h"

static struct json_object *copy_of(struct json_object *o)
{
	struct json_object *copy = NULL;

	if (o && json_object_deep_copy(o, &copy, NULL) < 0)
		abort();
	return copy;
}

static struct json_object *versions_of(struct json_object *crd)
{
	return json_at(crd, "spec", "versions");
}

static struct json_object *schema_of(struct json_object *version)
{
	return json_at(version, "schema", "openAPIV3Schema");
}

static bool contains(struct json_object *list, struct json_object *value)
{
	for (size_t i = 0; i < json_length(list); i++)
		if (json_object_equal(json_object_array_get_idx(list, i), value))
			return true;
	return false;
}

/* Adds the enum values of schema `from` that schema `to` lacks. Returns whether there were any. */
static bool widen_enum(struct json_object *to, struct json_object *from)
{
	struct json_object *known = kube_json_get(to, "enum"), *other = kube_json_get(from, "enum");
	size_t before = json_length(known);

	for (size_t i = 0; before > 0 && i < json_length(other); i++) {
		struct json_object *value = json_object_array_get_idx(other, i);

		if (!contains(known, value))
			json_append(known, "%p", json_object_get(value));
	}
	return json_length(known) > before;
}

/* Copies the bound `name` from schema `from` if that is wider. `sign` is -1 for a lower bound. */
static bool widen_bound(struct json_object *to, struct json_object *from, const char *name,
			double sign)
{
	struct json_object *own = kube_json_get(to, name), *other = kube_json_get(from, name);

	if (!own || !other ||
	    sign * json_object_get_double(other) <= sign * json_object_get_double(own))
		return false;
	json_set(to, "{%s:%p}", name, json_object_get(other));
	return true;
}

/*
 * Adds to schema `to` the fields, enum values and parts of ranges that only schema `from` has.
 * Returns whether there were any.
 */
static bool widen(struct json_object *to, struct json_object *from)
{
	static const char *const elements[] = {"items", "additionalProperties"};
	struct json_object *fields = kube_json_get(from, "properties");
	bool added = false;

	if (!json_object_is_type(to, json_type_object) ||
	    strcmp(kube_json_str(to, "type"), kube_json_str(from, "type")) != 0)
		return false;
	added |= widen_enum(to, from);
	added |= widen_bound(to, from, "minimum", -1);
	added |= widen_bound(to, from, "maximum", 1);
	for (size_t i = 0; i < ARRAY_SIZE(elements); i++)
		added |= widen(kube_json_get(to, elements[i]), kube_json_get(from, elements[i]));
	if (!json_object_is_type(fields, json_type_object))
		return added;
	json_object_object_foreach(fields, name, field)
	{
		struct json_object *known = json_at(to, "properties", name);

		if (!known)
			json_set(json_child(to, "properties", "{}"), "{%s:%p}", name,
				 copy_of(field));
		added |= !known || widen(known, field);
	}
	return added;
}

/* Reports whether `crd` has a version, a field or a value that `other` lacks. */
static bool has_more(struct json_object *crd, struct json_object *other)
{
	_cleanup_(json_putp) struct json_object *scratch = copy_of(versions_of(other));

	for (size_t i = 0; i < json_length(versions_of(crd)); i++) {
		struct json_object *v = json_object_array_get_idx(versions_of(crd), i);
		struct json_object *same = json_find(scratch, "name", kube_json_str(v, "name"));

		if (!same || widen(schema_of(same), schema_of(v)))
			return true;
	}
	return false;
}

static bool is_stored(struct json_object *live, const char *version)
{
	struct json_object *stored = json_at(live, "status", "storedVersions");

	for (size_t i = 0; i < json_length(stored); i++)
		if (strcmp(json_object_get_string(json_object_array_get_idx(stored, i)), version) ==
		    0)
			return true;
	return false;
}

/*
 * Returns the desired versions, plus the fields, values and stored versions that only `live` has.
 */
static struct json_object *merge_versions(struct json_object *live,
					  struct json_object *desired_json)
{
	struct json_object *out = copy_of(versions_of(desired_json));

	for (size_t i = 0; i < json_length(versions_of(live)); i++) {
		struct json_object *old = json_object_array_get_idx(versions_of(live), i);
		const char *name = kube_json_str(old, "name");
		struct json_object *same = json_find(out, "name", name);

		if (same)
			widen(schema_of(same), schema_of(old));
		else if (is_stored(live, name))
			json_set(json_append(out, "%p", copy_of(old)), "{'storage':false}");
	}
	return out;
}

enum crd_action crd_plan(struct json_object *live, struct json_object *desired_json,
			 struct json_object **update)
{
	_cleanup_(json_putp) struct json_object *o = NULL;
	struct json_object *names = json_at(desired_json, "spec", "names");
	struct json_object *spec;

	if (has_more(live, desired_json) && !has_more(desired_json, live))
		return CRD_NEWER;
	o = copy_of(live);
	spec = json_child(o, "spec", "{}");
	json_set(spec, "{'names':%p, 'versions':%p}", copy_of(names),
		 merge_versions(live, desired_json));
	json_object_object_del(spec, "preserveUnknownFields"); /* absent means false */
	if (json_object_equal(o, live))
		return CRD_CURRENT;
	json_object_object_del(json_child(o, "metadata", "{}"), "managedFields");
	*update = json_object_get(o);
	return CRD_WRITE;
}

static void disown_field(struct json_object *patch, struct json_object *managers, size_t i,
			 const char *field)
{
	struct json_object *entry = json_item(managers, i);

	if (!json_is(entry, "manager", OPERATOR_MANAGER) ||
	    !kube_json_get(json_at(entry, "fieldsV1", "f:spec"), field))
		return;
	_cleanup_free_ char *manager = xasprintf("/metadata/managedFields/%zu/manager", i);
	_cleanup_free_ char *path =
		xasprintf("/metadata/managedFields/%zu/fieldsV1/f:spec/%s", i, field);

	json_append(patch, "{'op':'test', 'path':%s, 'value':%s}", manager, OPERATOR_MANAGER);
	json_append(patch, "{'op':'remove', 'path':%s}", path);
}

struct json_object *crd_plan_disown(const char *text)
{
	_cleanup_(json_putp) struct json_object *crd = kube_json_parse_full(text);
	_cleanup_(json_putp) struct json_object *patch = json_new("[]");
	struct json_object *managers = json_at(crd, "metadata", "managedFields");

	for (size_t i = 0; i < json_length(managers); i++) {
		disown_field(patch, managers, i, "f:names");
		disown_field(patch, managers, i, "f:versions");
	}
	return json_length(patch) > 0 ? json_object_get(patch) : NULL;
}
