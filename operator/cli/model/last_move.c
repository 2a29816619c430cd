/*
 * Finds a Service's previous layer 2 owner and the reason for the move in the speakers'
 * nodeAssigned Events.
 */
#include <string.h>

#include "metallb/clock.h"
#include "metallb/kube.h"
#include "metallb/xalloc.h"
#include "operator/cli/model/services.h"

static bool is_assignment(json_object *event)
{
	return strcmp(kube_json_str(event, "reason"), "nodeAssigned") == 0 &&
	       strstr(kube_json_str(event, "message"), "\"layer2\"");
}

static char *key_of(const char *ns, const char *name, const char *node)
{
	return xasprintf("%s/%s %s", ns, name, node);
}

/* Keeps only the latest Event per Service and node. */
void served_find_moves(struct served *s)
{
	json_object *events = s->d->f->known[FACT_REASONS].value;

	for (size_t i = 0; i < doctor_count(events); i++) {
		json_object *e = doctor_item(events, i), *other;

		if (!is_assignment(e))
			continue;
		_cleanup_free_ char *key = key_of(doctor_text(e, "involvedObject", "namespace"),
						  doctor_text(e, "involvedObject", "name"),
						  doctor_text(e, "source", "host"));

		other = table_find(&s->assigned, key);
		if (!other || strcmp(kube_json_str(other, "lastTimestamp"),
				     kube_json_str(e, "lastTimestamp")) <= 0)
			table_set(&s->assigned, key, e);
	}
}

/* The message ends in: ; moved from node "NODE": REASON */
bool served_parse_move(json_object *event, struct served_move *out)
{
	static const char *const words[] = {"; moved from node \"", "; reclaimed from node \""};
	const char *text = kube_json_str(event, "message");

	for (size_t i = 0; i < ARRAY_SIZE(words); i++) {
		const char *from = strstr(text, words[i]), *end;

		if (!from)
			continue;
		from += strlen(words[i]);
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

bool served_last_move(const struct served *s, const struct meta *service, const char *to,
		      usec_t since, struct served_move *out)
{
	_cleanup_free_ char *key = key_of(service->namespace, service->name, to);
	json_object *event = table_find(&s->assigned, key);
	usec_t at;

	/* Event timestamps are truncated to seconds, and Events are written asynchronously. */
	return event && clock_parse_rfc3339(kube_json_str(event, "lastTimestamp"), &at) &&
	       at > since - MOVE_SLACK && served_parse_move(event, out);
}
