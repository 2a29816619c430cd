/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Detects writes that another client keeps reverting, and computes the backoff. Private to
 * lib/kube. No I/O.
 *
 * A write counts as reverted when it has to be repeated although the desired state is the same and
 * the cache has caught up with it. Any new desired state for the key starts a new count.
 *
 * Not every series of reverts is a write loop. A client may overwrite the object after events of
 * its own, as k3s's ServiceLB does throughout a rollout, and a backoff would leave the wrong value
 * in place. Reverts therefore fill a leaky bucket, which drains while our write is in effect. Only
 * an overflow causes a backoff. At any timing of the reverts, a key's sustained rate is at most one
 * repeated write per REVERTS_INTERVAL.
 */
#ifndef LIB_KUBE_WRITE_REVERTS_H
#define LIB_KUBE_WRITE_REVERTS_H

#include "metallb/table.h"
#include "metallb/writer.h"

#define REVERTS_INTERVAL    (500 * USEC_PER_MSEC) /* the time in which one revert drains */
#define REVERTS_BURST       60                    /* the bucket's capacity, in reverts */
#define REVERTS_WINDOW      (REVERTS_BURST * REVERTS_INTERVAL) /* the same as a time */
#define REVERTS_BACKOFF     USEC_PER_SEC /* doubles with each consecutive overflow */
#define REVERTS_BACKOFF_MAX (30 * USEC_PER_SEC)

/* Identifies a write. Two requests with the same target and state are the same write. */
struct write_id {
	enum write_verb verb;
	uint64_t target; /* a hash of the verb and the object's path */
	uint64_t state;  /* a hash of the desired values of the fields that the request sets */
};

/* A successful write, and what the cache showed when it was sent. */
struct write_outcome {
	struct write_id id;
	const char *cached_version; /* see writer_spec.version; NULL if the object is not cached */
	bool cache_was_stale;       /* The cache had not changed since the key's previous write. */
	struct json_object *object; /* from the response; may be NULL */
};

/* The recent writes of each key. A zeroed struct is empty. */
struct reverts {
	struct table keys;
	usec_t sweep_at;
};

struct write_id write_id_of(const struct write_request *request);
/* Call this before each write. A new desired state ends the key's count and its backoff. */
void reverts_set_desired(struct reverts *r, const char *key, const struct write_id *id);
/* Adds a successful write. Returns the backoff that it starts for the key, or 0. */
usec_t reverts_add(struct reverts *r, const char *key, const struct write_outcome *write,
		   usec_t now);
/*
 * Call this when the key needs a request. Returns when the key's backoff ends, or 0 if it has none.
 * The bucket does not drain while the request waits.
 */
usec_t reverts_defer(struct reverts *r, const char *key, usec_t now);
void reverts_fini(struct reverts *r);
/*
 * Appends the field managers of the object in a one-item list, latest first, except those of
 * `program` and of this project's server-side apply requests. `list` is untrusted JSON or NULL.
 */
void reverts_format_managers(const char *list, const char *program, struct buf *out);

#endif
