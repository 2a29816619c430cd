/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Parses rtnetlink(7) messages about links, addresses and routes. No I/O.
 */
#ifndef METALLB_SPEAKER_NETLINK_PARSE_H
#define METALLB_SPEAKER_NETLINK_PARSE_H

#include <stddef.h>
#include <stdint.h>

#include "metallb/ip.h"

#define NL_NAME_MAX      16
#define NL_NEXT_HOPS_MAX 8 /* per multipath route; further next hops are ignored */

enum nl_type {
	NL_LINK_NEW, /* A link was added or changed. */
	NL_LINK_DEL,
	NL_ADDR_NEW,
	NL_ADDR_DEL,
	NL_ROUTE, /* A route was added, looked up or dumped. */
	NL_ROUTE_DEL,
	NL_DONE,  /* a dump is complete */
	NL_ERROR, /* `error` is -errno, or 0 for an acknowledgment. */
	NL_OTHER
};

struct nl_event {
	enum nl_type type;
	bool interrupted; /* NLM_F_DUMP_INTR: the dump is inconsistent */
	bool dumped;      /* part of a dump, as opposed to a notification */
	int error;
	unsigned ifindex;
	/* links */
	char name[NL_NAME_MAX];
	unsigned flags;     /* IFF_* */
	uint16_t link_type; /* ARPHRD_* */
	unsigned master;    /* ifindex, or 0 */
	bool has_mac;       /* the link has a 6-byte MAC address */
	uint8_t mac[6];
	unsigned parent;     /* ifindex of the underlying link; 0 if none or in another namespace */
	bool in_vrf;         /* the master is a VRF device */
	bool shares_segment; /* macvlan or ipvlan: in the same broadcast domain as the parent */
	bool failover;       /* the link moved to another switch port, as in a bond failover */
	/* addresses */
	struct ip ip;
	struct ip peer;      /* the other end of a point-to-point link, or else `ip` */
	unsigned prefix;     /* prefix length */
	unsigned addr_flags; /* IFA_F_* */
	/* routes: `ip` is the preferred source IP or IP_NONE; `prefix` is 0 for a default route */
	struct ip gateway; /* IP_NONE for a directly connected route */
	bool main_table;
	uint32_t metric;
	int preference; /* of an IPv6 router (RFC 4191): 1 is high, 0 medium and -1 low */
	struct nl_next_hop {
		struct ip gateway;
		unsigned ifindex;
	} next_hops[NL_NEXT_HOPS_MAX]; /* of a multipath route; the rest is zero */
};

/*
 * Parses the next message of a datagram and advances *data and *len. Sets *reason to a static error
 * message or NULL; a malformed message is returned as NL_OTHER. Returns false at the end of the
 * datagram or, with *reason set, if the rest cannot be parsed.
 */
bool netlink_parse(const uint8_t **data, size_t *len, struct nl_event *event, const char **reason);

#endif
