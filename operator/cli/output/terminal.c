#include "operator/cli/output/terminal.h"

#include <stdarg.h>
#include <stdbool.h>
#include <string.h>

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
	escape_text(text, strlen(text) - ends_line, &safe);
	fprintf(to, "%s%s", buf_str(&safe), ends_line ? "\n" : "");
}

void terminal_write_trusted(const char *text)
{
	fputs(text, stdout);
}
