/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Types for MAC addresses and outgoing Ethernet frames.
 */
#ifndef SPEAKER_NET_FRAME_H
#define SPEAKER_NET_FRAME_H

#include <stdint.h>
#include <stdio.h>
#include <string.h>

#define MAC_LEN              6
#define L2_FRAME_MAX         96 /* bytes; ARP needs 60, and a neighbor advertisement 86 */
#define ETHERTYPE_ARP_VALUE  0x0806
#define ETHERTYPE_IPV6_VALUE 0x86dd

struct mac {
	uint8_t b[MAC_LEN];
};

/* A neighbor on a local link. */
struct link_peer {
	unsigned ifindex;
	struct mac mac;
};

struct l2_frame {
	unsigned ifindex;
	uint16_t ethertype;
	uint16_t len;
	uint8_t data[L2_FRAME_MAX];
	uint64_t *counter; /* to increment at once if the frame is sent; may be NULL */
};

static const struct mac mac_broadcast = {{0xff, 0xff, 0xff, 0xff, 0xff, 0xff}};

#define MAC_STR_MAX sizeof("00:00:00:00:00:00")

/* Writes the MAC address in lowercase with colons, and returns `out`. */
static inline char *mac_format(const struct mac *mac, char out[MAC_STR_MAX])
{
	const uint8_t *b = mac->b;

	snprintf(out, MAC_STR_MAX, "%02x:%02x:%02x:%02x:%02x:%02x", b[0], b[1], b[2], b[3], b[4],
		 b[5]);
	return out;
}

static inline bool mac_eq(const struct mac *a, const struct mac *b)
{
	return memcmp(a->b, b->b, MAC_LEN) == 0;
}

static inline bool mac_is_broadcast(const struct mac *m)
{
	return mac_eq(m, &mac_broadcast);
}

/* Reports whether the MAC address is unicast and nonzero. */
static inline bool mac_is_unicast(const struct mac *m)
{
	static const struct mac zero;

	return !(m->b[0] & 1) && !mac_eq(m, &zero);
}

#endif
