/*
 * Turns the speaker's health report into status.health of its ConfigurationState, and decides when
 * to write it. crds/metallb.io_configurationstates.yaml describes the fields. No I/O.
 */
#ifndef SPEAKER_STATUS_HEALTH_STATUS_H
#define SPEAKER_STATUS_HEALTH_STATUS_H

#include <json-c/json.h>
#include <stdbool.h>

#include "metallb/clock.h"

#define HEALTH_STATUS_VIPS_MAX 512 /* probe results per report; failures have priority */

/* Zero-initialize before use. */
struct health_status {
	json_object *published; /* NULL before the first update */
	usec_t published_at;    /* monotonic */
	usec_t retry_at;        /* when to repeat a postponed update; otherwise USEC_NEVER */
};

/*
 * Takes ownership of `report` (see plan_health_report()), adds transition times from `wall` and
 * truncates the probe results. Returns whether s->published has changed and must be written. If
 * only the probe results changed, the write is rate-limited, with an interval that grows with
 * `n_nodes`.
 */
bool health_status_update(struct health_status *s, json_object *report, size_t n_nodes, usec_t now,
			  usec_t wall);
void health_status_fini(struct health_status *s);

/* Returns element i (borrowed) of the array o[key], or NULL if there is no such element. */
json_object *health_status_item(json_object *o, const char *key, size_t i);

#endif
