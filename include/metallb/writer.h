/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The API writer: reconciles objects toward their desired state. The caller identifies each object
 * by a key, and next() provides the next request based on the cached state. The writer sends the
 * request and calls next() again until nothing is left to do. Each key has at most one request in
 * flight. Failures are retried with exponential backoff and honor Retry-After. 404, 409, and 422
 * for a JSON patch count as conflicts, which are logged only if they persist.
 *
 * In a write loop with another client, the writer backs off and emits a WRITER_REVERTED
 * Event. A write counts as reverted if next() soon asks for the same desired state again, although
 * the cache has caught up with the write.
 *
 *	static void next(void *user, const char *key, usec_t now, struct write_request *request)
 *	{
 *		if (...the ConfigMap is up to date...)
 *			return;
 *		request->verb = WRITER_MERGE_PATCH;
 *		request->ref = (struct kube_ref){&kube_configmaps, ns, name, NULL};
 *		json_write(&request->body, "{'data':{'addresses':%s}}", text);
 *	}
 *
 *	writer_enqueue(w, "addresses"); // the actual or desired state changed
 */
#ifndef METALLB_WRITER_H
#define METALLB_WRITER_H

#include "metallb/buf.h"
#include "metallb/clock.h"
#include "metallb/kube_client.h"

struct arena;

enum write_verb {
	WRITER_NONE, /* The object is up to date or must not be written now. */
	WRITER_GET,
	WRITER_LIST,
	WRITER_CREATE,
	WRITER_CREATE_NAMED, /* kube_client_create_named() */
	WRITER_UPDATE,
	WRITER_MERGE_PATCH,
	WRITER_JSON_PATCH,
	WRITER_APPLY,
	WRITER_DELETE,
};

/* The request that next() fills in. Initially zero, except for `arena` and `requeue_at`. */
struct write_request {
	enum write_verb verb;
	struct kube_ref ref;     /* LIST: a name selects only that object */
	struct buf body;         /* JSON; wiped and freed by the writer */
	const char *log_message; /* logged before the first attempt; may be NULL */
	const char *manager;     /* APPLY, MERGE, JSON_PATCH: the field manager */
	bool force;              /* APPLY: take fields from other managers */
	const char *uid;         /* DELETE: UID precondition, or NULL */
	unsigned limit;          /* LIST: maximum number of items; 0 for all */
	/*
	 * A hash of the desired values of all fields that the request sets, or 0 to use the body.
	 * Set it if the body also contains a resourceVersion, a time or other incidental data.
	 */
	uint64_t state_hash;
	usec_t requeue_at;   /* when to requeue unconditionally, or USEC_NEVER */
	struct arena *arena; /* for the strings in `ref`; freed after sending */
};

struct writer_spec {
	/*
	 * The message to log when a request fails. A repeated error is logged only once per key.
	 * NULL if done() reports failures.
	 */
	const char *failure_message;
	void (*next)(void *user, const char *key, usec_t now, struct write_request *request);
	/*
	 * Receives each result before the key is requeued. Must not free the writer. May be NULL.
	 */
	void (*done)(void *user, const char *key, enum write_verb verb,
		     const struct kube_result *result);
	/*
	 * Returns the cached object's resourceVersion, or "" if the object is absent. After a
	 * write, next() is deferred until this version changes, for at most WRITER_OBSERVE_TIMEOUT,
	 * so that it does not act on stale data. Enqueue the key when the version changes. If the
	 * callback or its result is NULL, a write simply requeues the key.
	 */
	const char *(*version)(void *user, const char *key);
	void *user;
	/* Called before each request; returning false postpones the request. May be NULL. */
	bool (*may_write)(void *may_write_user);
	void *may_write_user;
	/*
	 * The writer may discard a request from next() without calling done(). The backoff after a
	 * reverted write then delays only that write, instead of every request of the key.
	 */
	bool may_discard;
	usec_t debounce;      /* debounce delay between enqueue and reconcile */
	usec_t retry_max;     /* maximum backoff; 0: KUBE_QUEUE_MAX */
	size_t in_flight_max; /* 0: WRITER_IN_FLIGHT_MAX */
};

#define WRITER_IN_FLIGHT_MAX   8
#define WRITER_OBSERVE_TIMEOUT (5 * USEC_PER_SEC)   /* wait for a write to reach the cache */
#define WRITER_GATE_INTERVAL   (1 * USEC_PER_SEC)   /* poll interval while may_write is false */
#define WRITER_RETRY_AFTER_MAX (300 * USEC_PER_SEC) /* cap on Retry-After */

#define WRITER_FIXED_STATE 1 /* the state_hash of a write whose desired state never changes */

#define WRITER_REVERTED "ChangeReverted" /* Event reason */

/* ---- event loop driver ---- */

struct writer;

/* Creates a writer. The client and the data that spec points to must outlive the writer. */
struct writer *writer_new(struct kube_client *client, const struct writer_spec *spec);
/*
 * Frees the writer and cancels in-flight requests, which the server may still execute. Returns
 * NULL.
 */
struct writer *writer_free(struct writer *w);
/* Enqueues a key for reconciliation. The key is copied. */
void writer_enqueue(struct writer *w, const char *key);
/*
 * Attempts all pending writes now, typically at shutdown. Calls done once, possibly synchronously,
 * when all attempts have finished. done may free the writer, which otherwise keeps running.
 */
void writer_flush(struct writer *w, void (*done)(void *user), void *user);

/* ---- state machine (no I/O) ---- */

struct writer_fsm;

/* Creates the state machine. A NULL `random` disables jitter. */
struct writer_fsm *writer_fsm_new(const struct writer_spec *spec,
				  const struct random_source *random);
struct writer_fsm *writer_fsm_free(struct writer_fsm *w);
/* Enqueues a copy of the key for reconciliation after the debounce delay (none in a flush). */
void writer_fsm_enqueue(struct writer_fsm *w, const char *key, usec_t now);
/*
 * Gets the next request, or returns false if none is due. *key is valid until it is passed to
 * writer_fsm_done(). Release the request with write_request_fini().
 */
bool writer_fsm_next(struct writer_fsm *w, usec_t now, const char **key,
		     struct write_request *request);
/* Wipes and frees the request's body, and frees the request's arena. */
void write_request_fini(struct write_request *request);
/*
 * Returns and clears the resource of the latest write that did not reach the cache within
 * WRITER_OBSERVE_TIMEOUT. Returns NULL if there was none.
 */
const struct kube_resource *writer_fsm_take_unobserved(struct writer_fsm *w);
/* Returns and clears the backoff that the latest result started for a reverted write, or 0. */
usec_t writer_fsm_take_backoff(struct writer_fsm *w);
/* Handles a request's result. Returns true for a new failure that should be logged. */
bool writer_fsm_done(struct writer_fsm *w, const char *key, const struct kube_result *result,
		     usec_t now);
/* Returns when to call writer_fsm_next(), or USEC_NEVER if it must wait for a key or a result. */
usec_t writer_fsm_deadline(const struct writer_fsm *w);
/* Makes all queued keys due immediately. */
void writer_fsm_flush(struct writer_fsm *w);
/*
 * Reports whether a flush is in progress. A flush starts with writer_fsm_flush() and ends when no
 * key is due or in flight.
 */
bool writer_fsm_is_flushing(struct writer_fsm *w, usec_t now);

#endif
