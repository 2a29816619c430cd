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
	return kube_json_str(json_at(o, "metadata", "annotations"), key);
}

struct json_object *render_pod_spec(struct json_object *workload)
{
	return kube_json_get(json_at(workload, "spec", "template"), "spec");
}

bool render_is_unmanaged(struct json_object *live)
{
	return strcmp(render_annotation(live, RENDER_UNMANAGED), "true") == 0;
}

/* Ignores apiVersion and kind, which the items of a list response can lack. */
bool render_is_applied(const struct render_object *desired, struct json_object *live)
{
	json_object_object_foreach(desired->json, key, value)
	{
		if (strcmp(key, "apiVersion") != 0 && strcmp(key, "kind") != 0 &&
		    !json_is_superset(kube_json_get(live, key), value))
			return false;
	}
	return true;
}

bool render_has_additions(const struct render_object *desired, struct json_object *live)
{
	return json_has_extra_entries(kube_json_get(live, "spec"),
				      kube_json_get(desired->json, "spec"));
}

void render_replace(const struct render_object *desired, struct json_object *live, struct buf *out)
{
	struct json_object *spec = kube_json_get(desired->json, "spec");
	struct json_object *ports = kube_json_get(spec, "ports");

	json_write(out,
		   "[{'op':'test','path':'/metadata/resourceVersion','value':%s},"
		   "{'op':'replace','path':%s,'value':%p}]",
		   kube_meta_str(live, "resourceVersion"),
		   ports ? "/spec/ports" : "/spec/template/spec",
		   json_object_get(ports ? ports : json_at(spec, "template", "spec")));
}
