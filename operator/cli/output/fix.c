/* SPDX-License-Identifier: Apache-2.0 */
#include "operator/cli/output/fix.h"

#include <assert.h>
#include <string.h>

#define WORD_CHARS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_"

void fix_fini(struct fix *fix)
{
	buf_fini(&fix->text);
	buf_fini(&fix->command);
}

static bool starts_with(const char *text, const char *prefix)
{
	return strncmp(text, prefix, strlen(prefix)) == 0;
}

static bool consists_of(const char *text, const char *chars)
{
	return text[strspn(text, chars)] == '\0';
}

static bool is_name(const char *text)
{
	return strspn(text, WORD_CHARS) > 0 && consists_of(text, WORD_CHARS ".:-");
}

/* Returns whether escape_prose() keeps the character at `c`, unless it is the first one. */
static bool is_kept(const char *c)
{
	return *c >= ' ' && *c <= '~' && !starts_with(c, "  ");
}

static void add_quoted(const char *text, struct buf *out)
{
	bool in_quotes = false;

	for (const char *c = text; *c; c++) {
		bool literal = is_kept(c) && *c != '\'';

		if (literal != in_quotes)
			buf_add_char(out, '\'');
		in_quotes = literal;
		if (literal)
			buf_add_char(out, *c);
		else if (*c == '\'')
			buf_add_str(out, "\\'");
		else
			buf_printf(out, "$'\\%03o'", (unsigned char)*c);
	}
	if (in_quotes)
		buf_add_char(out, '\'');
}

void fix_quote(const char *text, struct buf *out)
{
	if (!*text)
		buf_add_str(out, "''");
	else if (*text != '=' && consists_of(text, WORD_CHARS ".:-/,=@")) /* zsh expands =word */
		buf_add_str(out, text);
	else
		add_quoted(text, out);
}

void fix_vsuggest(struct fix *fix, const char *kubectl_flags, const char *fmt, va_list ap)
{
	const char *flags = kubectl_flags && starts_with(fmt, "kubectl ") ? kubectl_flags : "";
	struct buf *out = &fix->command;
	bool valid = true;

	buf_clear(out);
	while (*fmt) {
		if (starts_with(fmt, " | ")) {
			buf_add_str(out, flags);
			flags = "";
		}
		if (starts_with(fmt, "'%s'")) {
			fix_quote(va_arg(ap, const char *), out);
			fmt += strlen("'%s'");
		} else if (starts_with(fmt, "%s")) {
			const char *name = va_arg(ap, const char *);

			valid &= is_name(name);
			buf_add_str(out, name);
			fmt += strlen("%s");
		} else if (starts_with(fmt, "%d")) {
			buf_printf(out, "%d", va_arg(ap, int));
			fmt += strlen("%d");
		} else {
			assert(*fmt != '%');
			buf_add_char(out, *fmt++);
		}
	}
	buf_add_str(out, flags);
	if (!valid)
		buf_clear(out);
}

void fix_suggest(struct fix *fix, const char *kubectl_flags, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	fix_vsuggest(fix, kubectl_flags, fmt, ap);
	va_end(ap);
}
