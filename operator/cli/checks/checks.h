/*
 * Runs diagnostic checks on the cluster model (model/cluster.h). Each command runs a subset of the
 * checks that are listed in checks/checks.c. No I/O.
 */
#ifndef CLI_CHECKS_CHECKS_H
#define CLI_CHECKS_CHECKS_H

#include "operator/cli/model/cluster.h"

enum check_set {
	CHECKS_DOCTOR = 1 << 0,
	CHECKS_STATUS = 1 << 1, /* the status and dashboard commands */
	CHECKS_WHY = 1 << 2,
	CHECKS_PREFLIGHT = 1 << 3, /* replaces CHECKS_DOCTOR while only MetalLB is installed */
	CHECKS_VIP_ONLY =
		1 << 4, /* replaces any set while only the control plane VIP is installed */
};

/*
 * Returns the findings as [{check, result, message, fix, since}], owned by the caller. The result
 * is "ok", "bad", "warning" (needs attention, but is not an outage), "note" (informational) or
 * "unknown" (could not be checked).
 */
json_object *checks_run(struct cluster *cluster, enum check_set set);
/* Returns true if none of the findings has the result "bad". */
bool checks_passed(json_object *findings);
/* Returns the remedy for the reason of an Allocated condition as a static string, or "". */
const char *checks_pending_fix(const struct facts *f, const char *reason);

#endif
