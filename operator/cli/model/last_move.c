/*
 * Finds a Service's previous layer 2 owner and the reason for the move in the speakers'
 * nodeAssigned Events.
 */
#include <string.h>

#include "metallb/clock.h"
#include "metallb/xalloc.h"
#include "operator/cli/model/cluster.h"

bool event_is_l2_assignment(json_object *event)
{
	return json_is(event, "reason", "nodeAssigned") &&
	       strstr(kube_json_str(event, "message"), "\"layer2\"");
}

/* Parses an Event message that ends in `; moved from node "NODE": REASON`. */
bool event_parse_move(json_object *event, struct owner_change *out)
{
	static const char *const markers[] = {"; moved from node \"", "; reclaimed from node \""};
	const char *text = kube_json_str(event, "message");

	for (size_t i = 0; i < ARRAY_SIZE(markers); i++) {
		const char *from = strstr(text, markers[i]), *end;

		if (!from)
			continue;
		from += strlen(markers[i]);
		end = strstr(from, "\": ");
		if (!end || (size_t)(end - from) >= sizeof(out->from))
			return false;
		memcpy(out->from, from, (size_t)(end - from));
		out->from[end - from] = '\0';
		out->why = end + 3;
		return true;
	}
	return false;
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
	return event_parse_move(latest, out);
}
