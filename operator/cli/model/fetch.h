/*
 * Fetches facts, the raw API responses defined in model/facts.h. The functions block. Call
 * facts_fini() even on failure.
 */
#ifndef CLI_MODEL_FETCH_H
#define CLI_MODEL_FETCH_H

#include "metallb/kube_client.h"
#include "operator/cli/cli.h"
#include "operator/cli/model/facts.h"

/*
 * Fetches the facts in `sets` (enum fact_set) and records read errors per fact. Returns false and
 * sets `err` if the API server cannot be queried at all. `ns` must outlive the facts.
 */
bool facts_fetch(struct kube_client *client, const char *ns, unsigned sets, struct facts *facts,
		 struct err *err);
/* Like facts_fetch(), for the cluster that the options select. */
bool facts_load(const struct cli_options *opt, unsigned sets, struct facts *facts, struct err *err);

#endif
