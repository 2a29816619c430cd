/* SPDX-License-Identifier: Apache-2.0 */
#include "metallb/strs.h"

#include <stdlib.h>
#include <string.h>

int strs_item_cmp(const void *a, const void *b)
{
	return strcmp(*(const char *const *)a, *(const char *const *)b);
}

const void *strs_item_find(const void *items, size_t n, size_t size, size_t offset, const char *s)
{
	size_t low = 0, high = n;

	while (low < high) {
		size_t mid = low + (high - low) / 2;
		const char *item = (const char *)items + mid * size;
		int order = strs_item_cmp(item + offset, &s);

		if (order == 0)
			return item;
		if (order < 0)
			low = mid + 1;
		else
			high = mid;
	}
	return NULL;
}

bool strs_contains(const struct strs *list, const char *s)
{
	for (size_t i = 0; i < list->n; i++)
		if (strcmp(list->items[i], s) == 0)
			return true;
	return false;
}

bool strs_bsearch(const struct strs *sorted, const char *s)
{
	return strs_item_find(sorted->items, sorted->n, sizeof(s), 0, s);
}

bool strs_equal(const struct strs *a, const struct strs *b)
{
	if (a->n != b->n)
		return false;
	for (size_t i = 0; a->items != b->items && i < a->n; i++)
		if (strcmp(a->items[i], b->items[i]) != 0)
			return false;
	return true;
}

struct strs strs_sorted(struct arena *a, const struct strs *list)
{
	const char **items = arena_memdup(a, list->items, list->n * sizeof(*items));
	size_t n = 0;

	qsort(items, list->n, sizeof(*items), strs_item_cmp);
	for (size_t i = 0; i < list->n; i++)
		if (n == 0 || strcmp(items[n - 1], items[i]) != 0)
			items[n++] = items[i];
	return (struct strs){items, n};
}

struct strs strs_copy(struct arena *a, const struct strs *list)
{
	const char **items = arena_calloc(a, list->n, sizeof(*items));

	for (size_t i = 0; i < list->n; i++)
		items[i] = arena_strdup(a, list->items[i]);
	return (struct strs){items, list->n};
}

struct ip strs_first_ip(const struct strs *list, int family)
{
	struct ip ip;

	for (size_t i = 0; i < list->n; i++)
		if (ip_parse(list->items[i], &ip) && ip.family == family)
			return ip;
	return (struct ip){0};
}

bool str_ends_with(const char *s, const char *end)
{
	size_t n = strlen(s), m = strlen(end);

	return n >= m && strcmp(s + n - m, end) == 0;
}
