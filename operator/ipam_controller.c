/* SPDX-License-Identifier: Apache-2.0 */
#include "operator/ipam_controller.h"

#include <ev.h>

#include "metallb/cache_watch.h"
#include "metallb/config_errors.h"
#include "metallb/xalloc.h"
#include "operator/install/render.h"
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
	struct cache *speaker_cache; /* NULL until `peers` needs the speaker pods */
	struct cache_watch *speaker_watch;
	/* Lists the Nodes again, because the table-format Node watch omits secondary IPs. */
	ev_timer relist_timer;
	struct writer *writers[RECONCILE_TARGET_COUNT];
	struct reconcile_metrics exported; /* the values last exported as metrics */
	ev_prepare flush_outbox;           /* emits Events and logs before the loop blocks */
};

static void on_flush_outbox(struct ev_loop *loop, ev_prepare *w, int revents)
{
	struct ipam_controller *ctl = w->data;
	struct outbox_sink sink = {ctl->cache, ctl->spec.recorder, ctl->spec.pod_name, NULL};
	struct outbox outbox = reconcile_take_outbox(ctl->reconcile);

	(void)loop;
	(void)revents;
	outbox_flush(&outbox, &sink);
}

/* ---- inputs ---- */

static void on_relist_timer(struct ev_loop *loop, ev_timer *w, int revents)
{
	const struct ipam_controller *ctl = w->data;

	(void)revents;
	ev_timer_stop(loop, w);
	cache_watch_set_table(ctl->watch, API_NODE, false);
	cache_watch_relist(ctl->watch, API_NODE);
}

static void schedule_node_relist(struct ipam_controller *ctl, double seconds)
{
	if (ev_is_active(&ctl->relist_timer))
		return;
	ev_timer_set(&ctl->relist_timer, seconds, 0.);
	ev_timer_start(kube_client_loop(ctl->spec.client), &ctl->relist_timer);
}

/* A Node that is new, or whose IPs a Table row replaced, may have IPs that the watch omits. */
static bool node_ips_may_be_incomplete(const struct node *before, const struct node *after)
{
	return after && (!before || (!*after->obj.meta.uid &&
				     !strs_equal(&before->addresses, &after->addresses)));
}

static void on_change(void *user, enum api_kind kind, const char *key, void *before, void *after)
{
	struct ipam_controller *ctl = user;

	if (kind == API_NODE && cache_is_synced(ctl->cache) &&
	    node_ips_may_be_incomplete(before, after))
		schedule_node_relist(
			ctl, RELIST_DELAY_PER_NODE *
				     (double)kube_store_count(cache_store(ctl->cache, API_NODE)));
	peer_status_changed(ctl->peers, kind, key, before, after);
	reconcile_changed(ctl->reconcile, kind, key, before, after, clock_now(), clock_wall());
}

static void on_synced(void *user)
{
	struct ipam_controller *ctl = user;

	reconcile_synced(ctl->reconcile, clock_now(), clock_wall());
	schedule_node_relist(ctl, 0.);
}

static void on_listed(void *user, enum api_kind kind)
{
	const struct ipam_controller *ctl = user;

	peer_status_listed(ctl->peers);
	if (kind == API_CONFIGURATIONSTATE && cache_is_synced(ctl->cache))
		reconcile_synced(ctl->reconcile, clock_now(), clock_wall());
}

static void on_enqueue(void *user, enum reconcile_target target, const char *key)
{
	struct ipam_controller *ctl = user;

	writer_enqueue(ctl->writers[target], key);
}

void ipam_controller_set_extra_errors(struct ipam_controller *ctl, struct json_object *errors)
{
	reconcile_set_extra_errors(ctl->reconcile, errors);
}

const char *ipam_controller_list_error(const struct ipam_controller *ctl)
{
	return cache_watch_list_error(ctl->watch);
}

/* ---- shutdown ---- */

void ipam_controller_drain(struct ipam_controller *ctl, void (*done)(void *user), void *user)
{
	reconcile_drain(ctl->reconcile);
	writer_flush(ctl->writers[RECONCILE_SERVICES], done, user);
}

/* ---- metrics ---- */

void ipam_controller_sync_metrics(struct ipam_controller *ctl)
{
	const struct allocator *allocator = reconcile_allocator(ctl->reconcile);
	struct reconcile_metrics m = reconcile_metrics(ctl->reconcile);
	const char *key;

	metric_add(operator_metrics.updates, NULL, (double)(m.updates - ctl->exported.updates));
	metric_add(operator_metrics.update_errors, NULL, (double)(m.errors - ctl->exported.errors));
	metric_set(operator_metrics.config_loaded, NULL, m.loaded);
	metric_set(operator_metrics.config_stale, NULL, json_length(m.config_errors) > 0);
	config_errors_metric_set(operator_metrics.config_invalid, m.config_errors);
	ctl->exported = m;
	metric_clear(operator_metrics.pending);
	for (size_t pos = 0; (key = reconcile_next_pending(ctl->reconcile, &pos));)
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
static size_t collect_watched_kinds(const struct ipam_controller *ctl,
				    struct cache_subscription *out)
{
	size_t n = 0;

	/*
	 * These kinds are optional for the cache sync, so that BGPPeer status does not delay IP
	 * allocation.
	 */
	out[n++] = (struct cache_subscription){API_BGPPEER, ctl->spec.ns, .optional = true};
	out[n++] = (struct cache_subscription){API_BGPSESSION, ctl->spec.ns, .optional = true};
	return n + reconcile_watched_kinds(ctl->reconcile, &out[n]);
}

static void start_cache(struct ipam_controller *ctl)
{
	struct cache_subscription wants[WATCHED_KINDS_MAX];
	struct cache_spec spec = {
		.subscriptions = wants,
		.n_subscriptions = collect_watched_kinds(ctl, wants),
		.on_change = on_change,
		.on_synced = on_synced,
		.user = ctl,
		.on_listed = on_listed,
	};

	ctl->cache = cache_new(&spec);
	reconcile_set_cache(ctl->reconcile, ctl->cache);
	peer_status_set_cache(ctl->peers, ctl->cache);
	ctl->watch = cache_watch_new(ctl->spec.client, ctl->cache);
}

static void enqueue_peer(void *user, const char *key)
{
	const struct ipam_controller *ctl = user;

	writer_enqueue(ctl->peer_writer, key);
}

static void on_speaker(void *user, enum api_kind kind, const char *key, void *before, void *after)
{
	const struct ipam_controller *ctl = user;

	(void)kind;
	(void)key;
	peer_status_speaker_changed(ctl->peers, after ? after : before);
}

static const struct cache *speakers_get(void *user)
{
	struct ipam_controller *ctl = user;
	const struct cache_subscription pods = {API_POD, ctl->spec.ns, RENDER_SELECTOR};
	struct cache_spec spec = {.subscriptions = &pods,
				  .n_subscriptions = 1,
				  .on_change = on_speaker,
				  .user = ctl,
				  .on_listed = on_listed};

	if (!ctl->speaker_cache) {
		ctl->speaker_cache = cache_new(&spec);
		ctl->speaker_watch = cache_watch_new(ctl->spec.client, ctl->speaker_cache);
	}
	return ctl->speaker_cache;
}

static void start_peer_status(struct ipam_controller *ctl)
{
	ctl->peers = peer_status_new(&(struct peer_status_spec){ctl->spec.ns, clock_wall,
								enqueue_peer, ctl, speakers_get});
	struct writer_spec spec = peer_status_writer_spec(ctl->peers);

	spec.may_write = ctl->spec.may_write;
	spec.may_write_user = ctl->spec.user;
	ctl->peer_writer = writer_new(ctl->spec.client, &spec);
}

struct ipam_controller *ipam_controller_new(const struct ipam_controller_spec *spec)
{
	struct ipam_controller *ctl = xcalloc(1, sizeof(*ctl));
	struct reconcile_spec reconcile = {
		.ns = spec->ns,
		.backend = spec->backend,
		.pod_name = spec->pod_name,
		.lb_class = spec->lb_class,
		.enqueue = on_enqueue,
		.user = ctl,
	};

	ctl->spec = *spec;
	ctl->reconcile = reconcile_new(&reconcile);
	for (unsigned i = 0; i < RECONCILE_TARGET_COUNT; i++) {
		struct writer_spec writer_spec =
			reconcile_writer_spec(ctl->reconcile, (enum reconcile_target)i);

		writer_spec.may_write = spec->may_write;
		writer_spec.may_write_user = spec->user;
		ctl->writers[i] = writer_new(spec->client, &writer_spec);
	}
	start_peer_status(ctl);
	ev_timer_init(&ctl->relist_timer, on_relist_timer, 0., 0.);
	ctl->relist_timer.data = ctl;
	start_cache(ctl);
	ev_prepare_init(&ctl->flush_outbox, on_flush_outbox);
	ctl->flush_outbox.data = ctl;
	ev_prepare_start(kube_client_loop(spec->client), &ctl->flush_outbox);
	return ctl;
}

struct ipam_controller *ipam_controller_free(struct ipam_controller *ctl)
{
	struct ev_loop *loop;

	if (!ctl)
		return NULL;
	loop = kube_client_loop(ctl->spec.client);
	on_flush_outbox(loop, &ctl->flush_outbox, 0);
	ev_prepare_stop(loop, &ctl->flush_outbox);
	ev_timer_stop(loop, &ctl->relist_timer);
	ipam_controller_sync_metrics(ctl);
	operator_metrics_clear_pools();
	metric_clear(operator_metrics.pending);
	metric_clear(operator_metrics.config_loaded);
	metric_clear(operator_metrics.config_stale);
	metric_clear(operator_metrics.config_invalid);
	cache_watch_free(ctl->watch);
	cache_watch_free(ctl->speaker_watch);
	for (unsigned i = 0; i < RECONCILE_TARGET_COUNT; i++)
		writer_free(ctl->writers[i]);
	writer_free(ctl->peer_writer);
	peer_status_free(ctl->peers);
	reconcile_free(ctl->reconcile);
	cache_free(ctl->cache);
	cache_free(ctl->speaker_cache);
	free(ctl);
	return NULL;
}
