/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Validates L2Advertisements and resolves their nodes, interfaces, node preferences and pools.
 * Equivalent advertisements are deduplicated per pool unless they have preferredNodeSelectors.
 */
#include <stdlib.h>
#include <string.h>

#include "lib/config/build.h"
#include "metallb/buf.h"
#include "metallb/xalloc.h"

struct l2adv_build {
	struct config_l2adv *out;
	size_t class; /* equivalence class; starts at 1 */
};

static bool check_preferred(struct build *b, const struct l2advertisement *in)
{
	struct err err;

	for (size_t i = 0; i < in->n_preferred; i++) {
		const char *field = arena_printf(b->scratch, "spec.preferredNodeSelectors[%zu]", i);

		if (in->preferred[i].weight < 1 || in->preferred[i].weight > 100)
			return build_reject(b, &in->obj, field, "weight must be between 1 and 100");
		if (!selector_check(&in->preferred[i].preference, &err))
			return build_reject(b, &in->obj, field, "%s", err.msg);
	}
	return true;
}

static bool check_l2adv(struct build *b, const struct l2advertisement *in)
{
	const struct api_object *o = &in->obj;

	for (size_t i = 0; i < in->interfaces.n; i++)
		if (!check_name_length(b, o, "spec.interfaces", in->interfaces.items[i]))
			return false;
	return check_duplicates(b, o, "spec.ipAddressPools", &in->pools) &&
	       check_selectors(b, o, "spec.ipAddressPoolSelectors", &in->pool_selectors) &&
	       check_selectors(b, o, "spec.nodeSelectors", &in->node_selectors) &&
	       check_selectors(b, o, "spec.serviceSelectors", &in->service_selectors) &&
	       check_preferred(b, in);
}

/*
 * Scores each node in `nodes` by summing the weights of the preferredNodeSelectors that match the
 * node. Stores the nonzero scores in `out`.
 */
static void score_nodes(struct build *b, const struct l2advertisement *in,
			const struct node_set *nodes, struct config_l2adv *out)
{
	size_t n = in->n_preferred > 0 ? b->nodes.n_nodes : 0, m = 0;
	size_t n_words = b->nodes.labels.n_words;
	int64_t *sums = arena_calloc(b->scratch, n, sizeof(*sums));
	uint64_t *bits = arena_calloc(b->scratch, n_words, sizeof(*bits));

	for (size_t i = 0; i < in->n_preferred; i++) {
		struct selectors one = {&in->preferred[i].preference, 1};

		memset(bits, 0, n_words * sizeof(*bits));
		label_index_match(b, &b->nodes.labels, &one, bits);
		for (size_t j = 0; j < n_words; j++)
			for (uint64_t w = bits[j] & nodes->bits[j]; w; w &= w - 1)
				sums[j * 64 + (size_t)__builtin_ctzll(w)] +=
					in->preferred[i].weight;
	}
	for (size_t j = 0; j < n; j++)
		if (sums[j] > 0)
			m++;
	const char **names = arena_calloc(b->arena, m, sizeof(*names));
	int64_t *scores = arena_calloc(b->arena, m, sizeof(*scores));

	m = 0;
	for (size_t j = 0; j < n; j++)
		if (sums[j] > 0) {
			names[m] = b->nodes.names[j];
			scores[m++] = sums[j];
		}
	out->scored_nodes = (struct strs){names, m};
	out->scores = scores;
}

static size_t class_of(struct build *b, struct table *classes, const struct l2advertisement *in,
		       const struct node_set *nodes)
{
	struct strs interfaces = strs_sorted(b->scratch, &in->interfaces);
	struct buf key = {0};

	if (in->n_preferred > 0)
		buf_printf(&key, "%s\n", in->obj.meta.name);
	buf_printf(&key, "%zu %s %d\n%s\n", nodes->id, in->conflict_policy, in->spread_connections,
		   selectors_key(&in->service_selectors, b->scratch));
	return class_find(classes, &key, &interfaces);
}

/* Context for add_to_pool(), which skips pools that already have an equivalent advertisement. */
struct l2adv_selection {
	const struct l2adv_build *adv;
	/* The (pool index, class) pairs added so far. */
	struct table *seen;
};

static void add_to_pool(struct build *b, struct pool_build *p, void *user)
{
	struct l2adv_selection *s = user;
	size_t key[2] = {(size_t)(p - b->pools), s->adv->class};

	if (table_set_n(s->seen, key, sizeof(key), p))
		return;
	ARRAY_GROW(p->l2advs, p->n_l2advs, p->cap_l2advs);
	p->l2advs[p->n_l2advs++] = s->adv->out;
}

static struct l2adv_build build_l2adv(struct build *b, struct table *classes,
				      const struct l2advertisement *in)
{
	const struct node_set *nodes = nodes_select(b, &in->node_selectors);
	struct config_l2adv *out = arena_alloc(b->arena, sizeof(*out));

	*out = (struct config_l2adv){
		.name = copy_str(b->arena, in->obj.meta.name),
		.all_interfaces = in->interfaces.n == 0,
		.interfaces = strs_copy(b->arena, &in->interfaces),
		.nodes = nodes->names,
		.service_selectors = copy_selectors(b->arena, &in->service_selectors),
		.yield_on_conflict = strcmp(in->conflict_policy, "Yield") == 0,
		.warn_on_conflict = strcmp(in->conflict_policy, "Warn") == 0,
		.spread_connections = in->spread_connections,
	};
	score_nodes(b, in, nodes, out);
	return (struct l2adv_build){out, class_of(b, classes, in, nodes)};
}

void build_l2advs(struct build *b)
{
	size_t n = b->objs->n_l2advs, m = 0;
	const struct api_object **order =
		arena_memdup(b->scratch, b->objs->l2advs, n * sizeof(*order));
	const struct config_l2adv **all = arena_calloc(b->arena, n, sizeof(*all));
	struct table classes = {0}, seen = {0};

	qsort(order, n, sizeof(*order), api_object_name_cmp);
	for (size_t i = 0; i < n; i++) {
		const struct l2advertisement *in = (const void *)order[i];

		if (!check_l2adv(b, in))
			continue;
		struct l2adv_build w = build_l2adv(b, &classes, in);
		struct l2adv_selection s = {&w, &seen};

		all[m++] = w.out;
		build_accept(b, &in->obj);
		pools_select(b, &in->obj, &in->pools, &in->pool_selectors, add_to_pool, &s);
	}
	b->cfg->l2advs = all;
	b->cfg->n_l2advs = m;
	table_fini(&classes);
	table_fini(&seen);
}
