/* SPDX-License-Identifier: Apache-2.0 */
#include "operator/cli/model/rollouts.h"

#include <string.h>

#include "operator/cli/model/workloads.h"
#include "operator/install/render.h"
#include "operator/install/rollout.h"

bool metallb_is_observed(json_object *metallb)
{
	json_object *available =
		json_find(json_at(metallb, "status", "conditions"), "type", "Available");

	return json_object_get_int64(kube_json_get(available, "observedGeneration")) >=
	       json_int_at(metallb, "metadata", "generation");
}

json_object *metallb_canary_failure(json_object *metallb)
{
	return json_find(json_at(metallb, "status", "conditions"), "reason", INSTALL_CANARY_FAILED);
}

/* Returns the image that an operator pod deploys, or "" if the pod's spec does not show it. */
static const char *speaker_image(json_object *pod)
{
	json_object *container = json_find(workload_containers(pod), "name", RENDER_CONTAINER);
	json_object *variable = json_find(kube_json_get(container, "env"), "name", "SPEAKER_IMAGE");
	const char *flag = workload_arg(pod, "speaker-image");

	if (*flag)
		return flag;
	if (variable || kube_json_get(container, "envFrom"))
		return kube_json_str(variable, "value");
	return kube_json_str(container, "image");
}

bool daemonset_awaits_operator(json_object *daemonset, json_object *metallb, json_object *leader)
{
	json_object *degraded = json_true_condition(metallb, "Degraded");
	const char *image = speaker_image(leader);

	if (!daemonset || !metallb || !workload_flag(leader, "manage-speakers", true))
		return false;
	/* The operator reports a missing frr-k8s only after a complete rollout. */
	if (degraded && !json_is(degraded, "reason", "FRRConfigurationMissing"))
		return true;
	if (!metallb_is_observed(metallb) || json_true_condition(metallb, "Progressing") ||
	    metallb_canary_failure(metallb))
		return true;
	return *image && !render_is_unmanaged(daemonset) &&
	       strcmp(render_annotation(daemonset, RENDER_IMAGE), image) != 0 &&
	       !json_find(workload_containers(daemonset), "image", image);
}
