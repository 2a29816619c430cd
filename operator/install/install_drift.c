/*
 * Describes a manual change to a managed object that is about to be reverted, and names the field
 * of the MetalLB resource to use instead.
 */
#include <json-c/json.h>
#include <string.h>

#include "metallb/xalloc.h"
#include "operator/install/install_plan.h"
#include "operator/install/render_impl.h"
#include "operator/webhook/json_superset.h"

#define CHANGES_MAX 5 /* maximum number of changes listed in a message */

/* Maps pod and container fields to the fields of the MetalLB resource that control them. */
static const struct {
	const char *member, *field;
} pod_fields[] =
	{
		{"affinity", "speakerConfig.affinity"},
		{"nodeSelector", "nodeSelector"},
		{"priorityClassName", "speakerConfig.priorityClassName"},
		{"runtimeClassName", "speakerConfig.runtimeClassName"},
		{"tolerations", "speakerTolerations"},
},
  container_fields[] = {
	  {"resources", "speakerConfig.resources"},
	  {"image", NULL},
};

struct change {
	const char *description; /* such as "env METALLB_BGP_TYPE" */
	const char *field;       /* the equivalent field under spec, or NULL */
};

struct changes {
	struct arena *arena;
	struct change items[CHANGES_MAX];
	size_t n;
};

static void add(struct changes *c, const char *description, const char *field)
{
	if (c->n < CHANGES_MAX)
		c->items[c->n++] = (struct change){description, field};
}

/* Returns the spec field for an environment variable or a flag ("x" or "--x=y"), or NULL. */
static const char *field_find(const char *name)
{
	static const struct {
		const char *name, *field;
	} others[] = {{"log-level", "logLevel"},
		      {"lb-class", "loadBalancerClass"},
		      {"METALLB_BGP_TYPE", "bgpBackend"},
		      {"frrk8s-namespace", "frrk8sConfig.namespace"},
		      {"frrk8s-secret-passthrough", "frrk8sConfig.secretPassthrough"},
		      {"data-plane", "dataPlane.enabled"},
		      {"keep-connections", "dataPlane.keepConnections"}};
	const char *flag = name + strspn(name, "-");
	size_t n = strcspn(flag, "=");

	for (size_t i = 0; i < SPEAKER_SETTINGS_N; i++) {
		const struct speaker_setting *s = &speaker_settings[i];

		if ((strlen(s->flag) == n && memcmp(s->flag, flag, n) == 0) ||
		    (s->env && strcmp(s->env, name) == 0))
			return s->field;
	}
	for (size_t i = 0; i < ARRAY_SIZE(others); i++)
		if (strlen(others[i].name) == n && memcmp(others[i].name, flag, n) == 0)
			return others[i].field;
	return NULL;
}

static size_t length(struct json_object *list)
{
	return json_object_is_type(list, json_type_array) ? json_object_array_length(list) : 0;
}

static bool has(struct json_object *list, struct json_object *item)
{
	for (size_t i = 0; i < length(list); i++)
		if (json_is_superset(item, json_object_array_get_idx(list, i)))
			return true;
	return false;
}

/* Records the args or env entries of container a that container b lacks. */
static void lists_compare(struct changes *c, const char *member, struct json_object *a,
			  struct json_object *b)
{
	struct json_object *from = kube_json_get(a, member), *in = kube_json_get(b, member);

	for (size_t i = 0; i < length(from); i++) {
		struct json_object *item = json_object_array_get_idx(from, i);
		const char *name = json_object_is_type(item, json_type_string)
					   ? json_object_get_string(item)
					   : kube_json_str(item, "name");

		if (!has(in, item))
			add(c, arena_printf(c->arena, "%s %s", member, name), field_find(name));
	}
}

static void member_compare(struct changes *c, const char *member, const char *field,
			   struct json_object *live, struct json_object *desired)
{
	struct json_object *have = kube_json_get(live, member),
			   *desired_json = kube_json_get(desired, member);

	if ((have || desired_json) &&
	    (!have || !desired_json || !json_is_superset(have, desired_json) ||
	     json_has_extra_entries(have, desired_json)))
		add(c, member, field);
}

static struct json_object *pod_of(struct json_object *o)
{
	return kube_json_get(kube_json_get(kube_json_get(o, "spec"), "template"), "spec");
}

static void speaker_compare(struct changes *c, struct json_object *live,
			    struct json_object *desired)
{
	struct json_object *pod = pod_of(live), *desired_json = pod_of(desired);
	struct json_object *container_spec =
		render_named(kube_json_get(pod, "containers"), RENDER_SPEAKER);
	struct json_object *desired_container =
		render_named(kube_json_get(desired_json, "containers"), RENDER_SPEAKER);

	lists_compare(c, "args", container_spec, desired_container);
	lists_compare(c, "env", container_spec, desired_container);
	for (size_t i = 0; i < ARRAY_SIZE(container_fields); i++)
		member_compare(c, container_fields[i].member, container_fields[i].field,
			       container_spec, desired_container);
	for (size_t i = 0; i < ARRAY_SIZE(pod_fields); i++)
		member_compare(c, pod_fields[i].member, pod_fields[i].field, pod, desired_json);
}

void install_drift_format(const struct kube_resource *resource, struct json_object *live,
			  struct json_object *desired, struct buf *out)
{
	struct changes c = {.arena = arena_new()};
	bool all = true;

	if (resource == &kube_daemonsets)
		speaker_compare(&c, live, desired);
	else if (resource == &kube_configmaps)
		add(&c, "data", "speakerConfig.excludeInterfaces");
	buf_add_str(out, "reverted a manual change");
	for (size_t i = 0; i < c.n; i++) {
		const struct change *change = &c.items[i];

		buf_printf(out, "%s %s", i ? ";" : ":", change->description);
		if (change->field)
			buf_printf(out, " (set spec.%s of the MetalLB resource instead)",
				   change->field);
		all &= change->field != NULL;
	}
	if (c.n == 0 || !all)
		buf_add_str(out,
			    "; to manage this object yourself, add the annotation " RENDER_UNMANAGED
			    "=true");
	arena_free(c.arena);
}
