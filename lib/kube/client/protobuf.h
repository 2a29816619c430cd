/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decodes Services, EndpointSlices and Nodes from protobuf, which is one to two thirds the size of
 * JSON and cheaper to encode and decode. The needed fields are converted to the equivalent JSON
 * object, so the object decoders handle only JSON. No I/O. Private to lib/kube.
 */
#ifndef LIB_KUBE_CLIENT_PROTOBUF_H
#define LIB_KUBE_CLIENT_PROTOBUF_H

#include <stddef.h>
#include <stdint.h>

#include "metallb/buf.h"
#include "metallb/err.h"

struct json_object;
struct kube_resource;
struct pb_message; /* a schema: the fields to decode and their JSON names */

/* The Accept header, with JSON as the fallback. */
#define PB_ACCEPT "application/vnd.kubernetes.protobuf,application/json"

/* Returns the resource's schema, or NULL if it has none. */
const struct pb_message *pb_message_of(const struct kube_resource *resource);
extern const struct pb_message pb_list_meta;

/* The length in bytes of the prefix that starts a protobuf object or list. */
#define PB_MAGIC_LEN 4
/* Reports whether `data` starts like a protobuf object or list, as opposed to JSON. */
bool pb_is_object(const void *data, size_t len);
/* Reports whether `data` starts like a protobuf watch event, as opposed to JSON. */
bool pb_is_event(const void *data, size_t len);

/*
 * Converts a message with schema `m` to JSON. Returns a new reference, or NULL for malformed input.
 */
struct json_object *pb_message_parse(const struct pb_message *m, const void *data, size_t len);
/* Like pb_message_parse(), for a watch event whose object has schema `m`. */
struct json_object *pb_event_parse(const struct pb_message *m, const void *data, size_t len);
/* Like pb_message_parse(), for the Status object in an error response. */
struct json_object *pb_status_parse(const void *data, size_t len);

/*
 * Reassembles chunked input in `rest`. `consume` receives all unconsumed bytes and returns the
 * number consumed, 0 if it needs more, or PB_BAD with err set.
 */
#define PB_BAD SIZE_MAX
typedef size_t (*pb_consume_fn)(void *user, const uint8_t *data, size_t len, struct err *err);
bool pb_recv(struct buf *rest, const void *data, size_t len, pb_consume_fn consume, void *user,
	     struct err *err);

/* A parsed field header. The body may be incomplete. */
struct pb_field {
	unsigned number;     /* 0 for fixed-width fields, which are skipped */
	bool is_bytes;       /* length-delimited rather than varint */
	uint64_t value;      /* the varint value or the body length */
	const uint8_t *body; /* follows the header */
	uint64_t size;       /* header plus body, saturating at UINT64_MAX */
};
/*
 * Parses a field header. Returns the header's length in bytes, 0 if the header is incomplete, or
 * PB_BAD if the header is malformed.
 */
size_t pb_field_head(const uint8_t *data, size_t len, struct pb_field *f);

#endif
