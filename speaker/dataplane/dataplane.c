#include "speaker/dataplane/dataplane.h"

#include "metallb/log.h"
#include "metallb/loop.h"
#include "metallb/metrics.h"
#include "metallb/xalloc.h"
#include "speaker/dataplane/bypass.h"
#include "speaker/dataplane/members.h"
#include "speaker/dataplane/proxy.h"
#include "speaker/dataplane/reconciler.h"
#include "speaker/dataplane/selftest.h"
#include "speaker/dataplane/sweep.h"
#include "speaker/dataplane/tables.h"
#include "speaker/dataplane/tunnel.h"
#include "speaker/dataplane/vxlan.h"

struct dataplane {
	struct ev_loop *loop;
	struct dataplane_options o;
	struct features features;
	ev_timer timer; /* fires at features.due */

	struct nfnetlink netlink;
	struct selftest *selftest;
	struct reconciler tables[FEATURE_COUNT];
	struct bypass bypass;
	struct sweep *sweep;
	struct vxlan vxlan;
	bool ipvs;

	struct buf reported;
	struct metric *active, *flow_forwarding_active, *bypassed_ports;
};

/* ---- problems ---- */

void dataplane_append_problems(const struct dataplane *d, struct buf *out)
{
	features_append_problems(&d->features, plan_spreads(d->o.plan), out);
}

static void report(struct dataplane *d)
{
	struct buf text = {0};

	dataplane_append_problems(d, &text);
	bool changed = strcmp(buf_str(&text), buf_str(&d->reported)) != 0;

	buf_fini(&d->reported);
	d->reported = text;
	if (!changed)
		return;
	if (text.len > 0)
		log_error("data plane feature unavailable", "error", buf_str(&text), NULL);
	else
		log_info("data plane recovered", NULL);
	d->o.on_problem(d->o.user);
}

/* ---- updates: each returns NULL, or an error text that the caller frees ---- */

static char *apply_error(int result)
{
	return result < 0 ? xstrdup(features_error_text(result)) : NULL;
}

static char *update_bypass(struct dataplane *d, const struct dataplane_view *v, usec_t now)
{
	size_t bypassed = d->bypass.n_bypassed, skipped = d->bypass.n_skipped;
	int r = reconciler_apply(&d->tables[FEATURE_BYPASS], bypass_build(&d->bypass, v, now), now);

	if (r > 0)
		sweep_request(d->sweep);
	if (r >= 0 && d->bypass.n_bypassed != bypassed)
		log_info("updated the bypass of endpoints on dead nodes", "ports",
			 log_int((long long)d->bypass.n_bypassed), "milliseconds",
			 log_int((clock_now() - now) / 1000), NULL);
	if (d->bypass.n_skipped > skipped)
		log_warn("too many endpoints to bypass, leaving the largest Services to kube-proxy",
			 "vips", log_int((long long)d->bypass.n_skipped), NULL);
	return apply_error(r);
}

static char *update_vips(struct dataplane *d, const struct dataplane_view *v, usec_t now)
{
	return apply_error(reconciler_apply(&d->tables[FEATURE_VIPS], vips_build(v), now));
}

static char *update_flows(struct dataplane *d, const struct dataplane_view *v, usec_t now)
{
	int r = reconciler_apply(&d->tables[FEATURE_FLOWS], flows_build(v), now);

	if (r < 0)
		return apply_error(r);
	r = vxlan_apply(&d->vxlan, v);
	if (r < 0)
		return xasprintf("failed to create the VXLAN interface " TUNNEL_NAME
				 " for nodes in other subnets: %s",
				 strerror(-r));
	return NULL;
}

static char *update_spread(struct dataplane *d, const struct dataplane_view *v, usec_t now)
{
	struct ruleset *rules = spread_build(v, &d->features.spread_skipped);

	return apply_error(reconciler_apply(&d->tables[FEATURE_SPREAD], rules, now));
}

static const struct {
	const struct table_spec *spec;
	char *(*update)(struct dataplane *d, const struct dataplane_view *v, usec_t now);
} builders[FEATURE_COUNT] = {
	[FEATURE_BYPASS] = {&bypass_table, update_bypass},
	[FEATURE_VIPS] = {&vips_table, update_vips},
	[FEATURE_FLOWS] = {&flows_table, update_flows},
	[FEATURE_SPREAD] = {&spread_table, update_spread},
};

/*
 * Removes a feature's table. This is the only cleanup path: it runs for disabled and unsupported
 * features, after errors, and on exit.
 */
static void uninstall(struct dataplane *d, enum feature_id id, usec_t now)
{
	struct reconciler *table = &d->tables[id];
	int r;

	if (table->synced && !table->installed)
		return;
	if (id == FEATURE_BYPASS)
		bypass_fini(&d->bypass);
	/*
	 * Delete the VXLAN interface first, because the rules filter the packets that it receives.
	 */
	r = id == FEATURE_FLOWS ? vxlan_delete(&d->vxlan) : 0;
	if (r == 0)
		r = reconciler_apply(table, NULL, now);
	if (r < 0)
		log_limited(LOG_WARN, "failed to remove data plane rules", "table",
			    table->spec->name, "error", strerror(-r), NULL);
}

/* ---- reconciling ---- */

static void poll_kernel(struct dataplane *d, usec_t now)
{
	struct selftest_result test = selftest_poll(d->selftest, now);

	for (enum feature_id id = 0; id < FEATURE_COUNT; id++) {
		reconciler_read(&d->tables[id]);
		reconciler_renew(&d->tables[id], now);
	}
	const struct kernel_status status = {
		.base = test.base,
		.flows = test.flows,
		.proxy_problem = proxy_check(&d->netlink),
		.untracked = d->tables[FEATURE_FLOWS].counters[FLOW_UNTRACKED] > 0,
	};

	features_set_kernel(&d->features, &status, now);
	d->ipvs = proxy_is_ipvs();
}

static void reconcile_table(struct dataplane *d, enum feature_id id, struct dataplane_view *v,
			    struct arena *a, usec_t now)
{
	enum feature_action action = features_next(&d->features, id, d->tables[id].synced, now);

	if (action == FEATURE_UPDATE) {
		if (!v->vips)
			view_add_vips(v, plan_cache(d->o.plan), plan_records(d->o.plan), a);
		action = features_updated(&d->features, id, builders[id].update(d, v, now), now);
	}
	if (action == FEATURE_REMOVE)
		uninstall(d, id, now);
}

static void reconcile(struct dataplane *d, usec_t now)
{
	_cleanup_(arena_freep) struct arena *a = arena_new();
	struct plan *plan = d->o.plan;
	struct dataplane_view v = {d->o.opt->node_name, d->ipvs, d->o.opt->heartbeat_timeout};
	const struct member_list members = member_list_read(plan_health(plan), a, now);
	const struct reconciler *flows = &d->tables[FEATURE_FLOWS];

	view_add_nodes(&v, &members, plan_cache(plan), d->o.links, a);
	if (plan_spreads(plan))
		view_add_interfaces(&v, d->o.links, a);
	features_set_nodes(&d->features, &v,
			   members.complete && members_are_synced(plan_members(plan)), now);
	if (now >= d->bypass.deadline)
		features_invalidate(&d->features, FEATURE_BYPASS);
	if (vxlan_is_missing(&d->vxlan))
		features_invalidate(&d->features, FEATURE_FLOWS);
	for (enum feature_id id = 0; id < FEATURE_COUNT; id++)
		reconcile_table(d, id, &v, a, now);
	if (flows->synced)
		plan_set_flow_forwarding(plan, flows->installed);
	report(d);
}

static void on_timer(struct ev_loop *loop, ev_timer *w, int revents)
{
	struct dataplane *d = w->data;
	usec_t now = clock_now();

	(void)revents;
	if (now >= d->features.poll_at)
		poll_kernel(d, now);
	if (plan_stats(d->o.plan).first_pass_done)
		reconcile(d, now);
	features_end_pass(&d->features, now, clock_now());
	loop_timer_at(loop, w, d->features.due);
}

/* Restarting the timer discards a pending expiry, so an unchanged deadline leaves it alone. */
static void reschedule(struct dataplane *d, usec_t previous)
{
	if (d->features.due != previous)
		loop_timer_at(d->loop, &d->timer, d->features.due);
}

void dataplane_changed(struct dataplane *d, enum dataplane_input input)
{
	usec_t due = d->features.due;

	features_changed(&d->features, input, clock_now());
	reschedule(d, due);
}

void dataplane_object_changed(struct dataplane *d, enum api_kind kind)
{
	usec_t due = d->features.due;

	features_object_changed(&d->features, kind, clock_now());
	reschedule(d, due);
}

/* ---- metrics and lifecycle ---- */

void dataplane_sync_metrics(struct dataplane *d)
{
	if (!d->features.enabled)
		return;
	for (enum feature_id id = 0; id < FEATURE_COUNT; id++)
		reconciler_read(&d->tables[id]);
	metric_set(d->active, NULL,
		   features_are_active(&d->features, d->tables[FEATURE_VIPS].synced));
	metric_set(d->flow_forwarding_active, NULL, d->tables[FEATURE_FLOWS].installed != NULL);
	metric_set(d->bypassed_ports, NULL, (double)d->bypass.n_bypassed);
}

static struct metric *gauge_new(const char *name, const char *help)
{
	return metric_new(METRIC_GAUGE, name, help, NULL, NULL, 0);
}

struct dataplane *dataplane_new(struct ev_loop *loop, const struct dataplane_options *options)
{
	struct dataplane *d = xmalloc(sizeof(*d));

	*d = (struct dataplane){loop, *options};
	features_init(&d->features, options->opt->data_plane, options->opt->keep_connections);
	ev_init(&d->timer, on_timer);
	d->timer.data = d;
	if (!d->features.enabled)
		return d;
	for (enum feature_id id = 0; id < FEATURE_COUNT; id++)
		reconciler_init(&d->tables[id], builders[id].spec, &d->netlink);
	d->active =
		gauge_new("metallb_data_plane_active", "1 while the data plane works on this node");
	d->flow_forwarding_active = gauge_new("metallb_data_plane_flow_forwarding_active",
					      "1 while this node has the flow forwarding rules");
	d->bypassed_ports = gauge_new("metallb_data_plane_bypass_ports",
				      "Service ports whose endpoints on dead nodes are bypassed");
	d->selftest = selftest_new(&d->netlink, options->opt->keep_connections, clock_now());
	d->sweep = sweep_new(loop, &d->netlink, &d->bypass.stale);
	plan_set_flow_forwarding(
		options->plan, nfnetlink_exists(&d->netlink, NFPROTO_IPV4, flows_table.name, NULL));
	loop_timer_at(loop, &d->timer, d->features.due);
	return d;
}

static bool has_successor(const struct dataplane *d)
{
	const struct options *opt = d->o.opt;

	return features_have_successor(
		cache_find(plan_cache(d->o.plan), API_DAEMONSET, opt->ns, opt->daemonset));
}

struct dataplane *dataplane_free(struct dataplane *d)
{
	if (!d)
		return NULL;
	ev_timer_stop(d->loop, &d->timer);
	for (enum feature_id id = 0; d->features.enabled && id < FEATURE_COUNT; id++) {
		if (!has_successor(d))
			uninstall(d, id, clock_now());
		reconciler_fini(&d->tables[id]);
	}
	features_fini(&d->features);
	sweep_free(d->sweep);
	selftest_free(d->selftest);
	bypass_fini(&d->bypass);
	vxlan_fini(&d->vxlan);
	nfnetlink_close(&d->netlink);
	buf_fini(&d->reported);
	free(d);
	return NULL;
}
