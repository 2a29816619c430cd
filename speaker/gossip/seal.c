/* SPDX-License-Identifier: Apache-2.0 */
/*
 * AES-GCM encryption using libcrypto, the key ring, and label headers. No I/O.
 */
#include "speaker/gossip/seal.h"

#include <assert.h>
#include <openssl/evp.h>
#include <string.h>
#include <sys/param.h>

#include "metallb/xalloc.h"
#include "speaker/gossip/message.h"

#define BLOCK 16

static size_t ring_index(const struct gsp_keyring *ring, const void *key, size_t len)
{
	size_t i;

	for (i = 0; i < ring->n; i++)
		if (ring->keys[i].len == len && memcmp(ring->keys[i].bytes, key, len) == 0)
			break;
	return i;
}

static const char *ring_append(struct gsp_keyring *ring, const struct gsp_key *key)
{
	if (ring_index(ring, key->bytes, key->len) < ring->n)
		return NULL;
	if (ring->n == GSP_KEYS_MAX)
		return "too many keys";
	ring->keys[ring->n++] = *key;
	return NULL;
}

const char *gsp_keyring_add(struct gsp_keyring *ring, const void *key, size_t len)
{
	struct gsp_key copy = {.len = len};

	if (len != 16 && len != 24 && len != 32)
		return "a key must have 16, 24 or 32 bytes";
	memcpy(copy.bytes, key, len);
	return ring_append(ring, &copy);
}

bool gsp_keyring_rotate(struct gsp_keyring *ring, const struct gsp_keyring *files)
{
	struct gsp_keyring next = *files;

	if (files->n == 0)
		return false;
	for (size_t i = 0; i < ring->n && next.n < GSP_KEYS_MAX; i++)
		ring_append(&next, &ring->keys[i]);
	bool same = next.n == ring->n;

	for (size_t i = 0; i < next.n; i++)
		same &= ring_index(ring, next.keys[i].bytes, next.keys[i].len) == i;
	*ring = next;
	return !same;
}

const char *gsp_keyring_add_secret(struct gsp_keyring *ring, const void *secret, size_t len)
{
	/*
	 * SHA-256 of empty input. MetalLB 0.16.1 appends this hash to the secret and keeps the
	 * first 32 bytes. 0.16.2 hashes the secret.
	 */
	static const uint8_t tail[GSP_KEY_MAX] = {
		0xe3, 0xb0, 0xc4, 0x42, 0x98, 0xfc, 0x1c, 0x14, 0x9a, 0xfb, 0xf4,
		0xc8, 0x99, 0x6f, 0xb9, 0x24, 0x27, 0xae, 0x41, 0xe4, 0x64, 0x9b,
		0x93, 0x4c, 0xa4, 0x95, 0x99, 0x1b, 0x78, 0x52, 0xb8, 0x55,
	};
	struct gsp_key padded = {.len = GSP_KEY_MAX};
	struct gsp_key hashed = {.len = GSP_KEY_MAX, .dormant = true, .hashed = true};
	size_t n = MIN(len, GSP_KEY_MAX);

	if (len == 0)
		return NULL;
	memcpy(padded.bytes, secret, n);
	memcpy(padded.bytes + n, tail, GSP_KEY_MAX - n);
	if (!EVP_Digest(secret, len, hashed.bytes, NULL, EVP_sha256(), NULL))
		return "failed to hash the key";
	const char *error = ring_append(ring, &padded);

	return error ? error : ring_append(ring, &hashed);
}

/*
 * Returns a cipher context with this key set, or NULL on failure. One context per key length is
 * cached, because cipher lookup and key setup cost more than encrypting a packet.
 */
static EVP_CIPHER_CTX *ctx_for(const struct gsp_key *key)
{
	static struct {
		EVP_CIPHER_CTX *ctx;
		struct gsp_key key;
	} contexts[3], *k;
	const EVP_CIPHER *ciphers[] = {EVP_aes_128_gcm(), EVP_aes_192_gcm(), EVP_aes_256_gcm()};
	size_t i = key->len / 8 - 2;

	if (key->len != 16 && key->len != 24 && key->len != 32)
		return NULL;
	k = &contexts[i];
	if (!k->ctx && (k->ctx = EVP_CIPHER_CTX_new()) &&
	    EVP_CipherInit_ex(k->ctx, ciphers[i], NULL, NULL, NULL, 1) != 1) {
		EVP_CIPHER_CTX_free(k->ctx);
		k->ctx = NULL;
	}
	if (!k->ctx || (k->key.len && memcmp(k->key.bytes, key->bytes, key->len) == 0))
		return k->ctx;
	k->key.len = 0;
	if (EVP_CipherInit_ex(k->ctx, NULL, NULL, key->bytes, NULL, 1) != 1)
		return NULL;
	k->key = *key;
	return k->ctx;
}

/*
 * Encrypts and writes `tag`, or decrypts and verifies it. Empty input and AAD are skipped, because
 * OpenSSL gives NULL pointers a special meaning.
 */
static bool gcm(bool encrypt, const struct gsp_key *key, const uint8_t *nonce, const void *in,
		size_t len, const void *aad, size_t aad_len, uint8_t *out, uint8_t *tag)
{
	EVP_CIPHER_CTX *ctx = ctx_for(key);
	int n = 0;

	if (!ctx || len > INT32_MAX || aad_len > INT32_MAX)
		return false;
	if (EVP_CipherInit_ex(ctx, NULL, NULL, NULL, nonce, encrypt) != 1)
		return false;
	if (aad_len && EVP_CipherUpdate(ctx, NULL, &n, aad, (int)aad_len) != 1)
		return false;
	if (len && EVP_CipherUpdate(ctx, out, &n, in, (int)len) != 1)
		return false;
	if (!encrypt && EVP_CIPHER_CTX_ctrl(ctx, EVP_CTRL_GCM_SET_TAG, GSP_TAG_LEN, tag) != 1)
		return false;
	if (EVP_CipherFinal_ex(ctx, out + len, &n) != 1)
		return false;
	return !encrypt || EVP_CIPHER_CTX_ctrl(ctx, EVP_CTRL_GCM_GET_TAG, GSP_TAG_LEN, tag) == 1;
}

bool gsp_seal(const struct gsp_key *key, unsigned version, const struct random_source *random,
	      const void *plain, size_t len, const void *aad, size_t aad_len, struct buf *out)
{
	size_t pad = version == 0 ? BLOCK - len % BLOCK : 0;
	_cleanup_free_ uint8_t *in = xmalloc(len + pad);
	_cleanup_free_ uint8_t *sealed = xmalloc(len + pad + BLOCK);
	uint8_t head[1 + GSP_NONCE_LEN] = {(uint8_t)version}, tag[GSP_TAG_LEN];

	assert(version <= 1);
	if (len)
		memcpy(in, plain, len);
	memset(in + len, (int)pad, pad);
	random->fill(random->user, head + 1, GSP_NONCE_LEN);
	if (!gcm(true, key, head + 1, in, len + pad, aad, aad_len, sealed, tag))
		return false;
	buf_add(out, head, sizeof(head));
	buf_add(out, sealed, len + pad);
	buf_add(out, tag, sizeof(tag));
	return true;
}

const char *gsp_open(const struct gsp_keyring *ring, const void *blob, size_t len, const void *aad,
		     size_t aad_len, struct buf *out, size_t *used)
{
	struct rd r = rd_init(blob, len);
	uint8_t version = rd_u8(&r);
	const uint8_t *nonce = rd_take(&r, GSP_NONCE_LEN);

	if (r.bad || rd_left(&r) < GSP_TAG_LEN)
		return "encrypted message is too short";
	if (version > 1)
		return "unknown encryption version";
	size_t n = rd_left(&r) - GSP_TAG_LEN;
	const uint8_t *sealed = rd_take(&r, n);
	uint8_t tag[GSP_TAG_LEN];
	_cleanup_free_ uint8_t *plain = xmalloc(n + BLOCK);
	bool opened = false;

	rd_copy(&r, tag, sizeof(tag));
	if (version == 0 && n < BLOCK)
		return "encrypted message is too short";
	for (size_t i = 0; i < ring->n && !opened; i++) {
		opened = gcm(false, &ring->keys[i], nonce, sealed, n, aad, aad_len, plain, tag);
		if (opened && used)
			*used = i;
	}
	if (!opened)
		return "no key decrypts the message";
	if (version == 0) {
		if (plain[n - 1] < 1 || plain[n - 1] > BLOCK)
			return "bad padding";
		n -= plain[n - 1];
	}
	buf_add(out, plain, n);
	return NULL;
}

const char *gsp_reject_label(const void *data, size_t len)
{
	struct rd r = rd_init(data, len);

	if (rd_u8(&r) != GSP_LABEL)
		return NULL;
	uint8_t n = rd_u8(&r);

	return n == 0 || n > rd_left(&r) ? "label header is truncated" : "label mismatch";
}
