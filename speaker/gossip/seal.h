/* SPDX-License-Identifier: Apache-2.0 */
/*
 * memberlist's encryption (AES-GCM), key ring and labels. No I/O; nonces come from the caller's
 * random source. Functions of type `const char *` return NULL on success or a static error message.
 */
#ifndef GOSSIP_SEAL_H
#define GOSSIP_SEAL_H

#include <stddef.h>
#include <stdint.h>

#include "metallb/buf.h"
#include "metallb/clock.h"
#include "metallb/wire.h"

#define GSP_SECRETS_MAX      8
#define GSP_KEYS_MAX         (2 * GSP_SECRETS_MAX)
#define GSP_KEY_MAX          32
#define GSP_NONCE_LEN        12
#define GSP_TAG_LEN          16
#define GSP_SEAL_OVERHEAD_V1 29 /* version, nonce, tag */

struct gsp_key {
	uint8_t bytes[GSP_KEY_MAX];
	size_t len;   /* 16, 24 or 32 */
	bool dormant; /* Only decrypts, until some peer has used this key. */
	bool hashed;  /* The other form of the preceding key in the ring, from the same Secret. */
};

/* keys[0] is the primary (newest) key; see peer_keys.h. An empty ring disables encryption. */
struct gsp_keyring {
	struct gsp_key keys[GSP_KEYS_MAX];
	size_t n;
};

/* Appends a key unless it is present. Fails if the length is invalid or the ring is full. */
const char *gsp_keyring_add(struct gsp_keyring *ring, const void *key, size_t len);
/*
 * Puts the keys loaded from `files` at the front of the ring, in order, and retains as many
 * previous keys as fit. Returns true if the ring changed.
 */
bool gsp_keyring_rotate(struct gsp_keyring *ring, const struct gsp_keyring *files);

/*
 * Appends the two keys that MetalLB derives from a value of the memberlist Secret: that of 0.14.2
 * to 0.16.1, which our speakers use, and, as a dormant key, that of 0.16.2 and later. An empty
 * value adds none. Fails if the ring is full or OpenSSL fails.
 */
const char *gsp_keyring_add_secret(struct gsp_keyring *ring, const void *secret, size_t len);

/*
 * Encrypts `plain` and appends the version, nonce, ciphertext and tag to `out`. Version 0
 * (memberlist protocol 1) pads to a multiple of 16 bytes; version 1 does not. Returns false if the
 * key length is invalid or OpenSSL fails.
 */
bool gsp_seal(const struct gsp_key *key, unsigned version, const struct random_source *random,
	      const void *plain, size_t len, const void *aad, size_t aad_len, struct buf *out);
/*
 * Decrypts `blob`, trying every key, and appends the plaintext to `out`. Stores the index of the
 * matching key in *used unless `used` is NULL.
 */
const char *gsp_open(const struct gsp_keyring *ring, const void *blob, size_t len, const void *aad,
		     size_t aad_len, struct buf *out, size_t *used);

/* Fails if a packet or stream starts with a label header. Like MetalLB, we use no label. */
const char *gsp_reject_label(const void *data, size_t len);

#endif
