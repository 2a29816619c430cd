/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/helper/request.h"

#include <limits.h>

#include "metallb/speaker_settings.h"

const char *const helper_role_names[HELPER_ROLES] = {
	[HELPER_ROLE_SOCKETS] = "sockets",
	[HELPER_ROLE_STATIC] = "static",
	[HELPER_ROLE_DATA_PLANE] = "data-plane",
	[HELPER_ROLE_BYPASS] = "bypass",
};

/* ---- fields ---- */

static size_t ip_size(const struct ip *ip)
{
	return ip->family == IP_NONE ? 0 : IP_BITS(ip->family) / 8;
}

void field_put_u8(struct buf *out, unsigned value)
{
	buf_add_char(out, (char)value);
}

void field_put_u32(struct buf *out, size_t value)
{
	const uint8_t bytes[] = {(uint8_t)(value >> 24), (uint8_t)(value >> 16),
				 (uint8_t)(value >> 8), (uint8_t)value};

	buf_add(out, bytes, sizeof(bytes));
}

void field_put_ip(struct buf *out, const struct ip *ip)
{
	field_put_u8(out, ip->family);
	buf_add(out, ip->b, ip_size(ip));
}

void field_put_string(struct buf *out, const char *text)
{
	buf_add(out, text, strlen(text) + 1);
}

static uint32_t at_most(struct rd *r, uint32_t value, size_t max)
{
	r->bad |= value > max;
	return r->bad ? 0 : value;
}

uint8_t field_take_u8(struct rd *r, unsigned max)
{
	return (uint8_t)at_most(r, rd_u8(r), max);
}

uint32_t field_take_u32(struct rd *r, size_t max)
{
	return at_most(r, rd_u32(r), max);
}

struct ip field_take_ip(struct rd *r)
{
	struct ip ip = {rd_u8(r)};

	r->bad |= ip.family != IP_NONE && ip.family != IP_V4 && ip.family != IP_V6;
	rd_copy(r, ip.b, ip_size(&ip));
	/* An IPv4-mapped address would get past the checks for its IPv4 address. */
	r->bad |= ip.family == IP_V6 && ip_from_v6(ip.b).family != IP_V6;
	return r->bad ? (struct ip){0} : ip;
}

const char *field_take_string(struct rd *r, size_t max_len)
{
	const uint8_t *end = rd_left(r) ? memchr(r->p, '\0', rd_left(r)) : NULL;

	if (end && (size_t)(end - r->p) <= max_len)
		return (const char *)rd_take(r, (size_t)(end - r->p) + 1);
	r->bad = true;
	return "";
}

/* ---- requests ---- */

void helper_request_encode(const struct helper_request *request, struct buf *out)
{
	const struct socket_spec *s = &request->socket;

	field_put_u8(out, request->op);
	field_put_u8(out, s->kind);
	field_put_u8(out, s->family);
	field_put_u32(out, s->ifindex);
	field_put_string(out, s->device ? s->device : "");
	field_put_ip(out, &request->vip);
	field_put_ip(out, &request->peer);
	field_put_u32(out, request->op == HELPER_OPEN_SOCKET ? s->port : request->port);
	field_put_u32(out, request->peer_port);
	field_put_u32(out, (size_t)(request->duration / USEC_PER_MSEC));
}

static bool socket_is_valid(const struct socket_spec *s)
{
	if (s->kind == SOCKET_ARP || s->kind == SOCKET_NDP)
		return s->ifindex != 0;
	/* The speaker must not be able to pose as another of the node's services. */
	if (s->kind == SOCKET_BGP_LISTENER && s->port < PORT_UNPRIVILEGED_MIN &&
	    s->port != PORT_BGP)
		return false;
	return s->kind == SOCKET_HEARTBEAT || s->kind == SOCKET_STATIC_HEARTBEAT ||
	       s->kind == SOCKET_DIAG || s->family == IP_V4 || s->family == IP_V6;
}

static bool is_unicast(const struct ip *ip)
{
	return ip->family != IP_NONE && !ip_is_unspecified(ip) && !ip_is_multicast(ip);
}

bool helper_accepts_vip(const struct ip *ip)
{
	static const struct ip loopback6 = {IP_V6, {[15] = 1}};

	return is_unicast(ip) && !(ip->family == IP_V4 && ip->b[0] == 127) &&
	       !ip_eq(ip, &loopback6);
}

static bool is_valid(const struct helper_request *q)
{
	bool has_vip = helper_accepts_vip(&q->vip);
	bool has_peer = is_unicast(&q->peer) && q->peer.family == q->vip.family;

	switch (q->op) {
	case HELPER_OPEN_SOCKET:
		return socket_is_valid(&q->socket);
	case HELPER_LEASE:
		return has_vip && q->duration >= USEC_PER_SEC;
	case HELPER_RELEASE:
		return has_vip;
	case HELPER_FORWARD: /* nftables treats a timeout of 0 as unlimited. */
		return has_vip && has_peer && q->duration > 0;
	case HELPER_LIST_CLIENTS:
		return has_vip && q->port != 0;
	case HELPER_FORWARD_CLEAR:
		return true;
	case HELPER_TICKLE:
		return has_vip && has_peer && q->port != 0;
	case HELPER_OPS:
		break;
	}
	return false;
}

bool helper_request_decode(const void *data, size_t len, enum helper_role role,
			   struct helper_request *out)
{
	struct rd r = rd_init(data, len);

	out->op = field_take_u8(&r, HELPER_OPS - 1);
	if (r.bad)
		out->op = HELPER_OPS;
	out->socket.kind = field_take_u8(&r, SOCKET_KINDS - 1);
	out->socket.family = field_take_u8(&r, IP_V6);
	out->socket.ifindex = field_take_u32(&r, INT_MAX);
	out->socket.device = field_take_string(&r, DEVICE_NAME_MAX);
	out->vip = field_take_ip(&r);
	out->peer = field_take_ip(&r);
	out->port = out->socket.port = (uint16_t)field_take_u32(&r, UINT16_MAX);
	out->peer_port = (uint16_t)field_take_u32(&r, UINT16_MAX);
	out->duration = field_take_u32(&r, HELPER_DURATION_MAX / USEC_PER_MSEC) * USEC_PER_MSEC;
	if (r.bad || rd_left(&r) > 0 || !is_valid(out))
		return false;
	return role == HELPER_ROLE_STATIC ||
	       (role == HELPER_ROLE_SOCKETS && out->op == HELPER_OPEN_SOCKET);
}

bool helper_op_has_reply(enum helper_op op)
{
	return op != HELPER_FORWARD_CLEAR && op != HELPER_TICKLE;
}
