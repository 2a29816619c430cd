/*
 * Reports this node's configuration errors and warnings in the log, in Events on BGPPeers, and
 * for the node's ConfigurationState. No I/O.
 */
#ifndef SPEAKER_PLAN_FINDINGS_H
#define SPEAKER_PLAN_FINDINGS_H

#include "speaker/plan/context.h"

/* Set `p` and zero the rest. */
struct findings {
	const struct plan_context *p;
	char *logged;        /* all findings, as last logged */
	json_object *errors; /* NULL before the first update */
};

void findings_fini(struct findings *f);
/* Handles the report of a configuration build. Returns whether findings_errors() changed. */
bool findings_update(struct findings *f, const struct config_report *report);
/* Returns the errors in the form of status.errors, or NULL. Borrowed until the next update. */
json_object *findings_errors(const struct findings *f);

#endif
