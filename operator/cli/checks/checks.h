/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs the checks on the cluster model (model/cluster.h). Their findings are the only source of
 * problems: a command selects and formats findings, and derives its exit status from them. No I/O.
 */
#ifndef CLI_CHECKS_CHECKS_H
#define CLI_CHECKS_CHECKS_H

#include "operator/cli/model/cluster.h"

/*
 * Runs each check whose facts were requested. Returns the findings, owned by the caller, with root
 * causes before their symptoms. Findings that differ only in their objects are merged:
 *
 *   [{check, severity, message, fix, command, since, objects: {services, pools, peers, nodes}}]
 *
 * A remedy that is only a command is in both "fix" and "command".
 * For the severities, see checks/findings.h. Unless `service` ("namespace/name") is NULL, returns
 * only the findings that concern this Service, each with its severity for that Service. Also
 * sets `has_problem` and `has_warning` in the model's Services.
 */
json_object *checks_run(struct cluster *cluster, const char *service);
/* Returns true if none of the findings has the severity "bad". */
bool checks_passed(json_object *findings);
/* Returns true if no check has lacked data. What the probe cannot test does not count. */
bool checks_are_complete(json_object *findings);
/* Returns the exit status: 1 after a failure, otherwise 2 if a check has lacked data, or 0. */
int checks_exit(json_object *findings);

#endif
