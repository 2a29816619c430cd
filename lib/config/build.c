/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs the steps of config_build(). Each step validates the objects of one kind and records why it
 * rejects any of them. Later steps see only the accepted objects.
 */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "lib/config/build.h"
#include "metallb/xalloc.h"

static int adv_cmp(const void *x, const void *y)
{
	return strcmp((*(const struct config_bgpadv *const *)x)->name,
		      (*(const struct config_bgpadv *const *)y)->name);
}

static int peer_cmp(const void *x, const void *y)
{
	const struct config_peer *a = x, *b = y;

	return strcmp(a->name, b->name);
}

static void emit_peers(struct build *b)
{
	struct config_peer *out = arena_calloc(b->arena, b->n_peers, sizeof(*out));
	size_t n = 0;

	for (size_t i = 0; i < b->n_peers; i++) {
		if (b->peers[i].rejected)
			continue;
		out[n++] = *b->peers[i].out;
		build_accept(b, &b->peers[i].in->obj);
	}
	qsort(out, n, sizeof(*out), peer_cmp);
	b->cfg->peers = out;
	b->cfg->n_peers = n;
}

/* Returns the valid advertisements in `list`, sorted by name. */
static const struct config_bgpadv **emit_advs(struct build *b, struct bgpadv_build *const *list,
					      size_t n, size_t *n_out)
{
	const struct config_bgpadv **out = arena_calloc(b->arena, n, sizeof(*out));
	size_t m = 0;

	for (size_t i = 0; i < n; i++)
		if (!list[i]->rejected)
			out[m++] = list[i]->out;
	qsort(out, m, sizeof(*out), adv_cmp);
	*n_out = m;
	return out;
}

static void emit_pools(struct build *b)
{
	struct config_pool *out = arena_calloc(b->arena, b->n_pools, sizeof(*out));

	for (size_t i = 0; i < b->n_pools; i++) {
		struct pool_build *p = &b->pools[i];

		out[i] = *p->out;
		out[i].l2advs = arena_memdup(b->arena, p->l2advs, p->n_l2advs * sizeof(*p->l2advs));
		out[i].n_l2advs = p->n_l2advs;
		out[i].bgpadvs = emit_advs(b, p->bgpadvs, p->n_bgpadvs, &out[i].n_bgpadvs);
		free(p->l2advs);
		free(p->bgpadvs);
		if (!p->out->rejected)
			build_accept(b, &p->in->obj);
	}
	b->cfg->pools = out;
	b->cfg->n_pools = b->n_pools;
}

static void emit(struct build *b)
{
	struct bgpadv_build **all = arena_calloc(b->scratch, b->n_advs, sizeof(*all));

	for (size_t i = 0; i < b->n_advs; i++) {
		all[i] = &b->advs[i];
		if (!all[i]->rejected)
			build_accept(b, &all[i]->in->obj);
	}
	b->cfg->bgpadvs = emit_advs(b, all, b->n_advs, &b->cfg->n_bgpadvs);
	emit_peers(b);
	emit_pools(b);
	build_spans(b);
}

static void run_steps(struct build *b)
{
	b->scratch = arena_new();
	b->arena = arena_new();
	b->cfg = arena_alloc(b->arena, sizeof(*b->cfg));
	b->cfg->arena = b->arena;
	b->cfg->backend = b->opt->backend;
	b->cfg->bgp_extras = b->objs->bgp_extras ? copy_str(b->arena, b->objs->bgp_extras) : "";
	for (size_t i = 0; i < b->objs->n_peers; i++)
		table_set(&b->known_peers, b->objs->peers[i]->obj.meta.name, b);
	nodes_init(b);
	resolve_unsupported(b);
	build_bfds(b);
	build_communities(b);
	build_peers(b);
	check_peer_pairs(b);
	build_pools(b);
	build_l2advs(b);
	build_bgpadvs(b);
	check_local_prefs(b);
	check_echo_mode(b);
	emit(b);
}

static void build_fini(struct build *b)
{
	for (enum api_kind kind = 0; kind < CONFIG_KIND_COUNT; kind++)
		free(b->applied[kind].items);
	nodes_fini(b);
	label_index_fini(&b->pool_labels);
	label_index_fini(&b->namespace_labels);
	table_fini(&b->namespace_sets);
	table_fini(&b->known_peers);
	table_fini(&b->aliases);
	table_fini(&b->pool_names);
	table_fini(&b->peer_names);
	table_fini(&b->bfd_names);
	arena_free(b->scratch);
}

/* Returns the configuration, or NULL if another round must run. */
static struct config *run_round(struct rounds *rounds, const struct config_options *opt)
{
	_cleanup_(build_fini) struct build b = {
		.rounds = rounds, .objs = &rounds->objs, .opt = opt};

	run_steps(&b);
	if (history_fall_back(&b))
		return config_free(b.cfg);
	report_finish(rounds);
	history_update(&b);
	return b.cfg;
}

void config_build(const struct objects *objs, const struct config_options *opt, struct config **out,
		  struct config_report **report)
{
	struct config_options options = *opt;
	struct rounds rounds = {.arena = arena_new(), .objs = *objs};
	struct arena *report_arena = arena_new();

	if (!options.node)
		options.node = "";
	*report = rounds.report = arena_alloc(report_arena, sizeof(**report));
	rounds.report->arena = report_arena;
	do
		*out = run_round(&rounds, &options);
	while (!*out);
	free(rounds.findings);
	table_fini(&rounds.retained);
	table_fini(&rounds.overlapping);
	arena_free(rounds.arena);
}

struct objects_list objects_list_of(struct objects *objs, enum api_kind kind)
{
	const struct objects_list lists[CONFIG_KIND_COUNT] = {
		[API_IPADDRESSPOOL] = {(void *)&objs->pools, &objs->n_pools},
		[API_L2ADVERTISEMENT] = {(void *)&objs->l2advs, &objs->n_l2advs},
		[API_BGPADVERTISEMENT] = {(void *)&objs->bgpadvs, &objs->n_bgpadvs},
		[API_BGPPEER] = {(void *)&objs->peers, &objs->n_peers},
		[API_BFDPROFILE] = {(void *)&objs->bfds, &objs->n_bfds},
		[API_COMMUNITY] = {(void *)&objs->communities, &objs->n_communities},
	};

	assert(kind < CONFIG_KIND_COUNT);
	return lists[kind];
}

struct config *config_free(struct config *cfg)
{
	if (cfg)
		arena_free(cfg->arena);
	return NULL;
}
