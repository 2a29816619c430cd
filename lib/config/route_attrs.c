/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Compares, copies, merges and formats route attributes. See route_attrs.h.
 */
#include "metallb/route_attrs.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#include "metallb/json.h"
#include "metallb/xalloc.h"

static int number_cmp(uint64_t a, uint64_t b)
{
	if (a == b)
		return 0;
	return a < b ? -1 : 1;
}

char *community_format(const struct community_value *c, char buf[COMMUNITY_STR_MAX])
{
	if (c->large)
		snprintf(buf, COMMUNITY_STR_MAX, "large:%u:%u:%u", c->v[0], c->v[1], c->v[2]);
	else
		snprintf(buf, COMMUNITY_STR_MAX, "%u:%u", c->v[0], c->v[1]);
	return buf;
}

static int community_cmp(const void *pa, const void *pb)
{
	const struct community_value *a = pa, *b = pb;
	int c = number_cmp(a->large, b->large);

	for (size_t i = 0; c == 0 && i < ARRAY_SIZE(a->v); i++)
		c = number_cmp(a->v[i], b->v[i]);
	return c;
}

size_t communities_sort_unique(struct community_value *list, size_t n)
{
	size_t kept = 0;

	if (n > 1)
		qsort(list, n, sizeof(*list), community_cmp);
	for (size_t i = 0; i < n; i++)
		if (kept == 0 || community_cmp(&list[kept - 1], &list[i]) != 0)
			list[kept++] = list[i];
	return kept;
}

int route_attrs_cmp(const struct route_attrs *a, const struct route_attrs *b)
{
	int c = number_cmp(a->local_pref, b->local_pref);

	if (c == 0)
		c = number_cmp(a->bandwidth, b->bandwidth);
	if (c == 0)
		c = number_cmp(a->as_path_prepend, b->as_path_prepend);
	if (c == 0)
		c = number_cmp(a->n_communities, b->n_communities);
	for (size_t i = 0; c == 0 && i < a->n_communities; i++)
		c = community_cmp(&a->communities[i], &b->communities[i]);
	return c;
}

struct route_attrs route_attrs_copy(const struct route_attrs *attrs, struct arena *arena)
{
	struct route_attrs copy = *attrs;

	copy.communities = arena_memdup(arena, attrs->communities,
					attrs->n_communities * sizeof(*attrs->communities));
	return copy;
}

struct route_attrs route_attrs_merge(const struct route_attrs *const *list, size_t n,
				     struct arena *arena)
{
	struct route_attrs out = {0};
	struct community_value *all;
	size_t n_all = 0;

	if (n == 1)
		return *list[0];
	for (size_t i = 0; i < n; i++) {
		out.local_pref = MAX(out.local_pref, list[i]->local_pref);
		out.bandwidth = MAX(out.bandwidth, list[i]->bandwidth);
		out.as_path_prepend = MAX(out.as_path_prepend, list[i]->as_path_prepend);
		n_all += list[i]->n_communities;
	}
	all = arena_calloc(arena, n_all, sizeof(*all));
	n_all = 0;
	for (size_t i = 0; i < n; i++)
		for (size_t j = 0; j < list[i]->n_communities; j++)
			all[n_all++] = list[i]->communities[j];
	out.communities = all;
	out.n_communities = communities_sort_unique(all, n_all);
	return out;
}

void route_attrs_add_json(const struct route_attrs *attrs, struct json_object *object)
{
	json_object *communities = json_new("[]");
	char text[COMMUNITY_STR_MAX];

	for (size_t i = 0; i < attrs->n_communities; i++)
		json_append(communities, "%s", community_format(&attrs->communities[i], text));
	json_set(object, "{'localPref':%u, 'communities':%p}", attrs->local_pref, communities);
	if (attrs->as_path_prepend)
		json_set(object, "{'asPathPrepend':%d}", attrs->as_path_prepend);
}
