/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A growable, NUL-terminated byte buffer. A zeroed struct is an empty buffer.
 */
#ifndef METALLB_BUF_H
#define METALLB_BUF_H

#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

struct buf {
	char *data; /* NULL until the first append */
	size_t len, cap;
};

void buf_fini(struct buf *b);  /* free and reset to empty */
void buf_clear(struct buf *b); /* empties the buffer but keeps its capacity */
/* Like buf_fini(), but first wipes the whole capacity. */
void buf_fini_secret(struct buf *b);
/* Makes room for n more bytes and a NUL, which the caller writes. `len` is unchanged. */
void buf_reserve(struct buf *b, size_t n);
void buf_add(struct buf *b, const void *data, size_t n);
void buf_add_str(struct buf *b, const char *s);
void buf_add_char(struct buf *b, char c);
void buf_printf(struct buf *b, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
void buf_vprintf(struct buf *b, const char *fmt, va_list ap) __attribute__((format(printf, 2, 0)));
/* Keeps only the first `len` bytes. */
void buf_truncate(struct buf *b, size_t len);
/* Removes the first n bytes. */
void buf_consume(struct buf *b, size_t n);
const char *buf_str(const struct buf *b); /* "" when empty */
/* Returns the content, never NULL, and resets the buffer. The caller frees the result. */
char *buf_steal(struct buf *b);

#endif
