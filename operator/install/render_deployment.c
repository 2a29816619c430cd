/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Renders overrides for the operator's own Deployments. The administrator manages these, so only
 * the fields specified in the MetalLB resource are set, and their original values are saved for
 * restoring later. Omitting a field from server-side apply would not restore it: the field would be
 * deleted, or left unchanged if kubectl created the Deployment. No I/O.
 */
#include <string.h>

#include "metallb/json.h"
#include "metallb/xalloc.h"
#include "operator/install/render_impl.h"

#define ORIGINAL_VALUES_PATH                                                                       \
	"/metadata/annotations/metallb.io~1original-values" /* RENDER_ORIGINAL_VALUES */

#define NODE_SELECTOR "nodeSelector"
#define TOLERATIONS   "tolerations"

static const struct field {
	const char *name;
	size_t offset; /* of the value in struct metallb; unused for NODE_SELECTOR */
	bool of_container;
} fields[] = {
	{"affinity", offsetof(struct metallb, controller.affinity), false},
	{NODE_SELECTOR},
	{"priorityClassName", offsetof(struct metallb, controller.priority_class_name), false},
	{"resources", offsetof(struct metallb, controller.resources), true},
	{"runtimeClassName", offsetof(struct metallb, controller.runtime_class_name), false},
	{TOLERATIONS, offsetof(struct metallb, controller_tolerations), false},
};

/* Returns the pod spec or container that holds the field, or NULL if the container is missing. */
static struct json_object *parent_of(const struct field *f, struct json_object *live,
				     const char *container)
{
	struct json_object *spec = render_pod_spec(live);

	return f->of_container ? json_find(kube_json_get(spec, "containers"), "name", container)
			       : spec;
}

/* Returns the saved original values, owned by the caller, or NULL if there are none. */
static struct json_object *original_values(struct json_object *live)
{
	const char *text = render_annotation(live, RENDER_ORIGINAL_VALUES);
	struct json_object *o = *text ? json_tokener_parse(text) : NULL;

	if (json_object_is_type(o, json_type_object))
		return o;
	json_object_put(o);
	return NULL;
}

/* Returns the node selector that the administrator has set, or NULL. The caller owns it. */
static struct json_object *original_selector(struct json_object *live)
{
	_cleanup_(json_putp) struct json_object *before = original_values(live);
	struct json_object *selector;

	if (!json_object_object_get_ex(before, NODE_SELECTOR, &selector))
		selector = kube_json_get(render_pod_spec(live), NODE_SELECTOR);
	return json_object_is_type(selector, json_type_object) ? json_object_get(selector) : NULL;
}

/*
 * Reports whether the MetalLB resource adds or changes an entry of the original node selector. Only
 * then does the selector count as an override.
 *
 * Applying an identical selector would make the operator a manager of the field. The patch that
 * later restores the original would change nothing, so the operator would remain the manager, and
 * its next server-side apply, which omits the field, would delete the selector.
 */
static bool extends_selector(const struct metallb *m, struct json_object *live)
{
	_cleanup_(json_putp) struct json_object *original = original_selector(live);
	const struct labels *wanted = &m->controller_node_selector;

	for (size_t i = 0; i < wanted->n; i++)
		if (!kube_json_get(original, wanted->items[i].key) ||
		    !json_is(original, wanted->items[i].key, wanted->items[i].value))
			return true;
	return false;
}

/* An empty list is no override, for the same reason as an identical selector. */
static bool adds_tolerations(const struct metallb *m)
{
	return *m->controller_tolerations && strcmp(m->controller_tolerations, "[]") != 0;
}

static bool is_overridden(const struct metallb *m, const struct field *f, struct json_object *live)
{
	if (m && strcmp(f->name, NODE_SELECTOR) == 0)
		return extends_selector(m, live);
	if (m && strcmp(f->name, TOLERATIONS) == 0)
		return adds_tolerations(m);
	return m && **(const char *const *)((const char *)m + f->offset);
}

static bool has_variables(const struct render_deployment *d)
{
	return *d->backend || *d->frrk8s_namespace;
}

static bool has_no_overrides(const struct metallb *m, const struct render_deployment *d,
			     struct json_object *live)
{
	if (has_variables(d))
		return false;
	for (size_t i = 0; i < ARRAY_SIZE(fields); i++)
		if (is_overridden(m, &fields[i], live))
			return false;
	return !m || m->controller.annotations.n == 0;
}

/* Returns the original values of the overridden fields as JSON. The caller frees it. */
static char *save_original_values(const struct metallb *m, const struct render_deployment *d,
				  struct json_object *live)
{
	_cleanup_(json_putp) struct json_object *before = original_values(live);
	_cleanup_(json_putp) struct json_object *saved = json_new("{}");

	for (size_t i = 0; i < ARRAY_SIZE(fields); i++) {
		const struct field *f = &fields[i];
		struct json_object *value = NULL;

		if (!is_overridden(m, f, live))
			continue;
		if (!json_object_object_get_ex(before, f->name, &value))
			value = kube_json_get(parent_of(f, live, d->container), f->name);
		json_set(saved, "{%s:%p}", f->name, json_object_get(value));
	}
	return xstrdup(render_text(saved));
}

static void add_container(struct json_object *spec, const struct metallb *m,
			  const struct render_deployment *d)
{
	struct json_object *container_spec;

	if (!has_variables(d) && !(m && *m->controller.resources))
		return;
	container_spec =
		json_append(json_child(spec, "containers", "[]"), "{'name':%s}", d->container);
	render_env_var(container_spec, "METALLB_BGP_TYPE", d->backend);
	render_env_var(container_spec, "FRRK8S_EXTERNAL_NAMESPACE", d->frrk8s_namespace);
}

/*
 * Adds the pod settings of the MetalLB resource to the template. Server-side apply replaces a node
 * selector as a whole, so the applied selector must repeat the original entries. Likewise, the
 * applied tolerations repeat the manifest's.
 */
static void add_overrides(struct json_object *template, const struct metallb *m,
			  const struct render_deployment *d, struct json_object *live)
{
	const struct labels none = {0}, *selector = &none;

	if (extends_selector(m, live)) {
		_cleanup_(json_putp) struct json_object *original = original_selector(live);
		struct json_object *copy =
			original ? json_tokener_parse(render_text(original)) : NULL;

		json_set(render_at(template, "spec"), "{%s?:%p}", NODE_SELECTOR, copy);
		selector = &m->controller_node_selector;
	}
	if (adds_tolerations(m))
		json_set(render_at(template, "spec"),
			 "{%s:[{'key':%s, 'operator':'Exists', 'effect':'NoSchedule'},"
			 "     {'key':%s, 'operator':'Exists', 'effect':'NoSchedule'}]}",
			 TOLERATIONS, "node-role.kubernetes.io/master",
			 "node-role.kubernetes.io/control-plane");
	render_pods(template, d->container, &m->controller, selector, m->controller_tolerations);
}

struct json_object *render_deployment(const struct metallb *m, const struct render_deployment *d,
				      struct json_object *live)
{
	bool no_overrides = has_no_overrides(m, d, live);
	struct json_object *o, *template;
	char checksum[24];

	if (no_overrides && !*render_annotation(live, RENDER_CHECKSUM))
		return NULL;
	o = json_new("{'apiVersion':'apps/v1', 'kind':'Deployment',"
		     " 'metadata':{'name':%s, 'namespace':%s}}",
		     d->name, d->ns);
	if (no_overrides)
		return o;
	_cleanup_free_ char *before = save_original_values(m, d, live);

	json_set(render_at(o, "metadata.annotations"), "{%s:%s}", RENDER_ORIGINAL_VALUES, before);
	template = render_at(o, "spec.template");
	add_container(render_at(template, "spec"), m, d);
	if (m)
		add_overrides(template, m, d, live);
	render_set_checksum(o, checksum);
	return o;
}

static size_t index_of(struct json_object *live, const char *container)
{
	struct json_object *list = kube_json_get(render_pod_spec(live), "containers");
	size_t i = 0;

	while (strcmp(kube_json_str(json_object_array_get_idx(list, i), "name"), container) != 0)
		i++;
	return i;
}

static void restore_field(const struct field *f, struct json_object *value,
			  struct json_object *live, const char *container,
			  struct json_object *patch)
{
	struct json_object *parent = parent_of(f, live, container);

	if (!parent || (!value && !kube_json_get(parent, f->name)))
		return;
	_cleanup_free_ char *path = f->of_container
					    ? xasprintf("/spec/template/spec/containers/%zu/%s",
							index_of(live, container), f->name)
					    : xasprintf("/spec/template/spec/%s", f->name);

	if (value)
		json_append(patch, "{'op':'add', 'path':%s, 'value':%p}", path,
			    json_object_get(value));
	else
		json_append(patch, "{'op':'remove', 'path':%s}", path);
}

bool render_restore_patch(const struct metallb *m, const struct render_deployment *d,
			  struct json_object *live, struct buf *out)
{
	struct json_object *before = original_values(live), *value;
	struct json_object *patch =
		json_new("[{'op':'test', 'path':'/metadata/resourceVersion', 'value':%s}]",
			 kube_meta_str(live, "resourceVersion"));
	size_t n = 0;

	for (size_t i = 0; i < ARRAY_SIZE(fields); i++) {
		if (is_overridden(m, &fields[i], live) ||
		    !json_object_object_get_ex(before, fields[i].name, &value))
			continue;
		restore_field(&fields[i], value, live, d->container, patch);
		json_object_object_del(before, fields[i].name);
		n++;
	}
	if (before && json_object_object_length(before) > 0)
		json_append(patch, "{'op':'add', 'path':%s, 'value':%s}", ORIGINAL_VALUES_PATH,
			    render_text(before));
	else
		json_append(patch, "{'op':'remove', 'path':%s}", ORIGINAL_VALUES_PATH);
	json_write(out, "%p", patch);
	json_object_put(before);
	return n > 0;
}

void render_image_patch(struct json_object *live, const char *container, const char *image,
			struct buf *out)
{
	_cleanup_free_ char *path =
		xasprintf("/spec/template/spec/containers/%zu/image", index_of(live, container));

	json_write(out,
		   "[{'op':'test','path':'/metadata/resourceVersion','value':%s},"
		   "{'op':'replace','path':%s,'value':%s}]",
		   kube_meta_str(live, "resourceVersion"), path, image);
}
