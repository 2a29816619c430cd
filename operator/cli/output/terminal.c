/* SPDX-License-Identifier: Apache-2.0 */
#include "operator/cli/output/terminal.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "metallb/xalloc.h"
#include "operator/cli/output/escape.h"

__attribute__((format(printf, 3, 0))) static void
print(FILE *to, void (*escape)(const char *, size_t, struct buf *), const char *fmt, va_list ap)
{
	bool ends_line = *fmt && fmt[strlen(fmt) - 1] == '\n';
	size_t indent = strspn(fmt, " ");
	_cleanup_free_ char *text = xvasprintf(fmt + indent, ap);
	_cleanup_(buf_fini) struct buf safe = {0};

	escape(text, ends_line ? strlen(text) - 1 : strlen(text), &safe);
	fprintf(to, "%*s%s%s", (int)indent, "", buf_str(&safe), ends_line ? "\n" : "");
}

void terminal_printf(FILE *to, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	print(to, escape_prose, fmt, ap);
	va_end(ap);
}

void terminal_printf_verbatim(FILE *to, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	print(to, escape_text, fmt, ap);
	va_end(ap);
}

void terminal_write_trusted(const char *text)
{
	fputs(text, stdout);
}

int terminal_fail(const char *message)
{
	terminal_printf(stderr, "kubectl-metallb: %s\n", message);
	return 2;
}

bool terminal_has_color(void)
{
	const char *no_color = getenv("NO_COLOR");

	return isatty(STDOUT_FILENO) && !(no_color && *no_color);
}
