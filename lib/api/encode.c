/*
 * Encodes a decoded object as JSON, using the decoder's schema tables. Optional fields with default
 * values are omitted. Decoding the output yields an equal object. No I/O.
 */
#include <inttypes.h>
#include <string.h>

#include "lib/api/core.h"
#include "lib/api/schema.h"
#include "metallb/duration.h"

void encode_name(struct buf *out, const char *name)
{
	char last = out->len ? out->data[out->len - 1] : '{';

	if (last != '{' && last != '[')
		buf_add_char(out, ',');
	if (!name)
		return;
	buf_add_json_str(out, name, strlen(name));
	buf_add_char(out, ':');
}

void encode_string(struct buf *out, const char *name, const char *value)
{
	encode_name(out, name);
	buf_add_json_str(out, value, strlen(value));
}

void encode_objects(struct buf *out, const char *name, const char *head, const char *member,
		    const struct strs *values)
{
	encode_name(out, name);
	buf_add_char(out, '[');
	for (size_t i = 0; i < values->n; i++) {
		encode_name(out, NULL);
		buf_printf(out, "{%s", head);
		encode_string(out, member, values->items[i]);
		buf_add_char(out, '}');
	}
	buf_add_char(out, ']');
}

static void encode_strings(struct buf *out, const char *name, const struct strs *list)
{
	encode_name(out, name);
	buf_add_char(out, '[');
	for (size_t i = 0; i < list->n; i++)
		encode_string(out, NULL, list->items[i]);
	buf_add_char(out, ']');
}

static void encode_map(struct buf *out, const char *name, const struct labels *map)
{
	encode_name(out, name);
	buf_add_char(out, '{');
	for (size_t i = 0; i < map->n; i++)
		encode_string(out, map->items[i].key, map->items[i].value);
	buf_add_char(out, '}');
}

static void encode_members(struct buf *out, const struct shape *shape, const void *base);

static void encode_list(struct buf *out, const struct field *f, const void *at)
{
	const struct {
		const char *items;
		size_t n;
	} *list = at;

	encode_name(out, f->name);
	buf_add_char(out, '[');
	for (size_t i = 0; i < list->n; i++) {
		encode_name(out, NULL);
		buf_add_char(out, '{');
		encode_members(out, f->shape, list->items + i * f->shape->size);
		buf_add_char(out, '}');
	}
	buf_add_char(out, ']');
}

/*
 * Encodes a nested object. An empty object is omitted unless the field is required or was recorded
 * as present during decoding.
 */
static void encode_object(struct buf *out, const struct field *f, const void *base)
{
	size_t before = out->len, start;
	bool wanted = f->flags & FF_REQUIRED;

	if (f->present) {
		wanted = *(const bool *)((const char *)base + f->present);
		if (!wanted)
			return;
	}
	encode_name(out, f->name);
	buf_add_char(out, '{');
	start = out->len;
	encode_members(out, f->shape, (const char *)base + f->offset);
	buf_add_char(out, '}');
	if (wanted || out->len > start + 1)
		return;
	out->len = before;
	out->data[before] = '\0';
}

static void encode_text(struct buf *out, const struct field *f, const char *value)
{
	const char *absent = f->flags & FF_NULL ? NULL : f->def_text ? f->def_text : "";

	if (value && ((f->flags & FF_REQUIRED) || !absent || strcmp(value, absent) != 0))
		encode_string(out, f->name, value);
}

static void encode_number(struct buf *out, const struct field *f, int64_t value)
{
	char text[40];

	if (value == f->def && !(f->flags & FF_REQUIRED))
		return;
	if (f->type == FT_DURATION) {
		encode_string(out, f->name, duration_format(value, text));
	} else if (f->type == FT_TIME) {
		encode_string(out, f->name, clock_format_rfc3339_micro(value, text));
	} else {
		encode_name(out, f->name);
		buf_printf(out, "%" PRId64, value);
	}
}

static void encode_field(struct buf *out, const struct field *f, const void *base)
{
	const void *at = (const char *)base + f->offset;
	bool required = f->flags & FF_REQUIRED;

	switch (f->type) {
	case FT_STRING:
		encode_text(out, f, *(const char *const *)at);
		break;
	case FT_BOOL:
		if (required || *(const bool *)at != (f->def != 0)) {
			encode_name(out, f->name);
			buf_add_str(out, *(const bool *)at ? "true" : "false");
		}
		break;
	case FT_INT:
	case FT_DURATION:
	case FT_TIME:
		encode_number(out, f, *(const int64_t *)at);
		break;
	case FT_STRINGS:
		if (required || ((const struct strs *)at)->n > 0)
			encode_strings(out, f->name, at);
		break;
	case FT_MAP:
		if (required || ((const struct labels *)at)->n > 0)
			encode_map(out, f->name, at);
		break;
	case FT_OBJECT:
		encode_object(out, f, base);
		break;
	case FT_LIST:
		if (required || ((const struct strs *)at)->n > 0)
			encode_list(out, f, at);
		break;
	case FT_CUSTOM:
	case FT_INT_OR_STRING:
	case FT_INT_OR_STRING_MAP:
		break; /* handled in encode_members() */
	}
}

static void encode_members(struct buf *out, const struct shape *shape, const void *base)
{
	for (size_t i = 0; i < shape->n_fields; i++) {
		const struct field *f = &shape->fields[i];
		const void *at = (const char *)base + f->offset;

		if (f->flags & FF_SKIP)
			continue;
		if (f->encode) {
			f->encode(out, base);
		} else if (f->flags & FF_RAW) {
			const char *text = *(const char *const *)at;

			if (text[0]) {
				encode_name(out, f->name);
				buf_add_str(out, text);
			}
		} else {
			encode_field(out, f, base);
		}
	}
}

void api_encode(const struct api_object *obj, struct buf *out)
{
	const struct api_kind_info *info = api_kind_info(obj->kind);
	const struct shape *shape = schema_shape(obj->kind, "");

	if (slice_is_endpoints(obj))
		buf_add_str(out, "{\"apiVersion\":\"v1\",\"kind\":\"Endpoints\"");
	else
		buf_printf(out, "{\"apiVersion\":\"%s%s%s\",\"kind\":\"%s\"", info->group,
			   info->group[0] ? "/" : "", info->version, info->kind);
	buf_add_str(out, ",\"metadata\":{");
	encode_members(out, &schema_metadata, &obj->meta);
	buf_add_char(out, '}');
	encode_members(out, shape, obj);
	buf_add_char(out, '}');
}
