/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/status/health_status.h"

#include <string.h>

#include "metallb/health_report.h"
#include "metallb/json.h"
#include "metallb/kube.h"

static bool same_field(json_object *a, json_object *b, const char *key)
{
	return json_object_equal(kube_json_get(a, key), kube_json_get(b, key));
}

static bool same_condition(json_object *a, json_object *b)
{
	for (size_t i = 0;; i++) {
		json_object *x = json_item(kube_json_get(a, "faults"), i);
		json_object *y = json_item(kube_json_get(b, "faults"), i);

		if (!x && !y)
			return same_field(a, b, "state");
		if (!same_field(x, y, "type"))
			return false;
	}
}

/*
 * Sets entry.lastTransitionTime to the time of the node's last transition. `old` is the published
 * entry for the same node, or NULL.
 */
static void set_transition(json_object *entry, json_object *old, usec_t wall)
{
	char text[32];
	bool same = old && same_condition(entry, old);
	const char *since =
		same ? kube_json_str(old, "lastTransitionTime") : clock_format_rfc3339(wall, text);

	json_set(entry, "{'lastTransitionTime':%s}", since);
}

static void set_peer_transitions(json_object *report, json_object *published, usec_t wall)
{
	json_object *peers = kube_json_get(report, "peers"), *peer;

	for (size_t i = 0; (peer = json_item(peers, i)); i++) {
		json_object *old = json_find(kube_json_get(published, "peers"), "node",
					     kube_json_str(peer, "node"));

		/*
		 * Keep the published entry while a peer is Suspect. That state ends within the
		 * detection timeout, and packet loss must not cause API writes.
		 */
		if (old && health_entry_decode(peer).state == NODE_SUSPECT) {
			json_object_array_put_idx(peers, i, json_object_get(old));
			continue;
		}
		set_transition(peer, old, wall);
		/* API servers before 1.21 reject empty strings in custom resources. */
		if (!*kube_json_str(peer, "address"))
			json_object_object_del(peer, "address");
		if (!*kube_json_str(peer, "message"))
			json_object_object_del(peer, "message");
	}
}

bool health_status_update(struct health_status *s, json_object *report, usec_t wall)
{
	set_transition(report, s->published, wall);
	set_peer_transitions(report, s->published, wall);
	if (json_object_equal(report, s->published)) {
		json_object_put(report);
		return false;
	}
	json_object_put(s->published);
	s->published = report;
	return true;
}

void health_status_fini(struct health_status *s)
{
	json_object_put(s->published);
	*s = (struct health_status){0};
}
