/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/dataplane/rules/mark.h"

#include <assert.h>

#define SCRATCH        NFT_REG32_14
#define URGENT_POINTER 18 /* offset in the TCP header */
#define ERROR_MARK     4  /* offset in the ICMP header */

static const uint8_t mark_bits[2] = {0xc0, 0x00}, pointer_bits[2] = {0x3f, 0xff};

void mark_match(struct nft *n, bool equal, enum mark mark)
{
	const uint8_t zero[2] = {0}, value[2] = {(uint8_t)mark, 0};

	nft_payload(n, NFT_PAYLOAD_TRANSPORT_HEADER, URGENT_POINTER, 2, SCRATCH);
	nft_bitwise(n, SCRATCH, mark_bits, zero, 2);
	nft_cmp(n, equal, SCRATCH, value, 2);
}

/* urgent pointer = (urgent pointer & keep) ^ flip */
static void rewrite(struct nft *n, const uint8_t keep[2], enum mark flip)
{
	const uint8_t value[2] = {(uint8_t)flip, 0};

	nft_payload(n, NFT_PAYLOAD_TRANSPORT_HEADER, URGENT_POINTER, 2, SCRATCH);
	nft_bitwise(n, SCRATCH, keep, value, 2);
	nft_payload_set(n, URGENT_POINTER, 2, SCRATCH);
}

/* Uses XOR because nft 1.0.6 lists a plain AND with its mask inverted. */
void mark_remove(struct nft *n, enum mark mark)
{
	static const uint8_t all_bits[2] = {0xff, 0xff};

	mark_match(n, true, mark);
	rewrite(n, all_bits, mark);
	mark_match(n, true, MARK_NONE);
}

void mark_send_copy(struct nft *n, enum mark mark, uint32_t address)
{
	assert(mark != MARK_NONE);
	rewrite(n, pointer_bits, mark);
	mark_match(n, true, mark);
	nft_dup(n, address);
}

void mark_set_ttl(struct nft *n)
{
	nft_value(n, SCRATCH, (const uint8_t[]){FLOODED_TTL, IPPROTO_TCP},
		  n->family == NFPROTO_IPV4 ? 2 : 1);
	nft_ttl_set(n, SCRATCH);
}

void mark_match_ttl(struct nft *n)
{
	static const uint8_t high_bits = 0xfc, zero;

	nft_payload(n, NFT_PAYLOAD_NETWORK_HEADER, NFT_TTL_OFFSET(n), 1, SCRATCH);
	nft_bitwise(n, SCRATCH, &high_bits, &zero, 1);
	nft_cmp(n, true, SCRATCH, &(uint8_t){FLOODED_TTL & high_bits}, 1);
}

void mark_add_clamp_rule(struct nft *n, const char *chain)
{
	nft_rule_begin(n, chain);
	nft_match_protocol(n, true, IPPROTO_TCP);
	mark_match(n, false, MARK_NONE);
	nft_value(n, SCRATCH, pointer_bits, 2);
	nft_payload_set(n, URGENT_POINTER, 2, SCRATCH);
	nft_rule_end(n);
}

static const uint8_t error_bit[2] = {0x80, 0x00};

void mark_match_error(struct nft *n, bool marked)
{
	static const uint8_t zero[2];

	nft_payload(n, NFT_PAYLOAD_TRANSPORT_HEADER, ERROR_MARK, 2, SCRATCH);
	nft_bitwise(n, SCRATCH, error_bit, zero, 2);
	nft_cmp(n, true, SCRATCH, marked ? error_bit : zero, 2);
}

void mark_set_error(struct nft *n, bool marked)
{
	static const uint8_t all_bits[2] = {0xff, 0xff};

	mark_match_error(n, !marked);
	nft_payload(n, NFT_PAYLOAD_TRANSPORT_HEADER, ERROR_MARK, 2, SCRATCH);
	nft_bitwise(n, SCRATCH, all_bits, error_bit, 2);
	nft_icmp_set(n, ERROR_MARK, 2, SCRATCH);
	mark_match_error(n, marked);
}
