/* SPDX-License-Identifier: Apache-2.0 */
#include "metallb/cache_watch.h"

#include "metallb/xalloc.h"

struct watch {
	struct cache *cache;
	enum api_kind kind;
	struct kube_informer *informer;
	bool listed;
};

/* A watch for the Nodes that have one label key. */
struct label_watch {
	struct cache *cache;
	size_t i;
	struct kube_informer *informer;
};

/* `watches` has one entry per subscription. */
struct cache_watch {
	struct kube_client *client;
	struct cache *cache;
	struct label_watch labels[CACHE_LABELS_MAX];
	struct watch watches[API_KIND_COUNT];
	size_t n;
};

static void on_change(void *user, const char *key, void *before, void *after)
{
	const struct watch *watch = user;

	cache_changed(watch->cache, watch->kind, key, before, after);
}

static void on_synced(void *user)
{
	struct watch *watch = user;

	if (watch->listed)
		return;
	watch->listed = true;
	cache_set_listed(watch->cache, watch->kind);
}

struct cache_watch *cache_watch_new(struct kube_client *client, struct cache *cache)
{
	struct cache_watch *w = xcalloc(1, sizeof(*w));
	struct kube_informer_spec spec;
	enum api_kind kind;

	w->client = client;
	w->cache = cache;
	for (; cache_informer_spec(cache, w->n, &kind, &spec); w->n++) {
		struct watch *watch = &w->watches[w->n];

		watch->cache = cache;
		watch->kind = kind;
		spec.on_change = on_change;
		spec.on_synced = on_synced;
		if (cache_subscription_may_be_forbidden(cache, w->n))
			spec.on_forbidden = on_synced;
		spec.user = watch;
		watch->informer = kube_informer_new(client, &spec);
	}
	return w;
}

struct cache_watch *cache_watch_free(struct cache_watch *w)
{
	if (!w)
		return NULL;
	for (size_t i = 0; i < w->n; i++)
		kube_informer_free(w->watches[i].informer);
	for (size_t i = 0; i < CACHE_LABELS_MAX; i++)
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
	cache_labels_changed(l->cache, key);
}

static void on_labels_listed(void *user)
{
	const struct label_watch *l = user;

	cache_labels_listed(l->cache, l->i);
}

static void start_label_watch(struct cache_watch *w, const char *key)
{
	struct kube_informer_spec spec;
	size_t i = cache_labels_add(w->cache, key, &spec);
	struct label_watch *l = i < CACHE_LABELS_MAX ? &w->labels[i] : NULL;

	if (!l)
		return; /* The caller must stay within CACHE_LABELS_MAX. */
	*l = (struct label_watch){.cache = w->cache, .i = i};
	spec.on_change = on_label;
	spec.on_synced = on_labels_listed;
	spec.user = l;
	l->informer = kube_informer_new(w->client, &spec);
}

void cache_watch_set_label_keys(struct cache_watch *w, const struct strs *keys)
{
	struct strs known = {0};
	const char *items[CACHE_LABELS_MAX];

	for (size_t i = 0; i < CACHE_LABELS_MAX; i++) {
		const char *key = cache_labels_key(w->cache, i);

		if (!key)
			continue;
		if (strs_contains(keys, key)) {
			items[known.n++] = key;
			continue;
		}
		w->labels[i].informer = kube_informer_free(w->labels[i].informer);
		cache_labels_remove(w->cache, i);
	}
	known.items = items;
	for (size_t i = 0; i < keys->n; i++)
		if (!strs_contains(&known, keys->items[i]))
			start_label_watch(w, keys->items[i]);
}

void cache_watch_set_table(struct cache_watch *w, enum api_kind kind, bool as_table)
{
	for (size_t i = 0; i < w->n; i++)
		if (w->watches[i].kind == kind && cache_subscription_is_table(w->cache, i))
			kube_informer_prefer(w->watches[i].informer, cache_source_index(as_table));
}

void cache_watch_relist(struct cache_watch *w, enum api_kind kind)
{
	for (size_t i = 0; i < w->n; i++)
		if (w->watches[i].kind == kind && cache_subscription_is_table(w->cache, i))
			kube_informer_relist(w->watches[i].informer);
}

bool cache_watch_has_error(const struct cache_watch *w)
{
	for (size_t i = 0; i < w->n; i++)
		if (!cache_subscription_is_optional(w->cache, i) &&
		    kube_informer_error(w->watches[i].informer))
			return true;
	return false;
}

usec_t cache_watch_watching_since(const struct cache_watch *w, const enum api_kind *kinds, size_t n)
{
	usec_t latest = 0;

	for (size_t i = 0; i < w->n; i++) {
		const struct kube_informer *informer = w->watches[i].informer;
		usec_t since = kube_informer_watching_since(informer);

		if (since <= latest || kube_informer_is_not_served(informer))
			continue;
		for (size_t k = 0; k < n; k++)
			if (kinds[k] == w->watches[i].kind)
				latest = since;
	}
	return latest;
}

void cache_watch_retry_soon(struct cache_watch *w)
{
	for (size_t i = 0; i < w->n; i++)
		if (!cache_subscription_is_optional(w->cache, i))
			kube_informer_retry_soon(w->watches[i].informer);
}

const char *cache_watch_list_error(const struct cache_watch *w)
{
	for (size_t i = 0; i < w->n; i++)
		if (!cache_subscription_is_optional(w->cache, i) && !w->watches[i].listed &&
		    kube_informer_error(w->watches[i].informer))
			return kube_informer_error(w->watches[i].informer);
	return NULL;
}

static bool any_informer(const struct cache_watch *w, enum api_kind kind,
			 bool (*matches)(const struct kube_informer *))
{
	for (size_t i = 0; i < w->n; i++)
		if (w->watches[i].kind == kind && matches(w->watches[i].informer))
			return true;
	return false;
}

bool cache_watch_has_failed(const struct cache_watch *w, enum api_kind kind)
{
	return any_informer(w, kind, kube_informer_has_failed);
}

bool cache_watch_is_forbidden(const struct cache_watch *w, enum api_kind kind)
{
	return any_informer(w, kind, kube_informer_is_forbidden);
}
