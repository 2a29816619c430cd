/*
 * Plans the upgrade of a CRD. The upgrade replaces spec.names and spec.versions, and preserves
 * conversion settings, stored versions and metadata added by other tools. No I/O.
 */
#include "operator/install/crd_plan.h"

#include <json-c/json.h>
#include <stdlib.h>
#include <string.h>

#include "metallb/kube.h"
#include "operator/install/render.h"

static size_t length(struct json_object *list)
{
	return json_object_is_type(list, json_type_array) ? json_object_array_length(list) : 0;
}

static struct json_object *find_version(struct json_object *versions, const char *name)
{
	for (size_t i = 0; i < length(versions); i++) {
		struct json_object *v = json_object_array_get_idx(versions, i);

		if (strcmp(kube_json_str(v, "name"), name) == 0)
			return v;
	}
	return NULL;
}

static struct json_object *copy_of(struct json_object *o)
{
	struct json_object *copy = NULL;

	if (o && json_object_deep_copy(o, &copy, NULL) < 0)
		abort();
	return copy;
}

static struct json_object *merge_versions(struct json_object *live,
					  struct json_object *desired_json)
{
	struct json_object *have = kube_json_get(kube_json_get(live, "spec"), "versions");
	struct json_object *stored = kube_json_get(kube_json_get(live, "status"), "storedVersions");
	struct json_object *out =
		copy_of(kube_json_get(kube_json_get(desired_json, "spec"), "versions"));

	for (size_t i = 0; i < length(stored); i++) {
		const char *name = json_object_get_string(json_object_array_get_idx(stored, i));
		struct json_object *old = find_version(have, name);

		if (!old || find_version(out, name))
			continue;
		old = copy_of(old);
		json_object_object_add(old, "storage", json_object_new_boolean(false));
		json_object_array_add(out, old);
	}
	return out;
}

static void copy_member(struct json_object *to, struct json_object *from, const char *name)
{
	struct json_object *value = kube_json_get(from, name);

	if (value)
		json_object_object_add(to, name, json_object_get(value));
}

static long version_of(struct json_object *crd)
{
	return strtol(render_annotation(crd, CRD_SCHEMA_VERSION), NULL, 10);
}

enum crd_action crd_plan(struct json_object *live, struct json_object *desired_json,
			 struct json_object **update)
{
	long have = version_of(live), desired = version_of(desired_json);
	struct json_object *o, *spec, *meta, *annotations;

	if (have >= desired)
		return have > desired ? CRD_NEWER : CRD_CURRENT;
	o = copy_of(live);
	spec = kube_json_get(o, "spec");
	meta = kube_json_get(o, "metadata");
	copy_member(spec, kube_json_get(desired_json, "spec"), "names");
	json_object_object_add(spec, "versions", merge_versions(live, desired_json));
	json_object_object_add(spec, "preserveUnknownFields", json_object_new_boolean(false));
	json_object_object_del(meta, "managedFields");
	annotations = kube_json_get(meta, "annotations");
	if (!annotations) {
		annotations = json_object_new_object();
		json_object_object_add(meta, "annotations", annotations);
	}
	json_object_object_add(
		annotations, CRD_SCHEMA_VERSION,
		json_object_new_string(render_annotation(desired_json, CRD_SCHEMA_VERSION)));
	*update = o;
	return CRD_WRITE;
}
