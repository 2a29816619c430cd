/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds a Service's previous layer 2 owner and the reason for the move in the speakers'
 * nodeAssigned Events.
 */
#include <string.h>

#include "metallb/clock.h"
#include "metallb/outbox.h"
#include "operator/cli/model/cluster.h"

bool event_is_l2_assignment(json_object *event)
{
	return json_is(event, "reason", "nodeAssigned") &&
	       kube_json_get(json_at(event, "metadata", "annotations"), EVENT_PREVIOUS_NODE);
}

bool event_get_move(json_object *event, struct owner_change *out)
{
	json_object *annotations = json_at(event, "metadata", "annotations");

	out->from = kube_json_str(annotations, EVENT_PREVIOUS_NODE);
	out->why = kube_json_str(annotations, EVENT_CAUSE);
	return *out->from;
}

bool cluster_last_move(const struct cluster_service *service, const char *to, usec_t since,
		       struct owner_change *out)
{
	/* Event timestamps are truncated to seconds, and Events are written asynchronously. */
	usec_t at, earliest = since - MOVE_SLACK + 1;
	json_object *latest = NULL;

	json_for_each (service ? service->events : NULL, event) {
		if (!event_is_l2_assignment(event) ||
		    strcmp(json_str_at(event, "source", "host"), to) != 0 ||
		    !clock_parse_rfc3339(kube_json_str(event, "lastTimestamp"), &at) ||
		    at < earliest)
			continue;
		latest = event;
		earliest = at;
	}
	return event_get_move(latest, out);
}
