/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Each entry holds a value, a hash of UID and resourceVersion to detect changes, and the number of
 * the last list that contained the object, to detect deletions. No I/O.
 */
#include "lib/kube/cache/store.h"

#include "metallb/hash.h"
#include "metallb/kube.h"
#include "metallb/table.h"
#include "metallb/xalloc.h"

struct entry {
	void *value;
	uint64_t version;
	uint32_t sweep;
	unsigned partition;
};

struct kube_store {
	struct table entries;
	void (*free_value)(void *value);
	uint32_t sweeps[KUBE_STORE_PARTITIONS];
};

struct kube_store *kube_store_new(void (*free_value)(void *value))
{
	struct kube_store *s = xcalloc(1, sizeof(*s));

	s->free_value = free_value;
	return s;
}

struct kube_store *kube_store_free(struct kube_store *s)
{
	if (!s)
		return NULL;
	table_for_each (&s->entries, e)
		s->free_value(((struct entry *)e->value)->value);
	table_fini(&s->entries);
	free(s);
	return NULL;
}

void kube_store_free_value(const struct kube_store *s, void *value)
{
	if (value)
		s->free_value(value);
}

uint64_t kube_store_version(const char *uid, const char *resource_version)
{
	if (!resource_version[0])
		return 0;
	return hash_text(hash_text(hash_text(HASH_START, uid), " "), resource_version);
}

bool kube_store_mark_if_unchanged(struct kube_store *s, const char *key, uint64_t version)
{
	struct entry *e = table_find(&s->entries, key);

	if (!e || version == 0 || e->version != version)
		return false;
	e->sweep = s->sweeps[e->partition];
	return true;
}

void kube_store_mark(struct kube_store *s, const char *key)
{
	struct entry *e = table_find(&s->entries, key);

	if (e)
		e->sweep = s->sweeps[e->partition];
}

void *kube_store_put(struct kube_store *s, unsigned partition, const char *key, void *value,
		     uint64_t version)
{
	struct entry *e = table_ensure(&s->entries, key, sizeof(*e));
	void *before = e->value;

	*e = (struct entry){value, version, s->sweeps[partition], partition};
	return before;
}

void *kube_store_replace(struct kube_store *s, const char *key, void *value)
{
	struct entry *e = table_find(&s->entries, key);
	void *before = e->value;

	e->value = value;
	return before;
}

void *kube_store_take(struct kube_store *s, const char *key)
{
	void *value = kube_store_find(s, key);

	table_del(&s->entries, key);
	return value;
}

void kube_store_begin_sweep(struct kube_store *s, unsigned partition)
{
	s->sweeps[partition]++;
}

void kube_store_invalidate(struct kube_store *s, unsigned partition)
{
	table_for_each (&s->entries, t) {
		struct entry *e = t->value;

		if (e->partition == partition)
			e->version = 0;
	}
}

void *kube_store_take_unseen(struct kube_store *s, unsigned partition, size_t *pos, char **key)
{
	struct table_entry *t;

	while ((t = table_next(&s->entries, pos))) {
		struct entry *e = t->value;

		if (e->partition != partition || e->sweep == s->sweeps[partition])
			continue;
		*key = xstrdup(t->key);
		return kube_store_take(s, *key);
	}
	return NULL;
}

size_t kube_store_count(const struct kube_store *s)
{
	return table_count(&s->entries);
}

void *kube_store_find(const struct kube_store *s, const char *key)
{
	struct entry *e = table_find(&s->entries, key);

	return e ? e->value : NULL;
}

void *kube_store_find_ns(const struct kube_store *s, const char *ns, const char *name)
{
	_cleanup_free_ char *key = kube_key(ns, name);

	return kube_store_find(s, key);
}

void *kube_store_next(const struct kube_store *s, size_t *pos, const char **key)
{
	struct table_entry *t = table_next(&s->entries, pos);

	if (!t)
		return NULL;
	if (key)
		*key = t->key;
	return ((struct entry *)t->value)->value;
}

const void *kube_store_list(const struct kube_store *s, struct arena *a, size_t *n)
{
	const void **list = arena_calloc(a, kube_store_count(s), sizeof(*list));
	size_t pos = 0;

	*n = 0;
	for (const void *obj; (obj = kube_store_next(s, &pos, NULL));)
		list[(*n)++] = obj;
	return list;
}
