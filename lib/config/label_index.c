/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Evaluates label selectors by combining bitmaps of the objects that have each label. The cost is
 * linear in the size of the selectors: one lookup per value and one bitmap pass per requirement.
 */
#include <stdlib.h>
#include <string.h>

#include "lib/config/build.h"
#include "metallb/xalloc.h"

/* The objects that have a label key or key-value pair: a list while small, then a bitmap. */
struct object_set {
	uint32_t *items;
	size_t n, cap;
	uint64_t *bits;
};

struct label_key {
	struct object_set all;
	struct table values; /* label value -> struct object_set */
};

void label_index_init(struct label_index *idx, const struct labels *const *labels, size_t n)
{
	*idx = (struct label_index){.labels = labels, .n = n, .n_words = n / 64 + 1};
}

static void object_set_fini(struct object_set *set)
{
	free(set->items);
	free(set->bits);
}

void label_index_fini(struct label_index *idx)
{
	table_for_each (&idx->keys, k) {
		struct label_key *key = k->value;

		table_for_each (&key->values, v)
			object_set_fini(v->value);
		table_fini(&key->values);
		object_set_fini(&key->all);
	}
	table_fini(&idx->keys);
}

static void set_bit(uint64_t *bits, size_t i)
{
	bits[i / 64] |= UINT64_C(1) << (i % 64);
}

static void object_set_add(const struct label_index *idx, struct object_set *set, size_t i)
{
	if (set->bits) {
		set_bit(set->bits, i);
		return;
	}
	ARRAY_GROW(set->items, set->n, set->cap);
	set->items[set->n++] = (uint32_t)i;
	if (set->n <= idx->n_words)
		return;
	set->bits = xcalloc(idx->n_words, sizeof(*set->bits));
	for (size_t j = 0; j < set->n; j++)
		set_bit(set->bits, set->items[j]);
}

static void object_set_collect(const struct label_index *idx, const struct object_set *set,
			       uint64_t *bits)
{
	for (size_t i = 0; set->bits && i < idx->n_words; i++)
		bits[i] |= set->bits[i];
	for (size_t i = 0; !set->bits && i < set->n; i++)
		set_bit(bits, set->items[i]);
}

static void fill(struct label_index *idx)
{
	for (size_t i = 0; i < idx->n; i++)
		for (size_t j = 0; j < idx->labels[i]->n; j++) {
			const struct kv *kv = &idx->labels[i]->items[j];
			struct label_key *key = table_ensure(&idx->keys, kv->key, sizeof(*key));
			struct object_set *value =
				table_ensure(&key->values, kv->value, sizeof(*value));

			object_set_add(idx, value, i);
			object_set_add(idx, &key->all, i);
		}
	idx->filled = true;
}

/*
 * Narrows `left` to the objects that have label `name` with one of `values`, or with any value if
 * `values` is NULL. If `keep` is false, the match is inverted. Returns whether any object remains.
 */
static bool require(const struct label_index *idx, const char *name, const struct strs *values,
		    bool keep, uint64_t *left, uint64_t *scratch)
{
	const struct label_key *key = table_find(&idx->keys, name);
	uint64_t any = 0;

	memset(scratch, 0, idx->n_words * sizeof(*scratch));
	if (key && !values)
		object_set_collect(idx, &key->all, scratch);
	for (size_t i = 0; key && values && i < values->n; i++) {
		const struct object_set *set = table_find(&key->values, values->items[i]);

		if (set)
			object_set_collect(idx, set, scratch);
	}
	for (size_t i = 0; i < idx->n_words; i++) {
		left[i] &= keep ? scratch[i] : ~scratch[i];
		any |= left[i];
	}
	return any;
}

static void match_all(const struct label_index *idx, uint64_t *bits)
{
	memset(bits, 0xff, idx->n / 64 * sizeof(*bits));
	bits[idx->n / 64] = (UINT64_C(1) << (idx->n % 64)) - 1;
}

/* Sets `left` to the objects that the selector matches. */
static void match_one(const struct label_index *idx, const struct selector *s, uint64_t *left,
		      uint64_t *scratch)
{
	bool any = idx->n > 0;

	match_all(idx, left);
	for (size_t i = 0; any && i < s->match_labels.n; i++) {
		const struct kv *kv = &s->match_labels.items[i];
		struct strs one = {(const char *const *)&kv->value, 1};

		any = require(idx, kv->key, &one, true, left, scratch);
	}
	for (size_t i = 0; any && i < s->n_exprs; i++) {
		const struct selector_expr *e = &s->exprs[i];
		bool by_value = e->op == SEL_IN || e->op == SEL_NOT_IN;

		any = require(idx, e->key, by_value ? &e->values : NULL,
			      e->op == SEL_IN || e->op == SEL_EXISTS, left, scratch);
	}
}

void label_index_match(struct build *b, struct label_index *idx, const struct selectors *s,
		       uint64_t *bits)
{
	uint64_t *left = arena_calloc(b->scratch, 2 * idx->n_words, sizeof(*left));

	if (s->n == 0)
		match_all(idx, bits);
	else if (!idx->filled)
		fill(idx);
	for (size_t i = 0; i < s->n; i++) {
		match_one(idx, &s->items[i], left, left + idx->n_words);
		for (size_t j = 0; j < idx->n_words; j++)
			bits[j] |= left[j];
	}
}
