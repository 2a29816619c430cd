/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Builds ICMP (RFC 792) and ICMPv6 (RFC 4443) echo requests for raw sockets and matches their
 * replies, to test whether a node's kernel is alive. No I/O.
 */
#ifndef SPEAKER_HEALTH_ICMP_H
#define SPEAKER_HEALTH_ICMP_H

#include <stddef.h>
#include <stdint.h>

#include "metallb/ip.h"

#define ICMP_ECHO_LEN 16 /* header and cookie */

/* Builds an echo request. The reply must echo the cookie, which prevents off-path spoofing. */
void icmp_echo_request(uint8_t family, uint64_t cookie, uint8_t out[ICMP_ECHO_LEN]);
/*
 * Reports whether the packet is an echo reply with the cookie. IPv4 packets include the IP header.
 */
bool icmp_echo_is_reply(uint8_t family, uint64_t cookie, const void *data, size_t len);

#endif
