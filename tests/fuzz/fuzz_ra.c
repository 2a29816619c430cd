/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzzes the discovery of unnumbered BGP neighbors. Each record is a flags byte (source, hop limit,
 * delay), a length byte and an ICMPv6 message. Only an on-link router may become the neighbor.
 */
#include <stdlib.h>
#include <string.h>

#include "metallb/wire.h"
#include "metallb/xalloc.h"
#include "speaker/bgp/ra.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	static const struct ip sources[] = {{IP_V6, {0xfe, 0x80, [15] = 1}},
					    {IP_V6, {0xfe, 0x80, [15] = 2}},
					    {IP_V6, {0xfd, [15] = 1}},
					    {IP_V6}};
	struct rd r = rd_init(data, len);
	struct bgp_neighbor neighbor;
	usec_t now = USEC_PER_SEC;
	bool solicit;

	bgp_neighbor_init(&neighbor, now);
	for (;;) {
		uint8_t flags = rd_u8(&r), n = rd_u8(&r);
		const uint8_t *message = rd_take(&r, n);
		const struct ip *source = &sources[flags & 3];
		int hop_limit = flags & 4 ? 254 : 255;

		if (r.bad)
			return 0;
		/* An exact copy lets the sanitizer detect a read past the end. */
		_cleanup_free_ uint8_t *copy = memcpy(xmalloc(n), message, n);
		enum bgp_nd type = bgp_ra_decode(copy, n, source, hop_limit);

		now += (flags >> 3) * 2 * USEC_PER_SEC;
		if (bgp_neighbor_recv(&neighbor, type, source, now) &&
		    (type != BGP_ND_ADVERTISEMENT || hop_limit != 255 ||
		     !ip_is_link_local(&neighbor.addr)))
			abort();
		if (bgp_neighbor_tick(&neighbor, now, &solicit) && neighbor.next_send <= now)
			abort();
	}
}
