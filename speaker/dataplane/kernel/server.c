/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/dataplane/kernel/server.h"

#include <errno.h>
#include <stdio.h>
#include <sys/param.h>

#include "metallb/log.h"
#include "metallb/loop.h"
#include "metallb/trim.h"
#include "metallb/xalloc.h"
#include "speaker/dataplane/kernel/host.h"
#include "speaker/dataplane/kernel/proxy.h"
#include "speaker/dataplane/kernel/reconciler.h"
#include "speaker/dataplane/kernel/routing.h"
#include "speaker/dataplane/kernel/selftest.h"
#include "speaker/dataplane/kernel/sweep.h"
#include "speaker/dataplane/kernel/tickle.h"
#include "speaker/dataplane/kernel/vxlan.h"
#include "speaker/dataplane/protocol/protocol.h"
#include "speaker/dataplane/rules/bypass.h"
#include "speaker/dataplane/rules/tables.h"
#include "speaker/helper/channel.h"

struct server {
	bool defaults_only;
	struct nfnetlink netlink;
	struct selftest *selftest; /* NULL until the first DATAPLANE_POLL */
	struct reconciler tables[FEATURE_COUNT];
	struct table guarded[FEATURE_COUNT]; /* the VIPs that must not become IPs of this node */
	struct bypass bypass;
	struct sweep *sweep;
	struct tickler tickler;
	uint32_t pods_hash; /* of the last view for the flow table */
	struct vxlan vxlan;
	struct routing routing;
	struct dataplane_status status;
	bool expressions_tested;
};

/* ---- updates: each returns the result of reconciler_apply() ---- */

static int update_bypass(struct server *s, const struct dataplane_view *v, usec_t now)
{
	size_t bypassed = s->status.n_bypassed, skipped = s->bypass.n_skipped;
	int r = reconciler_apply(&s->tables[FEATURE_BYPASS], bypass_build(&s->bypass, v, now), now);

	if (r > 0 || (r == 0 && s->bypass.stale_changed))
		sweep_request(s->sweep);
	if (r >= 0)
		s->status.n_bypassed = s->bypass.n_bypassed;
	if (s->status.n_bypassed != bypassed)
		log_info("updated the bypass of endpoints on dead nodes", "ports",
			 log_int((long long)s->bypass.n_bypassed), "milliseconds",
			 log_int((clock_now() - now) / 1000), NULL);
	if (s->bypass.n_skipped > skipped)
		log_warn("too many endpoints to bypass, leaving the largest Services to kube-proxy",
			 "vips", log_int((long long)s->bypass.n_skipped), NULL);
	return r;
}

static int update_vips(struct server *s, const struct dataplane_view *v, usec_t now)
{
	return reconciler_apply(&s->tables[FEATURE_VIPS], vips_build(v), now);
}

/*
 * After a change of the peers, which replaces the table, or of the pods, each forwarded connection
 * is tickled, so that it is either claimed again or reset.
 */
static int update_flows(struct server *s, const struct dataplane_view *v, usec_t now)
{
	struct reconciler *table = &s->tables[FEATURE_FLOWS];
	struct ruleset *rules = flows_build(v);

	if (!table->synced || !ruleset_same_program(table->installed, rules) ||
	    v->pods_hash != s->pods_hash)
		tickler_collect(&s->tickler);
	s->pods_hash = v->pods_hash;
	int r = reconciler_apply(table, rules, now);

	tickler_update(&s->tickler, v->peer_paused, v->n_peers);
	if (r >= 0)
		s->status.vxlan_error = vxlan_apply(&s->vxlan, v);
	return r;
}

static int update_spread(struct server *s, const struct dataplane_view *v, usec_t now)
{
	struct ruleset *rules = spread_build(v, &s->status.spread_skipped);

	return reconciler_apply(&s->tables[FEATURE_SPREAD], rules, now);
}

static int update_return(struct server *s, const struct dataplane_view *v, usec_t now)
{
	int r = routing_apply(&s->routing, v);

	if (r < 0)
		return r;
	return reconciler_apply(&s->tables[FEATURE_RETURN], return_build(v, &s->routing.plan), now);
}

static int (*const updates[FEATURE_COUNT])(struct server *, const struct dataplane_view *,
					   usec_t) = {
	[FEATURE_BYPASS] = update_bypass, [FEATURE_VIPS] = update_vips,
	[FEATURE_FLOWS] = update_flows,   [FEATURE_SPREAD] = update_spread,
	[FEATURE_RETURN] = update_return,
};

/* Updates a table. The tables that run by default leave this node's own IPs alone. */
static int update(struct server *s, enum feature_id id, const struct dataplane_view *v, usec_t now)
{
	_cleanup_(arena_freep) struct arena *a = arena_new();
	_cleanup_(table_fini) struct table own = {0};
	struct dataplane_view permitted = *v;
	bool on_demand = id == FEATURE_FLOWS && v->on_demand;
	bool is_guarded = on_demand || (s->defaults_only && v->dead.n > 0);

	if (s->defaults_only && id != FEATURE_BYPASS && !on_demand)
		return -EPERM;
	int r = is_guarded ? host_addresses_read(&own) : 0;

	if (r < 0)
		return r;
	host_remove_vips(&permitted, &own, a);
	r = updates[id](s, &permitted, now);
	if (r < 0)
		return r;
	table_fini(&s->guarded[id]);
	for (size_t i = 0; is_guarded && i < permitted.n_vips; i++)
		table_set_n(&s->guarded[id], &permitted.vips[i].ip, sizeof(struct ip), s);
	return r;
}

/*
 * Removes a feature's table. This is the only cleanup path: it runs for disabled and unsupported
 * features, after lasting errors, and on exit.
 */
static void uninstall(struct server *s, enum feature_id id, usec_t now)
{
	struct reconciler *table = &s->tables[id];

	if (id == FEATURE_BYPASS) {
		bypass_fini(&s->bypass);
		s->status.n_bypassed = 0;
	}
	if (id == FEATURE_FLOWS &&
	    nfnetlink_exists(&s->netlink, NFPROTO_IPV4, table->spec->name, NULL))
		tickler_collect(&s->tickler);
	if (id == FEATURE_FLOWS)
		tickler_update(&s->tickler, false, 0);
	/*
	 * Delete the VXLAN interface first, because the rules filter the packets that it receives.
	 */
	int r = id == FEATURE_FLOWS ? vxlan_delete(&s->vxlan) : 0;

	if (id == FEATURE_RETURN)
		r = routing_apply(&s->routing, &(struct dataplane_view){0});
	if (r == 0)
		r = reconciler_apply(table, NULL, now);
	if (r < 0)
		log_limited(LOG_WARN, "failed to remove data plane rules", "table",
			    table->spec->name, "error", strerror(-r), NULL);
}

/* ---- requests ---- */

/*
 * A VIP can become an IP of this node later. A table with that VIP then counts as out of sync, so
 * its lease is not renewed before an update has removed the VIP.
 */
static void check_own_ips(struct server *s, enum feature_id id)
{
	_cleanup_(table_fini) struct table own = {0};

	if (!s->tables[id].installed || table_count(&s->guarded[id]) == 0)
		return;
	bool is_safe = host_addresses_read(&own) >= 0;

	table_for_each (&own, e)
		is_safe &= !table_find_n(&s->guarded[id], e->key, e->key_len);
	if (!is_safe)
		reconciler_invalidate(&s->tables[id]);
}

static void poll_kernel(struct server *s, bool test_flows, usec_t now)
{
	struct dataplane_status *status = &s->status;

	if (!s->selftest)
		s->selftest = selftest_new(&s->netlink, test_flows, now);
	struct selftest_result test = selftest_poll(s->selftest, now);
	const char *problem = proxy_check(&s->netlink);

	status->base = test.base;
	status->flows = test.flows;
	snprintf(status->proxy_problem, sizeof(status->proxy_problem), "%s",
		 problem ? problem : "");
	status->ipvs = proxy_is_ipvs();
	status->proxy_replaced = proxy_is_replaced();
	for (enum feature_id id = 0; id < FEATURE_COUNT; id++) {
		check_own_ips(s, id);
		reconciler_renew(&s->tables[id], now);
	}
	routing_repair(&s->routing);
}

/*
 * The test is slow if the kernel tries to load modules, so it runs once, and only after an error.
 */
static void find_missing_expressions(struct server *s)
{
	bool failed = s->status.base == -ENOENT || s->status.flows == -ENOENT;

	for (enum feature_id id = 0; id < FEATURE_COUNT; id++)
		failed |= s->status.tables[id].error == -ENOENT;
	if (!failed || s->expressions_tested)
		return;
	s->status.missing_expressions = selftest_missing_expressions(&s->netlink);
	s->expressions_tested = true;
}

static void execute(struct server *s, const struct dataplane_request *q, usec_t now)
{
	for (enum feature_id id = 0; id < FEATURE_COUNT; id++) {
		int r = 0;

		if (q->op != DATAPLANE_APPLY)
			reconciler_read(&s->tables[id]);
		else if (q->actions[id] == FEATURE_UPDATE)
			r = update(s, id, &q->view, now);
		else if (q->actions[id] == FEATURE_REMOVE)
			uninstall(s, id, now);
		s->status.tables[id].error = MIN(r, 0);
	}
	if (q->op == DATAPLANE_POLL)
		poll_kernel(s, q->test_flows, now);
	find_missing_expressions(s);
}

static void reject(struct server *s)
{
	log_limited(LOG_WARN, "rejected an invalid request from the speaker", NULL);
	for (enum feature_id id = 0; id < FEATURE_COUNT; id++)
		s->status.tables[id].error = -EBADMSG;
}

static bool reply(struct server *s, int channel)
{
	for (enum feature_id id = 0; id < FEATURE_COUNT; id++) {
		struct table_status *t = &s->status.tables[id];

		t->synced = s->tables[id].synced;
		t->installed = s->tables[id].installed != NULL;
		memcpy(t->totals, s->tables[id].totals, sizeof(t->totals));
	}
	memcpy(s->status.routing_problem, s->routing.problem, sizeof(s->routing.problem));
	s->status.bypass_deadline = s->bypass.deadline;
	s->status.vxlan_is_missing = vxlan_is_missing(&s->vxlan);
	return channel_send(channel, &s->status, sizeof(s->status), -1);
}

static bool serve_one(struct server *s, int channel)
{
	_cleanup_(arena_freep) struct arena *a = arena_new();
	_cleanup_(buf_fini) struct buf body = {0};
	struct dataplane_request request;

	if (!channel_receive_request(channel, DATAPLANE_REQUEST_MAX, &body))
		return false;
	s->status.vxlan_error = 0;
	if (dataplane_request_decode(body.data, body.len, a, &request))
		execute(s, &request, clock_now());
	else
		reject(s);
	return reply(s, channel);
}

static void on_request(struct ev_loop *loop, ev_io *w, int revents)
{
	(void)revents;
	if (!serve_one(w->data, w->fd))
		ev_break(loop, EVBREAK_ALL);
}

void dataplane_serve(int channel, bool defaults_only)
{
	struct ev_loop *loop = ev_loop_new(EVFLAG_AUTO);
	struct server s = {defaults_only};
	ev_io readable;
	ev_timer trim;

	if (!loop) {
		log_error("failed to create the event loop", NULL);
		return;
	}
	for (enum feature_id id = 0; id < FEATURE_COUNT; id++)
		reconciler_init(&s.tables[id], feature_tables[id], &s.netlink);
	s.sweep = sweep_new(loop, &s.netlink, &s.bypass.stale);
	tickler_init(&s.tickler, loop, &s.netlink);
	s.status.inherited_flows =
		nfnetlink_exists(&s.netlink, NFPROTO_IPV4, flows_table.name, NULL);
	ev_io_init(&readable, on_request, channel, EV_READ);
	readable.data = &s;
	ev_io_start(loop, &readable);
	trim_start(loop, &trim);
	ev_run(loop, 0);

	ev_timer_stop(loop, &trim);
	ev_io_stop(loop, &readable);
	for (enum feature_id id = 0; id < FEATURE_COUNT; id++) {
		reconciler_fini(&s.tables[id]);
		table_fini(&s.guarded[id]);
	}
	sweep_free(s.sweep);
	tickler_fini(&s.tickler);
	selftest_free(s.selftest);
	bypass_fini(&s.bypass);
	vxlan_fini(&s.vxlan);
	routes_fini(&s.routing.plan);
	nfnetlink_close(&s.netlink);
	ev_loop_destroy(loop);
}
