/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Checks of the markPodsNotReady setting. No I/O.
 */
#include <string.h>

#include "metallb/config_state.h"
#include "metallb/down_report.h"
#include "operator/cli/checks/checks_impl.h"
#include "operator/coexist/workload.h"

#define SPEAKERS_MIN 3 /* With fewer speakers, the survivors are never a majority. */

/* Some distributions embed kube-proxy, so its absence alone does not imply a replacement. */
static bool replaces_kube_proxy(const struct facts *f)
{
	bool ebpf = false;

	json_for_each (f->results[FACT_DAEMONSETS].value, daemonset) {
		const char *name = kube_meta_str(daemonset, "name");

		if (strcmp(name, "kube-proxy") == 0)
			return false;
		ebpf |= strcmp(name, "cilium") == 0 || strcmp(name, "calico-node") == 0;
	}
	return ebpf;
}

const char *check_data_plane_obstacle(const struct facts *f)
{
	if (check_lacks_feature(f, DATAPLANE_FEATURE_BASE) ||
	    check_lacks_feature(f, DATAPLANE_FEATURE_DEFAULT_BYPASS))
		return "the data plane is unavailable";
	return replaces_kube_proxy(f) ? "the data plane needs kube-proxy, which has no DaemonSet"
				      : NULL;
}

bool check_prefers_pod_readiness(const struct checker *ck)
{
	return ck->cluster->settings.mark_pods_not_ready || check_data_plane_obstacle(ck->f);
}

static void check_enabled(struct checker *ck, json_object *daemonset)
{
	const struct fact_result *policy = &ck->f->results[FACT_DOWN_REPORT_POLICY];

	if (!policy->value && !policy->error)
		check_report(ck, BAD,
			     "apply " MARK_PODS_MANIFEST
			     " from the release; it requires Kubernetes 1.30",
			     "markPodsNotReady has no effect: ValidatingAdmissionPolicyBinding %s "
			     "is missing",
			     DOWN_REPORT_POLICY);
	else if (json_object_get_int(json_at(daemonset, "status", "desiredNumberScheduled")) <
		 SPEAKERS_MIN)
		check_report(ck, WARN,
			     "run speakers on more nodes, or rely on the bypass, which needs "
			     "kube-proxy and "
			     "runs unless dataPlane.enabled is false",
			     "markPodsNotReady has no effect with fewer than %d speakers",
			     SPEAKERS_MIN);
	else if (check_require(ck, FACT_DOWN_REPORT_POLICY))
		check_report(ck, OK, NULL,
			     "markPodsNotReady and its admission policy are in place");
}

/* The Deployment's anti-affinity is only a preference, which a node failure can defeat. */
static void check_replicas(struct checker *ck)
{
	json_object *deployment = workload_find_ours(ck->f, FACT_DEPLOYMENTS);
	const char *only = NULL;

	json_for_each (ck->f->results[FACT_PODS].value, pod) {
		const char *node = json_str_at(pod, "spec", "nodeName");

		if (workload_kind_of(pod) != WORKLOAD_OUR_OPERATOR ||
		    strcmp(workload_component(pod), workload_component(deployment)) != 0 ||
		    !json_true_condition(pod, "Ready"))
			continue;
		if (only && strcmp(only, node) != 0)
			return;
		only = node;
	}
	if (only)
		check_report(
			ck, WARN,
			"run two operator replicas; if they share a node, delete one of the pods",
			"markPodsNotReady does not cover node %s, which runs all ready "
			"operator replicas",
			only);
}

void check_pod_readiness(struct checker *ck)
{
	json_object *daemonset = workload_find_ours(ck->f, FACT_DAEMONSETS);
	const char *obstacle = check_data_plane_obstacle(ck->f);
	/* Such speakers know whether they can bypass, and check_data_plane_features() has the note.
	 */
	bool by_default = workload_flag(daemonset, "default-bypass", false) ||
			  check_lacks_feature(ck->f, DATAPLANE_FEATURE_DEFAULT_BYPASS);

	if (daemonset && ck->cluster->settings.mark_pods_not_ready) {
		check_enabled(ck, daemonset);
		check_replicas(ck);
	} else if (daemonset && obstacle && !by_default) {
		check_report(ck, NOTE, FIX_MARK_PODS,
			     "requests go to the pods of a dead node for about 50 s, and %s",
			     obstacle);
	}
}
