/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reports the stored values that this version does not support (struct api_unsupported), and
 * removes the objects that cannot be applied without them from the input of the other steps.
 */
#include <string.h>

#include "lib/config/build.h"
#include "metallb/config_usable.h"

bool config_is_usable(const struct api_object *obj)
{
	const struct ipaddresspool *pool = (const void *)obj;
	struct config_report *report;
	struct config *cfg;

	if (obj->kind != API_IPADDRESSPOOL)
		return api_is_usable(obj);
	config_build(&(struct objects){.pools = &pool, .n_pools = 1}, &(struct config_options){0},
		     &cfg, &report);
	bool usable = report->n_unusable == 0;

	config_report_free(report);
	config_free(cfg);
	return usable;
}

const struct api_object *build_last_supported(const struct build *b, const struct api_object *obj)
{
	for (size_t i = 0; i < b->objs->n_last_supported; i++) {
		const struct api_object *old = b->objs->last_supported[i];

		if (old->kind == obj->kind && strcmp(old->meta.name, obj->meta.name) == 0)
			return old;
	}
	return NULL;
}

/* Reports whether the configuration of the local node includes the object. */
static bool is_local(struct build *b, const struct api_object *obj)
{
	const struct bgppeer *peer = (const void *)obj;
	const struct bgpadvertisement *adv = (const void *)obj;

	if (obj->kind == API_BGPPEER)
		return nodes_select_local(b, &peer->node_selectors);
	return obj->kind != API_BGPADVERTISEMENT || nodes_select_local(b, &adv->node_selectors);
}

/* Reports the object's unsupported values. Returns the version to apply, or NULL. */
static const struct api_object *resolve(struct build *b, const struct api_object *obj)
{
	const struct api_object *applied = api_is_usable(obj) ? obj : build_last_supported(b, obj);

	if (!is_local(b, obj))
		return obj == applied ? obj : NULL;
	for (const struct api_unsupported *u = obj->unsupported; u; u = u->next)
		build_reject_strict(b, obj, u->field, "%s; this version of metallb-c %s", u->detail,
				    u->fallback ? u->fallback
						: "cannot apply the object, so a speaker rollout "
						  "stops until you change the value or upgrade");
	if (applied != obj)
		b->report->n_unusable++;
	return applied;
}

/* Returns a copy of `list`, an array of *n object pointers, with the versions to apply. */
static const void *resolve_list(struct build *b, const void *list, size_t *n)
{
	const struct api_object **objs = arena_memdup(b->scratch, list, *n * sizeof(*objs));
	size_t kept = 0;

	for (size_t i = 0; i < *n; i++) {
		const struct api_object *obj = objs[i]->unsupported ? resolve(b, objs[i]) : objs[i];

		if (obj)
			objs[kept++] = obj;
	}
	*n = kept;
	return objs;
}

void resolve_unsupported(struct build *b)
{
	struct objects *o = arena_memdup(b->scratch, b->objs, sizeof(*o));

	o->pools = resolve_list(b, o->pools, &o->n_pools);
	o->l2advs = resolve_list(b, o->l2advs, &o->n_l2advs);
	o->bgpadvs = resolve_list(b, o->bgpadvs, &o->n_bgpadvs);
	o->peers = resolve_list(b, o->peers, &o->n_peers);
	o->bfds = resolve_list(b, o->bfds, &o->n_bfds);
	o->communities = resolve_list(b, o->communities, &o->n_communities);
	b->objs = o;
}
