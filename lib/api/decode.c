/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decodes a JSON value into a struct according to its kind's schema table. Sizes are bounded by
 * API_*_MAX in api.h, and recursion by the depth of the tables. Unknown fields are ignored.
 */
#include <inttypes.h>
#include <math.h>
#include <string.h>

#include "lib/api/schema.h"
#include "metallb/duration.h"
#include "metallb/xalloc.h"

#define UNSUPPORTED_MAX 16 /* limits the report for one object, whose lists can be long */

static bool decode_field(struct decoder *d, const struct field *f, json_object *value, void *base);

bool decode_fail(struct decoder *d, const char *fmt, ...)
{
	_cleanup_free_ char *reason = NULL;
	va_list ap;

	va_start(ap, fmt);
	reason = xvasprintf(fmt, ap);
	va_end(ap);
	if (d->stored)
		d->reason = arena_strdup(d->arena, reason);
	return err_set(d->err, "%s%s%s", buf_str(&d->path), d->path.len ? ": " : "", reason);
}

static bool is_in_status(const struct decoder *d)
{
	return strncmp(buf_str(&d->path), "status", strlen("status")) == 0;
}

void decode_add_unsupported(struct decoder *d, const char *fallback)
{
	struct api_unsupported *u;
	size_t n = 0;

	for (const struct api_unsupported *item = d->unsupported; item; item = item->next)
		if (!item->fallback)
			n++;
	if (is_in_status(d) || n == UNSUPPORTED_MAX)
		return;
	u = arena_alloc(d->arena, sizeof(*u));
	*u = (struct api_unsupported){
		.field = arena_strdup(d->arena, buf_str(&d->path)),
		.detail = d->reason,
		.fallback = fallback,
		.next = d->unsupported,
	};
	d->unsupported = u;
}

bool decode_fail_type(struct decoder *d, json_object *value, const char *expected)
{
	return decode_fail(d, "must be %s, not %s", expected,
			   json_type_to_name(json_object_get_type(value)));
}

size_t decode_enter(struct decoder *d, const char *name)
{
	size_t mark = d->path.len;

	if (mark)
		buf_add_char(&d->path, '.');
	buf_add_str(&d->path, name);
	return mark;
}

size_t decode_enter_index(struct decoder *d, size_t i)
{
	size_t mark = d->path.len;

	buf_printf(&d->path, "[%zu]", i);
	return mark;
}

void decode_leave(struct decoder *d, size_t mark)
{
	buf_truncate(&d->path, mark);
}

bool json_integer(json_object *value, int64_t *out)
{
	if (json_object_is_type(value, json_type_double)) {
		double v = json_object_get_double(value);

		/* Above 2^53, a double cannot represent every integer. */
		if (!(fabs(v) <= 9007199254740992.) || v != floor(v))
			return false;
		*out = (int64_t)v;
		return true;
	}
	if (!json_object_is_type(value, json_type_int))
		return false;
	*out = json_object_get_int64(value);
	/* json-c clamps larger unsigned values to INT64_MAX. */
	return *out != INT64_MAX || json_object_get_uint64(value) == INT64_MAX;
}

/* Strings that occur in thousands of objects are interned to save memory. */
#define INTERNED(text)                                                                             \
	{                                                                                          \
		text, sizeof(text) - 1                                                             \
	}
static const struct {
	const char *text;
	size_t len;
} interned[] = {
	INTERNED("v1"),
	INTERNED("discovery.k8s.io/v1"),
	INTERNED("discovery.k8s.io/v1beta1"),
	INTERNED("metallb.io/v1beta1"),
	INTERNED("metallb.io/node"),
	INTERNED("metallb.io/service-name"),
	INTERNED("metallb.io/service-namespace"),
	INTERNED("metallb-system"),
	INTERNED("LoadBalancer"),
	INTERNED("Cluster"),
	INTERNED("Local"),
	INTERNED("None"),
	INTERNED("SingleStack"),
	INTERNED("IPv4"),
	INTERNED("IPv6"),
	INTERNED("http"),
};

static const char *intern(const struct decoder *d, const char *s, size_t len)
{
	for (size_t i = 0; i < ARRAY_SIZE(interned); i++)
		if (interned[i].len == len && memcmp(interned[i].text, s, len) == 0)
			return interned[i].text;
	return arena_strndup(d->arena, s, len);
}

static const char *replace_nul(const struct decoder *d, const char *s, size_t *len)
{
	_cleanup_(buf_fini) struct buf text = {0};

	for (size_t i = 0; i < *len; i++) {
		if (s[i])
			buf_add_char(&text, s[i]);
		else
			buf_add_str(&text, "\xef\xbf\xbd"); /* U+FFFD, the replacement character */
	}
	*len = text.len;
	return arena_strdup(d->arena, buf_str(&text));
}

const char *decode_borrow(struct decoder *d, json_object *value, size_t *length)
{
	if (!json_object_is_type(value, json_type_string)) {
		decode_fail_type(d, value, "a string");
		return NULL;
	}
	size_t len = (size_t)json_object_get_string_len(value);
	const char *s = json_object_get_string(value);

	if (len > API_STRING_MAX && !d->lenient) {
		decode_fail(d, "string of %zu bytes exceeds the limit of %u", len, API_STRING_MAX);
		return NULL;
	}
	if (memchr(s, '\0', len)) {
		if (!d->lenient) {
			decode_fail(d, "string contains a NUL character");
			return NULL;
		}
		s = replace_nul(d, s, &len);
	}
	if (length)
		*length = len;
	return s;
}

const char *decode_string(struct decoder *d, json_object *value)
{
	size_t len = 0;
	const char *s = decode_borrow(d, value, &len);

	return s ? intern(d, s, len) : NULL;
}

bool decode_int(struct decoder *d, json_object *value, int64_t *out)
{
	if (!json_integer(value, out))
		return decode_fail_type(d, value, "a 64-bit integer");
	return true;
}

bool decode_bool(struct decoder *d, json_object *value, bool *out)
{
	if (!json_object_is_type(value, json_type_boolean))
		return decode_fail_type(d, value, "a boolean");
	*out = json_object_get_boolean(value);
	return true;
}

bool decode_list_size(struct decoder *d, json_object *value, size_t *n)
{
	if (!json_object_is_type(value, json_type_array))
		return decode_fail_type(d, value, "a list");
	*n = json_object_array_length(value);
	if (*n > API_LIST_MAX && !d->lenient)
		return decode_fail(d, "%zu elements exceed the limit of %u", *n, API_LIST_MAX);
	return true;
}

/* kubectl's last-applied annotation is dropped because it is unused and can be large. */
#define LAST_APPLIED "kubectl.kubernetes.io/last-applied-configuration"

static int label_cmp(const void *x, const void *y)
{
	const struct kv *a = x, *b = y;

	return strcmp(a->key, b->key);
}

bool decode_map(struct decoder *d, json_object *value, struct labels *out)
{
	if (!json_object_is_type(value, json_type_object))
		return decode_fail_type(d, value, "an object");
	size_t n = (size_t)json_object_object_length(value), i = 0;

	if (n > API_LIST_MAX && !d->lenient)
		return decode_fail(d, "%zu entries exceed the limit of %u", n, API_LIST_MAX);
	struct kv *items = arena_calloc(d->arena, n, sizeof(*items));

	json_object_object_foreach(value, key, v)
	{
		size_t mark = decode_enter(d, key);

		if (strcmp(key, LAST_APPLIED) == 0) {
			decode_leave(d, mark);
			continue;
		}
		items[i].key = intern(d, key, strlen(key));
		/* As in Go's encoding/json, null decodes to an empty string. */
		items[i].value = v ? decode_string(d, v) : "";
		if (!items[i++].value)
			return false;
		decode_leave(d, mark);
	}
	qsort(items, i, sizeof(*items), label_cmp);
	*out = (struct labels){items, i};
	return true;
}

bool decode_time(struct decoder *d, json_object *value, usec_t *out)
{
	if (!json_object_is_type(value, json_type_string))
		return decode_fail_type(d, value, "a string");
	if (clock_parse_rfc3339(json_object_get_string(value), out))
		return true;
	/*
	 * Lenient decoding uses 0 for an unparsable time, because the API server can emit years
	 * outside 0000-9999.
	 */
	*out = 0;
	if (!d->lenient)
		return decode_fail(d, "invalid RFC 3339 timestamp: \"%.40s\"",
				   json_object_get_string(value));
	return true;
}

static bool decode_strings(struct decoder *d, json_object *value, struct strs *out)
{
	size_t n = 0;

	if (!decode_list_size(d, value, &n))
		return false;
	const char **items = arena_calloc(d->arena, n, sizeof(*items));

	for (size_t i = 0; i < n; i++) {
		size_t mark = decode_enter_index(d, i);

		items[i] = decode_string(d, json_object_array_get_idx(value, i));
		if (!items[i])
			return false;
		decode_leave(d, mark);
	}
	*out = (struct strs){items, n};
	return true;
}

static bool decode_text(struct decoder *d, const struct field *f, json_object *value,
			const char **out)
{
	const char *s = decode_string(d, value);

	if (!s)
		return false;
	if (f->enums && !(d->stored && is_in_status(d))) {
		const char *const *e = f->enums;

		while (*e && strcmp(*e, s) != 0)
			e++;
		if (!*e)
			return decode_fail(d, "unknown value \"%.100s\"", s);
	}
	*out = s;
	return true;
}

static bool decode_number(struct decoder *d, const struct field *f, json_object *value,
			  int64_t *out)
{
	int64_t v;

	if (!decode_int(d, value, &v))
		return false;
	if ((f->flags & FF_MIN) && v < f->min)
		return decode_fail(d, "%" PRId64 " is less than %" PRId64, v, f->min);
	if ((f->flags & FF_MAX) && v > f->max)
		return decode_fail(d, "%" PRId64 " is greater than %" PRId64, v, f->max);
	if ((f->flags & FF_INT32) && (v < INT32_MIN || v > INT32_MAX))
		return decode_fail(d, "%" PRId64 " does not fit in 32 bits", v);
	if ((f->flags & FF_UINT32) && (v < 0 || v > UINT32_MAX))
		return decode_fail(d, "%" PRId64 " must be between 0 and 4294967295", v);
	*out = v;
	return true;
}

static bool decode_duration(struct decoder *d, json_object *value, int64_t *out)
{
	const char *s = decode_string(d, value);

	if (!s)
		return false;
	if (!duration_parse(s, out))
		return decode_fail(d, "\"%.100s\" is not a duration such as 90s", s);
	return true;
}

/* The layout of an FT_LIST field in the decoded struct. */
struct list_head {
	void *items;
	size_t n;
};

static bool decode_list(struct decoder *d, const struct field *f, json_object *value, void *at)
{
	struct list_head head = {0};

	if (!decode_list_size(d, value, &head.n))
		return false;
	head.items = arena_calloc(d->arena, head.n, f->shape->size);
	for (size_t i = 0; i < head.n; i++) {
		size_t mark = decode_enter_index(d, i);
		json_object *item = json_object_array_get_idx(value, i);

		if (!json_object_is_type(item, json_type_object))
			return decode_fail_type(d, item, "an object");
		if (!decode_shape(d, f->shape, item, (char *)head.items + i * f->shape->size))
			return false;
		decode_leave(d, mark);
	}
	memcpy(at, &head, sizeof(head));
	return true;
}

static void apply_default(const struct field *f, void *at)
{
	switch (f->type) {
	case FT_STRING:
		if (!(f->flags & FF_NULL))
			*(const char **)at = f->def_text ? f->def_text : "";
		break;
	case FT_BOOL:
		*(bool *)at = f->def != 0;
		break;
	case FT_INT:
	case FT_DURATION:
	case FT_TIME:
		*(int64_t *)at = f->def;
		break;
	default:
		break;
	}
}

static bool decode_object(struct decoder *d, const struct field *f, json_object *value, void *at)
{
	if (!json_object_is_type(value, json_type_object))
		return decode_fail_type(d, value, "an object");
	return decode_shape(d, f->shape, value, at);
}

static bool decode_raw(struct decoder *d, json_object *value, const char **out)
{
	const char *text = json_object_to_json_string_ext(value, JSON_C_TO_STRING_PLAIN);
	size_t len = strlen(text);

	if (len > API_STRING_MAX)
		return decode_fail(d, "value of %zu bytes exceeds the limit of %u", len,
				   API_STRING_MAX);
	*out = arena_strndup(d->arena, text, len);
	return true;
}

static bool decode_field(struct decoder *d, const struct field *f, json_object *value, void *base)
{
	void *at = (char *)base + f->offset;

	if (f->flags & FF_RAW)
		return decode_raw(d, value, at);
	if (f->flags & FF_CUSTOM)
		return f->decode(d, value, base);
	switch (f->type) {
	case FT_STRING:
		return decode_text(d, f, value, at);
	case FT_BOOL:
		return decode_bool(d, value, at);
	case FT_INT:
		return decode_number(d, f, value, at);
	case FT_DURATION:
		return decode_duration(d, value, at);
	case FT_TIME:
		return decode_time(d, value, at);
	case FT_STRINGS:
		return decode_strings(d, value, at);
	case FT_MAP:
		return decode_map(d, value, at);
	case FT_OBJECT:
		return decode_object(d, f, value, at);
	case FT_LIST:
		return decode_list(d, f, value, at);
	case FT_CUSTOM:
		return f->decode(d, value, base);
	case FT_INT_OR_STRING_MAP:
		break; /* Unreachable: fields of this type have FF_SKIP or FF_RAW. */
	}
	return true;
}

/* Applies the defaults of an absent field. */
static bool decode_absent(struct decoder *d, const struct field *f, void *base)
{
	void *at = (char *)base + f->offset;

	if (f->flags & FF_SKIP)
		return true;
	if (f->flags & FF_RAW)
		*(const char **)at = "";
	else if (f->type == FT_OBJECT)
		return decode_shape(d, f->shape, NULL, at);
	else
		apply_default(f, at);
	return true;
}

/* Records that a stored value failed to decode, and substitutes another. `value` may be NULL. */
static bool substitute(struct decoder *d, const struct field *f, json_object *value, void *base)
{
	int64_t n;

	if (!(f->flags & FF_FALLBACK)) {
		decode_add_unsupported(d, NULL);
	} else if (f->type == FT_INT && json_integer(value, &n)) {
		n = n < f->min ? f->min : f->max;
		memcpy((char *)base + f->offset, &n, sizeof(n));
		decode_add_unsupported(d, arena_printf(d->arena, "uses %" PRId64 " instead", n));
		return true;
	} else {
		decode_add_unsupported(d, "uses the default instead");
	}
	return decode_absent(d, f, base);
}

/* Decodes field `f` of the object `json`, or applies the field's defaults if `json` is NULL. */
static bool decode_member(struct decoder *d, const struct field *f, json_object *json, void *base)
{
	json_object *value = kube_json_get(json, f->name);
	size_t mark = d->path.len;
	bool ok;

	if (!value && json && (f->flags & FF_REQUIRED)) {
		ok = decode_fail(d, "%s is required", f->name);
	} else if (!value || (f->flags & FF_SKIP)) {
		return decode_absent(d, f, base);
	} else {
		decode_enter(d, f->name);
		ok = decode_field(d, f, value, base);
		if (ok && f->present)
			*(bool *)((char *)base + f->present) = true;
	}
	ok = ok || (d->stored && substitute(d, f, value, base));
	decode_leave(d, mark);
	return ok;
}

bool decode_shape(struct decoder *d, const struct shape *shape, json_object *json, void *base)
{
	for (size_t i = 0; i < shape->n_fields; i++)
		if (!decode_member(d, &shape->fields[i], json, base))
			return false;
	return !json || !shape->finish || shape->finish(d, base);
}
