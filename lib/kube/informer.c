/*
 * Drives the list and watch state machine (watch.c) with HTTP requests, a timer and logging.
 *
 * While the API server is unreachable, a client's informers back off independently, for a total of
 * about one attempt per second. The first informer that reconnects wakes the others.
 */
#include "metallb/kube_informer.h"

#include <ev.h>
#include <string.h>

#include "lib/kube/client_impl.h"
#include "lib/kube/watch.h"
#include "metallb/http.h"
#include "metallb/log.h"
#include "metallb/loop.h"
#include "metallb/xalloc.h"

/* The maximum backoff scales by this amount per replica that shares the server. */
#define BACKOFF_EACH (100 * USEC_PER_MSEC)
#define BACKOFF_MOST (60 * USEC_PER_SEC)
/* After an outage, reconnects are spread over this interval per replica. */
#define RETURN_EACH (10 * USEC_PER_MSEC)
#define RETURN_MOST (5 * USEC_PER_SEC)

struct kube_informer {
	struct list in_client;
	struct kube_client *client;
	struct kube_watch *watch;
	const char *plural; /* of the first source, for the log */
	struct http_call *call;
	struct http_call *question; /* the in-flight probe for missed events */
	ev_timer timer;
};

static void flush(struct kube_informer *i);

static usec_t each(const struct kube_informer *i, usec_t share, usec_t most)
{
	size_t n = kube_client_crowd(i->client);

	return n < (size_t)(most / share) ? (usec_t)n * share : most;
}

static void timer_set(struct kube_informer *i)
{
	loop_timer_at(kube_client_loop(i->client), &i->timer, kube_watch_deadline(i->watch));
}

/* If this informer is the first to reconnect, shortens the backoff of the others. */
static void others_fetch(struct kube_informer *i)
{
	struct list *all = kube_client_informers(i->client), *pos;
	usec_t spread = each(i, RETURN_EACH, RETURN_MOST);
	usec_t due = clock_now() + random_below(&random_system, (uint32_t)spread);

	list_for_each (pos, all)
		if (kube_watch_is_reached(
			    container_of(pos, struct kube_informer, in_client)->watch))
			return;
	list_for_each (pos, all) {
		struct kube_informer *other = container_of(pos, struct kube_informer, in_client);

		kube_watch_hurry(other->watch, due);
		timer_set(other);
	}
}

static void on_head(void *user, const struct http_head *head)
{
	struct kube_informer *i = user;

	kube_client_count(i->client, "GET", head->status);
	if (head->status == 200)
		others_fetch(i);
	kube_watch_recv_head(i->watch, clock_now(), head->status, head->retry_after);
}

static bool on_data(void *user, const void *data, size_t len)
{
	struct kube_informer *i = user;

	return kube_watch_recv_body(i->watch, clock_now(), data, len);
}

static void on_done(void *user, const struct http_end *end)
{
	struct kube_informer *i = user;

	i->call = NULL;
	if (end->status == 0)
		kube_client_count(i->client, "GET", 0);
	kube_watch_recv_end(i->watch, clock_now(), end->error);
	flush(i);
}

static void on_answer(void *user, const struct http_end *end)
{
	struct kube_informer *i = user;
	struct kube_answer answer = {end->status, end->error, end->body, end->body_len};

	i->question = NULL;
	kube_client_count(i->client, "GET", end->error ? 0 : end->status);
	kube_watch_recv_asked(i->watch, clock_now(), &answer);
	flush(i);
}

static void ask(struct kube_informer *i, const char *path)
{
	_cleanup_free_ char *url = kube_client_url(i->client, path);

	http_cancel(i->question);
	i->question = http_start(kube_client_http(i->client),
				 &(struct http_request){
					 .method = "GET",
					 .url = url,
					 .accept = kube_watch_accept(i->watch),
					 .total_timeout = KUBE_ASK_MAX,
					 .on_done = on_answer,
					 .user = i,
				 });
}

static void start(struct kube_informer *i, const char *path)
{
	_cleanup_free_ char *url = kube_client_url(i->client, path);
	usec_t backoff = each(i, BACKOFF_EACH, BACKOFF_MOST);

	kube_watch_set_backoff_max(i->watch,
				   backoff > KUBE_BACKOFF_MAX ? backoff : KUBE_BACKOFF_MAX);
	i->call = http_start(kube_client_http(i->client),
			     &(struct http_request){
				     .method = "GET",
				     .url = url,
				     .accept = kube_watch_accept(i->watch),
				     .unhurried = kube_watch_state(i->watch) == KUBE_WATCH_STREAM,
				     .on_head = on_head,
				     .on_data = on_data,
				     .on_done = on_done,
				     .user = i,
			     });
}

/* Executes the state machine's pending actions and rearms the timer. */
static void flush(struct kube_informer *i)
{
	enum kube_watch_order order;
	const char *path;

	while ((order = kube_watch_output(i->watch, clock_now(), &path)) != KUBE_WATCH_NOTHING) {
		if (order == KUBE_WATCH_START)
			start(i, path);
		else if (order == KUBE_WATCH_ASK)
			ask(i, path);
		else
			i->call = http_abandon(i->call);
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

static void on_problem(void *user, enum kube_watch_level level, const char *key, const char *what)
{
	static const enum log_level levels[] = {
		[KUBE_WATCH_DEBUG] = LOG_DEBUG,
		[KUBE_WATCH_INFO] = LOG_INFO,
		[KUBE_WATCH_WARN] = LOG_WARN,
	};
	struct kube_informer *i = user;

	if (key[0])
		log_write(levels[level], __FILE__, __LINE__, "kube: ignoring invalid object",
			  "resource", i->plural, "object", key, "error", what, NULL);
	else
		log_write(levels[level], __FILE__, __LINE__, "kube: watch status", "resource",
			  i->plural, "state", what, NULL);
}

struct kube_informer *kube_informer_new(struct kube_client *c,
					const struct kube_informer_spec *spec)
{
	struct kube_informer *i = xcalloc(1, sizeof(*i));
	struct kube_watch_hooks hooks = {
		.random = &random_system, .on_problem = on_problem, .user = i};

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
	http_cancel(i->question);
	ev_timer_stop(kube_client_loop(i->client), &i->timer);
	kube_watch_free(i->watch);
	free(i);
	return NULL;
}

void kube_client_ask_watch(struct kube_client *c, const struct kube_resource *resource)
{
	const struct list *pos;

	list_for_each (pos, kube_client_informers(c)) {
		struct kube_informer *i = container_of(pos, struct kube_informer, in_client);

		if (strcmp(i->plural, resource->plural) != 0)
			continue;
		kube_watch_ask(i->watch, clock_now());
		flush(i);
	}
}

void kube_informer_restore(struct kube_informer *i, const char *key, void *value, const char *uid,
			   const char *resource_version)
{
	kube_watch_restore(i->watch, key, value, kube_store_version(uid, resource_version));
}

void kube_informer_prefer(struct kube_informer *i, size_t source)
{
	kube_watch_prefer(i->watch, source);
	timer_set(i);
}

void kube_informer_list_again(struct kube_informer *i)
{
	kube_watch_list_again(i->watch);
	timer_set(i);
}

void kube_informer_retry(struct kube_informer *i)
{
	kube_watch_hurry(i->watch, clock_now());
	timer_set(i);
}

void kube_informer_reconnect(struct kube_informer *i)
{
	kube_watch_reconnect(i->watch, clock_now());
	flush(i);
}

uint64_t kube_informer_position(const struct kube_informer *i)
{
	return kube_watch_position(i->watch);
}

bool kube_informer_is_reached(const struct kube_informer *i)
{
	return kube_watch_is_reached(i->watch);
}

const struct kube_store *kube_informer_store(const struct kube_informer *i)
{
	return kube_watch_store(i->watch);
}

bool kube_informer_is_synced(const struct kube_informer *i)
{
	return kube_watch_is_synced(i->watch);
}

const char *kube_informer_error(const struct kube_informer *i)
{
	return kube_watch_error(i->watch);
}

bool kube_informer_is_not_served(const struct kube_informer *i)
{
	return kube_watch_is_not_served(i->watch);
}
