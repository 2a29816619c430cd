/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Checks the installation itself: workloads, leader election,
 * webhooks, RBAC permissions and configuration. No I/O.
 */
#include <string.h>
#include <sys/param.h>

#include "metallb/buf.h"
#include "metallb/clock.h"
#include "metallb/xalloc.h"
#include "operator/cli/checks/checks_impl.h"
#include "operator/cli/model/admission.h"
#include "operator/cli/model/rollouts.h"
#include "operator/coexist/workload.h"
#include "operator/install/rollout.h"

#define MAX_NAMES 5 /* maximum number of items listed by name */

/* The longest expected time from a speaker's shutdown to the creation of its successor's pod. */
#define POD_CREATE_TIME (20 * USEC_PER_SEC)
/* The longest expected time until a running operator acquires a released Lease. */
#define HANDOVER_TIME (10 * USEC_PER_SEC)

#define FIX_EGRESS "check that NetworkPolicies let the pod reach the API server"
#define FIX_IMAGE  "check the image name and the pull secret, or import the image on the node"
#define FIX_OLD_SPEAKERS                                                                           \
	"finish the rollout or roll back, and meanwhile delete the pod of any MetalLB speaker "    \
	"that restarts; with Helm or Flux, an upgrade with speaker.updateStrategy.type=OnDelete "  \
	"restores the permissions"

/* Clamps an int32 API field to 0..INT32_MAX, because API responses are untrusted. */
static int64_t clamped_int(json_object *o, const char *outer, const char *inner)
{
	int64_t v = json_int_at(o, outer, inner);

	if (v < 0)
		return 0;
	return MIN(v, INT32_MAX);
}

/* ---- workloads ---- */

/* Returns why the pod waits, such as "Unschedulable" or "ErrImagePull", or else its phase. */
static const char *waiting_reason(json_object *pod, const char **message)
{
	json_object *unscheduled = pod_scheduling_failure(pod);

	if (unscheduled) {
		*message = kube_json_str(unscheduled, "message");
		return kube_json_str(unscheduled, "reason");
	}
	json_for_each (json_at(pod, "status", "containerStatuses"), item) {
		json_object *state = kube_json_get(item, "state");
		const char *reason = json_str_at(state, "waiting", "reason");

		*message = json_str_at(state, "waiting", "message");
		if (*reason)
			return reason;
	}
	*message = "";
	return kube_json_str(kube_json_get(pod, "status"), "phase");
}

/* Adds the next troubleshooting step for the pod to the last finding. */
static void suggest_pod_command(struct checker *ck, json_object *pod, const char *reason)
{
	const char *name = kube_meta_str(pod, "name");
	json_object *last = json_at(pod_unready_container(pod), "lastState", "terminated");

	/*
	 * A container that exited cleanly was stopped by the kubelet, so the cause is in the pod's
	 * Events and not in its log: a probe has failed, or the pod's new image cannot be pulled.
	 */
	if (strcmp(reason, "CrashLoopBackOff") == 0 && !json_is(last, "reason", "Completed"))
		check_suggest(ck, "kubectl -n %s logs %s --previous", ck->f->ns, name);
	else if (strcmp(reason, "Running") == 0)
		check_suggest(ck, "kubectl -n %s logs %s", ck->f->ns, name);
	else
		check_suggest(ck, "kubectl -n %s describe pod %s", ck->f->ns, name);
}

static const struct reported_health *health_of(const struct checker *ck, json_object *pod)
{
	return cluster_health_node(&ck->cluster->health, pod_target_node(pod));
}

/* Returns true if the pod and its node are both not Ready, even if the pod's phase is Running. */
static bool is_on_unready_node(const struct checker *ck, json_object *pod)
{
	json_object *node = health_of(ck, pod)->node;

	return node && !json_true_condition(node, "Ready") && !json_true_condition(pod, "Ready");
}

/* Returns whether a failed node, a start or a rolling restart explains why the pod is not Ready. */
static bool is_explained(const struct checker *ck, json_object *pod)
{
	const struct reported_health *rh = health_of(ck, pod);

	if (*kube_meta_str(pod, "deletionTimestamp") &&
	    (!pod_is_speaker(pod) || json_is(kube_json_get(pod, "status"), "phase", "Succeeded")))
		return true;
	return is_on_unready_node(ck, pod) || pod_is_starting(ck->f, pod) ||
	       (rh->entry.state == NODE_DOWN && rh->failed) ||
	       (pod == rh->pod && (rh->replacing || reported_health_has_finding(rh)));
}

/* Reports the NotReady nodes that have metallb-c pods. */
static void report_nodes(struct checker *ck)
{
	json_for_each (ck->f->results[FACT_PODS].value, pod) {
		const char *node = pod_target_node(pod);

		if (!is_on_unready_node(ck, pod) ||
		    reported_health_has_finding(health_of(ck, pod)) ||
		    workload_kind_of(pod) == WORKLOAD_UNRELATED)
			continue;
		check_report_on(ck, ABOUT(.node = node, .label = kube_meta_str(pod, "name")), BAD,
				NULL, "node %s is not Ready; affected pods: {}", node);
		check_suggest(ck, "kubectl describe node %s", node);
	}
}

static bool is_pod_of(json_object *pod, json_object *workload)
{
	return workload_kind_of(pod) == workload_kind_of(workload) &&
	       strcmp(workload_component(pod), workload_component(workload)) == 0;
}

static int64_t count_pods(const struct checker *ck, json_object *workload)
{
	int64_t n = 0;

	json_for_each (ck->f->results[FACT_PODS].value, pod)
		n += is_pod_of(pod, workload);
	return n;
}

/* An evicted pod can remain for days after it has been replaced. */
static bool has_terminated(json_object *pod)
{
	json_object *status = kube_json_get(pod, "status");

	return json_is(status, "phase", "Failed") || json_is(status, "phase", "Succeeded");
}

/*
 * Reports the workload's pods that are not Ready, and returns their number. `covered` means that
 * other pods do their work meanwhile, so that only a failure to start is a problem.
 */
static int64_t report_pods(struct checker *ck, json_object *workload, bool covered)
{
	const char *message;
	enum workload_kind kind = workload_kind_of(workload);
	bool is_speaker = kind == WORKLOAD_OUR_SPEAKER || kind == WORKLOAD_METALLB_SPEAKER;
	int64_t n = 0, named = 0;

	json_for_each (ck->f->results[FACT_PODS].value, pod) {
		if (!is_pod_of(pod, workload) || json_true_condition(pod, "Ready") ||
		    (covered && has_terminated(pod)))
			continue;
		n++;
		if (is_explained(ck, pod) || (covered && pod_starts_normally(ck->f, pod)) ||
		    ++named > MAX_NAMES)
			continue;
		const char *reason = waiting_reason(pod, &message), *node = pod_target_node(pod);
		const char *fix = strstr(reason, "Image") ? FIX_IMAGE : NULL;

		if (!is_speaker && !workload_is_canary(ck->f, pod) &&
		    strcmp(reason, "Running") == 0)
			fix = FIX_EGRESS;
		if (!*message)
			message = kube_json_str(pod_creation_warning(ck->f, pod), "message");
		check_report_on(ck, ABOUT(.node = is_speaker ? node : NULL), BAD, fix,
				"pod %s%s%s is not Ready: %s%s%s", kube_meta_str(pod, "name"),
				*node ? " on node " : "", node, reason, *message ? ": " : "",
				message);
		suggest_pod_command(ck, pod, reason);
	}
	return n;
}

void check_report_failed_pods(struct checker *ck, json_object *workload)
{
	report_pods(ck, workload, true);
}

/* Reports why the workload lacks pods, and returns true, if the cause is known. Always sets `fix`.
 */
static bool report_create_failure(struct checker *ck, json_object *o, const char *component,
				  struct fix *fix)
{
	const char *failure = workload_create_failure(ck->f, o, fix);

	if (!failure)
		return false;
	check_report(ck, BAD, NULL, "%s pods cannot be created: %s", component, failure);
	check_set_fix(ck, fix);
	return true;
}

static void report_ready(struct checker *ck, json_object *o, const char *component, int64_t have,
			 int64_t want, bool lacks_pods)
{
	_cleanup_(fix_fini) struct fix fix = {0};

	if (have >= want) {
		check_report(ck, OK, NULL, "%s: %lld of %lld pods are Ready", component,
			     (long long)have, (long long)want);
	} else if (!lacks_pods || !report_create_failure(ck, o, component, &fix)) {
		check_report(ck, lacks_pods ? BAD : NOTE, NULL, "%lld of %lld %s pods are Ready",
			     (long long)have, (long long)want, component);
		check_set_fix(ck, &fix);
	}
}

static void check_deployment(struct checker *ck, json_object *o, const char *component)
{
	const char *ns = ck->f->ns, *name = kube_meta_str(o, "name");
	int64_t want = clamped_int(o, "spec", "replicas");
	int64_t have = clamped_int(o, "status", "readyReplicas");
	size_t n_problems = ck->n_problems;
	int64_t unready = deployment_is_rolled_out(o) ? 0 : report_pods(ck, o, have > 0);
	json_object *failure = deployment_failure(o);

	if (want == 0) {
		/* MetalLB's controller has no leader election, so it must run only once. */
		const char *replicas = facts_have_only_metallb(ck->f) ? "1" : "2";

		check_report(ck, BAD, NULL, "the %s has spec.replicas: 0", component);
		check_suggest(ck, "kubectl -n %s scale deployment %s --replicas=%s", ns, name,
			      replicas);
	} else if (deployment_is_paused(o)) {
		check_report(ck, BAD, NULL, "the rollout of the %s is paused", component);
		check_suggest(ck, "kubectl -n %s rollout resume deployment %s", ns, name);
	} else if (failure) {
		check_report(ck, BAD, NULL, "the rollout of the %s is stalled: %s", component,
			     kube_json_str(failure, "message"));
		check_suggest(ck, "kubectl -n %s describe deployment %s", ns, name);
	} else if (have > 0 && deployment_is_outdated(o)) {
		if (ck->n_problems == n_problems)
			check_report(ck, WAIT, NULL, "the rollout of the %s is incomplete",
				     component);
	} else {
		report_ready(ck, o, component, have, want, unready < want - have);
	}
}

/* Returns the number of speakers that are being replaced, except those whose pod is overdue. */
static int64_t count_replacing(const struct checker *ck)
{
	int64_t n = 0;

	table_for_each (&ck->cluster->health.nodes, e) {
		const struct reported_health *rh = e->value;
		bool overdue = !rh->pod && rh->entry.state == NODE_RESTARTING &&
			       ck->f->now - rh->since > POD_CREATE_TIME;

		n += rh->replacing && !overdue;
	}
	return n;
}

static void check_speakers(struct checker *ck, json_object *o)
{
	int64_t want = clamped_int(o, "status", "desiredNumberScheduled");
	int64_t have = clamped_int(o, "status", "numberReady");
	_cleanup_(fix_fini) struct fix fix = {0};
	int64_t unready = 0;

	/* Only the nodes' health shows whether a speaker pod is being replaced. */
	if (ck->f->results[FACT_CONFIG_STATES].error)
		return;
	if (have < want || clamped_int(o, "status", "updatedNumberScheduled") < want)
		unready = report_pods(ck, o, have >= want);
	if (want > 0)
		report_ready(ck, o, "speaker", have, want,
			     unready + count_replacing(ck) < want - have);
	else if (!report_create_failure(ck, o, "speaker", &fix))
		check_report(ck, BAD,
			     "correct spec.nodeSelector of the MetalLB resource (Helm value: "
			     "speaker.nodeSelector)",
			     "the speaker is not scheduled on any node");
}

/* Outside of a rollout, a missing canary is only a warning of check_canary(). */
static void check_canary_rollout(struct checker *ck, json_object *o)
{
	int64_t want = clamped_int(o, "status", "desiredNumberScheduled");
	size_t n_problems = ck->n_problems;

	if (clamped_int(o, "status", "updatedNumberScheduled") >= want)
		return;
	report_pods(ck, o, true);
	/* The DaemonSet controller tries to create a pod before it reports the pod as missing. */
	if (clamped_int(o, "status", "currentNumberScheduled") < want && count_pods(ck, o) < want)
		report_ready(ck, o, "canary", clamped_int(o, "status", "numberReady"), want, true);
	else if (ck->n_problems == n_problems)
		check_report(ck, WAIT, NULL, "the rollout of the canary is incomplete");
}

/* Returns the namespace of any Deployment of our operator, or NULL. */
static const char *find_operator_namespace(const struct facts *f)
{
	json_for_each (f->results[FACT_DEPLOYMENTS].value, item)
		if (workload_kind_of(item) == WORKLOAD_OUR_OPERATOR)
			return kube_meta_str(item, "namespace");
	return NULL;
}

/* If the operator runs in another namespace, suggests that instead of a second installation. */
static void report_missing_component(struct checker *ck, const char *component)
{
	const struct facts *f = ck->f;
	const char *elsewhere = find_operator_namespace(f);
	_cleanup_(fix_fini) struct fix fix = {0};

	if (!facts_operator_manages_speakers(f))
		buf_add_str(&fix.text,
			    "set the Helm value speaker.enabled=true, or deploy the speakers");
	else if (workload_find_ours(f, FACT_DEPLOYMENTS))
		fix_suggest(&fix, f->kubectl_flags, "kubectl -n %s describe metallb", f->ns);
	else if (elsewhere)
		fix_suggest(&fix, f->kubectl_flags, "kubectl metallb status -n %s", elsewhere);
	else
		buf_add_str(&fix.text, FIX_INSTALL);
	check_report(ck, BAD, NULL, "the %s is not installed in namespace %s", component, f->ns);
	check_set_fix(ck, &fix);
}

static void check_metallb_workloads(struct checker *ck)
{
	json_object *controller = workload_find_metallb(ck->f, FACT_DEPLOYMENTS);
	json_object *speakers = workload_find_metallb(ck->f, FACT_DAEMONSETS);

	if (controller)
		check_deployment(ck, controller, "controller");
	if (speakers)
		check_speakers(ck, speakers);
	if (!controller || !speakers)
		check_report(ck, BAD,
			     "restore it from MetalLB's manifest or chart, or finish the migration",
			     "MetalLB's %s is not installed in namespace %s",
			     controller ? "speaker" : "controller", ck->f->ns);
}

void check_workloads(struct checker *ck)
{
	json_object *controller = workload_find_ours(ck->f, FACT_DEPLOYMENTS);
	json_object *speakers = workload_find_ours(ck->f, FACT_DAEMONSETS);

	report_nodes(ck);
	if (facts_have_only_metallb(ck->f)) {
		check_metallb_workloads(ck);
		return;
	}
	if (controller)
		check_deployment(ck, controller, "operator");
	else
		report_missing_component(ck, "operator");
	/* This Deployment is absent if the webhooks are disabled or served by the operator. */
	json_for_each (ck->f->results[FACT_DEPLOYMENTS].value, o)
		if (workload_is_webhook_server(ck->f, o))
			check_deployment(ck, o, "webhook server");
	if (ck->cluster->settings.allocation_only)
		check_report(ck, NOTE, NULL,
			     "the speakers are disabled: another program must announce the VIPs");
	else if (speakers)
		check_speakers(ck, speakers);
	else
		report_missing_component(ck, "speaker");
	json_for_each (ck->f->results[FACT_DAEMONSETS].value, o)
		if (workload_is_canary(ck->f, o))
			check_canary_rollout(ck, o);
}

/* Checks speakers that Helm or the administrator deploys, using only their DaemonSet. */
static void check_unmanaged_rollout(struct checker *ck)
{
	json_object *daemonset = workload_find_ours(ck->f, FACT_DAEMONSETS);
	int64_t desired = clamped_int(daemonset, "status", "desiredNumberScheduled");
	int64_t updated = clamped_int(daemonset, "status", "updatedNumberScheduled");
	const char *name = kube_meta_str(daemonset, "name");

	if (json_count(ck->f->results[FACT_METALLBS].value) > 0)
		check_report(ck, WARN,
			     "set Helm values or speaker flags instead, and delete the resource",
			     "the MetalLB resource is ignored, because the operator does not "
			     "manage the speakers");
	if (!daemonset)
		return; /* check_workloads() reports this. */
	if (updated < desired)
		check_report(ck, NOTE, NULL, "DaemonSet %s has updated %lld of %lld nodes", name,
			     (long long)updated, (long long)desired);
	else
		check_report(ck, OK, NULL, "DaemonSet %s is up to date", name);
}

static void report_degraded(struct checker *ck, const char *name, json_object *condition)
{
	_cleanup_(fix_fini) struct fix fix = {0};

	if (admission_result(ck->f) == ADMISSION_DENIES_NET_ADMIN)
		admission_suggest(ck->f, &fix);
	check_report(ck, BAD, NULL, "MetalLB %s is Degraded: %s", name,
		     kube_json_str(condition, "message"));
	check_set_fix(ck, &fix);
}

/* Checks the speaker rollout, using the conditions of the MetalLB resource. */
void check_rollout(struct checker *ck)
{
	json_object *list, *c;

	if (!facts_operator_manages_speakers(ck->f)) {
		check_unmanaged_rollout(ck);
		return;
	}
	list = check_require(ck, FACT_METALLBS);
	if (!list)
		return;
	if (json_count(list) == 0 && !ck->cluster->settings.allocation_only)
		check_report(ck, NOTE,
			     "create a MetalLB resource (metallb.io/v1beta1) named metallb in the "
			     "operator's namespace",
			     "there is no MetalLB resource: the operator does not deploy speakers");
	json_for_each (list, o) {
		const char *name = kube_meta_str(o, "name");

		if ((c = json_true_condition(o, "Degraded")))
			report_degraded(ck, name, c);
		else if ((c = json_true_condition(o, "Progressing")))
			check_report(ck, NOTE, NULL, "MetalLB %s is Progressing: %s", name,
				     kube_json_str(c, "message"));
		else if (!metallb_is_observed(o))
			check_report(ck, WAIT, NULL,
				     "the operator has not applied the spec of MetalLB %s yet",
				     name);
		else if ((c = metallb_canary_failure(o)))
			check_report(ck, WARN, NULL, "MetalLB %s is only partially applied: %s",
				     name, kube_json_str(c, "message"));
		else
			check_report(ck, OK, NULL, "MetalLB %s is healthy", name);
	}
}

/* Returns whether an operator pod is about to acquire the Lease that was released `age` ago. */
static bool has_successor(const struct facts *f, usec_t age)
{
	json_for_each (f->results[FACT_PODS].value, pod) {
		if (workload_kind_of(pod) != WORKLOAD_OUR_OPERATOR ||
		    workload_is_webhook_server(f, pod) || *kube_meta_str(pod, "deletionTimestamp"))
			continue;
		if ((age < HANDOVER_TIME && json_true_condition(pod, "Ready")) ||
		    (age < POD_START_TIME && pod_is_in_transition(f, pod)))
			return true;
	}
	return false;
}

static void report_no_leader(struct checker *ck, json_object *lease)
{
	usec_t released, age = USEC_NEVER;

	if (clock_parse_rfc3339(json_str_at(lease, "spec", "renewTime"), &released))
		age = facts_read_at(ck->f, FACT_LEASE) - released;
	if (age < POD_START_TIME && !check_require(ck, FACT_PODS))
		return;
	if (has_successor(ck->f, age)) {
		check_report(ck, WAIT, NULL, "the operator is electing a new leader");
		return;
	}
	check_report(ck, BAD, NULL, "the operator has no leader: IPs are not being allocated");
	check_suggest(ck, "kubectl -n %s get pods", ck->f->ns);
}

static void report_expired(struct checker *ck, const char *pod, long long seconds)
{
	const struct reported_health *rh =
		health_of(ck, json_find_named(ck->f->results[FACT_PODS].value, pod));
	const char *state =
		rh->node && !json_true_condition(rh->node, "Ready") ? "not Ready" : NULL;

	if (rh->failed && rh->entry.state != NODE_UP)
		state = kube_json_str(rh->observed, "state");
	if (!state) {
		check_report(ck, BAD, FIX_EGRESS,
			     "the Lease of %s expired %lld s ago: IPs are not being allocated", pod,
			     seconds);
		check_suggest(ck, SHOW_OPERATOR_LOGS, ck->f->ns);
		return;
	}
	check_report_on(ck, ABOUT(.node = rh->name), BAD,
			"restore the node, or run an operator replica on another node",
			"the Lease of %s expired %lld s ago, and its node %s is %s: IPs are not "
			"being allocated",
			pod, seconds, rh->name, state);
	check_suggest(ck, "kubectl -n %s get pods -l component=controller -o wide", ck->f->ns);
}

void check_leader(struct checker *ck)
{
	json_object *lease = ck->f->results[FACT_LEASE].value;
	int64_t duration = clamped_int(lease, "spec", "leaseDurationSeconds") * USEC_PER_SEC;
	_cleanup_free_ char *pod = lease_holder_pod(ck->f->results[FACT_LEASE].value);
	usec_t renewed, read_at = facts_read_at(ck->f, FACT_LEASE);

	if (!workload_flag(workload_find_ours(ck->f, FACT_DEPLOYMENTS), "leader-elect", true)) {
		check_report(ck, NOTE, NULL, "leader election is turned off");
		return;
	}
	if (!check_require(ck, FACT_LEASE))
		return;
	if (!*pod) {
		report_no_leader(ck, lease);
		return;
	}
	if (!clock_parse_rfc3339(json_str_at(lease, "spec", "renewTime"), &renewed) ||
	    read_at == 0) {
		check_report(ck, UNKNOWN, NULL, "not checked: the age of the Lease is unknown");
	} else if (read_at - renewed > duration + USEC_PER_SEC) {
		report_expired(ck, pod, (read_at - renewed - duration) / USEC_PER_SEC);
	} else {
		check_report(ck, OK, NULL, "%s is the leader", pod);
	}
}

/* ---- webhooks ---- */

/* Returns the name of a failed node whose webhook pod still gets requests, or NULL. */
static const char *failed_webhook_node(const struct checker *ck)
{
	json_for_each (ck->f->results[FACT_PODS].value, pod) {
		if (workload_is_webhook_server(ck->f, pod) && json_true_condition(pod, "Ready") &&
		    health_of(ck, pod)->failed)
			return health_of(ck, pod)->name;
	}
	return NULL;
}

static bool is_metallb_webhook(json_object *webhook)
{
	const char *domain = strchr(kube_json_str(webhook, "name"), '.');

	return domain && strcmp(domain, ".metallb.io") == 0;
}

/* Reports MetalLB's older registration, and returns whether there is one. */
static bool report_old_registration(struct checker *ck)
{
	json_object *o = ck->f->results[FACT_OLD_WEBHOOK].value;
	const char *name = fact_sources[FACT_OLD_WEBHOOK].name;
	size_t n = 0;

	json_for_each (kube_json_get(o, "webhooks"), webhook)
		n += is_metallb_webhook(webhook);
	if (n == 0)
		return false;
	bool shared = n < json_count(kube_json_get(o, "webhooks"));

	check_report(ck, BAD,
		     shared ? "remove only the webhooks whose names end in .metallb.io" : NULL,
		     "ValidatingWebhookConfiguration %s still has MetalLB's webhooks, which block "
		     "changes to pools and peers without MetalLB's controller",
		     name);
	if (!shared)
		check_suggest(ck, "kubectl delete validatingwebhookconfiguration %s", name);
	return true;
}

void check_webhook(struct checker *ck)
{
	const struct fact_result *config = &ck->f->results[FACT_WEBHOOK];
	json_object *probe = ck->f->results[FACT_WEBHOOK_PROBE].value;
	const char *message = kube_json_str(probe, "message");
	int64_t status = json_object_get_int64(kube_json_get(probe, "status"));

	if (report_old_registration(ck))
		return; /* The test request has gone to that registration too. */
	if (!config->value && !config->error) {
		const char *mode =
			workload_arg(workload_find_ours(ck->f, FACT_DEPLOYMENTS), "webhook-mode");
		bool disabled = strcmp(mode, "disabled") == 0;

		check_report(ck, disabled ? NOTE : BAD, NULL,
			     "no webhook is registered: resources are not validated");
		if (!disabled)
			check_suggest(ck, SHOW_OPERATOR_LOGS, ck->f->ns);
		return;
	}
	if (!probe)
		(void)check_require(ck, FACT_WEBHOOK_PROBE);
	/* Only errors of the API server itself have details. */
	else if (status == 403 && !kube_json_get(probe, "details"))
		check_report(ck, OK, NULL, "an invalid test pool is rejected");
	else if (status >= 200 && status < 300)
		check_report(ck, BAD, NULL,
			     "an invalid test pool was accepted: the API server does not call the "
			     "webhook");
	else if (status == 500 && failed_webhook_node(ck))
		check_report(ck, NOTE, NULL,
			     "a test request to the webhook failed; one replica is on the failed "
			     "node %s",
			     failed_webhook_node(ck));
	else if (status == 500)
		check_report(
			ck, BAD,
			"let the API server reach the webhook-server pods on TCP port 9443, or "
			"run the operator with --webhook-failure-policy=Ignore; if those pods "
			"are not Ready, allow their egress to the API server",
			"the API server's request to the webhook failed: %s", message);
	else
		check_report(ck, UNKNOWN, NULL, "not checked: %s", message);
}

/* ---- RBAC permissions ---- */

void check_rbac(struct checker *ck)
{
	size_t n_reviewed = 0;

	json_for_each (ck->f->permissions, r) {
		const char *account = kube_json_str(r, "account");
		struct finding_subject about = {.label = kube_json_str(r, "permission")};

		if (*account && ck->lacks_data) /* The workloads name the service accounts. */
			continue;
		if (*kube_json_str(r, "problem"))
			check_report(ck, UNKNOWN, NULL, "not checked: %s",
				     kube_json_str(r, "problem"));
		else if (json_flag(r, "allowed")) {
			if (*account != '\0')
				n_reviewed++;
		} else if (json_flag(r, "ofMetalLB"))
			check_report_on(ck, about, BAD, FIX_OLD_SPEAKERS,
					"MetalLB's remaining speakers would keep their VIPs but "
					"announce nothing after a restart: %s cannot {}",
					account);
		else if (*account)
			check_report_on(ck, about, BAD, FIX_INSTALL, "%s cannot {}", account);
		else
			check_report_on(ck, about, NOTE, NULL, "the current user cannot {}");
	}
	if (n_reviewed > 0)
		check_pass(ck, "the service accounts have all %zu required permissions",
			   n_reviewed);
}
