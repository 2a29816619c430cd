/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The IPs of the pools that other programs keep on the nodes, such as the API servers' VIP of
 * keepalived. Each speaker publishes those of its node, because a probe cannot find them on the
 * probing node, or tell them from the replies of IPVS or of a switch's cache. No I/O.
 */
#ifndef SPEAKER_PLAN_LAYER2_NODE_ADDRESSES_H
#define SPEAKER_PLAN_LAYER2_NODE_ADDRESSES_H

#include "speaker/plan/state/context.h"

/* Publishes this node's RECORD_ADDRESS. Call after the links, the pools or the Node changed. */
void node_addresses_publish(const struct plan_context *ctx);
/*
 * Returns the name (borrowed) of a node that has the IP, or NULL. Also returns NULL for a floating
 * IP, which is on all nodes so that it can be a VIP.
 */
const char *node_addresses_find_holder(const struct plan_context *ctx, const struct ip *ip);

#endif
