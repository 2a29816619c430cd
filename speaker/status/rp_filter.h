/*
 * Finds layer 2 interfaces on which reverse path filtering (RFC 3704) would drop traffic for IPv4
 * VIPs. Follows __fib_validate_source() in Linux, without policy routing. No I/O.
 */
#ifndef SPEAKER_STATUS_RP_FILTER_H
#define SPEAKER_STATUS_RP_FILTER_H

#include <json-c/json.h>

#include "metallb/config.h"
#include "speaker/net/links.h"

struct rp_filter_kernel {
	/* Returns net.ipv4.conf.NAME.rp_filter. NAME is an interface or "all". */
	int (*sysctl)(const char *name);
	/* Returns the route's outgoing ifindex, or 0. `vrf` is the ifindex of a VRF, or 0. */
	unsigned (*route)(const struct ip *to, unsigned vrf);
};

/*
 * Returns a JSON array with one entry per interface on which rp_filter would drop VIP traffic:
 * {interface, pool, value, suggestedValue, drops}. `drops` is "RoutedClients" or "AllClients". The
 * caller owns the array. `config` may be NULL.
 */
json_object *rp_filter_check(const struct config *config, const char *node,
			     const struct links *links, const struct rp_filter_kernel *kernel);

#endif
