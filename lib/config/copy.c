/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Copies data into the configuration's arena, and sorts objects for processing.
 */
#include <stdlib.h>
#include <string.h>

#include "lib/config/build.h"

const char *copy_str(struct arena *a, const char *s)
{
	return *s ? arena_strdup(a, s) : "";
}

static struct selector copy_selector(struct arena *a, const struct selector *s)
{
	struct selector_expr *exprs = arena_calloc(a, s->n_exprs, sizeof(*exprs));

	for (size_t i = 0; i < s->n_exprs; i++)
		exprs[i] = (struct selector_expr){
			.key = copy_str(a, s->exprs[i].key),
			.op_text = copy_str(a, s->exprs[i].op_text),
			.op = s->exprs[i].op,
			.values = strs_copy(a, &s->exprs[i].values),
		};
	return (struct selector){labels_copy(a, &s->match_labels), exprs, s->n_exprs};
}

struct selectors copy_selectors(struct arena *a, const struct selectors *s)
{
	struct selector *items = arena_calloc(a, s->n, sizeof(*items));

	for (size_t i = 0; i < s->n; i++)
		items[i] = copy_selector(a, &s->items[i]);
	return (struct selectors){items, s->n};
}

int object_age_cmp(const struct api_object *a, const struct api_object *b)
{
	if (a->meta.created != b->meta.created)
		return a->meta.created < b->meta.created ? -1 : 1;
	int c = strcmp(a->meta.name, b->meta.name);

	return c ? c : strcmp(a->meta.namespace, b->meta.namespace);
}

struct ordered_object {
	const struct api_object *obj;
	bool newest;
	enum object_change change;
	bool was_rejected;
};

static int precedence_cmp(const void *x, const void *y)
{
	const struct ordered_object *p = x, *q = y;

	if (p->newest != q->newest)
		return p->newest ? 1 : -1;
	if (p->change != q->change)
		return p->change < q->change ? -1 : 1;
	if (p->was_rejected != q->was_rejected)
		return p->was_rejected ? 1 : -1;
	return object_age_cmp(p->obj, q->obj);
}

const struct api_object **build_sort_by_precedence(struct build *b, const void *list, size_t n)
{
	const struct api_object *const *in = list;
	struct ordered_object *order = arena_calloc(b->scratch, n, sizeof(*order));
	const struct api_object **out = arena_calloc(b->scratch, n, sizeof(*out));

	for (size_t i = 0; i < n; i++) {
		enum object_change change = build_change_of(b, in[i]);

		order[i] = (struct ordered_object){in[i], in[i] == b->opt->newest, change,
						   change == OBJECT_EDITED &&
							   build_was_rejected(b, in[i])};
	}
	qsort(order, n, sizeof(*order), precedence_cmp);
	for (size_t i = 0; i < n; i++)
		out[i] = order[i].obj;
	return out;
}
