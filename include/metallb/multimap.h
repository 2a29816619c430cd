/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A hash table with multiple unordered values per key. Copies keys and borrows values. No I/O.
 */
#ifndef METALLB_MULTIMAP_H
#define METALLB_MULTIMAP_H

#include "metallb/table.h"

struct multimap { /* A zeroed struct is an empty multimap. */
	struct table keys;
};

struct multimap_list {
	const void *const *items;
	size_t n;
};

void multimap_fini(struct multimap *m);
/* Adds `value` to the key's values, without checking for duplicates. */
void multimap_add(struct multimap *m, const char *key, const void *value);
/* Removes `value` from the key's values. The value must have been added under that key. */
void multimap_del(struct multimap *m, const char *key, const void *value);
/* Returns the key's values, possibly none. The list is valid until the map changes. */
struct multimap_list multimap_find(const struct multimap *m, const char *key);

#endif
