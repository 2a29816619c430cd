/*
 * The API writer: reconciles objects toward their desired state. The caller identifies each object
 * by a key, and next() provides the next request based on the cached state. The writer sends the
 * request and calls next() again until nothing is left to do. Each key has at most one request in
 * flight. Failures are retried with exponential backoff and honor Retry-After. 404, 409, and 422
 * for a JSON patch count as conflicts, which are logged only if they persist.
 *
 *	static void next(void *user, const char *key, usec_t now, struct keep_step *request)
 *	{
 *		if (...the ConfigMap is up to date...)
 *			return;
 *		request->verb = KEEP_MERGE;
 *		request->ref = (struct kube_ref){&kube_configmaps, ns, name, NULL};
 *		buf_json(&request->body, "{'data':{'addresses':%s}}", text);
 *	}
 *
 *	keeper_touch(w, "addresses"); // the actual or desired state changed
 */
#ifndef METALLB_KEEP_H
#define METALLB_KEEP_H

#include <stdbool.h>

#include "metallb/buf.h"
#include "metallb/clock.h"
#include "metallb/kube_client.h"

struct arena;

enum keep_verb {
	KEEP_NOTHING, /* The object is up to date or must not be written now. */
	KEEP_GET,
	KEEP_LIST,
	KEEP_CREATE,
	KEEP_CREATE_NAMED, /* kube_client_create_named() */
	KEEP_UPDATE,
	KEEP_MERGE,
	KEEP_JSON_PATCH,
	KEEP_APPLY,
	KEEP_DELETE,
};

/* The request that next() fills in. Initially zero, except for `arena` and `requeue_at`. */
struct keep_step {
	enum keep_verb verb;
	struct kube_ref ref; /* LIST: a name selects only that object */
	struct buf body;     /* JSON; wiped and freed by the writer */
	const char *why;     /* logged before the first attempt; may be NULL */
	const char *manager; /* APPLY, MERGE, JSON_PATCH: the field manager */
	bool force;          /* APPLY: take fields from other managers */
	const char *uid;     /* DELETE: UID precondition, or NULL */
	unsigned limit;      /* LIST: maximum number of items; 0 for all */
	usec_t again;        /* when to requeue unconditionally, or USEC_NEVER */
	struct arena *arena; /* for the strings in `ref`; freed after sending */
};

struct keep_spec {
	/* The log message for failures, deduplicated per key. NULL if done() reports failures. */
	const char *problem;
	void (*next)(void *user, const char *key, usec_t now, struct keep_step *step);
	/*
	 * Receives each result before the key is requeued. Must not free the writer. May be NULL.
	 */
	void (*done)(void *user, const char *key, enum keep_verb verb,
		     const struct kube_result *result);
	/*
	 * Returns the cached object's resourceVersion, or "" if the object is absent. After a
	 * write, next() is deferred until this version changes, for at most KEEP_SEEN_MAX, so that
	 * it does not act on stale data. Enqueue the key when the version changes. If the callback
	 * or its result is NULL, a write simply requeues the key.
	 */
	const char *(*version)(void *user, const char *key);
	void *user;
	bool (*may_write)(void *may_write_user); /* gates each request; may be NULL */
	void *may_write_user;
	usec_t settle;        /* debounce delay between enqueue and reconcile */
	usec_t retry_max;     /* maximum backoff; 0: KUBE_QUEUE_MAX */
	size_t in_flight_max; /* 0: KEEP_IN_FLIGHT */
};

#define KEEP_IN_FLIGHT       8
#define KEEP_SEEN_MAX        (5 * USEC_PER_SEC)   /* wait for a write to reach the cache */
#define KEEP_GATE            (1 * USEC_PER_SEC)   /* poll interval while may_write is false */
#define KEEP_RETRY_AFTER_MAX (300 * USEC_PER_SEC) /* cap on Retry-After */

/* ---- event loop driver ---- */

struct keeper;

/* Creates a writer. The client and the data that spec points to must outlive it. */
struct keeper *keeper_new(struct kube_client *client, const struct keep_spec *spec);
/* Cancels in-flight requests, which the server may still execute. Returns NULL. */
struct keeper *keeper_free(struct keeper *k);
/* Enqueues a key for reconciliation. The key is copied. */
void keeper_touch(struct keeper *k, const char *key);
/*
 * Attempts all pending writes now, typically at shutdown. Calls done once, possibly synchronously,
 * when all attempts have finished. done may free the writer, which otherwise keeps running.
 */
void keeper_flush(struct keeper *k, void (*done)(void *user), void *user);

/* ---- state machine (no I/O) ---- */

struct keep;

/* Creates the state machine. A NULL `random` disables jitter. */
struct keep *keep_new(const struct keep_spec *spec, const struct random_source *random);
struct keep *keep_free(struct keep *k);
void keep_touch(struct keep *k, const char *key, usec_t now);
/*
 * Gets the next request, or returns false if none is due. *key is valid until its keep_done().
 * Release the request with keep_step_fini().
 */
bool keep_next(struct keep *k, usec_t now, const char **key, struct keep_step *step);
void keep_step_fini(struct keep_step *step);
/*
 * Returns and clears the resource of the latest write that did not reach the cache within
 * KEEP_SEEN_MAX. Returns NULL if there was none.
 */
const struct kube_resource *keep_take_unseen(struct keep *k);
/* Handles a request's result. Returns true for a new failure that should be logged. */
bool keep_done(struct keep *k, const char *key, const struct kube_result *result, usec_t now);
/* Returns when to call keep_next(), or USEC_NEVER if it must wait for a key or a result. */
usec_t keep_deadline(const struct keep *k);
/* Makes all queued keys due immediately. */
void keep_flush(struct keep *k);
/* Returns true from keep_flush() until no key is due or in flight. */
bool keep_is_flushing(struct keep *k, usec_t now);

#endif
