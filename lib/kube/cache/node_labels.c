/* SPDX-License-Identifier: Apache-2.0 */
#include "lib/kube/cache/node_labels.h"

#include <string.h>

#include "metallb/kube_informer.h"
#include "metallb/xalloc.h"

size_t node_labels_find(const struct node_labels *l, const char *key)
{
	for (size_t i = 0; i < NODE_LABELS_MAX; i++)
		if (l->keys[i] && strcmp(l->keys[i], key) == 0)
			return i;
	return SIZE_MAX;
}

size_t node_labels_add(struct node_labels *l, const char *key)
{
	for (size_t i = 0; i < NODE_LABELS_MAX; i++) {
		if (l->keys[i])
			continue;
		l->keys[i] = xstrdup(key);
		l->nodes[i] = kube_store_new(kube_free_object);
		l->listed[i] = false;
		return i;
	}
	return SIZE_MAX;
}

void node_labels_remove(struct node_labels *l, size_t i)
{
	free(l->keys[i]);
	l->keys[i] = NULL;
	l->nodes[i] = kube_store_free(l->nodes[i]);
}

void node_labels_fini(struct node_labels *l)
{
	for (size_t i = 0; i < NODE_LABELS_MAX; i++)
		if (l->keys[i])
			node_labels_remove(l, i);
}

static const struct labels *labels_find(const struct node_labels *l, const char *name, bool *all)
{
	const struct labels *found = NULL;

	*all = true;
	for (size_t i = 0; i < NODE_LABELS_MAX && !found; i++) {
		const struct node *seen = l->keys[i] ? kube_store_find(l->nodes[i], name) : NULL;

		*all &= !l->keys[i] || l->listed[i];
		found = seen ? &seen->obj.meta.labels : NULL;
	}
	return found;
}

void node_labels_set(const struct node_labels *l, struct node *node, const struct node *before)
{
	bool all;
	const struct labels *labels = labels_find(l, node->obj.meta.name, &all);

	if (!labels && !all && before)
		labels = &before->obj.meta.labels;
	if (labels)
		node->obj.meta.labels = labels_copy(node->obj.arena, labels);
}

struct node *node_labels_refresh(const struct node_labels *l, const struct node *node)
{
	static const struct labels none;
	bool all;
	const struct labels *labels = labels_find(l, node->obj.meta.name, &all);
	struct arena *a;
	struct node *out;

	if (labels_equal(labels ? labels : &none, &node->obj.meta.labels) || (!labels && !all))
		return NULL;
	a = arena_new();
	out = arena_memdup(a, node, sizeof(*node));
	out->obj.arena = a;
	out->obj.api_version = arena_strdup(a, node->obj.api_version);
	out->obj.meta = (struct meta){
		.name = arena_strdup(a, node->obj.meta.name),
		.namespace = "",
		.uid = "",
		.resource_version = arena_strdup(a, node->obj.meta.resource_version),
	};
	out->addresses = strs_copy(a, &node->addresses);
	out->pod_cidrs = strs_copy(a, &node->pod_cidrs);
	if (labels)
		out->obj.meta.labels = labels_copy(a, labels);
	return out;
}
