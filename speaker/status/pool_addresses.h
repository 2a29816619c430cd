/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the IPs of layer 2 pools that are configured on this node, as other load balancers leave
 * them. The kernel replies to ARP and NDP for such an IP, whichever node owns the VIP. No I/O.
 */
#ifndef SPEAKER_STATUS_POOL_ADDRESSES_H
#define SPEAKER_STATUS_POOL_ADDRESSES_H

#include <json-c/json.h>

#include "metallb/config.h"
#include "speaker/net/links.h"
#include "speaker/status/kernel_view.h"

#define POOL_ADDRESSES_MAX 64

/*
 * Returns a JSON array of up to POOL_ADDRESSES_MAX {address, prefixLength, interface}, which the
 * caller owns. Omits the IPs for which the kernel does not reply. IPVS_INTERFACE holds every VIP,
 * so only its first such IP is listed. `config` may be NULL.
 */
json_object *pool_addresses_find(const struct config *config, const struct links *links,
				 const struct kernel_view *kernel);

#endif
