/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps an object that becomes invalid working as it last did.
 *
 * The first round of a build always has the stored objects, so a valid configuration applies
 * whatever the order of the edits was. Each further round replaces at least one rejected object
 * with its previous version.
 *
 * Every validator must accept a previous version, even if a reference of it has disappeared or it
 * conflicts with a newer object; see rounds_is_retained(). report_finish() discards a second
 * rejection, so the object would be dropped, yet reported as in use.
 */
#include <stdlib.h>
#include <string.h>

#include "lib/config/build.h"
#include "metallb/xalloc.h"

/* Returns the version of the object that was last applied, or NULL. */
static const struct api_object *previous_of(const struct build *b, const struct api_object *obj)
{
	const struct config_history *history = b->opt->history;

	if (!history || history->applied[obj->kind].n == 0)
		return NULL;
	const struct config_versions *list = &history->applied[obj->kind];
	const struct api_object **found =
		bsearch(&obj, list->items, list->n, sizeof(*list->items), api_object_name_cmp);

	if (!found)
		return NULL;
	/* Another UID means that the object was deleted in between. A manifest has no UID. */
	const char *uid = obj->meta.uid, *old_uid = (*found)->meta.uid;

	return !*uid || !*old_uid || strcmp(uid, old_uid) == 0 ? *found : NULL;
}

enum object_change build_change_of(const struct build *b, const struct api_object *obj)
{
	const struct api_object *previous = previous_of(b, obj);

	if (!previous)
		return OBJECT_NEW;
	return previous != obj && api_spec_changed(previous, obj) ? OBJECT_EDITED
								  : OBJECT_UNCHANGED;
}

bool build_was_rejected(const struct build *b, const struct api_object *obj)
{
	const struct api_object *previous = previous_of(b, obj);

	return previous && table_find_n(&b->opt->history->retained, &previous, sizeof(void *));
}

bool rounds_is_retained(const struct rounds *rounds, const struct api_object *obj)
{
	return table_find_n(&rounds->retained, &obj, sizeof(void *));
}

const struct config_peer *build_previous_peer(const struct build *b, const struct bgppeer *peer)
{
	if (!previous_of(b, &peer->obj))
		return NULL;
	return config_find_peer(b->opt->history->cfg, peer->obj.meta.name);
}

/* ---- between two rounds ---- */

static bool needs_replacement(const struct build *b, const struct config_finding *f)
{
	return f->effect != EFFECT_NONE && !rounds_is_retained(b->rounds, f->obj) &&
	       previous_of(b, f->obj);
}

/* Replaces each object in the set `rejected` with its previous version. */
static void replace_objects(struct build *b, enum api_kind kind, const struct table *rejected)
{
	struct objects_list list = objects_list_of(&b->rounds->objs, kind);
	const void **items = arena_calloc(b->rounds->arena, *list.n, sizeof(*items));

	for (size_t i = 0; i < *list.n; i++) {
		const struct api_object *obj = (*list.items)[i];

		if (table_find_n(rejected, &obj, sizeof(void *))) {
			obj = previous_of(b, obj);
			table_set_n(&b->rounds->retained, &obj, sizeof(void *), b->rounds);
		}
		items[i] = obj;
	}
	*list.items = items;
}

bool history_fall_back(struct build *b)
{
	struct rounds *r = b->rounds;
	_cleanup_(table_fini) struct table rejected = {0};
	enum api_kind kind = API_KIND_COUNT;

	for (size_t i = r->n_final; i < r->n_findings; i++) {
		struct config_finding f = r->findings[i];

		if (!needs_replacement(b, &f))
			continue;
		/*
		 * The errors of later steps may only follow from these, so they wait for a round.
		 */
		if (kind != API_KIND_COUNT && kind != f.obj->kind)
			break;
		kind = f.obj->kind;
		table_set_n(&rejected, &f.obj, sizeof(void *), b);
		f.effect = EFFECT_PREVIOUS;
		r->findings[r->n_final++] = f;
	}
	if (kind == API_KIND_COUNT)
		return false;
	r->n_findings = r->n_final;
	replace_objects(b, kind, &rejected);
	return true;
}

/* ---- between two builds ---- */

void build_accept(struct build *b, const struct api_object *obj)
{
	struct config_versions *list = &b->applied[obj->kind];

	ARRAY_GROW(list->items, list->n, list->cap);
	list->items[list->n++] = obj;
}

void history_update(struct build *b)
{
	struct config_history next = {.cfg = b->cfg};

	if (!b->opt->history)
		return;
	arena_ref(b->cfg->arena);
	for (enum api_kind kind = 0; kind < CONFIG_KIND_COUNT; kind++) {
		struct config_versions *list = &next.applied[kind];

		*list = b->applied[kind];
		b->applied[kind] = (struct config_versions){0};
		if (list->n > 1)
			qsort(list->items, list->n, sizeof(*list->items), api_object_name_cmp);
		for (size_t i = 0; i < list->n; i++)
			arena_ref(list->items[i]->arena);
	}
	next.retained = b->rounds->retained;
	b->rounds->retained = (struct table){0};
	config_history_fini(b->opt->history);
	*b->opt->history = next;
}

void config_history_fini(struct config_history *history)
{
	for (enum api_kind kind = 0; kind < CONFIG_KIND_COUNT; kind++) {
		for (size_t i = 0; i < history->applied[kind].n; i++)
			arena_free(history->applied[kind].items[i]->arena);
		free(history->applied[kind].items);
	}
	table_fini(&history->retained);
	config_free(history->cfg);
	*history = (struct config_history){0};
}
