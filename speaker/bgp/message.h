/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Encodes and decodes BGP messages. No I/O.
 *
 * On failure, decoders fill a struct bgp_error with the NOTIFICATION that the RFCs require and a
 * human-readable reason. Encoders never exceed BGP_MSG_MAX, which every peer accepts.
 */
#ifndef BGP_MESSAGE_H
#define BGP_MESSAGE_H

#include <stddef.h>
#include <stdint.h>

#include "metallb/ip.h"
#include "metallb/wire.h"
#include "speaker/bgp/bgp.h"

#define BGP_MARKER_LEN      16
#define BGP_HEADER_LEN      19
#define BGP_MSG_MAX         4096
#define BGP_VERSION         4
#define BGP_AS_TRANS        23456u
#define BGP_ERROR_DATA_MAX  256
#define BGP_RESTART_MAX     4095 /* 12 bits */
#define BGP_GSHUT_COMMUNITY 0xFFFF0000u

enum bgp_msg_type {
	BGP_OPEN = 1,
	BGP_UPDATE = 2,
	BGP_NOTIFICATION = 3,
	BGP_KEEPALIVE = 4,
	BGP_ROUTE_REFRESH = 5,
};

enum bgp_error_code {
	BGP_ERR_HEADER = 1,
	BGP_ERR_OPEN = 2,
	BGP_ERR_UPDATE = 3,
	BGP_ERR_HOLD = 4,
	BGP_ERR_FSM = 5,
	BGP_ERR_CEASE = 6,
};

enum bgp_header_subcode { BGP_HDR_SYNC = 1, BGP_HDR_LENGTH = 2, BGP_HDR_TYPE = 3 };
enum bgp_open_subcode {
	BGP_OPEN_UNSPECIFIC = 0,
	BGP_OPEN_VERSION = 1,
	BGP_OPEN_PEER_AS = 2,
	BGP_OPEN_ID = 3,
	BGP_OPEN_PARAMETER = 4,
	BGP_OPEN_HOLD = 6,
	BGP_OPEN_CAPABILITY = 7,
};
enum bgp_update_subcode {
	BGP_UPD_ATTR_LIST = 1,
	BGP_UPD_WELL_KNOWN = 2,
	BGP_UPD_MISSING = 3,
	BGP_UPD_FLAGS = 4,
	BGP_UPD_OPTIONAL = 9,
	BGP_UPD_NETWORK = 10,
};
enum bgp_cease_subcode {
	BGP_CEASE_MAX_PREFIXES = 1,
	BGP_CEASE_SHUTDOWN = 2,
	BGP_CEASE_DECONFIGURED = 3,
	BGP_CEASE_RESET = 4,
	BGP_CEASE_REJECTED = 5,
	BGP_CEASE_CONFIG = 6,
	BGP_CEASE_COLLISION = 7,
	BGP_CEASE_HARD_RESET = 9, /* RFC 8538 */
	BGP_CEASE_BFD_DOWN = 10,  /* RFC 9384 */
};

/* A NOTIFICATION. `detail` is a local explanation and is not encoded. */
struct bgp_error {
	uint8_t code, subcode;
	uint16_t data_len;
	uint8_t data[BGP_ERROR_DATA_MAX];
	char detail[BGP_TEXT_MAX];
};

/* Fills *e and returns false, for `return bgp_error_set(...)`. `data` may be NULL if `len` is 0. */
bool bgp_error_set(struct bgp_error *e, uint8_t code, uint8_t subcode, const void *data, size_t len,
		   const char *fmt, ...) __attribute__((format(printf, 6, 7)));
/* Formats a NOTIFICATION for logs, for example: Cease/Administrative Shutdown: "text" */
void bgp_error_format(const struct bgp_error *e, char out[BGP_TEXT_MAX]);
/*
 * Builds a Cease. Administrative Shutdown and Reset carry `text` as the shutdown communication (RFC
 * 9003), truncated at a UTF-8 character boundary.
 */
void bgp_error_set_cease(struct bgp_error *e, uint8_t subcode, const char *text);
/* Reports whether a NOTIFICATION is this Cease, alone or inside a Hard Reset. */
bool bgp_error_is_cease(const struct bgp_error *e, uint8_t subcode);

enum bgp_frame { BGP_FRAME_MORE, BGP_FRAME_OK, BGP_FRAME_BAD };
/*
 * Parses the header of the first message in a stream. Sets *type and *len (including the header)
 * once the header is complete, and returns BGP_FRAME_OK once the whole message is.
 */
enum bgp_frame bgp_frame_decode(const uint8_t *data, size_t n, uint8_t *type, size_t *len,
				struct bgp_error *e);

/* The capabilities in an OPEN (RFC 5492). Families are masks of BGP_FAMILY_*. */
struct bgp_caps {
	bool multiprotocol; /* If false, only IPv4 unicast is supported. */
	unsigned families;  /* RFC 4760 */
	bool v4_over_v6;    /* RFC 8950 */
	bool refresh;
	bool as4;
	uint32_t asn4;
	bool gr, gr_restarting, gr_notification; /* RFC 4724, N bit of RFC 8538 */
	uint16_t gr_time_s;
	unsigned gr_families, gr_forwarding;
};

struct bgp_open {
	uint32_t asn; /* from the four-octet AS capability, if present */
	uint16_t hold_s;
	uint32_t id; /* host order */
	struct bgp_caps caps;
};

/* Writes an OPEN. Like all encoders here, it includes the message header. */
void bgp_open_encode(struct wr *w, const struct bgp_open *o);
/* Decodes an OPEN body (without the header) and runs the configuration-independent checks. */
[[nodiscard]] bool bgp_open_decode(const uint8_t *body, size_t len, struct bgp_open *o,
				   struct bgp_error *e);

/* Writes the header of a message whose body has `body` bytes. */
void bgp_header_encode(struct wr *w, uint8_t type, size_t body);
/* Writes a KEEPALIVE message. */
void bgp_keepalive_encode(struct wr *w);
/* Writes a NOTIFICATION message with the code, subcode and data in `e`. */
void bgp_notification_encode(struct wr *w, const struct bgp_error *e);
/* Decodes a NOTIFICATION body. A missing code or subcode reads as 0. */
void bgp_notification_decode(const uint8_t *body, size_t len, struct bgp_error *e);
/*
 * Decodes a ROUTE-REFRESH body. Returns the requested BGP_FAMILY_*, or 0 for an unsupported family
 * or an enhanced route refresh marker (RFC 7313).
 */
unsigned bgp_refresh_decode(const uint8_t *body, size_t len);

/* ---- UPDATE ---- */

enum bgp_attr_type {
	ATTR_ORIGIN = 1,
	ATTR_AS_PATH = 2,
	ATTR_NEXT_HOP = 3,
	ATTR_LOCAL_PREF = 5,
	ATTR_AGGREGATOR = 7,
	ATTR_COMMUNITIES = 8,
	ATTR_MP_REACH = 14,
	ATTR_MP_UNREACH = 15,
	ATTR_EXTENDED_COMMUNITIES = 16,
	ATTR_AS4_PATH = 17,
	ATTR_LARGE_COMMUNITIES = 32,
};
enum bgp_attr_flag { FLAG_OPTIONAL = 0x80, FLAG_TRANSITIVE = 0x40, FLAG_EXTENDED = 0x10 };

/* Session parameters that determine how UPDATEs are encoded. */
struct bgp_encoding {
	bool ibgp, as4, gshut;
	uint32_t local_asn, default_local_pref;
	/*
	 * [0] is for IPv4 routes and may be an IPv6 address (RFC 8950); [1] is for IPv6 routes.
	 * IP_NONE means that the family has no next hop.
	 */
	struct ip next_hop[2];
};

/* Builds one UPDATE that announces or withdraws prefixes of one address family. */
struct bgp_update {
	struct wr w; /* starts at the header */
	uint8_t attrs[BGP_MSG_MAX];
	size_t attrs_len; /* `attrs` follow the NLRI if `multiprotocol`, and otherwise precede it */
	uint8_t *withdrawn_len, *attrs_at, *mp_len;
	bool withdraw, multiprotocol;
};
/* Starts an announcement in `out`. Returns false if the family has no usable next hop. */
[[nodiscard]] bool bgp_update_begin(struct bgp_update *u, uint8_t out[BGP_MSG_MAX],
				    const struct bgp_encoding *enc, const struct route_attrs *attrs,
				    enum ip_family family);
/* Starts a withdrawal in `out`. */
void bgp_update_begin_withdraw(struct bgp_update *u, uint8_t out[BGP_MSG_MAX],
			       enum ip_family family);
/* Appends a prefix. Returns false, writing nothing, if the message is full. */
[[nodiscard]] bool bgp_update_add(struct bgp_update *u, const struct prefix *p);
/* Completes the UPDATE and returns the message length in bytes. */
size_t bgp_update_end(struct bgp_update *u);
/* Writes an End-of-RIB marker (RFC 4724 section 2) and returns its length. */
size_t bgp_update_encode_eor(uint8_t out[BGP_MSG_MAX], enum ip_family family);

/* Error handling actions of RFC 7606, in order of increasing severity. */
enum bgp_update_action { BGP_UPDATE_OK, BGP_UPDATE_DISCARD, BGP_UPDATE_WITHDRAW, BGP_UPDATE_RESET };

struct bgp_update_info {
	enum bgp_update_action action; /* the most severe action required */
	struct bgp_error error;        /* the first error that required `action` */
	uint32_t n_reach, n_withdrawn;
	unsigned eor; /* BGP_FAMILY_* if the UPDATE is an End-of-RIB marker */
};
/* Validates the body of a received UPDATE. `as4` and `ibgp` are the negotiated values. */
void bgp_update_check(const uint8_t *body, size_t len, bool as4, bool ibgp,
		      struct bgp_update_info *info);

#endif
