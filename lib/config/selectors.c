/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Validates selectors and name lists. Like MetalLB, rejects duplicate values in an expression,
 * duplicate expressions in a selector, and duplicate selectors or names in a list.
 */

#include "lib/config/build.h"
#include "metallb/buf.h"
#include "metallb/xalloc.h"

/* Returns a comparison key: matchLabels, then matchExpressions in their original order. */
static const char *selector_key(const struct selector *s, struct arena *a)
{
	_cleanup_(buf_fini) struct buf b = {0};

	for (size_t i = 0; i < s->match_labels.n; i++) {
		buf_add_str(&b, s->match_labels.items[i].key);
		buf_add_char(&b, '=');
		buf_add_str(&b, s->match_labels.items[i].value);
		buf_add_char(&b, ',');
	}
	buf_add_char(&b, ';');
	for (size_t i = 0; i < s->n_exprs; i++) {
		struct strs values = strs_sorted(a, &s->exprs[i].values);

		buf_add_str(&b, s->exprs[i].key);
		buf_add_char(&b, ' ');
		buf_add_str(&b, s->exprs[i].op_text);
		for (size_t j = 0; j < values.n; j++) {
			buf_add_char(&b, ' ');
			buf_add_str(&b, values.items[j]);
		}
		buf_add_char(&b, ';');
	}
	return arena_strdup(a, buf_str(&b));
}

const char *selectors_key(const struct selectors *s, struct arena *a)
{
	_cleanup_(buf_fini) struct buf b = {0};

	for (size_t i = 0; i < s->n; i++) {
		buf_add_str(&b, selector_key(&s->items[i], a));
		buf_add_char(&b, '\n');
	}
	return arena_strdup(a, buf_str(&b));
}

static const char *find_duplicate(struct build *b, const struct strs *s)
{
	if (s->n < 2)
		return NULL;
	struct strs sorted = strs_sorted(b->scratch, s);

	if (sorted.n == s->n)
		return NULL;
	struct table seen = {0};
	const char *found = NULL;

	for (size_t i = 0; i < s->n && !found; i++)
		if (table_set(&seen, s->items[i], b))
			found = s->items[i];
	table_fini(&seen);
	return found;
}

bool check_duplicates(struct build *b, const struct api_object *obj, const char *field,
		      const struct strs *s)
{
	const char *duplicate = find_duplicate(b, s);

	if (duplicate)
		return build_reject(b, obj, field, "\"%s\" is listed twice", duplicate);
	return true;
}

bool check_name_length(struct build *b, const struct api_object *obj, const char *field,
		       const char *name)
{
	const size_t max = 127; /* Linux's limit for an alternative interface name */

	if (strlen(name) > max)
		return build_reject_strict(b, obj, field, "\"%.16s...\" is longer than %zu bytes",
					   name, max);
	return true;
}

static bool check_exprs(struct build *b, const struct api_object *obj, const char *field,
			const struct selector *s)
{
	const char **texts = arena_calloc(b->scratch, s->n_exprs, sizeof(*texts));
	bool compares = s->n_exprs > 1;

	for (size_t i = 0; i < s->n_exprs; i++) {
		const struct selector_expr *e = &s->exprs[i];
		const char *duplicate = find_duplicate(b, &e->values);
		struct selector one = {.exprs = e, .n_exprs = 1};

		if (duplicate)
			return build_reject(b, obj, field,
					    "value \"%s\" occurs twice in the expression on \"%s\"",
					    duplicate, e->key);
		texts[i] = compares ? selector_key(&one, b->scratch) : "";
	}
	if (find_duplicate(b, &(struct strs){texts, s->n_exprs}))
		return build_reject(b, obj, field, "the selector has the same expression twice");
	return true;
}

bool check_selectors(struct build *b, const struct api_object *obj, const char *field,
		     const struct selectors *s)
{
	const char **texts = arena_calloc(b->scratch, s->n, sizeof(*texts));
	struct err err;

	for (size_t i = 0; i < s->n; i++) {
		const char *at = arena_printf(b->scratch, "%s[%zu]", field, i);

		if (!check_exprs(b, obj, at, &s->items[i]))
			return false;
		if (!selector_check(&s->items[i], &err))
			return build_reject(b, obj, at, "%s", err.msg);
		texts[i] = selector_key(&s->items[i], b->scratch);
	}
	if (find_duplicate(b, &(struct strs){texts, s->n}))
		return build_reject(b, obj, field, "the same selector is listed twice");
	return true;
}

size_t class_find(struct table *classes, struct buf *key, const struct strs *list)
{
	uintptr_t class;

	for (size_t i = 0; i < list->n; i++) {
		buf_add_str(key, list->items[i]);
		buf_add_char(key, '\n');
	}
	class = (uintptr_t)table_find(classes, buf_str(key));
	if (!class) {
		class = table_count(classes) + 1;
		table_set(classes, buf_str(key), (void *)class);
	}
	buf_fini(key);
	return class;
}
