/* SPDX-License-Identifier: Apache-2.0 */
/*
 * An invalid pool is replaced by its last valid version, if this process has seen one since it
 * became the leader.
 */
#include "operator/services/config_loader.h"

#include <string.h>

#include "metallb/config_state.h"
#include "metallb/table.h"
#include "metallb/xalloc.h"

struct config_loader {
	enum bgp_backend backend;
	struct outbox *outbox;
	struct table
		last_valid; /* name -> struct ipaddresspool: last valid version of an edited pool */
	struct config *config;
	json_object *errors;
};

struct config_loader *config_loader_new(enum bgp_backend backend, struct outbox *outbox)
{
	struct config_loader *loader = xcalloc(1, sizeof(*loader));

	loader->backend = backend;
	loader->outbox = outbox;
	return loader;
}

static void drop_last_valid(struct config_loader *loader, const char *name)
{
	struct ipaddresspool *old = table_del(&loader->last_valid, name);

	if (old)
		arena_free(old->obj.arena);
}

struct config_loader *config_loader_free(struct config_loader *loader)
{
	if (!loader)
		return NULL;
	table_for_each (&loader->last_valid, e)
		arena_free(((struct ipaddresspool *)e->value)->obj.arena);
	table_fini(&loader->last_valid);
	config_free(loader->config);
	json_object_put(loader->errors);
	free(loader);
	return NULL;
}

const struct config *config_loader_config(const struct config_loader *loader)
{
	return loader->config;
}

json_object *config_loader_errors(const struct config_loader *loader)
{
	return loader->errors;
}

/* ---- changes ---- */

/* Reports whether the pool's cached version passed validation in the last build. */
static bool was_valid(const struct config_loader *loader, const char *pool)
{
	return loader->config && config_find_pool(loader->config, pool) &&
	       !table_find(&loader->last_valid, pool);
}

static bool pool_changed(struct config_loader *loader, const struct api_object *before,
			 const struct api_object *after)
{
	if (before && after && before->meta.generation == after->meta.generation &&
	    before->meta.generation != 0 && strcmp(before->meta.uid, after->meta.uid) == 0)
		return false; /* same spec */
	if (before && after && was_valid(loader, before->meta.name)) {
		arena_ref(before->arena); /* The cache is about to release the object. */
		table_set(&loader->last_valid, before->meta.name, (void *)(uintptr_t)before);
	}
	if (!after)
		drop_last_valid(loader, before->meta.name);
	return true;
}

bool config_loader_changed(struct config_loader *loader, const struct api_object *before,
			   const struct api_object *after)
{
	switch ((before ? before : after)->kind) {
	case API_IPADDRESSPOOL:
		return pool_changed(loader, before, after);
	case API_COMMUNITY:
		return true;
	case API_NAMESPACE:
		return !before || !after ||
		       !labels_equal(&before->meta.labels, &after->meta.labels);
	default:
		return false;
	}
}

/* The cache also holds Nodes and BGPPeers, which IP allocation neither needs nor waits for. */
static void list_inputs(const struct cache *cache, struct arena *a, struct objects *in)
{
	cache_config_objects(cache, a, in);
	in->n_nodes = in->n_peers = 0;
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
static bool use_last_valid(struct config_loader *loader, const struct config_report *report,
			   const struct ipaddresspool **pools, size_t n)
{
	bool any = false;

	for (size_t i = 0; i < n && report->n_errors > 0; i++) {
		struct ipaddresspool *old =
			table_find(&loader->last_valid, pools[i]->obj.meta.name);

		if (!old || !has_error(report, &pools[i]->obj))
			continue;
		pools[i] = old;
		any = true;
	}
	return any;
}

/* Drops the saved versions of pools that are valid again. */
static void prune_last_valid(struct config_loader *loader, const struct objects *in)
{
	struct table used = {0};

	for (size_t i = 0; i < in->n_pools; i++)
		if (table_find(&loader->last_valid, in->pools[i]->obj.meta.name) == in->pools[i])
			table_set(&used, in->pools[i]->obj.meta.name, loader);
	table_for_each (&loader->last_valid, e) {
		if (!table_find(&used, e->key)) {
			_cleanup_free_ char *name = xstrdup(e->key);

			drop_last_valid(loader, name);
		}
	}
	table_fini(&used);
}

static void store_errors(struct config_loader *loader, const struct config_report *report)
{
	_cleanup_(json_putp) json_object *before = loader->errors;
	_cleanup_(buf_fini) struct buf text = {0};

	loader->errors = json_new("[]");
	for (size_t i = 0; i < report->n_findings; i++) {
		const struct config_finding *f = &report->findings[i];

		if (f->severity != FINDING_ERROR)
			continue;
		config_state_add_error(loader->errors,
				       f->obj ? api_kind_info(f->obj->kind)->kind : "",
				       f->obj ? f->obj->meta.name : "", "%s%s%s", f->field,
				       f->field[0] ? ": " : "", f->message);
	}
	config_state_format_errors(loader->errors, &text);
	if (text.len && !json_object_equal(before, loader->errors))
		outbox_log(loader->outbox, LOG_ERROR,
			   "failed to parse the configuration; invalid objects are ignored or keep "
			   "their last valid version",
			   "error", buf_str(&text), NULL);
}

static struct config *build(struct config_loader *loader, struct objects *in, struct arena *a)
{
	struct config_options opt = {.backend = loader->backend};
	const struct ipaddresspool **pools =
		arena_memdup(a, in->pools, in->n_pools * sizeof(*pools));
	struct config_report *report;
	struct config *config;

	config_build(in, &opt, &config, &report);
	store_errors(loader, report);
	bool replaced = use_last_valid(loader, report, pools, in->n_pools);

	config_report_free(report);
	if (!replaced)
		return config;
	config_free(config);
	in->pools = pools;
	config_build(in, &opt, &config, &report);
	config_report_free(report);
	return config;
}

bool config_loader_build(struct config_loader *loader, const struct cache *cache,
			 struct config **old)
{
	_cleanup_(arena_freep) struct arena *a = arena_new();
	struct objects in;

	list_inputs(cache, a, &in);

	struct config *config = build(loader, &in, a);
	bool same = loader->config && config_equal(loader->config, config);

	prune_last_valid(loader, &in);
	*old = same ? NULL : loader->config;
	if (same)
		config_free(config);
	else
		loader->config = config;
	return !same;
}
