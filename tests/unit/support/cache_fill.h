/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fills a cluster cache directly, as its informers would.
 */
#ifndef TESTS_UNIT_SUPPORT_CACHE_FILL_H
#define TESTS_UNIT_SUPPORT_CACHE_FILL_H

#include "lib/kube/cache/store.h"
#include "metallb/cache.h"
#include "metallb/xalloc.h"

static inline struct kube_store *cache_writable_store(struct cache *c, enum api_kind kind)
{
	return (struct kube_store *)(uintptr_t)cache_store(c, kind);
}

/* Adds or replaces an object and takes ownership of it. */
static inline void cache_put(struct cache *c, struct api_object *obj)
{
	struct kube_store *store = cache_writable_store(c, obj->kind);
	_cleanup_free_ char *key = kube_key(obj->meta.namespace, obj->meta.name);
	void *before = kube_store_put(store, 0, key, obj, cache_object_version(&obj->meta));

	cache_changed(c, obj->kind, key, before, obj);
	kube_store_free_value(store, before);
}

/* Removes and frees the object with this key. Does nothing if the key is not cached. */
static inline void cache_remove(struct cache *c, enum api_kind kind, const char *key)
{
	struct kube_store *store = cache_writable_store(c, kind);
	void *before = kube_store_take(store, key);

	if (!before)
		return;
	cache_changed(c, kind, key, before, NULL);
	kube_store_free_value(store, before);
}

#endif
