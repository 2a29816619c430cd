/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/plan/membership/node_health.h"

#include <sys/param.h>

#include "metallb/xalloc.h"
#include "speaker/health/report.h"
#include "speaker/net/timers.h"
#include "speaker/plan/layer2/vips.h"
#include "speaker/plan/membership/link_filter.h"
#include "speaker/plan/membership/members.h"

/* ---- observing the health engine ---- */

static void on_transition(void *user, const struct health_node *node, enum node_state from,
			  usec_t now)
{
	struct node_health *n = user;
	_cleanup_(buf_fini) struct buf reason = {0};
	bool timeout =
		node->reason == NODE_EV_NODE_TIMEOUT || node->reason == NODE_EV_SPEAKER_TIMEOUT;

	health_explain(node, &reason);
	outbox_log(n->ctx->outbox, timeout || node->state == NODE_DEGRADED ? LOG_WARN : LOG_INFO,
		   "node state changed", "node", node->name, "from", node_state_name(from), "to",
		   node_state_name(node->state), "reason", buf_str(&reason), NULL);
	if (node->state == NODE_DOWN && node->last_reply) {
		outbox_metric(n->ctx->outbox, OUTBOX_PEERS_DOWN, "", 1);
		if (node->watched && node_is_active(from))
			outbox_metric(n->ctx->outbox, OUTBOX_FAILOVER, "detect",
				      (double)(now - node->last_reply) / 1e6);
	}
	if (node->state == NODE_DOWN || node->state == NODE_STOPPED)
		n->failed_at = now;
	return_paths_node_changed(&n->return_paths, node);
	members_node_changed(n->ctx->members, node, now);
	n->replan |= !node_is_active(from) || !node_is_active(node->state);
	n->status_dirty = true;
	n->ctx->changes |= PLAN_HEALTH;
}

static void on_record(void *user, const struct health_node *node, enum record_type type,
		      const char *key, struct rd value)
{
	struct node_health *n = user;
	bool own = node == health_self(n->ctx->health);
	struct ip ip;

	switch (type) {
	case RECORD_CLAIM:
		if (!own && ip_parse(key, &ip))
			vips_set_claim(n->ctx->vips, &ip, node->name, value);
		return;
	case RECORD_PROXY_BLOCKED:
	case RECORD_NO_GATEWAY:
		n->replan = true;
		return;
	case RECORD_SERVING:
		kube_queue_add(n->ctx->services, key);
		return;
	case RECORD_LINK:
		n->replan |= link_filter_link_matters(n->ctx, node, key);
		return;
	case RECORD_SUBNET:
		n->replan |= link_filter_subnet_matters(n->ctx, node, key);
		n->ctx->changes |= PLAN_HEALTH;
		return;
	case RECORD_CANARY: /* See checks_explain(). */
		if (own || node->status.faults & FAULTS_CHECKS)
			n->ctx->changes |= PLAN_HEALTH;
		return;
	case RECORD_FORWARDING:
		if (strcmp(key, n->ctx->opt->node_name) == 0)
			n->ctx->changes |= PLAN_HEALTH;
		return;
	case RECORD_ADDRESS:
		n->replan = true;
		n->ctx->changes |= PLAN_FAULTS;
		return;
	case RECORD_STATUS:
	case RECORD_BGP:
		n->replan = n->status_dirty = true;
		n->ctx->changes |= PLAN_HEALTH;
		return;
	case RECORD_CHECK:
	case RECORD_VOTE:
	case RECORD_MEMBER:
	case RECORD_CANDIDATE:
	case RECORD_CONNECTION:
	case RECORD_NEIGHBOR:
	case RECORD_TYPE_END:
		return;
	}
}

static void on_connectivity(void *user)
{
	struct node_health *n = user;

	n->status_dirty = true;
	n->ctx->changes |= PLAN_HEALTH;
}

/* ---- this node's status ---- */

static void blocked_ports_log(struct node_health *n)
{
	const struct health_node *peer;
	struct buf list = {0};

	for (size_t pos = 0; (peer = health_next_peer(n->ctx->health, &pos));) {
		if (peer->udp_blocked)
			buf_printf(&list, " %s:%d", peer->name, n->ctx->opt->heartbeat_port);
		if (peer->gossip_blocked)
			buf_printf(&list, " %s:%u", peer->name, members_port(n->ctx->members));
	}
	char *text = buf_steal(&list);

	if (strcmp(text, n->blocked_ports) != 0) {
		if (*text)
			outbox_log(n->ctx->outbox, LOG_WARN, "heartbeats or gossip fail", "peers",
				   text + 1, NULL);
		else
			outbox_log(n->ctx->outbox, LOG_INFO, "heartbeats and gossip work again",
				   NULL);
	}
	free(n->blocked_ports);
	n->blocked_ports = text;
}

/*
 * Logs changes to this node's faults. A node that is already Degraded makes no transition when its
 * faults change.
 */
static void faults_log(struct node_health *n, const struct health_node *self)
{
	unsigned faults = self->status.faults;
	_cleanup_(buf_fini) struct buf reason = {0};

	if (faults && n->faults && faults != n->faults && self->state == NODE_DEGRADED) {
		health_explain(self, &reason);
		outbox_log(n->ctx->outbox, LOG_WARN, "node faults changed", "node", self->name,
			   "reason", buf_str(&reason), NULL);
	}
	n->faults = faults;
}

/* Reports whether a live peer runs MetalLB's speaker, or ours with heartbeats turned off. */
static bool has_hash_peer(const struct plan_context *ctx)
{
	const struct health_node *peer;

	if (health_state_count(ctx->health, NODE_GOSSIP_ONLY) == 0)
		return false;
	for (size_t pos = 0; (peer = health_next_peer(ctx->health, &pos));)
		if (peer->state == NODE_GOSSIP_ONLY &&
		    !members_has_heartbeats(ctx->members, peer->name))
			return true;
	return false;
}

void node_health_set_flag(struct node_health *n, enum node_flag flag, bool set)
{
	unsigned flags = set ? n->flags | flag : n->flags & ~(unsigned)flag;

	n->status_dirty |= flags != n->flags;
	n->flags = flags;
}

void node_health_publish(struct node_health *n, usec_t now)
{
	const struct plan_context *ctx = n->ctx;
	const struct health_node *self = health_self(ctx->health);
	const struct node *object = cache_find(ctx->cache, API_NODE, NULL, self->name);
	const char *link = vips_down_link(ctx->vips);
	struct node_status status = {lifecycle_phase(&ctx->lifecycle),
				     link_monitor_faults(&n->links, now), n->flags};

	status.faults |= checks_faults(ctx->checks);
	if (n->failed_link_tests >= LINK_TESTS)
		status.faults |= FAULT_ISOLATED;
	if (*link)
		status.faults |= FAULT_LINK;
	if (!n->watches_fail || !n->watches_fail(n->user))
		n->watches_worked_at = now;
	if (now - n->watches_worked_at >= FAULT_DELAY)
		status.faults |= FAULT_API;
	if (has_hash_peer(ctx))
		status.flags |= FLAG_HASH_ELECTION;
	if (object && object->network_unavailable)
		status.flags |= FLAG_NO_NETWORK;
	health_publish(ctx->health, RECORD_STATUS, STATUS_KEY_LINK, link, strlen(link));
	health_set_status(ctx->health, status, now);
	faults_log(n, self);
	if (n->status_dirty)
		blocked_ports_log(n);
	n->status_dirty = false;
}

bool node_health_awaits_check(struct node_health *n, usec_t now)
{
	if (!n->peers_known) {
		n->peers_known = true;
		n->first_rounds_left = FIRST_CHECK_ROUNDS;
		n->round_at = now + CHECK_ROUND;
		checks_round(n->ctx->checks);
	}
	node_health_publish(n, now);
	return checks_faults(n->ctx->checks) && n->first_rounds_left > 0;
}

void node_health_links_changed(struct node_health *n, usec_t now)
{
	link_monitor_publish(&n->links, now);
	return_paths_publish(&n->return_paths, n->ctx, now);
	n->status_dirty = true;
}

/* Names the restarting owners that have waited for START_WAIT and for which proxy ARP fails. */
static void blocked_proxies_publish(struct node_health *n, usec_t now)
{
	const struct plan_context *ctx = n->ctx;
	const struct link_peer *owner;
	size_t pos = 0;

	if (!n->proxy_blocked && health_state_count(ctx->health, NODE_RESTARTING) == 0)
		return;
	n->proxy_blocked = false;
	health_replace_begin(ctx->health, RECORD_PROXY_BLOCKED);
	while ((owner = responder_blocked_next(ctx->responder, &pos, now))) {
		const struct health_node *node = link_state_find_mac(ctx->health, &owner->mac);

		if (!node || node->state != NODE_RESTARTING || now - node->since < START_WAIT)
			continue;
		if (health_count(ctx->health, RECORD_PROXY_BLOCKED, node->name) == 0)
			outbox_log(
				ctx->outbox, LOG_WARN,
				"layer2: the network drops proxy ARP replies, moving the VIPs of "
				"a restarting speaker",
				"node", node->name, "interface",
				links_name(ctx->links, owner->ifindex), NULL);
		health_publish_key(ctx->health, RECORD_PROXY_BLOCKED, node->name, true);
		n->proxy_blocked = true;
	}
	health_replace_end(ctx->health, RECORD_PROXY_BLOCKED);
}

/*
 * If the cluster network fails between the only two live nodes, no third node can tell which of
 * them is isolated. Each of them then probes the other hosts on its own link.
 */
static void cluster_link_test(struct node_health *n)
{
	const struct plan_context *ctx = n->ctx;
	unsigned link = links_find_by_address(ctx->links, &health_self(ctx->health)->addr);
	bool failed =
		health_is_split_pair(ctx->health) && !responder_test_link(ctx->responder, link);

	n->failed_link_tests = failed ? n->failed_link_tests + 1 : 0;
}

void node_health_tick(struct node_health *n, usec_t now)
{
	bool round = n->round_at <= now;

	link_state_update_responder(n->ctx->health, n->ctx->responder, n->ctx->outbox, now);
	link_monitor_check_reception(&n->links, n->ctx->responder);
	bool alone = responder_receives_alone(n->ctx->responder);

	/* The epochs depend on the test of the links, which can end after the peers' timeout. */
	n->replan |=
		alone && !n->receives_alone && health_state_count(n->ctx->health, NODE_DOWN) > 0;
	n->receives_alone = alone;
	/* The quorum also changes without a transition, when a peer misses some polls. */
	if (n->partitioned != node_health_may_be_partitioned(n->ctx->health)) {
		n->partitioned = !n->partitioned;
		n->replan = true;
	}
	if (round) {
		n->round_at = now + CHECK_ROUND;
		if (n->first_rounds_left > 0)
			n->first_rounds_left--;
		checks_round(n->ctx->checks);
		cluster_link_test(n);
		blocked_proxies_publish(n, now);
	}
	if (n->links.due <= now)
		node_health_links_changed(n, now);
	if (n->return_paths.due <= now)
		return_paths_publish(&n->return_paths, n->ctx, now);
	if (round || n->status_dirty)
		node_health_publish(n, now);
}

usec_t node_health_deadline(const struct node_health *n)
{
	if (n->status_dirty || n->replan ||
	    n->partitioned != node_health_may_be_partitioned(n->ctx->health))
		return 0;
	usec_t due = MIN(n->links.due, n->return_paths.due);

	return MIN(due, n->round_at);
}

/* ---- queries ---- */

bool node_health_may_be_partitioned(const struct health *h)
{
	return health_state_count(h, NODE_DOWN) > 0 && health_quorum(h) != QUORUM_MAJORITY;
}

bool node_health_use_hash_election(const struct plan_context *ctx)
{
	const struct health *h = ctx->health;
	const struct health_node *peer;

	for (size_t pos = 0; (peer = health_next_peer(h, &pos));)
		if (node_is_active(peer->state) && peer->status.flags & FLAG_HASH_ELECTION)
			return true;
	return !health_sends_heartbeats(h) || has_hash_peer(ctx);
}

const char *node_health_without_status(const struct health *h)
{
	const struct health_node *peer;

	for (size_t pos = 0; (peer = health_next_peer(h, &pos));)
		if (peer->state == NODE_GOSSIP_ONLY)
			return peer->name;
	return health_sends_heartbeats(h) ? NULL : health_self(h)->name;
}

static bool is_eligible(const struct plan_context *ctx, const struct health_node *peer)
{
	if (peer->state == NODE_GOSSIP_ONLY)
		return true;
	if (peer->status.flags & FLAG_NO_NETWORK)
		return false;
	if (peer->state != NODE_RESTARTING)
		return node_is_active(peer->state);
	const struct node *object = cache_find(ctx->cache, API_NODE, NULL, peer->name);

	return !ctx->hash_election && object && object->ready;
}

struct strs node_health_eligible(const struct node_health *n, struct arena *a)
{
	const char **names = arena_calloc(a, health_peer_count(n->ctx->health) + 1, sizeof(*names));
	const struct health_node *peer;
	size_t count = 0;

	if (lifecycle_phase(&n->ctx->lifecycle) != PHASE_SHUTDOWN)
		names[count++] = n->ctx->opt->node_name;
	for (size_t pos = 0; (peer = health_next_peer(n->ctx->health, &pos));)
		if (is_eligible(n->ctx, peer))
			names[count++] = peer->name;
	return (struct strs){names, count};
}

void node_health_init(struct node_health *n, struct plan_context *ctx,
		      const struct random_source *random)
{
	struct health_config cfg = {
		.name = ctx->opt->node_name,
		.timeout = ctx->opt->heartbeat_timeout,
		.restart_grace = ctx->opt->graceful_restart_time,
		.random = random,
		.observer = {on_transition, on_record, on_connectivity, n},
		.crash_grace = START_WAIT,
	};

	ctx->health = health_new(&cfg);
	*n = (struct node_health){.ctx = ctx,
				  .links = {ctx->health, ctx->links},
				  .return_paths = {.due = USEC_NEVER},
				  .blocked_ports = xstrdup("")};
	ctx->return_paths = &n->return_paths;
	ctx->checks = checks_new(ctx->health, ctx->opt->node_check_timeout);
}

void node_health_fini(struct node_health *n)
{
	checks_free(n->ctx->checks);
	link_monitor_fini(&n->links);
	return_paths_fini(&n->return_paths);
	health_free(n->ctx->health);
	free(n->blocked_ports);
}
