/*
 * A table-driven reader for the legacy configuration, private to convert/legacy_config.c. Tracks
 * the current path so that errors name the line and key. The walk cannot continue after an error.
 * No I/O.
 */
#ifndef CLI_CONVERT_LEGACY_READER_H
#define CLI_CONVERT_LEGACY_READER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "metallb/buf.h"
#include "metallb/err.h"

struct json_object;

struct old_walk {
	const char *text;
	size_t len;
	struct buf path; /* of the current value, such as "peers[0].my-asn" */
	struct err *err;
};

enum old_type {
	OLD_TEXT,
	OLD_IP,
	OLD_IPS,
	OLD_NUMBER,
	OLD_BOOL,
	OLD_DURATION,
	OLD_TEXTS,
	OLD_ELSEWHERE
};

/* Maps a legacy key to a spec field. A table ends with a NULL key. */
struct old_field {
	const char *key;
	enum old_type type;
	const char *to; /* spec field; NULL for OLD_ELSEWHERE, which the caller reads */
	uint64_t max;   /* upper limit for OLD_NUMBER */
};

/* Sets the error, prefixed with the current line and path. Always returns false. */
bool old_fail(struct old_walk *c, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
/* Extend the path by a key or an index. Pass the result to old_leave() to restore the path. */
size_t old_enter_key(struct old_walk *c, const char *key);
size_t old_enter_item(struct old_walk *c, size_t i);
void old_leave(struct old_walk *c, size_t before);

/* Fails unless `v` is a string without NUL bytes. */
bool old_need_text(struct old_walk *c, struct json_object *v);
/*
 * Converts the keys of `in` to fields of `out`. Skips null values and fails on unknown keys. `out`
 * may be NULL if all fields are OLD_ELSEWHERE.
 */
bool old_read_fields(struct old_walk *c, const struct old_field *fields, struct json_object *in,
		     struct json_object *out);
typedef bool (*old_item_fn)(struct old_walk *c, struct json_object *item, void *user);
/*
 * Calls `fn` for each item of the list under `key` until it fails. A missing list counts as empty.
 */
bool old_each(struct old_walk *c, struct json_object *in, const char *key, old_item_fn fn,
	      void *user);

/* Removes repeated items from a JSON array: the ConfigMap allowed them, the resources do not. */
void old_drop_duplicates(struct json_object *list);

#endif
