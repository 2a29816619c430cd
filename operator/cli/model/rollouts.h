/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Evaluates the rollouts of the installation, for the checks and for `wait`. The number of Ready
 * pods is not enough, because the old pods keep running while the new ones cannot start. No I/O.
 */
#ifndef CLI_MODEL_ROLLOUTS_H
#define CLI_MODEL_ROLLOUTS_H

#include "metallb/json.h"

/* Returns whether the Deployment has pods of an earlier revision, or an unprocessed edit. */
bool deployment_is_outdated(json_object *deployment);
/* Returns whether all replicas of the Deployment are up to date and Ready. */
bool deployment_is_rolled_out(json_object *deployment);
/* Returns whether spec.paused keeps the Deployment from replacing its old pods. */
bool deployment_is_paused(json_object *deployment);
/*
 * Returns the condition with which Kubernetes reports that an incomplete rollout cannot create pods
 * or has exceeded its progress deadline, or NULL.
 */
json_object *deployment_failure(json_object *deployment);

/* Returns whether the conditions of the MetalLB resource refer to its current spec. */
bool metallb_is_observed(json_object *metallb);
/* Returns the condition which reports that the operator cannot install the canary, or NULL. */
json_object *metallb_canary_failure(json_object *metallb);
/*
 * Returns whether the operator's pod `leader` has yet to apply its image or the MetalLB resource to
 * the DaemonSet. Until then, the DaemonSet's status describes the previous version as up to date.
 * Returns false if either object is NULL.
 */
bool daemonset_awaits_operator(json_object *daemonset, json_object *metallb, json_object *leader);

#endif
