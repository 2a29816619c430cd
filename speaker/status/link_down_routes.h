/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the subnets and default routes that the kernel reaches through a link without carrier,
 * although another link leads there. Linux does so unless ignore_routes_with_linkdown is set.
 *
 * The evidence is the result of route lookups, not the sysctl: its value under "all" has no effect
 * on IPv4 in older kernels, and a multipath route obeys it only from the next change of carrier.
 * No I/O.
 */
#ifndef SPEAKER_STATUS_LINK_DOWN_ROUTES_H
#define SPEAKER_STATUS_LINK_DOWN_ROUTES_H

#include <json-c/json.h>

#include "speaker/net/links.h"
#include "speaker/status/kernel_view.h"

/*
 * Returns a JSON array of {destination, interface, alternative}, which the caller owns. Looks up no
 * route while all links have carrier.
 */
json_object *link_down_routes_find(const struct links *links, const struct kernel_view *kernel);

#endif
