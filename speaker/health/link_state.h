/*
 * Publishes this node's links, and evaluates the links that any node has published. No I/O.
 */
#ifndef SPEAKER_HEALTH_LINK_STATE_H
#define SPEAKER_HEALTH_LINK_STATE_H

#include "speaker/health/health.h"
#include "speaker/net/links.h"

enum link_flag {
	LINK_UP = 1, /* administratively up, with carrier */
	LINK_GATEWAY_ALIVE = 2,
	LINK_GATEWAY_DEAD = 4,
	LINK_RECOVERING = 8, /* The link came back less than HOLD_DOWN ago. */
	LINK_GATEWAY_SUSPECT = 16,
};

/* The value of RECORD_LINK. */
struct link_state {
	struct mac mac;
	unsigned flags;
};

/*
 * Replaces this node's published links. If `settled` is set, LINK_RECOVERING is cleared. Returns
 * whether any link still has that flag.
 */
bool link_state_publish(struct health *h, const struct links *links, bool settled);
/* Iterates over a node's links. Returns the borrowed name, or NULL at the end. */
const char *link_state_next(const struct health_node *node, size_t *pos, struct link_state *out);
/*
 * Reads the published state of the node's interface `name`. Returns false if the node has not
 * published that interface.
 */
bool link_state_find(const struct health_node *node, const char *name, struct link_state *out);
/* Reports whether the node has published a subnet for its interface `name`. */
bool link_state_has_subnet(const struct health_node *node, const char *name);

/* Ordered from best to worst. */
enum vip_link {
	VIP_LINK_UP,
	VIP_LINK_UNCERTAIN,
	VIP_LINK_NO_GATEWAY,
	VIP_LINK_DOWN,
	VIP_LINK_MISSING
};

/*
 * Returns the state of the node's link to a VIP's network. `allowed` lists the interfaces on which
 * the node may announce the VIP, or is NULL for all. If the link is known, *name is set to it.
 */
enum vip_link link_state_for_vip(const struct health *h, const struct health_node *node,
				 const struct ip *vip, const struct strs *allowed,
				 const char **name);

/* Finds the peer's MAC address on the network of a local link, by subnet or else by name. */
bool link_state_peer_mac(const struct health *h, const struct health_node *peer,
			 const char *local_link, struct mac *out);
/* Returns the peer that published a MAC address, or NULL. */
const struct health_node *link_state_find_mac(const struct health *h, const struct mac *mac);

#endif
