/*
 * Copies for nodes behind a router go through a VXLAN device. On it each node has a hardware
 * address and addresses of its own, so that copies are sent as on a LAN; they are worked out from
 * what all nodes know, and nothing is learnt from packets. Here: the messages for rtnetlink(7).
 * Pure.
 */
#ifndef SPEAKER_DATAPLANE_TUNNEL_H
#define SPEAKER_DATAPLANE_TUNNEL_H

#include "speaker/dataplane/view.h"

#define TUNNEL_NAME "metallb-vxlan"
#define TUNNEL_PORT 7948 /* UDP; and the network's number */

struct mac tunnel_mac(const char *node);
/* For the peer of that number, below FLOW_PEERS_MAX. This node alone knows it by this. */
struct ip tunnel_address(enum ip_family family, size_t number);
/* This node's end of it; NULL: no peer needs it. */
const struct ip *tunnel_local(const struct flow_peer *peers, size_t n);

void tunnel_remove(struct buf *out);
/* The device, down and empty; self: this node. */
void tunnel_add(struct buf *out, const char *self, const struct flow_peer *peers, size_t n);
/* Then, by its number, what is on it. */
void tunnel_fill(struct buf *out, unsigned ifindex, const struct flow_peer *peers, size_t n);

#endif
