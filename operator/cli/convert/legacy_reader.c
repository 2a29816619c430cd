/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads values of the legacy configuration. On error, parses the text again to find the line.
 */
#include "operator/cli/convert/legacy_reader.h"

#include <ctype.h>
#include <stdarg.h>
#include <string.h>

#include "metallb/duration.h"
#include "metallb/json.h"
#include "metallb/table.h"
#include "metallb/xalloc.h"
#include "metallb/yaml.h"

bool legacy_fail(struct legacy_reader *reader, const char *fmt, ...)
{
	const char *path = buf_str(&reader->path);
	size_t line = *path ? yaml_line_of(reader->text, reader->len, path) : 1;
	va_list ap;

	va_start(ap, fmt);
	_cleanup_free_ char *why = xvasprintf(fmt, ap);

	va_end(ap);
	if (line == 0)
		return err_set(reader->err, "%s: %s", path, why);
	return err_set(reader->err, "line %zu: %s%s%s", line, path, *path ? ": " : "", why);
}

size_t legacy_enter_key(struct legacy_reader *reader, const char *key)
{
	size_t before = reader->path.len;

	buf_printf(&reader->path, "%s%s", before ? "." : "", key);
	return before;
}

size_t legacy_enter_item(struct legacy_reader *reader, size_t i)
{
	size_t before = reader->path.len;

	buf_printf(&reader->path, "[%zu]", i);
	return before;
}

void legacy_leave(struct legacy_reader *reader, size_t before)
{
	buf_truncate(&reader->path, before);
}

/* ---- values ---- */

/*
 * Parses a number from 0 to `max`. Accepts every YAML 1.1 notation, such as 0x10, 0100, 64_512 and
 * 6.5e+4; fractions are dropped.
 */
static bool read_number(struct legacy_reader *reader, const char *s, uint64_t max,
			json_object **out)
{
	struct err err;
	json_object *parsed = yaml_parse_one(s, strlen(s), &err);
	bool numeric = json_object_is_type(parsed, json_type_int) ||
		       json_object_is_type(parsed, json_type_double);
	double v = json_object_get_double(parsed);

	json_object_put(parsed);
	if (!numeric || !(v >= 0))
		return legacy_fail(reader, "must be a non-negative number");
	if (v > (double)max)
		return legacy_fail(reader, "is larger than %llu", (unsigned long long)max);
	*out = json_new("%jd", (int64_t)v);
	return true;
}

/* Accepts all YAML 1.1 spellings of booleans. */
static bool read_bool(struct legacy_reader *reader, const char *s, json_object **out)
{
	static const char *const words[2][4] = {{"false", "no", "off", "n"},
						{"true", "yes", "on", "y"}};

	for (unsigned v = 0; v < 2; v++)
		for (size_t i = 0; i < ARRAY_SIZE(words[v]); i++)
			if (strcasecmp(words[v][i], s) == 0) {
				*out = json_boolean(v == 1);
				return true;
			}
	return legacy_fail(reader, "\"%.100s\" is neither true nor false", s);
}

static bool read_duration(struct legacy_reader *reader, const char *s, json_object **out)
{
	int64_t ns;
	char text[40];

	if (!duration_parse(s, &ns))
		return legacy_fail(reader, "\"%.100s\" is not a duration such as 90s", s);
	*out = json_new("%s", duration_format(ns, text));
	return true;
}

static bool has_nul(json_object *v)
{
	return strlen(json_object_get_string(v)) != (size_t)json_object_get_string_len(v);
}

bool legacy_require_string(struct legacy_reader *reader, json_object *v)
{
	if (!json_object_is_type(v, json_type_string))
		return legacy_fail(reader, "must be a string");
	return !has_nul(v) || legacy_fail(reader, "contains a NUL byte");
}

/*
 * Removes leading zeros from an IPv4 address. Go before 1.17 read IPv4 octets with leading zeros as
 * decimal; current parsers reject them.
 */
static json_object *normalize_ip(const char *s)
{
	_cleanup_(buf_fini) struct buf out = {0};
	bool ipv4 = !strchr(s, ':'), in_number = false;

	for (; *s; s++) {
		if (ipv4 && !in_number && s[0] == '0' && isdigit((unsigned char)s[1]))
			continue;
		in_number = isdigit((unsigned char)*s);
		buf_add_char(&out, *s);
	}
	return json_new("%s", buf_str(&out));
}

void legacy_drop_duplicates(json_object *list)
{
	_cleanup_(table_fini) struct table seen = {0};

	for (size_t i = 0; i < json_count(list);) {
		if (table_set(&seen, json_object_to_json_string(json_item(list, i)), list))
			json_object_array_del_idx(list, i, 1);
		else
			i++;
	}
}

static bool read_strings(struct legacy_reader *reader, json_object *v, bool ips, json_object **out)
{
	if (!json_object_is_type(v, json_type_array))
		return legacy_fail(reader, "must be a list");
	_cleanup_(json_putp) json_object *list = json_new("[]");

	for (size_t i = 0; i < json_count(v); i++) {
		json_object *item = json_item(v, i);
		size_t before = legacy_enter_item(reader, i);

		if (!legacy_require_string(reader, item))
			return false;
		json_append(list, "%p",
			    ips ? normalize_ip(json_object_get_string(item))
				: json_object_get(item));
		legacy_leave(reader, before);
	}
	legacy_drop_duplicates(list);
	*out = json_object_get(list);
	return true;
}

/*
 * Converts `v` to the type of field `f`. Leaves *out NULL for an empty string that MetalLB treated
 * as unset.
 */
static bool read_value(struct legacy_reader *reader, const struct legacy_field *f, json_object *v,
		       json_object **out)
{
	if (f->type == LEGACY_STRINGS || f->type == LEGACY_IPS)
		return read_strings(reader, v, f->type == LEGACY_IPS, out);
	if (!legacy_require_string(reader, v))
		return false;
	const char *s = json_object_get_string(v);

	switch (f->type) {
	case LEGACY_NUMBER:
		return read_number(reader, s, f->max, out);
	case LEGACY_BOOL:
		return read_bool(reader, s, out);
	case LEGACY_DURATION:
		return !*s || read_duration(reader, s, out);
	case LEGACY_IP:
		*out = *s ? normalize_ip(s) : NULL;
		return true;
	default:
		*out = json_object_get(v);
		return true;
	}
}

static const struct legacy_field *find_field(const struct legacy_field *fields, const char *key)
{
	for (; fields->key; fields++)
		if (strcmp(fields->key, key) == 0)
			return fields;
	return NULL;
}

bool legacy_read_fields(struct legacy_reader *reader, const struct legacy_field *fields,
			json_object *in, json_object *out)
{
	if (!in)
		return true; /* an empty list item has all the defaults */
	if (!json_object_is_type(in, json_type_object))
		return legacy_fail(reader, "must be a map");
	json_object_object_foreach(in, key, v)
	{
		const struct legacy_field *f = find_field(fields, key);
		size_t before = legacy_enter_key(reader, key);
		json_object *converted = NULL;

		if (!f)
			return legacy_fail(reader, "unknown key");
		/* A null value counts as absent. */
		if (v && f->type != LEGACY_CUSTOM) {
			if (!read_value(reader, f, v, &converted))
				return false;
			if (converted)
				json_set(out, "{%s:%p}", f->to, converted);
		}
		legacy_leave(reader, before);
	}
	return true;
}

bool legacy_each(struct legacy_reader *reader, json_object *in, const char *key, legacy_item_fn fn,
		 void *user)
{
	json_object *list = kube_json_get(in, key);
	size_t outer = legacy_enter_key(reader, key);

	if (list && !json_object_is_type(list, json_type_array))
		return legacy_fail(reader, "must be a list");
	for (size_t i = 0; list && i < json_count(list); i++) {
		size_t before = legacy_enter_item(reader, i);

		if (!fn(reader, json_item(list, i), user))
			return false;
		legacy_leave(reader, before);
	}
	legacy_leave(reader, outer);
	return true;
}
