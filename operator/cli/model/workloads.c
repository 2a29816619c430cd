/*
 * Looks up our workloads and MetalLB's, their flags, and their pod creation failures. No I/O.
 */
#include <string.h>

#include "metallb/kube.h"
#include "operator/cli/checks/checks_impl.h"
#include "operator/coexist/rival.h"

static json_object *find_workload(const struct doctor *d, enum doctor_fact fact,
				  enum rival_kind kind, const char **image)
{
	json_object *list = d->f->known[fact].value;

	for (size_t i = 0; i < doctor_count(list); i++) {
		json_object *o = doctor_item(list, i);

		if (strcmp(kube_meta_str(o, "namespace"), d->f->ns) == 0 &&
		    rival_of(o, image) == kind)
			return o;
	}
	return NULL;
}

json_object *doctor_find_ours(const struct doctor *d, enum doctor_fact fact, const char **image)
{
	return find_workload(
		d, fact, fact == FACT_DAEMONSETS ? RIVAL_OUR_SPEAKER : RIVAL_OUR_OPERATOR, image);
}

json_object *doctor_find_metallb(const struct doctor *d, enum doctor_fact fact)
{
	const char *image;

	return find_workload(
		d, fact, fact == FACT_DAEMONSETS ? RIVAL_METALLB_SPEAKER : RIVAL_METALLB_CONTROLLER,
		&image);
}

bool doctor_has_metallb(const struct doctor *d)
{
	return doctor_find_metallb(d, FACT_DEPLOYMENTS) || doctor_find_metallb(d, FACT_DAEMONSETS);
}

const char *doctor_arg(const struct doctor *d, enum doctor_fact fact, const char *name)
{
	const char *image;
	json_object *ours = doctor_find_ours(d, fact, &image);

	return doctor_workload_arg(ours ? ours : doctor_find_metallb(d, fact), name);
}

const char *doctor_workload_arg(json_object *o, const char *name)
{
	json_object *template = kube_json_get(kube_json_get(o, "spec"), "template");
	json_object *containers = kube_json_get(kube_json_get(template, "spec"), "containers");
	size_t len = strlen(name);

	for (size_t c = 0; c < doctor_count(containers); c++) {
		json_object *args = kube_json_get(doctor_item(containers, c), "args");

		for (size_t i = 0; i < doctor_count(args); i++) {
			const char *arg = json_object_get_string(doctor_item(args, i));

			if (!arg)
				continue;
			arg += strspn(arg, "-");
			if (strncmp(arg, name, len) == 0 && (arg[len] == '=' || !arg[len]))
				return arg[len] ? arg + len + 1 : "true";
		}
	}
	return "";
}

const char *doctor_class(const struct doctor *d)
{
	json_object *list = d->f->known[FACT_METALLBS].value;

	for (size_t i = 0; i < doctor_count(list); i++) {
		const char *class = doctor_text(doctor_item(list, i), "spec", "loadBalancerClass");

		if (*class)
			return class;
	}
	return doctor_arg(d, FACT_DEPLOYMENTS, "lb-class");
}

const char *doctor_component(json_object *o)
{
	json_object *template = kube_json_get(kube_json_get(o, "spec"), "template");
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

const char *doctor_create_failure(const struct doctor *d, json_object *workload, struct buf *fix)
{
	json_object *events = d->f->known[FACT_EVENTS].value, *pods = d->f->known[FACT_PODS].value;
	/* Timestamps are RFC 3339 in UTC and compare as strings. */
	const char *since = kube_meta_str(workload, "creationTimestamp"), *message = NULL;

	for (size_t i = 0; i < doctor_count(pods); i++) {
		json_object *pod = doctor_item(pods, i);
		const char *created = kube_meta_str(pod, "creationTimestamp");

		if (strcmp(doctor_component(pod), doctor_component(workload)) == 0 &&
		    strcmp(created, since) > 0)
			since = created;
	}
	for (size_t i = 0; workload && i < doctor_count(events); i++) {
		json_object *e = doctor_item(events, i);

		if (strcmp(kube_json_str(e, "reason"), "FailedCreate") != 0 ||
		    !is_about_workload(e, workload) ||
		    strcmp(kube_json_str(e, "lastTimestamp"), since) < 0)
			continue;
		since = kube_json_str(e, "lastTimestamp");
		message = kube_json_str(e, "message");
	}
	if (message && strstr(message, "violates PodSecurity")) {
		buf_printf(fix,
			   "kubectl label --overwrite namespace %s "
			   "pod-security.kubernetes.io/enforce=privileged",
			   d->f->ns);
		return "Pod Security admission rejects the pods in this namespace";
	}
	if (message)
		buf_printf(fix, "kubectl -n %s get events --field-selector reason=FailedCreate",
			   d->f->ns);
	return message;
}
