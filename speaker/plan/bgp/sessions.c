/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/plan/bgp/sessions.h"

#include <string.h>
#include <sys/param.h>

#include "metallb/causes.h"
#include "metallb/config_errors.h"
#include "metallb/strs.h"
#include "metallb/xalloc.h"
#include "speaker/plan/bgp/local_peer.h"
#include "speaker/plan/bgp/weights.h"

/* The longest BGP drain during a node shutdown, when the speaker has little time left. */
#define SHUTDOWN_WAIT (500 * USEC_PER_MSEC)
/* How long routers retain the routes of a speaker that a rollout replaces. */
#define RESTART_ROLLOUT_S 60
/* The brief restart time to reconnect, and a second for the router's End-of-RIB marker. */
#define EXTEND_WAIT ((BGP_RESTART_BRIEF_S + 1) * USEC_PER_SEC)

/* The second byte of a RECORD_BGP: the address families that none of the sessions can carry. */
enum { UNSENT_V4 = 1, UNSENT_V6 = 2 };

struct sessions {
	struct plan_context *ctx;
	struct bgp_router *router;
	struct local_peer *local; /* the peers that select this node, sorted by name */
	size_t n_local;
	const struct config_peer **peers; /* those of `local` that the BGP engine accepted */
	size_t n_peers;
	usec_t resolve_at; /* when to resolve the per-node values again, or USEC_NEVER */
	char *names;       /* the peer names, one per line, to detect changes */
	enum sessions_mode mode;
	bool configured; /* From now on, the BGPSessions are this speaker's own reports. */
	bool routes_dirty;
	bool next_hops_dirty; /* The address families that the sessions carry may have changed. */
	bool has_extras;      /* The unsupported bgpextras ConfigMap has been logged. */
	bool missing_reported;
	bool frrk8s_deleted, frrk8s_clean;
	char *frrk8s_problem;     /* why the FRRConfiguration is not written, or NULL */
	struct table established; /* names of the peers with an established session */
	struct table extended;    /* names of the peers that get RESTART_ROLLOUT_S */
	usec_t extending_until;
	struct weights *weights;
	struct arena *previous_arena;
	struct restart_note previous;
};

/* ---- session events ---- */

void plan_peer_event(const struct plan_context *ctx, const char *peer, bool warning,
		     const char *reason, const char *text)
{
	_cleanup_free_ char *key = kube_key(ctx->opt->ns, peer);
	_cleanup_free_ char *message = xasprintf("node \"%s\": %s", ctx->opt->node_name, text);

	outbox_event(ctx->outbox, API_BGPPEER, key, warning, reason, message);
}

void sessions_failed(struct sessions *s, const char *reason, const char *text)
{
	for (size_t i = 0; i < s->n_peers; i++)
		plan_peer_event(s->ctx, s->peers[i]->name, true, reason, text);
}

void sessions_set_frrk8s(struct sessions *s, bool deleted, bool clean)
{
	if (deleted && !s->frrk8s_deleted && s->mode == SESSIONS_CLOSE)
		s->ctx->changes |= PLAN_STATUSES;
	s->frrk8s_deleted = deleted;
	s->frrk8s_clean = clean;
}

static bool has_session(const struct sessions *s, const struct config_bgpadv *adv)
{
	const struct announce_route route = {.peers = adv->peers};

	/* With frr-k8s, session states are unknown, so every session counts as established. */
	for (size_t i = 0; i < s->n_peers; i++)
		if (announce_route_is_for(&route, s->peers[i]->name) &&
		    (!s->router || table_find(&s->established, s->peers[i]->name)))
			return true;
	return false;
}

/* Returns why the session with `peer` does not carry routes of the IP's family, or NULL. */
static const char *obstacle_find(const struct sessions *s, const struct config_peer *peer,
				 const struct ip *ip)
{
	const struct bgp_peer *session = s->router ? bgp_router_find(s->router, peer->name) : NULL;
	struct cause_session state = {peer, session ? NULL : s->frrk8s_problem};
	struct bgp_peer_status st;
	const char *why;

	if (session)
		bgp_peer_get_status(session, &st);
	if (session && table_find(&s->established, peer->name))
		state = (struct cause_session){peer, NULL, st.ipv4_error, st.ipv6_error};
	else if (session)
		state.error = *st.last_error ? st.last_error : "not connected yet";
	cause_of_unsent(&state, ip, &why);
	return why;
}

static bool is_carried(const struct sessions *s, const struct announce_route *route)
{
	for (size_t i = 0; i < s->n_peers; i++)
		if (announce_route_is_for(route, s->peers[i]->name) &&
		    !obstacle_find(s, s->peers[i], &route->prefix.ip))
			return true;
	return false;
}

static void advertisement_publish(const struct sessions *s, const struct config_bgpadv *adv)
{
	const struct announce_route v4 = {.prefix.ip.family = IP_V4, .peers = adv->peers};
	const struct announce_route v6 = {.prefix.ip.family = IP_V6, .peers = adv->peers};
	const uint8_t value[] = {1, (is_carried(s, &v4) ? 0 : UNSENT_V4) |
					    (is_carried(s, &v6) ? 0 : UNSENT_V6)};

	if (strlen(adv->name) + sizeof(value) <= RECORD_MAX && has_session(s, adv))
		health_publish(s->ctx->health, RECORD_BGP, adv->name, value, sizeof(value));
}

/*
 * Publishes the BGPAdvertisements for which this node has a BGP session. A degraded node withdraws
 * its routes only if another node can advertise them.
 */
static void advertisements_publish(const struct sessions *s)
{
	health_replace_begin(s->ctx->health, RECORD_BGP);
	for (size_t i = 0;
	     s->ctx->cfg && s->mode == SESSIONS_ANNOUNCE && i < s->ctx->cfg->n_bgpadvs; i++) {
		const struct config_bgpadv *adv = s->ctx->cfg->bgpadvs[i];

		if (strs_contains(&adv->nodes, s->ctx->opt->node_name))
			advertisement_publish(s, adv);
	}
	health_replace_end(s->ctx->health, RECORD_BGP);
}

bool sessions_record_carries(struct rd record, const struct ip *ip)
{
	rd_u8(&record);
	return !(rd_u8(&record) & (ip->family == IP_V6 ? UNSENT_V6 : UNSENT_V4));
}

void sessions_set_frrk8s_problem(struct sessions *s, const char *text)
{
	free(s->frrk8s_problem);
	s->frrk8s_problem = text ? xstrdup(text) : NULL;
	advertisements_publish(s);
}

void sessions_event(struct sessions *s, const struct bgp_event *ev)
{
	struct outbox *box = s->ctx->outbox;
	enum log_level level = ev->stopped ? LOG_INFO : LOG_ERROR;

	switch (ev->type) {
	case BGP_EVENT_UP:
		table_set(&s->established, ev->peer, s);
		advertisements_publish(s);
		outbox_log(box, LOG_INFO, "BGP session established", "event", "sessionUp", "peer",
			   ev->peer, NULL);
		plan_peer_event(s->ctx, ev->peer, false, "BGPSessionUp", "BGP session established");
		return;
	case BGP_EVENT_DOWN:
		table_del(&s->established, ev->peer);
		if (s->resolve_at != USEC_NEVER)
			s->resolve_at = 0; /* There may be no session left to hold a gateway for. */
		advertisements_publish(s);
		outbox_log(box, level, "BGP session down", "event", "sessionDown", "peer", ev->peer,
			   "error", ev->text, NULL);
		plan_peer_event(s->ctx, ev->peer, true, PEER_EVENT_DOWN, ev->text);
		return;
	case BGP_EVENT_FAILED:
		outbox_log(box, level, "BGP session cannot be established", "peer", ev->peer,
			   "error", ev->text, NULL);
		plan_peer_event(s->ctx, ev->peer, true, PEER_EVENT_DOWN, ev->text);
		return;
	case BGP_EVENT_NOTICE:
		outbox_log(box, LOG_WARN, "BGP session warning", "peer", ev->peer, "notice",
			   ev->text, NULL);
		return;
	case BGP_EVENT_NEIGHBOR:
		s->ctx->changes |= PLAN_PEERS;
		return;
	case BGP_EVENT_DRAINED:
		outbox_log(box, LOG_INFO, "BGP routes withdrawn", "event", "sessionDrained", "peer",
			   ev->peer, "reason", ev->text, NULL);
		if (!sessions_is_draining(s))
			s->ctx->changes |= PLAN_STATUSES;
		return;
	case BGP_EVENT_REJECTED:
		outbox_log(box, LOG_ERROR, "BGP peer configuration rejected", "peer", ev->peer,
			   "error", ev->text, NULL);
		plan_peer_event(s->ctx, ev->peer, true, CONFIG_EVENT_INVALID, ev->text);
		return;
	}
}

/* ---- peers ---- */

/*
 * Logs an error and emits Events if the bgpextras ConfigMap contains raw FRR configuration, which
 * is unsupported and ignored.
 */
static void extras_reject(struct sessions *s)
{
	static const char text[] =
		"ConfigMap bgpextras is ignored: raw FRR configuration is not supported";
	bool has = s->ctx->cfg->bgp_extras[0] != '\0';

	if (has && !s->has_extras)
		outbox_log(s->ctx->outbox, LOG_ERROR, "ignoring raw FRR configuration", "error",
			   text, NULL);
	if (has)
		sessions_failed(s, "BGPExtrasRejected", text);
	s->has_extras = has;
}

/*
 * Drops the peers that the BGP engine rejected, so that they get no routes and are not listed in
 * any ServiceBGPStatus.
 */
static void drop_rejected(struct sessions *s)
{
	size_t n = 0;

	for (size_t i = 0; i < s->n_peers; i++)
		if (bgp_router_find(s->router, s->peers[i]->name))
			s->peers[n++] = s->peers[i];
	s->n_peers = n;
}

/* Detects changed peer names, which require an update of each ServiceBGPStatus. */
static void names_compare(struct sessions *s)
{
	struct buf names = {0};

	for (size_t i = 0; i < s->n_peers; i++)
		buf_printf(&names, "%s\n", s->peers[i]->name);
	char *text = buf_steal(&names);

	if (!str_eq(text, s->names))
		s->ctx->changes |= PLAN_STATUSES;
	free(s->names);
	s->names = text;
}

static const struct local_peer *local_find(const struct sessions *s, const char *name)
{
	for (size_t i = 0; i < s->n_local; i++)
		if (strcmp(s->local[i].spec->name, name) == 0)
			return &s->local[i];
	return NULL;
}

/* Replaces s->local with the configured peers that select this node. */
static void local_resolve(struct sessions *s, usec_t now)
{
	const struct node *self = cache_find(s->ctx->cache, API_NODE, NULL, s->ctx->opt->node_name);
	struct local_peer_inputs in = {self ? &self->obj.meta : NULL, s->ctx->links};
	struct local_peer *local = xcalloc(s->ctx->cfg->n_peers + 1, sizeof(*local));
	size_t n = 0;

	s->resolve_at = USEC_NEVER;
	for (size_t i = 0; i < s->ctx->cfg->n_peers; i++) {
		const struct config_peer *spec = &s->ctx->cfg->peers[i];

		if (!announce_peer_selects_node(spec, self ? &self->obj.meta.labels : NULL))
			continue;
		in.previous = spec->gateway_family ? local_find(s, spec->name) : NULL;
		in.established = table_find(&s->established, spec->name);
		local_peer_resolve(spec, &in, now, &local[n]);
		if (local[n].switch_at < s->resolve_at)
			s->resolve_at = local[n].switch_at;
		n++;
	}
	free(s->local);
	s->local = local;
	s->n_local = n;
}

/*
 * Reports whether this node's BGPSession says that another daemon had the session with `peer`. A
 * report about another router does not count. An unnumbered peer has no address to compare yet.
 */
static bool had_daemon(const struct sessions *s, const struct bgp_peer_config *peer)
{
	const struct kube_store *store = cache_store(s->ctx->cache, API_BGPSESSION);
	const struct bgp_session_status *status;
	struct ip address;

	for (size_t pos = 0; (status = kube_store_next(store, &pos, NULL));) {
		if (strcmp(status->peer, peer->name) != 0 ||
		    strcmp(status->reason, BGP_REASON_FOREIGN_SESSION) != 0)
			continue;
		if (peer->address.family == IP_NONE ||
		    (ip_parse_n(status->address, strcspn(status->address, "%"), &address) &&
		     ip_eq(&address, &peer->address)))
			return true;
	}
	return false;
}

static void peers_apply(struct sessions *s, usec_t now)
{
	_cleanup_free_ struct bgp_peer_config *desired =
		xcalloc(s->ctx->cfg->n_peers + 1, sizeof(*desired));

	local_resolve(s, now);
	s->n_peers = s->n_local;
	s->peers = xreallocarray(s->peers, s->n_peers + 1, sizeof(struct config_peer *));
	for (size_t i = 0; i < s->n_peers; i++) {
		s->peers[i] = &s->local[i].peer;
		bgp_peer_config_build(s->peers[i], s->ctx->opt->backend, &desired[i]);
		if (desired[i].brief_restart && table_find(&s->extended, desired[i].name))
			desired[i].restart_s = RESTART_ROLLOUT_S;
		desired[i].unresolved = s->local[i].error.msg;
		desired[i].expect_daemon = !s->configured && had_daemon(s, &desired[i]);
	}
	s->configured = true;
	if (s->router) {
		bgp_router_set_peers(s->router, desired, s->n_peers, now);
		drop_rejected(s);
	}
	names_compare(s);
	advertisements_publish(s);
	s->routes_dirty = true;
	s->ctx->changes |= PLAN_PEERS;
	if (s->mode != SESSIONS_ANNOUNCE && !sessions_is_draining(s))
		s->ctx->changes |=
			PLAN_STATUSES; /* The last draining peer may have been removed. */
}

void sessions_config_changed(struct sessions *s, usec_t now)
{
	peers_apply(s, now);
	extras_reject(s);
}

void sessions_node_changed(struct sessions *s)
{
	s->next_hops_dirty = true;
}

void sessions_links_changed(struct sessions *s)
{
	s->next_hops_dirty = true;
	for (size_t i = 0; i < s->n_local; i++)
		if (local_peer_may_switch(&s->local[i], s->ctx->links))
			s->resolve_at = 0;
}

struct strs sessions_peers_of(const struct sessions *s, const struct applied_decision *applied,
			      struct arena *a)
{
	const char **names = arena_calloc(a, s->n_peers, sizeof(*names));
	size_t n = 0;

	for (size_t i = 0; i < s->n_peers; i++) {
		for (size_t j = 0; j < applied->d.bgp.n_routes; j++) {
			if (!announce_route_is_for(&applied->d.bgp.routes[j], s->peers[i]->name))
				continue;
			names[n++] = s->peers[i]->name;
			break;
		}
	}
	return (struct strs){names, n};
}

bool sessions_carry(const struct sessions *s, const struct announce_decision *d, size_t i)
{
	for (size_t k = 0; k < d->bgp.n_routes; k++)
		if (prefix_contains(&d->bgp.routes[k].prefix, &d->ips[i]) &&
		    is_carried(s, &d->bgp.routes[k]))
			return true;
	return false;
}

const char *sessions_explain(const struct sessions *s, const struct announce_decision *d, size_t i,
			     struct arena *a)
{
	struct announce_route route = {0};

	for (size_t j = 0; j < d->pools[i]->n_bgpadvs; j++) {
		route.peers = d->pools[i]->bgpadvs[j]->peers;
		for (size_t k = 0; k < s->n_peers; k++) {
			const char *obstacle = obstacle_find(s, s->peers[k], &d->ips[i]);

			if (obstacle && announce_route_is_for(&route, s->peers[k]->name))
				return arena_printf(a, " (BGPPeer %s on node \"%s\": %s)",
						    s->peers[k]->name, s->ctx->opt->node_name,
						    obstacle);
		}
	}
	return "";
}

bool sessions_has_valid_peer(const struct sessions *s)
{
	return s->ctx->cfg && s->ctx->cfg->n_peers > 0;
}

bool sessions_has_named_peer(const struct sessions *s, const struct announce_bgp_match *m)
{
	for (size_t i = 0; s->ctx->cfg && i < s->ctx->cfg->n_peers; i++)
		for (size_t k = 0; k < m->n_advs; k++)
			if (m->advs[k]->peers.n == 0 ||
			    strs_contains(&m->advs[k]->peers, s->ctx->cfg->peers[i].name))
				return true;
	return false;
}

const struct config_peer *const *sessions_peers(const struct sessions *s, size_t *n)
{
	*n = s->n_peers;
	return s->peers;
}

/* ---- graceful withdrawal of routes (drain) ---- */

void sessions_set_mode(struct sessions *s, enum sessions_mode mode, usec_t now)
{
	usec_t wait = s->ctx->opt->graceful_shutdown_time;
	usec_t short_wait = MIN(wait, SHUTDOWN_WAIT);

	if (s->mode == mode)
		return;
	if (s->router && mode < s->mode)
		bgp_router_undrain(s->router, now);
	if (s->router && mode == SESSIONS_WITHDRAW)
		bgp_router_drain(s->router, wait, false, "the node is excluded from load balancing",
				 now);
	else if (s->router && mode == SESSIONS_CLOSE)
		bgp_router_drain(s->router, wait, true, "the speaker is being removed", now);
	else if (s->router && mode == SESSIONS_SHUTDOWN)
		bgp_router_drain(s->router, short_wait, true, "the node is shutting down", now);
	s->mode = mode;
	advertisements_publish(s);
	s->routes_dirty = true;
}

enum sessions_mode sessions_get_mode(const struct sessions *s)
{
	return s->mode;
}

bool sessions_is_draining(const struct sessions *s)
{
	if (s->router)
		return s->mode != SESSIONS_ANNOUNCE && !bgp_router_is_drained(s->router);
	return s->mode == SESSIONS_CLOSE && !s->frrk8s_deleted;
}

/* ---- the restart time for a rollout ---- */

static bool retains_briefly(const struct sessions *s, const struct bgp_peer *p)
{
	return s->mode == SESSIONS_ANNOUNCE && p->gr && p->cfg.restart_s == BGP_RESTART_BRIEF_S;
}

void sessions_extend_restart(struct sessions *s, usec_t now)
{
	if (!s->router || s->extending_until)
		return;
	for (size_t i = 0; i < s->router->n_peers; i++)
		if (retains_briefly(s, s->router->peers[i]))
			table_set(&s->extended, s->router->peers[i]->cfg.name, s);
	if (table_count(&s->extended) == 0)
		return;
	s->extending_until = now + EXTEND_WAIT;
	peers_apply(s, now);
}

bool sessions_outlast_rollout(const struct sessions *s)
{
	for (size_t i = 0; s->router && i < s->router->n_peers; i++) {
		const struct bgp_peer *p = s->router->peers[i];
		/* A router may discard the messages that it has not processed when the session
		 * closes. */
		bool is_complete =
			p->got_update && bgp_rib_is_synced(&p->rib) && p->up->tx.len == 0;

		if (table_find(&s->extended, p->cfg.name) ? !is_complete : retains_briefly(s, p))
			return false;
	}
	return true;
}

usec_t sessions_extending_until(const struct sessions *s)
{
	return s->extending_until;
}

/* ---- routes ---- */

void sessions_invalidate_routes(struct sessions *s)
{
	s->routes_dirty = true;
}

const struct announce_route **sessions_routes(const struct sessions *s, struct arena *a, size_t *n)
{
	const struct announce_route **routes;
	size_t max = 0;

	table_for_each (&s->ctx->decisions, e)
		max += ((const struct applied_decision *)e->value)->d.bgp.n_routes;
	routes = arena_calloc(a, max, sizeof(*routes));
	*n = 0;
	table_for_each (&s->ctx->decisions, e) {
		const struct announce_bgp *bgp =
			&((const struct applied_decision *)e->value)->d.bgp;

		for (size_t i = 0; i < bgp->n_routes; i++)
			routes[(*n)++] = &bgp->routes[i];
	}
	return routes;
}

static void peer_routes_set(struct sessions *s, const char *peer,
			    const struct announce_route *const *routes, size_t n_routes, usec_t now)
{
	_cleanup_(arena_freep) struct arena *a = arena_new();
	size_t n;
	const struct announce_path *paths = announce_paths_build(routes, n_routes, peer, a, &n);
	struct bgp_route *out = arena_calloc(a, n, sizeof(*out));
	struct err err;

	for (size_t i = 0; i < n; i++) {
		out[i] = (struct bgp_route){paths[i].prefix, paths[i].attrs};
		out[i].attrs.bandwidth = weights_get(s->weights, peer, &paths[i], now);
	}
	if (!bgp_router_set_routes(s->router, peer, out, n, now, &err))
		outbox_log(s->ctx->outbox, LOG_ERROR, "failed to advertise route", "peer", peer,
			   "error", err.msg, NULL);
}

void sessions_flush(struct sessions *s, usec_t now)
{
	_cleanup_(arena_freep) struct arena *a = NULL;
	const struct announce_route **routes;
	size_t n;

	if (s->next_hops_dirty)
		advertisements_publish(s);
	s->next_hops_dirty = false;
	if (!s->routes_dirty)
		return;
	s->routes_dirty = false;
	s->ctx->changes |= PLAN_ROUTES;
	if (!s->router)
		return;
	a = arena_new();
	routes = sessions_routes(s, a, &n);
	weights_begin(s->weights);
	for (size_t i = 0; i < s->n_peers; i++)
		peer_routes_set(s, s->peers[i]->name, routes, n, now);
	weights_end(s->weights);
}

usec_t sessions_deadline(const struct sessions *s)
{
	usec_t weights = s->routes_dirty ? USEC_NEVER : weights_deadline(s->weights);

	return MIN(weights, s->resolve_at);
}

void sessions_tick(struct sessions *s, usec_t now)
{
	if (s->resolve_at <= now)
		peers_apply(s, now);
	s->routes_dirty = true;
}

/* ---- readiness ---- */

/*
 * Without gossip, other speakers treat an unready pod as dead, so readiness must not wait for the
 * previous speaker's BGP sessions to be restored.
 */
bool sessions_need_restart_note(const struct sessions *s)
{
	return s->router && s->n_peers > 0 && s->ctx->opt->ml_labels[0] &&
	       s->ctx->opt->ml_bind_address[0];
}

void sessions_set_restart_note(struct sessions *s, const struct restart_note *previous)
{
	arena_free(s->previous_arena);
	s->previous_arena = arena_new();
	s->previous =
		(struct restart_note){previous->at, strs_copy(s->previous_arena, &previous->peers)};
}

static struct restart_note_session *states_list(const struct sessions *s, struct arena *a,
						size_t *n)
{
	struct restart_note_session *list;
	size_t n_peers = s->router ? s->router->n_peers : 0;

	*n = 0;
	list = arena_calloc(a, n_peers, sizeof(*list));
	for (size_t i = 0; i < n_peers; i++) {
		struct bgp_peer_status st;

		bgp_peer_get_status(s->router->peers[i], &st);
		/* The older peer has the session. A previous version may have had its own. */
		if (*s->router->peers[i]->duplicate_of &&
		    !strs_contains(&s->previous.peers, st.name))
			continue;
		list[(*n)++] = (struct restart_note_session){
			.peer = st.name,
			.up = st.state == BGP_ST_ESTABLISHED,
			.advertised = st.pending == 0,
			.inherited = sessions_need_restart_note(s) &&
				     bgp_peer_is_taking_over(s->router->peers[i]),
		};
	}
	return list;
}

static void report_not_restored(struct sessions *s, const char *peer)
{
	static const char text[] =
		"the session was not re-established after the speaker was replaced; the new "
		"speaker stays unready, which blocks the rollout";

	if (s->missing_reported)
		return;
	s->missing_reported = true;
	outbox_log(s->ctx->outbox, LOG_ERROR, "BGP session not restored after restart", "peer",
		   peer, "error", text, NULL);
	plan_peer_event(s->ctx, peer, true, "BGPSessionNotRestored", text);
}

bool sessions_are_converged(struct sessions *s, bool timed_out)
{
	_cleanup_(arena_freep) struct arena *a = arena_new();
	size_t n;
	const struct restart_note_session *list = states_list(s, a, &n);
	const char *missing = restart_note_blocking_peer(list, n, &s->previous, timed_out);

	if (missing && timed_out)
		report_not_restored(s, missing);
	if (missing || (!timed_out && (s->routes_dirty || !s->frrk8s_clean)))
		return false;
	s->previous = (struct restart_note){0};
	return true;
}

void sessions_format_restart_note(const struct sessions *s, usec_t wall, struct buf *out)
{
	_cleanup_(arena_freep) struct arena *a = arena_new();
	size_t n;
	const struct restart_note_session *list = states_list(s, a, &n);

	if (s->mode != SESSIONS_CLOSE) /* With SESSIONS_CLOSE, no replacement speaker will start. */
		restart_note_format(list, n, &s->previous, wall, out);
}

void sessions_format_takeover_note(const struct sessions *s, struct buf *out)
{
	const struct pod *pod = plan_own_pod(s->ctx);

	for (size_t i = 0; pod && sessions_need_restart_note(s) && i < s->router->n_peers; i++) {
		if (bgp_peer_is_taking_over(s->router->peers[i])) {
			sessions_format_restart_note(s, pod->obj.meta.created, out);
			return;
		}
	}
}

/* ---- lifecycle ---- */

struct sessions *sessions_new(struct plan_context *ctx, struct bgp_router *router)
{
	struct sessions *s = xcalloc(1, sizeof(*s));

	s->ctx = ctx;
	s->router = router;
	s->frrk8s_deleted = true;
	s->resolve_at = USEC_NEVER;
	s->weights = weights_new();
	return s;
}

struct sessions *sessions_free(struct sessions *s)
{
	if (!s)
		return NULL;
	table_fini(&s->established);
	table_fini(&s->extended);
	weights_free(s->weights);
	arena_free(s->previous_arena);
	free(s->local);
	free(s->peers);
	free(s->names);
	free(s->frrk8s_problem);
	free(s);
	return NULL;
}
