/*
 * The check that `kubectl metallb doctor` runs on a cluster that still uses MetalLB. Unlike the
 * checks in checks/, it also predicts which IPs metallb-c would allocate and announce
 * (plan/predict.h).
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
