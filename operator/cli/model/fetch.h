/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fetches facts, the raw API responses defined in model/facts.h. The functions block. Call
 * facts_fini() even on failure.
 */
#ifndef CLI_MODEL_FETCH_H
#define CLI_MODEL_FETCH_H

#include "metallb/kube_client.h"
#include "operator/cli/command/cli.h"
#include "operator/cli/model/facts.h"

/*
 * Fetches the facts in `sets` (enum fact_set) from the cluster that the options select, and records
 * read errors per fact. Returns false and sets `err` if the API server cannot be queried at all.
 * opt->ns must outlive the facts.
 */
bool facts_load(const struct cli_options *opt, unsigned sets, struct facts *facts, struct err *err);
/*
 * Like facts_load(), for the facts that explain the Service `key` ("namespace/name"). Fails if that
 * Service cannot be read. It is the last item of FACT_SERVICES, which can thus have both a value
 * and an error. The other items are the Services that may use its IPs. Only for a pending Service
 * for which the operator has given no reason, they are all that an allocation depends on, and
 * FACT_NAMESPACES is read.
 */
bool facts_load_service(const struct cli_options *opt, const char *key, struct facts *facts,
			struct err *err);

#endif
