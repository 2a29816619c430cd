/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Formats label selectors as Kubernetes does, for comparison with expected text.
 */
#ifndef TESTS_UNIT_SUPPORT_SELECTOR_FORMAT_H
#define TESTS_UNIT_SUPPORT_SELECTOR_FORMAT_H

#include <stdlib.h>
#include <string.h>

#include "metallb/api.h"
#include "metallb/buf.h"
#include "metallb/strs.h"

struct requirement {
	const char *key, *text;
	size_t order; /* makes the sort stable */
};

static inline int requirement_cmp(const void *a, const void *b)
{
	const struct requirement *x = a, *y = b;
	int c = strcmp(x->key, y->key);

	return c ? c : (x->order > y->order) - (x->order < y->order);
}

static inline const char *expr_format(const struct selector_expr *e, struct arena *a)
{
	struct buf b = {0};

	buf_printf(&b, "%s%s", e->op == SEL_DOES_NOT_EXIST ? "!" : "", e->key);
	if (e->op == SEL_INVALID)
		buf_printf(&b, " %s", e->op_text);
	if (e->op == SEL_IN || e->op == SEL_NOT_IN) {
		const char **values =
			arena_memdup(a, e->values.items, e->values.n * sizeof(*values));

		if (e->values.n > 1)
			qsort(values, e->values.n, sizeof(*values), strs_item_cmp);
		buf_add_str(&b, e->op == SEL_IN ? " in (" : " notin (");
		for (size_t i = 0; i < e->values.n; i++)
			buf_printf(&b, "%s%s", i ? "," : "", values[i]);
		buf_add_char(&b, ')');
	}
	const char *text = arena_strdup(a, buf_str(&b));

	buf_fini(&b);
	return text;
}

/* Returns the selector sorted by key and allocated in `a`. "" selects everything. */
static inline char *selector_format(const struct selector *s, struct arena *a)
{
	size_t n = s->match_labels.n + s->n_exprs;
	struct requirement *reqs = arena_calloc(a, n, sizeof(*reqs));
	struct buf b = {0};

	for (size_t i = 0; i < s->match_labels.n; i++) {
		const struct kv *kv = &s->match_labels.items[i];

		reqs[i] = (struct requirement){kv->key,
					       arena_printf(a, "%s=%s", kv->key, kv->value), i};
	}
	for (size_t i = 0; i < s->n_exprs; i++)
		reqs[s->match_labels.n + i] = (struct requirement){
			s->exprs[i].key, expr_format(&s->exprs[i], a), s->match_labels.n + i};
	if (n > 1)
		qsort(reqs, n, sizeof(*reqs), requirement_cmp);
	for (size_t i = 0; i < n; i++)
		buf_printf(&b, "%s%s", i ? "," : "", reqs[i].text);
	char *text = arena_strdup(a, buf_str(&b));

	buf_fini(&b);
	return text;
}

#endif
