#include "operator/cli/output/terminal.h"

#include <stdarg.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "metallb/xalloc.h"
#include "operator/cli/output/escape.h"

void terminal_printf(FILE *to, const char *fmt, ...)
{
	bool ends_line = *fmt && fmt[strlen(fmt) - 1] == '\n';
	_cleanup_(buf_fini) struct buf safe = {0};
	va_list ap;

	va_start(ap, fmt);
	_cleanup_free_ char *text = xvasprintf(fmt, ap);

	va_end(ap);
	escape_text(text, ends_line ? strlen(text) - 1 : strlen(text), &safe);
	fprintf(to, "%s%s", buf_str(&safe), ends_line ? "\n" : "");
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
