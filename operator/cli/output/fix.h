/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The remedy for a problem: advice, and a command that can be pasted into bash or zsh. Every
 * command that the plugin suggests is built here, because its values may come from tenants and
 * nodes. No I/O.
 */
#ifndef CLI_OUTPUT_FIX_H
#define CLI_OUTPUT_FIX_H

#include "metallb/buf.h"

/* Zero-initialize. Either member may stay empty. */
struct fix {
	struct buf text;    /* contains no command, and nothing that a tenant or a node wrote */
	struct buf command; /* set by fix_suggest() */
};

void fix_fini(struct fix *fix);

/*
 * Sets the command. `fmt` supports only these conversions:
 *
 *   %d     a number
 *   %s     a name or an IP: letters, digits, and "_.:-", but none of the last three at the start
 *   '%s'   any text as the value of a flag, which is quoted as needed
 *
 * If a name is invalid, the command stays empty. Quoting would not be enough, since the program
 * could still take the name for a flag or a path.
 *
 * A command that starts with "kubectl" also gets `kubectl_flags` (see cli_connect()), unless that
 * is NULL. In a pipeline, only the first command may access the cluster.
 */
void fix_suggest(struct fix *fix, const char *kubectl_flags, const char *fmt, ...)
	__attribute__((format(printf, 3, 4)));
void fix_vsuggest(struct fix *fix, const char *kubectl_flags, const char *fmt, va_list ap)
	__attribute__((format(printf, 3, 0)));

/* Appends `text` as one word of a command, in a form that escape_prose() does not change. */
void fix_quote(const char *text, struct buf *out);

#endif
