/*
 * ICMP and ICMPv6 echo as raw sockets take and give it: does a node's kernel answer. Pure.
 */
#ifndef SPEAKER_HEALTH_ICMP_H
#define SPEAKER_HEALTH_ICMP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "metallb/ip.h"

#define ICMP_ECHO_LEN 16 /* header and cookie */

/* The cookie comes back in the answer: who does not see the request cannot make one. */
void icmp_echo_request(uint8_t family, uint64_t cookie, uint8_t out[ICMP_ECHO_LEN]);
/* data: as received, for IPv4 with the IP header in front. */
bool icmp_echo_is_reply(uint8_t family, uint64_t cookie, const void *data, size_t len);

#endif
