/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tracks this node's interfaces, addresses and default gateways from netlink events, and selects
 * the interfaces that layer 2 can use. No I/O.
 */
#ifndef METALLB_SPEAKER_LINKS_H
#define METALLB_SPEAKER_LINKS_H

#include <stddef.h>

#include "metallb/api.h"
#include "metallb/arena.h"
#include "speaker/net/frame.h"
#include "speaker/net/netlink_parse.h"

#define LINK_NAME_MAX 16

struct links;

/* A usable interface, as returned by links_usable_next(). */
struct usable_link {
	unsigned ifindex;
	char name[LINK_NAME_MAX];
	struct mac mac;
	bool arp, ndp;
	struct ip link_local; /* source IP for NDP; set if `ndp` is true */
	bool named_only;      /* used only by advertisements that name this interface */
	unsigned failover;    /* changes whenever the link moves to another switch port */
	struct ip ipv4;       /* the oldest IPv4 address with a subnet, or IP_NONE */
	struct prefix subnet; /* of `ipv4` */
};

/* Reports whether an interface is excluded by name. See exclude.h. */
typedef bool (*links_excluded_fn)(void *user, const char *name);

/* Creates an empty link table. `user` is passed to `excluded`. */
struct links *links_new(links_excluded_fn excluded, void *user);
struct links *links_free(struct links *l);

/*
 * Applies a netlink event. Returns whether a relevant interface changed. An excluded interface is
 * relevant only if it has an IP other than a link-local one or a default route, or was passed to
 * links_follow(). So pod interfaces are stored, but cause no work.
 */
bool links_apply(struct links *l, const struct nl_event *event);
/* Makes the interface with this name relevant even if it is excluded. Ignores "". */
void links_follow(struct links *l, const char *name);
/* Marks all links and addresses as unseen. Call before a full netlink dump. */
void links_dump_begin(struct links *l);
/*
 * Removes the links and addresses missing from the netlink dump. Returns true if any were removed.
 */
bool links_dump_end(struct links *l);
/*
 * Replaces the default gateways with those of the dumped routes that links_apply() has received
 * since links_routes_begin(). Returns whether the gateways changed.
 */
bool links_routes_end(struct links *l);
/* Discards the routes of an incomplete dump. Call before a netlink dump of the routes. */
void links_routes_begin(struct links *l);

#define LINKS_GATEWAYS_MAX 64
/*
 * Returns the *n gateways of the default routes in all routing tables, except link-local ones.
 * Borrowed until the next change.
 */
const struct ip *links_gateways(const struct links *l, size_t *n);
/* Reports whether the gateway of a default route is on the interface. */
bool links_has_default_route(const struct links *l, unsigned ifindex);

struct links_gateway {
	struct ip ip;
	char interface[NL_NAME_MAX];
};

/*
 * Replaces *gateway with the best default gateway in `vrf`, or in the main table for "". Considers
 * the links that have carrier, and only `interface` unless it is "". The lowest metric wins, then
 * the highest IPv6 router preference, then *gateway itself, then the lowest IP. Returns whether
 * *gateway changed, which it does not if there is no default gateway.
 */
bool links_choose_gateway(const struct links *l, enum ip_family family, const char *interface,
			  const char *vrf, struct links_gateway *gateway);

/* Returns the names of all interfaces that are not excluded, up or down, allocated in `a`. */
struct strs links_names(const struct links *l, struct arena *a);
/* Iterates over the interfaces that can currently use ARP or NDP. Set *pos to 0 first. */
bool links_usable_next(const struct links *l, size_t *pos, struct usable_link *out);
/*
 * Iterates over the usable interfaces that have `vip` in a subnet and are not `named_only`. Returns
 * a name, borrowed until the next change, or NULL at the end. Set *pos to 0 first.
 */
const char *links_subnet_next(const struct links *l, const struct ip *vip, size_t *pos);

/* A link that layer 2 uses while it is up. */
struct link_info {
	unsigned ifindex;
	const char *name; /* borrowed until the next change */
	struct mac mac;
	bool up;  /* administratively up, with carrier */
	bool ndp; /* has a usable link-local address, which NDP requires */
};

/* Iterates over the links, up or down, that are eligible for layer 2. Set *pos to 0 first. */
bool links_info_next(const struct links *l, size_t *pos, struct link_info *out);
/*
 * Iterates over all interfaces, even excluded ones. Returns an ifindex, or 0. Set *pos to 0 first.
 */
unsigned links_next(const struct links *l, size_t *pos);
/* Iterates over a link's addresses, except link-local ones, oldest first. Set *pos to 0 first. */
bool links_address_next(const struct links *l, unsigned ifindex, size_t *pos, struct ip *ip,
			struct prefix *subnet);
/*
 * Returns the address that represents the link to its neighbors, or IP_NONE. Never returns a
 * tentative, duplicate, link-local or loopback address. Avoids, in this order, deprecated
 * addresses, temporary or secondary ones, and those without a subnet. The oldest wins a tie.
 */
struct ip links_best_address(const struct links *l, unsigned ifindex, enum ip_family family);
/* Reports whether `ip` is directly connected, also by a link-local or point-to-point address. */
bool links_is_on_link(const struct links *l, unsigned ifindex, const struct ip *ip);
/* Returns the other host of the link's first /30 or /31 IPv4 subnet, or IP_NONE. */
struct ip links_other_end(const struct links *l, unsigned ifindex);
/* Returns the link's usable IPv6 link-local address, or IP_NONE. */
struct ip links_link_local(const struct links *l, unsigned ifindex);
/* Reports whether the address is configured on any link that has carrier. */
bool links_address_is_up(const struct links *l, const struct ip *ip);
bool links_has_address(const struct links *l, unsigned ifindex, const struct ip *ip);
/* Returns the ifindex of a non-excluded interface with `ip` in one of its subnets, or 0. */
unsigned links_find_by_subnet(const struct links *l, const struct ip *ip);
/*
 * Stores the longest subnet with `ip` of any interface, and returns its ifindex, or 0. An interface
 * with carrier wins a tie.
 */
unsigned links_find_subnet(const struct links *l, const struct ip *ip, struct prefix *subnet);
const char *links_name(const struct links *l, unsigned ifindex);      /* "" when unknown */
unsigned links_find_by_name(const struct links *l, const char *name); /* 0 when unknown */
/* Returns the ifindex of an interface, excluded or not, that has the address, or 0. */
unsigned links_find_by_address(const struct links *l, const struct ip *ip);
bool links_has_carrier(const struct links *l, unsigned ifindex);
bool links_has_ipv4(const struct links *l, unsigned ifindex);
/* Reports whether any interface, including loopback, has an IPv6 address: IPv6 is enabled. */
bool links_have_ipv6(const struct links *l);
/* Returns the ifindex of the VRF that the interface belongs to, or 0. */
unsigned links_vrf(const struct links *l, unsigned ifindex);
/* Reports whether the interface is a VRF that has a member. */
bool links_is_vrf(const struct links *l, unsigned ifindex);

#endif
