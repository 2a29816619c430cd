/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/dataplane/members.h"

#include <stdlib.h>
#include <sys/param.h>

#include "speaker/dataplane/specs.h"
#include "speaker/dataplane/view.h"
#include "speaker/health/link_state.h"

/*
 * How long a node still counts as forwarding flows after its speaker has stopped. The node's
 * nftables rules keep working until their lease expires, and this time plus the default restart
 * grace period fits within that lease.
 */
#define STOPPED_GRACE (80 * USEC_PER_SEC)

/* Returns the time until which a Down peer may return with its connections, or 0. */
static usec_t paused_until(const struct health_node *peer, usec_t now)
{
	bool down = peer->status.flags & FLAG_FLOW_FORWARDING && peer->state == NODE_DOWN;

	return down && now < peer->since + PAUSE_GRACE ? peer->since + PAUSE_GRACE : 0;
}

static bool forwards_flows(const struct health_node *peer, usec_t now)
{
	if (!(peer->status.flags & FLAG_FLOW_FORWARDING) || peer->state == NODE_DOWN)
		return false;
	return (peer->state != NODE_STOPPED && peer->state != NODE_GOSSIP_ONLY) ||
	       now - peer->since < STOPPED_GRACE;
}

enum link_rank { RANK_NODE_IP, RANK_HAS_SUBNET, RANK_OTHER, RANKS };

static enum link_rank rank_of(const struct health_node *peer, const char *name)
{
	if (link_state_link_in_subnet(peer, name, &peer->addr))
		return RANK_NODE_IP;
	return link_state_has_subnet(peer, name) ? RANK_HAS_SUBNET : RANK_OTHER;
}

/*
 * Lists the MAC addresses that most likely send the peer's copies. Links that are down count too,
 * so that a peer which has just regained its carrier is asked before its connections are given up.
 */
static void add_macs(struct member_info *m, const struct health_node *peer, struct arena *a)
{
	struct mac *macs = arena_calloc(a, FLOW_MACS_MAX, sizeof(*macs));
	struct link_state link;
	const char *name;

	for (enum link_rank rank = 0; rank < RANKS; rank++)
		for (size_t pos = 0;
		     m->n_macs < FLOW_MACS_MAX && (name = link_state_next(peer, &pos, &link));)
			if (!mac_eq(&link.mac, &(struct mac){0}) && rank_of(peer, name) == rank)
				macs[m->n_macs++] = link.mac;
	m->macs = macs;
}

static void add_own_faults(struct member_list *list, const struct health *h, struct arena *a)
{
	const struct health_node *self = health_self(h);
	struct link_state link;
	const char *name;
	size_t n = 0;

	for (size_t pos = 0; link_state_next(self, &pos, &link);)
		n++;
	const char **down = arena_calloc(a, n, sizeof(*down));

	for (size_t pos = 0; (name = link_state_next(self, &pos, &link));)
		if (!(link.flags & LINK_UP))
			down[list->down_links.n++] = name;
	list->down_links.items = down;
	list->faults = self->status.faults & (FAULT_LINK | FAULTS_POD_NETWORK | FAULTS_DATA_PATH);
	list->health = h;
}

bool member_list_lacks_path(const struct member_list *list, const struct ip *vip,
			    const struct strs *interfaces)
{
	unsigned failed_checks = vip->family == IP_V4 ? FAULT_POD_NETWORK_V4 | FAULT_DATA_PATH_V4
						      : FAULT_POD_NETWORK_V6 | FAULT_DATA_PATH_V6;
	const char *name;

	return list->faults & failed_checks ||
	       (list->faults & FAULT_LINK &&
		link_state_for_vip(list->health, health_self(list->health), vip,
				   interfaces->n ? interfaces : NULL, &name) == VIP_LINK_DOWN);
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
		usec_t until = paused_until(peer, now);

		list.paused_until = MAX(list.paused_until, until);
		if (m.forwards_flows)
			add_macs(&m, peer, a);
		if (m.bypassed || m.forwards_flows)
			list.items[list.n++] = m;
	}
	if (health_self(h)->status.flags & FLAG_FLOW_FORWARDING)
		add_own_faults(&list, h, a);
	if (list.n > 1)
		qsort(list.items, list.n, sizeof(*list.items), member_cmp);
	return list;
}
