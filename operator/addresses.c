#include "operator/addresses.h"

#include <ev.h>
#include <string.h>

#include "metallb/kube_event.h"
#include "metallb/world_watch.h"
#include "metallb/xalloc.h"
#include "operator/metrics.h"
#include "operator/peers/peer_status.h"

#define WANTS_MAX (RECONCILE_WANTS_MAX + 3) /* plus BGPPeers, BGPSessions and Nodes */
/* Relist delay in seconds per Node, so that API server load does not grow with cluster size. */
#define NODE_LIST_EACH 0.1

struct addresses {
	struct addresses_spec spec;
	struct reconcile *reconcile;
	struct world *world;
	struct world_watch *watch;
	struct peer_status *peers;
	struct keeper *peer_writer;
	ev_timer nodes; /* relists Nodes, because the table-format watch omits secondary IPs */
	struct keeper *keepers[RECONCILE_KEPT_COUNT];
	struct kube_call *memory;        /* in-flight GET of RECONCILE_MEMORY_NAME */
	struct reconcile_figures shown;  /* the values last exported as metrics */
	ev_prepare tell;                 /* emits Events and logs before the loop blocks */
	bool services_left, memory_left; /* The respective writer has been flushed. */
	void (*left)(void *user);
	void *user;
};

static void on_tell(struct ev_loop *loop, ev_prepare *w, int revents)
{
	struct addresses *a = w->data;
	struct news_teller teller = {a->world, a->spec.recorder, a->spec.pod_name, NULL};
	struct news news = reconcile_take_news(a->reconcile);

	(void)loop;
	(void)revents;
	news_tell(&news, &teller);
}

/* ---- inputs ---- */

static void on_nodes(struct ev_loop *loop, ev_timer *w, int revents)
{
	const struct addresses *a = w->data;

	(void)revents;
	ev_timer_stop(loop, w);
	world_watch_set_brief(a->watch, API_NODE, false);
	world_watch_list_again(a->watch, API_NODE);
}

static void nodes_list_in(struct addresses *a, double seconds)
{
	if (!a->spec.services.alloc.avoid_nodes || ev_is_active(&a->nodes))
		return;
	ev_timer_set(&a->nodes, seconds, 0.);
	ev_timer_start(kube_client_loop(a->spec.client), &a->nodes);
}

/* A Node that is new or whose first IP changed may have further IPs that the watch omits. */
static bool addresses_are_partial(const struct node *before, const struct node *after)
{
	return after &&
	       (!before || (after->addresses.n > 0 && before->addresses.n > 0 &&
			    strcmp(after->addresses.items[0], before->addresses.items[0]) != 0));
}

static void on_change(void *user, enum api_kind kind, const char *key, void *before, void *after)
{
	struct addresses *a = user;

	if (kind == API_NODE && world_is_synced(a->world) && addresses_are_partial(before, after))
		nodes_list_in(a, NODE_LIST_EACH *
					 (double)kube_store_count(world_store(a->world, API_NODE)));
	peer_status_changed(a->peers, kind, key, before, after);
	reconcile_changed(a->reconcile, kind, key, before, after, clock_now(), clock_wall());
}

static void on_synced(void *user)
{
	struct addresses *a = user;

	reconcile_synced(a->reconcile, clock_now(), clock_wall());
	nodes_list_in(a, 0.);
}

static void on_listed(void *user, enum api_kind kind)
{
	const struct addresses *a = user;

	(void)kind;
	peer_status_listed(a->peers);
}

static void on_memory(void *user, const struct kube_result *answer)
{
	struct addresses *a = user;

	a->memory = NULL;
	reconcile_remembered(a->reconcile, answer, clock_now(), clock_wall());
}

static void on_touch(void *user, enum reconcile_kept what, const char *key)
{
	struct addresses *a = user;

	keeper_touch(a->keepers[what], key);
}

/* ---- shutdown ---- */

static void left_tell(struct addresses *a)
{
	if (a->services_left && a->memory_left)
		a->left(a->user);
}

static void on_services_left(void *user)
{
	struct addresses *a = user;

	a->services_left = true;
	left_tell(a);
}

static void on_memory_left(void *user)
{
	struct addresses *a = user;

	a->memory_left = true;
	left_tell(a);
}

void addresses_leave(struct addresses *a, void (*done)(void *user), void *user)
{
	a->left = done;
	a->user = user;
	a->services_left = a->memory_left = false;
	reconcile_leave(a->reconcile);
	keeper_flush(a->keepers[RECONCILE_SERVICES], on_services_left, a);
	keeper_flush(a->keepers[RECONCILE_MEMORY], on_memory_left, a);
}

bool addresses_have_left(const struct addresses *a)
{
	return a->services_left;
}

/* ---- metrics ---- */

void addresses_sync_metrics(struct addresses *a)
{
	const struct allocator *allocator = reconcile_allocator(a->reconcile);
	struct reconcile_figures f = reconcile_figures(a->reconcile);

	metric_add(operator_metrics.updates, NULL, (double)(f.updates - a->shown.updates));
	metric_add(operator_metrics.update_errors, NULL, (double)(f.errors - a->shown.errors));
	metric_set(operator_metrics.config_loaded, NULL, f.loaded);
	metric_set(operator_metrics.config_stale, NULL, f.loaded && f.faulty);
	a->shown = f;
	operator_metrics_clear_pools();
	for (size_t i = 0; i < allocator_n_pools(allocator); i++) {
		struct alloc_counters c;

		allocator_counters(allocator, i, &c);
		operator_metrics_set_pool(&c);
	}
}

/* ---- lifecycle ---- */

/* Collects the kinds to cache, without duplicates, and returns their number. */
static size_t wants_gather(const struct addresses *a, struct world_want *out)
{
	size_t n = 0;

	/* BGPPeer status must not delay IP allocation. */
	out[n++] = (struct world_want){API_BGPPEER, a->spec.ns, .optional = true};
	out[n++] =
		(struct world_want){API_BGPSESSION, a->spec.ns, .optional = true, .may_lack = true};
	if (!a->spec.services.alloc.avoid_nodes)
		out[n++] = (struct world_want){API_NODE, .bare = true, .optional = true};
	return n + reconcile_wants(a->reconcile, &out[n]);
}

static void world_begin(struct addresses *a)
{
	struct world_want wants[WANTS_MAX];
	struct world_spec spec = {
		.wants = wants,
		.n_wants = wants_gather(a, wants),
		.on_change = on_change,
		.on_synced = on_synced,
		.user = a,
		.on_listed = on_listed,
	};

	a->world = world_new(&spec);
	reconcile_set_world(a->reconcile, a->world);
	peer_status_set_world(a->peers, a->world);
	a->watch = world_watch_new(a->spec.client, a->world);
}

static void memory_read(struct addresses *a)
{
	struct kube_ref ref = {&kube_configmaps, a->spec.ns, RECONCILE_MEMORY_NAME, NULL};

	if (a->spec.services.remember)
		a->memory = kube_client_get(a->spec.client, &ref, on_memory, a);
}

static void enqueue_peer(void *user, const char *key)
{
	const struct addresses *a = user;

	keeper_touch(a->peer_writer, key);
}

static void start_peer_status(struct addresses *a)
{
	a->peers = peer_status_new(
		&(struct peer_status_spec){a->spec.ns, clock_wall, enqueue_peer, a});
	struct keep_spec spec = peer_status_keep_spec(a->peers);

	spec.may_write = a->spec.may_write;
	spec.may_write_user = a->spec.user;
	a->peer_writer = keeper_new(a->spec.client, &spec);
}

struct addresses *addresses_new(const struct addresses_spec *spec)
{
	struct addresses *a = xcalloc(1, sizeof(*a));
	struct reconcile_spec reconcile = {
		.ns = spec->ns,
		.backend = spec->backend,
		.pod_name = spec->pod_name,
		.services = spec->services,
		.touch = on_touch,
		.user = a,
	};

	a->spec = *spec;
	a->reconcile = reconcile_new(&reconcile);
	for (unsigned i = 0; i < RECONCILE_KEPT_COUNT; i++) {
		struct keep_spec keep = reconcile_keep_spec(a->reconcile, (enum reconcile_kept)i);

		keep.may_write = spec->may_write;
		keep.may_write_user = spec->user;
		a->keepers[i] = keeper_new(spec->client, &keep);
	}
	start_peer_status(a);
	ev_timer_init(&a->nodes, on_nodes, 0., 0.);
	a->nodes.data = a;
	world_begin(a);
	memory_read(a);
	ev_prepare_init(&a->tell, on_tell);
	a->tell.data = a;
	ev_prepare_start(kube_client_loop(spec->client), &a->tell);
	return a;
}

struct addresses *addresses_free(struct addresses *a)
{
	struct ev_loop *loop;

	if (!a)
		return NULL;
	loop = kube_client_loop(a->spec.client);
	on_tell(loop, &a->tell, 0);
	ev_prepare_stop(loop, &a->tell);
	ev_timer_stop(loop, &a->nodes);
	addresses_sync_metrics(a);
	operator_metrics_clear_pools();
	metric_clear(operator_metrics.config_loaded);
	metric_clear(operator_metrics.config_stale);
	kube_client_cancel(a->memory);
	world_watch_free(a->watch);
	for (unsigned i = 0; i < RECONCILE_KEPT_COUNT; i++)
		keeper_free(a->keepers[i]);
	keeper_free(a->peer_writer);
	peer_status_free(a->peers);
	reconcile_free(a->reconcile);
	world_free(a->world);
	free(a);
	return NULL;
}
