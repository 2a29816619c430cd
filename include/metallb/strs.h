/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Strings, and lists of borrowed strings. No I/O.
 */
#ifndef METALLB_STRS_H
#define METALLB_STRS_H

#include <stddef.h>
#include <string.h>

#include "metallb/arena.h"
#include "metallb/ip.h"

/* Reports whether two strings are equal. NULL counts as "". */
static inline bool str_eq(const char *a, const char *b)
{
	return strcmp(a ? a : "", b ? b : "") == 0;
}

/* Reports whether `s` has the suffix `end`. Neither may be NULL. */
bool str_ends_with(const char *s, const char *end);

struct strs {
	const char *const *items;
	size_t n;
};

/* Reports whether the list contains a string equal to `s`. */
bool strs_contains(const struct strs *list, const char *s);
/* Like strs_contains(), in O(log n). The list must be sorted. */
bool strs_bsearch(const struct strs *sorted, const char *s);
bool strs_equal(const struct strs *a, const struct strs *b); /* order-sensitive */
/* Returns a sorted, deduplicated list allocated in `a`. The strings are borrowed. */
struct strs strs_sorted(struct arena *a, const struct strs *list);
/* Returns a deep copy allocated in `a`. */
struct strs strs_copy(struct arena *a, const struct strs *list);
/* The qsort() comparator for an array of string pointers. */
int strs_item_cmp(const void *a, const void *b);
/*
 * Returns the element whose key is `s`, or NULL. The n elements of `size` bytes must be sorted by
 * their key, a string pointer at `offset`.
 */
const void *strs_item_find(const void *items, size_t n, size_t size, size_t offset, const char *s);
/* Returns the first item that is an IP of `family` (enum ip_family), or an IP of family IP_NONE. */
struct ip strs_first_ip(const struct strs *list, int family);

#endif
