/*
 * The doctor's check for a cluster that still runs MetalLB. It is separate from checks/ because it
 * needs a plan as well as the cluster model.
 */
#ifndef CLI_DOCTOR_MIGRATION_H
#define CLI_DOCTOR_MIGRATION_H

#include "operator/cli/checks/checks.h"

/*
 * Appends a finding (see checks_run()) for each Service and BGPPeer that would behave differently
 * after a migration, or nothing if MetalLB is not in the namespace.
 */
void migration_check(struct cluster *cluster, struct json_object *findings);

#endif
