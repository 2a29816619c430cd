#include "speaker/plan/session_status.h"

#include <string.h>

#include "metallb/name.h"
#include "metallb/xalloc.h"

#define SETTLE     (1 * USEC_PER_SEC) /* Most new sessions are established by then. */
#define LOOK_AGAIN (5 * USEC_PER_SEC) /* retry interval while the cache is incomplete */
/* The minimum interval between writes of an object. It doubles while the session flaps. */
#define PAUSE     (2 * USEC_PER_SEC)
#define PAUSE_MAX (30 * USEC_PER_SEC)
#define SPREAD    (5 * USEC_PER_MSEC) /* write jitter per cluster node */

/* Per-peer state. */
struct note {
	usec_t turned; /* monotonic time of the last transition; `since` is its wall-clock time */
	usec_t since;
	char broke[BGP_TEXT_MAX]; /* why the session last went down */
	bool written;
	usec_t wrote, pause, due; /* `due` is 0 if no write is scheduled. */
};

struct session_status {
	struct session_status_spec spec;
	struct table notes; /* name of the BGPPeer -> struct note */
	bool begun;         /* the peers are known */
};

/* The desired status of a BGPSession. */
struct wanted {
	const char *address, *vrf, *state, *last_error, *ipv4_error, *ipv6_error; /* "" if unset */
	usec_t since;
};

/* ---- inputs ---- */

static struct note *note_get(struct session_status *s, const char *peer)
{
	struct note *n = table_find(&s->notes, peer);

	if (!n) {
		n = xcalloc(1, sizeof(*n));
		table_set(&s->notes, peer, n);
	}
	return n;
}

static void note_update(struct session_status *s, const struct bgp_peer *peer, usec_t now,
			usec_t wall)
{
	struct note *n = note_get(s, peer->cfg.name);

	if (n->since == 0 || n->turned != peer->turned) {
		usec_t since = wall - (now - peer->turned);

		n->turned = peer->turned;
		n->since = since - since % USEC_PER_SEC;
	}
	s->spec.touch(s->spec.user, peer->cfg.name);
}

void session_status_set_peers(struct session_status *s, usec_t now, usec_t wall)
{
	const struct bgp_router *r = s->spec.router;

	s->begun = true;
	for (size_t i = 0; i < r->n_peers; i++)
		note_update(s, r->peers[i], now, wall);
	table_for_each (&s->notes, e) {
		if (bgp_router_find(r, e->key))
			continue;
		s->spec.touch(s->spec.user, e->key);
		free(e->value);
		table_del(&s->notes, e->key);
	}
}

void session_status_event(struct session_status *s, const struct bgp_event *ev, usec_t now,
			  usec_t wall)
{
	const struct bgp_peer *peer = bgp_router_find(s->spec.router, ev->peer);

	if (!peer || ev->type == BGP_EVENT_NOTICE)
		return;
	if (ev->type == BGP_EVENT_DOWN)
		strcpy(note_get(s, ev->peer)->broke, ev->text);
	note_update(s, peer, now, wall);
}

void session_status_changed(struct session_status *s, const struct bgp_session_status *before,
			    const struct bgp_session_status *after)
{
	if (before)
		s->spec.touch(s->spec.user, before->peer);
	if (after)
		s->spec.touch(s->spec.user, after->peer);
}

/* ---- desired state ---- */

static const char *address_format(const struct bgp_peer_status *st, struct arena *a)
{
	bool found = st->address.family != IP_NONE;
	char text[IP_STR_MAX];

	if (!found)
		return arena_strdup(a, st->interface);
	ip_format(&st->address, text);
	return ip_is_link_local(&st->address) && st->interface[0]
		       ? arena_printf(a, "%s%%%s", text, st->interface)
		       : arena_strdup(a, text);
}

static const char *error_find(const struct bgp_peer_status *st, const struct note *n,
			      struct arena *a)
{
	if (st->state == BGP_ST_ESTABLISHED)
		return n->broke;
	if (st->address.family == IP_NONE)
		return arena_printf(a, "no router found on interface %s", st->interface);
	return st->last_error;
}

static struct wanted wanted_of(const struct bgp_peer *peer, const struct note *n, struct arena *a)
{
	struct bgp_peer_status st;

	bgp_peer_get_status(peer, &st);

	const char *error = error_find(&st, n, a);

	return (struct wanted){
		.address = address_format(&st, a),
		.vrf = st.vrf,
		.state = st.state == BGP_ST_ESTABLISHED ? BGP_SESSION_ESTABLISHED
			 : error[0]                     ? BGP_SESSION_DOWN
							: BGP_SESSION_CONNECTING,
		.last_error = error,
		.ipv4_error = st.ipv4_error,
		.ipv6_error = st.ipv6_error,
		.since = n->since,
	};
}

static bool says(const struct bgp_session_status *has, const struct wanted *want)
{
	return has && strcmp(has->state, want->state) == 0 && has->since == want->since &&
	       strcmp(has->last_error, want->last_error) == 0 &&
	       strcmp(has->ipv4_error, want->ipv4_error) == 0 &&
	       strcmp(has->ipv6_error, want->ipv6_error) == 0 &&
	       strcmp(has->address, want->address) == 0 && strcmp(has->vrf, want->vrf) == 0;
}

/* Returns the peer's BGPSession or NULL. *extra gets a duplicate from a retried create, if any. */
static const struct bgp_session_status *object_find(const struct session_status *s,
						    const char *peer,
						    const struct bgp_session_status **extra)
{
	const struct kube_store *store = world_store(s->spec.world, API_BGPSESSION);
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

static bool is_due(const struct session_status *s, struct note *n, usec_t now,
		   struct keep_step *step)
{
	size_t nodes = kube_store_count(world_store(s->spec.world, API_NODE));

	if (n->due == 0) {
		usec_t from = n->written && n->wrote + n->pause > now ? n->wrote + n->pause : now;

		n->due = from + random_below(s->spec.random, (uint32_t)(nodes * SPREAD) + 1);
	}
	if (now < n->due) {
		step->again = n->due;
		return false;
	}
	if (!n->written || now - n->wrote > 2 * n->pause)
		n->pause = PAUSE;
	else if (n->pause < PAUSE_MAX)
		n->pause = 2 * n->pause < PAUSE_MAX ? 2 * n->pause : PAUSE_MAX;
	n->written = true;
	n->wrote = now;
	n->due = 0;
	return true;
}

/* API servers before 1.21 reject an empty string. In a merge patch, null removes the field. */
static void text_add(struct buf *out, const char *name, const char *text, bool patch)
{
	if (text[0] || patch)
		buf_json(out, ",%s:%s", name, text[0] ? text : NULL);
}

static void status_format(const struct session_status *s, const char *peer,
			  const struct wanted *want, bool patch, struct buf *out)
{
	char since[32];

	buf_json(out, "'status':{'node':%s,'peer':%s,'state':%s,'since':%s", s->spec.opt->node_name,
		 peer, want->state, clock_format_rfc3339(want->since, since));
	text_add(out, "address", want->address, patch);
	text_add(out, "vrf", want->vrf, patch);
	text_add(out, "ipv4Error", want->ipv4_error, patch);
	text_add(out, "ipv6Error", want->ipv6_error, patch);
	text_add(out, "lastError", want->last_error, patch);
	buf_add_char(out, '}');
}

static void create(const struct session_status *s, const char *peer, const struct pod *pod,
		   const struct wanted *want, struct keep_step *step)
{
	const char *node = s->spec.opt->node_name;
	_cleanup_free_ char *label = name_format(LABEL_NAME_MAX, "%s", node);
	_cleanup_free_ char *name = name_format(SUBDOMAIN_MAX, "%s-%s-", node, peer);

	step->verb = KEEP_CREATE;
	buf_json(&step->body,
		 "{'apiVersion':'metallb.io/v1beta1','kind':'BGPSession','metadata':{"
		 "'generateName':%s,'labels':{'" WORLD_LABEL_NODE "':%s},'ownerReferences':[{"
		 "'apiVersion':'v1','kind':'Pod','name':%s,'uid':%s}]},",
		 name, label, pod->obj.meta.name, pod->obj.meta.uid);
	status_format(s, peer, want, false, &step->body);
	buf_add_char(&step->body, '}');
}

static void write(const struct session_status *s, const char *key, const struct bgp_peer *peer,
		  const struct bgp_session_status *found, usec_t now, struct keep_step *step)
{
	struct note *n = table_find(&s->notes, key);
	struct wanted want = wanted_of(peer, n, step->arena);
	const struct pod *pod =
		world_find(s->spec.world, API_POD, s->spec.opt->ns, s->spec.opt->pod_name);

	if (says(found, &want)) {
		n->due = 0;
		return;
	}
	if (!pod) { /* An object without an owner would never be garbage-collected. */
		step->again = now + LOOK_AGAIN;
		return;
	}
	if (!is_due(s, n, now, step))
		return;
	if (!found) {
		create(s, key, pod, &want, step);
		return;
	}
	step->verb = KEEP_MERGE;
	step->ref.name = arena_strdup(step->arena, found->obj.meta.name);
	buf_add_char(&step->body, '{');
	status_format(s, key, &want, true, &step->body);
	buf_add_char(&step->body, '}');
}

static void next(void *user, const char *key, usec_t now, struct keep_step *step)
{
	const struct session_status *s = user;
	const struct bgp_peer *peer = bgp_router_find(s->spec.router, key);
	const struct bgp_session_status *extra, *found = object_find(s, key, &extra);

	if (!s->begun)
		return; /* session_status_set_peers() enqueues the peers. */
	if (!world_has_list(s->spec.world, API_BGPSESSION)) {
		step->again = now + LOOK_AGAIN;
		return;
	}
	if (!peer && !extra)
		extra = found;
	step->ref = (struct kube_ref){&kube_bgpsessions, s->spec.opt->ns, NULL, NULL};
	if (extra) {
		step->verb = KEEP_DELETE;
		step->ref.name = arena_strdup(step->arena, extra->obj.meta.name);
		step->uid = arena_strdup(step->arena, extra->obj.meta.uid);
	} else if (peer) {
		write(s, key, peer, found, now, step);
	}
}

static const char *version(void *user, const char *key)
{
	const struct bgp_session_status *extra, *found = object_find(user, key, &extra);

	return extra   ? extra->obj.meta.resource_version
	       : found ? found->obj.meta.resource_version
		       : "";
}

struct keep_spec session_status_keep_spec(struct session_status *s)
{
	return (struct keep_spec){
		.problem = "failed to write BGPSession, retrying",
		.next = next,
		.version = version,
		.settle = SETTLE,
		.user = s,
	};
}

/* ---- lifecycle ---- */

struct session_status *session_status_new(const struct session_status_spec *spec)
{
	struct session_status *s = xcalloc(1, sizeof(*s));

	s->spec = *spec;
	table_init(&s->notes);
	return s;
}

struct session_status *session_status_free(struct session_status *s)
{
	if (!s)
		return NULL;
	table_for_each (&s->notes, e)
		free(e->value);
	table_fini(&s->notes);
	free(s);
	return NULL;
}
