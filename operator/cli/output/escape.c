#include "operator/cli/output/escape.h"

#include <stdbool.h>

#include "metallb/json.h"
#include "metallb/utf8.h"
#include "metallb/xalloc.h"

static bool is_control(unsigned c)
{
	return c < 0x20 || (c >= 0x7f && c <= 0x9f) || (c >= 0x2028 && c <= 0x202e) ||
	       (c >= 0x2066 && c <= 0x2069);
}

void escape_text(const char *text, size_t len, struct buf *out)
{
	for (size_t at = 0; at < len;) {
		const uint8_t *s = (const uint8_t *)text + at;
		size_t n = utf8_len(s, len - at);
		unsigned c = n > 1 ? s[0] & (0x7fu >> n) : s[0];

		for (size_t i = 1; i < n; i++)
			c = c << 6 | (s[i] & 0x3fu);
		if (n == 0)
			buf_add_str(out, "\\ufffd");
		else if (c == '\n')
			buf_add_str(out, "\\n");
		else if (is_control(c))
			buf_printf(out, "\\u%04x", c);
		else
			buf_add(out, s, n);
		at += n ? n : 1;
	}
}

static int copy_escaped(json_object *from, json_object *parent, const char *key, size_t index,
			json_object **to)
{
	_cleanup_(buf_fini) struct buf text = {0};

	if (!json_object_is_type(from, json_type_string))
		return json_c_shallow_copy_default(from, parent, key, index, to);
	escape_text(json_object_get_string(from), (size_t)json_object_get_string_len(from), &text);
	*to = json_new("%s", buf_str(&text));
	return 1;
}

json_object *escape_values(json_object *value)
{
	json_object *copy = NULL;

	json_object_deep_copy(value, &copy, copy_escaped);
	return copy;
}
