/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Remembers the IPs of each node's speaker pod. These pods use the host network, so they list a
 * node IP of each family, whereas Nodes in table format list only one. No I/O.
 */
#ifndef SPEAKER_DATAPLANE_CLIENT_POD_IPS_H
#define SPEAKER_DATAPLANE_CLIENT_POD_IPS_H

#include "metallb/ip.h"
#include "metallb/table.h"

struct cache;

struct node_pod_ips {
	struct ip items[2]; /* IPv4 and IPv6; IP_NONE if the node has none */
};

/*
 * Updates `known`, which maps node names to struct node_pod_ips and owns them. An entry stays until
 * its Node is deleted, because a node keeps forwarding flows while its speaker pod is replaced.
 */
void pod_ips_update(struct table *known, const struct cache *cache);

#endif
