/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reports the stored values that this version does not support (struct api_unsupported), and
 * removes the objects that cannot be applied without them from the input of the other steps.
 */
#include "lib/config/build.h"

static bool must_validate(struct build *b, const struct api_object *obj)
{
	const struct bgppeer *peer = (const void *)obj;
	const struct bgpadvertisement *adv = (const void *)obj;

	if (obj->kind == API_BGPPEER)
		return nodes_must_validate(b, obj, &peer->node_selectors);
	return obj->kind != API_BGPADVERTISEMENT ||
	       nodes_must_validate(b, obj, &adv->node_selectors);
}

static void report(struct build *b, const struct api_object *obj)
{
	for (const struct api_unsupported *u = obj->unsupported; u; u = u->next) {
		build_reject_strict(b, obj, u->field, "%s; this version of metallb-c %s", u->detail,
				    u->fallback ? u->fallback
						: "cannot apply the object, so a speaker rollout "
						  "stops until you change the value or upgrade");
		if (u->fallback)
			build_set_effect(b, EFFECT_NONE);
	}
}

static void keep_usable(struct build *b, struct objects_list list)
{
	const void **usable = arena_calloc(b->scratch, *list.n, sizeof(*usable));
	size_t n = 0;

	for (size_t i = 0; i < *list.n; i++) {
		const struct api_object *obj = (*list.items)[i];

		if (obj->unsupported && must_validate(b, obj))
			report(b, obj);
		if (api_is_usable(obj))
			usable[n++] = obj;
	}
	*list.items = usable;
	*list.n = n;
}

void resolve_unsupported(struct build *b)
{
	struct objects *objs = arena_memdup(b->scratch, b->objs, sizeof(*objs));

	for (enum api_kind kind = 0; kind < CONFIG_KIND_COUNT; kind++)
		keep_usable(b, objects_list_of(objs, kind));
	b->objs = objs;
}
