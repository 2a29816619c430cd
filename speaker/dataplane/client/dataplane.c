/* SPDX-License-Identifier: Apache-2.0 */
/*
 * At most one request to the helper is in flight. A pass (features.h) spans up to three requests:
 * DATAPLANE_POLL, DATAPLANE_APPLY, and another DATAPLANE_APPLY that removes tables after an error.
 * Changes that arrive meanwhile are deferred until the helper is idle.
 */
#include "speaker/dataplane/client/dataplane.h"

#include <errno.h>
#include <poll.h>
#include <sys/param.h>
#include <sys/socket.h>

#include "metallb/config_state.h"
#include "metallb/log.h"
#include "metallb/loop.h"
#include "metallb/metrics.h"
#include "metallb/xalloc.h"
#include "speaker/dataplane/client/members.h"
#include "speaker/dataplane/client/pod_ips.h"
#include "speaker/dataplane/client/view_build.h"
#include "speaker/dataplane/protocol/protocol.h"
#include "speaker/dataplane/protocol/tunnel.h"
#include "speaker/health/checks.h"
#include "speaker/helper/channel.h"
#include "speaker/helper/client.h"
#include "speaker/net/sysctl.h"
#include "speaker/plan/layer2/forwarding.h"

#define STALL_TIMEOUT   (10 * USEC_PER_SEC) /* until a missing reply is reported */
#define METRICS_WAIT_MS 20

struct dataplane {
	struct ev_loop *loop;
	struct dataplane_options o;
	struct features features;
	ev_timer timer; /* fires at features.due or, while busy, after STALL_TIMEOUT */
	usec_t pass_start;
	struct table pod_ips;  /* see pod_ips.h */
	bool pods_read;        /* `pod_ips` is up to date. */
	size_t peers_skipped;  /* as last logged */
	struct table absences; /* see member_list_read() */

	bool busy, stalled;
	struct dataplane_request request; /* in flight; without its view */
	struct buf output;
	size_t n_sent;
	ev_io readable, writable;
	struct dataplane_status status; /* the last reply */
	unsigned deferred;              /* a mask of 1 << enum dataplane_input */

	struct buf reported;
	struct metric *active, *flow_forwarding_active, *bypassed_ports, *packets[FEATURE_COUNT];
};

/* ---- problems ---- */

json_object *dataplane_problems(const struct dataplane *d)
{
	_cleanup_(arena_freep) struct arena *a = arena_new();
	struct dataplane_view v = {d->o.opt->node_name};
	json_object *out = json_new("[]");

	if (d->stalled)
		config_state_add_unavailable(out,
					     d->features.mode == DATAPLANE_FULL
						     ? DATAPLANE_FEATURE_BASE
						     : DATAPLANE_FEATURE_DEFAULT_BYPASS,
					     HELPER_PROGRAM " does not respond");
	else
		features_append_problems(&d->features, plan_spreads(d->o.plan), out);
	size_t before = json_length(out);

	view_add_gateways(&v, plan_context(d->o.plan)->cfg, d->o.links, a, out);
	if (v.n_gateways > 0 || json_length(out) > before)
		features_append_return_problem(&d->features, d->status.routing_problem, out);
	return out;
}

static bool has_fault(json_object *problems)
{
	json_for_each (problems, item)
		if (!json_is(item, "feature",
			     dataplane_features[DATAPLANE_FEATURE_DEFAULT_BYPASS].name))
			return true;
	return false;
}

static void report(struct dataplane *d)
{
	_cleanup_(json_putp) json_object *problems = dataplane_problems(d);
	struct buf text = {0};

	config_state_format_unavailable(problems, &text);
	bool changed = strcmp(buf_str(&text), buf_str(&d->reported)) != 0;

	buf_fini(&d->reported);
	d->reported = text;
	if (!changed)
		return;
	if (has_fault(problems))
		log_error("data plane feature unavailable", "error", buf_str(&text), NULL);
	else if (text.len > 0)
		log_info("default bypass unavailable", "reason", buf_str(&text), NULL);
	else
		log_info("data plane recovered", NULL);
	d->o.on_problem(d->o.user);
}

/* ---- the channel ---- */

static void output_flush(struct dataplane *d)
{
	ssize_t n = send(d->o.channel, d->output.data + d->n_sent, d->output.len - d->n_sent,
			 MSG_DONTWAIT | MSG_NOSIGNAL);

	if (n < 0 && errno != EAGAIN && errno != EINTR)
		helper_lost(d->o.channel);
	d->n_sent += n > 0 ? (size_t)n : 0;
	if (d->n_sent < d->output.len) {
		ev_io_start(d->loop, &d->writable);
		return;
	}
	ev_io_stop(d->loop, &d->writable);
	buf_fini(&d->output);
}

static void request_send(struct dataplane *d, const struct dataplane_request *request)
{
	channel_request_begin(&d->output);
	dataplane_request_encode(request, &d->output);
	channel_request_end(&d->output);
	d->request = *request;
	d->request.view = (struct dataplane_view){0};
	d->n_sent = 0;
	d->busy = true;
	ev_io_start(d->loop, &d->readable);
	loop_timer_at(d->loop, &d->timer, clock_now() + STALL_TIMEOUT);
	output_flush(d);
}

/* Blocks until the request in flight has its reply. The helper sends a reply in one piece. */
static void reply_receive(struct dataplane *d)
{
	while (d->output.len > 0) {
		(void)poll(&(struct pollfd){d->o.channel, POLLOUT}, 1, -1);
		output_flush(d);
	}
	if (!channel_receive(d->o.channel, &d->status, sizeof(d->status), NULL))
		helper_lost(d->o.channel);
	ev_io_stop(d->loop, &d->readable);
	d->busy = d->stalled = false;
}

/* ---- passes ---- */

static void become_idle(struct dataplane *d)
{
	for (enum dataplane_input input = 0; d->deferred >> input; input++)
		if (d->deferred & 1u << input)
			features_changed(&d->features, input, clock_now());
	d->deferred = 0;
	loop_timer_at(d->loop, &d->timer, d->features.due);
}

/* Tells the plan, and thus the peers, what this node's flow forwarding can do. */
static void flows_publish(struct dataplane *d, bool has_planned)
{
	const struct table_status *flows = &d->status.tables[FEATURE_FLOWS];
	bool current = flows->synced && flows->installed && !d->features.items[FEATURE_FLOWS].dirty;

	if (d->features.flows != FLOWS_ON_DEMAND) {
		if (has_planned && flows->synced)
			plan_set_flag(d->o.plan, FLAG_FLOW_FORWARDING, flows->installed);
		return;
	}
	plan_set_flag(d->o.plan, FLAG_FORWARDS_ON_DEMAND,
		      features_can_forward_on_demand(&d->features));
	if (forwarding_installed(plan_context(d->o.plan)->forwarding, current) &&
	    d->o.on_plan_input)
		d->o.on_plan_input(d->o.user);
}

/* Tells the peers whether this node would drop the frames that they spread; see spread.c. */
static void rp_filter_publish(struct dataplane *d)
{
	const struct health_node *self = health_self(plan_context(d->o.plan)->health);
	const char *link = links_name(d->o.links, links_find_by_subnet(d->o.links, &self->addr));
	int all = sysctl_read("all", "rp_filter"), own = sysctl_read(link, "rp_filter");

	plan_set_flag(d->o.plan, FLAG_STRICT_RP_FILTER, MAX(all, own) == 1);
}

static void pass_end(struct dataplane *d)
{
	bool has_planned = plan_stats(d->o.plan).first_pass_done;

	plan_set_return_rules(d->o.plan, !features_is_lost(&d->features, FEATURE_RETURN));
	flows_publish(d, has_planned);
	if (has_planned)
		report(d);
	features_end_pass(&d->features, d->pass_start, clock_now());
	become_idle(d);
}

/* Returns what to do with a table. A table that is known to be absent needs no removal. */
static enum feature_action next_action(struct dataplane *d, enum feature_id id, usec_t now)
{
	const struct table_status *t = &d->status.tables[id];
	enum feature_action action = features_next(&d->features, id, t->synced, now);

	return action == FEATURE_REMOVE && t->synced && !t->installed ? FEATURE_KEEP : action;
}

/* Removes the tables that must not stay after a failed update. Returns false if there are none. */
static bool remove_failed(struct dataplane *d, usec_t now)
{
	struct dataplane_request q = {DATAPLANE_APPLY};
	bool any = false;

	for (enum feature_id id = 0; id < FEATURE_COUNT; id++) {
		if (next_action(d, id, now) != FEATURE_REMOVE)
			continue;
		q.actions[id] = FEATURE_REMOVE;
		any = true;
	}
	if (any)
		request_send(d, &q);
	return any;
}

static void add_nodes(struct dataplane *d, struct dataplane_view *v,
		      const struct view_sources *from, struct arena *a)
{
	if (!d->pods_read && (d->features.mode == DATAPLANE_FULL ||
			      forwarding_needs_rules(plan_context(d->o.plan)->forwarding))) {
		pod_ips_update(&d->pod_ips, from->cache);
		d->pods_read = true;
	}
	size_t skipped = view_add_nodes(v, from, a);

	if (skipped > 0 && skipped != d->peers_skipped && d->features.flows == FLOWS_ALWAYS)
		log_warn("too many peers for keepConnections, ignoring the last ones by name",
			 "limit", log_int(FLOW_PEERS_MAX), "ignored", log_int((long long)skipped),
			 NULL);
	d->peers_skipped = skipped;
	d->features.paused_until = from->members->paused_until;
}

/* Sends the tables' updates to the helper. Returns false if the tables are up to date. */
static bool reconcile(struct dataplane *d, usec_t now)
{
	const struct plan_context *ctx = plan_context(d->o.plan);

	if (!lifecycle_has_planned(&ctx->lifecycle))
		return false;
	_cleanup_(arena_freep) struct arena *a = arena_new();
	struct dataplane_request q = {DATAPLANE_APPLY, .view = {d->o.opt->node_name, d->status.ipvs,
								d->o.opt->heartbeat_timeout}};
	struct forwarding *on_demand =
		d->features.flows == FLOWS_ON_DEMAND ? ctx->forwarding : NULL;

	q.view.on_demand = on_demand;
	if (on_demand &&
	    forwarding_update(on_demand, d->status.tables[FEATURE_FLOWS].totals[FLOW_ACCEPTED],
			      now))
		features_invalidate(&d->features, FEATURE_FLOWS);
	const struct member_list members =
		member_list_read(ctx->health, &d->absences, on_demand, a, now);
	const struct view_sources from = {&members, ctx->cache, d->o.links, &d->pod_ips};

	add_nodes(d, &q.view, &from, a);
	if (plan_spreads(d->o.plan))
		view_add_interfaces(&q.view, d->o.links, a);
	view_add_gateways(&q.view, ctx->cfg, d->o.links, a, NULL);
	features_set_nodes(&d->features, &q.view,
			   members.complete && members_are_synced(ctx->members), now);
	if (now >= d->status.bypass_deadline)
		features_invalidate(&d->features, FEATURE_BYPASS);
	if (d->status.vxlan_is_missing)
		features_invalidate(&d->features, FEATURE_FLOWS);
	bool any = false;

	for (enum feature_id id = 0; id < FEATURE_COUNT; id++) {
		q.actions[id] = next_action(d, id, now);
		any |= q.actions[id] != FEATURE_KEEP;
	}
	if (!any)
		return false;
	if (dataplane_request_has_view(&q)) {
		view_add_vips(&q.view, &from, &ctx->decisions, ctx->cfg, a);
		view_add_moved(&q.view, &ctx->forwarding->vips, a);
	}
	if (q.actions[FEATURE_FLOWS] == FEATURE_UPDATE)
		view_add_pods(&q.view, &ctx->forwarding->vips, a);
	request_send(d, &q);
	return true;
}

static void record_poll(struct dataplane *d, usec_t now)
{
	const struct dataplane_status *s = &d->status;
	const struct kernel_status status = {
		.base = s->base,
		.flows = s->flows,
		.proxy_problem = *s->proxy_problem ? s->proxy_problem : NULL,
		.untracked = s->tables[FEATURE_FLOWS].totals[FLOW_UNTRACKED] > 0,
		.missing_expressions = s->missing_expressions,
		.proxy_replaced = s->proxy_replaced,
		.translates = checks_translates(plan_context(d->o.plan)->checks),
	};

	features_set_kernel(&d->features, &status, now);
}

/* Returns NULL, or an error text that the caller frees. */
static char *update_error(const struct dataplane_status *s, enum feature_id id)
{
	if (s->tables[id].error < 0)
		return xstrdup(
			features_error_text(s->tables[id].error, id, s->missing_expressions));
	if (id == FEATURE_FLOWS && s->vxlan_error < 0)
		return xasprintf("failed to create the VXLAN interface " TUNNEL_NAME
				 " for nodes in other subnets: %s",
				 strerror(-s->vxlan_error));
	return NULL;
}

/* Returns false if an update has failed. */
static bool record_updates(struct dataplane *d, usec_t now)
{
	bool ok = true;

	for (enum feature_id id = 0; id < FEATURE_COUNT; id++) {
		if (d->request.actions[id] != FEATURE_UPDATE)
			continue;
		char *error = update_error(&d->status, id);

		/* If only a later step failed, the last good table has already been replaced. */
		if (d->status.tables[id].error == 0)
			d->features.items[id].has_good = false;
		ok &= !error;
		features_updated(&d->features, id, error, now);
	}
	d->features.spread_skipped = d->status.spread_skipped;
	return ok;
}

static void reply_handle(struct dataplane *d)
{
	reply_receive(d);
	usec_t now = clock_now();

	switch (d->request.op) {
	case DATAPLANE_READ:
		become_idle(d);
		break;
	case DATAPLANE_POLL:
		record_poll(d, now);
		d->pass_start = now;
		if (!reconcile(d, now))
			pass_end(d);
		break;
	case DATAPLANE_APPLY:
		if (record_updates(d, now) || !remove_failed(d, now))
			pass_end(d);
		break;
	}
}

static void on_channel(struct ev_loop *loop, ev_io *w, int revents)
{
	(void)loop;
	if (revents & EV_WRITE)
		output_flush(w->data);
	else
		reply_handle(w->data);
}

static void on_timer(struct ev_loop *loop, ev_timer *w, int revents)
{
	struct dataplane *d = w->data;
	usec_t now = clock_now();

	(void)loop;
	(void)revents;
	if (d->busy) {
		d->stalled = true;
		report(d);
		return;
	}
	d->pass_start = now;
	if (d->features.flows == FLOWS_ALWAYS)
		rp_filter_publish(d);
	if (now >= d->features.poll_at)
		request_send(d, &(struct dataplane_request){DATAPLANE_POLL,
							    d->features.flows != FLOWS_OFF});
	else if (!reconcile(d, now))
		pass_end(d);
}

void dataplane_changed(struct dataplane *d, enum dataplane_input input)
{
	usec_t due = d->features.due;

	if (d->busy) {
		d->deferred |= 1u << input;
		return;
	}
	features_changed(&d->features, input, clock_now());
	/* Restarting the timer discards a pending expiry, so leave an unchanged deadline alone. */
	if (d->features.due != due)
		loop_timer_at(d->loop, &d->timer, d->features.due);
}

void dataplane_object_changed(struct dataplane *d, enum api_kind kind)
{
	enum dataplane_input input;

	if (kind == API_POD || kind == API_NODE)
		d->pods_read = false;
	if (features_input_of(kind, &input))
		dataplane_changed(d, input);
}

bool dataplane_is_busy(const struct dataplane *d)
{
	return d->busy;
}

/* ---- metrics and lifecycle ---- */

/* Has an idle helper read the counters. The values of the last poll are at most a second old. */
static void counters_refresh(struct dataplane *d)
{
	if (d->busy)
		return;
	request_send(d, &(struct dataplane_request){DATAPLANE_READ});
	if (poll(&(struct pollfd){d->o.channel, POLLIN}, 1, METRICS_WAIT_MS) > 0)
		reply_handle(d);
}

void dataplane_sync_metrics(struct dataplane *d)
{
	const struct table_status *tables = d->status.tables;

	if (d->features.mode == DATAPLANE_OFF)
		return;
	counters_refresh(d);
	metric_set(d->bypassed_ports, NULL, (double)d->status.n_bypassed);
	for (enum feature_id id = 0; id < FEATURE_COUNT; id++)
		for (size_t i = 0; d->packets[id] && i < feature_tables[id]->n_counters; i++)
			metric_set(d->packets[id], METRIC_VALUES(feature_tables[id]->counters[i]),
				   (double)tables[id].totals[i]);
	if (d->features.mode != DATAPLANE_FULL)
		return;
	metric_set(d->active, NULL,
		   !d->stalled && features_are_active(&d->features, tables[FEATURE_VIPS].synced));
	metric_set(d->flow_forwarding_active, NULL, tables[FEATURE_FLOWS].installed);
}

static struct metric *gauge_new(const char *name, const char *help)
{
	return metric_new(METRIC_GAUGE, name, help, NULL, NULL, 0);
}

static void metrics_register(struct dataplane *d)
{
	static const char *const labels[] = {"result", NULL};
	bool full = d->features.mode == DATAPLANE_FULL;

	for (enum feature_id id = 0; id < FEATURE_COUNT; id++)
		if (full || id == FEATURE_BYPASS)
			d->packets[id] = metric_new(METRIC_COUNTER, feature_tables[id]->metric,
						    feature_tables[id]->help, labels, NULL, 0);
	d->bypassed_ports = gauge_new("metallb_data_plane_bypass_ports",
				      "Service ports whose endpoints on dead nodes are bypassed");
	if (!full)
		return;
	d->active =
		gauge_new("metallb_data_plane_active", "1 while the data plane works on this node");
	d->flow_forwarding_active = gauge_new("metallb_data_plane_flow_forwarding_active",
					      "1 while this node has the flow forwarding rules");
}

static enum dataplane_mode mode_of(const struct speaker_options *opt)
{
	if (opt->data_plane)
		return DATAPLANE_FULL;
	return opt->default_bypass ? DATAPLANE_DEFAULT : DATAPLANE_OFF;
}

static enum flows_mode flows_mode_of(const struct speaker_options *opt)
{
	if (opt->keep_connections)
		return FLOWS_ALWAYS;
	return opt->forward_on_demand ? FLOWS_ON_DEMAND : FLOWS_OFF;
}

struct dataplane *dataplane_new(struct ev_loop *loop, const struct dataplane_options *options)
{
	struct dataplane *d = xmalloc(sizeof(*d));

	*d = (struct dataplane){loop, *options};
	features_init(&d->features, mode_of(options->opt), flows_mode_of(options->opt));
	if (d->features.mode == DATAPLANE_OFF)
		return d;
	ev_init(&d->timer, on_timer);
	ev_io_init(&d->readable, on_channel, options->channel, EV_READ);
	ev_io_init(&d->writable, on_channel, options->channel, EV_WRITE);
	/* If this process was paused, the reply must win over the stall timer. */
	ev_set_priority(&d->readable, 1);
	d->timer.data = d->readable.data = d->writable.data = d;
	metrics_register(d);
	/* The first heartbeat must already say whether this node forwards flows. */
	request_send(d, &(struct dataplane_request){DATAPLANE_READ});
	reply_handle(d);
	plan_set_flag(options->plan, FLAG_FLOW_FORWARDING,
		      d->status.inherited_flows && d->features.flows != FLOWS_ON_DEMAND);
	return d;
}

/* The default bypass never leaves its table behind, because the next pod may be MetalLB's. */
static bool has_successor(const struct dataplane *d)
{
	const struct speaker_options *opt = d->o.opt;

	return d->features.mode == DATAPLANE_FULL &&
	       features_have_successor(cache_find(plan_context(d->o.plan)->cache, API_DAEMONSET,
						  opt->ns, opt->daemonset));
}

/* A successor adopts all tables but that of forwarding on demand, whose moves it does not know. */
static void tables_remove(struct dataplane *d)
{
	struct dataplane_request request = {DATAPLANE_APPLY};
	bool adopted = has_successor(d);

	for (enum feature_id id = 0; id < FEATURE_COUNT; id++)
		if (!adopted || (id == FEATURE_FLOWS && d->features.flows == FLOWS_ON_DEMAND))
			request.actions[id] = FEATURE_REMOVE;
	request_send(d, &request);
	reply_receive(d);
}

struct dataplane *dataplane_free(struct dataplane *d)
{
	if (!d)
		return NULL;
	if (d->busy)
		reply_receive(d);
	if (d->features.mode != DATAPLANE_OFF)
		tables_remove(d);
	ev_timer_stop(d->loop, &d->timer);
	features_fini(&d->features);
	table_fini(&d->pod_ips);
	table_fini(&d->absences);
	buf_fini(&d->reported);
	free(d);
	return NULL;
}
