/* SPDX-License-Identifier: Apache-2.0 */
#include "operator/cli/model/rollouts.h"

static bool has_old_pods(json_object *deployment)
{
	return json_int_at(deployment, "status", "updatedReplicas") <
	       json_int_at(deployment, "status", "replicas");
}

bool deployment_is_outdated(json_object *deployment)
{
	return has_old_pods(deployment) ||
	       json_int_at(deployment, "status", "observedGeneration") <
		       json_int_at(deployment, "metadata", "generation");
}

bool deployment_is_rolled_out(json_object *deployment)
{
	return !deployment_is_outdated(deployment) &&
	       json_int_at(deployment, "status", "readyReplicas") >=
		       json_int_at(deployment, "spec", "replicas");
}

bool deployment_is_paused(json_object *deployment)
{
	return json_flag(kube_json_get(deployment, "spec"), "paused") && has_old_pods(deployment);
}

json_object *deployment_failure(json_object *deployment)
{
	json_object *conditions = json_at(deployment, "status", "conditions");

	if (deployment_is_rolled_out(deployment))
		return NULL;
	return json_true_condition(deployment, "ReplicaFailure")
		       ?: json_find(conditions, "reason", "ProgressDeadlineExceeded");
}

bool metallb_is_observed(json_object *metallb)
{
	json_object *available =
		json_find(json_at(metallb, "status", "conditions"), "type", "Available");

	return json_object_get_int64(kube_json_get(available, "observedGeneration")) >=
	       json_int_at(metallb, "metadata", "generation");
}
