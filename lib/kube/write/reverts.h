/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Detects writes that another client keeps reverting, and computes the backoff. Private to
 * lib/kube. No I/O.
 *
 * A write counts as reverted when it has to be repeated although the desired state is the same and
 * the cache has caught up with it. Any new desired state for the key starts a new count.
 */
#ifndef LIB_KUBE_WRITE_REVERTS_H
#define LIB_KUBE_WRITE_REVERTS_H

#include "metallb/table.h"
#include "metallb/writer.h"

#define REVERTS_TOLERATED   3u                  /* reverts before the first backoff */
#define REVERTS_WINDOW      (15 * USEC_PER_SEC) /* A later revert starts a new count. */
#define REVERTS_BACKOFF     USEC_PER_SEC        /* doubles with each further revert */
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
/* Returns when the key's backoff ends. The time is not in the future if the key has none. */
usec_t reverts_backoff_end(const struct reverts *r, const char *key);
void reverts_fini(struct reverts *r);
/*
 * Appends the field managers of the object in a one-item list, latest first, except those of
 * `program` and of this project's server-side apply requests. `list` is untrusted JSON or NULL.
 */
void reverts_format_managers(const char *list, const char *program, struct buf *out);

#endif
