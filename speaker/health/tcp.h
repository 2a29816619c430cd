/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Encodes Ethernet frames with an empty TCP segment (RFC 9293, section 3.1).
 */
#ifndef SPEAKER_HEALTH_TCP_H
#define SPEAKER_HEALTH_TCP_H

#include "metallb/ip.h"
#include "speaker/net/frame.h"

#define ETHERTYPE_IPV4_VALUE 0x0800

enum { SEGMENT_SYN = 0x02, SEGMENT_ACK = 0x10 };

struct tcp_segment {
	struct mac eth_dst, eth_src;
	struct ip src, dst;
	uint16_t src_port, dst_port;
	uint32_t seq, ack;
	uint8_t flags;
	uint8_t ttl; /* or hop limit; 0 stands for 16 */
};

/* Encodes the TCP segment as an Ethernet frame. The caller sets out->ifindex. */
void tcp_encode(const struct tcp_segment *s, struct l2_frame *out);

#endif
