/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A hash table. Entries are stored in insertion order, with an open-addressing index. Deleted
 * entries leave tombstones until the next rebuild. The hash is keyed, so tenants cannot choose
 * colliding names. No I/O.
 */
#include "metallb/table.h"

#include <assert.h>
#include <string.h>

#include "metallb/xalloc.h"

static uint64_t key0, key1;

void table_seed(uint64_t k0, uint64_t k1)
{
	key0 = k0;
	key1 = k1;
}

#define ROTATE(x, by) ((x) << (by) | (x) >> (64 - (by)))

static inline void sip_round(uint64_t v[4])
{
	v[0] += v[1];
	v[2] += v[3];
	v[1] = ROTATE(v[1], 13) ^ v[0];
	v[3] = ROTATE(v[3], 16) ^ v[2];
	v[0] = ROTATE(v[0], 32) + v[3];
	v[2] += v[1];
	v[3] = ROTATE(v[3], 21) ^ v[0];
	v[1] = ROTATE(v[1], 17) ^ v[2];
	v[2] = ROTATE(v[2], 32);
}

static inline void sip_word(uint64_t v[4], uint64_t m)
{
	v[3] ^= m;
	sip_round(v);
	v[0] ^= m;
}

/* Computes SipHash-1-3 (Aumasson and Bernstein), reading 64-bit words in host byte order. */
uint64_t table_hash(const void *key, size_t len)
{
	const uint8_t *p = key;
	uint64_t v[4] = {key0 ^ 0x736f6d6570736575u, key1 ^ 0x646f72616e646f6du,
			 key0 ^ 0x6c7967656e657261u, key1 ^ 0x7465646279746573u};
	uint64_t m, last = (uint64_t)len << 56;

	for (; len >= sizeof(m); len -= sizeof(m), p += sizeof(m)) {
		memcpy(&m, p, sizeof(m));
		sip_word(v, m);
	}
	for (size_t i = 0; i < len; i++)
		last |= (uint64_t)p[i] << (8 * i);
	sip_word(v, last);
	v[2] ^= 0xff;
	for (int i = 0; i < 3; i++)
		sip_round(v);
	return v[0] ^ v[1] ^ v[2] ^ v[3];
}

static uint32_t hash_bytes(const void *key, size_t len)
{
	return (uint32_t)table_hash(key, len);
}

void table_init(struct table *t)
{
	*t = (struct table){0};
}

void table_fini(struct table *t)
{
	for (size_t i = 0; i < t->n_entries; i++)
		free(t->entries[i].key);
	free(t->entries);
	free(t->index);
	*t = (struct table){0};
}

static void index_put(struct table *t, uint32_t hash, size_t entry)
{
	size_t i = hash & (t->n_index - 1);

	while (t->index[i])
		i = (i + 1) & (t->n_index - 1);
	t->index[i] = (uint32_t)(entry + 1);
}

/* Removes tombstones and sizes the index for at least three times the live entries. */
static void rebuild(struct table *t)
{
	size_t n = 0, want = 16;

	for (size_t i = 0; i < t->n_entries; i++)
		if (t->entries[i].key)
			t->entries[n++] = t->entries[i];
	t->n_entries = n;
	assert(n < UINT32_MAX / 4);
	while (want < (n + 1) * 3)
		want *= 2;
	free(t->index);
	t->index = xcalloc(want, sizeof(*t->index));
	t->n_index = want;
	for (size_t i = 0; i < n; i++)
		index_put(t, t->entries[i].hash, i);
}

static struct table_entry *lookup(const struct table *t, const void *key, size_t len, uint32_t hash)
{
	if (!t->n_index)
		return NULL;
	for (size_t i = hash & (t->n_index - 1); t->index[i]; i = (i + 1) & (t->n_index - 1)) {
		struct table_entry *e = &t->entries[t->index[i] - 1];

		if (e->key && e->hash == hash && e->key_len == len &&
		    (len == 0 || memcmp(e->key, key, len) == 0))
			return e;
	}
	return NULL;
}

/* Adds an entry, allocating `capacity` bytes for the key and an optional value after it. */
static struct table_entry *add(struct table *t, const void *key, size_t len, uint32_t hash,
			       size_t capacity)
{
	struct table_entry *e;
	char *copy;

	assert(len <= UINT32_MAX);
	if (!t->n_index || (t->n_entries + 1) * 2 > t->n_index)
		rebuild(t);
	ARRAY_GROW(t->entries, t->n_entries, t->cap_entries);
	copy = xcalloc(1, capacity);
	if (len)
		memcpy(copy, key, len);
	index_put(t, hash, t->n_entries);
	e = &t->entries[t->n_entries++];
	*e = (struct table_entry){.key = copy, .key_len = (uint32_t)len, .hash = hash};
	t->n_live++;
	return e;
}

void *table_set_n(struct table *t, const void *key, size_t len, void *value)
{
	uint32_t hash = hash_bytes(key, len);
	struct table_entry *e = lookup(t, key, len, hash);
	void *old;

	assert(value);
	if (!e)
		e = add(t, key, len, hash, len + 1);
	old = e->value;
	e->value = value;
	return old;
}

void *table_ensure(struct table *t, const char *key, size_t size)
{
	const size_t align = alignof(uint64_t);
	size_t len = strlen(key), at = (len + align) / align * align;
	uint32_t hash = hash_bytes(key, len);
	struct table_entry *e = lookup(t, key, len, hash);

	if (!e) {
		e = add(t, key, len, hash, at + size);
		e->value = e->key + at;
	}
	return e->value;
}

void *table_set(struct table *t, const char *key, void *value)
{
	return table_set_n(t, key, strlen(key), value);
}

void *table_find_n(const struct table *t, const void *key, size_t len)
{
	struct table_entry *e = lookup(t, key, len, hash_bytes(key, len));

	return e ? e->value : NULL;
}

void *table_find(const struct table *t, const char *key)
{
	return table_find_n(t, key, strlen(key));
}

const struct table_entry *table_find_entry(const struct table *t, const char *key)
{
	size_t len = strlen(key);

	return lookup(t, key, len, hash_bytes(key, len));
}

void *table_del_n(struct table *t, const void *key, size_t len)
{
	struct table_entry *e = lookup(t, key, len, hash_bytes(key, len));

	if (!e)
		return NULL;
	void *value = e->value;

	free(e->key);
	e->key = NULL;
	e->value = NULL;
	t->n_live--;
	return value;
}

void *table_del(struct table *t, const char *key)
{
	return table_del_n(t, key, strlen(key));
}

void table_compact(struct table *t)
{
	if (t->n_entries > 2 * t->n_live)
		rebuild(t);
}

struct table_entry *table_next(const struct table *t, size_t *pos)
{
	while (*pos < t->n_entries) {
		struct table_entry *e = &t->entries[(*pos)++];

		if (e->key)
			return e;
	}
	return NULL;
}
