/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Merges the status that each control plane node (member) reports for the control plane VIP. No
 * I/O.
 */
#ifndef CLI_MODEL_CONTROL_PLANE_H
#define CLI_MODEL_CONTROL_PLANE_H

#include "operator/cli/model/facts.h"

/*
 * Returns {vips: [{ip, owners: [NODE]}], members: [{name, address, state, apiServer}]}, owned by
 * the caller, or NULL if no member replied.
 */
json_object *control_plane_summary(const struct facts *f);

/*
 * Reports whether the cluster has a control plane VIP and certainly no other part of metallb-c or
 * MetalLB: no operator, no speaker DaemonSet and no pool. CRDs do not count, because `helm
 * uninstall` keeps them.
 */
bool control_plane_is_standalone(const struct facts *f);

#endif
