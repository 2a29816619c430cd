/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The routing rules and routes of the return gateways (docs/design/dataplane.md), and their
 * rtnetlink(7) messages. No I/O.
 *
 * Each gateway has a slot within its IP family. Slot N stands for the routing table
 * RETURN_TABLE + N and the packet mark RETURN_MARK + N.
 */
#ifndef SPEAKER_DATAPLANE_RULES_ROUTES_H
#define SPEAKER_DATAPLANE_RULES_ROUTES_H

#include "metallb/buf.h"
#include "speaker/dataplane/protocol/view.h"

#define RETURN_SLOTS    31
#define RETURN_PROTOCOL 177 /* the `proto` that identifies our rules and routes */
#define RETURN_TABLE    7900
#define RETURN_PRIORITY 900 /* the first of two rule priorities */

/*
 * A rule that matched another program's packet mark would divert that program's traffic. The marks
 * therefore have a signature in bits 8 to 13 that no known program uses, and the slot in bits 0 to
 * 4. tests/unit/speaker/dataplane/dataplane_return_test.c lists the other programs' marks.
 */
#define RETURN_MARK           0x1700u
#define RETURN_SIGNATURE_MASK 0x3f00u
#define RETURN_MARK_MASK      0x3f1fu
/* Marks the connections and the tickle ACKs that use a gateway. No slot has this value. */
#define RETURN_TRACKED (RETURN_MARK + RETURN_SLOTS)

struct nlmsghdr;

/* A routing rule or a route. Unused members are zero. */
struct route_entry {
	uint32_t table;
	uint32_t priority, mark, mask; /* of a rule */
	uint32_t ifindex;              /* of a route */
	bool is_rule;
	struct prefix to; /* For a rule, only the family is set. */
	struct ip via;
	char iif[NL_NAME_MAX];
};

/* Zero-initialize. */
struct routes {
	struct route_entry *entries;
	size_t n, cap;
	/* In a dump: */
	uint32_t foreign_slots; /* bit N: another program uses table RETURN_TABLE + N */
	/* In a plan: */
	struct ip slots[2][RETURN_SLOTS]; /* the IPv4 and IPv6 gateways; IP_NONE: free */
	struct ip unassigned;             /* a gateway that got no slot, or IP_NONE */
};
void routes_fini(struct routes *r);

/* A netlink_message_fn that records a dumped rule or route in `dump`, a struct routes. */
int routes_add_dumped(const struct nlmsghdr *head, void *dump);
/*
 * Returns the entries for the view's gateways, in the order in which to add them. A gateway keeps
 * the slot that it has in `dump`, so that its replies never take another gateway's table.
 */
struct routes routes_plan(const struct dataplane_view *v, const struct routes *dump);
bool routes_contain(const struct routes *r, const struct route_entry *e);
/* Appends the request that adds the entry unless it exists, or deletes it. */
void routes_encode(const struct route_entry *e, bool add, struct buf *out);

#endif
