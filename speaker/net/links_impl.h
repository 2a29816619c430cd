/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The link table, shared by links.c and links_routes.c.
 */
#ifndef SPEAKER_NET_LINKS_IMPL_H
#define SPEAKER_NET_LINKS_IMPL_H

#include "metallb/table.h"
#include "speaker/net/links.h"

struct link_address {
	struct ip ip;
	struct ip peer; /* as in struct nl_event */
	unsigned prefix;
	bool usable;    /* not tentative, not a duplicate */
	unsigned flags; /* IFA_F_* */
	bool seen;
};

struct link_ {
	struct nl_event info;
	bool known; /* A link message was received, not only address messages. */
	bool excluded, seen;
	unsigned failover; /* see struct usable_link */
	struct link_address *addrs;
	size_t n_addrs, cap_addrs;
};

/* One next hop of a default route. */
struct default_route {
	struct nl_next_hop hop;
	int64_t rank; /* the lowest is preferred */
	bool main_table;
};

struct gateways {
	struct ip items[LINKS_GATEWAYS_MAX]; /* see links_gateways() */
	size_t n;
	struct default_route routes[LINKS_GATEWAYS_MAX];
	size_t n_routes;
};

struct links {
	links_excluded_fn excluded;
	void *user;
	struct link_ *items;
	size_t n, cap;
	unsigned failovers;
	struct table followed; /* set of names; see links_follow() */
	struct gateways gateways, dumped_gateways;
};

static inline struct link_ *link_find(const struct links *l, unsigned ifindex)
{
	for (size_t i = 0; i < l->n; i++)
		if (l->items[i].info.ifindex == ifindex)
			return &l->items[i];
	return NULL;
}

/* Adds a dumped default route to `dumped_gateways`. Ignores other routes. */
void links_route_apply(struct links *l, const struct nl_event *e);

#endif
