/*
 * Renders overrides for the operator's own Deployments. The administrator manages these, so only
 * the fields specified in the MetalLB resource are set, and their original values are saved for
 * restoring later. Omitting a field from server-side apply would not restore it: the field would be
 * deleted, or left unchanged if kubectl created the Deployment. No I/O.
 */
#include <json-c/json.h>
#include <string.h>

#include "metallb/xalloc.h"
#include "operator/install/render_impl.h"

#define REPLACED_PATH "/metadata/annotations/metallb.io~1original-values" /* RENDER_REPLACED */

static const struct field {
	const char *name;
	size_t offset; /* in struct metallb_pods */
	bool of_container;
} fields[] = {
	{"affinity", offsetof(struct metallb_pods, affinity), false},
	{"priorityClassName", offsetof(struct metallb_pods, priority_class_name), false},
	{"resources", offsetof(struct metallb_pods, resources), true},
	{"runtimeClassName", offsetof(struct metallb_pods, runtime_class_name), false},
};

static bool is_overridden(const struct metallb *m, const struct field *f)
{
	return m && **(const char *const *)((const char *)&m->controller + f->offset);
}

static struct json_object *pod_spec(struct json_object *deployment)
{
	return kube_json_get(kube_json_get(kube_json_get(deployment, "spec"), "template"), "spec");
}

/* Returns the pod spec or container that holds the field, or NULL if the container is missing. */
static struct json_object *parent_of(const struct field *f, struct json_object *live,
				     const char *container)
{
	struct json_object *spec = pod_spec(live);

	return f->of_container ? render_named(kube_json_get(spec, "containers"), container) : spec;
}

/* Returns the saved original values, owned by the caller, or NULL if there are none. */
static struct json_object *replaced(struct json_object *live)
{
	const char *text = render_annotation(live, RENDER_REPLACED);
	struct json_object *o = *text ? json_tokener_parse(text) : NULL;

	if (json_object_is_type(o, json_type_object))
		return o;
	json_object_put(o);
	return NULL;
}

static bool has_variables(const struct render_deployment *d)
{
	return *d->backend || *d->frrk8s_namespace;
}

static bool says_nothing(const struct metallb *m, const struct render_deployment *d)
{
	if (has_variables(d))
		return false;
	for (size_t i = 0; i < ARRAY_SIZE(fields); i++)
		if (is_overridden(m, &fields[i]))
			return false;
	return !m || (m->controller.annotations.n == 0 && m->controller_node_selector.n == 0 &&
		      !*m->controller_tolerations);
}

/* Returns the original values of the overridden fields as JSON. The caller frees it. */
static char *remember(const struct metallb *m, const struct render_deployment *d,
		      struct json_object *live)
{
	struct json_object *before = replaced(live), *now = json_object_new_object();

	for (size_t i = 0; i < ARRAY_SIZE(fields); i++) {
		const struct field *f = &fields[i];
		struct json_object *value = NULL;

		if (!is_overridden(m, f))
			continue;
		if (!json_object_object_get_ex(before, f->name, &value))
			value = kube_json_get(parent_of(f, live, d->container), f->name);
		json_object_object_add(now, f->name, json_object_get(value));
	}
	char *text = xstrdup(render_text(now));

	json_object_put(before);
	json_object_put(now);
	return text;
}

static void add_variable(struct json_object *box, const char *name, const char *value)
{
	struct json_object *item;

	if (!*value)
		return;
	if (!kube_json_get(box, "env"))
		json_object_object_add(box, "env", json_object_new_array());
	item = json_object_new_object();
	render_set(item, "name", name);
	render_set(item, "value", value);
	json_object_array_add(kube_json_get(box, "env"), item);
}

static void add_container(struct json_object *spec, const struct metallb *m,
			  const struct render_deployment *d)
{
	struct json_object *list, *box;

	if (!has_variables(d) && !(m && *m->controller.resources))
		return;
	list = json_object_new_array();
	box = json_object_new_object();
	render_set(box, "name", d->container);
	add_variable(box, "METALLB_BGP_TYPE", d->backend);
	add_variable(box, "FRRK8S_EXTERNAL_NAMESPACE", d->frrk8s_namespace);
	json_object_array_add(list, box);
	json_object_object_add(spec, "containers", list);
}

struct json_object *render_deployment(const struct metallb *m, const struct render_deployment *d,
				      struct json_object *live)
{
	bool nothing = says_nothing(m, d);
	struct json_object *o, *template;
	char sum[24];

	if (nothing && !*render_annotation(live, RENDER_SUM))
		return NULL;
	o = json_object_new_object();
	render_set(o, "apiVersion", "apps/v1");
	render_set(o, "kind", "Deployment");
	render_set(render_at(o, "metadata"), "name", d->name);
	render_set(render_at(o, "metadata"), "namespace", d->ns);
	if (nothing)
		return o;
	_cleanup_free_ char *before = remember(m, d, live);

	render_set(render_at(o, "metadata.annotations"), RENDER_REPLACED, before);
	template = render_at(o, "spec.template");
	add_container(render_at(template, "spec"), m, d);
	if (m)
		render_pods(template, d->container, &m->controller, &m->controller_node_selector,
			    m->controller_tolerations);
	render_seal(o, sum);
	return o;
}

static size_t index_of(struct json_object *live, const char *container)
{
	struct json_object *list = kube_json_get(pod_spec(live), "containers");
	size_t i = 0;

	while (strcmp(kube_json_str(json_object_array_get_idx(list, i), "name"), container) != 0)
		i++;
	return i;
}

static void give_back(const struct field *f, struct json_object *value, struct json_object *live,
		      const char *container, struct buf *out)
{
	struct json_object *parent = parent_of(f, live, container);

	if (!parent || (!value && !kube_json_get(parent, f->name)))
		return;
	buf_printf(out, ",{\"op\":\"%s\",\"path\":\"/spec/template/spec/",
		   value ? "add" : "remove");
	if (f->of_container)
		buf_printf(out, "containers/%zu/", index_of(live, container));
	buf_printf(out, "%s\"", f->name);
	if (value) {
		buf_add_str(out, ",\"value\":");
		buf_add_str(out, render_text(value));
	}
	buf_add_char(out, '}');
}

bool render_give_back(const struct metallb *m, const struct render_deployment *d,
		      struct json_object *live, struct buf *out)
{
	struct json_object *before = replaced(live), *value;
	const char *version = kube_meta_str(live, "resourceVersion");
	size_t n = 0;

	buf_json(out, "[{'op':'test','path':'/metadata/resourceVersion','value':%s}", version);
	for (size_t i = 0; i < ARRAY_SIZE(fields); i++) {
		if (is_overridden(m, &fields[i]) ||
		    !json_object_object_get_ex(before, fields[i].name, &value))
			continue;
		give_back(&fields[i], value, live, d->container, out);
		json_object_object_del(before, fields[i].name);
		n++;
	}
	if (n > 0 && json_object_object_length(before) == 0) {
		buf_json(out, ",{'op':'remove','path':'" REPLACED_PATH "'}]");
	} else if (n > 0) {
		buf_json(out, ",{'op':'add','path':'" REPLACED_PATH "','value':%s}]",
			 render_text(before));
	}
	json_object_put(before);
	return n > 0;
}

void render_image_patch(struct json_object *live, const char *container, const char *image,
			struct buf *out)
{
	_cleanup_free_ char *path =
		xasprintf("/spec/template/spec/containers/%zu/image", index_of(live, container));

	buf_json(out,
		 "[{'op':'test','path':'/metadata/resourceVersion','value':%s},"
		 "{'op':'replace','path':%s,'value':%s}]",
		 kube_meta_str(live, "resourceVersion"), path, image);
}
