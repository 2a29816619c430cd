/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Growable byte buffer. No I/O.
 */
#include "metallb/buf.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "metallb/asan.h"
#include "metallb/xalloc.h"

void buf_reserve(struct buf *b, size_t n)
{
	assert(n < SIZE_MAX / 4 && b->len < SIZE_MAX / 4);
	size_t want = b->len + n + 1;

	if (want > b->cap) {
		b->cap = b->cap ? b->cap : 64;
		while (b->cap < want)
			b->cap *= 2;
		b->data = xrealloc(b->data, b->cap);
		ASAN_POISON(b->data + want, b->cap - want);
	}
	ASAN_UNPOISON(b->data + b->len, n + 1);
}

void buf_fini(struct buf *b)
{
	free(b->data);
	*b = (struct buf){0};
}

void buf_fini_secret(struct buf *b)
{
	ASAN_UNPOISON(b->data, b->cap);
	if (b->data)
		explicit_bzero(b->data, b->cap);
	buf_fini(b);
}

void buf_truncate(struct buf *b, size_t len)
{
	assert(len <= b->len);
	if (!b->data)
		return;
	ASAN_POISON(b->data + len + 1, b->len - len);
	b->len = len;
	b->data[len] = '\0';
}

void buf_clear(struct buf *b)
{
	buf_truncate(b, 0);
}

void buf_add(struct buf *b, const void *data, size_t n)
{
	buf_reserve(b, n);
	if (n)
		memcpy(b->data + b->len, data, n);
	b->len += n;
	b->data[b->len] = '\0';
}

void buf_add_str(struct buf *b, const char *s)
{
	buf_add(b, s, strlen(s));
}

void buf_add_char(struct buf *b, char c)
{
	buf_add(b, &c, 1);
}

void buf_vprintf(struct buf *b, const char *fmt, va_list ap)
{
	va_list ap_copy;
	char small[256];

	va_copy(ap_copy, ap);
	int n = vsnprintf(small, sizeof(small), fmt, ap);
	assert(n >= 0);
	if ((size_t)n < sizeof(small)) {
		buf_add(b, small, (size_t)n);
	} else {
		buf_reserve(b, (size_t)n);
		vsnprintf(b->data + b->len, (size_t)n + 1, fmt, ap_copy);
		b->len += (size_t)n;
	}
	va_end(ap_copy);
}

void buf_printf(struct buf *b, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	buf_vprintf(b, fmt, ap);
	va_end(ap);
}

void buf_consume(struct buf *b, size_t n)
{
	assert(n <= b->len);
	if (n == 0)
		return;
	memmove(b->data, b->data + n, b->len - n);
	buf_truncate(b, b->len - n);
}

const char *buf_str(const struct buf *b)
{
	return b->data ? b->data : "";
}

char *buf_steal(struct buf *b)
{
	char *s = b->data ? b->data : xstrdup("");

	*b = (struct buf){0};
	return s;
}
