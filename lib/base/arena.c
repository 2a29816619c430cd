/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An arena is a chain of blocks that double in size up to a limit. Large allocations get a
 * dedicated block. Aligned allocations fill a block from the front, and strings from the back. No
 * I/O.
 *
 * With AddressSanitizer, blocks start out poisoned, and red zones separate the allocations.
 */
#include "metallb/arena.h"

#include <assert.h>
#include <stdarg.h>
#include <stdint.h>
#include <string.h>
#include <sys/param.h>

#include "metallb/asan.h"
#include "metallb/xalloc.h"

#define BLOCK_MIN     256u
#define DOUBLINGS_MAX 8u
#define ALIGN         alignof(max_align_t)
#define RED_ZONE      (ASAN_ENABLED ? ALIGN : 0)

struct block {
	struct block *next;
	uint32_t used, top; /* The range [used, top) is free. */
	alignas(max_align_t) uint8_t mem[];
};

/* Kept small, because every cached object has an arena. */
struct arena {
	struct block *head; /* the current block */
	uint32_t used;
	uint32_t doublings : 4;   /* The next block has BLOCK_MIN << doublings bytes. */
	uint32_t extra_refs : 28; /* reference count minus one */
};

/* arena_new_sized() places its first block in the same allocation as the arena. */
static struct block *first_block(struct arena *a)
{
	static_assert(sizeof(struct arena) % ALIGN == 0, "the first block must be aligned");
	return (struct block *)(void *)(a + 1);
}

static struct block *block_new(const struct arena *a, size_t size)
{
	struct block *b = xcalloc(1, sizeof(*b) + size);

	assert(size <= UINT32_MAX - a->used);
	b->top = (uint32_t)size;
	ASAN_POISON(b->mem, size);
	return b;
}

struct arena *arena_new(void)
{
	return xcalloc(1, sizeof(struct arena));
}

struct arena *arena_new_sized(size_t expected)
{
	size_t size = (expected + ALIGN - 1) & ~(ALIGN - 1);
	struct arena *a;

	if (expected == 0 || expected > BLOCK_MIN << DOUBLINGS_MAX)
		return arena_new();
	a = xcalloc(1, sizeof(*a) + sizeof(struct block) + size);
	a->head = first_block(a);
	a->head->top = (uint32_t)size;
	ASAN_POISON(a->head->mem, size);
	return a;
}

struct arena *arena_free(struct arena *a)
{
	if (!a)
		return NULL;
	if (a->extra_refs > 0) {
		a->extra_refs--;
		return NULL;
	}
	for (struct block *b = a->head, *next; b; b = next) {
		next = b->next;
		if (b != first_block(a))
			free(b);
	}
	free(a);
	return NULL;
}

void arena_ref(struct arena *a)
{
	a->extra_refs++;
}

void arena_freep(struct arena **a)
{
	*a = arena_free(*a);
}

/* Returns a block with at least `size` free bytes. */
static struct block *block_for(struct arena *a, size_t size)
{
	struct block *b = a->head, *new;
	size_t next = BLOCK_MIN << a->doublings;

	if (b && b->top - b->used >= size)
		return b;
	if (b && size > next / 2) { /* Use a dedicated block and keep filling the current one. */
		new = block_new(a, size);
		new->next = b->next;
		b->next = new;
		return new;
	}
	new = block_new(a, MAX(size, next));
	new->next = b;
	a->head = new;
	if (a->doublings < DOUBLINGS_MAX)
		a->doublings++;
	return new;
}

void *arena_alloc(struct arena *a, size_t size)
{
	assert(size < SIZE_MAX / 2);
	size_t padded = ((size + ALIGN - 1) & ~(ALIGN - 1)) + 2 * RED_ZONE;
	struct block *b = block_for(a, padded);
	void *p = b->mem + b->used + RED_ZONE;

	b->used += (uint32_t)padded;
	a->used += (uint32_t)padded;
	ASAN_UNPOISON(p, size);
	return p;
}

char *arena_alloc_text(struct arena *a, size_t size)
{
	if (ASAN_ENABLED) /* A red zone can end only at an aligned address. */
		return arena_alloc(a, size);
	assert(size < SIZE_MAX / 2);
	struct block *b = block_for(a, size);

	b->top -= (uint32_t)size;
	a->used += (uint32_t)size;
	return (char *)b->mem + b->top;
}

void *arena_calloc(struct arena *a, size_t n, size_t size)
{
	if (size && n > SIZE_MAX / 2 / size)
		abort();
	/* The red zone of an array covers a whole element. */
	size_t extra = ASAN_ENABLED ? size : 0;
	uint8_t *p = arena_alloc(a, n * size + extra);

	ASAN_POISON(p + n * size, extra);
	return p;
}

void *arena_memdup(struct arena *a, const void *p, size_t n)
{
	void *d = arena_alloc(a, n);

	if (n)
		memcpy(d, p, n);
	return d;
}

char *arena_strndup(struct arena *a, const char *s, size_t n)
{
	size_t len = strnlen(s, n);
	char *d = arena_alloc_text(a, len + 1);

	memcpy(d, s, len);
	return d;
}

char *arena_strdup(struct arena *a, const char *s)
{
	return s ? arena_strndup(a, s, strlen(s)) : NULL;
}

char *arena_printf(struct arena *a, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	char *s = xvasprintf(fmt, ap);
	va_end(ap);
	char *d = arena_strdup(a, s);

	free(s);
	return d;
}

size_t arena_used(const struct arena *a)
{
	return a->used;
}
