/*
 * Applies the results of the gateway reachability check (layer2/uplink.h): logs state changes and
 * stores them in the link table, from which they are published to peers. If an interface's gateway
 * becomes unreachable, the speakers move that interface's VIPs to a healthy node, if one exists. No
 * I/O.
 */
#ifndef SPEAKER_PLAN_UPLINK_H
#define SPEAKER_PLAN_UPLINK_H

#include "speaker/plan/context.h"

#define UPLINK_GATEWAYS_MAX 64

struct uplink;

/* Creates the gateway tracking state, initially without gateways. Borrows `p`. */
struct uplink *uplink_new(const struct plan_context *p);
struct uplink *uplink_free(struct uplink *u); /* Accepts and returns NULL. */
/* Sets the default gateways to poll. Copies at most UPLINK_GATEWAYS_MAX. */
void uplink_set_gateways(struct uplink *u, const struct responder_gateway *gateways, size_t n,
			 usec_t now);
/* Copies the responder's gateway states to the link table. Returns whether any changed. */
bool uplink_update(struct uplink *u);
/*
 * Returns the message for UplinkDown Events (borrowed), or NULL if no interface has lost its
 * gateway.
 */
const char *uplink_down_message(const struct uplink *u);

#endif
