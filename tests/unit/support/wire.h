/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sends packets to the node of netns.h, and describes the packets that the node sends in response.
 * Hosts have names, so that a test reads the same for IPv4 and IPv6.
 */
#ifndef TESTS_UNIT_SUPPORT_WIRE_H
#define TESTS_UNIT_SUPPORT_WIRE_H

#include <stdint.h>

/* NODE, PEER1, PEER2 and ROUTER are on the link. The other hosts are behind the router. */
enum host { ROUTER, NODE, PEER1, PEER2, CLIENT, OUTSIDER, VIP, POD1, POD2, HOSTS };

enum packet_kind { SYN, SYN_ACK, ACK, RST, UDP, PING, TOO_BIG, UNREACHABLE, FRAGMENT };

struct packet {
	enum packet_kind kind;
	enum host from;
	uint16_t from_port;
	enum host to;
	uint16_t to_port;
	enum host via;              /* the sender of the frame */
	uint16_t urgent;            /* of a TCP segment; the mark of a TOO_BIG error */
	const struct packet *inner; /* the packet that an ICMP error is about */
};

/* Connects to the current namespace, and selects the IP family. */
void wire_open(bool ipv6);
void wire_close(void);
/* Returns a host's address in the selected family, as a static string. */
const char *wire_address(enum host host);
/*
 * Sends a packet. Returns the node's output as a static string, with packets separated by "; ":
 *
 *	SYN client:1000 > vip:80 urgent 0xc000 via peer1
 *
 * Source ports of the node are random and appear as "*".
 */
const char *wire_send(struct packet packet);

#endif
