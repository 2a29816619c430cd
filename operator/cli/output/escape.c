/* SPDX-License-Identifier: Apache-2.0 */
#include "operator/cli/output/escape.h"

#include <string.h>

#include "metallb/json.h"
#include "metallb/utf8.h"
#include "metallb/xalloc.h"

static bool is_control(unsigned c)
{
	return c < 0x20 || (c >= 0x7f && c <= 0x9f) || (c >= 0x2028 && c <= 0x202e) ||
	       (c >= 0x2066 && c <= 0x2069);
}

static void escape(const char *text, size_t len, bool prose, struct buf *out)
{
	size_t start = 0; /* of the unchanged text that is still to be appended */

	for (size_t at = 0; at < len;) {
		unsigned c;
		size_t n = utf8_decode(text + at, len - at, &c);
		bool is_padding = c == ' ' && (at == 0 || text[at - 1] == ' ');
		bool is_escaped = n == 0 || is_control(c) || (prose && c > '~');

		n = n ? n : 1;
		if (is_escaped || (prose && is_padding)) {
			buf_add(out, text + start, at - start);
			start = at + n;
		}
		if (is_escaped)
			utf8_escape(text + at, n, out);
		at += n;
	}
	buf_add(out, text + start, len - start);
}

void escape_text(const char *text, size_t len, struct buf *out)
{
	escape(text, len, false, out);
}

void escape_prose(const char *text, size_t len, struct buf *out)
{
	escape(text, len, true, out);
}

static json_object *escape_members(json_object *object)
{
	json_object *copy = json_new("{}");

	json_object_object_foreach(object, key, value)
	{
		_cleanup_(buf_fini) struct buf name = {0};

		escape_prose(key, strlen(key), &name);
		json_set(copy, "{%s:%p}", buf_str(&name), escape_values(value));
	}
	return copy;
}

static json_object *escape_items(json_object *array)
{
	json_object *copy = json_new("[]");

	for (size_t i = 0; i < json_object_array_length(array); i++)
		json_append(copy, "%p", escape_values(json_object_array_get_idx(array, i)));
	return copy;
}

json_object *escape_values(json_object *value)
{
	_cleanup_(buf_fini) struct buf text = {0};

	switch (json_object_get_type(value)) {
	case json_type_object:
		return escape_members(value);
	case json_type_array:
		return escape_items(value);
	case json_type_string:
		escape_prose(json_object_get_string(value),
			     (size_t)json_object_get_string_len(value), &text);
		return json_new("%s", buf_str(&text));
	default:
		return json_object_get(value);
	}
}
