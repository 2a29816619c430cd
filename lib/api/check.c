/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Validates a JSON value against its kind's schema table and collects all errors, as the API server
 * does on a write. Null fields count as absent, because the API server prunes them.
 */
#include <inttypes.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "lib/api/check.h"
#include "metallb/typo.h"
#include "metallb/xalloc.h"

static void check_value(struct check *c, const struct field *f, json_object *v);

static void add(struct check *c, enum schema_issue_type type, const char *field, const char *fmt,
		va_list ap)
{
	struct arena *a = c->report->arena;

	if (c->report->n_issues == SCHEMA_ISSUES_MAX)
		return;
	_cleanup_free_ char *text = xvasprintf(fmt, ap);

	ARRAY_GROW(c->issues, c->report->n_issues, c->cap_issues);
	c->issues[c->report->n_issues++] =
		(struct schema_issue){type, field, arena_strdup(a, text)};
}

void check_add(struct check *c, enum schema_issue_type type, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	add(c, type, arena_strdup(c->report->arena, buf_str(&c->path.path)), fmt, ap);
	va_end(ap);
}

void check_add_at(struct check *c, const char *member, enum schema_issue_type type, const char *fmt,
		  ...)
{
	size_t mark = decode_enter(&c->path, member);
	va_list ap;

	va_start(ap, fmt);
	add(c, type, arena_strdup(c->report->arena, buf_str(&c->path.path)), fmt, ap);
	va_end(ap);
	decode_leave(&c->path, mark);
}

static void add_type_error(struct check *c, json_object *v, const char *expected)
{
	check_add(c, SCHEMA_TYPE, "must be %s, not %s", expected,
		  json_type_to_name(json_object_get_type(v)));
}

static const char *suggest_field(const struct shape *shape, const char *name)
{
	for (size_t i = 0; i < shape->n_fields; i++)
		if (typo_of(name, strlen(name), shape->fields[i].name))
			return shape->fields[i].name;
	return "";
}

static void add_unknown(struct check *c, const struct shape *shape, const char *name)
{
	size_t mark = decode_enter(&c->path, name);

	if (c->n_unknown < SCHEMA_ISSUES_MAX) {
		ARRAY_GROW(c->unknown, c->n_unknown, c->cap_unknown);
		c->unknown[c->n_unknown++] = arena_strdup(c->report->arena, buf_str(&c->path.path));
		ARRAY_GROW(c->suggestions, c->n_suggestions, c->cap_suggestions);
		c->suggestions[c->n_suggestions++] = suggest_field(shape, name);
	}
	decode_leave(&c->path, mark);
}

static const struct field *shape_find(const struct shape *shape, const char *name)
{
	for (size_t i = 0; i < shape->n_fields; i++)
		if (strcmp(shape->fields[i].name, name) == 0)
			return &shape->fields[i];
	return NULL;
}

void check_shape(struct check *c, const struct shape *shape, json_object *json, bool top)
{
	if (!json_object_is_type(json, json_type_object)) {
		add_type_error(c, json, "an object");
		return;
	}
	for (size_t i = 0; i < shape->n_fields; i++) {
		const struct field *f = &shape->fields[i];
		json_object *v = kube_json_get(json, f->name);

		if (!v) {
			if (f->flags & FF_REQUIRED)
				check_add_at(c, f->name, SCHEMA_REQUIRED, "is required");
			continue;
		}
		size_t mark = decode_enter(&c->path, f->name);

		check_value(c, f, v);
		decode_leave(&c->path, mark);
	}
	json_object_object_foreach(json, key, value)
	{
		if (top && (strcmp(key, "apiVersion") == 0 || strcmp(key, "kind") == 0 ||
			    strcmp(key, "metadata") == 0))
			continue;
		if (value && !shape_find(shape, key))
			add_unknown(c, shape, key);
	}
}

static void check_number(struct check *c, const struct field *f, json_object *v)
{
	int64_t n;

	if (!json_integer(v, &n)) {
		add_type_error(c, v, "a 64-bit integer");
		return;
	}
	if ((f->flags & FF_MIN) && n < f->min)
		check_add(c, SCHEMA_INVALID, "%" PRId64 " is less than %" PRId64, n, f->min);
	if ((f->flags & FF_MAX) && n > f->max)
		check_add(c, SCHEMA_INVALID, "%" PRId64 " is greater than %" PRId64, n, f->max);
	else if ((f->flags & FF_INT32) && (n < INT32_MIN || n > INT32_MAX))
		check_add(c, SCHEMA_INVALID, "%" PRId64 " does not fit in 32 bits", n);
}

/* Counts the code points in a UTF-8 string. */
static int64_t count_chars(const char *s)
{
	int64_t n = 0;

	for (; *s; s++)
		if (((unsigned char)*s & 0xc0) != 0x80)
			n++;
	return n;
}

static void check_text(struct check *c, const struct field *f, json_object *v)
{
	const char *s = json_object_get_string(v);
	const char *const *e = f->enums;
	usec_t time;

	while (e && *e && strcmp(*e, s) != 0)
		e++;
	if (e && !*e)
		check_add(c, SCHEMA_UNSUPPORTED, "unknown value \"%.100s\"", s);
	if (f->type == FT_STRING && (f->flags & FF_MIN) && count_chars(s) < f->min)
		check_add(c, SCHEMA_INVALID, "is shorter than %" PRId64 " characters", f->min);
	if (f->type == FT_STRING && (f->flags & FF_MAX) && count_chars(s) > f->max)
		check_add(c, SCHEMA_TOO_LONG, "is longer than %" PRId64 " characters", f->max);
	if (f->pattern && !pattern_matches(f->pattern, s))
		check_add(c, SCHEMA_INVALID, "\"%.100s\" does not match %s", s, f->pattern);
	if ((f->flags & FF_DATETIME) && !clock_parse_rfc3339(s, &time))
		check_add(c, SCHEMA_INVALID, "\"%.40s\" is not an RFC 3339 timestamp", s);
}

static void check_strings(struct check *c, json_object *v)
{
	for (size_t i = 0; i < json_object_array_length(v); i++) {
		json_object *item = json_object_array_get_idx(v, i);
		size_t mark = decode_enter_index(&c->path, i);

		if (!json_object_is_type(item, json_type_string))
			add_type_error(c, item, "a string");
		decode_leave(&c->path, mark);
	}
}

/* Records an error if element i of an associative list repeats an earlier key. */
static void check_list_keys(struct check *c, const struct field *f, json_object *v, size_t i)
{
	json_object *key = kube_json_get(json_object_array_get_idx(v, i), f->list_key);

	for (size_t j = 0; key && j < i; j++) {
		json_object *other = kube_json_get(json_object_array_get_idx(v, j), f->list_key);

		if (other && json_object_equal(key, other)) {
			check_add(c, SCHEMA_DUPLICATE, "\"%.100s\" is listed twice",
				  json_object_get_string(key));
			return;
		}
	}
}

static void check_objects(struct check *c, const struct field *f, json_object *v)
{
	size_t n = json_object_array_length(v);

	for (size_t i = 0; i < n; i++) {
		size_t mark = decode_enter_index(&c->path, i);

		check_shape(c, f->shape, json_object_array_get_idx(v, i), false);
		if ((f->flags & FF_LISTMAP) && n <= SCHEMA_ISSUES_MAX)
			check_list_keys(c, f, v, i);
		decode_leave(&c->path, mark);
	}
}

static void check_map(struct check *c, json_object *v, bool numbers)
{
	json_object_object_foreach(v, key, item)
	{
		size_t mark = decode_enter(&c->path, key);
		bool number = numbers && json_object_is_type(item, json_type_int);

		if (item && !number && !json_object_is_type(item, json_type_string))
			add_type_error(c, item, numbers ? "an integer or a string" : "a string");
		decode_leave(&c->path, mark);
	}
}

/* JSON type that a field has on the wire. */
static const struct {
	enum json_type type;
	const char *name;
} wire[] = {
	[FT_STRING] = {json_type_string, "a string"},
	[FT_BOOL] = {json_type_boolean, "a boolean"},
	[FT_DURATION] = {json_type_string, "a string"},
	[FT_TIME] = {json_type_string, "a string"},
	[FT_STRINGS] = {json_type_array, "a list"},
	[FT_MAP] = {json_type_object, "an object"},
	[FT_OBJECT] = {json_type_object, "an object"},
	[FT_LIST] = {json_type_array, "a list"},
	[FT_INT_OR_STRING_MAP] = {json_type_object, "an object"},
};

static void check_value(struct check *c, const struct field *f, json_object *v)
{
	if (f->type == FT_CUSTOM)
		return;
	if (f->type == FT_INT) {
		check_number(c, f, v);
		return;
	}
	if (!json_object_is_type(v, wire[f->type].type)) {
		add_type_error(c, v, wire[f->type].name);
		return;
	}
	if ((f->flags & FF_MIN_ONE) && json_object_array_length(v) == 0)
		check_add(c, SCHEMA_INVALID, "must have at least one element");
	switch (f->type) {
	case FT_STRING:
	case FT_DURATION:
	case FT_TIME:
		check_text(c, f, v);
		break;
	case FT_STRINGS:
		check_strings(c, v);
		break;
	case FT_MAP:
	case FT_INT_OR_STRING_MAP:
		check_map(c, v, f->type == FT_INT_OR_STRING_MAP);
		break;
	case FT_OBJECT:
		check_shape(c, f->shape, v, false);
		break;
	case FT_LIST:
		check_objects(c, f, v);
		break;
	default:
		break;
	}
}

void api_schema_check(enum api_kind kind, json_object *json, json_object *old,
		      struct schema_report *report)
{
	struct check c = {.report = report};
	const char *version = kube_json_str(json, "apiVersion");

	*report = (struct schema_report){.arena = arena_new()};
	if (json_object_is_type(json, json_type_object)) {
		check_metadata(&c, json, kind);
		if (kind <= API_METALLB)
			check_shape(&c, schema_metallb_shape(kind, version), json, true);
		if (report->n_issues == 0)
			check_rules(&c, kind, version, json, old);
	} else {
		add_type_error(&c, json, "an object");
	}
	report->issues =
		arena_memdup(report->arena, c.issues, report->n_issues * sizeof(*c.issues));
	report->unknown.items =
		arena_memdup(report->arena, c.unknown, c.n_unknown * sizeof(*c.unknown));
	report->unknown.n = c.n_unknown;
	report->suggestions.items = arena_memdup(report->arena, c.suggestions,
						 c.n_suggestions * sizeof(*c.suggestions));
	report->suggestions.n = c.n_suggestions;
	free(c.issues);
	free(c.unknown);
	free(c.suggestions);
	buf_fini(&c.path.path);
}

void schema_report_fini(struct schema_report *report)
{
	report->arena = arena_free(report->arena);
}
