/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Formats a status.conditions entry as JSON. No I/O.
 */
#include "metallb/api.h"

#include "metallb/json.h"

json_object *api_condition_json(const struct api_condition *c)
{
	char time[32];
	json_object *o = json_new(
		"{'type':%s, 'status':%s, 'reason':%s, 'message':%s, 'lastTransitionTime':%s}",
		c->type, c->status, c->reason, c->message,
		clock_format_rfc3339(c->last_transition, time));

	if (c->observed_generation)
		json_set(o, "{'observedGeneration':%jd}", c->observed_generation);
	return o;
}
