/* SPDX-License-Identifier: Apache-2.0 */
/*
 * CBMC harnesses, which hack/prove runs: no packet of at most PACKET_MAX bytes makes a decoder
 * access memory out of bounds, use an invalid pointer or overflow a signed integer.
 */
#include <stdlib.h>

#include "speaker/bfd/packet.h"
#include "speaker/health/icmp.h"
#include "speaker/layer2/arp.h"

#define PACKET_MAX 1500

/* CBMC treats the result of a function without a body as arbitrary. */
size_t nondet_size(void);
uint8_t nondet_u8(void);

/* Returns a buffer of exactly *len arbitrary bytes. */
static uint8_t *packet(size_t *len)
{
	*len = nondet_size();
	__CPROVER_assume(*len <= PACKET_MAX);
	uint8_t *p = malloc(*len);

	__CPROVER_assume(p != NULL);
	return p;
}

void prove_arp(void)
{
	struct arp_packet out;
	size_t len;
	const uint8_t *p = packet(&len);

	arp_decode(&out, p, len);
}

void prove_bfd(void)
{
	struct bfd_packet out;
	size_t len;
	const uint8_t *p = packet(&len);

	bfd_packet_decode(p, len, &out);
}

void prove_icmp(void)
{
	size_t len;
	const uint8_t *p = packet(&len);

	icmp_echo_is_reply(nondet_u8(), nondet_u8(), p, len);
}

/* A decoder with an off-by-one error. Its proof must fail. */
void prove_overread(void)
{
	size_t len;
	const uint8_t *p = packet(&len);
	struct bfd_packet out;

	bfd_packet_decode(p, len + 1, &out);
}
