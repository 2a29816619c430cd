/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Makes untrusted text safe to show. No I/O.
 */
#ifndef CLI_OUTPUT_ESCAPE_H
#define CLI_OUTPUT_ESCAPE_H

#include "metallb/buf.h"

struct json_object;

/*
 * Appends `len` bytes of text, replacing C0 and C1 controls, DEL, Unicode line separators,
 * bidirectional overrides and invalid UTF-8 with JSON escape sequences. Backslashes are kept, so
 * escaping is idempotent, and a line of JSON or of quoted YAML keeps its meaning.
 */
void escape_text(const char *text, size_t len, struct buf *out);

/*
 * Like escape_text(), for text that people read. Also escapes everything but ASCII, and drops
 * leading and repeated spaces. The text thus cannot hide characters, or indent itself like a line
 * of the plugin, even if the terminal wraps it.
 */
void escape_prose(const char *text, size_t len, struct buf *out);

/* Returns a deep copy with escape_prose() applied to all strings. The caller owns the copy. */
struct json_object *escape_values(struct json_object *value);

#endif
