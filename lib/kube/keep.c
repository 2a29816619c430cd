/*
 * The API writer's state machine: a work queue plus the state of each key's last request. No I/O.
 */
#include "metallb/keep.h"

#include <string.h>

#include "metallb/arena.h"
#include "metallb/kube_queue.h"
#include "metallb/table.h"
#include "metallb/xalloc.h"

/* Conflicts normally end when the cache catches up. This many in a row are logged as a failure. */
#define CONFLICTS_MAX 8u

/* The state of a key's in-flight or last request. */
struct item {
	char *from;        /* the resourceVersion that the write was based on, or NULL */
	usec_t seen_by;    /* deadline for the cache to move past `base_version`; 0 if none */
	usec_t not_before; /* Retry-After */
	char *told;        /* the last logged error, or NULL */
	const struct kube_resource *resource; /* of the last request */
	enum keep_verb verb;
};

struct keep {
	struct keep_spec spec;
	struct kube_queue *queue;
	struct table items;
	usec_t closed_until; /* when to poll may_write again */
	const struct kube_resource *unseen;
	bool flushing;
};

struct keep *keep_new(const struct keep_spec *spec, const struct random_source *random)
{
	struct keep *k = xcalloc(1, sizeof(*k));

	k->spec = *spec;
	if (k->spec.in_flight_max == 0)
		k->spec.in_flight_max = KEEP_IN_FLIGHT;
	k->queue = kube_queue_new(0, spec->retry_max, random);
	table_init(&k->items);
	return k;
}

static void item_free(struct item *item)
{
	if (!item)
		return;
	free(item->from);
	free(item->told);
	free(item);
}

struct keep *keep_free(struct keep *k)
{
	if (!k)
		return NULL;
	table_for_each (&k->items, e)
		item_free(e->value);
	table_fini(&k->items);
	kube_queue_free(k->queue);
	free(k);
	return NULL;
}

void keep_touch(struct keep *k, const char *key, usec_t now)
{
	if (k->spec.settle == 0 || k->flushing)
		kube_queue_add(k->queue, key);
	else
		kube_queue_add_after(k->queue, key, now + k->spec.settle);
}

/* ---- the next request ---- */

/* Reports whether the cache still has the version that the last write was based on. */
static bool is_unseen(const struct keep *k, const char *key, const struct item *item)
{
	const char *version = item->seen_by > 0 ? k->spec.version(k->spec.user, key) : NULL;

	return version && strcmp(version, item->from) == 0;
}

/* Returns the time until which the key is deferred, or 0 if it can be reconciled now. */
static usec_t held_until(struct keep *k, const char *key, const struct item *item, usec_t now)
{
	if (!item)
		return 0;
	if (now < item->not_before)
		return item->not_before;
	if (!is_unseen(k, key, item))
		return 0;
	if (now < item->seen_by)
		return item->seen_by;
	k->unseen = item->resource;
	return 0;
}

const struct kube_resource *keep_take_unseen(struct keep *k)
{
	const struct kube_resource *resource = k->unseen;

	k->unseen = NULL;
	return resource;
}

static void forget(struct keep *k, const char *key)
{
	item_free(table_del(&k->items, key));
	kube_queue_forget(k->queue, key);
}

static void note_start(struct keep *k, const char *key, const struct keep_step *step)
{
	const char *version = k->spec.version ? k->spec.version(k->spec.user, key) : NULL;
	struct item *item = table_find(&k->items, key);

	if (!item) {
		item = xcalloc(1, sizeof(*item));
		table_set(&k->items, key, item);
	}
	item->not_before = item->seen_by = 0;
	item->verb = step->verb;
	item->resource = step->ref.resource;
	free(item->from);
	item->from = version ? xstrdup(version) : NULL;
}

static bool is_open(struct keep *k, usec_t now)
{
	if (!k->spec.may_write || k->spec.may_write(k->spec.may_write_user))
		return true;
	k->closed_until = now + KEEP_GATE;
	k->flushing = false;
	return false;
}

void keep_step_fini(struct keep_step *step)
{
	if (step->body.data)
		explicit_bzero(step->body.data, step->body.len); /* may contain a Secret */
	buf_fini(&step->body);
	step->arena = arena_free(step->arena);
}

bool keep_next(struct keep *k, usec_t now, const char **key, struct keep_step *step)
{
	if (keep_deadline(k) > now || !is_open(k, now))
		return false;
	while (kube_queue_pop(k->queue, now, key)) {
		usec_t until = held_until(k, *key, table_find(&k->items, *key), now);

		*step = (struct keep_step){.again = until > 0 ? until : USEC_NEVER};
		if (until == 0) {
			step->arena = arena_new();
			k->spec.next(k->spec.user, *key, now, step);
		}
		if (step->again != USEC_NEVER)
			kube_queue_add_after(k->queue, *key, step->again);
		if (step->verb != KEEP_NOTHING) {
			if (kube_queue_failures(k->queue, *key) > 0)
				step->why = NULL; /* already logged */
			note_start(k, *key, step);
			return true;
		}
		keep_step_fini(step);
		if (until == 0)
			forget(k, *key);
		kube_queue_done(k->queue, *key);
	}
	return false;
}

/* ---- responses ---- */

static bool is_read(enum keep_verb verb)
{
	return verb == KEEP_GET || verb == KEEP_LIST;
}

static void on_success(struct keep *k, const char *key, struct item *item,
		       const struct kube_result *result, usec_t now)
{
	if (is_read(item->verb)) { /* A read must not reset the backoff of a failing write. */
		kube_queue_add(k->queue, key);
		return;
	}
	free(item->told);
	item->told = NULL;
	if (item->from && result->body &&
	    strcmp(kube_meta_str(result->body, "resourceVersion"), item->from) == 0) {
		/* The write was a no-op. Back off in case next() keeps requesting it. */
		kube_queue_retry(k->queue, key, now);
		return;
	}
	kube_queue_forget(k->queue, key);
	if (!item->from && k->flushing) {
		kube_queue_add(k->queue, key);
	} else if (!item->from) {
		kube_queue_add_after(k->queue, key, now + k->spec.settle);
	} else {
		/* A fallback in case the watch event is lost. */
		item->seen_by = now + KEEP_SEEN_MAX;
		kube_queue_add_after(k->queue, key, item->seen_by);
	}
}

/* Reports whether the object changed concurrently. A failed JSON patch `test` returns 422. */
static bool is_conflict(const struct item *item, int status)
{
	return status == 404 || status == 409 || (status == 422 && item->verb == KEEP_JSON_PATCH);
}

static bool on_failure(struct keep *k, const char *key, struct item *item,
		       const struct kube_result *result, usec_t now)
{
	usec_t wait = result->retry_after < KEEP_RETRY_AFTER_MAX ? result->retry_after
								 : KEEP_RETRY_AFTER_MAX;

	kube_queue_retry(k->queue, key, now);
	item->not_before = wait > 0 ? now + wait : 0;
	if (is_conflict(item, result->status) &&
	    kube_queue_failures(k->queue, key) < CONFLICTS_MAX) {
		if (item->from && !is_read(item->verb)) /* the cached version is stale */
			item->seen_by = now + KEEP_SEEN_MAX;
		if (k->flushing)
			kube_queue_add(k->queue, key);
		return false;
	}
	if (item->told && strcmp(item->told, result->message) == 0)
		return false;
	free(item->told);
	item->told = xstrdup(result->message);
	return true;
}

bool keep_done(struct keep *k, const char *key, const struct kube_result *result, usec_t now)
{
	struct item *item = table_find(&k->items, key);
	bool tell = false;

	if (k->spec.done)
		k->spec.done(k->spec.user, key, item->verb, result);
	if (result->ok)
		on_success(k, key, item, result, now);
	else
		tell = on_failure(k, key, item, result, now);
	kube_queue_done(k->queue, key);
	return tell;
}

usec_t keep_deadline(const struct keep *k)
{
	usec_t due = kube_queue_deadline(k->queue);

	if (due == USEC_NEVER || kube_queue_active(k->queue) >= k->spec.in_flight_max)
		return USEC_NEVER;
	return due > k->closed_until ? due : k->closed_until;
}

/* ---- flushing ---- */

void keep_flush(struct keep *k)
{
	k->flushing = true;
	kube_queue_hurry(k->queue);
}

bool keep_is_flushing(struct keep *k, usec_t now)
{
	if (kube_queue_active(k->queue) == 0 && kube_queue_deadline(k->queue) > now)
		k->flushing = false;
	return k->flushing;
}
