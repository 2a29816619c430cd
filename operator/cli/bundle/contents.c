#include "operator/cli/bundle/contents.h"

#include <json-c/json.h>
#include <string.h>

#include "metallb/arena.h"
#include "metallb/kube.h"
#include "metallb/table.h"
#include "metallb/xalloc.h"
#include "operator/cli/checks/checks_impl.h"
#include "operator/coexist/rival.h"

#define REMOVED "removed"

char *bundle_file(enum doctor_fact fact)
{
	return xasprintf("resources/%s.json", doctor_fact_names[fact]);
}

/* ---- filtering ---- */

static bool is_balancer(const struct doctor_facts *f, const char *ns, const char *name)
{
	json_object *services = f->known[FACT_SERVICES].value;

	for (size_t i = 0; i < doctor_count(services); i++) {
		json_object *s = doctor_item(services, i);

		if (strcmp(kube_meta_str(s, "name"), name) == 0 &&
		    strcmp(kube_meta_str(s, "namespace"), ns) == 0)
			return strcmp(doctor_text(s, "spec", "type"), "LoadBalancer") == 0;
	}
	return false;
}

static const char *slice_service(json_object *slice)
{
	json_object *labels = kube_json_get(kube_json_get(slice, "metadata"), "labels");

	return kube_json_str(labels, "kubernetes.io/service-name");
}

static bool is_wanted(const struct doctor_facts *f, enum doctor_fact fact, json_object *o)
{
	const char *ns = kube_meta_str(o, "namespace"), *image;

	switch (fact) {
	case FACT_SERVICES:
		return strcmp(doctor_text(o, "spec", "type"), "LoadBalancer") == 0;
	case FACT_SLICES:
		return is_balancer(f, ns, slice_service(o));
	case FACT_REASONS:
		return is_balancer(f, doctor_text(o, "involvedObject", "namespace"),
				   doctor_text(o, "involvedObject", "name"));
	case FACT_DEPLOYMENTS:
	case FACT_DAEMONSETS:
		return rival_of(o, &image) != RIVAL_NONE || doctor_is_webhook_server(f, o);
	default:
		return true;
	}
}

/* ---- redaction ---- */

/*
 * Keeps only MetalLB's annotations. Others may contain tokens or, in kubectl's
 * last-applied-configuration, passwords.
 */
static json_object *own_annotations(json_object *all)
{
	json_object *own = json_object_new_object();

	json_object_object_foreach(all, key, value)
	{
		if (strncmp(key, "metallb.", 8) == 0)
			json_object_object_add(own, key, json_object_get(value));
	}
	return own;
}

/* Environment variables may contain credentials, so only METALLB_* values are kept. */
static void clean_environment(json_object *env)
{
	for (size_t i = 0; i < doctor_count(env); i++) {
		json_object *one = doctor_item(env, i);

		if (strncmp(kube_json_str(one, "name"), "METALLB_", 8) != 0 &&
		    kube_json_get(one, "value"))
			json_object_object_add(one, "value", json_object_new_string(REMOVED));
	}
}

static void clean(json_object *v)
{
	if (json_object_is_type(v, json_type_array)) {
		for (size_t i = 0; i < json_object_array_length(v); i++)
			clean(json_object_array_get_idx(v, i));
		return;
	}
	if (!json_object_is_type(v, json_type_object))
		return;
	json_object *annotations = kube_json_get(v, "annotations");

	json_object_object_del(v, "managedFields");
	json_object_object_del(v, "kubeconfig.conf"); /* in the kube-proxy ConfigMap */
	if (json_object_is_type(annotations, json_type_object))
		json_object_object_add(v, "annotations", own_annotations(annotations));
	clean_environment(kube_json_get(v, "env"));
	if (*kube_json_str(v, "password"))
		json_object_object_add(v, "password", json_object_new_string(REMOVED));
	json_object_object_foreach(v, key, value)
	{
		(void)key;
		clean(value);
	}
}

/* A sharing key lets any Service join an IP. Equal keys get equal aliases, so `plan` still works.
 */
static void alias_sharing_keys(json_object *items)
{
	static const char *const names[] = {"metallb.io/allow-shared-ip",
					    "metallb.universe.tf/allow-shared-ip"};
	_cleanup_(arena_freep) struct arena *a = arena_new();
	struct table aliases;

	table_init(&aliases);
	for (size_t i = 0; i < doctor_count(items); i++) {
		json_object *meta = kube_json_get(doctor_item(items, i), "metadata");
		json_object *annotations = kube_json_get(meta, "annotations");

		for (size_t k = 0; k < ARRAY_SIZE(names); k++) {
			json_object *key = kube_json_get(annotations, names[k]);

			if (json_object_get_string_len(key) == 0)
				continue;
			const char *quoted = json_object_to_json_string(key); /* may contain NUL */

			if (!table_find(&aliases, quoted))
				table_set(&aliases, quoted,
					  arena_printf(a, REMOVED "-%zu", table_count(&aliases)));
			json_object_set_string(key, table_find(&aliases, quoted));
		}
	}
	table_fini(&aliases);
}

json_object *bundle_fact(const struct doctor_facts *f, enum doctor_fact fact)
{
	json_object *from = f->known[fact].value, *copy = NULL, *items;

	if (!from || !kube_json_get(from, "items")) {
		json_object_deep_copy(from, &copy, NULL);
		clean(copy);
		return copy;
	}
	items = json_object_new_array();
	for (size_t i = 0; i < doctor_count(from); i++) {
		json_object *o = NULL;

		if (!is_wanted(f, fact, doctor_item(from, i)))
			continue;
		json_object_deep_copy(doctor_item(from, i), &o, NULL);
		clean(o);
		json_object_array_add(items, o);
	}
	alias_sharing_keys(items);
	copy = json_object_new_object();
	json_object_object_add(copy, "items", items);
	if (json_object_get_boolean(kube_json_get(from, "truncated")))
		json_object_object_add(copy, "truncated", json_object_new_boolean(true));
	return copy;
}
