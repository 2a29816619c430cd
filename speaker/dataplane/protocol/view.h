/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The input from which all rules are computed: VIPs, nodes and interfaces. A view lives in an arena
 * and borrows from the plan, so it is valid only until the next event. No I/O.
 *
 * The rules are built in metallb-helper, which sees only the fields that protocol.c encodes. That
 * includes the fields of Services and EndpointSlices.
 */
#ifndef SPEAKER_DATAPLANE_PROTOCOL_VIEW_H
#define SPEAKER_DATAPLANE_PROTOCOL_VIEW_H

#include "metallb/announce.h"
#include "metallb/json.h"
#include "metallb/multimap.h"
#include "speaker/net/frame.h"
#include "speaker/net/return_gateway.h"

#define FLOW_PEERS_MAX 250
#define FLOW_MACS_MAX  16

/* One load balancer IP of one Service. A shared IP appears once per Service. */
struct dataplane_vip {
	struct ip ip;
	const struct service *service;
	struct multimap_list slices;         /* of struct endpointslice */
	bool announced;                      /* by this node, in layer 2 or BGP */
	bool is_node_ip;                     /* also the address of a Node */
	const struct announce_share *shares; /* the nodes that spreadConnections uses */
	size_t n_shares;
	struct ip gateway;  /* the return gateway that this node uses; IP_NONE: none */
	bool undeliverable; /* A fault keeps this node from serving the VIP's clients. */
};

/* Another node that has the flow forwarding rules. */
struct flow_peer {
	const char *name;
	struct ip v4, v6;            /* next hops, on-link or in the tunnel; IP_NONE: unreachable */
	unsigned ifindex4, ifindex6; /* 0 unless that next hop is on-link */
	struct ip local, remote;     /* tunnel endpoints; IP_NONE if no tunnel is needed */
	size_t n_macs;
	/* If `remote` is set, macs[0] is the peer's MAC address in the tunnel. */
	struct mac macs[FLOW_MACS_MAX];
	bool strict_rp_filter; /* on the interface that has `v4` */
};

struct dataplane_view {
	const char *self;
	bool ipvs;                /* kube-proxy runs in IPVS mode. */
	usec_t heartbeat_timeout; /* constant, so not part of view_hash_nodes() */

	struct ip self4, self6; /* node IPs; IP_NONE if unknown */
	struct strs interfaces; /* usable for layer 2; only with spreadConnections */
	struct strs dead;       /* sorted node names; empty while this node is isolated */
	/* The nodes of `dead` with BYPASS_SHUTDOWN, and those whose kernel replies; also sorted. */
	struct strs shut_down, running;
	const struct flow_peer *peers; /* sorted by name */
	size_t n_peers;
	bool peer_paused; /* A node that is missing from `peers` may return with its connections. */
	struct strs
		down_links; /* this node's interfaces that are down; only with keepConnections */
	unsigned faults;    /* enum node_fault bits from which `undeliverable` follows */

	const struct dataplane_vip
		*vips; /* of all nodes, so that the rules are ready when a VIP moves */
	size_t n_vips;

	/* Only the segments to the VIPs in `moved` are forwarded, and no peer uses the tunnel. */
	bool on_demand;
	const struct ip *moved;
	size_t n_moved;

	/* The IPs of this node's pods that may serve connections under policy Local. */
	const struct ip *pods;
	size_t n_pods;
	uint32_t pods_hash; /* of such pods on all nodes, for the VIPs whose segments are forwarded
			     */

	const struct return_gateway *gateways;
	size_t n_gateways;
	unsigned node_links[2]; /* the ifindexes of `self4` and `self6`, or 0; only with gateways */
};

/* Reports whether the Service has sessionAffinity: ClientIP. */
static inline bool has_affinity(const struct service *service)
{
	return strcmp(service->session_affinity, "ClientIP") == 0;
}

#endif
