/* SPDX-License-Identifier: Apache-2.0 */
#include "operator/ipam_controller.h"

#include <ev.h>

#include "metallb/cache_watch.h"
#include "metallb/xalloc.h"
#include "operator/metrics.h"
#include "operator/peers/peer_status.h"

#define WATCHED_KINDS_MAX (RECONCILE_KINDS_MAX + 2) /* plus BGPPeers and BGPSessions */
/*
 * Seconds to wait before listing the Nodes again, multiplied by the number of Nodes. This keeps the
 * API server load independent of the cluster size.
 */
#define RELIST_DELAY_PER_NODE 0.1

struct ipam_controller {
	struct ipam_controller_spec spec;
	struct reconcile *reconcile;
	struct cache *cache;
	struct cache_watch *watch;
	struct peer_status *peers;
	struct writer *peer_writer;
	/* Lists the Nodes again, because the table-format Node watch omits secondary IPs. */
	ev_timer relist_timer;
	struct writer *writers[RECONCILE_TARGET_COUNT];
	struct reconcile_metrics exported; /* the values last exported as metrics */
	ev_prepare flush_outbox;           /* emits Events and logs before the loop blocks */
};

static void on_flush_outbox(struct ev_loop *loop, ev_prepare *w, int revents)
{
	struct ipam_controller *a = w->data;
	struct outbox_sink sink = {a->cache, a->spec.recorder, a->spec.pod_name, NULL};
	struct outbox outbox = reconcile_take_outbox(a->reconcile);

	(void)loop;
	(void)revents;
	outbox_flush(&outbox, &sink);
}

/* ---- inputs ---- */

static void on_relist_timer(struct ev_loop *loop, ev_timer *w, int revents)
{
	const struct ipam_controller *a = w->data;

	(void)revents;
	ev_timer_stop(loop, w);
	cache_watch_set_table(a->watch, API_NODE, false);
	cache_watch_relist(a->watch, API_NODE);
}

static void schedule_node_relist(struct ipam_controller *a, double seconds)
{
	if (ev_is_active(&a->relist_timer))
		return;
	ev_timer_set(&a->relist_timer, seconds, 0.);
	ev_timer_start(kube_client_loop(a->spec.client), &a->relist_timer);
}

/* A Node that is new, or whose IPs a Table row replaced, may have IPs that the watch omits. */
static bool node_ips_may_be_incomplete(const struct node *before, const struct node *after)
{
	return after && (!before || (!*after->obj.meta.uid &&
				     !strs_equal(&before->addresses, &after->addresses)));
}

static void on_change(void *user, enum api_kind kind, const char *key, void *before, void *after)
{
	struct ipam_controller *a = user;

	if (kind == API_NODE && cache_is_synced(a->cache) &&
	    node_ips_may_be_incomplete(before, after))
		schedule_node_relist(
			a, RELIST_DELAY_PER_NODE *
				   (double)kube_store_count(cache_store(a->cache, API_NODE)));
	peer_status_changed(a->peers, kind, key, before, after);
	reconcile_changed(a->reconcile, kind, key, before, after, clock_now(), clock_wall());
}

static void on_synced(void *user)
{
	struct ipam_controller *a = user;

	reconcile_synced(a->reconcile, clock_now(), clock_wall());
	schedule_node_relist(a, 0.);
}

static void on_listed(void *user, enum api_kind kind)
{
	const struct ipam_controller *a = user;

	(void)kind;
	peer_status_listed(a->peers);
}

static void on_enqueue(void *user, enum reconcile_target target, const char *key)
{
	struct ipam_controller *a = user;

	writer_enqueue(a->writers[target], key);
}

void ipam_controller_set_settings_error(struct ipam_controller *a, const char *text)
{
	reconcile_set_settings_error(a->reconcile, text);
}

const char *ipam_controller_list_error(const struct ipam_controller *a)
{
	return cache_watch_list_error(a->watch);
}

/* ---- shutdown ---- */

void ipam_controller_drain(struct ipam_controller *a, void (*done)(void *user), void *user)
{
	reconcile_drain(a->reconcile);
	writer_flush(a->writers[RECONCILE_SERVICES], done, user);
}

/* ---- metrics ---- */

void ipam_controller_sync_metrics(struct ipam_controller *a)
{
	const struct allocator *allocator = reconcile_allocator(a->reconcile);
	struct reconcile_metrics f = reconcile_metrics(a->reconcile);
	const char *key;

	metric_add(operator_metrics.updates, NULL, (double)(f.updates - a->exported.updates));
	metric_add(operator_metrics.update_errors, NULL, (double)(f.errors - a->exported.errors));
	metric_set(operator_metrics.config_loaded, NULL, f.loaded);
	metric_set(operator_metrics.config_stale, NULL, f.loaded && f.has_errors);
	a->exported = f;
	metric_clear(operator_metrics.pending);
	for (size_t pos = 0; (key = reconcile_next_pending(a->reconcile, &pos));)
		metric_set(operator_metrics.pending, METRIC_VALUES(key), 1);
	operator_metrics_clear_pools();
	for (size_t i = 0; i < allocator_n_pools(allocator); i++) {
		struct alloc_counters c;

		allocator_counters(allocator, i, &c);
		operator_metrics_set_pool(&c);
	}
}

/* ---- lifecycle ---- */

/* Collects the kinds to cache and returns their number. */
static size_t collect_watched_kinds(const struct ipam_controller *a, struct cache_subscription *out)
{
	size_t n = 0;

	/*
	 * These kinds are optional for the cache sync, so that BGPPeer status does not delay IP
	 * allocation.
	 */
	out[n++] = (struct cache_subscription){API_BGPPEER, a->spec.ns, .optional = true};
	out[n++] = (struct cache_subscription){API_BGPSESSION, a->spec.ns, .optional = true};
	return n + reconcile_watched_kinds(a->reconcile, &out[n]);
}

static void start_cache(struct ipam_controller *a)
{
	struct cache_subscription wants[WATCHED_KINDS_MAX];
	struct cache_spec spec = {
		.subscriptions = wants,
		.n_subscriptions = collect_watched_kinds(a, wants),
		.on_change = on_change,
		.on_synced = on_synced,
		.user = a,
		.on_listed = on_listed,
	};

	a->cache = cache_new(&spec);
	reconcile_set_cache(a->reconcile, a->cache);
	peer_status_set_cache(a->peers, a->cache);
	a->watch = cache_watch_new(a->spec.client, a->cache);
}

static void enqueue_peer(void *user, const char *key)
{
	const struct ipam_controller *a = user;

	writer_enqueue(a->peer_writer, key);
}

static void start_peer_status(struct ipam_controller *a)
{
	a->peers = peer_status_new(
		&(struct peer_status_spec){a->spec.ns, clock_wall, enqueue_peer, a});
	struct writer_spec spec = peer_status_writer_spec(a->peers);

	spec.may_write = a->spec.may_write;
	spec.may_write_user = a->spec.user;
	a->peer_writer = writer_new(a->spec.client, &spec);
}

struct ipam_controller *ipam_controller_new(const struct ipam_controller_spec *spec)
{
	struct ipam_controller *a = xcalloc(1, sizeof(*a));
	struct reconcile_spec reconcile = {
		.ns = spec->ns,
		.backend = spec->backend,
		.pod_name = spec->pod_name,
		.lb_class = spec->lb_class,
		.enqueue = on_enqueue,
		.user = a,
	};

	a->spec = *spec;
	a->reconcile = reconcile_new(&reconcile);
	for (unsigned i = 0; i < RECONCILE_TARGET_COUNT; i++) {
		struct writer_spec writer_spec =
			reconcile_writer_spec(a->reconcile, (enum reconcile_target)i);

		writer_spec.may_write = spec->may_write;
		writer_spec.may_write_user = spec->user;
		a->writers[i] = writer_new(spec->client, &writer_spec);
	}
	start_peer_status(a);
	ev_timer_init(&a->relist_timer, on_relist_timer, 0., 0.);
	a->relist_timer.data = a;
	start_cache(a);
	ev_prepare_init(&a->flush_outbox, on_flush_outbox);
	a->flush_outbox.data = a;
	ev_prepare_start(kube_client_loop(spec->client), &a->flush_outbox);
	return a;
}

struct ipam_controller *ipam_controller_free(struct ipam_controller *a)
{
	struct ev_loop *loop;

	if (!a)
		return NULL;
	loop = kube_client_loop(a->spec.client);
	on_flush_outbox(loop, &a->flush_outbox, 0);
	ev_prepare_stop(loop, &a->flush_outbox);
	ev_timer_stop(loop, &a->relist_timer);
	ipam_controller_sync_metrics(a);
	operator_metrics_clear_pools();
	metric_clear(operator_metrics.config_loaded);
	metric_clear(operator_metrics.config_stale);
	cache_watch_free(a->watch);
	for (unsigned i = 0; i < RECONCILE_TARGET_COUNT; i++)
		writer_free(a->writers[i]);
	writer_free(a->peer_writer);
	peer_status_free(a->peers);
	reconcile_free(a->reconcile);
	cache_free(a->cache);
	free(a);
	return NULL;
}
