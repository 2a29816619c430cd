/* SPDX-License-Identifier: Apache-2.0 */
#include "metallb/utf8.h"

#include <stdbool.h>

#include "metallb/buf.h"

size_t utf8_len(const uint8_t *s, size_t n)
{
	uint8_t lo = 0x80, hi = 0xbf;
	size_t len;

	if (s[0] < 0x80)
		return 1;
	if (s[0] >= 0xc2 && s[0] <= 0xdf)
		len = 2;
	else if ((s[0] & 0xf0) == 0xe0)
		len = 3;
	else if (s[0] >= 0xf0 && s[0] <= 0xf4)
		len = 4;
	else
		return 0;
	if (n < len)
		return 0;
	if (s[0] == 0xe0)
		lo = 0xa0;
	else if (s[0] == 0xed)
		hi = 0x9f;
	else if (s[0] == 0xf0)
		lo = 0x90;
	else if (s[0] == 0xf4)
		hi = 0x8f;
	if (s[1] < lo || s[1] > hi)
		return 0;
	for (size_t i = 2; i < len; i++)
		if ((s[i] & 0xc0) != 0x80)
			return 0;
	return len;
}

size_t utf8_decode(const char *s, size_t n, unsigned *c)
{
	const uint8_t *bytes = (const uint8_t *)s;
	size_t len = utf8_len(bytes, n);

	*c = len > 1 ? bytes[0] & (0x7fu >> len) : bytes[0];
	for (size_t i = 1; i < len; i++)
		*c = *c << 6 | (bytes[i] & 0x3fu);
	return len;
}

static bool is_space(unsigned c)
{
	return (c >= '\t' && c <= '\r') || c == ' ' || c == 0x85 || c == 0xa0 || c == 0x1680 ||
	       (c >= 0x2000 && c <= 0x200a) || c == 0x2028 || c == 0x2029 || c == 0x202f ||
	       c == 0x205f || c == 0x3000;
}

size_t utf8_trim(const char **s, size_t n)
{
	size_t start = 0, end = 0;

	for (size_t at = 0; at < n;) {
		unsigned c;
		size_t len = utf8_decode(*s + at, n - at, &c);

		at += len ? len : 1;
		if (len == 0 || !is_space(c))
			end = at;
		else if (end == 0)
			start = at;
	}
	*s += start;
	return end > 0 ? end - start : 0;
}

void utf8_escape(const char *s, size_t n, struct buf *out)
{
	for (size_t at = 0; at < n;) {
		unsigned c;
		size_t len = utf8_decode(s + at, n - at, &c);

		if (len == 0)
			buf_add_str(out, "\\ufffd");
		else if (c == '\n')
			buf_add_str(out, "\\n");
		else if (c < ' ' || c > '~')
			buf_printf(out, c > 0xffff ? "\\U%08x" : "\\u%04x", c);
		else
			buf_add(out, s + at, 1);
		at += len ? len : 1;
	}
}
