/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The memberlist message codec. One table per message type drives encoding and decoding, and lists
 * the fields by wire name in wire order (alphabetical). No I/O.
 */
#include "speaker/gossip/message.h"

#include <assert.h>
#include <msgpack.h>
#include <string.h>

#include "metallb/xalloc.h"
#include "speaker/gossip/lzw.h"
#include "speaker/gossip/msgpack.h"
#include "speaker/net/checksum.h"

enum kind { BYTES, TEXT, U8, U16, U32, INT, BOOL };

struct field {
	const char *name;
	unsigned position; /* in the Go struct, for messages that are encoded as arrays */
	enum kind kind;
	size_t off;
	bool omit_empty;
};

#define F(name, position, kind, member)                                                            \
	{                                                                                          \
		name, position, kind, offsetof(struct gsp_msg, member), false                      \
	}
#define OMIT(name, position, kind, member)                                                         \
	{                                                                                          \
		name, position, kind, offsetof(struct gsp_msg, member), true                       \
	}

static const struct field ping_fields[] = {
	F("Node", 1, TEXT, node),
	F("SeqNo", 0, U32, seq_no),
	OMIT("SourceAddr", 2, BYTES, source_addr),
	OMIT("SourceNode", 4, TEXT, source_node),
	OMIT("SourcePort", 3, U16, source_port),
};
static const struct field indirect_fields[] = {
	F("Nack", 4, BOOL, nack),
	F("Node", 3, TEXT, node),
	F("Port", 2, U16, port),
	F("SeqNo", 0, U32, seq_no),
	OMIT("SourceAddr", 5, BYTES, source_addr),
	OMIT("SourceNode", 7, TEXT, source_node),
	OMIT("SourcePort", 6, U16, source_port),
	F("Target", 1, BYTES, target),
};
static const struct field ack_fields[] = {
	F("Payload", 1, BYTES, payload),
	F("SeqNo", 0, U32, seq_no),
};
static const struct field nack_fields[] = {F("SeqNo", 0, U32, seq_no)};
static const struct field suspect_dead_fields[] = {
	/* suspect, dead */
	F("From", 2, TEXT, from),
	F("Incarnation", 0, U32, incarnation),
	F("Node", 1, TEXT, node),
};
static const struct field alive_fields[] = {
	F("Addr", 2, BYTES, addr), F("Incarnation", 0, U32, incarnation),
	F("Meta", 4, BYTES, meta), F("Node", 1, TEXT, node),
	F("Port", 3, U16, port),   F("Vsn", 5, BYTES, vsn),
};
static const struct field push_pull_fields[] = {
	F("Join", 2, BOOL, join),
	F("Nodes", 0, INT, nodes),
	F("UserStateLen", 1, INT, user_state_len),
};
static const struct field node_state_fields[] = {
	F("Addr", 1, BYTES, addr), F("Incarnation", 4, U32, incarnation),
	F("Meta", 3, BYTES, meta), F("Name", 0, TEXT, name),
	F("Port", 2, U16, port),   F("State", 5, INT, state),
	F("Vsn", 6, BYTES, vsn),
};
static const struct field user_fields[] = {F("UserMsgLen", 0, INT, user_msg_len)};
static const struct field compress_fields[] = {F("Algo", 0, U8, algo), F("Buf", 1, BYTES, buf)};
static const struct field error_fields[] = {F("Error", 0, TEXT, error)};

struct layout {
	const struct field *fields;
	size_t n;
};

#define LAYOUT(f)                                                                                  \
	{                                                                                          \
		f, ARRAY_SIZE(f)                                                                   \
	}

static const struct layout layouts[] = {
	[GSP_PING] = LAYOUT(ping_fields),
	[GSP_INDIRECT_PING] = LAYOUT(indirect_fields),
	[GSP_ACK] = LAYOUT(ack_fields),
	[GSP_SUSPECT] = LAYOUT(suspect_dead_fields),
	[GSP_ALIVE] = LAYOUT(alive_fields),
	[GSP_DEAD] = LAYOUT(suspect_dead_fields),
	[GSP_PUSH_PULL] = LAYOUT(push_pull_fields),
	[GSP_USER] = LAYOUT(user_fields),
	[GSP_COMPRESS] = LAYOUT(compress_fields),
	[GSP_NACK] = LAYOUT(nack_fields),
	[GSP_ERROR] = LAYOUT(error_fields),
};
static const struct layout node_state_layout = LAYOUT(node_state_fields);

static const struct layout *layout_of(enum gsp_type type)
{
	assert((size_t)type < ARRAY_SIZE(layouts) && layouts[type].fields);
	return &layouts[type];
}

static uint64_t get_uint(const struct gsp_msg *m, const struct field *f)
{
	const char *p = (const char *)m + f->off;
	uint32_t v32 = 0;
	uint16_t v16 = 0;

	switch (f->kind) {
	case U8:
		return *(const uint8_t *)p;
	case U16:
		memcpy(&v16, p, sizeof(v16));
		return v16;
	default:
		memcpy(&v32, p, sizeof(v32));
		return v32;
	}
}

static const struct gsp_bytes *get_bytes(const struct gsp_msg *m, const struct field *f)
{
	return (const struct gsp_bytes *)(const void *)((const char *)m + f->off);
}

static bool is_empty(const struct gsp_msg *m, const struct field *f)
{
	if (f->kind == BYTES || f->kind == TEXT)
		return get_bytes(m, f)->n == 0;
	return get_uint(m, f) == 0;
}

static int to_buf(void *user, const char *p, size_t n)
{
	buf_add(user, p, n);
	return 0;
}

/* Packs a byte string in MessagePack's legacy raw format, which all peers accept. */
static void pack_bytes(msgpack_packer *pk, const void *p, size_t n)
{
	msgpack_pack_v4raw(pk, n);
	msgpack_pack_v4raw_body(pk, p, n);
}

/* Packs a Go int like go-msgpack v2, which uses the signed formats for values above 127. */
static void pack_int(msgpack_packer *pk, int64_t v)
{
	if (v < 128)
		msgpack_pack_int64(pk, v);
	else if (v <= INT16_MAX)
		msgpack_pack_fix_int16(pk, (int16_t)v);
	else if (v <= INT32_MAX)
		msgpack_pack_fix_int32(pk, (int32_t)v);
	else
		msgpack_pack_fix_int64(pk, v);
}

static void add_field(const struct gsp_msg *m, const struct field *f, msgpack_packer *pk)
{
	const struct gsp_bytes *b = get_bytes(m, f);
	int64_t i;

	switch (f->kind) {
	case BYTES:
	case TEXT:
		if (!b->p && f->kind == BYTES)
			msgpack_pack_nil(pk);
		else
			pack_bytes(pk, b->p ? b->p : (const uint8_t *)"", b->n);
		break;
	case INT:
		memcpy(&i, (const char *)m + f->off, sizeof(i));
		pack_int(pk, i);
		break;
	case BOOL:
		if (*((const char *)m + f->off))
			msgpack_pack_true(pk);
		else
			msgpack_pack_false(pk);
		break;
	case U8:
	case U16:
	case U32:
		msgpack_pack_uint64(pk, get_uint(m, f));
		break;
	}
}

static void encode(const struct layout *l, const struct gsp_msg *m, struct buf *out)
{
	msgpack_packer pk;
	uint32_t n = 0;

	msgpack_packer_init(&pk, out, to_buf);
	for (size_t i = 0; i < l->n; i++)
		if (!(l->fields[i].omit_empty && is_empty(m, &l->fields[i])))
			n++;
	msgpack_pack_map(&pk, n);
	for (size_t i = 0; i < l->n; i++) {
		if (l->fields[i].omit_empty && is_empty(m, &l->fields[i]))
			continue;
		pack_bytes(&pk, l->fields[i].name, strlen(l->fields[i].name));
		add_field(m, &l->fields[i], &pk);
	}
}

void gsp_encode(enum gsp_type type, const struct gsp_msg *m, struct buf *out)
{
	buf_add_char(out, (char)type);
	encode(layout_of(type), m, out);
}

void gsp_encode_node_state(const struct gsp_msg *m, struct buf *out)
{
	encode(&node_state_layout, m, out);
}

struct message_decoder {
	const struct layout *layout;
	struct gsp_msg *m;
	const uint8_t *input, *end; /* Decoded byte strings must point into this range. */
};

static const char *set_uint(struct gsp_msg *m, const struct field *f, const struct mpack_value *v)
{
	static const uint64_t max[] = {[U8] = UINT8_MAX, [U16] = UINT16_MAX, [U32] = UINT32_MAX};
	char *p = (char *)m + f->off;
	uint64_t u = v->type == MPACK_NIL ? 0 : v->u;
	uint32_t v32 = (uint32_t)u;
	uint16_t v16 = (uint16_t)u;

	if (v->type != MPACK_UINT && v->type != MPACK_NIL)
		return "a field is not an unsigned integer";
	if (u > max[f->kind])
		return "an integer is too large for its field";
	if (f->kind == U8)
		*(uint8_t *)p = (uint8_t)u;
	else if (f->kind == U16)
		memcpy(p, &v16, sizeof(v16));
	else
		memcpy(p, &v32, sizeof(v32));
	return NULL;
}

static const char *set_int(struct gsp_msg *m, const struct field *f, const struct mpack_value *v)
{
	int64_t i = v->type == MPACK_NEGATIVE ? v->i : (int64_t)v->u;

	if (v->type == MPACK_NIL)
		i = 0;
	else if (v->type != MPACK_UINT && v->type != MPACK_NEGATIVE)
		return "a field is not an integer";
	memcpy((char *)m + f->off, &i, sizeof(i));
	return NULL;
}

static const char *set_bool(struct gsp_msg *m, const struct field *f, const struct mpack_value *v)
{
	bool b = v->u == 1;

	if (v->type == MPACK_NIL)
		b = false;
	else if ((v->type != MPACK_BOOL && v->type != MPACK_UINT) || v->u > 1)
		return "a field is not a boolean";
	memcpy((char *)m + f->off, &b, sizeof(b));
	return NULL;
}

/* Sets a byte string field. The legacy array encoding is accepted for up to 16 bytes. */
static const char *set_bytes(struct gsp_msg *m, const struct field *f, const struct mpack_value *v,
			     const struct message_decoder *d)
{
	struct gsp_bytes b = {0};

	if (v->type == MPACK_BYTES)
		b = (struct gsp_bytes){v->p, v->n};
	else if (v->type == MPACK_ARRAY && f->kind == BYTES && v->p && v->n <= 16) {
		/* v->p is temporary, but a fixint array has the same bytes in the input. */
		const uint8_t *at = memmem(d->input, (size_t)(d->end - d->input), v->p, v->n);

		if (v->n && !at)
			return "a byte string is an array of wide integers";
		b = (struct gsp_bytes){at ? at : d->input, v->n};
	} else if (v->type != MPACK_NIL)
		return "a field is not a byte string";
	memcpy((char *)m + f->off, &b, sizeof(b));
	return NULL;
}

static const struct field *find_field(const struct layout *l, const uint8_t *key, size_t len,
				      size_t index)
{
	for (const struct field *f = l->fields; f < l->fields + l->n; f++)
		if (key ? strlen(f->name) == len && memcmp(f->name, key, len) == 0
			: f->position == index)
			return f;
	return NULL;
}

static const char *on_pair(void *user, const uint8_t *key, size_t key_len, size_t index,
			   const struct mpack_value *v)
{
	struct message_decoder *d = user;
	const struct field *f = find_field(d->layout, key, key_len, index);

	if (!f)
		return NULL;
	switch (f->kind) {
	case BYTES:
	case TEXT:
		return set_bytes(d->m, f, v, d);
	case INT:
		return set_int(d->m, f, v);
	case BOOL:
		return set_bool(d->m, f, v);
	default:
		return set_uint(d->m, f, v);
	}
}

static const char *decode(const struct layout *l, struct rd *r, struct gsp_msg *m)
{
	struct message_decoder d = {.layout = l, .m = m, .input = r->p, .end = r->end};

	*m = (struct gsp_msg){0};
	return mpack_read_map(r, on_pair, &d);
}

const char *gsp_decode(enum gsp_type type, struct rd *r, struct gsp_msg *m)
{
	return decode(layout_of(type), r, m);
}

const char *gsp_decode_node_state(struct rd *r, struct gsp_msg *m)
{
	return decode(&node_state_layout, r, m);
}

void gsp_compound(const struct gsp_bytes *parts, size_t n, struct buf *out)
{
	assert(n > 0 && n <= GSP_COMPOUND_PARTS_MAX);
	buf_add_char(out, GSP_COMPOUND);
	buf_add_char(out, (char)n);
	for (size_t i = 0; i < n; i++) {
		char len[2] = {(char)(parts[i].n >> 8), (char)parts[i].n};

		assert(parts[i].n <= UINT16_MAX);
		buf_add(out, len, sizeof(len));
	}
	for (size_t i = 0; i < n; i++)
		buf_add(out, parts[i].p, parts[i].n);
}

void gsp_compress(const void *msg, size_t len, struct buf *out)
{
	_cleanup_(buf_fini) struct buf packed = {0};
	struct gsp_msg m = {0};

	lzw_compress(msg, len, &packed);
	m.buf = (struct gsp_bytes){(const uint8_t *)packed.data, packed.len};
	gsp_encode(GSP_COMPRESS, &m, out);
}

const char *gsp_decompress(struct rd *r, struct buf *out)
{
	struct gsp_msg m;
	const char *reason = gsp_decode(GSP_COMPRESS, r, &m);

	if (reason)
		return reason;
	if (m.algo != 0)
		return "unknown compression algorithm";
	return lzw_decompress(m.buf.p, m.buf.n, GSP_PLAIN_MAX, out);
}

struct packet_unpacker {
	gsp_on_message on_message;
	void *user;
	size_t budget; /* decompressed bytes still allowed for the whole packet */
};

static const char *unpack(struct packet_unpacker *u, const uint8_t *msg, size_t len,
			  unsigned depth);

static const char *unpack_compound(struct packet_unpacker *u, struct rd *r, unsigned depth)
{
	uint8_t count = rd_u8(r);
	struct rd lengths = rd_sub(r, 2 * (size_t)count);
	const char *reason;

	if (r->bad)
		return "compound is truncated";
	for (unsigned i = 0; i < count; i++) {
		uint16_t len = rd_u16(&lengths);
		const uint8_t *part = rd_take(r, len);

		if (!part)
			return "compound part is truncated";
		reason = unpack(u, part, len, depth + 1);
		if (reason)
			return reason;
	}
	return NULL;
}

static const char *unpack(struct packet_unpacker *u, const uint8_t *msg, size_t len, unsigned depth)
{
	struct rd r = rd_init(msg, len);
	_cleanup_(buf_fini) struct buf plain = {0};
	const char *reason;

	if (len == 0)
		return "empty message";
	if (depth > GSP_DEPTH_MAX)
		return "messages are nested too deeply";
	switch (rd_u8(&r)) {
	case GSP_COMPOUND:
		return unpack_compound(u, &r, depth);
	case GSP_COMPRESS:
		reason = gsp_decompress(&r, &plain);
		if (!reason && plain.len > u->budget)
			reason = "decompressed packet is too large";
		if (!reason) {
			u->budget -= plain.len;
			reason = unpack(u, (const uint8_t *)plain.data, plain.len, depth + 1);
		}
		return reason;
	default:
		u->on_message(u->user, msg, len);
		return NULL;
	}
}

const char *gsp_unpack(const uint8_t *packet, size_t len, gsp_on_message on_message, void *user)
{
	struct packet_unpacker u = {on_message, user, GSP_PLAIN_MAX};

	if (len >= 5 && packet[0] == GSP_CRC) {
		struct rd r = rd_init(packet + 1, 4);

		if (rd_u32(&r) != crc32_ieee(packet + 5, len - 5))
			return "wrong CRC";
		packet += 5;
		len -= 5;
	}
	return unpack(&u, packet, len, 0);
}
