/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Most keys have one value, which is stored directly in the table. Multiple values are stored in a
 * list whose pointer is tagged in the low bit, so values must be at least 2-byte aligned.
 */
#include "metallb/multimap.h"

#include <assert.h>

#include "metallb/xalloc.h"

#define IS_LIST ((uintptr_t)1)

struct value_list {
	const void **items;
	size_t n, cap;
};

static struct value_list *list_of(const void *slot)
{
	uintptr_t bits = (uintptr_t)slot;

	return bits & IS_LIST ? (struct value_list *)(bits & ~IS_LIST) : NULL;
}

static void values_free(struct value_list *v)
{
	if (!v)
		return;
	free(v->items);
	free(v);
}

static void values_add(struct value_list *v, const void *value)
{
	ARRAY_GROW(v->items, v->n, v->cap);
	v->items[v->n++] = value;
}

void multimap_fini(struct multimap *m)
{
	table_for_each (&m->keys, e)
		values_free(list_of(e->value));
	table_fini(&m->keys);
}

void multimap_add(struct multimap *m, const char *key, const void *value)
{
	void *slot = table_find(&m->keys, key);
	struct value_list *v = list_of(slot);

	assert(!list_of(value));
	if (!slot) {
		table_set(&m->keys, key, (void *)value);
		return;
	}
	if (!v) {
		v = xcalloc(1, sizeof(*v));
		values_add(v, slot);
		table_set(&m->keys, key, (void *)((uintptr_t)v | IS_LIST));
	}
	values_add(v, value);
}

void multimap_del(struct multimap *m, const char *key, const void *value)
{
	void *slot = table_find(&m->keys, key);
	struct value_list *v = list_of(slot);

	assert(slot);
	for (size_t i = 0; v && i < v->n; i++) {
		if (v->items[i] != value)
			continue;
		v->items[i] = v->items[--v->n];
		break;
	}
	if (v && v->n > 0)
		return;
	table_del(&m->keys, key);
	values_free(v);
}

struct multimap_list multimap_find(const struct multimap *m, const char *key)
{
	const struct table_entry *e = table_find_entry(&m->keys, key);
	const struct value_list *v = e ? list_of(e->value) : NULL;

	if (v)
		return (struct multimap_list){v->items, v->n};
	return e ? (struct multimap_list){(const void *const *)&e->value, 1}
		 : (struct multimap_list){NULL, 0};
}
