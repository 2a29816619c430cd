/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/dataplane/members.h"

#include <stdlib.h>

#include "speaker/dataplane/specs.h"
#include "speaker/dataplane/view.h"
#include "speaker/health/link_state.h"

/*
 * How long a node still counts as forwarding flows after its speaker has stopped. The node's
 * nftables rules keep working until their lease expires, and this time plus the default restart
 * grace period fits within that lease.
 */
#define STOPPED_GRACE (80 * USEC_PER_SEC)

static bool may_be_paused(const struct health_node *peer, usec_t now)
{
	return peer->status.flags & FLAG_FLOW_FORWARDING && peer->state == NODE_DOWN &&
	       now - peer->since < PAUSE_GRACE;
}

static bool forwards_flows(const struct health_node *peer, usec_t now)
{
	if (!(peer->status.flags & FLAG_FLOW_FORWARDING) || peer->state == NODE_DOWN)
		return false;
	return (peer->state != NODE_STOPPED && peer->state != NODE_GOSSIP_ONLY) ||
	       now - peer->since < STOPPED_GRACE;
}

static void add_macs(struct member_info *m, const struct health_node *peer, struct arena *a)
{
	struct mac *macs = arena_calloc(a, FLOW_MACS_MAX, sizeof(*macs));
	struct link_state link;

	for (size_t pos = 0; m->n_macs < FLOW_MACS_MAX && link_state_next(peer, &pos, &link);)
		if (link.flags & LINK_UP)
			macs[m->n_macs++] = link.mac;
	m->macs = macs;
}

/* Reports whether this node's own failure may be the reason why other nodes appear to be down. */
static bool is_isolated(const struct health *h)
{
	return health_is_isolated(h) || health_quorum(h) == QUORUM_MINORITY ||
	       health_is_outdated(h);
}

/* Decides whether new connections avoid the endpoints on a peer. */
static bool is_bypassed(const struct health_node *peer)
{
	/*
	 * After a quick reboot, the node's old endpoints are still ready although no pod runs yet.
	 */
	if (peer->returning &&
	    (peer->state == NODE_STARTING || peer->status.faults & FAULT_NOT_VERIFIED))
		return true;
	return peer->state == NODE_DOWN ||
	       (node_is_active(peer->state) && peer->status.faults & FAULTS_POD_NETWORK);
}

static int member_cmp(const void *a, const void *b)
{
	return strcmp(((const struct member_info *)a)->name, ((const struct member_info *)b)->name);
}

struct member_list member_list_read(const struct health *h, struct arena *a, usec_t now)
{
	const struct health_node *peer;
	struct member_list list = {
		.items = arena_calloc(a, health_peer_count(h), sizeof(*list.items)),
		.isolated = is_isolated(h),
		.complete = health_state_count(h, NODE_UNKNOWN) == 0,
	};

	for (size_t pos = 0; (peer = health_next_peer(h, &pos));) {
		struct member_info m = {peer->name, !list.isolated && is_bypassed(peer),
					forwards_flows(peer, now)};

		list.paused |= may_be_paused(peer, now);
		if (m.forwards_flows)
			add_macs(&m, peer, a);
		if (m.bypassed || m.forwards_flows)
			list.items[list.n++] = m;
	}
	if (list.n > 1)
		qsort(list.items, list.n, sizeof(*list.items), member_cmp);
	return list;
}
