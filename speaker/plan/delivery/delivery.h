/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Evaluates whether a node can deliver a VIP's traffic, for layer 2 and BGP. No I/O.
 */
#ifndef SPEAKER_PLAN_DELIVERY_DELIVERY_H
#define SPEAKER_PLAN_DELIVERY_DELIVERY_H

#include "speaker/owner/elect.h"
#include "speaker/plan/state/context.h"

/* The inputs for deciding how to announce one VIP of a Service. All pointers are borrowed. */
struct service_vip {
	const struct plan_context *ctx;
	const struct announce_service *in;
	const struct config_pool *pool;
	struct announce_l2_ip *l2;
	struct arena *arena;
	const struct announce_counts *counts; /* of the endpoints of `in` */
};

/*
 * Returns how badly `node` would serve the VIP, disregarding the state of the node's link to the
 * VIP's network.
 */
enum impairment delivery_impairment(const struct service_vip *v, const struct health_node *node);
/* Reports whether the VIP has return gateways, and `node` can use none of them. */
bool delivery_has_no_gateway(const struct service_vip *v, const struct health_node *node);
/* Reports whether this node should withdraw the VIP's routes in favor of a healthier node. */
bool delivery_should_withdraw(const struct service_vip *v);
/*
 * Reports whether the Service's policy is Local and `node` has not shown that it delivers to a
 * ready pod. Such a node keeps its traffic, but gets more only if there is no other node.
 */
bool delivery_is_unproven(const struct service_vip *v, const struct health_node *node);
/*
 * Reports whether this node should leave the VIP's route to its peers. Call only if
 * serving_update() has returned false. `advertised` says whether this node advertises the route.
 *
 * A new route waits while any peer serves the VIP: a SYN that arrives before the proxy's rules is
 * tracked without NAT, so its retransmissions are lost too. An advertised route is withdrawn only
 * if all local pods are terminating and a peer is ready.
 */
bool delivery_should_defer(const struct service_vip *v, bool advertised);

#endif
