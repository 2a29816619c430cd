/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Schema tables ("shapes") that describe the JSON of each kind. Each row gives a field's type,
 * bounds, default, and offset in the decoded struct. The tables drive decoding (decode.c)
 * and validation (check.c). A test compares the tables with the CRDs.
 */
#ifndef METALLB_API_SCHEMA_H
#define METALLB_API_SCHEMA_H

#include <json-c/json.h>
#include <stddef.h>
#include <stdint.h>

#include "metallb/api.h"
#include "metallb/buf.h"
#include "metallb/json.h"

enum field_type {
	FT_STRING,            /* const char * */
	FT_BOOL,              /* bool */
	FT_INT,               /* int64_t */
	FT_DURATION,          /* Go duration string; int64_t nanoseconds */
	FT_TIME,              /* RFC 3339 string; usec_t */
	FT_STRINGS,           /* struct strs */
	FT_MAP,               /* string map; struct labels */
	FT_OBJECT,            /* stored inline; member offsets are relative to field.offset */
	FT_LIST,              /* object list; a pointer to the elements, then their count */
	FT_INT_OR_STRING_MAP, /* resource quantities */
	FT_CUSTOM,            /* decoded by field.decode(), which gets the enclosing struct */
};

enum field_flags {
	FF_REQUIRED = 1 << 0,
	FF_MIN = 1 << 1,
	FF_MAX = 1 << 2,
	FF_INT32 = 1 << 3,     /* format int32 */
	FF_INT64 = 1 << 4,     /* format int64 */
	FF_UINT32 = 1 << 5,    /* the decoder requires the uint32 range, regardless of the CRD */
	FF_DEFAULT = 1 << 6,   /* the schema has a default: def or def_text */
	FF_NULL = 1 << 7,      /* an absent string is NULL, not "" */
	FF_SKIP = 1 << 8,      /* validated but not decoded */
	FF_ATOMIC = 1 << 9,    /* x-kubernetes-list-type or map-type: atomic */
	FF_LISTMAP = 1 << 10,  /* x-kubernetes-list-type: map, keyed by list_key */
	FF_MIN_ONE = 1 << 11,  /* minItems: 1 */
	FF_DATETIME = 1 << 12, /* format date-time */
	FF_RAW = 1 << 13,      /* stored as JSON text: const char *, "" if absent */
	FF_CUSTOM = 1 << 14,   /* validated by type, decoded by field.decode() */
	/*
	 * A stored value that this version does not support can safely be replaced: a number by the
	 * nearest bound, and anything else by the default.
	 */
	FF_FALLBACK = 1 << 15,
};

struct decoder;
struct shape;

struct field {
	const char *name;
	enum field_type type;
	unsigned flags;
	size_t offset;
	int64_t min, max;     /* bounds of an integer or of a string's length */
	int64_t def;          /* value if absent, even without FF_DEFAULT */
	const char *def_text; /* like def, for a string */
	const char *pattern;  /* regular expression for a string */
	const char *list_key;
	const char *const *enums;  /* the allowed string values, NULL-terminated */
	const struct shape *shape; /* for FT_OBJECT and FT_LIST */
	bool (*decode)(struct decoder *d, json_object *value, void *base);
	size_t present; /* offset of a bool that is set if the field is present, or 0 */
};

struct shape {
	const struct field *fields;
	size_t n_fields;
	size_t size;                  /* size in bytes of the decoded struct */
	const struct shape *metadata; /* the metadata fields to decode; NULL: schema_metadata */
	/* Optional. Runs after all fields are decoded; returns false to reject the object. */
	bool (*finish)(struct decoder *d, void *base);
};

#define SHAPE(f, type, ...)                                                                        \
	{                                                                                          \
		.fields = (f), .n_fields = sizeof(f) / sizeof((f)[0]), .size = sizeof(type),       \
		##__VA_ARGS__                                                                      \
	}

struct decoder {
	struct arena *arena;
	struct buf path;
	struct err *err;
	bool lenient; /* Skip the size limits, and replace NUL characters instead of failing. */
	bool stored;  /* Continue after a field that cannot be decoded; see api_decode_stored(). */
	const char *reason;                  /* with `stored`: the last failure, without the path */
	struct api_unsupported *unsupported; /* the fields that failed so far */
};

/* Sets d->err to "path: reason" and returns false. */
bool decode_fail(struct decoder *d, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
/*
 * Adds the last failure, at the current path, to d->unsupported, unless it is part of the status.
 * `fallback` is as in struct api_unsupported.
 */
void decode_add_unsupported(struct decoder *d, const char *fallback);
/* Like decode_fail(), for a value that is not of the `expected` type. */
bool decode_fail_type(struct decoder *d, json_object *value, const char *expected);
/*
 * Appends a member name to the field path used in error messages. Returns a mark for
 * decode_leave().
 */
size_t decode_enter(struct decoder *d, const char *name);

/* Like decode_enter(), but appends the array index `i`. */
size_t decode_enter_index(struct decoder *d, size_t i);

/* Restores the field path to the `mark` that decode_enter() or decode_enter_index() returned. */
void decode_leave(struct decoder *d, size_t mark);

/*
 * Decodes `json` into the struct at `base`, or fills in the defaults if `json` is NULL. Like the
 * decoders below, this function allocates in d->arena and sets d->err on failure.
 */
bool decode_shape(struct decoder *d, const struct shape *shape, json_object *json, void *base);
/* Decodes a JSON string. The result is valid as long as d->arena. Returns NULL on error. */
const char *decode_string(struct decoder *d, json_object *value);
/* Like decode_string(), but the result may be borrowed from `value`. `length` may be NULL. */
const char *decode_borrow(struct decoder *d, json_object *value, size_t *length);
/* Decodes a 64-bit integer. Returns false and sets d->err for any other value. */
bool decode_int(struct decoder *d, json_object *value, int64_t *out);

/* Decodes a boolean. Returns false and sets d->err for any other value. */
bool decode_bool(struct decoder *d, json_object *value, bool *out);

/* Decodes a map of strings and sorts it by key. Returns false and sets d->err on failure. */
bool decode_map(struct decoder *d, json_object *value, struct labels *out);

/*
 * Decodes an RFC 3339 timestamp. An unparsable string is an error, or yields 0 if d->lenient is
 * set.
 */
bool decode_time(struct decoder *d, json_object *value, usec_t *out);
/* Gets an array's length. Fails if the value is not an array or exceeds the size limit. */
bool decode_list_size(struct decoder *d, json_object *value, size_t *n);

/* Reads an integer in any JSON notation (1, 1.0, 1e3). Fails on a fraction or overflow. */
bool json_integer(json_object *value, int64_t *out);

/* Returns the static schema table of a kind. An empty `api_version` selects the default version. */
const struct shape *schema_shape(enum api_kind kind, const char *api_version);

/* Like schema_shape(), for built-in Kubernetes kinds only. */
const struct shape *schema_core_shape(enum api_kind kind);

/* Like schema_shape(), for metallb.io kinds only. */
const struct shape *schema_metallb_shape(enum api_kind kind, const char *api_version);
extern const struct shape schema_metadata;
extern const struct shape schema_selector;

#endif
