/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The table of VIPs. Maps Services to VIP state machines, and applies each state to the ARP and NDP
 * responder and to the ownership claims that this node publishes to its peers. Of the Services that
 * share a VIP, the first to get it (the primary) drives the state machine. No I/O.
 */
#ifndef SPEAKER_PLAN_LAYER2_VIPS_H
#define SPEAKER_PLAN_LAYER2_VIPS_H

#include "speaker/health/link_state.h"
#include "speaker/owner/owner.h"
#include "speaker/plan/delivery/delivery.h"

/* Creates an empty table of VIPs. Borrows `ctx`. */
struct vips *vips_new(struct plan_context *ctx);
struct vips *vips_free(struct vips *vips); /* Accepts and returns NULL. */

/* Records that the Service `key` ("namespace/name") was assigned the VIP at time `assigned`. */
void vips_add_service(struct vips *vips, const struct ip *ip, const char *key, usec_t assigned);
/*
 * Records that the Service `key` no longer uses the VIP. Stops announcing the VIP if no Service
 * remains.
 */
void vips_remove_service(struct vips *vips, const struct ip *ip, const char *key);
/* Returns the keys of the VIP's Services, primary first, borrowed until the next change. */
struct strs vips_services(const struct vips *vips, const struct ip *ip);

/* Election inputs from the VIP's Services, in addition to struct service_vip. */
struct vip_request {
	const char *follow;        /* the owner of the Service's first VIP, or NULL */
	struct strs reported;      /* the nodes that have a ServiceL2Status for the Service */
	usec_t first_announcement; /* See struct vip_input. */
	bool is_provisional;       /* for every Service */
};

/*
 * Elects the VIP's owner among the candidate nodes in `v`, then updates the ARP and NDP responder
 * and this node's published claim.
 */
void vips_elect(struct vips *vips, const struct service_vip *v, const struct vip_request *request,
		usec_t now);
/*
 * Overwrites the winner and reason in `l2`, which come from MetalLB's hash election, with the
 * result of the VIP's state machine.
 */
void vips_describe(const struct vips *vips, struct announce_l2_ip *l2);
/*
 * For spreadConnections, removes from v->l2->shares the nodes that still wait for their proxy's
 * rules and, unless none would remain, the nodes that cannot deliver traffic.
 */
void vips_filter_shares(const struct vips *vips, const struct service_vip *v, usec_t now);
/* Returns the VIP's previous owner and sets *cause to why the VIP moved. Both are "" if unknown. */
const char *vips_last_move(const struct vips *vips, const struct ip *ip, const char **cause);

/* Enqueues the VIP's primary Service, if there is one. */
void vips_enqueue(struct vips *vips, const struct ip *ip);
/* Makes the next election disregard the current owner. */
void vips_reelect(struct vips *vips, const struct ip *ip);
/*
 * Stores a peer's claim to the VIP, or removes the claim if `value` is empty, and schedules an
 * election.
 */
void vips_set_claim(struct vips *vips, const struct ip *ip, const char *node, struct rd value);
/* Handles another host's ARP or NDP announcement of a VIP. */
void vips_handle_address_claim(struct vips *vips, const struct address_claim *claim, usec_t now);
/* Handles the result of a probe that checked whether another host uses a VIP. */
void vips_probed(struct vips *vips, const struct responder_probe *result, usec_t now);
/*
 * Returns whether a host uses an IP for which no node is elected; never USAGE_AMBIGUOUS. With an
 * L2Advertisement, probes the IP until it is free. Enqueues the Service `key` to call again.
 */
enum vip_usage vips_check(struct vips *vips, const char *key, const struct service_vip *v,
			  usec_t now);
/* Forgets the result of vips_check(), and the fault that it may have reported. */
void vips_end_check(struct vips *vips, const struct ip *ip);

/* Like link_state_for_vip(), for the interfaces that the VIP's advertisements allow the node. */
enum vip_link vips_link_of(const struct service_vip *v, const struct health_node *node,
			   const char **name);
/* Reports whether the VIP yields to a host while it is provisional: conflictPolicy is not Warn. */
bool vips_yield_while_new(const struct service_vip *v);
/* Returns the VIP's state machine (borrowed), or NULL if the VIP is unknown. */
const struct vip *vips_find(const struct vips *vips, const struct ip *ip);
/* Reports whether a known VIP has conflictPolicy: Yield. */
bool vips_always_yields(const struct vips *vips, const struct ip *ip);
/* Returns how many address conflicts this node has found for a known VIP. */
unsigned vips_conflict_count(const struct vips *vips, const struct ip *ip);
/* Iterates over the state machines of all VIPs. Returns NULL at the end. Set *pos to 0 first. */
const struct vip *vips_next(const struct vips *vips, size_t *pos);
/* Returns the name of a local link that is down and carries VIPs, or "". */
const char *vips_down_link(const struct vips *vips);

#endif
