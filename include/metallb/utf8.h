/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Validates, trims, escapes and converts to UTF-8 (RFC 3629). No I/O.
 */
#ifndef METALLB_UTF8_H
#define METALLB_UTF8_H

#include <stddef.h>
#include <stdint.h>

struct buf;

/*
 * Returns the length in bytes of the first character of `s` (n > 0 bytes), or 0 if it is invalid.
 */
size_t utf8_len(const uint8_t *s, size_t n);
/* Like utf8_len(), and sets *c to the code point if the character is valid. */
size_t utf8_decode(const char *s, size_t n, unsigned *c);
/*
 * Advances *s over the leading whitespace of n bytes, and returns the length without the trailing
 * whitespace. As in Go's strings.TrimSpace(), whitespace is Unicode's property White_Space.
 */
size_t utf8_trim(const char **s, size_t n);
/*
 * Appends n bytes of text, with an escape sequence such as \u00a0 for each character that is not
 * printable ASCII. Backslashes are kept, so escaping is idempotent.
 */
void utf8_escape(const char *s, size_t n, struct buf *out);
/* Appends n bytes of text, with U+FFFD in place of each invalid byte. */
void utf8_repair(const char *text, size_t n, struct buf *out);
/*
 * Converts a file's content to UTF-8 as kubectl does, and removes its byte order mark. The content
 * is UTF-16 if the mark says so. Invalid sequences become U+FFFD, except after the mark of UTF-8.
 */
void utf8_transcode(struct buf *text);

#endif
