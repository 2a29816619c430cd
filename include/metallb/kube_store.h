/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Stores the decoded objects of one kind by key. The store owns its values. No I/O.
 */
#ifndef METALLB_KUBE_STORE_H
#define METALLB_KUBE_STORE_H

#include <stddef.h>

#include "metallb/arena.h"

struct kube_store;

size_t kube_store_count(const struct kube_store *s);
void *kube_store_find(const struct kube_store *s, const char *key); /* NULL when absent */
/* Returns the object with this namespace and name, borrowed from the store, or NULL. */
void *kube_store_find_ns(const struct kube_store *s, const char *ns, const char *name);
/*
 * Iterates in insertion order, starting with *pos = 0. Returns NULL at the end. `key` may be NULL.
 * No objects may be added during the iteration, so finish iterating before returning to the event
 * loop.
 */
void *kube_store_next(const struct kube_store *s, size_t *pos, const char **key);
/* Returns an array of pointers to the *n objects in insertion order, allocated in `a`. */
const void *kube_store_list(const struct kube_store *s, struct arena *a, size_t *n);

#endif
