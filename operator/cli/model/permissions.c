/* SPDX-License-Identifier: Apache-2.0 */
#include "operator/cli/model/permissions.h"

#include <string.h>

#include "metallb/xalloc.h"
#include "metallb/yaml.h"
#include "operator/cli/model/workloads.h"

#define MANIFEST_NS "metallb-system" /* the namespace in the manifests */

struct expansion {
	json_object *docs, *out, *names;
	const char *ns;
};

static const char *installed_name(const struct expansion *ex, const char *resource,
				  const char *name)
{
	_cleanup_free_ char *key = xasprintf("%s/%s", resource, name);
	const char *other = kube_json_str(ex->names, key);

	return *other ? other : name;
}

static bool collect_document(void *user, struct json_object *value, size_t line, struct err *err)
{
	(void)line;
	(void)err;
	json_append(user, "%p", json_object_get(value));
	return true;
}

static const char *text_at(json_object *list, size_t i)
{
	return i < json_count(list) ? json_object_get_string(json_item(list, i)) : "";
}

static const char *installed_ns(const struct expansion *ex, const char *ns)
{
	return strcmp(ns, MANIFEST_NS) == 0 ? ex->ns : ns;
}

static json_object *find_role(const struct expansion *ex, const char *kind, const char *ns,
			      const char *name)
{
	json_for_each (ex->docs, o) {
		if (json_is(o, "kind", kind) && strcmp(kube_meta_str(o, "name"), name) == 0 &&
		    (strcmp(kind, "ClusterRole") == 0 ||
		     strcmp(kube_meta_str(o, "namespace"), ns) == 0))
			return o;
	}
	return NULL;
}

/* Returns whether `name` is the webhook server's, and the installation has none. */
static bool is_not_installed(const struct expansion *ex, const char *name)
{
	return ex->names && strcmp(name, "webhook-server") == 0 &&
	       !*kube_json_str(ex->names, "deployments/webhook-server");
}

static void add_permission(struct expansion *ex, const char *account, const char *ns,
			   const char *group, const char *resource, const char *verb,
			   const char *name)
{
	const char *slash = strchr(resource, '/');
	_cleanup_free_ char *plain = xstrndup(resource, strcspn(resource, "/"));

	if (is_not_installed(ex, account) || is_not_installed(ex, name))
		return;
	json_append(ex->out,
		    "{'account':%s, 'verb':%s, 'group':%s, 'resource':%s, 'subresource':%s, "
		    "'name':%s, 'namespace':%s}",
		    installed_name(ex, "serviceaccounts", account), verb, group, plain,
		    slash ? slash + 1 : "", installed_name(ex, plain, name), ns);
}

static void add_rule(struct expansion *ex, const char *account, const char *ns, json_object *rule)
{
	json_object *groups = kube_json_get(rule, "apiGroups");
	json_object *resources = kube_json_get(rule, "resources");
	json_object *verbs = kube_json_get(rule, "verbs");
	json_object *names = kube_json_get(rule, "resourceNames");
	size_t n_names = json_count(names) ? json_count(names) : 1;

	for (size_t g = 0; g < json_count(groups); g++)
		for (size_t i = 0; i < json_count(resources); i++)
			for (size_t v = 0; v < json_count(verbs); v++)
				for (size_t n = 0; n < n_names; n++)
					add_permission(ex, account, ns, text_at(groups, g),
						       text_at(resources, i), text_at(verbs, v),
						       text_at(names, n));
}

static void add_binding(struct expansion *ex, json_object *binding)
{
	json_object *ref = kube_json_get(binding, "roleRef");
	const char *ns = kube_meta_str(binding, "namespace");
	json_object *role =
		find_role(ex, kube_json_str(ref, "kind"), ns, kube_json_str(ref, "name"));

	json_for_each (kube_json_get(binding, "subjects"), subject)
		json_for_each (kube_json_get(role, "rules"), rule)
			add_rule(ex, kube_json_str(subject, "name"), installed_ns(ex, ns), rule);
}

json_object *permissions_name_map(json_object *deployment, json_object *daemonset)
{
	json_object *pod = kube_json_get(json_at(deployment, "spec", "template"), "spec"), *names;
	const char *secret = workload_env(deployment, "METALLB_ML_SECRET_NAME");
	const char *webhooks = workload_env(deployment, "METALLB_WEBHOOK_DEPLOYMENT");
	_cleanup_free_ char *keys = *secret ? xasprintf("%s-keys", secret) : xstrdup("");

	if (!deployment)
		return NULL;
	names = json_new("{'serviceaccounts/controller':%s, 'serviceaccounts/node-speaker':%s}",
			 kube_json_str(pod, "serviceAccountName"),
			 workload_env(deployment, "METALLB_SPEAKER_SERVICE_ACCOUNT"));
	json_set(names, "{'serviceaccounts/webhook-server':%s, 'deployments/controller':%s}",
		 webhooks, kube_meta_str(deployment, "name"));
	json_set(names, "{'deployments/webhook-server':%s, 'daemonsets/speaker':%s}", webhooks,
		 kube_meta_str(daemonset, "name"));
	json_set(names, "{'secrets/memberlist':%s, 'secrets/memberlist-keys':%s}", secret, keys);
	return names;
}

struct json_object *permissions_from_rbac(const char *yaml, const char *ns,
					  struct json_object *names, struct err *err)
{
	_cleanup_(json_putp) json_object *docs = json_new("[]"), *out = json_new("[]");
	struct expansion ex = {docs, out, names, ns};

	if (!yaml_parse_stream(yaml, strlen(yaml), collect_document, docs, err))
		return NULL;
	json_for_each (docs, o) {
		const char *kind = kube_json_str(o, "kind");

		if (strcmp(kind, "RoleBinding") == 0 || strcmp(kind, "ClusterRoleBinding") == 0)
			add_binding(&ex, o);
	}
	return json_object_get(out);
}

struct json_object *permissions_of_metallb_speakers(struct json_object *pods, const char *ns)
{
	/*
	 * Every MetalLB version that can gossip with our speakers lists these resources at startup.
	 * Newer versions list more resources.
	 */
	const struct {
		const char *resource, *ns;
	} lists[] = {{"namespaces", ""}, {"configmaps", ns}, {"secrets", ns}};
	json_object *out = json_new("[]");

	json_for_each (pods, pod) {
		const char *account = json_str_at(pod, "spec", "serviceAccountName");

		if (workload_kind_of(pod) != WORKLOAD_METALLB_SPEAKER || !*account ||
		    *kube_meta_str(pod, "deletionTimestamp") || json_find(out, "account", account))
			continue;
		for (size_t i = 0; i < ARRAY_SIZE(lists); i++)
			json_append(out,
				    "{'account':%s, 'verb':'list', 'resource':%s, 'namespace':%s, "
				    "'ofMetalLB':true}",
				    account, lists[i].resource, lists[i].ns);
	}
	return out;
}
