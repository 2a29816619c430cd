/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Builds the rtnetlink(7) requests for the VXLAN device that carries forwarded segments to nodes in
 * other subnets. Each peer has a MAC address and next hop IPs on the VXLAN device, as on a LAN.
 * These addresses are computed, so learning is disabled. No I/O.
 */
#ifndef SPEAKER_DATAPLANE_PROTOCOL_TUNNEL_H
#define SPEAKER_DATAPLANE_PROTOCOL_TUNNEL_H

#include "speaker/dataplane/protocol/view.h"

#define TUNNEL_NAME "metallb-vxlan"
#define TUNNEL_PORT 7948 /* UDP port and VNI */

/* Derives a node's MAC address on the VXLAN device from the node name. */
struct mac tunnel_mac(const char *node);
/* Returns the next hop IP for a peer index below FLOW_PEERS_MAX. Only this node uses that IP. */
struct ip tunnel_address(enum ip_family family, size_t number);
/* Returns the local tunnel endpoint, or NULL if no peer needs the tunnel. */
const struct ip *tunnel_local(const struct flow_peer *peers, size_t n);

/* Appends the request that deletes the VXLAN device. */
void tunnel_remove(struct buf *out);
/* Appends the request that creates the VXLAN device. `self` is this node's name. */
void tunnel_add(struct buf *out, const char *self, const struct flow_peer *peers, size_t n);
/* Appends the requests that bring the VXLAN device up and add its address, neighbors and routes. */
void tunnel_configure(struct buf *out, unsigned ifindex, const struct flow_peer *peers, size_t n);

#endif
