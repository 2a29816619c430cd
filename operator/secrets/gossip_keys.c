/* SPDX-License-Identifier: Apache-2.0 */
#include "operator/secrets/gossip_keys.h"

#include <json-c/json.h>
#include <stdio.h>
#include <string.h>

#include "metallb/xalloc.h"

static void add(struct gossip_keys *keys, const char *value)
{
	if (*value && keys->n < GOSSIP_KEYS_MAX)
		keys->items[keys->n++] = xstrdup(value);
}

void gossip_keys_fini(struct gossip_keys *keys)
{
	while (keys->n > 0)
		free(keys->items[--keys->n]);
}

struct gossip_keys gossip_keys_current(struct json_object *secret)
{
	struct gossip_keys keys = {0};

	add(&keys, json_str_at(secret, "data", "secretkey"));
	return keys;
}

struct gossip_keys gossip_keys_ring(struct json_object *secret)
{
	struct gossip_keys keys = {0};
	char name[16];

	for (int i = 1; i <= GOSSIP_KEYS_MAX; i++) {
		snprintf(name, sizeof(name), "key%d", i);
		add(&keys, json_str_at(secret, "data", name));
	}
	return keys;
}

struct json_object *gossip_keys_patch(const struct gossip_keys *ring,
				      const struct gossip_keys *current, bool prune)
{
	_cleanup_(gossip_keys_fini) struct gossip_keys next = {0};
	struct json_object *data;
	char name[32];

	if (current->n == 0)
		return NULL;
	add(&next, current->items[0]);
	for (size_t i = 0; i < ring->n && !prune; i++)
		if (strcmp(ring->items[i], current->items[0]) != 0)
			add(&next, ring->items[i]);
	/* The previous keys keep their order, so only the first key or the count can differ. */
	if (next.n == ring->n && strcmp(next.items[0], ring->items[0]) == 0)
		return NULL;
	data = json_new("{}");
	for (size_t i = 0; i < next.n || i < ring->n; i++) {
		snprintf(name, sizeof(name), "key%zu", i + 1);
		json_set(data, "{%s:%p}", name, i < next.n ? json_secret(next.items[i]) : NULL);
	}
	return data;
}
