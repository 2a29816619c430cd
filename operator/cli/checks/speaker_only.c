/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Checks the requirements of the speaker-only installation, in which MetalLB's DaemonSet runs our
 * image (docs/how-to/speaker-only.md). No I/O.
 */
#include <string.h>

#include "metallb/keys.h"
#include "operator/cli/checks/checks_impl.h"
#include "operator/install/rollout.h"

static bool has_setting(json_object *speaker, const char *flag, const char *variable)
{
	json_object *env = kube_json_get(json_item(workload_containers(speaker), 0), "env");
	json_object *var = json_find(env, "name", variable);

	return *workload_arg(speaker, flag) || *kube_json_str(var, "value") ||
	       kube_json_get(var, "valueFrom");
}

/* Returns the change that this DaemonSet needs before it can run our speaker, or NULL. */
static const char *find_obstacle(json_object *speaker)
{
	json_object *ports = kube_json_get(json_item(workload_containers(speaker), 0), "ports");

	/*
	 * Only MetalLB 0.15 and earlier have this port. Their probes request /metrics from it with
	 * plain HTTP and without a token, which our speaker does not serve.
	 */
	if (json_find(ports, "name", "monitoring"))
		return "upgrade MetalLB to 0.16";
	if (*workload_env(speaker, "FRR_CONFIG_FILE"))
		return "switch from the FRR sidecar to frr-k8s or native BGP";
	if (!has_setting(speaker, "ml-bindaddr", "METALLB_ML_BIND_ADDR") ||
	    !has_setting(speaker, "ml-labels", "METALLB_ML_LABELS"))
		return "enable memberlist";
	return NULL;
}

/* Returns whether one of the pod's containers has been restarted and is still not ready. */
static bool is_failing(json_object *pod)
{
	json_object *container = pod_unready_container(pod);

	return !*kube_meta_str(pod, "deletionTimestamp") && !json_flag(container, "ready") &&
	       json_object_get_int64(kube_json_get(container, "restartCount")) > 0;
}

/*
 * Returns whether a change of the image has stalled: MetalLB's speaker pods have different images,
 * and at least one pod is failing. An unready pod is not enough, because every upgrade of MetalLB
 * has one. settings.speaker_only misses this case, because a speaker that exits at once never
 * reports its image in a ConfigurationState.
 */
static bool has_stalled(const struct facts *f)
{
	const char *image, *previous = NULL;
	bool mixed = false, failing = false;

	json_for_each (f->results[FACT_PODS].value, pod) {
		if (workload_classify(pod, &image) != WORKLOAD_METALLB_SPEAKER)
			continue;
		mixed |= previous && strcmp(previous, image) != 0;
		failing |= is_failing(pod);
		previous = image;
	}
	return mixed && failing;
}

/*
 * Checks an installation in which MetalLB's DaemonSet already runs our image. `review` is the
 * access review for watching pods, from review_speaker_only() in model/fetch.c.
 */
static void check_replaced(struct checker *ck, json_object *review)
{
	if (*kube_json_str(review, "problem"))
		check_report(ck, UNKNOWN, NULL, "not checked: %s",
			     kube_json_str(review, "problem"));
	else if (!json_flag(review, "allowed"))
		check_report(
			ck, BAD,
			"apply " SPEAKER_ONLY_MANIFEST ", with this ServiceAccount as a subject",
			"ServiceAccount %s cannot watch pods", kube_json_str(review, "account"));
	else if (!ck->has_failed)
		check_report(ck, OK, NULL, "MetalLB's speaker pods with metallb-c's image: %zu",
			     facts_count_replaced_speakers(ck->f));
}

static void check_requirements(struct checker *ck, json_object *speaker)
{
	json_object *review = json_item(ck->f->permissions, 0);
	const char *obstacle = find_obstacle(speaker);
	bool replaced = ck->cluster->settings.speaker_only;

	/*
	 * Report read errors of the pods and the ConfigurationStates, because `replaced` is derived
	 * from both.
	 */
	if (ck->f->results[FACT_PODS].error)
		check_report_missing(ck, FACT_PODS);
	if (ck->f->results[FACT_CONFIG_STATES].error)
		check_report_missing(ck, FACT_CONFIG_STATES);
	/*
	 * doctor skips check_workloads() until one of our speakers has reported, which never
	 * happens if the first pod cannot pull our image.
	 */
	if (!obstacle && !replaced)
		check_report_failed_pods(ck, speaker);
	if (obstacle && (replaced || has_stalled(ck->f)))
		check_report(
			ck, BAD,
			"first restore MetalLB's image, because VIPs may be unreachable until then",
			"MetalLB's speakers cannot be replaced until you %s", obstacle);
	else if (obstacle)
		check_report(ck, NOTE, NULL, "MetalLB's speakers cannot be replaced until you %s",
			     obstacle);
	else if (replaced)
		check_replaced(ck, review);
	else if (*kube_json_str(review, "problem"))
		check_report(ck, NOTE, NULL,
			     "MetalLB's speakers can be replaced if you have "
			     "applied " SPEAKER_ONLY_MANIFEST
			     " for ServiceAccount %s; not checked: %s",
			     kube_json_str(review, "account"), kube_json_str(review, "problem"));
	else if (!ck->has_failed && json_flag(review, "allowed"))
		check_report(ck, OK, NULL, "MetalLB's speakers can be replaced");
	else if (!ck->has_failed)
		check_report(
			ck, OK, NULL,
			"MetalLB's speakers can be replaced after you apply " SPEAKER_ONLY_MANIFEST
			" for ServiceAccount %s",
			kube_json_str(review, "account"));
}

void check_speaker_only(struct checker *ck)
{
	json_object *speaker = workload_find_metallb(ck->f, FACT_DAEMONSETS);
	const char *tool = check_gitops_tool(speaker);

	if (!speaker || !facts_have_only_metallb(ck->f))
		return;
	if (tool && !find_obstacle(speaker) && !ck->cluster->settings.speaker_only)
		check_report(ck, WARN, "follow \"Use GitOps\" in the speaker-only guide",
			     "%s manages MetalLB, and would revert a manual change of the image",
			     tool);
	check_new_speakers(ck, speaker);
	check_requirements(ck, speaker);
}
