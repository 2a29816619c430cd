/*
 * Reads BGP session states from BGPSession objects.
 */
#include <stdlib.h>
#include <string.h>

#include "metallb/xalloc.h"
#include "operator/cli/model/cluster.h"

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

static void session_add(struct cluster *s, const char *peer, const char *node, const char *error)
{
	ARRAY_GROW(s->sessions, s->n_sessions, s->cap_sessions);
	s->sessions[s->n_sessions++] = (struct down_session){peer, node, error};
}

void cluster_load_sessions(struct cluster *s)
{
	size_t n;
	const struct bgp_session_status *const *all = cluster_list(s, API_BGPSESSION, &n);

	for (size_t i = 0; i < n; i++) {
		const struct bgp_session_status *o = all[i];
		_cleanup_free_ char *key = xasprintf("%s %s", o->peer, o->node);

		if (!cluster_peer_runs(s, o->peer, o->node) ||
		    !cluster_reports_sessions(s, o->node))
			continue;
		if (strcmp(o->state, BGP_SESSION_ESTABLISHED) == 0)
			s->n_up += !table_set(&s->established, key, (void *)(uintptr_t)o);
		else
			session_add(s, o->peer, o->node,
				    *o->last_error ? o->last_error : "not connected yet");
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
