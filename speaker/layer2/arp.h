/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Encodes and decodes ARP frames for IPv4 over Ethernet (RFC 826). No I/O.
 */
#ifndef METALLB_LAYER2_ARP_H
#define METALLB_LAYER2_ARP_H

#include <stddef.h>
#include <stdint.h>

#include "metallb/ip.h"
#include "speaker/net/frame.h"

#define ARP_OP_REQUEST 1
#define ARP_OP_REPLY   2
#define ARP_FRAME_LEN  60 /* the minimum Ethernet frame size, excluding the FCS */

struct arp_packet {
	struct mac eth_dst, eth_src;
	uint16_t op;
	struct mac sender_mac, target_mac;
	struct ip sender_ip, target_ip;
};

/* Decodes an Ethernet frame. Returns NULL on success, or a static error message. */
const char *arp_decode(struct arp_packet *pkt, const void *frame, size_t len);
/* Encodes `pkt` as an Ethernet frame, padded with zeros to ARP_FRAME_LEN bytes. */
void arp_encode(const struct arp_packet *pkt, uint8_t out[ARP_FRAME_LEN]);

#endif
