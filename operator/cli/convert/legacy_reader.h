/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A table-driven reader for the legacy configuration, private to convert/legacy_config.c. Tracks
 * the current YAML path so that errors name the line and key. A reader cannot be used after an
 * error. No I/O.
 */
#ifndef CLI_CONVERT_LEGACY_READER_H
#define CLI_CONVERT_LEGACY_READER_H

#include <stddef.h>
#include <stdint.h>

#include "metallb/buf.h"
#include "metallb/err.h"

struct json_object;

struct legacy_reader {
	const char *text;
	size_t len;
	struct buf path; /* YAML path of the current value, such as "peers[0].my-asn" */
	struct err *err;
};

enum legacy_type {
	LEGACY_STRING,
	LEGACY_IP,
	LEGACY_IPS,
	LEGACY_NUMBER,
	LEGACY_BOOL,
	LEGACY_DURATION,
	LEGACY_STRINGS,
	LEGACY_CUSTOM
};

/* Maps a legacy key to a spec field. A table ends with a NULL key. */
struct legacy_field {
	const char *key;
	enum legacy_type type;
	const char *to; /* spec field; NULL for LEGACY_CUSTOM, which the caller reads */
	uint64_t max;   /* upper limit for LEGACY_NUMBER */
};

/* Sets the error, prefixed with the current line and path. Always returns false. */
bool legacy_fail(struct legacy_reader *reader, const char *fmt, ...)
	__attribute__((format(printf, 2, 3)));
/* Appends `key` to the current YAML path. Returns the previous path length, for legacy_leave(). */
size_t legacy_enter_key(struct legacy_reader *reader, const char *key);

/* Appends "[i]" to the current YAML path. Returns the previous path length, for legacy_leave(). */
size_t legacy_enter_item(struct legacy_reader *reader, size_t i);

/* Restores the YAML path to the length `before`, which a legacy_enter_*() call returned. */
void legacy_leave(struct legacy_reader *reader, size_t before);

/* Fails unless `v` is a string without NUL bytes. */
bool legacy_require_string(struct legacy_reader *reader, struct json_object *v);
/*
 * Converts the keys of `in` to fields of `out`. Skips null values and fails on unknown keys. `out`
 * may be NULL if all fields are LEGACY_CUSTOM.
 */
bool legacy_read_fields(struct legacy_reader *reader, const struct legacy_field *fields,
			struct json_object *in, struct json_object *out);
typedef bool (*legacy_item_fn)(struct legacy_reader *reader, struct json_object *item, void *user);
/*
 * Calls `fn` for each item of the list under `key`, and stops if `fn` returns false. A missing list
 * counts as empty.
 */
bool legacy_each(struct legacy_reader *reader, struct json_object *in, const char *key,
		 legacy_item_fn fn, void *user);

/*
 * Removes duplicates from a JSON array. The legacy ConfigMap allowed duplicates, but the custom
 * resources do not.
 */
void legacy_drop_duplicates(struct json_object *list);

#endif
