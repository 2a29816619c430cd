/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Encodes and decodes heartbeat messages. docs/design/heartbeats.md specifies the format.
 *
 * Different versions exchange these messages. Never change or reuse a number that the specification
 * lists, and extend a value only at its end.
 */
#ifndef SPEAKER_HEALTH_WIRE_H
#define SPEAKER_HEALTH_WIRE_H

#include "metallb/ip.h"
#include "speaker/gossip/seal.h"
#include "speaker/net/protocols.h"

#define HEARTBEAT_VERSION 1
#define HEARTBEAT_MAX     1200 /* bytes; fits the minimum IPv6 MTU */
#define NODE_NAME_MAX     253
#define RECORD_MAX        400 /* bytes of key and value; one record always fits a message */

enum heartbeat_flag {
	HEARTBEAT_REPLY = 1,    /* The sender requests an immediate reply. */
	HEARTBEAT_FALLBACK = 2, /* The sender requests copies over Ethernet and through a relay. */
	HEARTBEAT_HAS_IP = 4,   /* The sender currently reaches a third node over IP. */
	HEARTBEAT_UNHEARD = 8,  /* The sender has not received the recipient's recent messages. */
	HEARTBEAT_BUSY = 16,    /* The sender has a backlog of elections, so claims may follow. */
};

enum record_type {
	RECORD_STATUS = 1,
	RECORD_LINK = 2,
	RECORD_SUBNET = 3,
	RECORD_CLAIM = 4,
	RECORD_BGP = 5,
	RECORD_VOTE = 6,
	RECORD_CANARY = 7,
	RECORD_CHECK = 8,
	/* The next three record types are used only in static mode (without Kubernetes). */
	RECORD_MEMBER = 9,
	RECORD_CANDIDATE = 10,
	RECORD_CONNECTION = 11,
	RECORD_NEIGHBOR = 12,
	RECORD_PROXY_BLOCKED = 13,
	RECORD_SERVING = 14,
	RECORD_NO_GATEWAY = 15,
	RECORD_FORWARDING = 16,
	RECORD_ADDRESS = 17,
	RECORD_TYPE_END
};

/* The flags of a RECORD_FORWARDING. */
enum forwarding_flag {
	FORWARDING_ACCEPTS = 1, /* The sender's rules accept the copies of the named node. */
	FORWARDING_ACTIVE = 2,  /* Those rules have accepted a copy within FORWARDING_LINGER. */
};

/* The value of a RECORD_VOTE. A receiver reacts to the record and to any change of its value. */
enum vote {
	VOTE_SILENT = 1,
	VOTE_DOWN = 2,
};

struct heartbeat {
	uint8_t flags;
	uint64_t association, counter, challenge, response;
	uint64_t ack_association, ack; /* The sender has the receiver's records up to `ack`. */
	uint64_t base, last, head;     /* The message has the records after `base` up to `last`. */
	char from[NODE_NAME_MAX + 1], to[NODE_NAME_MAX + 1];
	struct ip from_ip, to_ip;
	struct rd records; /* the records in type-length-value encoding; borrowed */
};

/* A record in a message. An empty value deletes the record. */
struct wire_record {
	uint8_t type; /* enum record_type, or a type from a later version */
	char key[RECORD_MAX + 1];
	struct rd value; /* borrowed */
};

/*
 * Returns how many bytes of records fit into a message with the sender and recipient names in `m`.
 */
size_t heartbeat_capacity(const struct heartbeat *m);
/* Appends a record TLV. Returns false and writes nothing if the record does not fit. */
bool heartbeat_put_record(struct wr *w, uint8_t type, const char *key, struct rd value);
/*
 * Reads the next record of a decoded message. Returns false at the end. To tolerate later versions,
 * a record of an unknown type gets an empty key, and a value is truncated so that key and value fit
 * into RECORD_MAX.
 */
bool heartbeat_next_record(struct rd *records, struct wire_record *out);

/*
 * Appends the message to `out`, encrypted with a key that is derived from `key` and m->association.
 * Returns false if encryption fails.
 */
bool heartbeat_encode(const struct heartbeat *m, const struct gsp_key *key,
		      const struct random_source *random, struct buf *out);
/*
 * Authenticates and decrypts a message into `plain`, and sets *key to the index of the key used.
 * Returns NULL, or a static string with the reason for dropping the message.
 */
const char *heartbeat_decrypt(const void *data, size_t len, const struct gsp_keyring *ring,
			      struct buf *plain, size_t *key);
/*
 * Parses a decrypted heartbeat into `m`; m->records points into `plain`. Returns false if the
 * message is malformed.
 */
bool heartbeat_decode(const void *plain, size_t len, struct heartbeat *m);

/* Writes an IP address as 4 or 16 bytes. */
void wire_put_ip(struct wr *w, const struct ip *ip);
/*
 * Reads an IP address of `family`. The result's family is IP_NONE if too few bytes remain or all
 * bytes are zero. A sender writes zeros to omit an address when further fields follow.
 */
struct ip wire_read_ip(struct rd *r, enum ip_family family);
/* Copies the rest of `r` as a string. Returns false if the string is too long or contains NUL. */
bool wire_take_string(struct rd r, char *out, size_t size);

#endif
