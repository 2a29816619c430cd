/*
 * Renders the MetalLB resource from the Helm chart's ConfigMap. The chart cannot contain the
 * resource itself, because Helm resolves all kinds before it creates the CRDs. No I/O.
 */
#include <json-c/json.h>
#include <string.h>

#include "metallb/xalloc.h"
#include "operator/install/render_impl.h"

static void set_owner(struct json_object *o, struct json_object *map)
{
	render_set_owner(o, "v1", "ConfigMap", kube_meta_str(map, "name"),
			 kube_meta_str(map, "uid"));
}

#define POD "/spec/template/spec"

struct json_object *render_chart_speaker(struct json_object *map)
{
	/*
	 * The fields of the chart's DaemonSet that rendering modifies, and the JSON types that they
	 * must have.
	 */
	static const struct {
		const char *pointer;
		json_type type;
		bool optional;
	} shape[] = {
		{"/metadata/annotations", json_type_object, false},
		{"/spec/template/metadata", json_type_object, false},
		{"/spec/template/metadata/annotations", json_type_object, true},
		{POD "/nodeSelector", json_type_object, true},
		{POD "/tolerations", json_type_array, true},
		{POD "/containers", json_type_array, false},
		{POD "/containers/0/args", json_type_array, false},
		{POD "/containers/0/env", json_type_array, false},
		{POD "/containers/0/ports", json_type_array, true},
		{POD "/containers/0/securityContext/capabilities/add", json_type_array, false},
	};
	struct json_object *o =
		json_tokener_parse(kube_json_str(kube_json_get(map, "data"), RENDER_CHART_SPEAKER));
	struct json_object *value;
	bool valid = json_pointer_get(o, POD "/containers/0", &value) == 0 &&
		     strcmp(kube_json_str(value, "name"), RENDER_SPEAKER) == 0;

	for (size_t i = 0; valid && i < ARRAY_SIZE(shape); i++)
		valid = json_pointer_get(o, shape[i].pointer, &value) == 0
				? json_object_is_type(value, shape[i].type)
				: shape[i].optional;
	if (valid)
		return o;
	json_object_put(o);
	return NULL;
}

static bool check_speaker(struct json_object *map, struct err *err)
{
	struct json_object *o = render_chart_speaker(map);

	if (!o && kube_json_get(kube_json_get(map, "data"), RENDER_CHART_SPEAKER))
		return err_set(err, "ConfigMap " RENDER_CHART ": data[" RENDER_CHART_SPEAKER
				    "] is not a speaker DaemonSet: reinstall the chart");
	json_object_put(o);
	return true;
}

struct json_object *render_chart(struct json_object *map, char checksum[24], struct err *err)
{
	if (!check_speaker(map, err))
		return NULL;
	const char *text = kube_json_str(kube_json_get(map, "data"), RENDER_CHART_KEY);
	struct json_object *spec = json_tokener_parse(text), *o;

	if (!json_object_is_type(spec, json_type_object)) {
		json_object_put(spec);
		err_set(err, "ConfigMap " RENDER_CHART ": data[" RENDER_CHART_KEY
			     "] is not a JSON object: reinstall the chart");
		return NULL;
	}
	o = json_object_new_object();
	render_set(o, "apiVersion", "metallb.io/v1beta1");
	render_set(o, "kind", "MetalLB");
	render_set(render_at(o, "metadata"), "name", RENDER_NAME);
	render_set(render_at(o, "metadata"), "namespace", kube_meta_str(map, "namespace"));
	set_owner(o, map);
	json_object_object_add(o, "spec", spec);
	render_set_checksum(o, checksum);
	return o;
}

bool render_chart_owner(struct json_object *map, struct json_object *live, struct buf *patch)
{
	struct json_object *refs =
		kube_json_get(kube_json_get(live, "metadata"), "ownerReferences");
	struct json_object *o, *first = json_object_is_type(refs, json_type_array)
						? json_object_array_get_idx(refs, 0)
						: NULL;

	if (strcmp(kube_json_str(first, "uid"), kube_meta_str(map, "uid")) == 0)
		return false;
	o = json_object_new_object();
	set_owner(o, map);
	buf_add_str(patch, render_text(o));
	json_object_put(o);
	return true;
}
