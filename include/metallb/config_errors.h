/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reports the findings of a program's config_build() in the log, in repeated Events on the invalid
 * objects, and as a list for its ConfigurationState and its metrics. No I/O.
 */
#ifndef METALLB_CONFIG_ERRORS_H
#define METALLB_CONFIG_ERRORS_H

#include "metallb/config.h"
#include "metallb/json.h"
#include "metallb/outbox.h"

#define CONFIG_EVENT_INVALID "ConfigurationError" /* Event reason */
/* An error that ends sooner, as while the operator copies a new password, causes no Event. */
#define CONFIG_EVENT_DELAY (1 * USEC_PER_SEC)

/* Set the first three members, which are borrowed, and zero the rest. */
struct config_errors {
	struct outbox *outbox;
	const char *ns;
	const char *node;    /* the speaker's node; NULL in the operator */
	char *logged;        /* all findings, as last logged */
	json_object *errors; /* in the form of status.errors; NULL before the first update */
	usec_t events_due;
};

void config_errors_fini(struct config_errors *ce);
/* Handles the report of a configuration build. Returns whether `errors` changed. */
bool config_errors_update(struct config_errors *ce, const struct config_report *report, usec_t now);
/* Emits the Events that are due. */
void config_errors_tick(struct config_errors *ce, usec_t now);
/* Returns the monotonic time of the next config_errors_tick(), or USEC_NEVER. */
usec_t config_errors_deadline(const struct config_errors *ce);

/* ---- output ---- */

struct metric;
/* Registers the gauge that has a series for each invalid object. */
struct metric *config_errors_metric_new(void);
/* Replaces the series of that gauge with the objects in `errors`, which may be NULL. */
void config_errors_metric_set(struct metric *gauge, json_object *errors);

#endif
