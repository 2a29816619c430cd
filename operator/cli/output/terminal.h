/* SPDX-License-Identifier: Apache-2.0 */
/*
 * All output of kubectl-metallb goes through these functions, because annotations, conditions and
 * Events are written by tenants and may contain control characters.
 */
#ifndef CLI_OUTPUT_TERMINAL_H
#define CLI_OUTPUT_TERMINAL_H

#include <stdio.h>

/*
 * Like fprintf(), but applies escape_prose() to all but the indentation at the start of `fmt` and a
 * newline at its end. Start each line with text of our own, or with a name that the API server has
 * validated.
 */
void terminal_printf(FILE *to, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
/* Likewise, but escapes only control characters. For JSON, YAML, file names and padded columns. */
void terminal_printf_verbatim(FILE *to, const char *fmt, ...) __attribute__((format(printf, 2, 3)));

/*
 * Writes to stdout unchanged. Only for the program's own text and for text that is already escaped.
 */
void terminal_write_trusted(const char *text);
/* Prints an error to stderr. Returns 2, the exit status of a command that failed to run. */
int terminal_fail(const char *message);
/* Returns whether stdout is a terminal and NO_COLOR is unset or empty. */
bool terminal_has_color(void);

#endif
