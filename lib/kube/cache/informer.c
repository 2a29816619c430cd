/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Drives the list and watch state machine (watch.c) with HTTP requests, a timer and logging.
 *
 * While the API server is unreachable, a client's informers back off independently, for a total of
 * about one attempt per second. The first informer that reconnects wakes the others.
 */
#include "metallb/kube_informer.h"

#include <ev.h>
#include <string.h>
#include <sys/param.h>

#include "lib/kube/cache/watch.h"
#include "lib/kube/client/client_impl.h"
#include "metallb/http.h"
#include "metallb/log.h"
#include "metallb/loop.h"
#include "metallb/xalloc.h"

/* The maximum backoff scales by this amount per replica that shares the server. */
#define BACKOFF_PER_REPLICA (100 * USEC_PER_MSEC)
#define BACKOFF_LIMIT       (60 * USEC_PER_SEC)
/*
 * After an outage, reconnects are delayed randomly by up to this interval times the number of
 * replicas.
 */
#define JITTER_PER_REPLICA (10 * USEC_PER_MSEC)
#define JITTER_LIMIT       (5 * USEC_PER_SEC)

struct kube_informer {
	struct list in_client;
	struct kube_client *client;
	struct kube_watch *watch;
	const char *plural; /* resource name for logs, such as "services" */
	struct http_call *call;
	struct http_call *probe; /* the in-flight probe for missed events */
	ev_timer timer;
};

static void flush(struct kube_informer *i);

static usec_t scale_by_replicas(const struct kube_informer *i, usec_t per_replica, usec_t limit)
{
	size_t n = kube_client_replicas(i->client);

	return n < (size_t)(limit / per_replica) ? (usec_t)n * per_replica : limit;
}

static void timer_set(struct kube_informer *i)
{
	loop_timer_at(kube_client_loop(i->client), &i->timer, kube_watch_deadline(i->watch));
}

/* If this informer is the first to reconnect, shortens the backoff of the others. */
static void wake_other_informers(struct kube_informer *i)
{
	struct list *all = kube_client_informers(i->client), *pos;
	usec_t jitter_max = scale_by_replicas(i, JITTER_PER_REPLICA, JITTER_LIMIT);
	usec_t due = clock_now() + random_below(&random_system, (uint32_t)jitter_max);

	list_for_each (pos, all)
		if (kube_watch_is_connected(
			    container_of(pos, struct kube_informer, in_client)->watch))
			return;
	list_for_each (pos, all) {
		struct kube_informer *other = container_of(pos, struct kube_informer, in_client);

		kube_watch_expedite(other->watch, due);
		timer_set(other);
	}
}

static void on_head(void *user, const struct http_head *head)
{
	struct kube_informer *i = user;

	kube_client_count_request(i->client, "GET", head->status);
	if (head->status == 200)
		wake_other_informers(i);
	kube_watch_set_replicas(i->watch, kube_client_replicas(i->client));
	kube_watch_recv_head(i->watch, clock_now(), head->status, head->retry_after);
	timer_set(i);
}

static bool on_data(void *user, const void *data, size_t len)
{
	struct kube_informer *i = user;

	return kube_watch_recv_body(i->watch, clock_now(), data, len);
}

static void on_done(void *user, const struct http_result *end)
{
	struct kube_informer *i = user;

	i->call = NULL;
	if (end->status == 0)
		kube_client_count_request(i->client, "GET", 0);
	kube_watch_recv_end(i->watch, clock_now(), end->error);
	flush(i);
}

static void on_response(void *user, const struct http_result *end)
{
	struct kube_informer *i = user;
	struct kube_probe_response response = {end->status, end->error, end->body, end->body_len};

	i->probe = NULL;
	kube_client_count_request(i->client, "GET", end->error ? 0 : end->status);
	kube_watch_recv_probe(i->watch, clock_now(), &response);
	flush(i);
}

static void send_probe(struct kube_informer *i, const char *path)
{
	_cleanup_free_ char *url = kube_client_url(i->client, path);

	http_cancel(i->probe);
	i->probe = http_start(kube_client_http(i->client),
			      &(struct http_request){
				      .method = "GET",
				      .url = url,
				      .accept = kube_watch_accept(i->watch),
				      .total_timeout = KUBE_PROBE_TIMEOUT,
				      .on_done = on_response,
				      .user = i,
			      });
}

static void start(struct kube_informer *i, const char *path)
{
	_cleanup_free_ char *url = kube_client_url(i->client, path);
	usec_t backoff = scale_by_replicas(i, BACKOFF_PER_REPLICA, BACKOFF_LIMIT);

	kube_watch_set_backoff_max(i->watch, MAX(backoff, KUBE_BACKOFF_MAX));
	i->call = http_start(kube_client_http(i->client),
			     &(struct http_request){
				     .method = "GET",
				     .url = url,
				     .accept = kube_watch_accept(i->watch),
				     .batch_reads = kube_watch_state(i->watch) == KUBE_WATCH_STREAM,
				     .on_head = on_head,
				     .on_data = on_data,
				     .on_done = on_done,
				     .user = i,
			     });
}

/* Executes the state machine's pending actions and rearms the timer. */
static void flush(struct kube_informer *i)
{
	enum kube_watch_action action;
	const char *path;

	while ((action = kube_watch_output(i->watch, clock_now(), &path)) != KUBE_WATCH_NONE) {
		if (action == KUBE_WATCH_START)
			start(i, path);
		else if (action == KUBE_WATCH_PROBE)
			send_probe(i, path);
		else if (kube_watch_state(i->watch) == KUBE_WATCH_WAIT) /* The request hung. */
			i->call = http_abandon(i->call);
		else
			i->call = http_cancel(i->call);
	}
	timer_set(i);
}

static void on_timer(struct ev_loop *loop, ev_timer *t, int revents)
{
	struct kube_informer *i = t->data;

	(void)loop;
	(void)revents;
	kube_watch_tick(i->watch, clock_now());
	flush(i);
}

static void on_log(void *user, enum kube_watch_level level, const char *key, const char *message)
{
	static const enum log_level levels[] = {
		[KUBE_WATCH_DEBUG] = LOG_DEBUG,
		[KUBE_WATCH_INFO] = LOG_INFO,
		[KUBE_WATCH_WARN] = LOG_WARN,
	};
	struct kube_informer *i = user;

	if (key[0])
		log_write(levels[level], __FILE__, __LINE__, "kube: ignoring invalid object",
			  "resource", i->plural, "object", key, "error", message, NULL);
	else
		log_write(levels[level], __FILE__, __LINE__, "kube: watch status", "resource",
			  i->plural, "state", message, NULL);
}

struct kube_informer *kube_informer_new(struct kube_client *c,
					const struct kube_informer_spec *spec)
{
	struct kube_informer *i = xcalloc(1, sizeof(*i));
	struct kube_watch_hooks hooks = {.random = &random_system, .on_log = on_log, .user = i};

	i->client = c;
	i->plural = spec->sources[0].resource->plural;
	i->watch = kube_watch_new(spec, &hooks);
	list_add_tail(kube_client_informers(c), &i->in_client);
	ev_timer_init(&i->timer, on_timer, 0., 0.);
	i->timer.data = i;
	ev_timer_start(kube_client_loop(c), &i->timer);
	return i;
}

struct kube_informer *kube_informer_free(struct kube_informer *i)
{
	if (!i)
		return NULL;
	list_del(&i->in_client);
	http_cancel(i->call);
	http_cancel(i->probe);
	ev_timer_stop(kube_client_loop(i->client), &i->timer);
	kube_watch_free(i->watch);
	free(i);
	return NULL;
}

void kube_client_probe_watch(struct kube_client *c, const struct kube_resource *resource)
{
	const struct list *pos;

	list_for_each (pos, kube_client_informers(c)) {
		struct kube_informer *i = container_of(pos, struct kube_informer, in_client);

		if (strcmp(i->plural, resource->plural) != 0)
			continue;
		kube_watch_probe(i->watch, clock_now());
		flush(i);
	}
}

void kube_informer_prefer(struct kube_informer *i, size_t source)
{
	kube_watch_prefer(i->watch, source);
	timer_set(i);
}

void kube_informer_relist(struct kube_informer *i)
{
	kube_watch_relist(i->watch);
	timer_set(i);
}

void kube_informer_retry_soon(struct kube_informer *i)
{
	kube_watch_retry_soon(i->watch);
	timer_set(i);
}

usec_t kube_informer_watching_since(const struct kube_informer *i)
{
	return kube_watch_streaming_since(i->watch);
}

const struct kube_store *kube_informer_store(const struct kube_informer *i)
{
	return kube_watch_store(i->watch);
}

bool kube_informer_is_synced(const struct kube_informer *i)
{
	return kube_watch_is_synced(i->watch);
}

bool kube_informer_has_failed(const struct kube_informer *i)
{
	return kube_watch_has_failed(i->watch);
}

bool kube_informer_is_forbidden(const struct kube_informer *i)
{
	return kube_watch_is_forbidden(i->watch);
}

const char *kube_informer_error(const struct kube_informer *i)
{
	return kube_watch_error(i->watch);
}

bool kube_informer_cannot_sync(const struct kube_informer *i)
{
	return !kube_informer_is_synced(i) && kube_informer_error(i);
}

bool kube_informer_is_not_served(const struct kube_informer *i)
{
	return kube_watch_is_not_served(i->watch);
}
