/* SPDX-License-Identifier: Apache-2.0 */
#include "metallb/utf8.h"

#include <string.h>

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

static void add_code_point(struct buf *out, unsigned c)
{
	static const uint8_t lead[] = {0, 0xc0, 0xe0, 0xf0};
	unsigned more = (unsigned)((c >= 0x80) + (c >= 0x800) + (c >= 0x10000));

	buf_add_char(out, (char)(lead[more] | c >> 6 * more));
	while (more-- > 0)
		buf_add_char(out, (char)(0x80 | (c >> 6 * more & 0x3f)));
}

/* Decodes UTF-16 (RFC 2781, section 2.2). `s` starts with the byte order mark. */
static void from_utf16(const uint8_t *s, size_t n, struct buf *out)
{
	size_t high = s[0] == 0xff, low = !high;

	for (size_t at = 2; at < n; at += 2) {
		unsigned c = at + 1 < n ? 256u * s[at + high] + s[at + low] : 0xfffd;
		unsigned next = at + 3 < n ? 256u * s[at + 2 + high] + s[at + 2 + low] : 0;

		if ((c & 0xfc00) == 0xd800 && (next & 0xfc00) == 0xdc00) {
			c = 0x10000 + ((c & 0x3ff) << 10 | (next & 0x3ff));
			at += 2;
		}
		add_code_point(out, (c & ~0x7ffu) == 0xd800 ? 0xfffd : c);
	}
}

void utf8_repair(const char *text, size_t n, struct buf *out)
{
	const uint8_t *s = (const uint8_t *)text;
	size_t start = 0;

	for (size_t at = 0, len; at < n; at += len ? len : 1) {
		len = utf8_len(s + at, n - at);
		if (len > 0)
			continue;
		buf_add(out, s + start, at - start);
		add_code_point(out, 0xfffd);
		start = at + 1;
	}
	buf_add(out, s + start, n - start);
}

void utf8_transcode(struct buf *text)
{
	const uint8_t *s = (const uint8_t *)buf_str(text);
	struct buf out = {0};

	if (text->len >= 3 && memcmp(s, "\xef\xbb\xbf", 3) == 0)
		buf_add(&out, s + 3, text->len - 3);
	else if (text->len >= 2 && (memcmp(s, "\xff\xfe", 2) == 0 || memcmp(s, "\xfe\xff", 2) == 0))
		from_utf16(s, text->len, &out);
	else
		utf8_repair(buf_str(text), text->len, &out);
	buf_fini(text);
	*text = out;
}
