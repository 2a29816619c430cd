/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Caches authorization results by the SHA-256 of the bearer token. Stores no tokens. No I/O.
 */
#ifndef SERVE_AUTHCACHE_H
#define SERVE_AUTHCACHE_H

#include <stddef.h>
#include <stdint.h>

#include "metallb/clock.h"

#define AUTHCACHE_MAX  64
#define AUTHCACHE_HASH 32
/*
 * How long results stay cached. A revoked token or permission keeps working for up to
 * AUTHCACHE_ALLOW_TTL.
 */
#define AUTHCACHE_ALLOW_TTL (60 * USEC_PER_SEC)
#define AUTHCACHE_DENY_TTL  (10 * USEC_PER_SEC)

struct authcache {
	struct authcache_entry {
		uint8_t hash[AUTHCACHE_HASH];
		int status; /* HTTP status 200, 401 or 403; 0 marks an unused entry */
		usec_t expires;
	} entries[AUTHCACHE_MAX];
};

/* Computes the cache key of a bearer token: its SHA-256 hash. */
void authcache_hash(const char *token, uint8_t hash[AUTHCACHE_HASH]);
/* Returns the cached HTTP status, or 0 on a miss. */
int authcache_find(const struct authcache *c, const uint8_t hash[AUTHCACHE_HASH], usec_t now);
/*
 * Caches the HTTP status for a token's hash. If the cache is full, evicts the entry that expires
 * first.
 */
void authcache_add(struct authcache *c, const uint8_t hash[AUTHCACHE_HASH], int status, usec_t now);

#endif
