/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Publishes the state of this node's links (network interfaces) to its peers, and evaluates the
 * links that any node has published. No I/O.
 */
#ifndef SPEAKER_HEALTH_LINK_STATE_H
#define SPEAKER_HEALTH_LINK_STATE_H

#include "speaker/health/health.h"
#include "speaker/layer2/responder.h"
#include "speaker/net/links.h"

/* The values are part of the wire format. */
enum link_flag {
	LINK_UP = 1,         /* administratively up, with carrier */
	LINK_RECOVERING = 2, /* The link came back less than LINK_SETTLE ago. */
	LINK_NO_NDP = 4,     /* Without a link-local address, the link is down for IPv6 VIPs. */
};

/* The state of one network interface, as published in a RECORD_LINK record. */
struct link_state {
	struct mac mac;
	unsigned flags;
};

/* Whether a link is up or an address exists, and when that last changed. */
struct link_condition {
	bool holds, seen;
	usec_t since;
};

/*
 * Publishes this node's links. The loss of a link is published only after SUSPECT_AFTER, so a
 * shorter interruption moves no VIP. Set `health` and `links` (both borrowed), zero the rest, and
 * release with link_monitor_fini().
 */
struct link_monitor {
	struct health *health;
	const struct links *links;
	usec_t due;              /* when to call link_monitor_publish() again, or USEC_NEVER */
	struct table conditions; /* key of a link or subnet record -> struct link_condition */
	struct link_condition node_ip;
};

/*
 * Publishes the link and subnet records. Call after the links have changed and at m->due, and then
 * call link_monitor_faults().
 */
void link_monitor_publish(struct link_monitor *m, usec_t now);
/* Returns this node's FAULTS_CLUSTER_NETWORK bits. May make m->due earlier. */
unsigned link_monitor_faults(struct link_monitor *m, usec_t now);
/*
 * Tells the health engine whether the link with the node IP is down or muted. Call after
 * link_state_update_responder().
 */
void link_monitor_check_reception(const struct link_monitor *m, const struct responder *r);
void link_monitor_fini(struct link_monitor *m);

/* Iterates over a node's links. Returns the borrowed name, or NULL at the end. */
const char *link_state_next(const struct health_node *node, size_t *pos, struct link_state *out);
/*
 * Reads the published state of the node's interface `name`. Returns false if the node has not
 * published that interface.
 */
bool link_state_find(const struct health_node *node, const char *name, struct link_state *out);
/* Reports whether the node's interface `name` is up, but cannot use NDP. */
bool link_state_lacks_ndp(const struct health_node *node, const char *name);
/* Appends why the node's interface `name` has the state VIP_LINK_DOWN. */
void link_state_explain(const struct health_node *node, const char *name, struct buf *out);
/* Reports whether the node has published a subnet for its interface `name`. */
bool link_state_has_subnet(const struct health_node *node, const char *name);
/* Splits the key of a RECORD_SUBNET into interface and prefix. Returns false if it is malformed. */
bool link_state_parse_subnet_key(const char *key, char name[LINK_NAME_MAX], struct prefix *subnet);
/* Reports whether the node has an interface besides `name` that is VIP_LINK_UP for the family. */
bool link_state_has_other_up(const struct health_node *node, const char *name,
			     enum ip_family family);
/* Reports whether the node has published a subnet that contains `vip`. */
bool link_state_in_subnet(const struct health_node *node, const struct ip *vip);
/* Does the same for the subnets of one interface. NULL stands for any interface. */
bool link_state_link_in_subnet(const struct health_node *node, const char *name,
			       const struct ip *ip);

/* The state of a node's link to a VIP's network, ordered from best to worst. */
enum vip_link { VIP_LINK_UP, VIP_LINK_UNCERTAIN, VIP_LINK_DOWN, VIP_LINK_MISSING };

/*
 * Returns the state of the node's link to a VIP's network. `allowed` lists the interfaces on which
 * the node may announce the VIP, or is NULL for all. If the link is known, *name is set to the
 * interface name.
 */
enum vip_link link_state_for_vip(const struct health *h, const struct health_node *node,
				 const struct ip *vip, const struct strs *allowed,
				 const char **name);

/*
 * Finds the MAC address of the peer's interface that shares a subnet with the local interface
 * `local_link`, or else has the same name. Returns false if no such interface is up.
 */
bool link_state_peer_mac(const struct health *h, const struct health_node *peer,
			 const char *local_link, struct mac *out);
/* Reports whether the node has published an interface with this MAC address. */
bool link_state_has_mac(const struct health_node *node, const struct mac *mac);
/* Returns the peer that published a MAC address, or NULL. */
const struct health_node *link_state_find_mac(const struct health *h, const struct mac *mac);

/*
 * Passes the state of the peers to the responder, which borrows `h` and `log`. Call before electing
 * owners.
 */
void link_state_update_responder(const struct health *h, struct responder *r, struct outbox *log,
				 usec_t now);

#endif
