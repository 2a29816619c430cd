/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Encodes and decodes neighbor solicitations and advertisements (RFC 4861, sections 4.3, 4.4 and 7)
 * as complete Ethernet frames, including the IPv6 header and checksum. No I/O.
 */
#ifndef METALLB_LAYER2_NDP_H
#define METALLB_LAYER2_NDP_H

#include <stddef.h>
#include <stdint.h>

#include "metallb/ip.h"
#include "speaker/net/frame.h"
#include "speaker/net/protocols.h"

#define NDP_FRAME_LEN 86 /* Ethernet 14, IPv6 40, message 24, one option 8 */

#define NDP_FLAG_SOLICITED 0x40
#define NDP_FLAG_OVERRIDE  0x20

struct ndp_packet {
	struct mac eth_dst, eth_src;
	struct ip src, dst; /* `src` is :: in duplicate address detection. */
	uint8_t type;
	uint8_t flags; /* NDP_FLAG_*; advertisements only */
	struct ip target;
	bool has_lla; /* source (solicitation) or target (advertisement) link-layer address */
	struct mac lla;
};

/* Decodes and validates a frame (RFC 4861, section 7.1). Returns NULL or a static error message. */
const char *ndp_decode(struct ndp_packet *pkt, const void *frame, size_t len);
/* Encodes `pkt` as an Ethernet frame and stores the frame length in bytes in *len. */
void ndp_encode(const struct ndp_packet *pkt, uint8_t out[NDP_FRAME_LEN], size_t *len);
/* Returns the solicited-node multicast address, ff02::1:ffXX:XXXX (RFC 4291, section 2.7.1). */
struct ip ndp_solicited_node(const struct ip *ip);
/* Returns ff02::1. */
struct ip ndp_all_nodes(void);
/* Returns the MAC address of a multicast group (RFC 2464, section 7). */
struct mac ndp_group_mac(const struct ip *group);

#endif
