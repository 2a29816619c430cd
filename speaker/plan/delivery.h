/*
 * Evaluates whether a node can deliver a VIP's traffic, for layer 2 and BGP. No I/O.
 */
#ifndef SPEAKER_PLAN_DELIVERY_H
#define SPEAKER_PLAN_DELIVERY_H

#include "speaker/owner/elect.h"
#include "speaker/plan/context.h"

/* The inputs for deciding how to announce one VIP of a Service. All pointers are borrowed. */
struct service_vip {
	const struct plan_context *p;
	const struct announce_service *in;
	const struct config_pool *pool;
	struct announce_l2_ip *l2;
	struct arena *arena;
	const struct table *hops; /* see delivery_update_hops() */
};

/*
 * Returns how badly `node` would serve the VIP, disregarding the state of the node's link to the
 * VIP's network.
 */
enum impairment delivery_impairment(const struct service_vip *v, const struct health_node *node);
/* Reports whether this node should withdraw the VIP's routes in favor of a healthier node. */
bool delivery_should_withdraw(const struct service_vip *v);
/*
 * Updates `hops`, which tracks the handover of a Service's routes under externalTrafficPolicy
 * Local. The table starts empty; free it with table_fini(). `rules_at` is when the service proxies
 * will have applied the endpoints that are new in `in`. Returns when to call again, or USEC_NEVER.
 */
usec_t delivery_update_hops(struct table *hops, const struct announce_service *in, usec_t rules_at,
			    usec_t now);
/*
 * Reports whether this node should not start to advertise the VIP yet, because another node does
 * and this node's service proxy has had no time to apply its first endpoint. A SYN that arrives
 * during that update can be tracked without NAT, and its retransmissions are then lost too.
 */
bool delivery_is_early(const struct service_vip *v, usec_t now);
/*
 * Reports whether, under externalTrafficPolicy Local, this node has only terminating endpoints
 * while a healthy node advertises the VIP for a ready one.
 */
bool delivery_is_drained(const struct service_vip *v);

#endif
