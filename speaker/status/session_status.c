/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/status/session_status.h"

#include <string.h>
#include <sys/param.h>

#include "metallb/json.h"
#include "metallb/name.h"
#include "metallb/xalloc.h"

/* Delays writes long enough for most new sessions to become established. */
#define DEBOUNCE       (1 * USEC_PER_SEC)
#define RETRY_INTERVAL (5 * USEC_PER_SEC) /* retry interval while the cache is incomplete */
/*
 * The minimum interval between writes of an object. The interval doubles while the session flaps.
 */
#define WRITE_BACKOFF_MIN (2 * USEC_PER_SEC)
#define WRITE_BACKOFF_MAX (30 * USEC_PER_SEC)
#define JITTER_PER_NODE   (5 * USEC_PER_MSEC) /* write jitter per cluster node */

/* Per-peer state. */
struct peer_state {
	usec_t last_transition; /* monotonic time of the last transition; `since` is its wall-clock
				   time */
	usec_t since;
	char down_reason[BGP_TEXT_MAX]; /* why the session last went down */
	usec_t written_at, backoff;     /* 0 before the first write */
	usec_t due;                     /* 0 if no write is scheduled */
};

struct session_status {
	struct session_status_spec spec;
	struct table peers; /* name of the BGPPeer -> struct peer_state */
	bool started;       /* the peers are known */
};

/* The desired status of a BGPSession. */
struct desired_status {
	/* "" if unset */
	const char *address, *vrf, *state, *reason, *duplicate_of, *bfd_state;
	const char *last_error, *ipv4_error, *ipv6_error;
	usec_t since;
	usec_t expires_at; /* when the status changes without an event, or USEC_NEVER */
};

/* ---- inputs ---- */

static struct peer_state *peer_state_get(struct session_status *s, const char *peer)
{
	return table_ensure(&s->peers, peer, sizeof(struct peer_state));
}

static void peer_state_update(struct session_status *s, const struct bgp_peer *peer, usec_t now,
			      usec_t wall)
{
	struct peer_state *ps = peer_state_get(s, peer->cfg.name);

	if (ps->since == 0 || ps->last_transition != peer->last_transition) {
		usec_t since = wall - (now - peer->last_transition);

		ps->last_transition = peer->last_transition;
		ps->since = since - since % USEC_PER_SEC;
	}
	s->spec.enqueue(s->spec.user, peer->cfg.name);
}

void session_status_set_peers(struct session_status *s, usec_t now, usec_t wall)
{
	const struct bgp_router *r = s->spec.router;

	s->started = true;
	for (size_t i = 0; i < r->n_peers; i++)
		peer_state_update(s, r->peers[i], now, wall);
	table_for_each (&s->peers, e) {
		if (bgp_router_find(r, e->key))
			continue;
		s->spec.enqueue(s->spec.user, e->key);
		table_del(&s->peers, e->key);
	}
}

void session_status_event(struct session_status *s, const struct bgp_event *ev, usec_t now,
			  usec_t wall)
{
	const struct bgp_peer *peer = bgp_router_find(s->spec.router, ev->peer);

	if (!peer)
		return;
	if (ev->type == BGP_EVENT_DOWN)
		strcpy(peer_state_get(s, ev->peer)->down_reason, ev->text);
	peer_state_update(s, peer, now, wall);
}

void session_status_changed(struct session_status *s, const struct bgp_session_status *before,
			    const struct bgp_session_status *after)
{
	if (before)
		s->spec.enqueue(s->spec.user, before->peer);
	if (after)
		s->spec.enqueue(s->spec.user, after->peer);
}

/* ---- desired state ---- */

static const char *address_format(const struct bgp_peer_status *st, struct arena *a)
{
	char text[IP_STR_MAX];

	if (st->address.family == IP_NONE)
		return arena_strdup(a, st->interface);
	ip_format(&st->address, text);
	return ip_is_link_local(&st->address) && st->interface[0]
		       ? arena_printf(a, "%s%%%s", text, st->interface)
		       : arena_strdup(a, text);
}

static const char *error_find(const struct bgp_peer *peer, const struct peer_state *ps,
			      struct arena *a)
{
	if (peer->up)
		return ps->down_reason;
	if (*peer->cfg.unresolved || bgp_peer_has_conflict(peer))
		return peer->last_error;
	if (peer->remote.family == IP_NONE)
		return arena_printf(a, "no router found on interface %s", peer->cfg.interface);
	return peer->last_error;
}

static const char *reason_find(const struct bgp_peer *peer)
{
	if (*peer->cfg.unresolved)
		return BGP_REASON_INVALID_NODE_VALUE;
	if (*peer->duplicate_of)
		return BGP_REASON_DUPLICATE_PEER;
	if (bgp_peer_has_daemon(peer))
		return BGP_REASON_FOREIGN_SESSION;
	if (peer->up && peer->cfg.graceful_restart && !peer->cfg.brief_restart && !peer->gr)
		return BGP_REASON_NO_GRACEFUL_RESTART;
	if (peer->bfd_failed)
		return BGP_REASON_BFD_DOWN;
	return peer->prefix_limit ? BGP_REASON_PREFIX_LIMIT : "";
}

static struct desired_status desired_status(const struct bgp_peer *peer,
					    const struct peer_state *ps, usec_t now,
					    struct arena *a)
{
	static const char *const bfd_states[] = {
		[BGP_BFD_UNUSED] = "",
		[BGP_BFD_DOWN] = BGP_BFD_STATE_DOWN,
		[BGP_BFD_UP] = BGP_BFD_STATE_UP,
	};
	const char *error = error_find(peer, ps, a);
	const char *not_established = *error ? BGP_SESSION_DOWN : BGP_SESSION_CONNECTING;
	struct bgp_peer_status st;

	bgp_peer_get_status(peer, &st);
	bool is_flapping = peer->up && now < st.flapping_until;

	return (struct desired_status){
		.address = *peer->cfg.unresolved ? "" : address_format(&st, a),
		.vrf = st.vrf,
		.state = st.state == BGP_ST_ESTABLISHED ? BGP_SESSION_ESTABLISHED : not_established,
		.reason = is_flapping ? BGP_REASON_FLAPPING : reason_find(peer),
		.duplicate_of = peer->duplicate_of,
		.bfd_state = bfd_states[peer->bfd],
		.last_error = error,
		.ipv4_error = st.ipv4_error,
		.ipv6_error = st.ipv6_error,
		.since = ps->since,
		.expires_at = is_flapping ? st.flapping_until : USEC_NEVER,
	};
}

static bool status_matches(const struct bgp_session_status *current,
			   const struct desired_status *want)
{
	return current && strcmp(current->state, want->state) == 0 &&
	       current->since == want->since && strcmp(current->reason, want->reason) == 0 &&
	       strcmp(current->duplicate_of, want->duplicate_of) == 0 &&
	       strcmp(current->bfd_state, want->bfd_state) == 0 &&
	       strcmp(current->last_error, want->last_error) == 0 &&
	       strcmp(current->ipv4_error, want->ipv4_error) == 0 &&
	       strcmp(current->ipv6_error, want->ipv6_error) == 0 &&
	       strcmp(current->address, want->address) == 0 && strcmp(current->vrf, want->vrf) == 0;
}

/* Returns the peer's BGPSession or NULL. *extra gets a duplicate from a retried create, if any. */
static const struct bgp_session_status *object_find(const struct session_status *s,
						    const char *peer,
						    const struct bgp_session_status **extra)
{
	const struct kube_store *store = cache_store(s->spec.cache, API_BGPSESSION);
	const struct bgp_session_status *found = NULL, *o;
	size_t pos = 0;

	*extra = NULL;
	while ((o = kube_store_next(store, &pos, NULL))) {
		if (strcmp(o->peer, peer) != 0 || o->obj.meta.deleting)
			continue;
		if (found)
			*extra = o;
		else
			found = o;
	}
	return found;
}

/* ---- requests ---- */

static bool is_due(const struct session_status *s, struct peer_state *ps, usec_t now,
		   struct write_request *step)
{
	size_t nodes = kube_store_count(cache_store(s->spec.cache, API_NODE));

	if (ps->due == 0)
		ps->due = MAX(ps->written_at + ps->backoff, now) +
			  random_below(s->spec.random, (uint32_t)(nodes * JITTER_PER_NODE) + 1);
	if (now < ps->due) {
		step->requeue_at = ps->due;
		return false;
	}
	if (ps->backoff == 0 || now - ps->written_at > 2 * ps->backoff)
		ps->backoff = WRITE_BACKOFF_MIN;
	else
		ps->backoff = MIN(2 * ps->backoff, WRITE_BACKOFF_MAX);
	ps->written_at = now;
	ps->due = 0;
	return true;
}

/*
 * Returns the status. API servers before 1.21 reject empty strings, so an empty field is omitted
 * or, in a merge patch, set to null to remove the field.
 */
static json_object *status_json(const struct session_status *s, const char *peer,
				const struct desired_status *want, bool patch)
{
	const struct {
		const char *name, *text;
	} optional[] = {{"address", want->address},      {"vrf", want->vrf},
			{"reason", want->reason},        {"duplicateOf", want->duplicate_of},
			{"bfdState", want->bfd_state},   {"ipv4Error", want->ipv4_error},
			{"ipv6Error", want->ipv6_error}, {"lastError", want->last_error}};
	char since[32];
	json_object *o = json_new("{'node':%s, 'peer':%s, 'state':%s, 'lastTransitionTime':%s}",
				  s->spec.opt->node_name, peer, want->state,
				  clock_format_rfc3339(want->since, since));

	for (size_t i = 0; i < ARRAY_SIZE(optional); i++)
		if (*optional[i].text)
			json_set(o, "{%s:%s}", optional[i].name, optional[i].text);
		else if (patch)
			json_set(o, "{%s:null}", optional[i].name);
	return o;
}

/*
 * Returns the object's owner, or NULL if it is not cached. ForeignSession must outlive the pod,
 * which a reboot can replace, so that the next speaker waits for the other daemon. The operator
 * deletes that object if the node has no speaker. In MetalLB's DaemonSet there is no operator, so
 * the object goes with the Node.
 */
static const struct api_object *owner_find(const struct session_status *s,
					   const struct desired_status *want)
{
	const struct speaker_options *opt = s->spec.opt;
	const struct pod *pod = cache_find(s->spec.cache, API_POD, opt->ns, opt->pod_name);
	const struct api_object *daemonset =
		cache_find(s->spec.cache, API_DAEMONSET, opt->ns, opt->daemonset);

	if (strcmp(want->reason, BGP_REASON_FOREIGN_SESSION) != 0)
		return pod ? &pod->obj : NULL;
	if (daemonset && pod && !pod->from_metallb)
		return daemonset;
	return cache_find(s->spec.cache, API_NODE, NULL, opt->node_name);
}

static const struct kube_resource *const owner_resources[] = {
	[API_POD] = &kube_pods, [API_DAEMONSET] = &kube_daemonsets, [API_NODE] = &kube_nodes};

/* Builds the create request. Takes ownership of `meta`, which has the owner reference. */
static void create(const struct session_status *s, const char *peer, json_object *meta,
		   const struct desired_status *want, struct write_request *step)
{
	const char *node = s->spec.opt->node_name;
	_cleanup_free_ char *label = name_format(LABEL_NAME_MAX, "%s", node);
	_cleanup_free_ char *name = name_format(SUBDOMAIN_MAX, "%s-%s-", node, peer);

	json_set(meta, "{'generateName':%s, 'labels':{%s:%s}}", name, CACHE_LABEL_NODE, label);
	step->verb = WRITER_CREATE;
	json_write(&step->body,
		   "{'apiVersion':'metallb.io/v1beta1', 'kind':'BGPSession', 'metadata':%p, "
		   "'status':%p}",
		   meta, status_json(s, peer, want, false));
}

static void write_status(const struct session_status *s, const char *key,
			 const struct bgp_peer *peer, const struct bgp_session_status *found,
			 usec_t now, struct write_request *step)
{
	struct peer_state *ps = table_find(&s->peers, key);
	struct desired_status want = desired_status(peer, ps, now, step->arena);
	const struct api_object *owner = owner_find(s, &want);

	if (status_matches(found, &want)) {
		ps->due = 0;
		step->requeue_at = want.expires_at;
		return;
	}
	if (!owner) { /* An object without an owner would never be garbage-collected. */
		step->requeue_at = now + RETRY_INTERVAL;
		return;
	}
	if (!is_due(s, ps, now, step))
		return;
	json_object *meta = json_new("{}");

	kube_set_owner(meta, owner_resources[owner->kind], owner->meta.name, owner->meta.uid);
	if (!found) {
		create(s, key, meta, &want, step);
		return;
	}
	step->verb = WRITER_MERGE_PATCH;
	step->ref.name = arena_strdup(step->arena, found->obj.meta.name);
	json_write(&step->body, "{'metadata':%p, 'status':%p}", meta,
		   status_json(s, key, &want, true));
}

static void next_request(void *user, const char *key, usec_t now, struct write_request *step)
{
	const struct session_status *s = user;
	const struct bgp_peer *peer = s->spec.router ? bgp_router_find(s->spec.router, key) : NULL;
	const struct bgp_session_status *extra, *found = object_find(s, key, &extra);

	if (!s->started || !cache_is_listed(s->spec.cache, API_BGPSESSION)) {
		step->requeue_at = now + RETRY_INTERVAL;
		return;
	}
	if (!peer && !extra)
		extra = found;
	step->ref = (struct kube_ref){&kube_bgpsessions, s->spec.opt->ns, NULL, NULL};
	if (extra) {
		step->verb = WRITER_DELETE;
		step->ref.name = arena_strdup(step->arena, extra->obj.meta.name);
		step->uid = arena_strdup(step->arena, extra->obj.meta.uid);
	} else if (peer) {
		write_status(s, key, peer, found, now, step);
	}
}

static const char *observed_version(void *user, const char *key)
{
	const struct bgp_session_status *extra, *found = object_find(user, key, &extra);

	if (extra)
		return extra->obj.meta.resource_version;
	return found ? found->obj.meta.resource_version : "";
}

struct writer_spec session_status_writer_spec(struct session_status *s)
{
	return (struct writer_spec){
		.failure_message = "failed to write BGPSession, retrying",
		.next = next_request,
		.version = observed_version,
		.debounce = DEBOUNCE,
		.user = s,
	};
}

/* ---- lifecycle ---- */

struct session_status *session_status_new(const struct session_status_spec *spec)
{
	struct session_status *s = xcalloc(1, sizeof(*s));

	s->spec = *spec;
	s->started = !spec->router;
	return s;
}

struct session_status *session_status_free(struct session_status *s)
{
	if (!s)
		return NULL;
	table_fini(&s->peers);
	free(s);
	return NULL;
}
