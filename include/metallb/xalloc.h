/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Allocators that abort when out of memory. Callers must check untrusted sizes against a limit
 * first.
 */
#ifndef METALLB_XALLOC_H
#define METALLB_XALLOC_H

#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include "metallb/asan.h"

#define _cleanup_(f)   __attribute__((cleanup(f)))
#define _cleanup_free_ _cleanup_(freep)
#define ARRAY_SIZE(a)  _Countof(a) /* Unlike a quotient of sizes, countof rejects a pointer. */

[[nodiscard]] void *xmalloc(size_t size);
[[nodiscard]] void *xcalloc(size_t n, size_t size);
[[nodiscard]] void *xrealloc(void *p, size_t size);
/* Resizes an array to n elements of `size` bytes. Aborts on overflow. */
[[nodiscard]] void *xreallocarray(void *p, size_t n, size_t size);
[[nodiscard]] char *xstrdup(const char *s);
[[nodiscard]] char *xstrndup(const char *s, size_t n);
[[nodiscard]] void *xmemdup(const void *p, size_t n);
[[nodiscard]] char *xasprintf(const char *fmt, ...) __attribute__((format(printf, 1, 2)));
[[nodiscard]] char *xvasprintf(const char *fmt, va_list ap) __attribute__((format(printf, 1, 0)));

void free_secret(char *s); /* Wipes and frees a string. Accepts NULL. */

/* For _cleanup_: frees what the pointer variable at p points to. */
static inline void freep(void *p)
{
	void *v;

	memcpy(&v, p, sizeof(v));
	free(v);
}

/*
 * Grow an array so that one more element fits: ARRAY_GROW(v->items, v->n, v->cap). Doubles the
 * capacity if the array is full. `arr` may start as NULL with cap 0.
 */
#define ARRAY_GROW(arr, n, cap)                                                                    \
	do {                                                                                       \
		if ((n) == (cap)) {                                                                \
			(cap) = (cap) ? (cap)*2 : 8;                                               \
			(arr) = xreallocarray((arr), (cap), sizeof(*(arr)));                       \
			ASAN_POISON((arr) + (n), ((cap) - (n)) * sizeof(*(arr)));                  \
		}                                                                                  \
		ASAN_UNPOISON((arr) + (n), sizeof(*(arr)));                                        \
	} while (0)

#endif
