/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reads memberlist's subset of MessagePack: flat maps of integers, booleans and byte strings.
 * Input is bounds-checked before it reaches msgpack-c, which allocates memory based on untrusted
 * element counts. No I/O.
 */
#ifndef GOSSIP_MSGPACK_H
#define GOSSIP_MSGPACK_H

#include <stddef.h>
#include <stdint.h>

#include "metallb/wire.h"

#define MPACK_DEPTH_MAX 16

/* The state of an incremental scan over one element. Must be zeroed before the scan. */
struct mpack_cursor {
	uint64_t left[MPACK_DEPTH_MAX + 1]; /* remaining elements per nesting level */
	unsigned depth;
	size_t at; /* offset of the next element; may be beyond the received data */
};
enum mpack_scan_result { MPACK_MORE, MPACK_END, MPACK_BAD };
/* Resumes the scan, given all bytes so far. On MPACK_END, c->at is the element's length. */
enum mpack_scan_result mpack_scan_resume(struct mpack_cursor *c, const uint8_t *data, size_t len);

enum mpack_type {
	MPACK_NIL,
	MPACK_BOOL,
	MPACK_UINT,
	MPACK_NEGATIVE,
	MPACK_BYTES,
	MPACK_ARRAY,
	MPACK_OTHER
};

struct mpack_value {
	enum mpack_type type;
	uint64_t u;       /* MPACK_UINT; MPACK_BOOL: 0 or 1 */
	int64_t i;        /* MPACK_NEGATIVE */
	const uint8_t *p; /* MPACK_BYTES: points into the input */
	size_t n;         /* MPACK_BYTES: length; MPACK_ARRAY: elements */
};

/* Receives one key and value. Returns NULL to continue, or an error message to abort. */
typedef const char *(*mpack_on_pair)(void *user, const uint8_t *key, size_t key_len, size_t index,
				     const struct mpack_value *v);
/*
 * Reads a map and calls `on_pair` for each pair. Nil counts as an empty map. If the input is an
 * array, its elements are passed in order with a NULL key. Returns NULL or a static error message.
 *
 * Nested containers are not traversed. However, old encoders wrote byte strings as arrays of
 * integers up to 255; for such an array, v->p holds the bytes until the callback returns.
 */
const char *mpack_read_map(struct rd *r, mpack_on_pair on_pair, void *user);

#endif
