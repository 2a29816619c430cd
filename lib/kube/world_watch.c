#include "metallb/world_watch.h"

#include <assert.h>
#include <string.h>

#include "metallb/xalloc.h"

struct watch {
	struct world *world;
	enum api_kind kind;
	struct kube_informer *informer;
};

/* A watch for the Nodes that have one label key. */
struct label_watch {
	struct world *world;
	size_t i;
	struct kube_informer *informer;
};

/* `watches` has one entry per subscription. */
struct world_watch {
	struct kube_client *client;
	struct world *world;
	struct label_watch labels[WORLD_LABELS_MAX];
	struct watch watches[API_KIND_COUNT];
	size_t n;
};

static void on_change(void *user, const char *key, void *before, void *after)
{
	const struct watch *k = user;

	world_changed(k->world, k->kind, key, before, after);
}

static void on_synced(void *user)
{
	const struct watch *k = user;

	world_set_listed(k->world, k->kind, clock_now());
}

struct world_watch *world_watch_new(struct kube_client *client, struct world *world)
{
	struct world_watch *w = xcalloc(1, sizeof(*w));
	struct kube_informer_spec spec;
	enum api_kind kind;

	w->client = client;
	w->world = world;
	for (; world_informer_spec(world, w->n, &kind, &spec); w->n++) {
		struct watch *k = &w->watches[w->n];

		k->world = world;
		k->kind = kind;
		spec.on_change = on_change;
		spec.on_synced = on_synced;
		spec.user = k;
		k->informer = kube_informer_new(client, &spec);
	}
	return w;
}

struct world_watch *world_watch_free(struct world_watch *w)
{
	if (!w)
		return NULL;
	for (size_t i = 0; i < w->n; i++)
		kube_informer_free(w->watches[i].informer);
	for (size_t i = 0; i < WORLD_LABELS_MAX; i++)
		kube_informer_free(w->labels[i].informer);
	free(w);
	return NULL;
}

/* ---- labels ---- */

static void on_label(void *user, const char *key, void *before, void *after)
{
	const struct label_watch *l = user;

	(void)before;
	(void)after;
	world_labels_changed(l->world, key);
}

static void on_labels_listed(void *user)
{
	const struct label_watch *l = user;

	world_labels_listed(l->world, l->i);
}

static void labels_read(struct world_watch *w, const char *key)
{
	struct kube_informer_spec spec;
	size_t i = world_labels_add(w->world, key, &spec);
	struct label_watch *l = i < WORLD_LABELS_MAX ? &w->labels[i] : NULL;

	if (!l)
		return; /* The caller must stay within WORLD_LABELS_MAX. */
	*l = (struct label_watch){.world = w->world, .i = i};
	spec.on_change = on_label;
	spec.on_synced = on_labels_listed;
	spec.user = l;
	l->informer = kube_informer_new(w->client, &spec);
}

void world_watch_read_labels(struct world_watch *w, const struct strs *keys)
{
	struct strs known = {0};
	const char *items[WORLD_LABELS_MAX];

	for (size_t i = 0; i < WORLD_LABELS_MAX; i++) {
		const char *key = world_labels_key(w->world, i);

		if (!key)
			continue;
		if (strs_contains(keys, key)) {
			items[known.n++] = key;
			continue;
		}
		w->labels[i].informer = kube_informer_free(w->labels[i].informer);
		world_labels_remove(w->world, i);
	}
	known.items = items;
	for (size_t i = 0; i < keys->n; i++)
		if (!strs_contains(&known, keys->items[i]))
			labels_read(w, keys->items[i]);
}

bool world_watch_is_coming(const struct world_watch *w)
{
	for (size_t i = 0; i < w->n; i++)
		if (kube_informer_is_synced(w->watches[i].informer) ||
		    kube_informer_is_reached(w->watches[i].informer))
			return true;
	return false;
}

void world_watch_set_brief(struct world_watch *w, enum api_kind kind, bool brief)
{
	for (size_t i = 0; i < w->n; i++)
		if (w->watches[i].kind == kind && world_want_is_brief(w->world, i))
			kube_informer_prefer(w->watches[i].informer, world_brief_source(brief));
}

void world_watch_list_again(struct world_watch *w, enum api_kind kind)
{
	for (size_t i = 0; i < w->n; i++)
		if (w->watches[i].kind == kind && world_want_is_brief(w->world, i))
			kube_informer_list_again(w->watches[i].informer);
}

uint64_t world_watch_position(const struct world_watch *w, enum api_kind kind)
{
	for (size_t i = 0; i < w->n; i++)
		if (w->watches[i].kind == kind)
			return kube_informer_position(w->watches[i].informer);
	return 0;
}

void world_watch_retry(struct world_watch *w)
{
	for (size_t i = 0; i < w->n; i++)
		kube_informer_retry(w->watches[i].informer);
}

void world_watch_reconnect(struct world_watch *w, enum api_kind kind)
{
	for (size_t i = 0; i < w->n; i++)
		if (w->watches[i].kind == kind)
			kube_informer_reconnect(w->watches[i].informer);
}

void world_watch_restore(struct world_watch *w, struct api_object *obj)
{
	_cleanup_free_ char *key = kube_key(obj->meta.namespace, obj->meta.name);
	size_t i = world_want_of(w->world, obj);

	if (i == SIZE_MAX) {
		api_object_free(obj);
		return;
	}
	/* A snapshot object may come from a Table row. Omit its version to force decoding. */
	kube_informer_restore(w->watches[i].informer, key, obj, obj->meta.uid,
			      world_want_is_brief(w->world, i) ? "" : obj->meta.resource_version);
}
