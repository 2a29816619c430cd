/* SPDX-License-Identifier: Apache-2.0 */
/* Simulates a speaker's Node watches, one per label key, like lib/kube/cache/cache_watch.c. */
#include "lib/kube/cache/store.h"
#include "tests/sim/system.h"

static void labels_arrive(struct sim *s, struct event *e);

static void schedule(struct sim *s, unsigned i, unsigned watch, usec_t delay)
{
	if (!s->nodes[i].api_unreachable)
		packet_add(s, i, i, delay, labels_arrive)->id = watch;
}

static void store_update(struct sim *s, struct kube_store *store, const char *key, const char *name)
{
	struct json_object *json = api_get(s, API_NODE, name);
	struct err err;

	kube_store_free_value(store, kube_store_take(store, name));
	if (*key && !kube_json_get(kube_json_get(kube_json_get(json, "metadata"), "labels"), key))
		return;
	struct api_object *node = api_decode(API_NODE, json, &err);

	if (!node)
		fail(s, "Node %s: %s", name, err.msg);
	kube_store_put(store, 0, name, node, 0);
}

static void labels_arrive(struct sim *s, struct event *e)
{
	struct speaker_sim *p = s->nodes[e->to].speaker;
	const char *key = cache_labels_key(p->cache, e->id);

	if (!key)
		return;
	if (!p->labels[e->id].listed && s->labels_throttled) {
		schedule(s, e->to, e->id, S);
		return;
	}
	for (unsigned i = 0; i < s->n; i++) {
		if (i == e->to)
			continue;
		store_update(s, p->labels[e->id].store, key, s->nodes[i].name);
		cache_labels_changed(p->cache, s->nodes[i].name);
	}
	if (!p->labels[e->id].listed)
		cache_labels_listed(p->cache, e->id);
	p->labels[e->id].listed = true;
}

void label_watches_notify(struct sim *s, unsigned i)
{
	const struct speaker_sim *p = s->nodes[i].speaker;

	for (unsigned k = 0; p && k < CACHE_LABELS_MAX; k++)
		if (cache_labels_key(p->cache, k))
			schedule(s, i, k, p->labels[k].listed ? watch_delay(s) : MS);
}

void label_watches_set(struct sim *s, unsigned i, const struct strs *keys)
{
	struct speaker_sim *p = s->nodes[i].speaker;
	unsigned running = 0; /* Bit j is set if keys->items[j] already has a watch. */

	for (size_t k = 0; k < CACHE_LABELS_MAX; k++) {
		const char *key = cache_labels_key(p->cache, k);
		size_t j = 0;

		if (!key)
			continue;
		while (j < keys->n && strcmp(keys->items[j], key) != 0)
			j++;
		if (j < keys->n)
			running |= 1u << j;
		else
			cache_labels_remove(p->cache, k);
	}
	for (size_t j = 0; j < keys->n; j++) {
		struct kube_informer_spec spec;

		if (running >> j & 1)
			continue;
		size_t k = cache_labels_add(p->cache, keys->items[j], &spec);

		if (k == SIZE_MAX)
			fail(s, "node%u watches too many label keys", i);
		p->labels[k].store = spec.store;
		p->labels[k].listed = false;
		schedule(s, i, (unsigned)k, MS);
	}
}
