/*
 * Reads BGP session states from BGPSession objects. For a session without one, falls back to the
 * latest BGPSessionUp or BGPSessionDown Event for that node and peer.
 */
#include <stdlib.h>
#include <string.h>

#include "metallb/clock.h"
#include "metallb/kube.h"
#include "metallb/xalloc.h"
#include "operator/cli/model/services.h"

/* Event timestamps have a resolution of one second, so resourceVersion breaks ties. */
static bool is_later(json_object *a, usec_t at_a, json_object *b, usec_t at_b)
{
	const char *x = kube_meta_str(a, "resourceVersion");
	const char *y = kube_meta_str(b, "resourceVersion");

	if (at_a != at_b)
		return at_a > at_b;
	return strlen(x) != strlen(y) ? strlen(x) > strlen(y) : strcmp(x, y) > 0;
}

static const struct labels *labels_of_node(const struct served *s, const char *name)
{
	for (size_t i = 0; i < s->n_nodes; i++)
		if (strcmp(s->nodes[i]->obj.meta.name, name) == 0)
			return &s->nodes[i]->obj.meta.labels;
	return NULL;
}

bool served_peer_runs(const struct served *s, const char *name, const char *node)
{
	const struct config_peer *peer = config_find_peer(s->config, name);

	return peer && served_has_speaker(s, node) &&
	       announce_peer_runs(peer, labels_of_node(s, node));
}

static int session_cmp(const void *pa, const void *pb)
{
	const struct served_session *a = pa, *b = pb;
	int c = strcmp(a->peer, b->peer);

	c = c ? c : strcmp(a->error, b->error);
	return c ? c : strcmp(a->node, b->node);
}

/* Extracts ERROR from a message such as: (combined from similar events): node "n1": ERROR */
static const char *error_of(json_object *event)
{
	const char *text = kube_json_str(event, "message"), *after = strstr(text, "\": ");

	return after ? after + 3 : text;
}

static void session_add(struct served *s, const char *peer, const char *node, const char *error)
{
	ARRAY_GROW(s->sessions, s->n_sessions, s->cap_sessions);
	s->sessions[s->n_sessions++] = (struct served_session){peer, node, error};
}

/* Reads the BGPSessions and adds their "PEER NODE" keys to `known`. */
static void objects_read(struct served *s, struct table *known)
{
	size_t n;
	const struct bgp_session_status *const *all =
		served_decode(s, FACT_SESSIONS, API_BGPSESSION, &n);

	for (size_t i = 0; i < n; i++) {
		const struct bgp_session_status *o = all[i];
		_cleanup_free_ char *key = xasprintf("%s %s", o->peer, o->node);

		if (!served_peer_runs(s, o->peer, o->node))
			continue;
		table_set(known, key, s);
		if (strcmp(o->state, BGP_SESSION_ESTABLISHED) == 0)
			s->n_up += !table_set(&s->established, key, (void *)(uintptr_t)o);
		else
			session_add(s, o->peer, o->node,
				    *o->last_error ? o->last_error : "not connected yet");
	}
}

/* Collects the latest Event of each session that has no BGPSession. */
static void events_read(struct served *s, const struct table *known, struct table *last)
{
	json_object *events = s->d->f->known[FACT_EVENTS].value;

	for (size_t i = 0; i < doctor_count(events); i++) {
		json_object *e = doctor_item(events, i), *other;
		const char *reason = kube_json_str(e, "reason");
		const char *peer = doctor_text(e, "involvedObject", "name");
		const char *node = doctor_text(e, "source", "host");
		_cleanup_free_ char *key = xasprintf("%s %s", peer, node);
		usec_t at, before;

		if ((strcmp(reason, "BGPSessionDown") != 0 &&
		     strcmp(reason, "BGPSessionUp") != 0) ||
		    !clock_parse_rfc3339(kube_json_str(e, "lastTimestamp"), &at) ||
		    table_find(known, key) || !served_peer_runs(s, peer, node))
			continue;
		other = table_find(last, key);
		if (!other ||
		    !clock_parse_rfc3339(kube_json_str(other, "lastTimestamp"), &before) ||
		    is_later(e, at, other, before))
			table_set(last, key, e);
	}
}

void served_find_sessions(struct served *s)
{
	struct table known, last;

	table_init(&known);
	table_init(&last);
	objects_read(s, &known);
	events_read(s, &known, &last);
	table_for_each (&last, entry) {
		json_object *e = entry->value;

		if (strcmp(kube_json_str(e, "reason"), "BGPSessionDown") == 0)
			session_add(s, doctor_text(e, "involvedObject", "name"),
				    doctor_text(e, "source", "host"), error_of(e));
	}
	table_fini(&known);
	table_fini(&last);
	if (s->n_sessions > 1)
		qsort(s->sessions, s->n_sessions, sizeof(*s->sessions), session_cmp);
}
