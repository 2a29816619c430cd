/*
 * Fetches facts (checks/checks.h) from the API server. The functions block. Call
 * doctor_facts_fini() even on failure.
 */
#ifndef CLI_MODEL_FETCH_H
#define CLI_MODEL_FETCH_H

#include "metallb/kube_client.h"
#include "operator/cli/checks/checks.h"
#include "operator/cli/cli.h"

/*
 * Fetches all facts and records read errors per fact. Returns false and sets `err` if the API
 * server cannot be queried at all. `ns` must outlive the facts.
 */
bool doctor_gather(struct kube_client *client, const char *ns, struct doctor_facts *facts,
		   struct err *err);
/* Like doctor_gather(), but only for the server version and the facts in model/resources.h. */
bool doctor_gather_served(struct kube_client *client, const char *ns, struct doctor_facts *facts,
			  struct err *err);
/* Like doctor_gather_served(), for the cluster or bundle that the options select. */
bool doctor_ask_served(const struct cli_options *opt, struct doctor_facts *facts, struct err *err);

#endif
