/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The in-memory format of the endpoints in struct endpointslice.
 */
#include <string.h>

#include "metallb/api.h"
#include "metallb/table.h"

/*
 * Each endpoint is packed as: one byte of condition flags (never 0), the NUL-terminated node name,
 * one byte for the IP family, 0, 4 or 16 bytes of IP address, and the target.
 */
#define IS_ENDPOINT 0x80u
#define HAS_ADDRESS 0x40u

static size_t address_size(const struct ip *ip)
{
	return ip->family == IP_NONE ? 0 : IP_BITS(ip->family) / 8;
}

uint32_t endpoint_target(const char *name)
{
	return (uint32_t)table_hash(name, strlen(name)) | 1;
}

void slice_pack(struct buf *out, const struct endpoint *ep)
{
	unsigned bits = IS_ENDPOINT | (ep->has_address ? HAS_ADDRESS : 0u) | ep->ready |
			(unsigned)ep->serving << 2 | (unsigned)ep->terminating << 4;

	buf_add_char(out, (char)bits);
	buf_add(out, ep->node_name, strlen(ep->node_name) + 1);
	buf_add_char(out, (char)ep->address.family);
	buf_add(out, ep->address.b, address_size(&ep->address));
	buf_add(out, &ep->target, sizeof(ep->target));
}

void slice_pack_end(struct buf *out)
{
	buf_add_char(out, '\0');
}

bool slice_read(struct endpoint *ep)
{
	unsigned bits = ep->next ? (uint8_t)*ep->next : 0;

	if (!bits)
		return false;
	*ep = (struct endpoint){
		.node_name = ep->next + 1,
		.ready = bits & 3,
		.serving = bits >> 2 & 3,
		.terminating = bits >> 4 & 3,
		.has_address = bits & HAS_ADDRESS,
		.next = ep->next + 1 + strlen(ep->next + 1) + 1,
	};
	ep->address.family = (uint8_t)*ep->next++;
	memcpy(ep->address.b, ep->next, address_size(&ep->address));
	ep->next += address_size(&ep->address);
	memcpy(&ep->target, ep->next, sizeof(ep->target));
	ep->next += sizeof(ep->target);
	return true;
}
