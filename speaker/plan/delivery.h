/*
 * Evaluates whether a node can deliver a VIP's traffic, for layer 2 and BGP, and selects the paths
 * that this node probes to find that out. No I/O.
 */
#ifndef SPEAKER_PLAN_DELIVERY_H
#define SPEAKER_PLAN_DELIVERY_H

#include "speaker/owner/elect.h"
#include "speaker/plan/context.h"

/* One VIP of a Service while it is being planned. All pointers are borrowed. */
struct service_vip {
	const struct plan_context *p;
	const struct announce_service *in;
	const struct config_pool *pool;
	struct announce_l2_ip *l2;
	usec_t changed_at; /* when the Service or its endpoints last changed; 0 if unknown */
	struct arena *arena;
	uint16_t ports[PROBER_PORTS_MAX]; /* TCP ports to probe */
	size_t n_ports;
};

/* Returns the node's impairment, disregarding the link to the VIP's network. */
enum impairment delivery_impairment(const struct service_vip *v, const struct health_node *node);
/* Reports whether this node should withdraw the VIP's routes in favor of a healthier node. */
bool delivery_should_withdraw(const struct service_vip *v);

/*
 * Finds the node's MAC address on the local interface `link`. Returns false if it is unknown.
 * A speaker that stopped before this one started has published none; for such a node,
 * delivery_resolve_mac() sends an ARP request or neighbor solicitation and requeues the Service.
 */
bool delivery_node_mac(const struct plan_context *p, const struct health_node *node,
		       const char *link, struct mac *mac);
void delivery_resolve_mac(const struct service_vip *v, const struct health_node *node, usec_t now);

/* Selects the nodes to probe. Plan all Services afterwards. */
void delivery_select_targets(const struct plan_context *p);
/* Adds the ports of one of the VIP's Services, if probing them tests a particular node. */
void delivery_add_ports(struct service_vip *v, const struct announce_service *in);
/* Updates the probed paths of a VIP after its election, or removes them. */
void delivery_probe(const struct service_vip *v, usec_t now);
void delivery_stop_probing(const struct plan_context *p, const struct ip *vip);

#endif
