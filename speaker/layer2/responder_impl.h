/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The responder's private state, shared by responder.c (VIPs and links), reply.c (replies),
 * burst.c (unsolicited announcements) and groups.c (multicast groups).
 */
#ifndef METALLB_LAYER2_RESPONDER_IMPL_H
#define METALLB_LAYER2_RESPONDER_IMPL_H

#include "metallb/deadlines.h"
#include "metallb/table.h"
#include "speaker/layer2/inspection.h"
#include "speaker/layer2/probe.h"
#include "speaker/layer2/reception.h"
#include "speaker/layer2/responder.h"

struct responder_vip {
	struct deadline deadline; /* the next announcement; must be the first member */
	struct ip ip;
	struct arena *arena; /* backs `entry` */
	struct responder_entry entry;
	bool announcing;
	unsigned rounds_left; /* in the current burst */
	usec_t defend_from;   /* the earliest time of the next defense */
	bool is_contested;    /* The burst is a defense against `contender`, and has not begun. */
	struct mac contender;
	struct responder_counts counts;
};

struct group_member {
	unsigned ifindex;
	struct ip group;
	bool desired;
};

struct responder {
	struct responder_options opt;
	struct usable_link *links;
	size_t n_links, cap_links;
	struct table addresses; /* struct ip -> struct responder_vip */
	struct deadlines deadlines;
	uint64_t results[RESPONDER_RESULT_COUNT];

	/* The VIP being announced, and the position in its round. */
	struct responder_vip *sending;
	size_t sending_link;
	unsigned sending_step;

	struct table groups; /* joined groups: ifindex and group -> struct group_member */
	bool groups_dirty;
	struct responder_group *group_ops;
	size_t n_group_ops, cap_group_ops, next_group_op;

	struct probes *probes;
	struct responder_peers peers;
	bool held; /* peers.is_resyncing(), as of the last responder_output() */
	struct reception reception;
	struct inspection_test tests[INSPECTION_TESTS_MAX];

	struct responder_request requests[RESPONDER_REQUESTS_MAX];
	size_t n_requests;

	struct address_claim claims[RESPONDER_CLAIMS_MAX];
	size_t n_claims;
};

struct responder_vip *responder_find_address(const struct responder *r, const struct ip *ip);
const struct usable_link *responder_find_link(const struct responder *r, unsigned ifindex);
/* Reports whether announcements must wait for the peers' claims; see struct responder_peers. */
bool responder_is_held(const struct responder *r, usec_t now);
/* Reports whether the VIP may be announced on the link. */
bool address_allows(const struct responder_vip *addr, const struct usable_link *link);
/* Reports whether the link supports ARP (for IPv4) or NDP (for IPv6). */
bool link_has_family(const struct usable_link *link, enum ip_family family);
/* Schedules a burst of announcements that starts no later than `at`. */
void burst_start(struct responder *r, struct responder_vip *addr, usec_t at);
/* Schedules a burst for every VIP that is announced on the link. */
void burst_link(struct responder *r, const struct usable_link *link, usec_t now);
/* Cancels all scheduled announcements of the VIP. */
void burst_cancel(struct responder *r, struct responder_vip *addr);
void groups_fini(struct responder *r);

#endif
