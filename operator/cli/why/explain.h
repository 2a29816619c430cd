/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Explains one Service as JSON: its IPs and predicted announcements (plan/predict.h), the state
 * that the speakers report ("reported", see status/status.h), its latest Events ("events") and the
 * findings that concern it ("findings", see checks/checks.h).
 */
#ifndef CLI_WHY_EXPLAIN_H
#define CLI_WHY_EXPLAIN_H

#include "operator/cli/model/cluster.h"

/*
 * Explains the Service "namespace/name". The caller owns the result. Returns NULL if the Service
 * does not exist or we do not serve it. Modifies the model like plan_build().
 */
json_object *explain_service(struct cluster *cl, const char *key);

#endif
