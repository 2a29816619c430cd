/* SPDX-License-Identifier: Apache-2.0 */
#include "operator/secrets/gossip_keys.h"

#include <json-c/json.h>
#include <stdio.h>
#include <string.h>

/*
 * Adds a base64-encoded key, truncated to 44 characters. That is still valid base64 and includes
 * the first 32 bytes of the key, which are all that our speakers use. MetalLB 0.16.2 uses all.
 */
static void add(struct gossip_keys *keys, const char *value)
{
	size_t n = strlen(value);

	if (n == 0 || keys->n == GOSSIP_KEYS_MAX)
		return;
	n = n < sizeof(keys->items[0]) ? n : sizeof(keys->items[0]) - 1;
	memcpy(keys->items[keys->n], value, n);
	keys->items[keys->n++][n] = '\0';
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
	struct gossip_keys next = *current;
	struct json_object *data;
	char name[32];

	if (current->n == 0)
		return NULL;
	for (size_t i = 0; i < ring->n && !prune; i++)
		if (strcmp(ring->items[i], current->items[0]) != 0)
			add(&next, ring->items[i]);
	if (next.n == ring->n && memcmp(next.items, ring->items, sizeof(next.items)) == 0)
		return NULL;
	data = json_new("{}");
	for (size_t i = 0; i < next.n || i < ring->n; i++) {
		snprintf(name, sizeof(name), "key%zu", i + 1);
		json_set(data, "{%s:%p}", name, i < next.n ? json_secret(next.items[i]) : NULL);
	}
	return data;
}
