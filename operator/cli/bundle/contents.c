#include "operator/cli/bundle/contents.h"

#include <string.h>

#include "metallb/arena.h"
#include "metallb/table.h"
#include "metallb/xalloc.h"
#include "operator/cli/model/workloads.h"
#include "operator/coexist/workload.h"

#define REMOVED "removed"

char *bundle_file(enum fact fact)
{
	return xasprintf("resources/%s.json", fact_sources[fact].label);
}

/* ---- filtering ---- */

static bool is_load_balancer(const struct table *services, const char *ns, const char *name)
{
	_cleanup_free_ char *key = kube_key(ns, name);

	return json_is(kube_json_get(table_find(services, key), "spec"), "type", "LoadBalancer");
}

static const char *slice_service(json_object *slice)
{
	json_object *labels = json_at(slice, "metadata", "labels");

	return kube_json_str(labels, "kubernetes.io/service-name");
}

static bool is_relevant(const struct facts *f, const struct table *services, enum fact fact,
			json_object *o)
{
	const char *ns = kube_meta_str(o, "namespace"), *image;

	switch (fact) {
	case FACT_SERVICES:
		return strcmp(json_str_at(o, "spec", "type"), "LoadBalancer") == 0;
	case FACT_SLICES:
		return is_load_balancer(services, ns, slice_service(o));
	case FACT_SERVICE_EVENTS:
		return is_load_balancer(services, json_str_at(o, "involvedObject", "namespace"),
					json_str_at(o, "involvedObject", "name"));
	case FACT_DEPLOYMENTS:
	case FACT_DAEMONSETS:
		return workload_classify(o, &image) != WORKLOAD_UNRELATED ||
		       workload_is_webhook_server(f, o);
	default:
		return true;
	}
}

/* ---- redaction ---- */

/*
 * Returns a copy of `all` with only MetalLB's annotations. Other annotations may contain tokens or,
 * in the case of kubectl's last-applied-configuration, passwords.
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

/*
 * Redacts the values of all environment variables except METALLB_*, because the values may contain
 * credentials.
 */
static void redact_env(json_object *env)
{
	json_for_each (env, variable) {
		if (strncmp(kube_json_str(variable, "name"), "METALLB_", 8) != 0 &&
		    kube_json_get(variable, "value"))
			json_set_str(variable, "value", REMOVED);
	}
}

static void redact(json_object *v)
{
	if (json_object_is_type(v, json_type_array)) {
		json_for_each (v, item)
			redact(item);
		return;
	}
	if (!json_object_is_type(v, json_type_object))
		return;
	json_object *annotations = kube_json_get(v, "annotations");

	json_object_object_del(v, "managedFields");
	json_object_object_del(v, "kubeconfig.conf"); /* in the kube-proxy ConfigMap */
	if (json_object_is_type(annotations, json_type_object))
		json_object_object_add(v, "annotations", own_annotations(annotations));
	redact_env(kube_json_get(v, "env"));
	if (*kube_json_str(v, "password"))
		json_set_str(v, "password", REMOVED);
	json_object_object_foreach(v, key, value)
	{
		(void)key;
		redact(value);
	}
}

/*
 * Replaces each sharing key (the value of the allow-shared-ip annotation) with an alias, because
 * anyone who knows the key can share the Service's IP. Equal keys get equal aliases, so `kubectl
 * metallb plan` still works on the bundle.
 */
static void alias_sharing_keys(json_object *items)
{
	static const char *const names[] = {"metallb.io/allow-shared-ip",
					    "metallb.universe.tf/allow-shared-ip"};
	_cleanup_(arena_freep) struct arena *a = arena_new();
	_cleanup_(table_fini) struct table aliases = {0};

	json_for_each (items, item) {
		json_object *meta = kube_json_get(item, "metadata");
		json_object *annotations = kube_json_get(meta, "annotations");

		for (size_t k = 0; k < ARRAY_SIZE(names); k++) {
			json_object *key = kube_json_get(annotations, names[k]);

			if (json_object_get_string_len(key) == 0)
				continue;
			/* Compare the JSON-quoted form, because the key may contain NUL bytes. */
			const char *quoted = json_object_to_json_string(key);

			if (!table_find(&aliases, quoted))
				table_set(&aliases, quoted,
					  arena_printf(a, REMOVED "-%zu", table_count(&aliases)));
			json_object_set_string(key, table_find(&aliases, quoted));
		}
	}
}

json_object *bundle_fact(const struct facts *f, enum fact fact)
{
	json_object *from = f->results[fact].value, *copy = NULL, *items;
	_cleanup_(table_fini) struct table services = {0};

	if (!from || !kube_json_get(from, "items")) {
		json_object_deep_copy(from, &copy, NULL);
		redact(copy);
		return copy;
	}
	json_for_each (f->results[FACT_SERVICES].value, service) {
		_cleanup_free_ char *key = kube_key(kube_meta_str(service, "namespace"),
						    kube_meta_str(service, "name"));

		if (service)
			table_set(&services, key, service);
	}
	items = json_object_new_array();
	json_for_each (from, item) {
		json_object *o = NULL;

		if (!is_relevant(f, &services, fact, item))
			continue;
		json_object_deep_copy(item, &o, NULL);
		redact(o);
		json_object_array_add(items, o);
	}
	alias_sharing_keys(items);
	copy = json_object_new_object();
	json_object_object_add(copy, "items", items);
	if (json_flag(from, "truncated"))
		json_set_bool(copy, "truncated", true);
	return copy;
}
