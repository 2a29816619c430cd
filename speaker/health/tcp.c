/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/health/tcp.h"

#include "metallb/wire.h"
#include "speaker/net/checksum.h"

enum { ETH_LEN = 14, IPV4_LEN = 20, TCP_LEN = 20, PROTOCOL_TCP = 6, HOP_LIMIT = 16 };

void tcp_encode(const struct tcp_segment *s, struct l2_frame *out)
{
	struct wr w = wr_init(out->data, sizeof(out->data));
	bool v4 = s->dst.family == IP_V4;
	uint32_t ttl = s->ttl ?: HOP_LIMIT;

	out->ethertype = v4 ? ETHERTYPE_IPV4_VALUE : ETHERTYPE_IPV6_VALUE;
	wr_bytes(&w, s->eth_dst.b, MAC_LEN);
	wr_bytes(&w, s->eth_src.b, MAC_LEN);
	wr_u16(&w, out->ethertype);
	if (v4) {
		wr_u32(&w, 0x45000000 | (IPV4_LEN + TCP_LEN));
		wr_u32(&w, 0x4000); /* don't fragment */
		wr_u32(&w, ttl << 24 | PROTOCOL_TCP << 16);
	} else {
		wr_u32(&w, 0x60000000);
		wr_u32(&w, TCP_LEN << 16 | PROTOCOL_TCP << 8 | ttl);
	}
	size_t addresses = wr_len(&w);

	wr_bytes(&w, s->src.b, IP_BITS(s->src.family) / 8);
	wr_bytes(&w, s->dst.b, IP_BITS(s->dst.family) / 8);
	wr_u16(&w, s->src_port);
	wr_u16(&w, s->dst_port);
	wr_u32(&w, s->seq);
	wr_u32(&w, s->ack);
	wr_u8(&w, TCP_LEN / 4 << 4);
	wr_u8(&w, s->flags);
	wr_u16(&w, UINT16_MAX); /* window */
	wr_u32(&w, 0);          /* checksum and urgent pointer */
	out->len = (uint16_t)wr_len(&w);
	wr_patch_u16(
		out->data + out->len - 4,
		inet_checksum(out->data + addresses, out->len - addresses, PROTOCOL_TCP + TCP_LEN));
	if (v4)
		wr_patch_u16(out->data + addresses - 2,
			     inet_checksum(out->data + ETH_LEN, IPV4_LEN, 0));
}
