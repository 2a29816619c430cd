/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A hash table from byte strings to pointers. Copies keys and borrows values. Iteration follows
 * insertion order, so it is deterministic. The hash is keyed to resist hash flooding. No I/O.
 */
#ifndef METALLB_TABLE_H
#define METALLB_TABLE_H

#include <stddef.h>
#include <stdint.h>

struct table_entry {
	char *key; /* NUL-terminated copy, never moved; NULL marks a removed slot */
	uint32_t key_len, hash;
	void *value;
};

/* A zeroed struct is an empty table. table_fini() leaves an empty table. */
struct table {
	struct table_entry *entries; /* in insertion order */
	uint32_t *index;             /* open addressing; 0 = free, else entry number + 1 */
	size_t n_entries, cap_entries, n_live, n_index;
};

/*
 * Sets the process-wide hash key. Must be called once, before any table is used. Tests leave the
 * key at zero.
 */
void table_seed(uint64_t k0, uint64_t k1);
/* Returns the keyed SipHash-1-3 of the bytes, which is also usable as a fingerprint. */
uint64_t table_hash(const void *key, size_t len);

void table_init(struct table *t);
void table_fini(struct table *t); /* does not free the values */
/* Sets a non-NULL value. Returns the previous value, or NULL. */
void *table_set(struct table *t, const char *key, void *value);
/* Like table_set(), for a binary key of `len` bytes. */
void *table_set_n(struct table *t, const void *key, size_t len, void *value);
/*
 * Returns the key's table-owned value, creating a zeroed one of `size` bytes if needed. The value
 * is freed with the key, so do not use the pointer that table_del() returns for it.
 */
void *table_ensure(struct table *t, const char *key, size_t size);
void *table_find(const struct table *t, const char *key); /* NULL when absent */
/* Like table_find(), for a binary key of `len` bytes. */
void *table_find_n(const struct table *t, const void *key, size_t len);
/* Returns the key's entry, or NULL. The entry is valid until a key is added. */
const struct table_entry *table_find_entry(const struct table *t, const char *key);
/* Removes a key and returns its value, or NULL. Safe for the current entry in table_for_each. */
void *table_del(struct table *t, const char *key);
/* Like table_del(), for a binary key of `len` bytes. */
void *table_del_n(struct table *t, const void *key, size_t len);
/*
 * Drops the slots of removed keys if they outnumber the entries, because iteration visits them too.
 * Takes amortized constant time. Do not call while iterating.
 */
void table_compact(struct table *t);
static inline size_t table_count(const struct table *t)
{
	return t->n_live;
}
/* Returns the next entry, or NULL. Start with *pos = 0, and do not add keys while iterating. */
struct table_entry *table_next(const struct table *t, size_t *pos);

/*
 * Iterates over the entries of table `t` and declares `e` as the current entry. The outer loop only
 * declares the position variable, so `break` works as usual.
 */
#define table_for_each(t, e)                                                                       \
	for (size_t _pos_##e = 0; _pos_##e != SIZE_MAX; _pos_##e = SIZE_MAX)                       \
		for (struct table_entry * e; (e = table_next((t), &_pos_##e));)

#endif
