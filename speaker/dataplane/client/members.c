/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/dataplane/client/members.h"

#include <stdlib.h>
#include <sys/param.h>

#include "speaker/dataplane/protocol/view.h"
#include "speaker/health/link_state.h"
#include "speaker/net/timers.h"
#include "speaker/plan/layer2/forwarding.h"

/*
 * How long a node still counts as forwarding flows after its speaker has stopped. The node's
 * nftables rules keep working until their lease expires, and this time plus the default restart
 * grace period fits within that lease.
 */
#define STOPPED_GRACE (80 * USEC_PER_SEC)

/*
 * How long the bypass outlasts a node that has left the cluster. Kubernetes deletes the pods of a
 * deleted Node one by one, and the speaker's may be the first.
 */
#define REMOVED_GRACE (10 * USEC_PER_SEC)

/* One uninterrupted period in which a node's pods may be unable to serve. */
struct absence {
	usec_t since, seen_at;
	enum bypass_cause cause; /* as of `seen_at` */
	bool rebooted;           /* likewise */
};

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

static enum bypass_cause cause_of(const struct health_node *peer)
{
	bool lacks_speaker = peer->state == NODE_RESTARTING || peer->state == NODE_STOPPED;

	/*
	 * After a quick reboot, the node's old endpoints are still ready although no pod runs yet.
	 */
	if (peer->returning &&
	    (peer->state == NODE_STARTING || peer->status.faults & FAULT_NOT_VERIFIED))
		return BYPASS_UNREACHABLE;
	if (node_announced_shutdown(peer) && peer->state != NODE_GOSSIP_ONLY)
		return BYPASS_SHUTDOWN;
	if (peer->state == NODE_DOWN ||
	    (node_is_active(peer->state) && peer->status.faults & FAULTS_POD_NETWORK))
		return BYPASS_UNREACHABLE;
	if (peer->status.flags & FLAG_NODE_STOPPING
		    ? lacks_speaker || node_is_active(peer->state)
		    : lacks_speaker && peer->status.phase == PHASE_READY)
		return BYPASS_NO_SPEAKER;
	return BYPASS_NONE;
}

/* Reports whether the only evidence against a peer is the loss of its speaker. */
static bool lost_only_speaker(const struct health_node *peer)
{
	return peer->state != NODE_DOWN && cause_of(peer) >= BYPASS_SHUTDOWN;
}

/*
 * Reports whether most nodes have lost only their speaker. The speakers are then the likelier
 * cause, and a bypass would send all traffic to a few pods.
 */
static bool most_lost_speakers(const struct health *h)
{
	const struct health_node *peer;
	size_t n = 0;

	for (size_t pos = 0; (peer = health_next_peer(h, &pos));)
		n += lost_only_speaker(peer);
	return 2 * n > health_peer_count(h) + 1;
}

/*
 * Returns why new connections avoid the endpoints on a peer, and updates its entry in `absences`.
 * After a reboot, the peer's pods get START_WAIT to follow its speaker.
 */
static enum bypass_cause absence_update(struct table *absences, const struct health_node *peer,
					bool distrusts_speakers, usec_t now)
{
	enum bypass_cause cause = cause_of(peer);

	if (!cause) {
		const struct absence *last = table_find(absences, peer->name);

		if (last && last->rebooted && now < last->seen_at + START_WAIT)
			return BYPASS_NO_SPEAKER;
		table_del(absences, peer->name);
		return BYPASS_NONE;
	}
	struct absence *a = table_ensure(absences, peer->name, sizeof(*a));
	usec_t since = a->since ?: now;

	if (lost_only_speaker(peer) && (distrusts_speakers || now >= since + SHUTDOWN_MAX))
		cause = BYPASS_NONE;
	*a = (struct absence){since, now, cause, peer->returning};
	return cause;
}

/* Lists the bypassed nodes that the health engine has just forgotten. */
static void add_removed(struct member_list *list, struct table *absences, const struct health *h,
			usec_t now)
{
	table_for_each (absences, e) {
		const struct absence *a = e->value;

		if (now >= a->seen_at + REMOVED_GRACE)
			table_del(absences, e->key);
		else if (a->cause && !list->isolated && !health_find(h, e->key))
			list->items[list->n++] = (struct member_info){e->key, a->cause};
	}
}

static int member_cmp(const void *a, const void *b)
{
	return strcmp(((const struct member_info *)a)->name, ((const struct member_info *)b)->name);
}

struct member_list member_list_read(const struct health *h, struct table *absences,
				    const struct forwarding *on_demand, struct arena *a, usec_t now)
{
	const struct health_node *peer;
	bool distrusts_speakers = most_lost_speakers(h);
	struct member_list list = {
		.items = arena_calloc(a, health_peer_count(h) + table_count(absences),
				      sizeof(*list.items)),
		.isolated = is_isolated(h),
		.complete = health_state_count(h, NODE_UNKNOWN) == 0,
	};

	for (size_t pos = 0; (peer = health_next_peer(h, &pos));) {
		enum bypass_cause cause = absence_update(absences, peer, distrusts_speakers, now);
		struct member_info m = {peer->name, list.isolated ? BYPASS_NONE : cause,
					on_demand
						? table_find(&on_demand->peers, peer->name) != NULL
						: forwards_flows(peer, now)};

		if (peer->status.flags & FLAG_FLOW_FORWARDING && now < node_paused_until(peer))
			list.paused_until = MAX(list.paused_until, node_paused_until(peer));
		m.running = lost_only_speaker(peer);
		m.strict_rp_filter = peer->status.flags & FLAG_STRICT_RP_FILTER;
		if (m.forwards_flows)
			add_macs(&m, peer, a);
		if (m.bypassed || m.forwards_flows)
			list.items[list.n++] = m;
	}
	add_removed(&list, absences, h, now);
	if (on_demand)
		list.paused_until = on_demand->hold_until;
	if (on_demand ? forwarding_needs_rules(on_demand)
		      : health_self(h)->status.flags & FLAG_FLOW_FORWARDING)
		add_own_faults(&list, h, a);
	if (list.n > 1)
		qsort(list.items, list.n, sizeof(*list.items), member_cmp);
	return list;
}
