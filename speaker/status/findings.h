/*
 * Reports this node's configuration errors and warnings in the log, in Events on BGPPeers, and as
 * text for the node's ConfigurationState. No I/O.
 */
#ifndef SPEAKER_STATUS_FINDINGS_H
#define SPEAKER_STATUS_FINDINGS_H

#include "speaker/plan/context.h"

struct findings;

struct findings *findings_new(const struct plan_context *p);
struct findings *findings_free(struct findings *f); /* Accepts and returns NULL. */
/* Handles the report of a configuration build. Returns whether findings_errors() changed. */
bool findings_update(struct findings *f, const struct config_report *report);
/* Returns the errors, one per line, or "". Borrowed until the next update. */
const char *findings_errors(const struct findings *f);

#endif
