/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The speaker's requests to metallb-helper for sockets and for the static mode; for the data plane,
 * see dataplane/protocol. The helper does not trust the speaker. No I/O.
 */
#ifndef SPEAKER_HELPER_REQUEST_H
#define SPEAKER_HELPER_REQUEST_H

#include "metallb/buf.h"
#include "metallb/clock.h"
#include "metallb/ip.h"
#include "metallb/wire.h"

#define HELPER_PROGRAM      "metallb-helper"
#define HELPER_CHANNEL_FD   3 /* in the helper */
#define HELPER_REQUEST_MAX  128
#define HELPER_DURATION_MAX (120 * USEC_PER_SEC)
#define DEVICE_NAME_MAX     15 /* bytes, without the NUL */

/* One helper process serves one role, and keeps only the capabilities for that role. */
enum helper_role {
	HELPER_ROLE_SOCKETS,
	HELPER_ROLE_STATIC,
	HELPER_ROLE_DATA_PLANE,
	HELPER_ROLE_BYPASS, /* the part of the data plane that runs by default */
	HELPER_ROLES
};
extern const char *const helper_role_names[HELPER_ROLES];

/* Reports whether the role serves the requests of dataplane/protocol. */
static inline bool helper_role_is_data_plane(enum helper_role role)
{
	return role == HELPER_ROLE_DATA_PLANE || role == HELPER_ROLE_BYPASS;
}

/* The comments name the fields of struct socket_spec that each kind uses. */
enum socket_kind {
	SOCKET_ARP,              /* ifindex */
	SOCKET_NDP,              /* ifindex */
	SOCKET_HEARTBEAT,        /* all interfaces */
	SOCKET_STATIC_HEARTBEAT, /* all interfaces */
	SOCKET_BFD_ECHO,         /* family */
	SOCKET_ICMP,             /* family, device */
	SOCKET_TCP,              /* family, device */
	SOCKET_UDP,              /* family, device */
	SOCKET_BGP_LISTENER,     /* family, device, port */
	SOCKET_DIAG,             /* sock_diag(7) */
	SOCKET_KINDS
};

struct socket_spec {
	enum socket_kind kind;
	enum ip_family family;
	unsigned ifindex;
	const char *device; /* an interface or VRF to bind to; NULL or "": none */
	uint16_t port;
};

/* The comments name the fields of struct helper_request. See static/kernel.h and forward.h. */
enum helper_op {
	HELPER_OPEN_SOCKET,   /* socket */
	HELPER_LEASE,         /* vip, duration */
	HELPER_RELEASE,       /* vip */
	HELPER_FORWARD,       /* vip, peer, duration */
	HELPER_LIST_CLIENTS,  /* vip, port */
	HELPER_FORWARD_CLEAR, /* no reply */
	HELPER_TICKLE,        /* vip, port, peer, peer_port; no reply */
	HELPER_OPS
};

struct helper_request {
	enum helper_op op;
	struct socket_spec socket;
	struct ip vip, peer;
	uint16_t port, peer_port;
	usec_t duration;
};

/* Appends a request. The device name must have at most DEVICE_NAME_MAX bytes. */
void helper_request_encode(const struct helper_request *request, struct buf *out);
/*
 * Decodes a request, which borrows from `data`. Returns false if the request is malformed, or not
 * permitted for `role`. Always sets out->op, to HELPER_OPS if the operation is unknown.
 */
bool helper_request_decode(const void *data, size_t len, enum helper_role role,
			   struct helper_request *out);
/*
 * Reports whether `ip` is unicast and not a loopback address. With a loopback address, the speaker
 * could intercept or reset the connections between the node's own daemons.
 */
bool helper_accepts_vip(const struct ip *ip);
/* Reports whether the helper replies to the operation, even if the request is invalid. */
bool helper_op_has_reply(enum helper_op op);

/* ---- fields, shared with the data plane's requests ---- */

/* Each of these appends one field. Strings end in a NUL. */
void field_put_u8(struct buf *out, unsigned value);
void field_put_u32(struct buf *out, size_t value);
void field_put_ip(struct buf *out, const struct ip *ip);
void field_put_string(struct buf *out, const char *text);

/* Each of these consumes one field. If the field is invalid, they set r->bad and return 0 or "". */
uint8_t field_take_u8(struct rd *r, unsigned max);
uint32_t field_take_u32(struct rd *r, size_t max);
struct ip field_take_ip(struct rd *r);                       /* may be IP_NONE */
const char *field_take_string(struct rd *r, size_t max_len); /* borrows from the input */

#endif
