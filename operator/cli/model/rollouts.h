/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Evaluates the rollouts of the installation, for the checks and for `wait`. The number of Ready
 * pods is not enough, because the old pods keep running while the new ones cannot start. No I/O.
 */
#ifndef CLI_MODEL_ROLLOUTS_H
#define CLI_MODEL_ROLLOUTS_H

#include "metallb/json.h"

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
