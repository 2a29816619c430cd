/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Evaluates node selectors and caches the result for each selector list. Equal results share a
 * sorted name list and an ID, so later checks compare IDs or bitmaps instead of names.
 */
#include <stdlib.h>
#include <string.h>

#include "lib/config/build.h"

void nodes_init(struct build *b)
{
	struct node_cache *c = &b->nodes;
	size_t n = b->objs->n_nodes, m = 0;
	const struct node **sorted = arena_memdup(b->scratch, b->objs->nodes, n * sizeof(*sorted));
	const struct labels **labels;

	qsort(sorted, n, sizeof(*sorted), api_object_name_cmp);
	c->names = arena_calloc(b->arena, n, sizeof(*c->names));
	labels = arena_calloc(b->scratch, n, sizeof(*labels));
	for (size_t i = 0; i < n; i++) {
		const char *name = sorted[i]->obj.meta.name;

		if (m > 0 && strcmp(c->names[m - 1], name) == 0)
			continue;
		if (strcmp(name, b->opt->node) == 0)
			c->local = &sorted[i]->obj.meta;
		c->names[m] = arena_strdup(b->arena, name);
		labels[m++] = &sorted[i]->obj.meta.labels;
	}
	c->n_nodes = m;
	label_index_init(&c->labels, labels, m);
}

void nodes_fini(struct build *b)
{
	label_index_fini(&b->nodes.labels);
	table_fini(&b->nodes.by_selectors);
	table_fini(&b->nodes.by_bits);
}

/*
 * Returns the node set for a bitmap of nodes. All selectors that match the same nodes share one
 * set.
 */
static struct node_set *set_of_bits(struct build *b, uint64_t *bits)
{
	struct node_cache *c = &b->nodes;
	size_t size = c->labels.n_words * sizeof(*bits), n = 0;
	struct node_set *set = table_find_n(&c->by_bits, bits, size);

	if (set)
		return set;
	for (size_t i = 0; i < c->labels.n_words; i++)
		n += (size_t)__builtin_popcountll(bits[i]);
	set = arena_alloc(b->scratch, sizeof(*set));
	set->bits = bits;
	set->id = c->n_sets++;
	set->all = n == c->n_nodes;
	if (set->all) {
		set->names = (struct strs){c->names, n};
	} else {
		const char **names = arena_calloc(b->arena, n, sizeof(*names));
		size_t m = 0;

		for (size_t i = 0; i < c->n_nodes; i++)
			if (bits[i / 64] >> (i % 64) & 1)
				names[m++] = c->names[i];
		set->names = (struct strs){names, n};
	}
	table_set_n(&c->by_bits, bits, size, set);
	return set;
}

const struct node_set *nodes_select(struct build *b, const struct selectors *s)
{
	struct node_cache *c = &b->nodes;
	const char *key = selectors_key(s, b->scratch);
	struct node_set *set = table_find(&c->by_selectors, key);

	if (set)
		return set;
	uint64_t *bits = arena_calloc(b->scratch, c->labels.n_words, sizeof(*bits));

	label_index_match(b, &c->labels, s, bits);
	set = set_of_bits(b, bits);
	table_set(&c->by_selectors, key, set);
	return set;
}

bool node_sets_intersect(const struct build *b, const struct node_set *x, const struct node_set *y)
{
	for (size_t i = 0; i < b->nodes.labels.n_words; i++)
		if (x->bits[i] & y->bits[i])
			return true;
	return false;
}

bool nodes_select_local(struct build *b, const struct selectors *s)
{
	struct err err;

	if (!*b->opt->node || s->n == 0)
		return true;
	for (size_t i = 0; i < s->n; i++)
		if (!selector_check(&s->items[i], &err))
			return true;
	return strs_bsearch(&nodes_select(b, s)->names, b->opt->node);
}

bool nodes_must_validate(struct build *b, const struct api_object *obj, const struct selectors *s)
{
	return nodes_select_local(b, s) || build_change_of(b, obj) == OBJECT_EDITED;
}
