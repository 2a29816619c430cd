/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The protocol numbers that both a protocol engine and the packet filter of its socket need.
 */
#ifndef SPEAKER_NET_PROTOCOLS_H
#define SPEAKER_NET_PROTOCOLS_H

#define NDP_SOLICIT   135 /* ICMPv6 types (RFC 4861, section 4) */
#define NDP_ADVERTISE 136

#define BFD_ECHO_PORT 3785 /* UDP (RFC 5881, section 4) */

#define HEARTBEAT_MAGIC     0x4d4c4348u /* "MLCH" */
#define HEARTBEAT_ETHERTYPE 0x88b5      /* IEEE 802 local experimental EtherType 1 */
#define STATIC_ETHERTYPE    0x88b6      /* experimental EtherType 2, for the static mode */

#endif
