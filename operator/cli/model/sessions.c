/*
 * Reads BGP session states from BGPSession objects. If a session has no BGPSession object, uses the
 * latest BGPSessionUp or BGPSessionDown Event for that node and peer.
 */
#include <stdlib.h>
#include <string.h>

#include "metallb/clock.h"
#include "metallb/xalloc.h"
#include "operator/cli/model/cluster.h"

/*
 * Returns whether Event `a` is later than Event `b`. Event timestamps have a resolution of one
 * second, so resourceVersion breaks ties.
 */
static bool is_later(json_object *a, usec_t at_a, json_object *b, usec_t at_b)
{
	const char *x = kube_meta_str(a, "resourceVersion");
	const char *y = kube_meta_str(b, "resourceVersion");

	if (at_a != at_b)
		return at_a > at_b;
	return strlen(x) != strlen(y) ? strlen(x) > strlen(y) : strcmp(x, y) > 0;
}

bool cluster_peer_runs(const struct cluster *s, const char *name, const char *node)
{
	const struct config_peer *peer = config_find_peer(s->config, name);
	const struct node *found = table_find(&s->node_by_name, node);

	return peer && cluster_has_speaker(s, node) &&
	       announce_peer_selects_node(peer, found ? &found->obj.meta.labels : NULL);
}

bool cluster_reports_sessions(const struct cluster *s, const char *node)
{
	return cluster_has_speaker(s, node) &&
	       !node_health_is_silent(cluster_health_node(&s->health, node));
}

static int session_cmp(const void *pa, const void *pb)
{
	const struct down_session *a = pa, *b = pb;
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

static void session_add(struct cluster *s, const char *peer, const char *node, const char *error)
{
	ARRAY_GROW(s->sessions, s->n_sessions, s->cap_sessions);
	s->sessions[s->n_sessions++] = (struct down_session){peer, node, error};
}

/* Reads the BGPSessions and adds their "PEER NODE" keys to `known`. */
static void read_session_objects(struct cluster *s, struct table *known)
{
	size_t n;
	const struct bgp_session_status *const *all = cluster_list(s, API_BGPSESSION, &n);

	for (size_t i = 0; i < n; i++) {
		const struct bgp_session_status *o = all[i];
		_cleanup_free_ char *key = xasprintf("%s %s", o->peer, o->node);

		if (!cluster_peer_runs(s, o->peer, o->node) ||
		    !cluster_reports_sessions(s, o->node))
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
static void read_session_events(struct cluster *s, const struct table *known, struct table *last)
{
	json_for_each (s->f->results[FACT_EVENTS].value, e) {
		json_object *other;
		const char *reason = kube_json_str(e, "reason");
		const char *peer = json_str_at(e, "involvedObject", "name");
		const char *node = json_str_at(e, "source", "host");
		_cleanup_free_ char *key = xasprintf("%s %s", peer, node);
		usec_t at, before;

		if ((strcmp(reason, "BGPSessionDown") != 0 &&
		     strcmp(reason, "BGPSessionUp") != 0) ||
		    !clock_parse_rfc3339(kube_json_str(e, "lastTimestamp"), &at) ||
		    table_find(known, key) || !cluster_peer_runs(s, peer, node) ||
		    !cluster_reports_sessions(s, node))
			continue;
		other = table_find(last, key);
		if (!other ||
		    !clock_parse_rfc3339(kube_json_str(other, "lastTimestamp"), &before) ||
		    is_later(e, at, other, before))
			table_set(last, key, e);
	}
}

void cluster_load_sessions(struct cluster *s)
{
	_cleanup_(table_fini) struct table known = {0}, last = {0};

	read_session_objects(s, &known);
	read_session_events(s, &known, &last);
	table_for_each (&last, entry) {
		json_object *e = entry->value;

		if (json_is(e, "reason", "BGPSessionDown"))
			session_add(s, json_str_at(e, "involvedObject", "name"),
				    json_str_at(e, "source", "host"), error_of(e));
	}
	if (s->n_sessions > 1)
		qsort(s->sessions, s->n_sessions, sizeof(*s->sessions), session_cmp);
	for (size_t i = 0; i < s->n_sessions; i++)
		table_set(&s->down,
			  arena_printf(s->arena, "%s %s", s->sessions[i].peer, s->sessions[i].node),
			  &s->sessions[i]);
}

const struct down_session *cluster_find_down_session(const struct cluster *s, const char *peer,
						     const char *node)
{
	_cleanup_free_ char *key = xasprintf("%s %s", peer, node);

	return table_find(&s->down, key);
}
