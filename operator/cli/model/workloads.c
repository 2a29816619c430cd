#include "operator/cli/model/workloads.h"

#include <string.h>

#include "metallb/xalloc.h"
#include "operator/coexist/rival.h"

static json_object *find_workload(const struct doctor_facts *f, enum doctor_fact fact,
				  enum rival_kind kind)
{
	const char *image;

	json_for_each (f->known[fact].value, o) {
		if (strcmp(kube_meta_str(o, "namespace"), f->ns) == 0 &&
		    rival_of(o, &image) == kind)
			return o;
	}
	return NULL;
}

json_object *doctor_find_ours(const struct doctor_facts *f, enum doctor_fact fact)
{
	return find_workload(f, fact,
			     fact == FACT_DAEMONSETS ? RIVAL_OUR_SPEAKER : RIVAL_OUR_OPERATOR);
}

json_object *doctor_find_metallb(const struct doctor_facts *f, enum doctor_fact fact)
{
	return find_workload(f, fact,
			     fact == FACT_DAEMONSETS ? RIVAL_METALLB_SPEAKER
						     : RIVAL_METALLB_CONTROLLER);
}

bool doctor_has_metallb(const struct doctor_facts *f)
{
	return doctor_find_metallb(f, FACT_DEPLOYMENTS) || doctor_find_metallb(f, FACT_DAEMONSETS);
}

const char *doctor_arg(const struct doctor_facts *f, enum doctor_fact fact, const char *name)
{
	json_object *ours = doctor_find_ours(f, fact);

	return doctor_workload_arg(ours ? ours : doctor_find_metallb(f, fact), name);
}

const char *doctor_workload_arg(json_object *o, const char *name)
{
	size_t len = strlen(name);

	json_for_each (workload_containers(o), container) {
		json_for_each (kube_json_get(container, "args"), entry) {
			const char *arg = json_object_get_string(entry);

			if (!arg)
				continue;
			arg += strspn(arg, "-");
			if (strncmp(arg, name, len) == 0 && (arg[len] == '=' || !arg[len]))
				return arg[len] ? arg + len + 1 : "true";
		}
	}
	return "";
}

const char *doctor_class(const struct doctor_facts *f)
{
	json_for_each (f->known[FACT_METALLBS].value, item) {
		const char *class = doctor_text(item, "spec", "loadBalancerClass");

		if (*class)
			return class;
	}
	return doctor_arg(f, FACT_DEPLOYMENTS, "lb-class");
}

const char *doctor_component(json_object *o)
{
	json_object *template = json_at(o, "spec", "template");
	json_object *meta = kube_json_get(template ? template : o, "metadata");

	return kube_json_str(kube_json_get(meta, "labels"), "component");
}

/* A Deployment's pods are created by a ReplicaSet named DEPLOYMENT-HASH. */
static bool is_about_workload(json_object *event, json_object *workload)
{
	const char *about = doctor_text(event, "involvedObject", "name");
	const char *name = kube_meta_str(workload, "name"), *dash = strrchr(about, '-');
	bool replica_set = strcmp(doctor_text(event, "involvedObject", "kind"), "ReplicaSet") == 0;
	size_t len = replica_set && dash ? (size_t)(dash - about) : strlen(about);

	return len == strlen(name) && strncmp(about, name, len) == 0;
}

const char *doctor_create_failure(const struct doctor_facts *f, json_object *workload,
				  struct buf *fix)
{
	json_object *events = f->known[FACT_EVENTS].value, *pods = f->known[FACT_PODS].value;
	/* Timestamps are RFC 3339 in UTC and compare as strings. */
	const char *since = kube_meta_str(workload, "creationTimestamp"), *message = NULL;

	json_for_each (pods, pod) {
		const char *created = kube_meta_str(pod, "creationTimestamp");

		if (strcmp(doctor_component(pod), doctor_component(workload)) == 0 &&
		    strcmp(created, since) > 0)
			since = created;
	}
	for (size_t i = 0; workload && i < doctor_count(events); i++) {
		json_object *e = doctor_item(events, i);

		if (!json_is(e, "reason", "FailedCreate") || !is_about_workload(e, workload) ||
		    strcmp(kube_json_str(e, "lastTimestamp"), since) < 0)
			continue;
		since = kube_json_str(e, "lastTimestamp");
		message = kube_json_str(e, "message");
	}
	if (message && strstr(message, "violates PodSecurity")) {
		buf_printf(fix,
			   "kubectl label --overwrite namespace %s "
			   "pod-security.kubernetes.io/enforce=privileged",
			   f->ns);
		return "Pod Security admission rejects the pods in this namespace";
	}
	if (message)
		buf_printf(fix, "kubectl -n %s get events --field-selector reason=FailedCreate",
			   f->ns);
	return message;
}

bool doctor_is_webhook_server(const struct doctor_facts *f, json_object *o)
{
	return strcmp(kube_meta_str(o, "namespace"), f->ns) == 0 &&
	       strcmp(doctor_component(o), "webhook-server") == 0;
}

char *doctor_leader(const struct doctor_facts *f)
{
	const char *holder = doctor_text(f->known[FACT_LEASE].value, "spec", "holderIdentity");

	return xstrndup(holder, strcspn(holder, "_")); /* POD_UID_RANDOM */
}

bool doctor_is_speaker(json_object *pod)
{
	return strcmp(doctor_component(pod), "speaker") == 0;
}

json_object *workload_containers(json_object *workload)
{
	return json_at(json_at(workload, "spec", "template"), "spec", "containers");
}
