/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Detects and reverts drift between rendered and live objects. No I/O.
 */
#include <string.h>

#include "metallb/json.h"
#include "operator/install/render.h"
#include "operator/webhook/json_superset.h"

const char *render_annotation(struct json_object *o, const char *key)
{
	return kube_json_str(kube_json_get(kube_json_get(o, "metadata"), "annotations"), key);
}

bool render_is_unmanaged(struct json_object *live)
{
	return strcmp(render_annotation(live, RENDER_UNMANAGED), "true") == 0;
}

/*
 * Returns whether `live` contains every field of `desired`. Ignores apiVersion and kind, which the
 * items of a list response can lack.
 */
static bool covers(struct json_object *live, struct json_object *desired)
{
	json_object_object_foreach(desired, key, value)
	{
		if (strcmp(key, "apiVersion") != 0 && strcmp(key, "kind") != 0 &&
		    !json_is_superset(kube_json_get(live, key), value))
			return false;
	}
	return true;
}

enum render_drift render_compare(const struct render_object *desired, struct json_object *live)
{
	struct json_object *have = kube_json_get(live, "spec");

	if (!live || !covers(live, desired->json))
		return DRIFT_FIELDS;
	return json_has_extra_entries(have, kube_json_get(desired->json, "spec"))
		       ? DRIFT_EXTRA_ENTRIES
		       : DRIFT_NONE;
}

void render_replace(const struct render_object *desired, struct json_object *live, struct buf *out)
{
	struct json_object *template =
		kube_json_get(kube_json_get(desired->json, "spec"), "template");
	const char *version = kube_meta_str(live, "resourceVersion");

	json_write(out,
		   "[{'op':'test','path':'/metadata/resourceVersion','value':%s},"
		   "{'op':'replace','path':'/spec/template/spec','value':%p}]",
		   version, json_object_get(kube_json_get(template, "spec")));
}
