/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Arena allocator: many small allocations that are freed together. Not thread-safe. Memory is
 * zeroed and, except for strings, aligned for any type. Aborts on failure (see xalloc.h).
 */
#ifndef METALLB_ARENA_H
#define METALLB_ARENA_H

#include <stddef.h>

struct arena;

struct arena *arena_new(void);
/* Creates an arena whose first block is sized for `expected` bytes. */
struct arena *arena_new_sized(size_t expected);
struct arena *arena_free(struct arena *a); /* Accepts and returns NULL. */
/* Frees the arena *a. For use with the _cleanup_ attribute. */
void arena_freep(struct arena **a);
/*
 * Increments the reference count. arena_free() decrements the count and frees the arena when it
 * reaches zero.
 */
void arena_ref(struct arena *a);
void *arena_alloc(struct arena *a, size_t size);
void *arena_calloc(struct arena *a, size_t n, size_t size); /* aborts on overflow */
char *arena_alloc_text(struct arena *a, size_t size);       /* without alignment */
char *arena_strdup(struct arena *a, const char *s);         /* returns NULL if s is NULL */
char *arena_strndup(struct arena *a, const char *s, size_t n);
void *arena_memdup(struct arena *a, const void *p, size_t n);
char *arena_printf(struct arena *a, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
/* Returns the number of bytes allocated so far, including padding. */
size_t arena_used(const struct arena *a);

#endif
