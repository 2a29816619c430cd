/* SPDX-License-Identifier: Apache-2.0 */
#include "lib/kube/write/reverts.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "lib/kube/cache/continuity.h"
#include "metallb/hash.h"
#include "metallb/json.h"
#include "metallb/xalloc.h"

#define TARGETS_MAX  8u /* per key */
#define MANAGERS_MAX 4u /* named in a message */

/* The last successful write to one target. */
struct last_write {
	struct write_id id;
	uint64_t uid;     /* a hash of the object's UID, or 0 if the response had none */
	char version[24]; /* the resourceVersion that the write produced */
};

/* The writes that lead to a key's current desired state. */
struct history {
	struct last_write *writes;
	size_t n;
	usec_t backoff_end; /* the time of the last write, plus its backoff */
	usec_t backoff;     /* of the last reverted write */
	usec_t empty_at;    /* when the bucket will have drained */
	bool deferred;      /* A request is waiting for backoff_end. */
};

struct write_id write_id_of(const struct write_request *request)
{
	_cleanup_(buf_fini) struct buf path = {0};
	struct write_id id = {.verb = request->verb, .state = request->state_hash};

	kube_path(&request->ref, &path);
	id.target = hash_text(HASH_START + request->verb, buf_str(&path));
	if (id.state == 0)
		id.state = hash_text(HASH_START, buf_str(&request->body));
	return id;
}

/* ---- the history of a key ---- */

static bool is_expired(const struct history *h, usec_t now)
{
	return now >= h->backoff_end + REVERTS_WINDOW;
}

static void remove_expired(struct reverts *r, usec_t now)
{
	table_for_each (&r->keys, e) {
		struct history *h = e->value;

		if (is_expired(h, now)) {
			free(h->writes);
			table_del(&r->keys, e->key);
		}
	}
}

void reverts_fini(struct reverts *r)
{
	remove_expired(r, USEC_NEVER);
	table_fini(&r->keys);
}

static struct last_write *find_target(const struct history *h, const struct write_id *id)
{
	for (size_t i = 0; i < h->n; i++)
		if (h->writes[i].id.target == id->target)
			return &h->writes[i];
	return NULL;
}

/*
 * Reports whether the write shows that the key's desired state has changed: it sets other values
 * than before, or it deletes where earlier writes created or updated, or the reverse.
 */
static bool is_new_state(const struct history *h, const struct write_id *id)
{
	const struct last_write *last = find_target(h, id);

	if (last)
		return last->id.state != id->state;
	return h->n > 0 && (h->writes[0].id.verb == WRITER_DELETE) != (id->verb == WRITER_DELETE);
}

void reverts_set_desired(struct reverts *r, const char *key, const struct write_id *id)
{
	struct history *h = table_find(&r->keys, key);

	if (h && is_new_state(h, id))
		*h = (struct history){.writes = h->writes};
}

static struct last_write *add_target(struct history *h, const struct write_id *id)
{
	if (h->n == TARGETS_MAX)
		h->n = 0;
	h->writes = xreallocarray(h->writes, h->n + 1, sizeof(*h->writes));
	h->writes[h->n] = (struct last_write){.id = *id};
	return &h->writes[h->n++];
}

/* ---- reverts and backoff ---- */

static uint64_t uid_hash(struct json_object *object)
{
	const char *uid = kube_meta_str(object, "uid");

	return *uid ? hash_text(HASH_START, uid) : 0;
}

/* Reports whether `write`, which repeats `last`, was needed because another client undid `last`. */
static bool was_reverted(const struct last_write *last, const struct write_outcome *write)
{
	enum write_verb verb = write->id.verb;
	const char *cached = write->cached_version;

	if (write->cache_was_stale)
		return false;
	/* Another client deleted or re-created the object. That undoes no update of the old one. */
	if (last->uid == 0 || last->uid != uid_hash(write->object))
		return verb != WRITER_UPDATE && verb != WRITER_MERGE_PATCH &&
		       verb != WRITER_JSON_PATCH;
	/* The repetition changed nothing. */
	if (strcmp(kube_meta_str(write->object, "resourceVersion"), last->version) == 0)
		return false;
	/* The caller must have seen the wrong values in a version that is newer than `last`. */
	return cached && strcmp(cached, last->version) != 0 &&
	       !kube_version_is_rewound(cached, last->version);
}

static usec_t next_backoff(usec_t previous)
{
	if (previous == 0)
		return REVERTS_BACKOFF;
	return MIN(2 * previous, REVERTS_BACKOFF_MAX);
}

/* Adds a revert to the bucket. Returns the backoff if the bucket overflows, or 0. */
static usec_t add_revert(struct history *h, usec_t now)
{
	h->empty_at = MAX(h->empty_at, now) + REVERTS_INTERVAL;
	if (h->empty_at > now + REVERTS_WINDOW) {
		h->empty_at = now + REVERTS_WINDOW;
		h->backoff = next_backoff(h->backoff);
	} else {
		h->backoff = 0;
	}
	return h->backoff;
}

usec_t reverts_add(struct reverts *r, const char *key, const struct write_outcome *write,
		   usec_t now)
{
	if (now >= r->sweep_at) {
		remove_expired(r, now);
		r->sweep_at = now + REVERTS_WINDOW;
	}
	struct history *h = table_ensure(&r->keys, key, sizeof(*h));

	if (is_expired(h, now))
		h->n = 0;
	struct last_write *last = find_target(h, &write->id);
	usec_t backoff = 0;

	if (!last)
		last = add_target(h, &write->id);
	else if (was_reverted(last, write))
		backoff = add_revert(h, now);
	last->uid = uid_hash(write->object);
	snprintf(last->version, sizeof(last->version), "%s",
		 kube_meta_str(write->object, "resourceVersion"));
	h->deferred = false;
	h->backoff_end = now + backoff;
	return backoff;
}

usec_t reverts_defer(struct reverts *r, const char *key, usec_t now)
{
	struct history *h = table_find(&r->keys, key);

	if (!h || now >= h->backoff_end)
		return 0;
	if (!h->deferred)
		h->empty_at += h->backoff_end - now;
	h->deferred = true;
	return h->backoff_end;
}

/* ---- the other client ---- */

static int latest_first(const void *a, const void *b)
{
	return strcmp(kube_json_str(*(json_object *const *)b, "time"),
		      kube_json_str(*(json_object *const *)a, "time"));
}

static bool is_own_manager(const char *name, const char *program)
{
	return strcmp(name, program) == 0 || strncmp(name, "metallb-", strlen("metallb-")) == 0;
}

void reverts_format_managers(const char *list, const char *program, struct buf *out)
{
	_cleanup_(json_putp) json_object *parsed = kube_json_parse_full(list);
	_cleanup_(table_fini) struct table seen = {0};
	json_object *entries = NULL;

	if (!parsed || json_pointer_get(parsed, "/items/0/metadata/managedFields", &entries) < 0 ||
	    !json_object_is_type(entries, json_type_array))
		return;
	json_object_array_sort(entries, latest_first);
	for (size_t i = 0; i < json_object_array_length(entries); i++) {
		const char *name = kube_json_str(json_object_array_get_idx(entries, i), "manager");

		if (!*name || is_own_manager(name, program) || table_find(&seen, name))
			continue;
		buf_printf(out, "%s%.128s", table_count(&seen) > 0 ? ", " : "", name);
		table_set(&seen, name, out);
		if (table_count(&seen) == MANAGERS_MAX)
			break;
	}
}
