/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tracks what the speakers report about IPs (network.h). A ConfigurationState is
 * deleted with its speaker pod, but the network stays, so a node's last report applies until the
 * next one, or until the Node is deleted too. No I/O.
 */
#ifndef OPERATOR_SERVICES_NETWORK_REPORTS_H
#define OPERATOR_SERVICES_NETWORK_REPORTS_H

#include "metallb/cache.h"
#include "metallb/table.h"
#include "operator/ipam/network.h"

/* The zero value has no reports. */
struct network_reports {
	struct table by_state; /* key of the ConfigurationState -> struct network_report */
};

/*
 * Handles an update of a ConfigurationState; `state` is NULL for a deletion. Returns whether the
 * result of network_reports_collect() may have changed.
 */
bool network_reports_update(struct network_reports *reports, const char *key,
			    const struct configuration_state *state);
/*
 * Drops the reports of deleted Nodes. Of the others, appends the IPs with a role to `ips`, and the
 * IPs that can be VIPs to `usable`.
 */
void network_reports_collect(struct network_reports *reports, const struct cache *cache,
			     struct network_ips *ips, struct network_ips *usable);
void network_reports_fini(struct network_reports *reports);

#endif
