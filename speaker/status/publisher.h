/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Publishes the speaker's health report in its ConfigurationState and as metrics.
 */
#ifndef SPEAKER_STATUS_PUBLISHER_H
#define SPEAKER_STATUS_PUBLISHER_H

#include "metallb/config_state.h"
#include "speaker/plan/plan.h"

struct ev_loop;
struct publisher;

/* All members are borrowed for the life of the publisher. */
struct publisher_options {
	const char *node;
	const struct plan *plan;
	const struct links *links;
	struct config_state *state;
	struct writer *writer; /* writes `state` */
	const char *state_name;
};

struct publisher *publisher_new(struct ev_loop *loop, const struct publisher_options *options);
struct publisher *publisher_free(struct publisher *p); /* Accepts and returns NULL. */
/* Schedules an update. Call when plan_health_report() may have changed. */
void publisher_schedule(struct publisher *p);
/* Updates the metrics. Call before each scrape. */
void publisher_sync_metrics(const struct publisher *p);

#endif
