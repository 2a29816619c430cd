#include "speaker/dataplane/dataplane.h"

#include <errno.h>
#include <net/if.h>

#include "metallb/config_state.h"
#include "metallb/keys.h"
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

#define POLL_INTERVAL  USEC_PER_SEC
#define RETRY_INTERVAL (5 * USEC_PER_SEC)
#define DEBOUNCE       (USEC_PER_SEC / 50)
#define PAUSE_FACTOR   20 /* limits updates to about 5% of the time while objects keep changing */
#define PEERS_TIMEOUT  (10 * USEC_PER_SEC)

/* The nftables tables in the order in which they are updated, most urgent first. */
enum table_id { BYPASS, VIPS, FLOWS, SPREAD, TABLES };

struct feature {
	struct reconciler table;
	bool dirty;
	char *error; /* of the last update; NULL: none */
	usec_t retry_at;
};

struct dataplane {
	struct ev_loop *loop;
	struct dataplane_options o;
	struct nfnetlink netlink;
	struct selftest *selftest;
	struct feature features[TABLES];
	struct bypass bypass;
	struct sweep *sweep;

	ev_timer timer;
	usec_t due, pause_until, poll_at;
	usec_t peers_deadline; /* USEC_NEVER until the plan is complete */
	uint64_t nodes_hash;
	bool any_dead, ipvs;

	const char *unavailable, *flows_unavailable; /* static reasons; NULL: none */
	bool flows_tested, saw_untracked;
	size_t spread_skipped;
	struct buf reported;
	struct metric *active, *flow_forwarding_active, *bypassed_ports;
};

/* ---- problems ---- */

static const char *error_text(int error)
{
	switch (error) {
	case -EPERM:
		return "the speaker lacks the capability NET_ADMIN";
	case -EPROTONOSUPPORT:
	case -EAFNOSUPPORT:
	case -EOPNOTSUPP:
	case -EINVAL:
		return "the kernel lacks nftables or conntrack netlink, or is older than Linux 5.9";
	case -ENOENT:
		return "the kernel lacks an nftables module; see docs/design/dataplane.md";
	case -ENOMSG:
		return "the flow forwarding self-test failed: the kernel did not deliver a marked "
		       "copy of a TCP segment over the loopback interface";
	default:
		return strerror(-error);
	}
}

/* Returns the reason why a table cannot be installed, or NULL. */
static const char *unavailable_reason(const struct dataplane *d, enum table_id id)
{
	if (id == BYPASS || id == VIPS)
		return d->unavailable;
	if (!d->o.opt->keep_connections)
		return "spec.dataPlane.keepConnections of the MetalLB resource is not set";
	if (d->unavailable)
		return d->unavailable;
	if (d->flows_unavailable)
		return d->flows_unavailable;
	return id == SPREAD ? d->features[FLOWS].error : NULL;
}

static const char *problem(const struct dataplane *d, enum table_id id)
{
	const char *reason = unavailable_reason(d, id);

	return reason ? reason : d->features[id].error;
}

static void append_line(struct buf *out, const char *prefix, const char *reason)
{
	if (reason)
		buf_printf(out, "%s%s%s", out->len > 0 ? "\n" : "", prefix, reason);
}

void dataplane_append_problems(const struct dataplane *d, struct buf *out)
{
	const char *spread = problem(d, SPREAD);

	if (!spread && d->spread_skipped > 0)
		spread = "too many Services with pods on different nodes; some are served by one "
			 "node";
	if (d->o.opt->data_plane)
		append_line(out, CONFIG_STATE_NO_DATA_PLANE,
			    problem(d, problem(d, BYPASS) ? BYPASS : VIPS));
	if (d->o.opt->keep_connections)
		append_line(out, CONFIG_STATE_NO_KEEP_CONNECTIONS, problem(d, FLOWS));
	if (plan_spreads(d->o.plan))
		append_line(out, CONFIG_STATE_NO_SPREAD_CONNECTIONS, spread);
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

/* ---- tunnel ---- */

static int tunnel_delete(void)
{
	_cleanup_(buf_fini) struct buf request = {0};

	if (if_nametoindex(TUNNEL_NAME) == 0)
		return 0;
	tunnel_remove(&request);
	return rtnetlink_send(&request);
}

static int tunnel_replace(const struct dataplane_view *v)
{
	_cleanup_(buf_fini) struct buf requests = {0};
	int r = tunnel_delete();

	if (r < 0 || !tunnel_local(v->peers, v->n_peers))
		return r;
	tunnel_add(&requests, v->self, v->peers, v->n_peers);
	r = rtnetlink_send(&requests);
	if (r < 0)
		return r;
	buf_clear(&requests);
	tunnel_configure(&requests, if_nametoindex(TUNNEL_NAME), v->peers, v->n_peers);
	return rtnetlink_send(&requests);
}

static bool tunnel_is_missing(const struct dataplane_view *v)
{
	return tunnel_local(v->peers, v->n_peers) && if_nametoindex(TUNNEL_NAME) == 0;
}

/* ---- updates: each returns NULL, or an error text that the caller frees ---- */

static char *apply_error(int result)
{
	return result < 0 ? xstrdup(error_text(result)) : NULL;
}

static char *update_bypass(struct dataplane *d, const struct dataplane_view *v, usec_t now)
{
	size_t bypassed = d->bypass.n_bypassed, skipped = d->bypass.n_skipped;
	int r = reconciler_apply(&d->features[BYPASS].table, bypass_build(&d->bypass, v, now), now);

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
	return apply_error(reconciler_apply(&d->features[VIPS].table, vips_build(v), now));
}

static char *update_flows(struct dataplane *d, const struct dataplane_view *v, usec_t now)
{
	int r = reconciler_apply(&d->features[FLOWS].table, flows_build(v), now);

	if (r < 0)
		return apply_error(r);
	if (r > 0 || tunnel_is_missing(v))
		r = tunnel_replace(v);
	if (r < 0)
		return xasprintf("failed to create the VXLAN interface " TUNNEL_NAME
				 " for nodes in other subnets: %s",
				 strerror(-r));
	return NULL;
}

static char *update_spread(struct dataplane *d, const struct dataplane_view *v, usec_t now)
{
	struct ruleset *rules = spread_build(v, &d->spread_skipped);

	return apply_error(reconciler_apply(&d->features[SPREAD].table, rules, now));
}

#define COMMON_INPUTS (DATAPLANE_NODES | DATAPLANE_OBJECTS)

static const struct {
	const struct table_spec *spec;
	char *(*update)(struct dataplane *d, const struct dataplane_view *v, usec_t now);
	unsigned inputs;
} tables[TABLES] = {
	[BYPASS] = {&bypass_table, update_bypass,
		    COMMON_INPUTS | DATAPLANE_RECORDS | DATAPLANE_ENDPOINTS},
	[VIPS] = {&vips_table, update_vips, COMMON_INPUTS | DATAPLANE_RECORDS},
	[FLOWS] = {&flows_table, update_flows, COMMON_INPUTS | DATAPLANE_RECORDS},
	[SPREAD] = {&spread_table, update_spread, COMMON_INPUTS | DATAPLANE_SHARES},
};

/*
 * Removes a feature's table. This is the only cleanup path: it runs for disabled and unsupported
 * features, after errors, and on exit.
 */
static void uninstall(struct dataplane *d, enum table_id id, usec_t now)
{
	struct feature *f = &d->features[id];
	int r;

	f->dirty = true;
	if (f->table.synced && !f->table.installed)
		return;
	if (id == BYPASS)
		bypass_fini(&d->bypass);
	/*
	 * Delete the VXLAN interface first, because the rules filter the packets that it receives.
	 */
	r = id == FLOWS ? tunnel_delete() : 0;
	if (r == 0)
		r = reconciler_apply(&f->table, NULL, now);
	if (r < 0)
		log_limited(LOG_WARN, "failed to remove data plane rules", "table",
			    tables[id].spec->name, "error", strerror(-r), NULL);
}

/* ---- reconciling ---- */

static void mark_dirty(struct dataplane *d, enum dataplane_input input)
{
	for (enum table_id id = 0; id < TABLES; id++)
		d->features[id].dirty |= (tables[id].inputs & input) != 0;
}

static void poll_kernel(struct dataplane *d, usec_t now)
{
	struct selftest_result test = selftest_poll(d->selftest, now);

	for (enum table_id id = 0; id < TABLES; id++) {
		reconciler_read(&d->features[id].table);
		reconciler_renew(&d->features[id].table, now);
	}
	d->ipvs = proxy_is_ipvs();
	d->unavailable = test.base < 0 ? error_text(test.base) : proxy_check(&d->netlink);
	d->flows_tested = test.flows != -EINPROGRESS;
	d->flows_unavailable = d->flows_tested && test.flows < 0 ? error_text(test.flows) : NULL;
	d->saw_untracked |= d->features[FLOWS].table.counters[FLOW_UNTRACKED] > 0;
	if (d->saw_untracked)
		d->flows_unavailable = "packets to Services bypass connection tracking (NOTRACK); "
				       "restart the speaker after you change that";
	d->poll_at = now + POLL_INTERVAL;
}

/*
 * Reports whether this speaker knows enough to build the table. Until then, the previous speaker's
 * rules stay in effect.
 */
static bool has_inputs(const struct dataplane *d, enum table_id id, usec_t now)
{
	if (id == VIPS || (id == BYPASS && d->any_dead))
		return true;
	return (id == BYPASS || d->flows_tested) &&
	       (now >= d->peers_deadline || d->features[id].table.synced);
}

static void reconcile_table(struct dataplane *d, enum table_id id, struct dataplane_view *v,
			    struct arena *a, usec_t now)
{
	struct feature *f = &d->features[id];

	if (unavailable_reason(d, id)) {
		uninstall(d, id, now);
		return;
	}
	if ((!f->dirty && f->table.synced) || now < f->retry_at || !has_inputs(d, id, now))
		return;
	if (!v->vips)
		view_add_vips(v, d->o.plan, a);
	free(f->error);
	f->error = tables[id].update(d, v, now);
	f->dirty = false;
	if (f->error) {
		uninstall(d, id, now);
		f->retry_at = now + RETRY_INTERVAL;
	}
}

static void reconcile(struct dataplane *d, usec_t now)
{
	_cleanup_(arena_freep) struct arena *a = arena_new();
	struct dataplane_view v = {d->o.opt->node_name, d->ipvs, d->o.opt->heartbeat_timeout};
	struct feature *flows = &d->features[FLOWS];

	if (d->peers_deadline == USEC_NEVER)
		d->peers_deadline = now + PEERS_TIMEOUT;
	if (now < d->peers_deadline && member_list_is_complete(d->o.plan))
		d->peers_deadline = now;
	view_add_nodes(&v, d->o.plan, d->o.links, a, now);
	uint64_t hash = view_hash_nodes(&v);

	if (hash != d->nodes_hash)
		mark_dirty(d, DATAPLANE_NODES);
	d->nodes_hash = hash;
	d->any_dead = v.dead.n > 0;
	d->features[BYPASS].dirty |= now >= d->bypass.deadline;
	flows->dirty |= tunnel_is_missing(&v);
	for (enum table_id id = 0; id < TABLES; id++)
		reconcile_table(d, id, &v, a, now);
	if (flows->table.synced)
		member_publish_flows(d->o.plan, flows->table.installed);
	report(d);
}

static void schedule(struct dataplane *d, usec_t at)
{
	if (at >= d->due)
		return;
	d->due = at;
	loop_timer_at(d->loop, &d->timer, at);
}

static void on_timer(struct ev_loop *loop, ev_timer *w, int revents)
{
	struct dataplane *d = w->data;
	usec_t now = clock_now();

	(void)loop;
	(void)revents;
	d->due = USEC_NEVER;
	if (now >= d->poll_at)
		poll_kernel(d, now);
	if (plan_stats(d->o.plan).first_pass_done)
		reconcile(d, now);
	d->pause_until = now + PAUSE_FACTOR * (clock_now() - now);
	schedule(d, d->poll_at);
}

void dataplane_changed(struct dataplane *d, enum dataplane_input input)
{
	if (!d->o.opt->data_plane || (input == DATAPLANE_ENDPOINTS && !d->any_dead))
		return;
	if (input == DATAPLANE_NODES) {
		schedule(d, 0); /* reconcile() finds out whether the change matters */
		return;
	}
	usec_t soon = clock_now() + DEBOUNCE;

	mark_dirty(d, input);
	/* A failover changes the nodes' traffic shares, so apply them without delay. */
	schedule(d, input == DATAPLANE_SHARES || soon > d->pause_until ? soon : d->pause_until);
}

void dataplane_object_changed(struct dataplane *d, enum api_kind kind)
{
	if (kind == API_SERVICE || kind == API_NODE)
		dataplane_changed(d, DATAPLANE_OBJECTS);
	else if (kind == API_ENDPOINTSLICE)
		dataplane_changed(d, DATAPLANE_ENDPOINTS);
}

/* ---- metrics and lifecycle ---- */

void dataplane_sync_metrics(struct dataplane *d)
{
	if (!d->o.opt->data_plane)
		return;
	for (enum table_id id = 0; id < TABLES; id++)
		reconciler_read(&d->features[id].table);
	metric_set(d->active, NULL,
		   d->features[VIPS].table.synced && !problem(d, VIPS) && !problem(d, BYPASS));
	metric_set(d->flow_forwarding_active, NULL, d->features[FLOWS].table.installed != NULL);
	metric_set(d->bypassed_ports, NULL, (double)d->bypass.n_bypassed);
}

static struct metric *gauge_new(const char *name, const char *help)
{
	return metric_new(METRIC_GAUGE, name, help, NULL, NULL, 0);
}

struct dataplane *dataplane_new(struct ev_loop *loop, const struct dataplane_options *options)
{
	struct dataplane *d = xcalloc(1, sizeof(*d));

	d->loop = loop;
	d->o = *options;
	if (!options->opt->data_plane) {
		d->unavailable = "spec.dataPlane.enabled of the MetalLB resource is not set";
		return d;
	}
	for (enum table_id id = 0; id < TABLES; id++)
		reconciler_init(&d->features[id].table, tables[id].spec, &d->netlink);
	d->active =
		gauge_new("metallb_data_plane_active", "1 while the data plane works on this node");
	d->flow_forwarding_active = gauge_new("metallb_data_plane_flow_forwarding_active",
					      "1 while this node has the flow forwarding rules");
	d->bypassed_ports = gauge_new("metallb_data_plane_bypass_ports",
				      "Service ports whose endpoints on dead nodes are bypassed");
	d->selftest = selftest_new(&d->netlink, options->opt->keep_connections, clock_now());
	d->sweep = sweep_new(loop, &d->netlink, &d->bypass.stale);
	member_publish_flows(options->plan,
			     nfnetlink_exists(&d->netlink, NFPROTO_IPV4, flows_table.name, NULL));
	ev_init(&d->timer, on_timer);
	d->timer.data = d;
	d->due = d->peers_deadline = USEC_NEVER;
	schedule(d, 0);
	return d;
}

static bool has_successor(const struct dataplane *d)
{
	const struct options *opt = d->o.opt;
	const struct api_object *set =
		cache_find(plan_cache(d->o.plan), API_DAEMONSET, opt->ns, opt->daemonset);

	return set && !set->meta.deleting &&
	       labels_get(&set->meta.annotations, ANNOTATION_DATA_PLANE) &&
	       !labels_get(&set->meta.annotations, ANNOTATION_WITHDRAW);
}

struct dataplane *dataplane_free(struct dataplane *d)
{
	if (!d)
		return NULL;
	ev_timer_stop(d->loop, &d->timer);
	for (enum table_id id = 0; d->o.opt->data_plane && id < TABLES; id++) {
		if (!has_successor(d))
			uninstall(d, id, clock_now());
		reconciler_fini(&d->features[id].table);
		free(d->features[id].error);
	}
	sweep_free(d->sweep);
	selftest_free(d->selftest);
	bypass_fini(&d->bypass);
	nfnetlink_close(&d->netlink);
	buf_fini(&d->reported);
	free(d);
	return NULL;
}
