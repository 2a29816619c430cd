/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Passes each input to the plan (the speaker's decision logic), then flushes the packets of the
 * protocol engines (ARP/NDP, gossip, heartbeats, BGP) and the plan's logs and Events.
 */
#include "speaker/speaker.h"

#include <string.h>

#include "metallb/cache_watch.h"
#include "metallb/config_state.h"
#include "metallb/kube_event.h"
#include "metallb/log.h"
#include "metallb/loop.h"
#include "metallb/trim.h"
#include "metallb/xalloc.h"
#include "speaker/bfd/bfd.h"
#include "speaker/bgp/bgp.h"
#include "speaker/dataplane/client/dataplane.h"
#include "speaker/frrk8s/frrk8s.h"
#include "speaker/health/checks_io.h"
#include "speaker/helper/client.h"
#include "speaker/layer2/io.h"
#include "speaker/members_io.h"
#include "speaker/net/netlink.h"
#include "speaker/net/readyz.h"
#include "speaker/plan/bgp/sessions.h"
#include "speaker/plan/canary.h"
#include "speaker/plan/plan.h"
#include "speaker/restart_note_io.h"
#include "speaker/serving_io.h"
#include "speaker/speaker_impl.h"
#include "speaker/status/down_reporter.h"
#include "speaker/status/publisher.h"
#include "speaker/status/report.h"
#include "speaker/status/session_status.h"
#include "speaker/status/speaker_metrics.h"
#include "speaker/status/tcp_probe.h"

/* ---- logs, Events and metrics ---- */

static void flush_outbox(struct speaker *s)
{
	struct outbox_sink sinks = {s->cache, s->recorder, s->opt->pod_name, speaker_metrics_add};
	struct outbox outbox = plan_take_outbox(s->plan);

	outbox_flush(&outbox, &sinks);
}

/* ---- applying the plan ---- */

/* Looks up the path to a BFD peer. See bfd_route_fn. */
static bool bfd_route_find(void *user, const struct config_peer *peer, struct bfd_route *route)
{
	struct speaker *s = user;

	links_follow(s->links, peer->interface);
	links_follow(s->links, peer->vrf);
	route->ifindex = links_find_by_name(s->links, peer->interface);
	route->connected = links_find_subnet(s->links, &route->remote, &(struct prefix){0}) != 0;
	route->forwarding = bfd_is_forwarding(route->remote.family);
	return !*peer->interface || route->ifindex != 0;
}

static void session_status_update(struct speaker *s)
{
	if (s->session_status && s->bgp)
		session_status_set_peers(s->session_status, clock_now(), clock_wall());
}

static void bfd_update(struct speaker *s)
{
	struct bfd_session_config *list;
	size_t n;

	if (!s->bfd || !plan_context(s->plan)->cfg)
		return;
	bgp_flush(s->bgp); /* Finds the conflicts of new peers before they send BFD packets. */
	list = plan_bfd_sessions(s->plan, bfd_route_find, s, &n);
	bfd_set_sessions(s->bfd, list, n);
	free(list);
	session_status_update(s);
}

static void frrk8s_update(struct speaker *s)
{
	_cleanup_(arena_freep) struct arena *a = arena_new();
	const struct sessions *sessions = plan_context(s->plan)->sessions;
	size_t n_peers, n_routes;
	const struct config_peer *const *peers = sessions_peers(sessions, &n_peers);
	const struct announce_route **routes = sessions_routes(sessions, a, &n_routes);

	if (sessions_get_mode(sessions) == SESSIONS_CLOSE)
		n_peers = 0;
	frrk8s_set(s->frrk8s, cache_find(s->cache, API_NODE, NULL, s->opt->node_name),
		   plan_context(s->plan)->cfg, peers, n_peers, routes, n_routes);
}

/* frr-k8s keeps the sessions of the previous speaker until this speaker can replace them. */
static void takeover_update(struct speaker *s)
{
	if (!frrk8s_awaits_takeover(s->frrk8s) || !plan_is_configured(s->plan))
		return;
	if (s->bgp)
		bgp_router_take_over(bgp_router(s->bgp));
	frrk8s_take_over(s->frrk8s);
}

static enum pod_watch pod_watch_state(const struct speaker *s)
{
	if (cache_watch_is_forbidden(s->watch, API_POD))
		return POD_WATCH_FORBIDDEN;
	return cache_watch_has_failed(s->watch, API_POD) ? POD_WATCH_FAILED : POD_WATCH_OK;
}

static void step_request(struct speaker *s);

static void on_own_pod(void *user, const struct kube_result *result)
{
	struct speaker *s = user;

	if (!result->ok && result->status != 404)
		log_warn("failed to read the speaker's pod", "error", result->message, NULL);
	plan_recv_pod(s->plan, result, clock_now());
	step_request(s);
}

static void on_api_readyz(void *user, const struct kube_result *result)
{
	struct speaker *s = user;

	plan_recv_readyz(s->plan, result, clock_now());
	step_request(s);
}

/* Called only during termination. The client cancels pending requests when the process exits. */
static void own_pod_read(struct speaker *s)
{
	struct kube_ref pod = {&kube_pods, s->opt->ns, s->opt->pod_name, NULL};

	kube_client_get(s->client, &pod, on_own_pod, s);
	kube_client_get_path(s->client, READYZ_WITHOUT_ETCD, on_api_readyz, s);
}

/* After the termination signal, the note belongs to the next speaker. */
static void restart_note_update(struct speaker *s)
{
	const struct plan_context *ctx = plan_context(s->plan);
	_cleanup_(buf_fini) struct buf note = {0};

	if (ctx->lifecycle.stop)
		return;
	if (plan_is_ready(s->plan)) {
		restart_note_io_ready(s->restart_note);
		return;
	}
	sessions_format_takeover_note(ctx->sessions, &note);
	restart_note_io_save(s->restart_note, buf_str(&note));
}

static void changes_apply(struct speaker *s)
{
	unsigned changes = plan_take_changes(s->plan);

	if (changes & PLAN_ERRORS || (changes & PLAN_PEERS && frrk8s_problem(s->frrk8s)))
		speaker_state_write(s);
	if (changes & PLAN_HEALTH) {
		if (s->down_reporter)
			speaker_down_report_update(s);
		publisher_schedule(s->publisher);
		dataplane_changed(s->dataplane, DATAPLANE_NODES);
	}
	if (changes & PLAN_FAULTS)
		publisher_schedule(s->publisher);
	if (changes & PLAN_PEERS)
		bfd_update(s);
	if (changes & PLAN_ROUTES && s->opt->backend == BACKEND_FRR_K8S)
		frrk8s_update(s);
	if (changes & PLAN_SHARES)
		dataplane_changed(s->dataplane, DATAPLANE_SHARES);
	if (changes & PLAN_DECISIONS)
		dataplane_changed(s->dataplane, DATAPLANE_DECISIONS);
	if (changes & PLAN_NODES)
		cache_watch_relist(s->watch, API_NODE);
	if (changes & PLAN_READ_POD)
		own_pod_read(s);
	if (changes & PLAN_LABELS)
		cache_watch_set_label_keys(s->watch, &plan_context(s->plan)->label_keys.keys);
	if (sessions_need_restart_note(plan_context(s->plan)->sessions))
		restart_note_io_read(s->restart_note);
	if (changes & PLAN_LIFECYCLE)
		restart_note_update(s);
}

static void engines_flush(struct speaker *s)
{
	l2_io_flush(s->l2);
	members_io_flush(s->members);
	checks_io_flush(s->checks, clock_now());
	serving_io_flush(s->serving, clock_now());
	if (s->bgp)
		bgp_flush(s->bgp);
}

static void schedule(struct speaker *s)
{
	loop_timer_at(s->loop, &s->plan_timer, s->step_again ? 0 : plan_deadline(s->plan));
}

/*
 * Requests on_step() at the end of this event loop iteration. If a step is running, requests the
 * next one for the following iteration, so that the sockets are read in between.
 */
static void step_request(struct speaker *s)
{
	if (s->stepping)
		s->step_again = true;
	else
		ev_feed_event(s->loop, &s->step, EV_CUSTOM);
}

/* Chooses between watching Nodes in table format and as full objects; see node_detail.h. */
static void nodes_detail_set(struct speaker *s)
{
	cache_watch_set_table(s->watch, API_NODE, !plan_context(s->plan)->detail.full);
}

/* Applies the plan's changes and sends pending packets, logs and Events. */
static void outputs_flush(struct speaker *s)
{
	plan_set_pod_watch(s->plan, pod_watch_state(s), clock_now());
	changes_apply(s);
	engines_flush(s);
	speaker_port_errors_update(s);
	takeover_update(s);
	plan_set_frrk8s(s->plan, frrk8s_is_deleted(s->frrk8s), frrk8s_is_clean(s->frrk8s));
	flush_outbox(s);
}

/*
 * Runs the plan if it is due, and sends its output. This happens once per event loop iteration and
 * after all inputs, which bounds the iteration's work however many packets arrive.
 *
 * After a failover, records two latencies: from failure detection to the election, and from the
 * election to the first announcement.
 */
static void on_step(struct ev_loop *loop, ev_check *w, int revents)
{
	struct speaker *s = w->data;

	(void)loop;
	(void)revents;
	s->stepping = true;
	s->step_again = false;
	if (plan_deadline(s->plan) <= clock_now()) {
		plan_tick(s->plan, clock_now());
		nodes_detail_set(s);
		kube_client_set_replicas(s->client, plan_context(s->plan)->n_nodes);
	}
	usec_t failed_at = plan_take_failover(s->plan), decided = clock_now();

	outputs_flush(s);
	if (failed_at > 0) {
		speaker_metrics_add(OUTBOX_FAILOVER, "decide", (double)(decided - failed_at) / 1e6);
		speaker_metrics_add(OUTBOX_FAILOVER, "announce",
				    (double)(clock_now() - decided) / 1e6);
	}
	s->stepping = false;
	schedule(s);
}

static void on_plan_timer(struct ev_loop *loop, ev_timer *w, int revents)
{
	(void)loop;
	(void)revents;
	step_request(w->data);
}

/* ---- inputs ---- */

static void canary_update(struct speaker *s)
{
	if (!s->canary_cache || !cache_is_synced(s->canary_cache) || !cache_is_synced(s->cache))
		return;
	struct canary_config cfg = canary_find(s->opt, s->canary_cache, s->cache);

	plan_set_canary(s->plan, &cfg);
	schedule(s);
}

static void on_canary_synced(void *user)
{
	canary_update(user);
}

static void on_canary_change(void *user, enum api_kind kind, const char *key, void *before,
			     void *after)
{
	struct speaker *s = user;

	(void)kind;
	(void)key;
	if (canary_depends_on(s->opt, after ? after : before))
		canary_update(s);
}

static void on_change(void *user, enum api_kind kind, const char *key, void *before, void *after)
{
	struct speaker *s = user;

	if (kind == API_CONFIGURATIONSTATE) {
		if (s->down_writer)
			writer_enqueue(s->down_writer, s->watched.state_name);
		if (!after) {
			config_state_deleted(s->state);
			writer_enqueue(s->state_writer, s->watched.state_name);
		}
		return;
	}
	if (kind == API_BGPSESSION) {
		session_status_changed(s->session_status, before, after);
		return;
	}
	on_canary_change(s, kind, key, before, after);
	if (plan_changed(s->plan, kind, key, before, after, clock_now()))
		dataplane_object_changed(s->dataplane, kind);
	schedule(s);
}

static void on_synced(void *user)
{
	struct speaker *s = user;

	canary_update(s);
	plan_synced(s->plan);
	schedule(s);
}

static void on_listed(void *user, enum api_kind kind)
{
	struct speaker *s = user;

	plan_listed(s->plan, kind);
	schedule(s);
}

static void on_links(void *user)
{
	struct speaker *s = user;

	l2_io_set_links(s->l2, s->links);
	plan_links_changed(s->plan, clock_now());
	if (s->publisher)
		publisher_schedule(s->publisher);
	if (s->bgp)
		bgp_links_changed(s->bgp);
	if (s->bfd)
		bfd_links_changed(s->bfd);
	bfd_update(s);
	step_request(s);
}

static void on_address_claim(void *user, const struct address_claim *claim)
{
	struct speaker *s = user;

	plan_handle_address_claim(s->plan, claim, clock_now());
	step_request(s);
}

static void on_problem(void *user)
{
	speaker_state_write(user);
}

static void on_plan_input(void *user)
{
	step_request(user);
}

static void on_probe(void *user, const struct responder_probe *result)
{
	struct speaker *s = user;

	plan_handle_probe(s->plan, result, clock_now());
	step_request(s);
}

static void on_input(void *user)
{
	step_request(user);
}

static void on_proxy_polled(void *user)
{
	schedule(user);
}

static bool watches_fail(void *user)
{
	const struct speaker *s = user;

	return s->watch && cache_watch_has_error(s->watch);
}

static bool list_failed(void *user, enum api_kind kind)
{
	const struct speaker *s = user;

	return cache_watch_has_failed(kind == API_SERVICE ? s->canary_watch : s->watch, kind);
}

static void on_bgp(void *user, const struct bgp_event *ev)
{
	struct speaker *s = user;

	plan_bgp_event(s->plan, ev);
	if (s->session_status)
		session_status_event(s->session_status, ev, clock_now(), clock_wall());
	step_request(s);
}

static void on_bfd(void *user, const struct bfd_event *ev)
{
	struct speaker *s = user;

	plan_bfd_event(s->plan, ev, clock_now());
	session_status_update(s);
	step_request(s);
}

static void on_frrk8s_problem(void *user, const char *reason, const char *text)
{
	struct speaker *s = user;

	if (text)
		sessions_failed(plan_context(s->plan)->sessions, reason, text);
	sessions_set_frrk8s_problem(plan_context(s->plan)->sessions,
				    frrk8s_is_blocked(s->frrk8s) ? text : NULL);
	speaker_state_write(s);
	step_request(s);
}

static void on_restart_note(void *user, const struct restart_note *note)
{
	struct speaker *s = user;

	sessions_set_restart_note(plan_context(s->plan)->sessions, note);
}

static void on_status(void *user, const char *key)
{
	struct speaker *s = user;

	writer_enqueue(s->status_writer, key);
}

static void on_session(void *user, const char *key)
{
	struct speaker *s = user;

	writer_enqueue(s->session_writer, key);
}

static bool link_excluded(void *user, const char *name)
{
	return exclude_matches(user, name);
}

/* ---- queries and shutdown ---- */

static struct bgp_router *router_of(const struct speaker *s)
{
	return s->bgp ? bgp_router(s->bgp) : NULL;
}

bool speaker_is_ready(const struct speaker *s)
{
	return plan_is_ready(s->plan);
}

void speaker_shutdown(struct speaker *s)
{
	struct buf note = {0};

	plan_shutdown(s->plan, clock_now());
	sessions_format_restart_note(plan_context(s->plan)->sessions, clock_wall(), &note);
	restart_note_io_write(s->restart_note, buf_str(&note));
	buf_fini(&note);
	step_request(s);
}

bool speaker_can_exit(const struct speaker *s)
{
	return clock_now() >= plan_exit_deadline(s->plan) ||
	       (plan_can_exit(s->plan) && !restart_note_io_is_writing(s->restart_note));
}

void speaker_report(const struct speaker *s, struct buf *out)
{
	struct report r = {
		.opt = s->opt,
		.plan = s->plan,
		.links = s->links,
		.router = router_of(s),
		.bfd = s->bfd,
	};

	report_format(&r, clock_now(), out);
}

void speaker_sync_metrics(const struct speaker *s)
{
	speaker_metrics_sync(s->plan, s->opt->node_name);
	layer2_metrics_sync(s->responder, l2_io_overruns(s->l2));
	members_io_sync_metrics(s->members);
	publisher_sync_metrics(s->publisher);
	dataplane_sync_metrics(s->dataplane);
	bgp_metrics_sync(router_of(s));
	if (s->bfd)
		bfd_metrics_sync(s->bfd, s->links);
}

/* ---- lifecycle ---- */

static void setup_session_status(struct speaker *s)
{
	struct session_status_spec spec = {.opt = s->opt,
					   .cache = s->cache,
					   .router = router_of(s),
					   .random = &random_system,
					   .enqueue = on_session,
					   .user = s};

	if (!subscriptions_have_bgp_sessions(s->opt, router_of(s)))
		return;
	s->session_status = session_status_new(&spec);
	struct writer_spec writer_spec = session_status_writer_spec(s->session_status);

	s->session_writer = writer_new(s->client, &writer_spec);
}

static void setup_cache(struct speaker *s)
{
	struct cache_spec callbacks = {
		.on_change = on_change, .on_synced = on_synced, .on_listed = on_listed, .user = s};

	s->cache = subscriptions_new_cache(&s->watched, router_of(s), callbacks);
	plan_set_cache(s->plan, s->cache);
}

static void setup_canary_cache(struct speaker *s)
{
	struct cache_spec callbacks = {
		.on_change = on_canary_change, .on_synced = on_canary_synced, .user = s};

	if (!subscriptions_have_canary(s->opt))
		return;
	s->canary_cache = subscriptions_new_canary_cache(&s->watched, callbacks);
	s->canary_watch = cache_watch_new(s->client, s->canary_cache);
}

static void setup_bgp(struct speaker *s)
{
	struct bgp_options opt = {
		.node_name = s->opt->node_name,
		.listen_port = (uint16_t)s->opt->bgp_listen_port,
		.restarted = true,
		.links = s->links,
	};

	if (s->opt->backend == BACKEND_FRR_K8S)
		return;
	s->bgp = bgp_new(s->loop, &opt, on_bgp, s);
	s->bfd = bfd_new(s->loop, s->links, on_bfd, s);
}

static void setup_engines(struct speaker *s, const struct exclude *exclude)
{
	struct responder_options responder = {s->opt->refresh_interval, &random_system};
	struct l2_callbacks l2 = {on_address_claim, on_probe, s, on_problem};

	s->responder = responder_new(&responder);
	s->l2 = l2_io_new(s->loop, s->responder, &l2);
	s->links = links_new(link_excluded, (void *)exclude);
	setup_bgp(s);
}

static void setup_plan(struct speaker *s)
{
	struct plan_spec plan = {
		.opt = s->opt,
		.uptime = clock_now(), /* On Linux, the monotonic clock starts at boot. */
		.links = s->links,
		.responder = s->responder,
		.router = router_of(s),
		.await_gossip = members_io_can_start(s->opt),
		.random = &random_system,
		.enqueue_status = on_status,
		.watches_fail = watches_fail,
		.list_failed = list_failed,
		.user = s,
	};
	struct frrk8s_options frrk8s = {s->client, s->opt, on_frrk8s_problem, on_input, s};
	struct restart_note_io_options note = {s->client, s->opt, s->watched.state_name,
					       on_restart_note, s};

	s->plan = plan_new(&plan);
	setup_cache(s);
	struct writer_spec statuses = statuses_writer_spec(plan_context(s->plan)->statuses);

	s->status_writer = writer_new(s->client, &statuses);
	setup_session_status(s);
	speaker_setup_down_reporter(s);
	s->frrk8s = frrk8s_new(&frrk8s);
	note.cache = s->cache;
	s->restart_note = restart_note_io_new(&note);
}

/* Reads the interfaces before gossip makes this speaker visible to its peers. */
static bool setup_network(struct speaker *s, struct err *err)
{
	struct members_io_options members = {s->opt, s->plan, s->links, on_input, s};
	int r = netlink_new(s->loop, s->links, on_links, s, &s->netlink);

	if (r < 0)
		return err_set(err, "cannot watch network interfaces: %s", strerror(-r));
	if (!links_have_ipv6(s->links))
		log_info("IPv6 is disabled on this node, using only IPv4", NULL);
	l2_io_set_links(s->l2, s->links);
	plan_links_changed(s->plan, clock_now());
	s->checks = checks_io_new(s->loop, plan_context(s->plan)->checks);
	s->serving =
		serving_io_new(s->loop, plan_context(s->plan)->serving, on_proxy_polled, s, err);
	return s->serving && members_io_new(s->loop, &members, &s->members, err);
}

bool speaker_new(struct ev_loop *loop, struct kube_client *client,
		 const struct speaker_options *opt, const struct exclude *exclude,
		 struct speaker **out, struct err *err)
{
	struct speaker *s = xcalloc(1, sizeof(*s));

	s->loop = loop;
	s->client = client;
	s->opt = opt;
	s->stepping = true; /* Suppress on_step() until all components exist. */
	subscriptions_init(&s->watched, opt);
	ev_timer_init(&s->plan_timer, on_plan_timer, 0., 0.);
	ev_check_init(&s->step, on_step);
	ev_set_priority(&s->step, EV_MINPRI);
	s->plan_timer.data = s->step.data = s;
	speaker_metrics_init();
	s->recorder = kube_recorder_new(client, "metallb-speaker", opt->node_name);
	speaker_setup_config_state(s);
	setup_engines(s, exclude);
	setup_plan(s);
	s->dataplane = dataplane_new(
		loop, &(struct dataplane_options){opt, s->plan, s->links, on_problem, s,
						  helper_data_plane_channel(), on_plan_input});
	if (!setup_network(s, err)) {
		speaker_free(s);
		return false;
	}
	s->publisher = publisher_new(
		loop, &(struct publisher_options){opt->node_name, s->plan, s->links, s->state,
						  s->state_writer, s->watched.state_name});
	s->watch = cache_watch_new(client, s->cache);
	setup_canary_cache(s);
	nodes_detail_set(s);
	cache_watch_set_label_keys(s->watch, &plan_context(s->plan)->label_keys.keys);
	trim_start(loop, &s->trim);
	s->stepping = false;
	step_request(s);
	*out = s;
	return true;
}

struct speaker *speaker_free(struct speaker *s)
{
	if (!s)
		return NULL;
	s->stepping = true; /* Suppress on_step(): engines invoke callbacks as they shut down. */
	ev_clear_pending(s->loop, &s->step);
	ev_timer_stop(s->loop, &s->plan_timer);
	ev_timer_stop(s->loop, &s->trim);
	publisher_free(s->publisher);
	dataplane_free(s->dataplane);
	cache_watch_free(s->watch);
	cache_watch_free(s->canary_watch);
	checks_io_free(s->checks);
	serving_io_free(s->serving);
	members_io_free(s->members);
	if (s->bgp) {
		bgp_router_shutdown(bgp_router(s->bgp), "the speaker is stopping", clock_now());
		bgp_flush(s->bgp);
		bgp_wait_closed(s->bgp);
	}
	/*
	 * Stop BFD only after the routers have entered graceful restart helper mode. FRR removes
	 * the routes of a session that is still established when it receives AdminDown.
	 */
	bfd_free(s->bfd);
	plan_stop(s->plan);
	flush_outbox(s);
	netlink_free(s->netlink);
	frrk8s_free(s->frrk8s);
	restart_note_io_free(s->restart_note);
	writer_free(s->status_writer);
	writer_free(s->session_writer);
	tcp_prober_free(s->prober);
	writer_free(s->down_writer);
	down_reporter_free(s->down_reporter);
	session_status_free(s->session_status);
	plan_free(s->plan);
	bgp_free(s->bgp);
	cache_free(s->cache);
	cache_free(s->canary_cache);
	writer_free(s->state_writer);
	config_state_free(s->state);
	links_free(s->links);
	l2_io_free(s->l2);
	responder_free(s->responder);
	kube_recorder_free(s->recorder);
	buf_fini(&s->port_errors);
	subscriptions_fini(&s->watched);
	free(s);
	return NULL;
}
