/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Supplies labels for Nodes that the cache watches without metadata. One extra watch per label key
 * fetches the Nodes that have the key. All other Nodes appear unlabeled, which is equivalent for
 * selectors that use only these keys. No I/O.
 */
#ifndef LIB_KUBE_CACHE_NODE_LABELS_H
#define LIB_KUBE_CACHE_NODE_LABELS_H

#include "lib/kube/cache/store.h"
#include "metallb/cache.h"

#define NODE_LABELS_MAX CACHE_LABELS_MAX

struct node_labels {
	char *keys[NODE_LABELS_MAX]; /* NULL marks a free slot */
	struct kube_store *nodes[NODE_LABELS_MAX];
	bool listed[NODE_LABELS_MAX];
};

void node_labels_fini(struct node_labels *l);
/* Returns the key's index, or SIZE_MAX if it is not watched. */
size_t node_labels_find(const struct node_labels *l, const char *key);
/* Adds a copy of the key and returns its index, or SIZE_MAX if all slots are in use. */
size_t node_labels_add(struct node_labels *l, const char *key);
void node_labels_remove(struct node_labels *l, size_t i);
/*
 * Copies the watched labels to `node`. Until all label watches have synced, falls back to the
 * labels of `before`, the previously cached Node.
 */
void node_labels_set(const struct node_labels *l, struct node *node, const struct node *before);
/* Returns a caller-owned copy of the Node with current labels, or NULL if they are unchanged. */
struct node *node_labels_refresh(const struct node_labels *l, const struct node *node);

#endif
