/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/health/icmp.h"

#include "metallb/wire.h"
#include "speaker/net/checksum.h"

#define V4_REQUEST 8
#define V4_REPLY   0
#define V6_REQUEST 128
#define V6_REPLY   129

void icmp_echo_request(uint8_t family, uint64_t cookie, uint8_t out[ICMP_ECHO_LEN])
{
	struct wr w = wr_init(out, ICMP_ECHO_LEN);

	wr_u8(&w, family == IP_V4 ? V4_REQUEST : V6_REQUEST);
	wr_u8(&w, 0);
	wr_u16(&w, 0); /* the checksum; for IPv6 the kernel fills it in */
	wr_u32(&w, 0); /* identifier and sequence number; replies are matched by cookie */
	wr_u64(&w, cookie);
	if (family == IP_V4)
		wr_patch_u16(out + 2, inet_checksum(out, ICMP_ECHO_LEN, 0));
}

bool icmp_echo_is_reply(uint8_t family, uint64_t cookie, const void *data, size_t len)
{
	struct rd r = rd_init(data, len);

	if (family == IP_V4) {
		size_t header = (rd_u8(&r) & 15u) * 4u;

		if (header < 20)
			return false;
		rd_take(&r, header - 1);
	}
	uint8_t type = rd_u8(&r), code = rd_u8(&r);

	rd_take(&r, 6); /* checksum, identifier, sequence */
	return rd_u64(&r) == cookie && !r.bad && code == 0 &&
	       type == (family == IP_V4 ? V4_REPLY : V6_REPLY);
}
