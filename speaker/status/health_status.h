/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Turns the speaker's health report into status.health of its ConfigurationState, and decides when
 * to write it. crds/metallb.io_configurationstates.yaml describes the fields. No I/O.
 */
#ifndef SPEAKER_STATUS_HEALTH_STATUS_H
#define SPEAKER_STATUS_HEALTH_STATUS_H

#include <json-c/json.h>

#include "metallb/clock.h"

/* Zero-initialize before use. */
struct health_status {
	json_object *published; /* NULL before the first update */
};

/*
 * Takes ownership of `report` (see plan_health_report()) and adds transition times from `wall`.
 * Returns whether s->published has changed and must be written.
 */
bool health_status_update(struct health_status *s, json_object *report, usec_t wall);
void health_status_fini(struct health_status *s);

#endif
