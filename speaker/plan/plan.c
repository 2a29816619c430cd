/*
 * Inputs mark what is dirty; a turn rebuilds the configuration, then the view, then plans the
 * services that are due, a bounded number at a time, so that answers to ARP and NDP never wait
 * long.
 */
#include "speaker/plan/plan.h"

#include <stdio.h>
#include <string.h>

#include "metallb/xalloc.h"
#include "speaker/plan/balance.h"
#include "speaker/plan/ending.h"
#include "speaker/plan/findings.h"
#include "speaker/plan/label_keys.h"
#include "speaker/plan/node_detail.h"
#include "speaker/plan/services.h"

#define TURN_SERVICES  100
#define REFRESH_SPREAD (1 * USEC_PER_SEC) /* at most */
#define REFRESH_EACH   (1 * USEC_PER_MSEC)
#define SETTLE_MAX     (10 * USEC_PER_SEC) /* a router that was down must not stop a rollout */
#define FAILOVER_MAX   (5 * USEC_PER_SEC)
#define LISTEN         (100 * USEC_PER_MSEC) /* heartbeats are as far apart at most */
#define LOOK_AGAIN     (20 * USEC_PER_MSEC)
#define AWAY_EACH      (100 * USEC_PER_MSEC)
#define TOLD_WITHIN    (500 * USEC_PER_MSEC) /* the kubelet may hear first that a Pod is deleted */
#define PASSWORDS_MAX  (1 * USEC_PER_SEC)
/* For the status objects after a start: a speaker that takes over does not probe ... */
#define HOLDERS_MAX      (1 * USEC_PER_SEC)
#define HOLDERS_MAX_KEEP (3 * USEC_PER_SEC) /* ... and with --l2-keep may not take over at all */

#define WITHDRAW_ANNOTATION "metallb.io/withdraw"

struct plan {
	struct parts parts;
	struct news news;
	struct announce_options policy;
	struct bgp_router *router;
	struct sessions *sessions;
	struct bfd_peers *bfd;
	struct statuses *statuses;
	struct first_use *first_use;
	struct claims *claims;
	struct holders *holders;
	struct balance_watch balance;
	struct uplink *uplink;
	struct services *services;
	struct findings *findings;
	struct node_detail detail;
	const struct random_source *random;

	struct config *cfg; /* NULL until the first is built */
	struct announce_view *view;
	bool pods_dirty, config_dirty, view_dirty, all_dirty;
	bool withdraw; /* the mark is on the speakers' DaemonSet */
	bool able;     /* decides now what it is elected for; the other speakers are told */
	bool ready;    /* everything has been looked at once */
	bool settled;  /* and what was decided was in force once: for good */
	bool faulty;
	usec_t now;          /* of the input under way */
	usec_t due;          /* of the next turn */
	usec_t settle_by;    /* settled in any case */
	usec_t holders_by;   /* until then the status objects are waited for; 0: not yet */
	usec_t passwords_by; /* until then a new configuration waits for them; 0: for none */
	usec_t lost_at;      /* plan_take_failover() */
	usec_t away_at;      /* when nodes without a speaker are looked at again */
	usec_t leave_by;     /* until then it is found out why this speaker ends */
	bool leaves, left;   /* the others have been told */
	enum ending ending;
	unsigned changes;
	struct label_keys label_keys;
	uint64_t updates;
	size_t n_nodes;
};

/* ---- configuration ---- */

/* What the sessions found out concerns the status of Services. */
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
		sessions_set_config(p->sessions, old, p->now); /* the node's labels may be new */
		return;
	}
	p->cfg = cfg;
	p->changes |= PLAN_ERRORS; /* what it asks for may not be possible here */
	sessions_set_config(p->sessions, cfg, p->now);
	p->view = announce_view_free(p->view); /* it points into the old configuration */
	p->view_dirty = p->all_dirty = true;
	config_free(old);
}

/*
 * A BGPPeer names another Secret, which the operator copies at this moment. Without it the peer
 * would be left out for so long, and lose its session.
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
 * Other nodes have come or gone and may have announced what is ours: say it again, at once but not
 * all in one moment. A node that lingers on such an address waits for this.
 */
static void announce_again(struct plan *p)
{
	usec_t spread = (usec_t)table_count(&p->parts.records) * REFRESH_EACH;

	responder_burst_all(p->parts.responder, p->now,
			    spread < REFRESH_SPREAD ? spread : REFRESH_SPREAD);
}

/* An address of the node by which it can be asked; false: it has none. */
static bool node_address(const struct objects *objects, const char *name, struct ip *out)
{
	for (size_t i = 0; i < objects->n_nodes; i++) {
		const struct node *node = objects->nodes[i];

		for (size_t j = 0; strcmp(node->obj.meta.name, name) == 0 && j < node->addresses.n;
		     j++)
			if (ip_parse(node->addresses.items[j], out))
				return true;
	}
	return false;
}

/* Those that keep their addresses without a speaker, as long as they answer in layer 2. */
static struct strs away_update(struct plan *p, const struct objects *objects, struct arena *a)
{
	struct strs all = members_away(p->parts.members, a, p->now);
	struct responder_away *asked = arena_calloc(a, all.n, sizeof(*asked));
	const char **names = arena_calloc(a, all.n, sizeof(*names));
	size_t n_asked = 0, n = 0;

	for (size_t i = 0; i < all.n; i++) {
		struct responder_away *node = &asked[n_asked];

		node->node = all.items[i];
		if (!node_address(objects, node->node, &node->ip))
			continue;
		n_asked++;
		if (!responder_is_lost(p->parts.responder, node->node, p->now))
			names[n++] = node->node;
	}
	responder_set_away(p->parts.responder, asked, n_asked, p->now);
	p->away_at = n_asked > 0 ? p->now + AWAY_EACH : USEC_NEVER;
	return (struct strs){names, n};
}

/* The others may know this node's condition from here alone. */
static void network_tell(struct plan *p)
{
	const struct node *me = world_find(p->parts.world, API_NODE, NULL, p->parts.opt->node_name);

	members_set_network(p->parts.members, !me || !me->network_unavailable, p->now);
}

static void view_rebuild(struct plan *p)
{
	const struct parts *parts = &p->parts;
	_cleanup_(arena_freep) struct arena *a = arena_new();
	struct strs speakers = members_list(parts->members, parts->world, a);
	struct announce_view *view, *old = p->view;
	struct objects objects;

	network_tell(p);
	node_detail_update(&p->detail, !members_untold(parts->members), p->now);
	world_objects(parts->world, a, &objects);
	struct announce_world world = {
		.cfg = p->cfg,
		.nodes = objects.nodes,
		.n_nodes = objects.n_nodes,
		.speakers = &speakers,
		.interfaces = links_names(parts->links, a),
		.withdraw = p->withdraw,
	};

	world.away = away_update(p, &objects, a);
	world.lost = members_lost(parts->members, parts->links, a, &world.n_lost);
	p->view_dirty = false;
	p->n_nodes = objects.n_nodes;
	view = announce_view_new(&p->policy, &world);
	if (old && !announce_view_same_nodes(old, view)) {
		announce_again(p);
		holders_nodes_changed(p->holders, p->now);
	}
	if (!old || !announce_view_same(old, view))
		p->all_dirty = true;
	p->all_dirty |= holders_set_on(p->holders, members_keep_addresses(parts->members));
	p->view = view;
	services_set_view(p->services, view);
	announce_view_free(old);
	first_use_set_nodes(p->first_use, objects.nodes, objects.n_nodes);
	sessions_set_mode(p->sessions,
			  p->ending == ENDING_SHUTDOWN      ? SESSIONS_SHUTDOWN
			  : p->withdraw                     ? SESSIONS_END
			  : announce_view_is_excluded(view) ? SESSIONS_WITHDRAW
							    : SESSIONS_ANNOUNCE,
			  p->now);
}

/* ---- turns ---- */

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
	news_log(&p->news, LOG_INFO, "first pass is complete", "services", n, NULL);
	p->ready = true;
	holders_started(p->holders, p->now);
	statuses_begin(p->statuses);
	p->settle_by = p->now + SETTLE_MAX;
}

/* Nothing is decided before it is known who announces what, if that can be known. */
static bool holders_are_known(struct plan *p)
{
	if (world_is_listed(p->parts.world, API_SERVICEL2STATUS))
		return true;
	if (p->holders_by == 0)
		p->holders_by = p->now + (p->parts.opt->l2_keep ? HOLDERS_MAX_KEEP : HOLDERS_MAX);
	return p->now >= p->holders_by;
}

static bool begin(struct plan *p)
{
	if (p->able)
		return true;
	if (!members_is_settled(p->parts.members))
		return false; /* they tell */
	if (!holders_are_known(p)) {
		p->due = p->now + LOOK_AGAIN;
		return false;
	}
	p->able = true;
	network_tell(p);
	members_set_self(p->parts.members, p->parts.links, true, p->now);
	return true;
}

/*
 * The API server is back, and some of the configuration is new while the rest is of before the
 * start. New pools with old advertisements may announce less than either did, so the old view stays
 * until all is there.
 */
static bool config_is_mixed(const struct plan *p)
{
	return p->config_dirty && p->view && world_is_mixed(p->parts.world, p->now);
}

/* Without them other nodes would seem to be chosen by less than they are. */
static bool awaits_labels(struct plan *p)
{
	if (p->config_dirty && label_keys_update(&p->label_keys, p->parts.world))
		p->changes |= PLAN_LABELS;
	return p->config_dirty && !label_keys_are_known(&p->label_keys, p->parts.world);
}

/* After a pause of this process the others come first: they may have taken over meanwhile. */
static usec_t listens_until(const struct plan *p)
{
	usec_t woke = members_woke(p->parts.members, p->now);

	return woke ? woke + LISTEN : 0;
}

static void work(struct plan *p)
{
	if (!world_is_synced(p->parts.world))
		return;
	if (p->now < listens_until(p)) {
		p->due = listens_until(p);
		return;
	}
	if (p->pods_dirty) {
		p->pods_dirty = false;
		members_set_pods(p->parts.members, p->parts.world, p->now);
	}
	if (!begin(p))
		return;
	bool mixed = config_is_mixed(p), unlabelled = awaits_labels(p);

	if (unlabelled && !p->cfg) {
		p->due = p->now + LOOK_AGAIN;
		return;
	}
	if (p->config_dirty && !mixed && !unlabelled && !awaits_passwords(p))
		config_rebuild(p);
	if (p->view_dirty && !mixed)
		view_rebuild(p);
	if (p->all_dirty) {
		p->all_dirty = false;
		services_touch_all(p->services);
	}
	services_turn(p);
	if (services_take_won(p->services) > 0)
		p->lost_at = members_take_loss(p->parts.members);
	if (kube_queue_deadline(p->parts.services) > 0) {
		sessions_flush(p->sessions, p->now);
		if (!p->ready)
			first_pass_done(p);
	}
	if (p->config_dirty)
		p->due = p->now + LOOK_AGAIN;
}

/*
 * The others let this node keep its addresses until its next speaker is there. One that has not
 * decided anything yet has nothing to hand over.
 */
static bool node_may_stay(const struct plan *p)
{
	return !p->withdraw && p->parts.opt->away_max > 0 &&
	       (!p->able || members_leave_addresses(p->parts.members, p->now));
}

/* The other speakers are told at once, unless it matters to them whether this node goes on. */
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
			services_stay(p->services);
		else
			services_leave(p->services, p->now);
		members_leave(p->parts.members, stays, p->now);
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
	const char *untold = members_untold(p->parts.members);

	if (p->detail.full)
		news_log(&p->news, LOG_INFO, "reading all of each Node", "reason",
			 "a speaker does not tell whether its node has a network", "node",
			 untold ? untold : "", NULL);
	else
		news_log(&p->news, LOG_INFO, "reading other Nodes briefly", NULL);
}

void plan_turn(struct plan *p, usec_t now)
{
	p->now = now;
	members_tick(p->parts.members, now);
	first_use_tick(p->first_use, now);
	detail_turn(p);
	holders_tick(p->holders, now);
	balance_tick(&p->balance, &p->parts, now);
	leave(p);
	if (sessions_deadline(p->sessions) <= now) {
		sessions_touch_routes(p->sessions);
		p->due = now;
	}
	if (p->away_at <= now) {
		p->away_at = USEC_NEVER;
		view_touch(p);
	}
	if (p->due > now && !(p->able && kube_queue_deadline(p->parts.services) <= now))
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
		first_use_deadline(p->first_use),
		node_detail_deadline(&p->detail),
		holders_deadline(p->holders),
		p->balance.due,
		sessions_deadline(p->sessions),
		p->away_at,
		p->leaves && p->ending == ENDING_UNKNOWN ? p->leave_by : USEC_NEVER,
		p->able && p->now >= listens_until(p) ? kube_queue_deadline(p->parts.services)
						      : USEC_NEVER,
	};
	usec_t first = USEC_NEVER;

	for (size_t i = 0; i < ARRAY_SIZE(times); i++)
		if (times[i] < first)
			first = times[i];
	return first;
}

/* ---- inputs ---- */

/* A node's heartbeats change nothing that we look at. */
static bool node_changed(const struct node *before, const struct node *after)
{
	return !before || !after || before->network_unavailable != after->network_unavailable ||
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

/* Plan the Services that the object belongs, or belonged, to. false: they are not known. */
static bool owners_touch(struct plan *p, const struct api_object *before,
			 const struct api_object *after)
{
	const struct api_object *sides[] = {before, after};
	bool any = false;

	for (size_t i = 0; i < ARRAY_SIZE(sides); i++) {
		_cleanup_free_ char *service = sides[i] ? world_service_of(sides[i]) : NULL;

		if (!service || !kube_store_find(world_store(p->parts.world, API_SERVICE), service))
			continue;
		kube_queue_add(p->parts.services, service);
		any = true;
	}
	return any;
}

/* One that is deleted takes its mark with it to the end: its pods follow. */
static bool daemonset_changed(struct plan *p, const struct api_object *after)
{
	const char *mark = after ? labels_get(&after->meta.annotations, WITHDRAW_ANNOTATION) : NULL;
	bool withdraw = mark && mark[0];

	if (!after || withdraw == p->withdraw)
		return true;
	p->withdraw = withdraw;
	p->view_dirty = true;
	if (withdraw)
		news_log(&p->news, LOG_INFO, "withdrawing everything", "reason", mark, NULL);
	else
		news_log(&p->news, LOG_INFO, "announcing again", NULL);
	return true;
}

/* A status object that the plan may have to write, or that says who announces a Service. */
static bool status_changed(struct plan *p, const struct api_object *before,
			   const struct api_object *after)
{
	const struct api_object *sides[] = {before, after};
	bool l2 = (before ? before : after)->kind == API_SERVICEL2STATUS;

	for (size_t i = 0; i < ARRAY_SIZE(sides); i++) {
		_cleanup_free_ char *service = sides[i] ? world_service_of(sides[i]) : NULL;

		if (!service)
			continue;
		if (l2 && (after ? i == 1 : i == 0))
			first_use_status(p->first_use, service, after ? NULL : (const void *)before,
					 p->now);
		statuses_touch(p->statuses, service);
		if (l2 && !before)
			services_rival(p->services, service, statuses_node_of(after));
		else if (l2 && !after)
			services_rival_gone(p->services, service, statuses_node_of(before), p->now);
		if (l2)
			holders_shown(p->holders, service, p->now);
	}
	return l2;
}

/* Not when only what is reported in its status is new. */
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
		kube_queue_add(p->parts.services, key);
		return true;
	case API_ENDPOINTSLICE:
		return owners_touch(p, before, after);
	case API_NODE:
		if (!node_changed(before, after))
			return false;
		p->config_dirty = p->view_dirty = true;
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
	news_log(&p->news, LOG_INFO, "all objects are known, deciding", NULL);
	p->pods_dirty = p->config_dirty = p->view_dirty = p->all_dirty = true;
	p->due = 0;
}

void plan_links_changed(struct plan *p, usec_t now)
{
	p->now = now;
	uplink_update(p->uplink); /* an interface may be back, and nothing known of it yet */
	members_set_self(p->parts.members, p->parts.links, p->able, now);
	view_touch(p);
}

void plan_uplink_changed(struct plan *p, usec_t now)
{
	if (!uplink_update(p->uplink))
		return;
	p->now = now;
	members_set_self(p->parts.members, p->parts.links, p->able, now);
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
	const char *node = members_node_of_mac(p->parts.members, &claim->mac);

	p->now = now;
	if (node)
		holders_heard(p->holders, node, &claim->ip, now);
	claims_heard(p->claims, claim, now);
}

void plan_probed(struct plan *p, const struct responder_probe *result, usec_t now)
{
	first_use_probed(p->first_use, result, now);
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

bool plan_has_left(const struct plan *p)
{
	return p->ending != ENDING_UNKNOWN && members_has_left(p->parts.members) &&
	       !responder_is_lingering(p->parts.responder) && !sessions_is_draining(p->sessions);
}

/* ---- from the members ---- */

static void on_members(void *user)
{
	view_touch(user);
}

static void on_answer(void *user, const struct members_answer *answer)
{
	struct plan *p = user;

	p->now = answer->now;
	bool claimed = claims_answered(p->claims, answer);

	if (claimed)
		view_touch(p);
	if (answer->answered)
		holders_answered(p->holders, answer, claimed);
}

static void on_asked(void *user, const char *node, const struct ip *ip, bool announces, usec_t now)
{
	struct plan *p = user;

	p->now = now;
	holders_asked(p->holders, node, ip, announces, now);
}

static uint64_t on_claim(void *user, const struct ip *ip, usec_t now)
{
	struct plan *p = user;

	return holders_claim(p->holders, ip, now);
}

/* Others may have taken over. */
static void on_paused(void *user, usec_t now)
{
	struct plan *p = user;

	responder_burst_all(p->parts.responder, now, 0);
}

/* ---- outputs and answers ---- */

struct news plan_take_news(struct plan *p)
{
	return news_take(&p->news);
}

unsigned plan_take_changes(struct plan *p)
{
	unsigned changes = p->changes | (p->parts.shares_changed ? PLAN_SHARES : 0);

	p->changes = 0;
	p->parts.shares_changed = false;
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
	if (p->ready && !p->settled)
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
	return (struct plan_figures){p->updates, p->ready, p->cfg != NULL, p->faulty};
}

void plan_refused(const struct plan *p, void (*tell)(void *user, const struct ip *ip), void *user)
{
	first_use_refused(p->first_use, tell, user);
}

/* ---- life ---- */

void plan_set_world(struct plan *p, const struct world *world)
{
	p->parts.world = world;
}

struct plan *plan_new(const struct plan_spec *spec)
{
	struct plan *p = xcalloc(1, sizeof(*p));
	struct members_callbacks members = {on_members, on_answer, on_asked,
					    on_claim,   on_paused, p};

	p->policy = (struct announce_options){.node = spec->opt->node_name,
					      .lb_class = spec->opt->lb_class,
					      .ignore_exclude_lb = spec->opt->ignore_exclude_lb,
					      .several_pools = true};
	p->due = p->away_at = USEC_NEVER;
	p->parts = (struct parts){
		.opt = spec->opt,
		.links = spec->links,
		.responder = spec->responder,
		.members = members_new(spec->opt, spec->gossips, &p->news, &members),
		.services = kube_queue_new(0, 0, spec->random),
		.news = &p->news,
	};
	p->random = spec->random;
	label_keys_init(&p->label_keys);
	node_detail_init(&p->detail, !spec->gossips || spec->opt->liveness_port == 0);
	table_init(&p->parts.records);
	p->sessions = sessions_new(&p->parts, spec->router);
	p->bfd = bfd_peers_new(&p->parts, spec->router);
	p->statuses = statuses_new(&p->parts, p->sessions);
	statuses_set_touch(p->statuses, spec->touch_status, spec->user);
	p->first_use = first_use_new(&p->parts, p->statuses);
	p->claims = claims_new(&p->parts);
	p->uplink = uplink_new(&p->parts);
	p->findings = findings_new(&p->parts);
	p->holders = holders_new(&p->parts, p->statuses);
	p->services = services_new(&p->parts,
				   &(struct services_rules){p->sessions, p->statuses, p->first_use,
							    p->claims, p->uplink, p->holders});
	return p;
}

struct plan *plan_free(struct plan *p)
{
	if (!p)
		return NULL;
	services_free(p->services);
	holders_free(p->holders);
	findings_free(p->findings);
	uplink_free(p->uplink);
	claims_free(p->claims);
	first_use_free(p->first_use);
	statuses_free(p->statuses);
	bfd_peers_free(p->bfd);
	sessions_free(p->sessions);
	members_free(p->parts.members);
	kube_queue_free(p->parts.services);
	announce_view_free(p->view);
	config_free(p->cfg);
	news_fini(&p->news);
	label_keys_fini(&p->label_keys);
	free(p);
	return NULL;
}
