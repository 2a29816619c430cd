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

void label_index_init(struct label_index *x, const struct labels *const *labels, size_t n)
{
	*x = (struct label_index){.labels = labels, .n = n, .n_words = n / 64 + 1};
}

static void object_set_fini(struct object_set *h)
{
	free(h->items);
	free(h->bits);
}

void label_index_fini(struct label_index *x)
{
	table_for_each (&x->keys, k) {
		struct label_key *key = k->value;

		table_for_each (&key->values, v)
			object_set_fini(v->value);
		table_fini(&key->values);
		object_set_fini(&key->all);
	}
	table_fini(&x->keys);
}

static void set_bit(uint64_t *bits, size_t i)
{
	bits[i / 64] |= UINT64_C(1) << (i % 64);
}

static void object_set_add(const struct label_index *x, struct object_set *h, size_t i)
{
	if (h->bits) {
		set_bit(h->bits, i);
		return;
	}
	ARRAY_GROW(h->items, h->n, h->cap);
	h->items[h->n++] = (uint32_t)i;
	if (h->n <= x->n_words)
		return;
	h->bits = xcalloc(x->n_words, sizeof(*h->bits));
	for (size_t j = 0; j < h->n; j++)
		set_bit(h->bits, h->items[j]);
}

static void object_set_collect(const struct label_index *x, const struct object_set *h,
			       uint64_t *bits)
{
	for (size_t i = 0; h->bits && i < x->n_words; i++)
		bits[i] |= h->bits[i];
	for (size_t i = 0; !h->bits && i < h->n; i++)
		set_bit(bits, h->items[i]);
}

static void fill(struct label_index *x)
{
	for (size_t i = 0; i < x->n; i++)
		for (size_t j = 0; j < x->labels[i]->n; j++) {
			const struct kv *kv = &x->labels[i]->items[j];
			struct label_key *key = table_ensure(&x->keys, kv->key, sizeof(*key));
			struct object_set *value =
				table_ensure(&key->values, kv->value, sizeof(*value));

			object_set_add(x, value, i);
			object_set_add(x, &key->all, i);
		}
	x->filled = true;
}

/*
 * Narrows `left` to the objects that have label `name` with one of `values`, or with any value if
 * `values` is NULL. If `keep` is false, the match is inverted. Returns whether any object remains.
 */
static bool require(const struct label_index *x, const char *name, const struct strs *values,
		    bool keep, uint64_t *left, uint64_t *scratch)
{
	const struct label_key *key = table_find(&x->keys, name);
	uint64_t any = 0;

	memset(scratch, 0, x->n_words * sizeof(*scratch));
	if (key && !values)
		object_set_collect(x, &key->all, scratch);
	for (size_t i = 0; key && values && i < values->n; i++) {
		const struct object_set *h = table_find(&key->values, values->items[i]);

		if (h)
			object_set_collect(x, h, scratch);
	}
	for (size_t i = 0; i < x->n_words; i++) {
		left[i] &= keep ? scratch[i] : ~scratch[i];
		any |= left[i];
	}
	return any;
}

static void match_all(const struct label_index *x, uint64_t *bits)
{
	memset(bits, 0xff, x->n / 64 * sizeof(*bits));
	bits[x->n / 64] = (UINT64_C(1) << (x->n % 64)) - 1;
}

/* Sets `left` to the objects that the selector matches. */
static void match_one(const struct label_index *x, const struct selector *s, uint64_t *left,
		      uint64_t *scratch)
{
	bool any = x->n > 0;

	match_all(x, left);
	for (size_t i = 0; any && i < s->match_labels.n; i++) {
		const struct kv *kv = &s->match_labels.items[i];
		struct strs one = {(const char *const *)&kv->value, 1};

		any = require(x, kv->key, &one, true, left, scratch);
	}
	for (size_t i = 0; any && i < s->n_exprs; i++) {
		const struct selector_expr *e = &s->exprs[i];
		bool by_value = e->op == SEL_IN || e->op == SEL_NOT_IN;

		any = require(x, e->key, by_value ? &e->values : NULL,
			      e->op == SEL_IN || e->op == SEL_EXISTS, left, scratch);
	}
}

void label_index_match(struct build *b, struct label_index *x, const struct selectors *s,
		       uint64_t *bits)
{
	uint64_t *left = arena_calloc(b->scratch, 2 * x->n_words, sizeof(*left));

	if (s->n == 0)
		match_all(x, bits);
	else if (!x->filled)
		fill(x);
	for (size_t i = 0; i < s->n; i++) {
		match_one(x, &s->items[i], left, left + x->n_words);
		for (size_t j = 0; j < x->n_words; j++)
			bits[j] |= left[j];
	}
}
