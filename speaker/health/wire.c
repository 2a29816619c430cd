/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/health/wire.h"

#include <assert.h>
#include <openssl/evp.h>
#include <string.h>

#include "metallb/xalloc.h"

enum tlv_type {
	TLV_FROM = 1,
	TLV_TO = 2,
	TLV_FROM_IP = 3,
	TLV_TO_IP = 4,
	TLV_RECORD = 6,
};

enum { TLV_HEADER = 3, FIXED_LEN = 1 + 9 * 8 };

#define SEAL_VERSION 1 /* without padding */

/* The cleartext header: magic, version, the sender's association and the generation of its key. */
enum { PREAMBLE_LEN = 4 + 1 + 8 + 4 };
/* A key encrypts 2^24 messages. NIST SP 800-38D, section 8.3, allows 2^32 with random nonces. */
#define GENERATION_SHIFT 24

/*
 * Derives the key for the messages with this preamble: the one-step key derivation function of NIST
 * SP 800-56C, section 4.1, with SHA-256.
 */
static bool association_key_derive(const struct gsp_key *shared, const uint8_t *preamble,
				   struct gsp_key *out)
{
	static EVP_MD *sha256; /* Fetching the algorithm takes longer than hashing. */
	uint8_t input[4 + GSP_KEY_MAX + PREAMBLE_LEN];
	struct wr w = wr_init(input, sizeof(input));

	if (!sha256)
		sha256 = EVP_MD_fetch(NULL, "SHA256", NULL);
	wr_u32(&w, 1);
	wr_bytes(&w, shared->bytes, shared->len);
	wr_bytes(&w, preamble, PREAMBLE_LEN);
	out->len = GSP_KEY_MAX;
	return sha256 && EVP_Digest(input, wr_len(&w), out->bytes, NULL, sha256, NULL);
}

static size_t ip_len(const struct ip *ip)
{
	return IP_BITS(ip->family) / 8;
}

void wire_put_ip(struct wr *w, const struct ip *ip)
{
	wr_bytes(w, ip->b, ip_len(ip));
}

struct ip wire_read_ip(struct rd *r, enum ip_family family)
{
	const uint8_t *bytes = rd_take(r, IP_BITS(family) / 8);

	if (!bytes)
		return (struct ip){0};
	struct ip ip = family == IP_V4 ? ip_from_v4(bytes) : ip_from_v6(bytes);

	return ip.family == family && !ip_is_unspecified(&ip) ? ip : (struct ip){0};
}

/* Reads all of `r` as an IP address. The family is IP_NONE unless `r` has 4 or 16 bytes. */
static struct ip take_ip(struct rd r)
{
	if (rd_left(&r) == 4)
		return ip_from_v4(r.p);
	return rd_left(&r) == 16 ? ip_from_v6(r.p) : (struct ip){0};
}

bool wire_take_string(struct rd r, char *out, size_t size)
{
	size_t n = rd_left(&r);

	if (r.bad || n >= size)
		return false;
	if (n > 0)
		memcpy(out, r.p, n);
	out[n] = '\0';
	return strlen(out) == n;
}

static void put_header(struct wr *w, uint8_t type, size_t len)
{
	wr_u8(w, type);
	wr_u16(w, (uint16_t)len);
}

static void put_tlv(struct wr *w, uint8_t type, const void *value, size_t len)
{
	put_header(w, type, len);
	wr_bytes(w, value, len);
}

size_t heartbeat_capacity(const struct heartbeat *m)
{
	return HEARTBEAT_MAX - PREAMBLE_LEN - GSP_SEAL_OVERHEAD_V1 - FIXED_LEN -
	       4 * (size_t)TLV_HEADER - 2 * sizeof(m->to_ip.b) - strlen(m->from) - strlen(m->to);
}

bool heartbeat_put_record(struct wr *w, uint8_t type, const char *key, struct rd value)
{
	size_t len = TLV_HEADER + strlen(key) + rd_left(&value);

	if (wr_left(w) < TLV_HEADER + len)
		return false;
	put_header(w, TLV_RECORD, len);
	put_tlv(w, type, key, strlen(key));
	wr_bytes(w, value.p, rd_left(&value));
	return true;
}

bool heartbeat_encode(const struct heartbeat *m, const struct gsp_key *key,
		      const struct random_source *random, struct buf *out)
{
	const uint64_t fixed[] = {
		m->association, m->counter, m->challenge, m->response, m->ack_association,
		m->ack,         m->base,    m->last,      m->head};
	uint8_t plain[HEARTBEAT_MAX - PREAMBLE_LEN - GSP_SEAL_OVERHEAD_V1];
	uint8_t preamble[PREAMBLE_LEN];
	struct wr w = wr_init(plain, sizeof(plain)), head = wr_init(preamble, sizeof(preamble));
	struct gsp_key derived;

	wr_u32(&head, HEARTBEAT_MAGIC);
	wr_u8(&head, HEARTBEAT_VERSION);
	wr_u64(&head, m->association);
	wr_u32(&head, (uint32_t)(m->counter >> GENERATION_SHIFT));
	wr_u8(&w, m->flags);
	for (size_t i = 0; i < ARRAY_SIZE(fixed); i++)
		wr_u64(&w, fixed[i]);
	put_tlv(&w, TLV_FROM, m->from, strlen(m->from));
	put_tlv(&w, TLV_TO, m->to, strlen(m->to));
	put_tlv(&w, TLV_FROM_IP, m->from_ip.b, ip_len(&m->from_ip));
	put_tlv(&w, TLV_TO_IP, m->to_ip.b, ip_len(&m->to_ip));
	if (m->records.p)
		wr_bytes(&w, m->records.p, rd_left(&m->records));
	assert(!w.bad);
	buf_add(out, preamble, PREAMBLE_LEN);
	return association_key_derive(key, preamble, &derived) &&
	       gsp_seal(&derived, SEAL_VERSION, random, plain, wr_len(&w), preamble, PREAMBLE_LEN,
			out);
}

const char *heartbeat_decrypt(const void *data, size_t len, const struct gsp_keyring *ring,
			      struct buf *plain, size_t *key)
{
	struct rd r = rd_init(data, len);
	struct gsp_keyring derived = {.n = ring->n};

	if (rd_u32(&r) != HEARTBEAT_MAGIC || len > HEARTBEAT_MAX)
		return "not a heartbeat";
	/*
	 * Accept any HEARTBEAT_VERSION, but only SEAL_VERSION: the encryption version byte is not
	 * authenticated, and version 0 would strip plaintext as padding.
	 */
	if (!rd_take(&r, PREAMBLE_LEN - 4) || rd_left(&r) == 0 || *r.p != SEAL_VERSION)
		return "unsupported version";
	for (size_t i = 0; i < ring->n; i++)
		if (!association_key_derive(&ring->keys[i], data, &derived.keys[i]))
			return "key derivation failed";
	return gsp_open(&derived, r.p, rd_left(&r), data, PREAMBLE_LEN, plain, key);
}

static bool next_tlv(struct rd *r, uint8_t *type, struct rd *value)
{
	if (r->bad || rd_left(r) == 0)
		return false;
	*type = rd_u8(r);
	*value = rd_sub(r, rd_u16(r));
	return !r->bad;
}

static bool take_record(struct rd r, struct wire_record *out)
{
	struct rd key;

	if (!next_tlv(&r, &out->type, &key) || out->type == 0)
		return false;
	if (out->type >= RECORD_TYPE_END)
		/* The key of an unknown record type need not be text, so ignore the key. */
		key = rd_init("", 0);
	if (!wire_take_string(key, out->key, sizeof(out->key)))
		return false;
	size_t value_max = RECORD_MAX - rd_left(&key);

	out->value = rd_left(&r) > value_max ? rd_sub(&r, value_max) : r;
	return true;
}

bool heartbeat_next_record(struct rd *records, struct wire_record *out)
{
	struct rd value;
	uint8_t type;

	while (next_tlv(records, &type, &value))
		if (type == TLV_RECORD)
			return take_record(value, out);
	return false;
}

static bool take_tlv(struct heartbeat *m, uint8_t type, struct rd value)
{
	struct wire_record record;

	switch (type) {
	case TLV_FROM:
		return wire_take_string(value, m->from, sizeof(m->from));
	case TLV_TO:
		return wire_take_string(value, m->to, sizeof(m->to));
	case TLV_FROM_IP:
		m->from_ip = take_ip(value);
		return true;
	case TLV_TO_IP:
		m->to_ip = take_ip(value);
		return true;
	case TLV_RECORD:
		return take_record(value, &record);
	default:
		return true; /* ignore TLVs from newer versions */
	}
}

bool heartbeat_decode(const void *plain, size_t len, struct heartbeat *m)
{
	uint64_t *const fixed[] = {
		&m->association, &m->counter, &m->challenge, &m->response, &m->ack_association,
		&m->ack,         &m->base,    &m->last,      &m->head};
	struct rd r = rd_init(plain, len), value;
	uint8_t type;

	*m = (struct heartbeat){.flags = rd_u8(&r)};
	for (size_t i = 0; i < ARRAY_SIZE(fixed); i++)
		*fixed[i] = rd_u64(&r);
	m->records = r;
	while (next_tlv(&r, &type, &value))
		if (!take_tlv(m, type, value))
			return false;
	return !r.bad && m->association && m->from[0] && m->to[0] && m->from_ip.family &&
	       m->to_ip.family && m->base <= m->last && m->last <= m->head;
}
