/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds layer 2 interfaces on which reverse path filtering (RFC 3704) would drop traffic for IPv4
 * VIPs. Follows __fib_validate_source() in Linux, without policy routing. No I/O.
 */
#ifndef SPEAKER_STATUS_RP_FILTER_H
#define SPEAKER_STATUS_RP_FILTER_H

#include <json-c/json.h>

#include "metallb/config.h"
#include "speaker/net/links.h"
#include "speaker/status/kernel_view.h"

/*
 * Returns a JSON array with one entry per interface on which rp_filter would drop VIP traffic:
 * {interface, pool, value, reason, drops}, as in the ConfigurationState's status.health.rpFilter.
 * The caller owns the array. `config` may be NULL.
 */
json_object *rp_filter_check(const struct config *config, const char *node,
			     const struct links *links, const struct kernel_view *kernel);

#endif
