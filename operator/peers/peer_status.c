/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Computes status updates for BGPPeers and BGPSessions. The work queue keys are "peer NAME" for a
 * BGPPeer and "session NAME" for a BGPSession.
 */
#include "operator/peers/peer_status.h"

#include <stdlib.h>
#include <string.h>

#include "metallb/json.h"
#include "metallb/xalloc.h"

#define DEBOUNCE_DELAY                                                                             \
	(2 * USEC_PER_SEC) /* batches writes, because every speaker watches BGPPeers */

#define NODE_ERRORS_MAX 5 /* nodes that status.nodeErrors names */

/* How long a node may lack a speaker pod while the DaemonSet replaces it. */
#define SPEAKER_GRACE (30 * USEC_PER_SEC)

#define PEER    "peer "
#define SESSION "session "

struct peer_status {
	struct peer_status_spec spec;
	const struct cache *cache;
	/*
	 * The sessions that were set to Unknown since their node was last Ready. Each session is
	 * set only once: a speaker that overwrites Unknown is still running, so its report is
	 * correct even though the kubelet is down.
	 */
	struct table marked;
	struct table orphans; /* name of a session without a speaker -> usec_t, when to delete it */
};

/* ---- cache updates ---- */

static void enqueue(const struct peer_status *p, const char *prefix, const char *name)
{
	_cleanup_free_ char *key = xasprintf("%s%s", prefix, name);

	p->spec.enqueue(p->spec.user, key);
}

static void enqueue_session(struct peer_status *p, const struct bgp_session_status *s, bool deleted)
{
	if (deleted) {
		table_del(&p->marked, s->obj.meta.name);
		table_del(&p->orphans, s->obj.meta.name);
	} else {
		enqueue(p, SESSION, s->obj.meta.name);
	}
	enqueue(p, PEER, s->peer);
}

static void enqueue_node_sessions(struct peer_status *p, const char *node)
{
	const struct kube_store *store = cache_store(p->cache, API_BGPSESSION);
	const struct bgp_session_status *s;
	size_t pos = 0;

	while ((s = kube_store_next(store, &pos, NULL)))
		if (!node || strcmp(s->node, node) == 0)
			enqueue(p, SESSION, s->obj.meta.name);
}

void peer_status_changed(struct peer_status *p, enum api_kind kind, const char *key,
			 const void *before, const void *after)
{
	const struct node *old_node = before, *new_node = after;

	if (kind == API_BGPPEER && after)
		enqueue(p, PEER, ((const struct api_object *)after)->meta.name);
	else if (kind == API_BGPSESSION)
		enqueue_session(p, after ? after : before, !after);
	else if (kind == API_NODE && old_node && (!new_node || old_node->ready != new_node->ready))
		enqueue_node_sessions(p, key);
}

void peer_status_speaker_changed(struct peer_status *p, const struct pod *pod)
{
	if (*pod->node_name)
		enqueue_node_sessions(p, pod->node_name);
}

static bool is_synced(const struct peer_status *p)
{
	return cache_is_listed(p->cache, API_BGPPEER) &&
	       cache_is_listed(p->cache, API_BGPSESSION) && cache_is_listed(p->cache, API_NODE);
}

void peer_status_listed(struct peer_status *p)
{
	const struct kube_store *store = cache_store(p->cache, API_BGPPEER);
	const struct bgppeer *peer;
	size_t pos = 0;

	if (!is_synced(p))
		return;
	while ((peer = kube_store_next(store, &pos, NULL)))
		enqueue(p, PEER, peer->obj.meta.name);
	enqueue_node_sessions(p, NULL);
}

/* ---- desired state ---- */

static int node_cmp(const void *a, const void *b)
{
	return strcmp((*(const struct bgp_session_status *const *)a)->node,
		      (*(const struct bgp_session_status *const *)b)->node);
}

/* Reports whether the speaker makes no attempt to connect, which only the user can change. */
static bool is_node_error(const struct bgp_session_status *s)
{
	if (strcmp(s->state, BGP_SESSION_UNKNOWN) == 0)
		return false;
	return bgp_session_is_unresolved(s) || strcmp(s->reason, BGP_REASON_DUPLICATE_PEER) == 0 ||
	       strcmp(s->reason, BGP_REASON_FOREIGN_SESSION) == 0;
}

static bool node_errors_match(const struct bgppeer *peer, const struct bgp_session_status **list,
			      size_t n)
{
	if (peer->n_node_errors != n)
		return false;
	for (size_t i = 0; i < n; i++) {
		const struct peer_node_error *e = &peer->node_errors[i];

		if (strcmp(e->node, list[i]->node) != 0 ||
		    strcmp(e->reason, list[i]->reason) != 0 ||
		    strcmp(e->message, list[i]->last_error) != 0)
			return false;
	}
	return true;
}

/* Returns status.nodeErrors, or NULL if the list is empty. */
static json_object *node_errors_json(const struct bgp_session_status **list, size_t n)
{
	json_object *errors = n > 0 ? json_new("[]") : NULL;

	for (size_t i = 0; i < n; i++)
		json_append(errors, "{'node':%s, 'reason':%s, 'message':%s}", list[i]->node,
			    list[i]->reason, list[i]->last_error);
	return errors;
}

static void peer_next(const struct peer_status *p, const char *name, struct write_request *step)
{
	const struct bgppeer *peer = cache_find(p->cache, API_BGPPEER, p->spec.ns, name);
	const struct kube_store *store = cache_store(p->cache, API_BGPSESSION);
	_cleanup_free_ const struct bgp_session_status **errors =
		xcalloc(kube_store_count(store) + 1, sizeof(*errors));
	const struct bgp_session_status *s;
	size_t pos = 0, n_errors = 0;
	int total = 0, up = 0;
	json_object *status;

	while ((s = kube_store_next(store, &pos, NULL))) {
		if (strcmp(s->peer, name) != 0)
			continue;
		total++;
		if (strcmp(s->state, BGP_SESSION_ESTABLISHED) == 0)
			up++;
		if (is_node_error(s))
			errors[n_errors++] = s;
	}
	qsort(errors, n_errors, sizeof(*errors), node_cmp);
	if (n_errors > NODE_ERRORS_MAX)
		n_errors = NODE_ERRORS_MAX;
	if (!peer || (peer->established_sessions == up && peer->total_sessions == total &&
		      node_errors_match(peer, errors, n_errors)))
		return;
	step->verb = WRITER_MERGE_PATCH;
	step->ref = (struct kube_ref){&kube_bgppeers, p->spec.ns, arena_strdup(step->arena, name),
				      "status"};
	if (total > 0)
		status = json_new("{'establishedSessions':%d, 'totalSessions':%d}", up, total);
	else
		status = json_new("{'establishedSessions':null, 'totalSessions':null}");
	if (n_errors > 0 || peer->n_node_errors > 0)
		json_set(status, "{'nodeErrors':%p}", node_errors_json(errors, n_errors));
	json_write(&step->body, "{'status':%p}", status);
}

/*
 * Reports whether a session that outlives its pod has no speaker to take it over. A NotReady node
 * may be rebooting, and may get its next pod only afterward.
 */
static bool is_orphan(const struct peer_status *p, const struct bgp_session_status *s,
		      const struct node *node)
{
	if (strcmp(s->reason, BGP_REASON_FOREIGN_SESSION) != 0 || (node && !node->ready))
		return false;
	const struct cache *speakers = p->spec.speakers(p->spec.user);
	const struct pod *pod;

	for (size_t pos = 0; (pod = kube_store_next(cache_store(speakers, API_POD), &pos, NULL));)
		if (strcmp(pod->node_name, s->node) == 0)
			return false;
	return cache_is_listed(speakers, API_POD);
}

static void orphan_next(struct peer_status *p, const struct bgp_session_status *s, usec_t now,
			struct write_request *step)
{
	usec_t *delete_at = table_ensure(&p->orphans, s->obj.meta.name, sizeof(*delete_at));

	if (*delete_at == 0)
		*delete_at = now + SPEAKER_GRACE;
	if (now < *delete_at) {
		step->requeue_at = *delete_at;
		return;
	}
	step->verb = WRITER_DELETE;
	step->ref = (struct kube_ref){&kube_bgpsessions, p->spec.ns,
				      arena_strdup(step->arena, s->obj.meta.name), NULL};
	step->uid = arena_strdup(step->arena, s->obj.meta.uid);
	step->log_message = "deleting the BGPSession of a removed speaker";
}

static void session_next(struct peer_status *p, const char *name, usec_t now,
			 struct write_request *step)
{
	const struct bgp_session_status *s = cache_find(p->cache, API_BGPSESSION, p->spec.ns, name);
	const struct node *node = s ? cache_find(p->cache, API_NODE, NULL, s->node) : NULL;
	char since[32];

	if (s && is_orphan(p, s, node)) {
		orphan_next(p, s, now, step);
		return;
	}
	table_del(&p->orphans, name);
	if (!node || node->ready) {
		table_del(&p->marked, name);
		return;
	}
	if (table_find(&p->marked, name) || strcmp(s->state, BGP_SESSION_UNKNOWN) == 0)
		return;
	/* After a reboot, the speaker reads this reason and waits for the other daemon. */
	const char *reason = strcmp(s->reason, BGP_REASON_FOREIGN_SESSION) == 0 ? s->reason : NULL;

	step->verb = WRITER_MERGE_PATCH;
	step->ref = (struct kube_ref){&kube_bgpsessions, p->spec.ns,
				      arena_strdup(step->arena, name), NULL};
	json_write(&step->body,
		   "{'status':{'state':%s, 'lastTransitionTime':%s, 'lastError':%s, "
		   "'reason':%s, 'duplicateOf':null, 'bfdState':null}}",
		   BGP_SESSION_UNKNOWN, clock_format_rfc3339(p->spec.wall(), since),
		   "the node is not Ready: its speaker cannot report the session", reason);
}

static void next_request(void *user, const char *key, usec_t now, struct write_request *step)
{
	struct peer_status *p = user;

	if (!is_synced(p))
		return; /* peer_status_listed() will enqueue every key. */
	if (strncmp(key, PEER, strlen(PEER)) == 0)
		peer_next(p, key + strlen(PEER), step);
	else
		session_next(p, key + strlen(SESSION), now, step);
}

static void done(void *user, const char *key, enum write_verb verb,
		 const struct kube_result *result)
{
	struct peer_status *p = user;

	if (verb != WRITER_DELETE && result->ok && strncmp(key, SESSION, strlen(SESSION)) == 0)
		table_set(&p->marked, key + strlen(SESSION), p);
}

static const char *version(void *user, const char *key)
{
	const struct peer_status *p = user;
	bool peer = strncmp(key, PEER, strlen(PEER)) == 0;
	const struct api_object *o =
		peer ? cache_find(p->cache, API_BGPPEER, p->spec.ns, key + strlen(PEER))
		     : cache_find(p->cache, API_BGPSESSION, p->spec.ns, key + strlen(SESSION));

	return o ? o->meta.resource_version : "";
}

struct writer_spec peer_status_writer_spec(struct peer_status *p)
{
	return (struct writer_spec){
		.failure_message = "failed to update BGP session status, retrying",
		.next = next_request,
		.done = done,
		.version = version,
		.debounce = DEBOUNCE_DELAY,
		.user = p,
	};
}

/* ---- lifecycle ---- */

void peer_status_set_cache(struct peer_status *p, const struct cache *cache)
{
	p->cache = cache;
}

struct peer_status *peer_status_new(const struct peer_status_spec *spec)
{
	struct peer_status *p = xcalloc(1, sizeof(*p));

	p->spec = *spec;
	return p;
}

struct peer_status *peer_status_free(struct peer_status *p)
{
	if (!p)
		return NULL;
	table_fini(&p->marked);
	table_fini(&p->orphans);
	free(p);
	return NULL;
}
