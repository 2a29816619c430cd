/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads memberlist's MessagePack. All lengths are validated before msgpack-c unpacks the
 * input, so memory use is proportional to the input size. No I/O.
 */
#include "speaker/gossip/msgpack.h"

#include <msgpack.h>

#include "metallb/xalloc.h"

/* How many bytes of payload and how many nested elements follow a format byte and its length. */
struct shape {
	uint64_t payload, elements;
	bool bad;
};

static uint64_t read_len(struct rd *r, unsigned bytes)
{
	switch (bytes) {
	case 1:
		return rd_u8(r);
	case 2:
		return rd_u16(r);
	default:
		return rd_u32(r);
	}
}

static struct shape shape_of(struct rd *r)
{
	uint8_t f = rd_u8(r);

	if (f < 0x80 || f >= 0xe0 || f == 0xc0 || f == 0xc2 || f == 0xc3)
		return (struct shape){0};
	if (f < 0x90)
		return (struct shape){.elements = 2u * (f & 0x0f)};
	if (f < 0xa0)
		return (struct shape){.elements = f & 0x0f};
	if (f < 0xc0)
		return (struct shape){.payload = f & 0x1f};
	switch (f) {
	case 0xc4:
	case 0xc5:
	case 0xc6:
		return (struct shape){.payload = read_len(r, 1u << (f - 0xc4))};
	case 0xc7:
	case 0xc8:
	case 0xc9:
		return (struct shape){.payload = read_len(r, 1u << (f - 0xc7)) + 1};
	case 0xca:
		return (struct shape){.payload = 4};
	case 0xcb:
		return (struct shape){.payload = 8};
	case 0xcc:
	case 0xcd:
	case 0xce:
	case 0xcf:
		return (struct shape){.payload = 1u << (f - 0xcc)};
	case 0xd0:
	case 0xd1:
	case 0xd2:
	case 0xd3:
		return (struct shape){.payload = 1u << (f - 0xd0)};
	case 0xd4:
	case 0xd5:
	case 0xd6:
	case 0xd7:
	case 0xd8:
		return (struct shape){.payload = (1u << (f - 0xd4)) + 1};
	case 0xd9:
	case 0xda:
	case 0xdb:
		return (struct shape){.payload = read_len(r, 1u << (f - 0xd9))};
	case 0xdc:
	case 0xdd:
		return (struct shape){.elements = read_len(r, 2u << (f - 0xdc))};
	case 0xde:
	case 0xdf:
		return (struct shape){.elements = 2 * read_len(r, 2u << (f - 0xde))};
	default:
		return (struct shape){.bad = true};
	}
}

enum mpack_scan_result mpack_scan_resume(struct mpack_cursor *c, const uint8_t *data, size_t len)
{
	if (c->at == 0 && c->depth == 0)
		c->left[0] = 1;
	for (;;) {
		while (c->left[c->depth] == 0) {
			if (c->depth == 0)
				return c->at <= len ? MPACK_END : MPACK_MORE;
			c->depth--;
		}
		if (c->at >= len)
			return MPACK_MORE;
		struct rd r = rd_init(data + c->at, len - c->at);
		struct shape s = shape_of(&r);

		if (r.bad)
			return MPACK_MORE;
		if (s.bad || (s.elements > 0 && c->depth == MPACK_DEPTH_MAX))
			return MPACK_BAD;
		c->left[c->depth]--;
		c->at = (size_t)(r.p - data) + (size_t)s.payload;
		if (s.elements > 0)
			c->left[++c->depth] = s.elements;
	}
}

/*
 * Returns the encoded length of the element at `r`, including nested elements. Returns 0 if the
 * element is truncated, is nested too deeply, or uses a reserved format.
 */
static size_t mpack_scan(const struct rd *from)
{
	struct mpack_cursor c = {0};

	return mpack_scan_resume(&c, from->p, rd_left(from)) == MPACK_END ? c.at : 0;
}

/*
 * Converts an array of integers up to 255 to bytes, which the caller frees. Returns NULL if the
 * array contains any other value.
 */
static uint8_t *array_bytes(const msgpack_object_array *a)
{
	uint8_t *bytes = xmalloc(a->size);

	for (uint32_t i = 0; i < a->size; i++) {
		const msgpack_object *o = &a->ptr[i];

		if (o->type != MSGPACK_OBJECT_POSITIVE_INTEGER || o->via.u64 > 255) {
			free(bytes);
			return NULL;
		}
		bytes[i] = (uint8_t)o->via.u64;
	}
	return bytes;
}

/*
 * Converts a msgpack-c object to a struct mpack_value. *scratch is set to memory that the value
 * points into, if any; the caller frees it.
 */
static struct mpack_value value_of(const msgpack_object *o, uint8_t **scratch)
{
	static const uint8_t empty;

	switch (o->type) {
	case MSGPACK_OBJECT_NIL:
		return (struct mpack_value){.type = MPACK_NIL};
	case MSGPACK_OBJECT_BOOLEAN:
		return (struct mpack_value){.type = MPACK_BOOL, .u = o->via.boolean};
	case MSGPACK_OBJECT_POSITIVE_INTEGER:
		return (struct mpack_value){.type = MPACK_UINT, .u = o->via.u64};
	case MSGPACK_OBJECT_NEGATIVE_INTEGER:
		return (struct mpack_value){.type = MPACK_NEGATIVE, .i = o->via.i64};
	case MSGPACK_OBJECT_STR:
	case MSGPACK_OBJECT_BIN: {
		const void *p = o->type == MSGPACK_OBJECT_STR ? o->via.str.ptr : o->via.bin.ptr;
		size_t n = o->type == MSGPACK_OBJECT_STR ? o->via.str.size : o->via.bin.size;

		return (struct mpack_value){.type = MPACK_BYTES, .p = n ? p : &empty, .n = n};
	}
	case MSGPACK_OBJECT_ARRAY:
		*scratch = array_bytes(&o->via.array);
		return (struct mpack_value){
			.type = MPACK_ARRAY, .p = *scratch, .n = o->via.array.size};
	default:
		return (struct mpack_value){.type = MPACK_OTHER};
	}
}

static const char *report(const msgpack_object *key, const msgpack_object *value, size_t index,
			  mpack_on_pair on_pair, void *user)
{
	_cleanup_free_ uint8_t *scratch = NULL, *key_scratch = NULL;
	struct mpack_value k = {0}, v = value_of(value, &scratch);

	if (key) {
		k = value_of(key, &key_scratch);
		if (k.type != MPACK_BYTES)
			return "a key is not a string";
	}
	return on_pair(user, k.p, k.n, index, &v);
}

static const char *walk(const msgpack_object *o, mpack_on_pair on_pair, void *user)
{
	const char *reason = NULL;

	if (o->type == MSGPACK_OBJECT_NIL)
		return NULL;
	if (o->type == MSGPACK_OBJECT_MAP) {
		for (uint32_t i = 0; !reason && i < o->via.map.size; i++)
			reason = report(&o->via.map.ptr[i].key, &o->via.map.ptr[i].val, i, on_pair,
					user);
		return reason;
	}
	if (o->type == MSGPACK_OBJECT_ARRAY) {
		for (uint32_t i = 0; !reason && i < o->via.array.size; i++)
			reason = report(NULL, &o->via.array.ptr[i], i, on_pair, user);
		return reason;
	}
	return "neither a map nor an array";
}

const char *mpack_read_map(struct rd *r, mpack_on_pair on_pair, void *user)
{
	size_t len = mpack_scan(r), used = 0;
	msgpack_unpacked u;

	if (len == 0)
		return "truncated or malformed MessagePack";
	msgpack_unpacked_init(&u);
	msgpack_unpack_return got = msgpack_unpack_next(&u, (const char *)r->p, len, &used);
	const char *reason = got == MSGPACK_UNPACK_SUCCESS || got == MSGPACK_UNPACK_EXTRA_BYTES
				     ? walk(&u.data, on_pair, user)
				     : "malformed MessagePack";

	msgpack_unpacked_destroy(&u);
	rd_take(r, len);
	return reason;
}
