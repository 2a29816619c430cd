/*
 * The uplink check. Polls each interface's default gateways with ARP requests or neighbor
 * solicitations, by unicast once the MAC address is known. No I/O.
 *
 * The check counts unanswered requests instead of elapsed time, so a stalled process does not
 * declare a gateway dead. A gateway that has never replied is ignored.
 */
#ifndef METALLB_LAYER2_UPLINK_H
#define METALLB_LAYER2_UPLINK_H

#include "speaker/layer2/responder.h"

#define UPLINK_FALL 4 /* consecutive missed replies until a gateway is dead */
#define UPLINK_RISE 3 /* consecutive replies from dead to suspect, and again to alive */

struct uplinks;

/* Creates the uplink check. `timeout` is the approximate time to detect a dead gateway. */
struct uplinks *uplinks_new(usec_t timeout, const struct random_source *random);
struct uplinks *uplinks_free(struct uplinks *u);

/* Replaces the gateways (copied). Gateways that are still listed keep their state. */
void uplinks_set(struct uplinks *u, const struct responder_gateway *gateways, size_t n, usec_t now);
/* Handles an IP-to-MAC binding seen in an ARP or NDP frame. */
void uplinks_observe(struct uplinks *u, const struct ip *ip, const struct mac *mac,
		     unsigned ifindex);

/* Builds the next request to send. Returns false if none is due. */
bool uplinks_output(struct uplinks *u, const struct responder_link *links, size_t n_links,
		    usec_t now, struct l2_frame *out);
/* Returns when the next request is due, 0 if a state change is pending, or USEC_NEVER. */
usec_t uplinks_deadline(const struct uplinks *u);

/* Returns the best state among the interface's gateways. */
enum responder_uplink uplinks_state(const struct uplinks *u, unsigned ifindex);
/* Reports whether any interface's state may have changed since the last call. */
bool uplinks_take_change(struct uplinks *u);

#endif
