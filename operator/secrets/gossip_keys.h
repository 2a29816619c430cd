/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The key ring Secret lists the gossip keys that speakers may still use, newest first; key1 is the
 * current key. Speakers mount it along with the gossip Secret, so that they can still decrypt
 * messages under a previous key after that Secret is rotated or re-created. No I/O.
 */
#ifndef OPERATOR_SECRETS_GOSSIP_KEYS_H
#define OPERATOR_SECRETS_GOSSIP_KEYS_H

#include "metallb/json.h"

#define GOSSIP_KEYS_SUFFIX "-keys" /* appended to the gossip Secret's name */
#define GOSSIP_KEYS_MAX    7

struct json_object;

/* Base64-encoded secretkey values. Release them with gossip_keys_fini(). */
struct gossip_keys {
	char *items[GOSSIP_KEYS_MAX];
	size_t n;
};

/* Returns the secretkey of the gossip Secret; n is 0 if it is missing. */
struct gossip_keys gossip_keys_current(struct json_object *secret);
/* Returns key1, key2, ... of the key ring Secret. */
struct gossip_keys gossip_keys_ring(struct json_object *secret);
void gossip_keys_fini(struct gossip_keys *keys);
/*
 * Returns the `data` object of a patch that puts the current key first in the key ring. `prune`
 * drops all previous keys. Returns NULL if the key ring is up to date or there is no current key.
 * The caller releases the result.
 */
struct json_object *gossip_keys_patch(const struct gossip_keys *ring,
				      const struct gossip_keys *current, bool prune);

#endif
