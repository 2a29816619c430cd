#include "speaker/dataplane/members.h"

#include "speaker/dataplane/view.h"
#include "speaker/health/link_state.h"
#include "speaker/plan/plan.h"

/*
 * How long a node still counts as forwarding flows after its speaker has stopped. The node's
 * nftables rules keep working until their lease expires, and this time plus the default restart
 * grace period fits within that lease.
 */
#define STOPPED_GRACE (80 * USEC_PER_SEC)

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

struct member_list member_list_read(const struct plan *plan, struct arena *a, usec_t now)
{
	const struct health *h = plan_health(plan);
	const struct health_node *peer;
	struct member_list list = {
		.items = arena_calloc(a, health_peer_count(h), sizeof(*list.items)),
		.isolated = health_is_isolated(h) || health_quorum(h) == QUORUM_MINORITY ||
			    health_self(h)->status.faults & FAULT_STALE_CACHE,
	};

	for (size_t pos = 0; (peer = health_next_peer(h, &pos));) {
		struct member_info m = {peer->name, peer->state == NODE_DOWN,
					forwards_flows(peer, now)};

		if (m.forwards_flows)
			add_macs(&m, peer, a);
		if (m.down || m.forwards_flows)
			list.items[list.n++] = m;
	}
	return list;
}

bool member_list_is_complete(struct plan *plan)
{
	return members_are_synced(plan_members(plan)) &&
	       health_state_count(plan_health(plan), NODE_UNKNOWN) == 0;
}

void member_publish_flows(struct plan *plan, bool installed)
{
	plan_set_flow_forwarding(plan, installed);
}
