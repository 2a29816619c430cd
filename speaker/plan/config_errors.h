/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reports this node's configuration errors and warnings in the log, in Events on BGPPeers, and
 * for the node's ConfigurationState. No I/O.
 */
#ifndef SPEAKER_PLAN_CONFIG_ERRORS_H
#define SPEAKER_PLAN_CONFIG_ERRORS_H

#include "speaker/plan/context.h"

/* Set `ctx` and zero the rest. */
struct config_errors {
	const struct plan_context *ctx;
	char *logged;        /* all findings, as last logged */
	json_object *errors; /* in the form of status.errors; NULL before the first update */
};

void config_errors_fini(struct config_errors *ce);
/* Handles the report of a configuration build. Returns whether `errors` changed. */
bool config_errors_update(struct config_errors *ce, const struct config_report *report);

#endif
