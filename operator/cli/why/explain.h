/*
 * Explains one Service as JSON: its plan (plan/predict.h), the state that the speakers report
 * ("reported", see status/status.h), and its latest Events ("events").
 */
#ifndef CLI_WHY_EXPLAIN_H
#define CLI_WHY_EXPLAIN_H

#include "operator/cli/checks/checks.h"
#include "operator/cli/cli.h"

/*
 * Adds the objects in the facts to `docs` as input for a plan. Sets docs->lacks_secrets unless
 * FACT_PASSWORDS is available.
 */
void explain_add_facts(struct docs *docs, const struct doctor_facts *f);
/*
 * Explains the Service "namespace/name". The caller owns the result. Returns NULL if the Service
 * does not exist or we do not serve it.
 */
json_object *explain_service(const struct cli_options *opt, const struct doctor_facts *f,
			     const char *service);

#endif
