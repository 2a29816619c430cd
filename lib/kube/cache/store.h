/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Store updates, with mark and sweep to detect deletions during a relist. Private to lib/kube.
 */
#ifndef LIB_KUBE_CACHE_STORE_H
#define LIB_KUBE_CACHE_STORE_H

#include <stdint.h>

#include "metallb/kube_store.h"

/* Creates an empty store that frees its values with `free_value`. */
struct kube_store *kube_store_new(void (*free_value)(void *value));
struct kube_store *kube_store_free(struct kube_store *s);

/* Two informers with disjoint objects can share a store. Each sweeps its own partition. */
#define KUBE_STORE_PARTITIONS 2

/* Returns a hash of the UID and resourceVersion, or 0 (unknown) without a resourceVersion. */
uint64_t kube_store_version(const char *uid, const char *resource_version);
/* If the key is stored with this version, marks it as seen and returns true. */
bool kube_store_mark_if_unchanged(struct kube_store *s, const char *key, uint64_t version);
/*
 * Marks the key as seen in the current list, whatever its version. Used to keep a cached object
 * whose update failed to decode. Does nothing if the key is not stored.
 */
void kube_store_mark(struct kube_store *s, const char *key);
/* Stores a non-NULL value. Returns the previous value, which the caller frees, or NULL. */
void *kube_store_put(struct kube_store *s, unsigned partition, const char *key, void *value,
		     uint64_t version);
/* Replaces an existing key's value and keeps its version. The caller frees the old value. */
void *kube_store_replace(struct kube_store *s, const char *key, void *value);
/* Removes a key. Returns the key's value, which the caller frees, or NULL. */
void *kube_store_take(struct kube_store *s, const char *key);
/* Marks the partition's objects as unseen at the start of a list. */
void kube_store_begin_sweep(struct kube_store *s, unsigned partition);
/* Clears the partition's versions, so that the next list decodes every object again. */
void kube_store_invalidate(struct kube_store *s, unsigned partition);
/*
 * Removes and returns the next unseen object, or NULL at the end. Start with *pos = 0. The caller
 * frees the object and *key.
 */
void *kube_store_take_unseen(struct kube_store *s, unsigned partition, size_t *pos, char **key);
/* Frees a value with the store's free_value callback. Accepts NULL. */
void kube_store_free_value(const struct kube_store *s, void *value);

#endif
