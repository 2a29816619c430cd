/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Builds echo packets and detects their loss. See echo.h. The payload consists of a version,
 * length, discriminator, sequence number and nonce.
 */
#include "speaker/bfd/echo.h"

#include <assert.h>
#include <string.h>
#include <sys/param.h>

#include "metallb/wire.h"
#include "speaker/net/checksum.h"

enum {
	IPV4_HEADER = 20,
	IPV6_HEADER = 40,
	PROTO_UDP = 17,
	HOPS = 255,
	TOS_NETWORK = 0xC0,
	PAYLOAD_LEN = 24,
	UDP_LEN = 8 + PAYLOAD_LEN
};

void bfd_echo_init(struct bfd_echo *e, const struct random_source *rnd)
{
	*e = (struct bfd_echo){.tx_at = USEC_NEVER};
	rnd->fill(rnd->user, e->nonce, sizeof(e->nonce));
}

/* Returns the echo interval, which is at least the peer's minimum (RFC 5880 section 6.8.9). */
static usec_t interval(const struct bfd_session *s)
{
	return MAX(s->params.echo, s->remote_min_echo_rx);
}

void bfd_echo_sync(struct bfd_echo *e, const struct bfd_session *s, usec_t now)
{
	bool active = s->params.echo && s->state == BFD_UP && s->remote_min_echo_rx != 0;

	if (s->state == BFD_UP && s->remote_min_echo_rx == 0)
		e->ever_received = false; /* The peer no longer supports echo. */
	if (active && !e->active) {
		e->received = e->sent;
		e->tx_at = now;
	} else if (!active) {
		e->tx_at = USEC_NEVER;
		e->send = false;
	} else if (e->tx_at > now + interval(s)) {
		e->tx_at = now + interval(s);
	}
	e->active = active;
}

bool bfd_echo_tick(struct bfd_echo *e, const struct bfd_session *s, usec_t now,
		   const struct random_source *rnd)
{
	usec_t jitter = interval(s) / 4;

	if (!e->active || now < e->tx_at)
		return false;
	if (e->ever_received && e->sent - e->received >= s->params.mult)
		return true;
	e->send = true;
	e->tx_at = now + interval(s) - (usec_t)random_below(rnd, (uint32_t)jitter + 1);
	return false;
}

static void ipv4_header_put(struct wr *w, const struct ip *local, uint8_t *start)
{
	wr_u8(w, 0x45);
	wr_u8(w, TOS_NETWORK);
	wr_u16(w, IPV4_HEADER + UDP_LEN);
	wr_u32(w, 0); /* identification, flags and fragment offset */
	wr_u8(w, HOPS);
	wr_u8(w, PROTO_UDP);
	wr_u16(w, 0);
	wr_bytes(w, local->b, 4);
	wr_bytes(w, local->b, 4);
	wr_patch_u16(start + 10, inet_checksum(start, IPV4_HEADER, 0));
}

static void ipv6_header_put(struct wr *w, const struct ip *local)
{
	wr_u32(w, 6u << 28 | (uint32_t)TOS_NETWORK << 20);
	wr_u16(w, UDP_LEN);
	wr_u8(w, PROTO_UDP);
	wr_u8(w, HOPS);
	wr_bytes(w, local->b, 16);
	wr_bytes(w, local->b, 16);
}

size_t bfd_echo_output(struct bfd_echo *e, const struct bfd_session *s, const struct ip *local,
		       uint8_t out[BFD_ECHO_MAX])
{
	bool v6 = local->family == IP_V6;
	size_t header = v6 ? IPV6_HEADER : IPV4_HEADER;
	struct wr w = wr_init(out, BFD_ECHO_MAX);
	uint8_t *udp = out + header;

	if (!e->send)
		return 0;
	e->send = false;
	e->sent++;
	if (v6)
		ipv6_header_put(&w, local);
	else
		ipv4_header_put(&w, local, out);
	wr_u16(&w, BFD_ECHO_PORT);
	wr_u16(&w, BFD_ECHO_PORT);
	wr_u16(&w, UDP_LEN);
	wr_u16(&w, 0);
	wr_u8(&w, BFD_VERSION);
	wr_u8(&w, PAYLOAD_LEN);
	wr_u16(&w, 0);
	wr_u32(&w, s->local_discr);
	wr_u32(&w, e->sent);
	wr_u32(&w, 0);
	wr_bytes(&w, e->nonce, sizeof(e->nonce));
	assert(!w.bad);
	if (v6) { /* Only IPv6 requires a UDP checksum (RFC 8200 section 8.1). */
		uint16_t check = inet_checksum(out + 8, 32 + UDP_LEN, UDP_LEN + PROTO_UDP);

		wr_patch_u16(udp + 6, check ? check : 0xffff);
	}
	return header + UDP_LEN;
}

/*
 * Reads the source and destination addresses from an IPv4 header. Returns false unless the packet
 * is unfragmented UDP with the size of an echo packet.
 */
static bool ipv4_header_parse(struct rd *r, struct bfd_echo_packet *pkt)
{
	uint8_t version = rd_u8(r);
	uint16_t total = (rd_u8(r), rd_u16(r));
	uint16_t fragment = (rd_u16(r), rd_u16(r));
	uint8_t proto = (rd_u8(r), rd_u8(r));

	rd_u16(r);
	const uint8_t *from = rd_take(r, 4), *to = rd_take(r, 4);

	if (r->bad || version != 0x45 || total != IPV4_HEADER + UDP_LEN ||
	    (fragment & 0x3fff) != 0 || proto != PROTO_UDP)
		return false;
	pkt->from = ip_from_v4(from);
	pkt->to = ip_from_v4(to);
	return true;
}

static bool ipv6_header_parse(struct rd *r, struct bfd_echo_packet *pkt)
{
	uint32_t version = rd_u32(r) >> 28;
	uint16_t payload = rd_u16(r);
	uint8_t proto = rd_u8(r);

	rd_u8(r);
	const uint8_t *from = rd_take(r, 16), *to = rd_take(r, 16);

	if (r->bad || version != 6 || payload != UDP_LEN || proto != PROTO_UDP)
		return false;
	pkt->from = ip_from_v6(from);
	pkt->to = ip_from_v6(to);
	return true;
}

const char *bfd_echo_decode(const void *data, size_t len, struct bfd_echo_packet *pkt)
{
	struct rd r = rd_init(data, len);
	bool v6 = len > 0 && *(const uint8_t *)data >> 4 == 6;

	*pkt = (struct bfd_echo_packet){0};
	if (len < (size_t)(v6 ? IPV6_HEADER : IPV4_HEADER) + UDP_LEN)
		return "truncated echo packet";
	if (!(v6 ? ipv6_header_parse(&r, pkt) : ipv4_header_parse(&r, pkt)))
		return "unrecognized echo packet";
	uint16_t port = (rd_u16(&r), rd_u16(&r));
	uint16_t udp_len = rd_u16(&r);
	uint8_t bfd = (rd_u16(&r), rd_u8(&r)), payload_len = rd_u8(&r);

	rd_u16(&r);
	pkt->discr = rd_u32(&r);
	pkt->seq = rd_u32(&r);
	rd_u32(&r);
	rd_copy(&r, pkt->nonce, sizeof(pkt->nonce));
	assert(!r.bad);
	if (port != BFD_ECHO_PORT || udp_len != UDP_LEN || bfd != BFD_VERSION ||
	    payload_len != PAYLOAD_LEN)
		return "unrecognized echo packet";
	return NULL;
}

const char *bfd_echo_recv(struct bfd_echo *e, const struct bfd_echo_packet *pkt)
{
	if (memcmp(pkt->nonce, e->nonce, sizeof(e->nonce)) != 0)
		return "unrecognized echo packet";
	/* Require received < seq <= sent, allowing for wraparound. */
	if (pkt->seq - e->received - 1 >= e->sent - e->received)
		return "stale echo packet";
	e->received = pkt->seq;
	e->ever_received = true;
	return NULL;
}
