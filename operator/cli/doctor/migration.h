/*
 * The doctor's check for a cluster that still runs MetalLB.
 */
#ifndef CLI_DOCTOR_MIGRATION_H
#define CLI_DOCTOR_MIGRATION_H

#include "operator/cli/checks/checks.h"

/*
 * Appends a finding (see doctor_check()) for each Service and BGPPeer that would behave differently
 * after a migration, or nothing if MetalLB is not in the namespace. Returns false if one is "bad".
 */
bool migration_check(const struct doctor_facts *f, struct json_object *findings);

#endif
