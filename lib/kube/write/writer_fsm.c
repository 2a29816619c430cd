/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The API writer's state machine: a work queue plus the state of each key's last request. No I/O.
 */
#include "metallb/writer.h"

#include <string.h>
#include <sys/param.h>

#include "lib/kube/write/reverts.h"
#include "metallb/arena.h"
#include "metallb/kube_queue.h"
#include "metallb/table.h"
#include "metallb/xalloc.h"

/*
 * Conflicts normally end when the cache catches up. CONFLICTS_MAX consecutive conflicts are logged
 * as a failure.
 */
#define CONFLICTS_MAX 8u
/* An outage fails the writes of all keys at once, so only a few failures per period are logged. */
#define LOGGED_FAILURES_MAX 5u
#define LOG_PERIOD          (10 * USEC_PER_SEC)

/* The state of a key's in-flight or last request. */
struct item {
	char *base_version; /* the resourceVersion that the write was based on, or NULL */
	/*
	 * When to stop waiting for the cache to show a version newer than `base_version`; 0 if not
	 * waiting.
	 */
	usec_t observe_deadline;
	usec_t not_before;                    /* from Retry-After */
	char *logged_error;                   /* the last logged error, or NULL */
	const struct kube_resource *resource; /* the resource of the last request */
	struct write_id id;
	bool cache_was_stale; /* see struct write_outcome */
};

struct writer_fsm {
	struct writer_spec spec;
	struct kube_queue *queue;
	struct table items;
	struct reverts reverts;
	usec_t backoff;     /* see writer_fsm_take_backoff() */
	usec_t gated_until; /* when to poll may_write again */
	usec_t log_period_end;
	unsigned n_logged; /* failures in that period */
	const struct kube_resource *unobserved;
	bool flushing;
};

struct writer_fsm *writer_fsm_new(const struct writer_spec *spec,
				  const struct random_source *random)
{
	struct writer_fsm *w = xcalloc(1, sizeof(*w));

	w->spec = *spec;
	if (w->spec.in_flight_max == 0)
		w->spec.in_flight_max = WRITER_IN_FLIGHT_MAX;
	w->queue = kube_queue_new(0, spec->retry_max, random);
	return w;
}

static void item_free(struct item *item)
{
	if (!item)
		return;
	free(item->base_version);
	free(item->logged_error);
	free(item);
}

struct writer_fsm *writer_fsm_free(struct writer_fsm *w)
{
	if (!w)
		return NULL;
	table_for_each (&w->items, e)
		item_free(e->value);
	table_fini(&w->items);
	reverts_fini(&w->reverts);
	kube_queue_free(w->queue);
	free(w);
	return NULL;
}

void writer_fsm_enqueue(struct writer_fsm *w, const char *key, usec_t now)
{
	if (w->spec.debounce == 0 || w->flushing)
		kube_queue_add(w->queue, key);
	else
		kube_queue_add_after(w->queue, key, now + w->spec.debounce);
}

/* ---- the next request ---- */

static bool is_read(enum write_verb verb)
{
	return verb == WRITER_GET || verb == WRITER_LIST;
}

/* Reports whether the cache still has the version that the last write was based on. */
static bool is_unobserved(const struct writer_fsm *w, const char *key, const struct item *item)
{
	const char *version =
		item && item->observe_deadline > 0 ? w->spec.version(w->spec.user, key) : NULL;

	return version && strcmp(version, item->base_version) == 0;
}

/* Returns the time until which the key is deferred, or 0 if it can be reconciled now. */
static usec_t deferred_until(struct writer_fsm *w, const char *key, const struct item *item,
			     usec_t now)
{
	usec_t backoff_end = w->spec.may_discard ? 0 : reverts_defer(&w->reverts, key, now);

	if (backoff_end > 0)
		return backoff_end;
	if (!item)
		return 0;
	if (now < item->not_before)
		return item->not_before;
	if (!is_unobserved(w, key, item))
		return 0;
	if (now < item->observe_deadline)
		return item->observe_deadline;
	w->unobserved = item->resource;
	return 0;
}

const struct kube_resource *writer_fsm_take_unobserved(struct writer_fsm *w)
{
	const struct kube_resource *resource = w->unobserved;

	w->unobserved = NULL;
	return resource;
}

usec_t writer_fsm_take_backoff(struct writer_fsm *w)
{
	usec_t backoff = w->backoff;

	w->backoff = 0;
	return backoff;
}

static void forget(struct writer_fsm *w, const char *key)
{
	item_free(table_del(&w->items, key));
	kube_queue_forget(w->queue, key);
}

static void store_request(struct writer_fsm *w, const char *key,
			  const struct write_request *request, const struct write_id *id,
			  bool cache_is_stale)
{
	const char *version = w->spec.version ? w->spec.version(w->spec.user, key) : NULL;
	struct item *item = table_find(&w->items, key);

	if (!item) {
		item = xcalloc(1, sizeof(*item));
		table_set(&w->items, key, item);
	}
	item->not_before = item->observe_deadline = 0;
	item->id = *id;
	item->cache_was_stale = cache_is_stale;
	item->resource = request->ref.resource;
	free(item->base_version);
	item->base_version = version ? xstrdup(version) : NULL;
}

static bool may_write_now(struct writer_fsm *w, usec_t now)
{
	if (!w->spec.may_write || w->spec.may_write(w->spec.may_write_user))
		return true;
	w->gated_until = now + WRITER_GATE_INTERVAL;
	w->flushing = false;
	return false;
}

void write_request_fini(struct write_request *request)
{
	buf_fini_secret(&request->body); /* may contain a Secret */
	request->arena = arena_free(request->arena);
}

/* Asks the caller for the key's next request. Returns true if there is one to send now. */
static bool reconcile_key(struct writer_fsm *w, const char *key, usec_t now,
			  struct write_request *request)
{
	const struct item *item = table_find(&w->items, key);
	usec_t until = deferred_until(w, key, item, now);

	*request = (struct write_request){.requeue_at = USEC_NEVER};
	if (until > 0) {
		kube_queue_add_after(w->queue, key, until);
		return false;
	}
	bool cache_is_stale = is_unobserved(w, key, item);

	request->arena = arena_new();
	w->spec.next(w->spec.user, key, now, request);
	if (request->requeue_at != USEC_NEVER)
		kube_queue_add_after(w->queue, key, request->requeue_at);
	if (request->verb == WRITER_NONE) {
		forget(w, key);
		return false;
	}
	struct write_id id = write_id_of(request);

	if (!is_read(id.verb))
		reverts_set_desired(&w->reverts, key, &id);
	until = reverts_defer(&w->reverts, key, now);
	if (until > 0) { /* only with spec.may_discard */
		kube_queue_add_after(w->queue, key, until);
		return false;
	}
	if (kube_queue_failures(w->queue, key) > 0)
		request->log_message = NULL; /* already logged */
	store_request(w, key, request, &id, cache_is_stale);
	return true;
}

bool writer_fsm_next(struct writer_fsm *w, usec_t now, const char **key,
		     struct write_request *request)
{
	if (writer_fsm_deadline(w) > now || !may_write_now(w, now))
		return false;
	while (kube_queue_pop(w->queue, now, key)) {
		if (reconcile_key(w, *key, now, request))
			return true;
		write_request_fini(request);
		kube_queue_done(w->queue, *key);
	}
	return false;
}

/* ---- responses ---- */

static void on_success(struct writer_fsm *w, const char *key, struct item *item,
		       const struct kube_result *result, usec_t now)
{
	if (is_read(item->id.verb)) { /* A read must not reset the backoff of a failing write. */
		kube_queue_add(w->queue, key);
		return;
	}
	free(item->logged_error);
	item->logged_error = NULL;
	if (item->base_version && result->body &&
	    strcmp(kube_meta_str(result->body, "resourceVersion"), item->base_version) == 0) {
		/*
		 * The write was a no-op. Back off in case next() keeps requesting the same write.
		 */
		kube_queue_retry(w->queue, key, now);
		return;
	}
	kube_queue_forget(w->queue, key);
	struct write_outcome write = {
		.id = item->id,
		.cached_version = item->base_version,
		.cache_was_stale = item->cache_was_stale,
		.object = result->body,
	};

	w->backoff = reverts_add(&w->reverts, key, &write, now);
	if (!item->base_version && w->flushing) {
		kube_queue_add(w->queue, key);
	} else if (!item->base_version) {
		kube_queue_add_after(w->queue, key, now + w->spec.debounce);
	} else {
		/*
		 * Requeue the key after a timeout, in case the watch event for this write never
		 * arrives.
		 */
		item->observe_deadline = now + WRITER_OBSERVE_TIMEOUT;
		kube_queue_add_after(w->queue, key, item->observe_deadline);
	}
}

/* Reports whether the object changed concurrently. A failed JSON patch `test` returns 422. */
static bool is_conflict(const struct item *item, int status)
{
	return status == 404 || status == 409 ||
	       (status == 422 && item->id.verb == WRITER_JSON_PATCH);
}

static bool may_log(struct writer_fsm *w, usec_t now)
{
	if (now >= w->log_period_end) {
		w->log_period_end = now + LOG_PERIOD;
		w->n_logged = 0;
	}
	if (w->n_logged == LOGGED_FAILURES_MAX)
		return false;
	w->n_logged++;
	return true;
}

static bool on_failure(struct writer_fsm *w, const char *key, struct item *item,
		       const struct kube_result *result, usec_t now)
{
	usec_t wait = MIN(result->retry_after, WRITER_RETRY_AFTER_MAX);

	kube_queue_retry(w->queue, key, now);
	item->not_before = wait > 0 ? now + wait : 0;
	if (is_conflict(item, result->status) &&
	    kube_queue_failures(w->queue, key) < CONFLICTS_MAX) {
		if (item->base_version && !is_read(item->id.verb)) /* the cached version is stale */
			item->observe_deadline = now + WRITER_OBSERVE_TIMEOUT;
		if (w->flushing)
			kube_queue_add(w->queue, key);
		return false;
	}
	if (item->logged_error && strcmp(item->logged_error, result->message) == 0)
		return false;
	if (!may_log(w, now))
		return false;
	free(item->logged_error);
	item->logged_error = xstrdup(result->message);
	return true;
}

bool writer_fsm_done(struct writer_fsm *w, const char *key, const struct kube_result *result,
		     usec_t now)
{
	struct item *item = table_find(&w->items, key);
	bool should_log = false;

	if (w->spec.done)
		w->spec.done(w->spec.user, key, item->id.verb, result);
	if (result->ok)
		on_success(w, key, item, result, now);
	else
		should_log = on_failure(w, key, item, result, now);
	kube_queue_done(w->queue, key);
	return should_log;
}

usec_t writer_fsm_deadline(const struct writer_fsm *w)
{
	usec_t due = kube_queue_deadline(w->queue);

	if (due == USEC_NEVER || kube_queue_active(w->queue) >= w->spec.in_flight_max)
		return USEC_NEVER;
	return MAX(due, w->gated_until);
}

/* ---- flushing ---- */

void writer_fsm_flush(struct writer_fsm *w)
{
	w->flushing = true;
	kube_queue_expedite(w->queue);
}

bool writer_fsm_is_flushing(struct writer_fsm *w, usec_t now)
{
	if (kube_queue_active(w->queue) == 0 && kube_queue_deadline(w->queue) > now)
		w->flushing = false;
	return w->flushing;
}
