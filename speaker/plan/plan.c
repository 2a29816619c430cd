/*
 * Inputs set dirty flags. Each iteration rebuilds the configuration and the view if needed, and
 * then plans a bounded number of queued Services, so that ARP and NDP replies are not delayed.
 */
#include "speaker/plan/plan.h"

#include <json-c/json.h>
#include <stdio.h>
#include <string.h>

#include "metallb/xalloc.h"
#include "speaker/health/report.h"
#include "speaker/plan/balance.h"
#include "speaker/plan/ending.h"
#include "speaker/plan/findings.h"
#include "speaker/plan/label_keys.h"
#include "speaker/plan/node_detail.h"
#include "speaker/plan/node_health.h"
#include "speaker/plan/services.h"
#include "speaker/plan/vips.h"

#define TURN_SERVICES  100
#define REFRESH_SPREAD (1 * USEC_PER_SEC) /* maximum jitter of reannouncements */
#define REFRESH_EACH   (1 * USEC_PER_MSEC)
#define SETTLE_MAX     (10 * USEC_PER_SEC) /* An unreachable router must not block a rollout. */
#define FAILOVER_MAX   (5 * USEC_PER_SEC)
#define LOOK_AGAIN     (20 * USEC_PER_MSEC)
#define TOLD_WITHIN    (500 * USEC_PER_MSEC) /* SIGTERM can precede the pod's watch event. */
#define PASSWORDS_MAX  (1 * USEC_PER_SEC)
#define STATUSES_MAX   (3 * USEC_PER_SEC) /* wait at startup for the list of previous owners */
#define LABELS_MAX     (10 * USEC_PER_SEC)

#define WITHDRAW_ANNOTATION "metallb.io/withdraw"

struct plan {
	struct parts parts;
	struct news news;
	struct announce_options policy;
	struct sessions *sessions;
	struct bfd_peers *bfd;
	struct statuses *statuses;
	struct node_health nodes;
	struct balance_watch balance;
	struct uplink *uplink;
	struct services *services;
	struct findings *findings;
	struct node_detail detail;
	const struct random_source *random;

	struct config *cfg; /* NULL before the first build */
	struct announce_view *view;
	bool pods_dirty, config_dirty, view_dirty, all_dirty;
	bool withdraw; /* The speaker DaemonSet has WITHDRAW_ANNOTATION. */
	bool settled;  /* latched result of plan_is_ready() */
	bool faulty;
	usec_t now;       /* the time of the current input */
	usec_t due;       /* when to run the next iteration */
	usec_t settle_by; /* when to stop waiting for BGP sessions that were down before */
	usec_t statuses_by, labels_by; /* when to stop waiting for these lists; 0 if not waiting */
	usec_t passwords_by; /* when to stop waiting for BGP passwords; 0 if not waiting */
	usec_t lost_at;      /* See plan_take_failover(). */
	usec_t leave_by;     /* when to stop waiting for the pod's deletion */
	bool leaves, left;   /* Shutdown was requested; peers were notified. */
	enum ending ending;
	unsigned changes;
	struct label_keys label_keys;
	uint64_t updates;
	size_t n_nodes;
};

/* ---- configuration ---- */

/* Propagates BGP session changes to the plan's outputs and to the Service status objects. */
static void sessions_heed(struct plan *p)
{
	unsigned news = sessions_take_news(p->sessions);

	if (news & SESSIONS_NEW_PEERS)
		p->changes |= PLAN_PEERS;
	if (news & SESSIONS_NEW_ROUTES)
		p->changes |= PLAN_ROUTES;
	if (news & SESSIONS_DRAINED)
		statuses_touch_all(p->statuses);
	if (news & SESSIONS_NEW_NAMES)
		table_for_each (&p->parts.records, e)
			statuses_touch(p->statuses, e->key);
}

static void config_rebuild(struct plan *p)
{
	const struct options *opt = p->parts.opt;
	struct config_options options = {
		.backend = opt->backend,
		.node = opt->node_name,
		.secret_passthrough = opt->frrk8s_passthrough,
	};
	_cleanup_(arena_freep) struct arena *a = arena_new();
	struct config_report *report;
	struct objects objects;
	struct config *cfg, *old = p->cfg;

	p->config_dirty = false;
	p->updates++;
	world_objects(p->parts.world, a, &objects);
	config_build(&objects, &options, &cfg, &report);
	if (findings_update(p->findings, report))
		p->changes |= PLAN_ERRORS;
	p->faulty = report->n_errors + report->n_transient > 0 || world_is_stale(p->parts.world);
	config_report_free(report);
	if (old && config_equal(old, cfg)) {
		config_free(cfg);
		sessions_set_config(p->sessions, old, p->now); /* Node labels may have changed. */
		return;
	}
	p->nodes.cfg = p->cfg = cfg;
	p->changes |= PLAN_ERRORS; /* This node may not support the new configuration. */
	sessions_set_config(p->sessions, cfg, p->now);
	p->view = announce_view_free(p->view); /* The view points into the old configuration. */
	p->view_dirty = p->all_dirty = true;
	config_free(old);
}

/*
 * Delays the rebuild while the operator copies the password from a newly referenced Secret.
 * Otherwise the BGPPeer would be briefly invalid and lose its session.
 */
static bool awaits_passwords(struct plan *p)
{
	if (!p->cfg || !world_awaits_passwords(p->parts.world)) {
		p->passwords_by = 0;
		return false;
	}
	if (p->passwords_by == 0)
		p->passwords_by = p->now + PASSWORDS_MAX;
	return p->now < p->passwords_by;
}

/* ---- view ---- */

static void view_touch(struct plan *p)
{
	p->view_dirty = true;
	p->due = 0;
}

/*
 * Reannounces all VIPs, with jitter, after the set of nodes changes, because another node may have
 * announced them in the meantime.
 */
static void announce_again(struct plan *p)
{
	usec_t spread = (usec_t)table_count(&p->parts.records) * REFRESH_EACH;

	responder_burst_all(p->parts.responder, p->now,
			    spread < REFRESH_SPREAD ? spread : REFRESH_SPREAD);
}

/* A reply from a cluster node is not an address conflict. */
static void node_ips_set(struct plan *p, const struct objects *objects)
{
	_cleanup_free_ struct ip *ips = NULL;
	size_t n = 0, cap = 0;

	for (size_t i = 0; i < objects->n_nodes; i++) {
		for (size_t j = 0; j < objects->nodes[i]->addresses.n; j++) {
			ARRAY_GROW(ips, n, cap);
			n += ip_parse(objects->nodes[i]->addresses.items[j], &ips[n]);
		}
	}
	responder_set_nodes(p->parts.responder, ips, n);
}

static void view_rebuild(struct plan *p)
{
	const struct parts *parts = &p->parts;
	_cleanup_(arena_freep) struct arena *a = arena_new();
	struct strs speakers;
	struct announce_view *view, *old = p->view;
	struct objects objects;

	p->parts.hash_election = node_health_use_hash_election(parts->health);
	speakers = node_health_eligible(&p->nodes, a);
	delivery_select_targets(parts);
	node_detail_update(&p->detail, !node_health_without_status(parts->health), p->now);
	world_objects(parts->world, a, &objects);
	struct announce_world world = {
		.cfg = p->cfg,
		.nodes = objects.nodes,
		.n_nodes = objects.n_nodes,
		.speakers = &speakers,
		.interfaces = links_names(parts->links, a),
		.withdraw = p->withdraw,
	};

	p->view_dirty = false;
	p->n_nodes = objects.n_nodes;
	view = announce_view_new(&p->policy, &world);
	if (old && !announce_view_same_nodes(old, view))
		announce_again(p);
	if (!old || !announce_view_same(old, view))
		p->all_dirty = true;
	p->view = view;
	services_set_view(p->services, view);
	announce_view_free(old);
	node_ips_set(p, &objects);
	sessions_set_mode(p->sessions,
			  p->ending == ENDING_SHUTDOWN      ? SESSIONS_SHUTDOWN
			  : p->withdraw                     ? SESSIONS_END
			  : announce_view_is_excluded(view) ? SESSIONS_WITHDRAW
							    : SESSIONS_ANNOUNCE,
			  p->now);
}

/* ---- iterations ---- */

static void services_turn(struct plan *p)
{
	struct kube_queue *q = p->parts.services;
	const char *key;

	for (int i = 0; i < TURN_SERVICES && kube_queue_pop(q, p->now, &key); i++) {
		p->updates++;
		services_plan(p->services, key, p->now);
		kube_queue_forget(q, key);
		kube_queue_done(q, key);
	}
}

static void first_pass_done(struct plan *p)
{
	char n[24];

	snprintf(n, sizeof(n), "%zu", table_count(&p->parts.records));
	news_log(&p->news, LOG_INFO, "initial reconciliation complete", "services", n, NULL);
	p->parts.first_pass_done = true;
	if (!p->left)
		p->nodes.phase = PHASE_READY;
	statuses_begin(p->statuses);
	p->settle_by = p->now + SETTLE_MAX;
}

/* Reports whether enough is known about peers, previous owners and kube-proxy to hold elections. */
static bool may_begin(struct plan *p)
{
	if (p->statuses_by == 0)
		p->statuses_by = p->now + STATUSES_MAX;
	return members_is_settled(p->parts.members) && p->nodes.local.proxy != KUBE_PROXY_PENDING &&
	       (world_is_listed(p->parts.world, API_SERVICEL2STATUS) || p->now >= p->statuses_by);
}

/*
 * Reports whether the cache mixes snapshot and live objects. New pools combined with old
 * advertisements could withdraw VIPs that both versions announce, so the rebuild has to wait.
 */
static bool config_is_mixed(const struct plan *p)
{
	return p->config_dirty && p->view && world_is_mixed(p->parts.world, p->now);
}

/* Waits up to LABELS_MAX for other Nodes' labels, without which selectors match incorrectly. */
static bool awaits_labels(struct plan *p)
{
	if (p->config_dirty && label_keys_update(&p->label_keys, p->parts.world))
		p->changes |= PLAN_LABELS;
	if (label_keys_are_known(&p->label_keys, p->parts.world)) {
		p->config_dirty |= p->parts.labels_missing;
		p->all_dirty |= p->parts.labels_missing;
		p->parts.labels_missing = false;
		p->labels_by = 0;
		return false;
	}
	if (p->labels_by == 0)
		p->labels_by = p->now + LABELS_MAX;
	if (p->now >= p->labels_by && !p->parts.labels_missing) {
		news_log(&p->news, LOG_WARN,
			 "timed out listing Node labels, continuing without them", NULL);
		p->parts.labels_missing = true;
	}
	return !p->parts.labels_missing;
}

static void work(struct plan *p)
{
	if (!world_is_synced(p->parts.world))
		return;
	if (p->pods_dirty) {
		p->pods_dirty = false;
		members_set_pods(p->parts.members, p->parts.world, p->now);
	}
	bool mixed = config_is_mixed(p), unlabelled = awaits_labels(p);

	if (!p->cfg && (!may_begin(p) || unlabelled)) {
		p->due = p->now + LOOK_AGAIN;
		return;
	}
	if (!p->cfg)
		p->parts.ready_since = p->now;
	node_health_publish(&p->nodes, p->now);
	if (p->config_dirty && !mixed && !unlabelled && !awaits_passwords(p))
		config_rebuild(p);
	if (p->view_dirty && !mixed)
		view_rebuild(p);
	if (p->all_dirty) {
		p->all_dirty = false;
		services_touch_all(p->services);
	}
	services_turn(p);
	if (services_take_won(p->services) > 0) {
		p->lost_at = p->nodes.failed_at;
		p->nodes.failed_at = 0;
	}
	if (kube_queue_deadline(p->parts.services) > 0) {
		sessions_flush(p->sessions, p->now);
		if (!p->parts.first_pass_done)
			first_pass_done(p);
	}
	node_health_publish(&p->nodes, p->now);
	if (p->config_dirty || p->parts.labels_missing)
		p->due = p->now + LOOK_AGAIN;
}

/* Reports whether a graceful restart is possible, in which this node keeps its VIPs. */
static bool node_may_stay(const struct plan *p)
{
	return !p->withdraw && p->parts.opt->away_max > 0 && !p->parts.hash_election;
}

/*
 * Notifies peers of the termination. If a graceful restart is possible, first waits to learn
 * whether the pod is being replaced or the node is shutting down.
 */
static void leave(struct plan *p)
{
	if (!p->leaves || p->ending != ENDING_UNKNOWN)
		return;
	bool may_stay = node_may_stay(p);

	p->ending = ending_find(&p->parts, p->now >= p->leave_by);
	if (!p->left && (p->ending != ENDING_UNKNOWN || !may_stay)) {
		bool stays = may_stay && p->ending == ENDING_RESTART;

		p->left = true;
		if (stays)
			services_freeze(p->services);
		p->nodes.phase = stays ? PHASE_NOT_READY : PHASE_SHUTDOWN;
		node_health_publish(&p->nodes, p->now);
		members_leave(p->parts.members, p->now);
	}
	if (p->ending == ENDING_SHUTDOWN)
		sessions_set_mode(p->sessions, SESSIONS_SHUTDOWN, p->now);
}

static void detail_turn(struct plan *p)
{
	unsigned news = node_detail_tick(&p->detail, p->n_nodes, p->random, p->now);

	if (news & NODE_DETAIL_LIST)
		p->changes |= PLAN_NODES;
	if (!(news & NODE_DETAIL_CHANGED))
		return;
	const char *untold = node_health_without_status(p->parts.health);

	if (p->detail.full)
		news_log(&p->news, LOG_INFO, "watching full Node objects", "reason",
			 "a speaker does not publish its NetworkUnavailable condition", "node",
			 untold ? untold : "", NULL);
	else
		news_log(&p->news, LOG_INFO, "watching Nodes in table format", NULL);
}

void plan_turn(struct plan *p, usec_t now)
{
	p->now = now;
	members_tick(p->parts.members, now);
	node_health_tick(&p->nodes, now);
	detail_turn(p);
	balance_tick(&p->balance, &p->parts, now);
	leave(p);
	if (sessions_deadline(p->sessions) <= now) {
		sessions_touch_routes(p->sessions);
		p->due = now;
	}
	if (p->nodes.replan) {
		p->nodes.replan = false;
		p->all_dirty = true;
		view_touch(p);
	}
	if (p->due > now && !(p->view && kube_queue_deadline(p->parts.services) <= now))
		return;
	p->due = USEC_NEVER;
	work(p);
	sessions_heed(p);
}

usec_t plan_deadline(const struct plan *p)
{
	const usec_t times[] = {
		p->due,
		members_deadline(p->parts.members),
		node_health_deadline(&p->nodes),
		node_detail_deadline(&p->detail),
		p->balance.due,
		sessions_deadline(p->sessions),
		plan_awaits_pod_deletion(p) ? p->leave_by : USEC_NEVER,
		p->view ? kube_queue_deadline(p->parts.services) : USEC_NEVER,
	};
	usec_t first = USEC_NEVER;

	for (size_t i = 0; i < ARRAY_SIZE(times); i++)
		if (times[i] < first)
			first = times[i];
	return first;
}

/* ---- inputs ---- */

/* Ignores updates that do not affect the plan, such as kubelet heartbeats. */
static bool node_changed(const struct node *before, const struct node *after)
{
	return !before || !after || before->ready != after->ready ||
	       before->network_unavailable != after->network_unavailable ||
	       !strs_equal(&before->addresses, &after->addresses) ||
	       !labels_equal(&before->obj.meta.labels, &after->obj.meta.labels);
}

static bool pod_changed(const struct pod *before, const struct pod *after)
{
	return !before || !after || before->ready != after->ready ||
	       strcmp(before->pod_ip, after->pod_ip) != 0 ||
	       before->obj.meta.deleting != after->obj.meta.deleting ||
	       strcmp(before->node_name, after->node_name) != 0;
}

/* Enqueues the object's previous and current Service. Returns false if neither is cached. */
static bool owners_touch(struct plan *p, const struct api_object *before,
			 const struct api_object *after)
{
	const struct api_object *sides[] = {before, after};
	bool any = false;

	for (size_t i = 0; i < ARRAY_SIZE(sides); i++) {
		_cleanup_free_ char *service = sides[i] ? world_service_of(sides[i]) : NULL;

		if (!service || !kube_store_find(world_store(p->parts.world, API_SERVICE), service))
			continue;
		services_changed(p->services, service, p->now);
		any = true;
	}
	return any;
}

/* Applies WITHDRAW_ANNOTATION. If the DaemonSet is deleted, the last value stays in effect. */
static bool daemonset_changed(struct plan *p, const struct api_object *after)
{
	const char *mark = after ? labels_get(&after->meta.annotations, WITHDRAW_ANNOTATION) : NULL;
	bool withdraw = mark && mark[0];

	if (!after || withdraw == p->withdraw)
		return true;
	p->withdraw = withdraw;
	p->view_dirty = true;
	if (withdraw)
		news_log(&p->news, LOG_INFO, "withdrawing all announcements", "reason", mark, NULL);
	else
		news_log(&p->news, LOG_INFO, "resuming announcements", NULL);
	return true;
}

/* Handles a changed ServiceL2Status or ServiceBGPStatus. Only the former affects the plan. */
static bool status_changed(struct plan *p, const struct api_object *before,
			   const struct api_object *after)
{
	const struct api_object *sides[] = {before, after};
	bool l2 = (before ? before : after)->kind == API_SERVICEL2STATUS;

	for (size_t i = 0; i < ARRAY_SIZE(sides); i++) {
		_cleanup_free_ char *service = sides[i] ? world_service_of(sides[i]) : NULL;

		if (!service)
			continue;
		statuses_touch(p->statuses, service);
		if (l2 && !before)
			services_rival(p->services, service, statuses_node_of(after));
		else if (l2 && !after)
			services_rival_gone(p->services, service, statuses_node_of(before), p->now);
		/* Our own status object confirms a takeover that was made without a majority. */
		if (l2 && !before && strcmp(statuses_node_of(after), p->parts.opt->node_name) == 0)
			kube_queue_add(p->parts.services, service);
	}
	return l2;
}

/* Ignores status-only updates. */
static bool spec_changed(const struct api_object *before, const struct api_object *after)
{
	return !before || !after || after->meta.generation == 0 ||
	       before->meta.generation != after->meta.generation ||
	       strcmp(before->meta.uid, after->meta.uid) != 0 ||
	       !labels_equal(&before->meta.labels, &after->meta.labels);
}

static bool change(struct plan *p, enum api_kind kind, const char *key, const void *before,
		   const void *after)
{
	switch (kind) {
	case API_SERVICE:
		node_health_cache_changed(&p->nodes, kind, before, after);
		if (before && after)
			services_updated(p->services, key, before, after, p->now);
		else
			services_changed(p->services, key, p->now);
		return true;
	case API_ENDPOINTSLICE:
		node_health_cache_changed(&p->nodes, kind, before, after);
		return owners_touch(p, before, after);
	case API_NODE:
		if (!node_changed(before, after))
			return false;
		p->config_dirty = p->view_dirty = true;
		p->all_dirty |= after && !((const struct node *)after)->ready;
		return true;
	case API_POD:
		if (!pod_changed(before, after))
			return false;
		p->pods_dirty = p->view_dirty = true;
		return true;
	case API_DAEMONSET:
		return daemonset_changed(p, after);
	case API_SERVICEL2STATUS:
	case API_SERVICEBGPSTATUS:
		return status_changed(p, before, after);
	default:
		if (!spec_changed(before, after))
			return false;
		p->config_dirty = true;
		return true;
	}
}

bool plan_changed(struct plan *p, enum api_kind kind, const char *key, const void *before,
		  const void *after, usec_t now)
{
	bool changed;

	p->now = now;
	changed = change(p, kind, key, before, after);
	if (changed)
		p->due = 0;
	return changed;
}

void plan_synced(struct plan *p)
{
	news_log(&p->news, LOG_INFO, "cache synced", NULL);
	p->pods_dirty = p->config_dirty = p->view_dirty = p->all_dirty = true;
	p->due = 0;
}

void plan_links_changed(struct plan *p, usec_t now)
{
	p->now = now;
	uplink_update(p->uplink); /* A link that came back has no gateway state yet. */
	node_health_links_changed(&p->nodes, now);
	view_touch(p);
}

void plan_uplink_changed(struct plan *p, usec_t now)
{
	if (!uplink_update(p->uplink))
		return;
	p->now = now;
	node_health_links_changed(&p->nodes, now);
	view_touch(p);
}

void plan_set_gateways(struct plan *p, const struct responder_gateway *gateways, size_t n,
		       usec_t now)
{
	uplink_set_gateways(p->uplink, gateways, n, now);
	plan_uplink_changed(p, now);
}

void plan_claimed(struct plan *p, const struct responder_claim *claim, usec_t now)
{
	vips_announcement(p->parts.vips, claim, now);
}

void plan_probed(struct plan *p, const struct responder_probe *result, usec_t now)
{
	vips_probed(p->parts.vips, result, now);
}

void plan_bgp_event(struct plan *p, const struct bgp_event *ev)
{
	sessions_event(p->sessions, ev);
	if (ev->type == BGP_EVENT_NEIGHBOR)
		p->changes |= PLAN_PEERS;
	sessions_heed(p);
}

void plan_bfd_event(struct plan *p, const struct bfd_event *ev, usec_t now)
{
	bfd_peers_event(p->bfd, ev, now);
}

void plan_set_frrk8s(struct plan *p, bool gone, bool clean)
{
	sessions_set_frrk8s(p->sessions, gone, clean);
	sessions_heed(p);
}

void plan_frrk8s_failed(struct plan *p, const char *reason, const char *text)
{
	sessions_failed(p->sessions, reason, text);
}

bool plan_wants_past(const struct plan *p)
{
	return sessions_want_past(p->sessions);
}

void plan_set_past(struct plan *p, const struct readiness_past *past)
{
	sessions_set_past(p->sessions, past);
}

struct members *plan_members(struct plan *p)
{
	return p->parts.members;
}

void plan_leave(struct plan *p, usec_t now)
{
	p->now = now;
	p->leaves = true;
	p->leave_by = now + TOLD_WITHIN;
	leave(p);
}

bool plan_awaits_pod_deletion(const struct plan *p)
{
	return p->leaves && p->ending == ENDING_UNKNOWN;
}

bool plan_has_left(const struct plan *p)
{
	const struct vip *vip;

	for (size_t pos = 0;
	     p->nodes.phase == PHASE_SHUTDOWN && (vip = vips_next(p->parts.vips, &pos));)
		if (vip->state == VIP_OWNER || vip->state == VIP_RELEASING)
			return false;
	return p->ending != ENDING_UNKNOWN && members_has_left(p->parts.members) &&
	       !sessions_is_draining(p->sessions);
}

/* ---- health ---- */

struct health *plan_health(const struct plan *p)
{
	return p->parts.health;
}

struct prober *plan_prober(const struct plan *p)
{
	return p->parts.prober;
}

void plan_set_kube_proxy(struct plan *p, enum kube_proxy_state state, usec_t now)
{
	p->nodes.status_dirty |= state != p->nodes.local.proxy;
	local_set_kube_proxy(&p->nodes.local, state, now);
}

void plan_set_flow_forwarding(struct plan *p, bool enabled)
{
	p->nodes.status_dirty |= enabled != p->nodes.flow_forwarding;
	p->nodes.flow_forwarding = enabled;
}

struct json_object *plan_health_report(const struct plan *p, bool all_peers)
{
	struct json_object *o = health_report(p->parts.health, p->parts.prober, all_peers);
	bool hash = node_health_use_hash_election(p->parts.health);

	json_object_object_add(o, "election", json_object_new_string(hash ? "Hash" : "Sticky"));
	return o;
}

/* ---- outputs and queries ---- */

struct news plan_take_news(struct plan *p)
{
	return news_take(&p->news);
}

unsigned plan_take_changes(struct plan *p)
{
	unsigned changes = p->changes | (p->parts.shares_changed ? PLAN_SHARES : 0) |
			   (p->parts.records_changed ? PLAN_RECORDS : 0) |
			   (p->nodes.report_changed ? PLAN_HEALTH : 0) |
			   (p->nodes.reconnect ? PLAN_RECONNECT : 0);

	p->changes = 0;
	p->parts.records_changed = false;
	p->parts.shares_changed = p->nodes.report_changed = p->nodes.reconnect = false;
	return changes;
}

struct keep_spec plan_status_spec(struct plan *p)
{
	return statuses_keep_spec(p->statuses);
}

const char *plan_errors(const struct plan *p)
{
	return findings_errors(p->findings);
}

struct bfd_session_config *plan_bfd_sessions(struct plan *p, bfd_where_fn *where, void *user,
					     size_t *n)
{
	size_t n_peers;
	const struct config_peer *const *peers = sessions_peers(p->sessions, &n_peers);

	return bfd_peers_build(p->bfd, p->cfg, peers, n_peers, where, user, n);
}

usec_t plan_take_failover(struct plan *p)
{
	usec_t at = p->lost_at;

	p->lost_at = 0;
	return at > 0 && p->now - at < FAILOVER_MAX ? at : 0;
}

const struct world *plan_world(const struct plan *p)
{
	return p->parts.world;
}

const struct config *plan_config(const struct plan *p)
{
	return p->cfg;
}

bool plan_spreads(const struct plan *p)
{
	for (size_t i = 0; p->cfg && i < p->cfg->n_l2advs; i++)
		if (p->cfg->l2advs[i]->spreads)
			return true;
	return false;
}

const struct sessions *plan_sessions(const struct plan *p)
{
	return p->sessions;
}

const struct table *plan_records(const struct plan *p)
{
	return &p->parts.records;
}

bool plan_is_ready(struct plan *p, usec_t now)
{
	if (p->parts.first_pass_done && !p->settled)
		p->settled = sessions_are_settled(p->sessions, now >= p->settle_by);
	return p->settled;
}

bool plan_is_draining(const struct plan *p)
{
	return sessions_is_draining(p->sessions);
}

bool plan_wants_full_nodes(const struct plan *p)
{
	return p->detail.full;
}

const struct strs *plan_label_keys(const struct plan *p)
{
	return &p->label_keys.keys;
}

size_t plan_node_count(const struct plan *p)
{
	return p->n_nodes;
}

struct plan_figures plan_figures(const struct plan *p)
{
	return (struct plan_figures){p->updates, p->parts.first_pass_done, p->cfg != NULL,
				     p->faulty};
}

void plan_refused(const struct plan *p, void (*tell)(void *user, const struct ip *ip), void *user)
{
	const struct vip *vip;

	for (size_t pos = 0; (vip = vips_next(p->parts.vips, &pos));)
		if (vip->state == VIP_CONFLICT)
			tell(user, &vip->ip);
}

/* ---- lifecycle ---- */

void plan_set_world(struct plan *p, const struct world *world)
{
	p->parts.world = world;
}

struct plan *plan_new(const struct plan_spec *spec)
{
	struct plan *p = xcalloc(1, sizeof(*p));

	p->policy = (struct announce_options){.node = spec->opt->node_name,
					      .lb_class = spec->opt->lb_class,
					      .ignore_exclude_lb = spec->opt->ignore_exclude_lb,
					      .several_pools = true};
	p->due = USEC_NEVER;
	p->parts = (struct parts){
		.opt = spec->opt,
		.links = spec->links,
		.responder = spec->responder,
		.services = kube_queue_new(0, 0, spec->random),
		.news = &p->news,
	};
	node_health_init(&p->nodes, &p->parts, spec->random);
	p->nodes.cache_position = spec->cache_position;
	p->nodes.user = spec->user;
	p->parts.members = members_new(p->parts.health, spec->gossips, &p->news);
	p->parts.vips = vips_new(&p->parts);
	p->random = spec->random;
	label_keys_init(&p->label_keys);
	node_detail_init(&p->detail, !spec->gossips || spec->opt->liveness_port == 0);
	table_init(&p->parts.records);
	p->sessions = sessions_new(&p->parts, spec->router);
	p->bfd = bfd_peers_new(&p->parts, spec->router);
	p->statuses = statuses_new(&p->parts, p->sessions);
	statuses_set_touch(p->statuses, spec->touch_status, spec->user);
	p->uplink = uplink_new(&p->parts);
	p->findings = findings_new(&p->parts);
	p->services = services_new(&p->parts,
				   &(struct services_rules){p->sessions, p->statuses, p->uplink});
	return p;
}

struct plan *plan_free(struct plan *p)
{
	if (!p)
		return NULL;
	services_free(p->services);
	findings_free(p->findings);
	uplink_free(p->uplink);
	statuses_free(p->statuses);
	bfd_peers_free(p->bfd);
	sessions_free(p->sessions);
	vips_free(p->parts.vips);
	node_health_fini(&p->nodes);
	members_free(p->parts.members);
	kube_queue_free(p->parts.services);
	announce_view_free(p->view);
	config_free(p->cfg);
	news_fini(&p->news);
	label_keys_fini(&p->label_keys);
	free(p);
	return NULL;
}
