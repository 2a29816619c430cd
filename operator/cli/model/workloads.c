/* SPDX-License-Identifier: Apache-2.0 */
#include "operator/cli/model/workloads.h"

#include <string.h>

#include "metallb/clock.h"
#include "metallb/flags.h"
#include "metallb/keys.h"
#include "metallb/table.h"
#include "metallb/xalloc.h"
#include "operator/cli/model/admission.h"
#include "operator/install/render.h"
#include "operator/install/rollout.h"

/* How long the scheduler may still count the previous pod's host ports and resources. */
#define SCHEDULER_LAG (5 * USEC_PER_SEC)

static json_object *find_workload(const struct facts *f, enum fact fact, enum workload_kind kind)
{
	json_for_each (f->results[fact].value, o) {
		if (strcmp(kube_meta_str(o, "namespace"), f->ns) == 0 &&
		    workload_kind_of(o) == kind)
			return o;
	}
	return NULL;
}

json_object *workload_find_ours(const struct facts *f, enum fact fact)
{
	return find_workload(
		f, fact, fact == FACT_DAEMONSETS ? WORKLOAD_OUR_SPEAKER : WORKLOAD_OUR_OPERATOR);
}

json_object *workload_find_metallb(const struct facts *f, enum fact fact)
{
	return find_workload(f, fact,
			     fact == FACT_DAEMONSETS ? WORKLOAD_METALLB_SPEAKER
						     : WORKLOAD_METALLB_CONTROLLER);
}

json_object *workload_find_metallb_operator(const struct facts *f)
{
	json_for_each (f->results[FACT_DEPLOYMENTS].value, o)
		if (strcmp(kube_meta_str(o, "namespace"), f->ns) == 0 &&
		    strcmp(kube_meta_str(o, "name"), "metallb-operator-controller-manager") == 0)
			return o;
	return NULL;
}

bool workload_is_from_operator(json_object *o)
{
	return json_find(json_at(o, "metadata", "ownerReferences"), "kind", "MetalLB");
}

json_object *workload_find_speakers(const struct facts *f)
{
	return workload_find_ours(f, FACT_DAEMONSETS) ?: workload_find_metallb(f, FACT_DAEMONSETS);
}

const char *workload_frr_k8s_namespace(const struct facts *f, json_object *speakers)
{
	const char *flag = workload_arg(speakers, "frrk8s-namespace");
	const char *env = workload_env(speakers, "FRRK8S_NAMESPACE");

	if (!strstr(workload_env(speakers, "METALLB_BGP_TYPE"), "frr-k8s"))
		return NULL;
	if (*flag)
		return flag;
	return *env ? env : f->ns;
}

/* Only some distributions of frr-k8s have the label. */
bool workload_runs_frr_k8s(json_object *o)
{
	json_object *containers = workload_containers(o);

	return json_is(json_at(o, "metadata", "labels"), "app.kubernetes.io/component",
		       "frr-k8s") ||
	       (json_find(containers, "name", "frr") && !json_find(containers, "name", "speaker"));
}

json_object *workload_find_frr_k8s(const struct facts *f)
{
	json_for_each (f->results[FACT_DAEMONSETS].value, o)
		if (strstr(kube_meta_str(o, "name"), "frr-k8s"))
			return o;
	return NULL;
}

json_object *workload_find_bundled_frr_k8s(const struct facts *f, json_object *speaker)
{
	static const char instance[] = "app.kubernetes.io/instance";
	const char *release = kube_json_str(json_at(speaker, "metadata", "labels"), instance);

	json_for_each (f->results[FACT_DAEMONSETS].value, o) {
		json_object *labels = json_at(o, "metadata", "labels");

		if (*release && json_is(labels, instance, release) &&
		    json_is(labels, "app.kubernetes.io/name", "frr-k8s") &&
		    strcmp(kube_meta_str(o, "namespace"), f->ns) == 0)
			return o;
	}
	return NULL;
}

json_object *pod_find_on_node(const struct facts *f, const char *node, enum workload_kind kind)
{
	json_for_each (f->results[FACT_PODS].value, pod)
		if (strcmp(pod_target_node(pod), node) == 0 && workload_kind_of(pod) == kind)
			return pod;
	return NULL;
}

bool facts_have_metallb(const struct facts *f)
{
	return workload_find_metallb(f, FACT_DEPLOYMENTS) ||
	       workload_find_metallb(f, FACT_DAEMONSETS);
}

bool facts_have_only_metallb(const struct facts *f)
{
	return facts_have_metallb(f) && !f->results[FACT_DEPLOYMENTS].error &&
	       !f->results[FACT_DAEMONSETS].error && !workload_find_ours(f, FACT_DEPLOYMENTS) &&
	       !workload_find_ours(f, FACT_DAEMONSETS);
}

size_t facts_count_replaced_speakers(const struct facts *f)
{
	_cleanup_(table_fini) struct table ours = {0}; /* the images that our speakers report */
	const char *image;
	size_t n = 0;

	json_for_each (f->results[FACT_CONFIG_STATES].value, state)
		table_set(&ours, render_annotation(state, ANNOTATION_SPEAKER_IMAGE), state);
	json_for_each (f->results[FACT_PODS].value, pod)
		n += workload_classify(pod, &image) == WORKLOAD_METALLB_SPEAKER && *image &&
		     table_find(&ours, image);
	return n;
}

const char *facts_speaker_selector(const struct facts *f)
{
	json_object *speaker = workload_find_metallb(f, FACT_DAEMONSETS);

	return speaker && !pod_is_speaker(speaker) ? "app.kubernetes.io/component=speaker"
						   : "component=speaker";
}

const char *args_next(json_object *args, size_t *pos, const char **value)
{
	while (*pos < json_count(args)) {
		const char *arg = json_object_get_string(json_item(args, (*pos)++));
		const char *next = json_object_get_string(json_item(args, *pos));

		if (!arg || *arg != '-')
			continue;
		if (strchr(arg, '='))
			*value = strchr(arg, '=') + 1;
		else
			*value = next && *next != '-' ? next : "true";
		return arg + strspn(arg, "-");
	}
	return NULL;
}

static const char *find_arg(json_object *args, const char *name, const char *found)
{
	const char *flag, *value;

	for (size_t pos = 0; (flag = args_next(args, &pos, &value));)
		if (strcspn(flag, "=") == strlen(name) && strncmp(flag, name, strlen(name)) == 0)
			found = value;
	return found;
}

const char *workload_arg(json_object *o, const char *name)
{
	const char *found = "";

	json_for_each (workload_containers(o), container)
		found = find_arg(kube_json_get(container, "args"), name,
				 find_arg(kube_json_get(container, "command"), name, found));
	return found;
}

bool workload_flag(json_object *o, const char *name, bool fallback)
{
	bool on;

	return flag_parse_bool(workload_arg(o, name), &on) ? on : fallback;
}

const char *workload_env(json_object *o, const char *name)
{
	json_for_each (workload_containers(o), container)
		json_for_each (kube_json_get(container, "env"), var)
			if (json_is(var, "name", name))
				return kube_json_str(var, "value");
	return "";
}

bool facts_operator_manages_speakers(const struct facts *f)
{
	return workload_flag(workload_find_ours(f, FACT_DEPLOYMENTS), "manage-speakers", true);
}

const char *workload_component(json_object *o)
{
	json_object *pod = json_at(o, "spec", "template") ?: o;

	return kube_json_str(json_at(pod, "metadata", "labels"), "component");
}

/*
 * Returns whether the Event is about the workload or its ReplicaSet. A Deployment's pods are
 * created by a ReplicaSet named DEPLOYMENT-HASH.
 */
static bool is_about_workload(json_object *event, json_object *workload)
{
	const char *about = json_str_at(event, "involvedObject", "name");
	const char *name = kube_meta_str(workload, "name"), *dash = strrchr(about, '-');
	bool replica_set = strcmp(json_str_at(event, "involvedObject", "kind"), "ReplicaSet") == 0;
	size_t len = replica_set && dash ? (size_t)(dash - about) : strlen(about);

	return len == strlen(name) && strncmp(about, name, len) == 0;
}

/*
 * A tenant can imitate our workloads and their Events in its own namespace, but cannot create
 * metallb.io resources. Without one of those, the advice would give the tenant privileged pods.
 */
static void suggest_pod_security(const struct facts *f, struct fix *fix)
{
	if (json_count(f->results[FACT_METALLBS].value) == 0 &&
	    json_count(f->results[FACT_CONFIG_STATES].value) == 0) {
		buf_add_str(&fix->text,
			    "check that an administrator installed this workload; found no MetalLB "
			    "resource or ConfigurationState in its namespace");
		return;
	}
	buf_add_str(&fix->text, "label the namespace for Pod Security admission");
	fix_suggest(fix, f->kubectl_flags,
		    "kubectl label --overwrite namespace %s "
		    "pod-security.kubernetes.io/enforce=privileged",
		    f->ns);
}

bool daemonset_selects_no_node(json_object *o)
{
	struct rollout r;

	rollout_read(o, &r);
	return r.observed && r.desired == 0 && json_at(o, "status", "desiredNumberScheduled");
}

/* Appends the remedy for rejected pods. Returns the error, which is `event` (may be NULL) by
 * default. */
static const char *suggest_for_rejection(const struct facts *f, json_object *workload,
					 const char *event, struct fix *fix)
{
	bool suspected = admission_is_suspected(f, workload);

	if (suspected && admission_result(f) == ADMISSION_DENIES_NET_ADMIN) {
		admission_suggest(f, fix);
		return kube_json_str(f->results[FACT_ADMISSION].value, "message");
	}
	if (event && strstr(event, "PodSecurity")) {
		suggest_pod_security(f, fix);
		return event;
	}
	if (event)
		buf_add_str(&fix->text,
			    "change the quota or admission policy that the error names");
	/* The user may lack the permission for a dry run, or be exempt from the policy. */
	if (suspected)
		buf_printf(&fix->text,
			   "%sif a policy denies the capability NET_ADMIN, set dataPlane.enabled: "
			   "false",
			   event ? "; " : "");
	return event;
}

const char *workload_create_failure(const struct facts *f, json_object *workload, struct fix *fix)
{
	json_object *events = f->results[FACT_EVENTS].value, *pods = f->results[FACT_PODS].value;
	/* Timestamps are RFC 3339 in UTC and compare as strings. */
	const char *since = kube_meta_str(workload, "creationTimestamp"), *message = NULL;

	if (daemonset_selects_no_node(workload))
		return NULL;
	json_for_each (pods, pod) {
		const char *created = kube_meta_str(pod, "creationTimestamp");

		if (strcmp(workload_component(pod), workload_component(workload)) == 0 &&
		    strcmp(created, since) > 0)
			since = created;
	}
	for (size_t i = 0; workload && i < json_count(events); i++) {
		json_object *e = json_item(events, i);

		if (!json_is(e, "reason", "FailedCreate") || !is_about_workload(e, workload) ||
		    strcmp(kube_json_str(e, "lastTimestamp"), since) < 0)
			continue;
		since = kube_json_str(e, "lastTimestamp");
		message = kube_json_str(e, "message");
	}
	return suggest_for_rejection(f, workload, message, fix);
}

json_object *pod_creation_warning(const struct facts *f, json_object *pod)
{
	json_object *container = pod_unready_container(pod);
	json_object *newest = NULL;

	if (!json_is(json_at(container, "state", "waiting"), "reason", "ContainerCreating"))
		return NULL;
	json_for_each (f->results[FACT_EVENTS].value, e) {
		json_object *about = kube_json_get(e, "involvedObject");

		if (json_is(e, "type", "Warning") && json_is(about, "kind", "Pod") &&
		    json_is(about, "name", kube_meta_str(pod, "name")) &&
		    strcmp(kube_json_str(e, "lastTimestamp"),
			   kube_json_str(newest, "lastTimestamp")) >= 0)
			newest = e;
	}
	return newest;
}

bool workload_is_webhook_server(const struct facts *f, json_object *o)
{
	return strcmp(kube_meta_str(o, "namespace"), f->ns) == 0 &&
	       strcmp(workload_component(o), "webhook-server") == 0;
}

bool workload_is_canary(const struct facts *f, json_object *o)
{
	return strcmp(kube_meta_str(o, "namespace"), f->ns) == 0 &&
	       strcmp(workload_component(o), "canary") == 0;
}

bool workload_is_allocation_only(json_object *o)
{
	return json_is(json_at(o, "metadata", "annotations"), ANNOTATION_ALLOCATION_ONLY, "true");
}

char *lease_holder_pod(json_object *lease)
{
	const char *holder = json_str_at(lease, "spec", "holderIdentity");

	return xstrndup(holder, strcspn(holder, "_")); /* holder is <pod>_<UID>_<random> */
}

static bool is_recent(const struct facts *f, const char *timestamp, usec_t max_age)
{
	usec_t at;

	return clock_parse_rfc3339(timestamp, &at) && f->now - at < max_age;
}

static json_object *running_state(json_object *pod)
{
	return json_at(pod_unready_container(pod), "state", "running");
}

bool pod_runs_unready(json_object *pod)
{
	return running_state(pod) && !json_flag(pod_unready_container(pod), "ready") &&
	       !json_true_condition(pod, "Ready") && !*kube_meta_str(pod, "deletionTimestamp");
}

bool pod_started_within(const struct facts *f, json_object *pod, usec_t time)
{
	return is_recent(f, kube_json_str(running_state(pod), "startedAt"), time);
}

bool pod_is_starting(const struct facts *f, json_object *pod)
{
	return !json_true_condition(pod, "Ready") && !*kube_meta_str(pod, "deletionTimestamp") &&
	       json_object_get_int64(kube_json_get(pod_unready_container(pod), "restartCount")) ==
		       0 &&
	       pod_started_within(f, pod, POD_START_TIME);
}

bool pod_starts_normally(const struct facts *f, json_object *pod)
{
	json_object *unscheduled = pod_scheduling_failure(pod);

	if (unscheduled &&
	    !is_recent(f, kube_json_str(unscheduled, "lastTransitionTime"), SCHEDULER_LAG))
		return false;
	json_for_each (json_at(pod, "status", "containerStatuses"), container) {
		const char *waiting =
			json_str_at(kube_json_get(container, "state"), "waiting", "reason");

		if (json_object_get_int64(kube_json_get(container, "restartCount")) > 0 ||
		    (*waiting && strcmp(waiting, "ContainerCreating") != 0 &&
		     strcmp(waiting, "PodInitializing") != 0))
			return false;
	}
	return is_recent(f, kube_meta_str(pod, "creationTimestamp"), POD_START_TIME);
}

bool pod_is_in_transition(const struct facts *f, json_object *pod)
{
	const char *deleted = kube_meta_str(pod, "deletionTimestamp");
	json_object *ready = json_true_condition(pod, "Ready");

	if (*deleted)
		return is_recent(f, deleted, POD_SETTLE_TIME);
	return pod_starts_normally(f, pod) &&
	       (!ready ||
		is_recent(f, kube_json_str(ready, "lastTransitionTime"), POD_SETTLE_TIME));
}

bool pod_is_speaker(json_object *pod)
{
	return strcmp(workload_component(pod), "speaker") == 0;
}

json_object *workload_containers(json_object *workload)
{
	return json_at(json_at(workload, "spec", "template") ?: workload, "spec", "containers");
}

json_object *pod_scheduling_failure(json_object *pod)
{
	json_for_each (json_at(pod, "status", "conditions"), condition)
		if (json_is(condition, "type", "PodScheduled") &&
		    json_is(condition, "status", "False"))
			return condition;
	return NULL;
}
