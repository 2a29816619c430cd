/*
 * An invalid pool is replaced by its last valid version, if this process has seen one since it
 * became the leader.
 */
#include "operator/services/gather.h"

#include <string.h>

#include "metallb/table.h"
#include "metallb/xalloc.h"

struct gather {
	enum bgp_backend backend;
	struct news *news;
	struct table good; /* name -> struct ipaddresspool: last valid version of an edited pool */
	struct config *config;
	struct strs broken;
	struct arena *broken_arena;
	struct buf errors;
};

struct gather *gather_new(enum bgp_backend backend, struct news *news)
{
	struct gather *g = xcalloc(1, sizeof(*g));

	g->backend = backend;
	g->news = news;
	table_init(&g->good);
	return g;
}

static void drop_good(struct gather *g, const char *name)
{
	struct ipaddresspool *old = table_del(&g->good, name);

	if (old)
		arena_free(old->obj.arena);
}

struct gather *gather_free(struct gather *g)
{
	if (!g)
		return NULL;
	table_for_each (&g->good, e)
		arena_free(((struct ipaddresspool *)e->value)->obj.arena);
	table_fini(&g->good);
	config_free(g->config);
	arena_free(g->broken_arena);
	buf_fini(&g->errors);
	free(g);
	return NULL;
}

const struct config *gather_config(const struct gather *g)
{
	return g->config;
}

const struct strs *gather_broken(const struct gather *g)
{
	return &g->broken;
}

const char *gather_errors(const struct gather *g)
{
	return buf_str(&g->errors);
}

/* ---- changes ---- */

/* Reports whether the pool's cached version passed validation in the last build. */
static bool was_good(const struct gather *g, const char *pool)
{
	return g->config && config_find_pool(g->config, pool) && !table_find(&g->good, pool);
}

static bool pool_changed(struct gather *g, const struct api_object *before,
			 const struct api_object *after)
{
	if (before && after && before->meta.generation == after->meta.generation &&
	    before->meta.generation != 0 && strcmp(before->meta.uid, after->meta.uid) == 0)
		return false; /* The spec is unchanged. */
	if (before && after && was_good(g, before->meta.name)) {
		arena_hold(before->arena); /* The cache is about to release the object. */
		table_set(&g->good, before->meta.name, (void *)(uintptr_t)before);
	}
	if (!after)
		drop_good(g, before->meta.name);
	return true;
}

bool gather_changed(struct gather *g, const struct api_object *before,
		    const struct api_object *after)
{
	switch ((before ? before : after)->kind) {
	case API_IPADDRESSPOOL:
		return pool_changed(g, before, after);
	case API_COMMUNITY:
		return true;
	case API_NAMESPACE:
		return !before || !after ||
		       !labels_equal(&before->meta.labels, &after->meta.labels);
	default:
		return false;
	}
}

/* ---- building ---- */

static bool has_error(const struct config_report *r, const struct api_object *obj)
{
	for (size_t i = 0; i < r->n_findings; i++)
		if (r->findings[i].obj == obj && r->findings[i].severity == FINDING_ERROR)
			return true;
	return false;
}

/* Replaces each invalid pool with its last valid version. Returns true if any was replaced. */
static bool use_last_good(struct gather *g, const struct config_report *report,
			  const struct ipaddresspool **pools, size_t n)
{
	bool any = false;

	for (size_t i = 0; i < n && report->n_errors > 0; i++) {
		struct ipaddresspool *old = table_find(&g->good, pools[i]->obj.meta.name);

		if (!old || !has_error(report, &pools[i]->obj))
			continue;
		pools[i] = old;
		any = true;
	}
	return any;
}

/* Drops the saved versions of pools that are valid again. */
static void forget_unused(struct gather *g, const struct objects *in)
{
	struct table used;

	table_init(&used);
	for (size_t i = 0; i < in->n_pools; i++)
		if (table_find(&g->good, in->pools[i]->obj.meta.name) == in->pools[i])
			table_set(&used, in->pools[i]->obj.meta.name, g);
	table_for_each (&g->good, e) {
		if (!table_find(&used, e->key)) {
			_cleanup_free_ char *name = xstrdup(e->key);

			drop_good(g, name);
		}
	}
	table_fini(&used);
}

static void note_errors(struct gather *g, const struct config_report *report)
{
	_cleanup_(buf_fini) struct buf before = g->errors;

	g->errors = (struct buf){0};
	for (size_t i = 0; i < report->n_findings; i++) {
		const struct config_finding *f = &report->findings[i];

		if (f->severity != FINDING_ERROR)
			continue;
		buf_printf(&g->errors, "%s%s %s: %s%s%s", g->errors.len ? "\n" : "",
			   f->obj ? api_kind_info(f->obj->kind)->kind : "",
			   f->obj ? f->obj->meta.name : "configuration", f->field,
			   f->field[0] ? ": " : "", f->message);
	}
	if (g->errors.len && strcmp(buf_str(&before), buf_str(&g->errors)) != 0)
		news_log(g->news, LOG_ERROR,
			 "failed to parse the configuration; invalid objects are ignored or keep "
			 "their last valid version",
			 "error", buf_str(&g->errors), NULL);
}

/* Records the pools that were left out of the configuration. Returns true if the list changed. */
static bool note_broken(struct gather *g, const struct objects *in)
{
	struct arena *a = arena_new();
	const char **names = arena_calloc(a, in->n_pools + 1, sizeof(*names));
	struct strs broken = {names, 0};

	for (size_t i = 0; i < in->n_pools; i++)
		if (!config_find_pool(g->config, in->pools[i]->obj.meta.name))
			names[broken.n++] = arena_strdup(a, in->pools[i]->obj.meta.name);
	bool changed = !strs_equal(&broken, &g->broken);

	arena_free(g->broken_arena);
	g->broken_arena = a;
	g->broken = broken;
	return changed;
}

static struct config *build(struct gather *g, struct objects *in, struct arena *a)
{
	struct config_options opt = {.backend = g->backend};
	const struct ipaddresspool **pools =
		arena_memdup(a, in->pools, in->n_pools * sizeof(*pools));
	struct config_report *report;
	struct config *config;

	config_build(in, &opt, &config, &report);
	note_errors(g, report);
	bool replaced = use_last_good(g, report, pools, in->n_pools);

	config_report_free(report);
	if (!replaced)
		return config;
	config_free(config);
	in->pools = pools;
	config_build(in, &opt, &config, &report);
	config_report_free(report);
	return config;
}

bool gather_build(struct gather *g, const struct world *world, struct config **old)
{
	_cleanup_(arena_freep) struct arena *a = arena_new();
	struct objects in;

	world_objects(world, a, &in);
	in.n_nodes = in.n_peers = 0; /* cached for other modules */

	struct config *config = build(g, &in, a);
	bool same = g->config && config_equal(g->config, config);

	forget_unused(g, &in);
	*old = same ? NULL : g->config;
	if (same)
		config_free(config);
	else
		g->config = config;
	return note_broken(g, &in) || !same;
}
