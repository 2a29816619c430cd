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

struct owner_change event_get_move(json_object *event)
{
	json_object *annotations = json_at(event, "metadata", "annotations");
	struct owner_change move = {kube_json_str(annotations, EVENT_PREVIOUS_NODE),
				    kube_json_str(annotations, EVENT_CAUSE)};

	if (!clock_parse_rfc3339(kube_json_str(event, "lastTimestamp"), &move.at))
		move.at = 0;
	return move;
}

struct owner_change cluster_last_move(const struct cluster_service *service, const char *to)
{
	struct owner_change latest = {"", ""};

	json_for_each (service->events, event) {
		struct owner_change move = event_get_move(event);

		if (event_is_l2_assignment(event) && move.at >= latest.at &&
		    strcmp(json_str_at(event, "source", "host"), to) == 0)
			latest = move;
	}
	return latest;
}
