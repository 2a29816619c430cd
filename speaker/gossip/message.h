/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Encodes and decodes memberlist messages and their compound, compress and CRC wrappers. Encryption
 * and labels are in seal.h. No I/O.
 *
 * Decoders return NULL on success or a static error message. Decoded byte strings point into the
 * input.
 */
#ifndef GOSSIP_MESSAGE_H
#define GOSSIP_MESSAGE_H

#include <stddef.h>
#include <stdint.h>

#include "metallb/buf.h"
#include "metallb/wire.h"

enum gsp_type {
	GSP_PING = 0,
	GSP_INDIRECT_PING = 1,
	GSP_ACK = 2,
	GSP_SUSPECT = 3,
	GSP_ALIVE = 4,
	GSP_DEAD = 5,
	GSP_PUSH_PULL = 6,
	GSP_COMPOUND = 7,
	GSP_USER = 8,
	GSP_COMPRESS = 9,
	GSP_ENCRYPT = 10,
	GSP_NACK = 11,
	GSP_CRC = 12,
	GSP_ERROR = 13,
	GSP_LABEL = 244,
};

enum gsp_state { GSP_ST_ALIVE = 0, GSP_ST_SUSPECT = 1, GSP_ST_DEAD = 2, GSP_ST_LEFT = 3 };

#define GSP_COMPOUND_PARTS_MAX 255
#define GSP_DEPTH_MAX          8           /* maximum nesting of compound and compress messages */
#define GSP_PLAIN_MAX          (40u << 20) /* decompressed bytes */
#define GSP_VSN_LEN            6

/* A byte string. `p` is NULL for nil, which is equivalent to empty but encoded differently. */
struct gsp_bytes {
	const uint8_t *p;
	size_t n;
};

/* The fields of all message types. The tables in message.c list the fields of each type. */
struct gsp_msg {
	struct gsp_bytes node, name, from, source_node, addr, target, source_addr, payload, meta,
		vsn, buf, error;
	uint32_t seq_no, incarnation;
	uint16_t port, source_port;
	uint8_t algo;
	int64_t nodes, user_state_len, user_msg_len, state;
	bool nack, join;
};

/* Appends the type byte and body. `type` must be a type whose body is a MessagePack map. */
void gsp_encode(enum gsp_type type, const struct gsp_msg *m, struct buf *out);
/* Appends one node state of a push/pull (a map without a type byte). */
void gsp_encode_node_state(const struct gsp_msg *m, struct buf *out);

/* Decodes the map that follows the type byte and advances `r`. On error, *m is undefined. */
const char *gsp_decode(enum gsp_type type, struct rd *r, struct gsp_msg *m);
/* Like gsp_decode(), for one node state of a push/pull. */
const char *gsp_decode_node_state(struct rd *r, struct gsp_msg *m);

/* Appends a compound of 1 to GSP_COMPOUND_PARTS_MAX messages, each including its type byte. */
void gsp_compound(const struct gsp_bytes *parts, size_t n, struct buf *out);
/* Appends a GSP_COMPRESS message that wraps `msg`. */
void gsp_compress(const void *msg, size_t len, struct buf *out);
/* Decompresses the body of a GSP_COMPRESS message and appends the inner message to `out`. */
const char *gsp_decompress(struct rd *r, struct buf *out);

/* Receives one message, starting with its type byte. `msg` is valid only during the call. */
typedef void (*gsp_on_message)(void *user, const uint8_t *msg, size_t len);
/*
 * Verifies the CRC of a decrypted packet, if present, unwraps compress and compound messages, and
 * calls `on_message` for each inner message. An error drops the rest of the packet.
 */
const char *gsp_unpack(const uint8_t *packet, size_t len, gsp_on_message on_message, void *user);

#endif
