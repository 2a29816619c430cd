/*
 * Expands the rules in config/rbac into individual permissions for SubjectAccessReviews. No I/O.
 */
#include <json-c/json.h>
#include <string.h>

#include "metallb/kube.h"
#include "metallb/xalloc.h"
#include "metallb/yaml.h"
#include "operator/cli/checks/checks.h"

#define WRITTEN_NS "metallb-system" /* the namespace in the manifests */

struct rights {
	json_object *docs, *out, *names;
	const char *ns;
};

static const char *real_name(const struct rights *r, const char *resource, const char *name)
{
	_cleanup_free_ char *key = xasprintf("%s/%s", resource, name);
	const char *other = kube_json_str(r->names, key);

	return *other ? other : name;
}

static bool keep(void *user, struct json_object *value, size_t line, struct err *err)
{
	(void)line;
	(void)err;
	json_object_array_add(user, json_object_get(value));
	return true;
}

static size_t length(json_object *list)
{
	return json_object_is_type(list, json_type_array) ? json_object_array_length(list) : 0;
}

static const char *text_at(json_object *list, size_t i)
{
	return i < length(list) ? json_object_get_string(json_object_array_get_idx(list, i)) : "";
}

static void set(json_object *o, const char *key, const char *value)
{
	json_object_object_add(o, key, json_object_new_string(value));
}

static const char *real_ns(const struct rights *r, const char *ns)
{
	return strcmp(ns, WRITTEN_NS) == 0 ? r->ns : ns;
}

static json_object *find_role(const struct rights *r, const char *kind, const char *ns,
			      const char *name)
{
	for (size_t i = 0; i < length(r->docs); i++) {
		json_object *o = json_object_array_get_idx(r->docs, i);

		if (strcmp(kube_json_str(o, "kind"), kind) == 0 &&
		    strcmp(kube_meta_str(o, "name"), name) == 0 &&
		    (strcmp(kind, "ClusterRole") == 0 ||
		     strcmp(kube_meta_str(o, "namespace"), ns) == 0))
			return o;
	}
	return NULL;
}

static void add_right(struct rights *r, const char *account, const char *ns, const char *group,
		      const char *resource, const char *verb, const char *name)
{
	const char *slash = strchr(resource, '/');
	_cleanup_free_ char *plain = xstrndup(resource, strcspn(resource, "/"));
	json_object *o = json_object_new_object();

	set(o, "account", real_name(r, "serviceaccounts", account));
	set(o, "verb", verb);
	set(o, "group", group);
	set(o, "resource", plain);
	set(o, "subresource", slash ? slash + 1 : "");
	set(o, "name", real_name(r, plain, name));
	set(o, "namespace", ns);
	json_object_array_add(r->out, o);
}

static void add_rule(struct rights *r, const char *account, const char *ns, json_object *rule)
{
	json_object *groups = kube_json_get(rule, "apiGroups");
	json_object *resources = kube_json_get(rule, "resources");
	json_object *verbs = kube_json_get(rule, "verbs");
	json_object *names = kube_json_get(rule, "resourceNames");
	size_t n_names = length(names) ? length(names) : 1;

	for (size_t g = 0; g < length(groups); g++)
		for (size_t i = 0; i < length(resources); i++)
			for (size_t v = 0; v < length(verbs); v++)
				for (size_t n = 0; n < n_names; n++)
					add_right(r, account, ns, text_at(groups, g),
						  text_at(resources, i), text_at(verbs, v),
						  text_at(names, n));
}

static void add_binding(struct rights *r, json_object *binding)
{
	json_object *ref = kube_json_get(binding, "roleRef");
	json_object *subjects = kube_json_get(binding, "subjects");
	const char *ns = kube_meta_str(binding, "namespace");
	json_object *role =
		find_role(r, kube_json_str(ref, "kind"), ns, kube_json_str(ref, "name"));
	json_object *rules = kube_json_get(role, "rules");

	for (size_t s = 0; s < length(subjects); s++)
		for (size_t i = 0; i < length(rules); i++)
			add_rule(r, kube_json_str(json_object_array_get_idx(subjects, s), "name"),
				 real_ns(r, ns), json_object_array_get_idx(rules, i));
}

static const char *variable(json_object *box, const char *name)
{
	json_object *env = kube_json_get(box, "env");

	for (size_t i = 0; i < length(env); i++) {
		json_object *item = json_object_array_get_idx(env, i);

		if (strcmp(kube_json_str(item, "name"), name) == 0)
			return kube_json_str(item, "value");
	}
	return "";
}

json_object *rights_names(json_object *deployment)
{
	json_object *template = kube_json_get(kube_json_get(deployment, "spec"), "template");
	json_object *pod = kube_json_get(template, "spec"),
		    *list = kube_json_get(pod, "containers");
	json_object *box = length(list) ? json_object_array_get_idx(list, 0) : NULL, *names;
	const char *secret = variable(box, "METALLB_ML_SECRET_NAME");
	const char *webhooks = variable(box, "METALLB_WEBHOOK_DEPLOYMENT");
	_cleanup_free_ char *keys = *secret ? xasprintf("%s-keys", secret) : xstrdup("");

	if (!box)
		return NULL;
	names = json_object_new_object();
	set(names, "serviceaccounts/controller", kube_json_str(pod, "serviceAccountName"));
	set(names, "serviceaccounts/node-speaker",
	    variable(box, "METALLB_SPEAKER_SERVICE_ACCOUNT"));
	set(names, "serviceaccounts/webhook-server", webhooks);
	set(names, "deployments/controller", kube_meta_str(deployment, "name"));
	set(names, "deployments/webhook-server", webhooks);
	set(names, "daemonsets/speaker", variable(box, "METALLB_DAEMONSET"));
	set(names, "secrets/memberlist", secret);
	set(names, "secrets/memberlist-keys", keys);
	return names;
}

struct json_object *rights_of(const char *yaml, const char *ns, struct json_object *names,
			      struct err *err)
{
	struct rights r = {json_object_new_array(), json_object_new_array(), names, ns};

	if (!yaml_parse_stream(yaml, strlen(yaml), keep, r.docs, err)) {
		json_object_put(r.docs);
		json_object_put(r.out);
		return NULL;
	}
	for (size_t i = 0; i < length(r.docs); i++) {
		json_object *o = json_object_array_get_idx(r.docs, i);
		const char *kind = kube_json_str(o, "kind");

		if (strcmp(kind, "RoleBinding") == 0 || strcmp(kind, "ClusterRoleBinding") == 0)
			add_binding(&r, o);
	}
	json_object_put(r.docs);
	return r.out;
}
