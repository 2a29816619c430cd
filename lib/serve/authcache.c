/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Cache of bearer token authorization results; see authcache.h.
 */
#include "lib/serve/authcache.h"

#include <openssl/evp.h>
#include <stdlib.h>
#include <string.h>

void authcache_hash(const char *token, uint8_t hash[AUTHCACHE_HASH])
{
	if (EVP_Digest(token, strlen(token), hash, NULL, EVP_sha256(), NULL) != 1)
		abort(); /* SHA-256 is always available */
}

int authcache_find(const struct authcache *c, const uint8_t hash[AUTHCACHE_HASH], usec_t now)
{
	for (size_t i = 0; i < AUTHCACHE_MAX; i++) {
		const struct authcache_entry *e = &c->entries[i];

		if (e->status && e->expires > now && memcmp(e->hash, hash, AUTHCACHE_HASH) == 0)
			return e->status;
	}
	return 0;
}

void authcache_add(struct authcache *c, const uint8_t hash[AUTHCACHE_HASH], int status, usec_t now)
{
	struct authcache_entry *slot = &c->entries[0];

	for (size_t i = 0; i < AUTHCACHE_MAX; i++) {
		struct authcache_entry *e = &c->entries[i];

		if (e->status && memcmp(e->hash, hash, AUTHCACHE_HASH) == 0) {
			slot = e;
			break;
		}
		if (!e->status || (slot->status && e->expires < slot->expires))
			slot = e;
	}
	memcpy(slot->hash, hash, AUTHCACHE_HASH);
	slot->status = status;
	slot->expires = now + (status == 200 ? AUTHCACHE_ALLOW_TTL : AUTHCACHE_DENY_TTL);
}
