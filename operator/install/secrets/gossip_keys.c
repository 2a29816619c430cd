#include "operator/install/secrets/gossip_keys.h"

#include <json-c/json.h>
#include <stdio.h>
#include <string.h>

#include "metallb/kube.h"

/*
 * Adds a base64-encoded key, truncated to 44 characters. That is still valid base64 and includes
 * the first 32 bytes of the key, which are all that speakers use.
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

	add(&keys, kube_json_str(kube_json_get(secret, "data"), "secretkey"));
	return keys;
}

struct gossip_keys gossip_keys_ring(struct json_object *secret)
{
	struct gossip_keys keys = {0};
	char name[16];

	for (int i = 1; i <= GOSSIP_KEYS_MAX; i++) {
		snprintf(name, sizeof(name), "key%d", i);
		add(&keys, kube_json_str(kube_json_get(secret, "data"), name));
	}
	return keys;
}

bool gossip_keys_patch(const struct gossip_keys *ring, const struct gossip_keys *current,
		       bool prune, struct buf *out)
{
	struct gossip_keys next = *current;

	if (current->n == 0)
		return false;
	for (size_t i = 0; i < ring->n && !prune; i++)
		if (strcmp(ring->items[i], current->items[0]) != 0)
			add(&next, ring->items[i]);
	if (next.n == ring->n && memcmp(next.items, ring->items, sizeof(next.items)) == 0)
		return false;
	buf_add_str(out, "{");
	for (size_t i = 0; i < GOSSIP_KEYS_MAX; i++) {
		if (i >= next.n && i >= ring->n)
			break;
		buf_printf(out, "%s\"key%zu\":", i ? "," : "", i + 1);
		if (i < next.n)
			buf_add_json_str(out, next.items[i], strlen(next.items[i]));
		else
			buf_add_str(out, "null");
	}
	buf_add_str(out, "}");
	return true;
}
