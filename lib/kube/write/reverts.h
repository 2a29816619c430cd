/*
 * Detects writes that another client keeps reverting. Private to lib/kube. No I/O.
 */
#ifndef LIB_KUBE_WRITE_REVERTS_H
#define LIB_KUBE_WRITE_REVERTS_H

#include "metallb/table.h"
#include "metallb/writer.h"

#define REVERTS_TOLERATED   3u                  /* repetitions before the first backoff */
#define REVERTS_WINDOW      (15 * USEC_PER_SEC) /* A later repetition starts a new count. */
#define REVERTS_BACKOFF     USEC_PER_SEC        /* doubles with each further repetition */
#define REVERTS_BACKOFF_MAX (30 * USEC_PER_SEC)

/* Hashes that identify a write. */
struct write_id {
	uint64_t target;       /* the verb and the object */
	uint64_t state;        /* the desired state */
	uint64_t base_version; /* the cached version of the object */
	enum write_verb verb;
};

/* The recent writes of each key. A zeroed struct is empty. */
struct reverts {
	struct table keys;
	usec_t sweep_at;
};

/* Identifies a request. `base_version` may be NULL. */
struct write_id write_id_of(const struct write_request *request, const char *base_version);
/*
 * Records a successful write and the object in its response, which may be NULL. Returns how long
 * the key must wait before its next write, or 0.
 */
usec_t reverts_record(struct reverts *r, const char *key, const struct write_id *id,
		      struct json_object *object, usec_t now);
void reverts_fini(struct reverts *r);
/*
 * Appends the field managers of the object in a one-item list, latest first, except those of
 * `program` and of this project's server-side apply requests. `list` is untrusted JSON or NULL.
 */
void reverts_format_managers(const char *list, const char *program, struct buf *out);

#endif
