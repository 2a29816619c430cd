/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Checks the installation itself: workloads, leader election,
 * webhooks, RBAC permissions and configuration. No I/O.
 */
#include <string.h>

#include "metallb/buf.h"
#include "metallb/clock.h"
#include "metallb/xalloc.h"
#include "operator/cli/checks/checks_impl.h"
#include "operator/coexist/workload.h"
#include "operator/install/rollout.h"

#define MAX_NAMES 5 /* maximum number of items listed by name */

#define FIX_EGRESS "check that NetworkPolicies let the pod reach the API server"

/* Clamps an int32 API field to 0..INT32_MAX, because API responses are untrusted. */
static int64_t clamped_int(json_object *o, const char *outer, const char *inner)
{
	int64_t v = json_int_at(o, outer, inner);

	if (v < 0)
		return 0;
	return v > INT32_MAX ? INT32_MAX : v;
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

	if (strcmp(reason, "CrashLoopBackOff") == 0)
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
	const char *image;

	json_for_each (ck->f->results[FACT_PODS].value, pod) {
		const char *node = pod_target_node(pod);

		if (!is_on_unready_node(ck, pod) ||
		    reported_health_has_finding(health_of(ck, pod)) ||
		    workload_classify(pod, &image) == WORKLOAD_UNRELATED)
			continue;
		check_report_on(ck, ABOUT(.node = node, .label = kube_meta_str(pod, "name")), BAD,
				NULL, "node %s is not Ready; affected pods: {}", node);
		check_suggest(ck, "kubectl describe node %s", node);
	}
}

/* Reports the workload's pods that are not Ready, and returns their number. */
static int64_t report_pods(struct checker *ck, json_object *workload, enum workload_kind kind)
{
	const char *image, *message;
	int64_t n = 0, named = 0;

	json_for_each (ck->f->results[FACT_PODS].value, pod) {
		if (workload_classify(pod, &image) != kind || json_true_condition(pod, "Ready") ||
		    strcmp(workload_component(pod), workload_component(workload)) != 0)
			continue;
		n++;
		if (is_explained(ck, pod) || ++named > MAX_NAMES)
			continue;
		const char *reason = waiting_reason(pod, &message), *node = pod_target_node(pod);
		const char *fix =
			strstr(reason, "Image") ? "check the image name and the pull secret" : NULL;

		if (kind != WORKLOAD_OUR_SPEAKER && strcmp(reason, "Running") == 0)
			fix = FIX_EGRESS;
		if (!*message)
			message = kube_json_str(pod_creation_warning(ck->f, pod), "message");
		check_report_on(ck, ABOUT(.node = kind == WORKLOAD_OUR_SPEAKER ? node : NULL), BAD,
				fix, "pod %s%s%s is not Ready: %s%s%s", kube_meta_str(pod, "name"),
				*node ? " on node " : "", node, reason, *message ? ": " : "",
				message);
		suggest_pod_command(ck, pod, reason);
	}
	return n;
}

static void check_workload(struct checker *ck, json_object *o, enum workload_kind kind,
			   const char *component)
{
	bool is_daemonset = kind == WORKLOAD_OUR_SPEAKER;
	int64_t want = is_daemonset ? clamped_int(o, "status", "desiredNumberScheduled")
				    : clamped_int(o, "spec", "replicas");
	int64_t have = clamped_int(o, "status", is_daemonset ? "numberReady" : "readyReplicas");
	int64_t replacing = is_daemonset ? (int64_t)ck->cluster->health.n_replacing : 0;
	_cleanup_(fix_fini) struct fix fix = {0};
	const char *failure = workload_create_failure(ck->f, o, &fix);
	bool lacks_pods = have < want && report_pods(ck, o, kind) + replacing < want - have;

	/* The Event only explains a failure that the status shows. */
	if (failure && (lacks_pods || (want == 0 && is_daemonset))) {
		check_report(ck, BAD, NULL, "%s pods cannot be created: %s", component, failure);
		check_set_fix(ck, &fix);
	} else if (want == 0 && is_daemonset) {
		check_report(ck, BAD,
			     "correct spec.nodeSelector of the MetalLB resource (Helm value: "
			     "speaker.nodeSelector)",
			     "the %s is not scheduled on any node", component);
	} else if (want == 0) {
		check_report(ck, BAD, NULL, "the %s has spec.replicas: 0", component);
		check_suggest(ck, "kubectl -n %s scale deployment %s --replicas=2", ck->f->ns,
			      kube_meta_str(o, "name"));
	} else if (have < want) {
		check_report(ck, lacks_pods ? BAD : NOTE, NULL, "%lld of %lld %s pods are Ready",
			     (long long)have, (long long)want, component);
	} else {
		check_report(ck, OK, NULL, "%s: %lld of %lld pods are Ready", component,
			     (long long)have, (long long)want);
	}
}

/* Returns the namespace of any Deployment of our operator, or NULL. */
static const char *find_operator_namespace(const struct facts *f)
{
	const char *image;

	json_for_each (f->results[FACT_DEPLOYMENTS].value, item)
		if (workload_classify(item, &image) == WORKLOAD_OUR_OPERATOR)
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

static void check_component(struct checker *ck, enum fact fact, enum workload_kind kind,
			    const char *component)
{
	json_object *o = workload_find_ours(ck->f, fact);

	/* Only the nodes' health shows whether a speaker pod is being replaced. */
	if (o && kind == WORKLOAD_OUR_SPEAKER && ck->f->results[FACT_CONFIG_STATES].error)
		return;
	if (o)
		check_workload(ck, o, kind, component);
	else
		report_missing_component(ck, component);
}

/*
 * Checks the webhook server's Deployment. The Deployment is absent if the webhooks are disabled or
 * served by the operator.
 */
static void check_webhook_server(struct checker *ck)
{
	json_for_each (ck->f->results[FACT_DEPLOYMENTS].value, item)
		if (workload_is_webhook_server(ck->f, item))
			check_workload(ck, item, WORKLOAD_UNRELATED, "webhook server");
}

void check_workloads(struct checker *ck)
{
	report_nodes(ck);
	check_component(ck, FACT_DEPLOYMENTS, WORKLOAD_OUR_OPERATOR, "operator");
	check_webhook_server(ck);
	if (ck->cluster->settings.allocation_only)
		check_report(ck, NOTE, NULL,
			     "the speakers are disabled: another program must announce the VIPs");
	else
		check_component(ck, FACT_DAEMONSETS, WORKLOAD_OUR_SPEAKER, "speaker");
}

static void report_data_plane_disabled(struct checker *ck)
{
	/* A cluster without this ConfigMap may have no kube-proxy, which the data plane needs. */
	bool has_proxy = ck->f->results[FACT_KUBE_PROXY].value;
	bool managed = facts_operator_manages_speakers(ck->f);
	_cleanup_free_ char *fix = xasprintf(
		"%s%s", has_proxy ? "" : "only if the nodes run kube-proxy: ",
		managed ? "enable it in the MetalLB resource (Helm value: dataPlane.enabled)"
			: "set the Helm value dataPlane.enabled=true");

	if (check_prefers_pod_readiness(ck))
		return;
	check_report(ck, NOTE, fix,
		     "the data plane is disabled: requests go to the pods of a dead node for "
		     "about 50 s, and VIPs do not reply to ping%s",
		     has_proxy ? "" : "; it requires kube-proxy, whose ConfigMap was not found");
	if (managed)
		check_suggest(ck, "kubectl -n %s patch metallb metallb --type=merge -p '%s'",
			      ck->f->ns, "{\"spec\":{\"dataPlane\":{\"enabled\":true}}}");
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
	if (!ck->cluster->settings.data_plane)
		report_data_plane_disabled(ck);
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
			check_report(ck, BAD, NULL, "MetalLB %s is Degraded: %s", name,
				     kube_json_str(c, "message"));
		else if ((c = json_true_condition(o, "Progressing")))
			check_report(ck, NOTE, NULL, "MetalLB %s is Progressing: %s", name,
				     kube_json_str(c, "message"));
		else
			check_report(ck, OK, NULL, "MetalLB %s is healthy", name);
		if (!json_flag(json_at(o, "spec", "dataPlane"), "enabled"))
			report_data_plane_disabled(ck);
	}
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
		check_report(ck, BAD, NULL,
			     "the operator has no leader: IPs are not being allocated");
		check_suggest(ck, "kubectl -n %s get pods", ck->f->ns);
		return;
	}
	if (!clock_parse_rfc3339(json_str_at(lease, "spec", "renewTime"), &renewed) ||
	    read_at == 0) {
		check_report(ck, UNKNOWN, NULL, "not checked: the age of the Lease is unknown");
	} else if (read_at - renewed > duration + USEC_PER_SEC) {
		check_report(ck, BAD, FIX_EGRESS,
			     "the Lease of %s expired %lld s ago: IPs are not being allocated", pod,
			     (long long)((read_at - renewed - duration) / USEC_PER_SEC));
		check_suggest(ck, SHOW_OPERATOR_LOGS, ck->f->ns);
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

void check_webhook(struct checker *ck)
{
	const struct fact_result *config = &ck->f->results[FACT_WEBHOOK];
	json_object *probe = ck->f->results[FACT_WEBHOOK_PROBE].value;
	const char *message = kube_json_str(probe, "message");
	int64_t status = json_object_get_int64(kube_json_get(probe, "status"));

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
		} else if (*account)
			check_report_on(ck, about, BAD, FIX_INSTALL, "%s cannot {}", account);
		else
			check_report_on(ck, about, NOTE, NULL, "the current user cannot {}");
	}
	if (n_reviewed > 0)
		check_pass(ck, "the service accounts have all %zu required permissions",
			   n_reviewed);
}
