/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Recognizes our workloads by their command and environment, whatever their image is called. Any
 * other container is MetalLB's if it has MetalLB's environment variables, or if its image has the
 * name of one of MetalLB's images (quay.io/metallb/controller, bitnami/metallb-speaker and their
 * mirrors). MetalLB's DaemonSet lacks ENV_PASSWORDS_SECRET, so it still counts as MetalLB's when it
 * runs our image.
 */
#include "operator/coexist/workload.h"

#include <json-c/json.h>
#include <string.h>

#include "metallb/json.h"
#include "metallb/keys.h"
#include "metallb/xalloc.h"

/* The image without registry host, tag and digest: "metallb/controller". */
static char *image_path(const char *image)
{
	const char *slash = strchr(image, '/');
	size_t host = slash ? (size_t)(slash - image) : 0;
	const char *path = image;

	if (slash && (memchr(image, '.', host) || memchr(image, ':', host) ||
		      strncmp(image, "localhost/", 10) == 0))
		path = slash + 1;
	return xstrndup(path, strcspn(path, ":@"));
}

static enum workload_kind classify_image(const char *image)
{
	_cleanup_free_ char *path = image_path(image);

	if (str_ends_with(path, "metallb/controller") || str_ends_with(path, "metallb-controller"))
		return WORKLOAD_METALLB_CONTROLLER;
	if (str_ends_with(path, "metallb/speaker") || str_ends_with(path, "metallb-speaker"))
		return WORKLOAD_METALLB_SPEAKER;
	return WORKLOAD_UNRELATED;
}

static json_object *find_env(json_object *container, const char *name)
{
	return json_find(kube_json_get(container, "env"), "name", name);
}

/* Returns the basename of command[0], or "" if the container uses the image's entrypoint. */
static const char *program(json_object *container)
{
	json_object *word = json_item(kube_json_get(container, "command"), 0);

	if (!json_object_is_type(word, json_type_string))
		return "";
	const char *s = json_object_get_string(word), *slash = strrchr(s, '/');

	return slash ? slash + 1 : s;
}

static bool is_our_program(const char *name)
{
	return strcmp(name, "operator") == 0 || strcmp(name, "speaker") == 0 ||
	       strcmp(name, "metallb-canary") == 0;
}

static enum workload_kind classify_container(json_object *container)
{
	const char *secret = kube_json_str(find_env(container, ENV_PASSWORDS_SECRET), "value");

	if (strcmp(program(container), "speaker") == 0 && !pod_template_is_metallbs(secret))
		return WORKLOAD_OUR_SPEAKER;
	if (find_env(container, "METALLB_NODE_NAME"))
		return WORKLOAD_METALLB_SPEAKER;
	if (find_env(container, "METALLB_ML_SECRET_NAME") ||
	    find_env(container, "METALLB_POD_NAME"))
		return strcmp(program(container), "operator") == 0 ? WORKLOAD_OUR_OPERATOR
								   : WORKLOAD_METALLB_CONTROLLER;
	/* The webhook server, the canary and the control plane VIP set none of those variables. */
	if (is_our_program(program(container)))
		return WORKLOAD_UNRELATED;
	return classify_image(kube_json_str(container, "image"));
}

static json_object *pod_spec(json_object *workload)
{
	json_object *spec = kube_json_get(workload, "spec");
	json_object *template = kube_json_get(spec, "template");

	return template ? kube_json_get(template, "spec") : spec;
}

enum workload_kind workload_classify(struct json_object *workload, const char **image)
{
	json_object *list = kube_json_get(pod_spec(workload), "containers");

	*image = "";
	json_for_each (list, container) {
		enum workload_kind kind = classify_container(container);

		if (kind == WORKLOAD_UNRELATED)
			continue;
		*image = kube_json_str(container, "image");
		return kind;
	}
	return WORKLOAD_UNRELATED;
}

bool pods_include_metallb_speaker(struct json_object *pods)
{
	json_for_each (pods, pod)
		if (workload_kind_of(pod) == WORKLOAD_METALLB_SPEAKER)
			return true;
	return false;
}

enum workload_kind workload_kind_of(struct json_object *workload)
{
	const char *image;

	return workload_classify(workload, &image);
}
