/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/plan/node_health.h"

#include "metallb/xalloc.h"
#include "speaker/health/report.h"
#include "speaker/net/timers.h"
#include "speaker/plan/link_filter.h"
#include "speaker/plan/vips.h"

/* ---- observing the health engine ---- */

static void on_transition(void *user, const struct health_node *node, enum node_state from,
			  usec_t now)
{
	struct node_health *n = user;
	_cleanup_(buf_fini) struct buf reason = {0};
	bool timeout =
		node->reason == NODE_EV_NODE_TIMEOUT || node->reason == NODE_EV_SPEAKER_TIMEOUT;

	health_explain(node, &reason);
	outbox_log(n->p->outbox, timeout || node->state == NODE_DEGRADED ? LOG_WARN : LOG_INFO,
		   "node state changed", "node", node->name, "from", node_state_name(from), "to",
		   node_state_name(node->state), "reason", buf_str(&reason), NULL);
	if (node->state == NODE_DOWN && node->last_reply) {
		outbox_metric(n->p->outbox, OUTBOX_PEERS_DOWN, "", 1);
		if (node->watched && node_is_active(from))
			outbox_metric(n->p->outbox, OUTBOX_FAILOVER, "detect",
				      (double)(now - node->last_reply) / 1e6);
	}
	if (node->state == NODE_DOWN || node->state == NODE_STOPPED)
		n->failed_at = now;
	return_paths_node_changed(&n->return_paths, node);
	members_node_changed(n->p->members, node, now);
	n->replan |= !node_is_active(from) || !node_is_active(node->state);
	n->status_dirty = true;
	n->p->changes |= PLAN_HEALTH;
}

static void on_record(void *user, const struct health_node *node, enum record_type type,
		      const char *key, struct rd value)
{
	struct node_health *n = user;
	bool own = node == health_self(n->p->health);
	struct ip ip;

	switch (type) {
	case RECORD_CLAIM:
		if (!own && ip_parse(key, &ip))
			vips_set_claim(n->p->vips, &ip, node->name, value);
		return;
	case RECORD_PROXY_BLOCKED:
	case RECORD_NO_GATEWAY:
		n->replan = true;
		return;
	case RECORD_SERVING:
		kube_queue_add(n->p->services, key);
		return;
	case RECORD_LINK:
		n->replan |= link_filter_link_matters(n->p, node, key);
		return;
	case RECORD_SUBNET:
		n->replan |= link_filter_subnet_matters(n->p, node, key);
		n->p->changes |= PLAN_HEALTH;
		return;
	case RECORD_CANARY: /* See checks_explain(). */
		if (own || node->status.faults & FAULTS_CHECKS)
			n->p->changes |= PLAN_HEALTH;
		return;
	case RECORD_STATUS:
	case RECORD_BGP:
		n->replan = n->status_dirty = true;
		n->p->changes |= PLAN_HEALTH;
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
	n->p->changes |= PLAN_HEALTH;
}

/* ---- this node's status ---- */

static void blocked_ports_log(struct node_health *n)
{
	const struct health_node *peer;
	struct buf list = {0};

	for (size_t pos = 0; (peer = health_next_peer(n->p->health, &pos));) {
		if (peer->udp_blocked)
			buf_printf(&list, " %s:%d", peer->name, n->p->opt->heartbeat_port);
		if (peer->gossip_blocked)
			buf_printf(&list, " %s:%u", peer->name, members_port(n->p->members));
	}
	char *text = buf_steal(&list);

	if (strcmp(text, n->blocked_ports) != 0) {
		if (*text)
			outbox_log(n->p->outbox, LOG_WARN, "heartbeats or gossip fail", "peers",
				   text + 1, NULL);
		else
			outbox_log(n->p->outbox, LOG_INFO, "heartbeats and gossip work again",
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
		outbox_log(n->p->outbox, LOG_WARN, "node faults changed", "node", self->name,
			   "reason", buf_str(&reason), NULL);
	}
	n->faults = faults;
}

/* Reports whether a live peer runs MetalLB's speaker, or ours with heartbeats turned off. */
static bool has_hash_peer(const struct plan_context *p)
{
	const struct health_node *peer;

	if (health_state_count(p->health, NODE_GOSSIP_ONLY) == 0)
		return false;
	for (size_t pos = 0; (peer = health_next_peer(p->health, &pos));)
		if (peer->state == NODE_GOSSIP_ONLY &&
		    !members_has_heartbeats(p->members, peer->name))
			return true;
	return false;
}

void node_health_publish(struct node_health *n, usec_t now)
{
	const struct plan_context *p = n->p;
	const struct health_node *self = health_self(p->health);
	const struct node *object = cache_find(p->cache, API_NODE, NULL, self->name);
	const char *link = vips_down_link(p->vips);
	struct node_status status = {n->phase, link_monitor_faults(&n->links, now)};

	status.faults |= checks_faults(p->checks);
	if (n->failed_link_tests >= LINK_TESTS)
		status.faults |= FAULT_ISOLATED;
	if (*link)
		status.faults |= FAULT_LINK;
	if (!n->watches_fail || !n->watches_fail(n->user))
		n->watches_worked_at = now;
	if (now - n->watches_worked_at >= FAULT_DELAY)
		status.faults |= FAULT_API;
	if (has_hash_peer(p))
		status.flags |= FLAG_HASH_ELECTION;
	if (object && object->network_unavailable)
		status.flags |= FLAG_NO_NETWORK;
	if (n->flow_forwarding)
		status.flags |= FLAG_FLOW_FORWARDING;
	health_publish(p->health, RECORD_STATUS, STATUS_KEY_LINK, link, strlen(link));
	health_set_status(p->health, status, now);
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
		checks_round(n->p->checks);
	}
	node_health_publish(n, now);
	return checks_faults(n->p->checks) && n->first_rounds_left > 0;
}

void node_health_links_changed(struct node_health *n, usec_t now)
{
	link_monitor_publish(&n->links, now);
	return_paths_publish(&n->return_paths, n->p, now);
	n->status_dirty = true;
}

/* Names the restarting owners that have waited for START_WAIT and for which proxy ARP fails. */
static void blocked_proxies_publish(struct node_health *n, usec_t now)
{
	const struct plan_context *p = n->p;
	const struct link_peer *owner;
	size_t pos = 0;

	if (!n->proxy_blocked && health_state_count(p->health, NODE_RESTARTING) == 0)
		return;
	n->proxy_blocked = false;
	health_replace_begin(p->health, RECORD_PROXY_BLOCKED);
	while ((owner = responder_blocked_next(p->responder, &pos, now))) {
		const struct health_node *node = link_state_find_mac(p->health, &owner->mac);

		if (!node || node->state != NODE_RESTARTING || now - node->since < START_WAIT)
			continue;
		if (health_count(p->health, RECORD_PROXY_BLOCKED, node->name) == 0)
			outbox_log(
				p->outbox, LOG_WARN,
				"layer2: the network drops proxy ARP replies, moving the VIPs of "
				"a restarting speaker",
				"node", node->name, "interface",
				links_name(p->links, owner->ifindex), NULL);
		health_publish_key(p->health, RECORD_PROXY_BLOCKED, node->name, true);
		n->proxy_blocked = true;
	}
	health_replace_end(p->health, RECORD_PROXY_BLOCKED);
}

/*
 * If the cluster network fails between the only two live nodes, no third node can tell which of
 * them is isolated. Each of them then probes the other hosts on its own link.
 */
static void cluster_link_test(struct node_health *n)
{
	const struct plan_context *p = n->p;
	unsigned link = links_find_by_address(p->links, &health_self(p->health)->addr);
	bool failed = health_is_split_pair(p->health) && !responder_test_link(p->responder, link);

	n->failed_link_tests = failed ? n->failed_link_tests + 1 : 0;
}

void node_health_tick(struct node_health *n, usec_t now)
{
	bool round = n->round_at <= now;

	link_state_update_responder(n->p->health, n->p->responder, n->p->outbox, now);
	link_monitor_check_reception(&n->links, n->p->responder);
	bool alone = responder_receives_alone(n->p->responder);

	/* The epochs depend on the test of the links, which can end after the peers' timeout. */
	n->replan |= alone && !n->receives_alone && health_state_count(n->p->health, NODE_DOWN) > 0;
	n->receives_alone = alone;
	if (round) {
		n->round_at = now + CHECK_ROUND;
		if (n->first_rounds_left > 0)
			n->first_rounds_left--;
		checks_round(n->p->checks);
		cluster_link_test(n);
		blocked_proxies_publish(n, now);
	}
	if (n->links.due <= now)
		node_health_links_changed(n, now);
	if (n->return_paths.due <= now)
		return_paths_publish(&n->return_paths, n->p, now);
	if (round || n->status_dirty)
		node_health_publish(n, now);
}

usec_t node_health_deadline(const struct node_health *n)
{
	if (n->status_dirty || n->replan)
		return 0;
	usec_t due = n->links.due < n->return_paths.due ? n->links.due : n->return_paths.due;

	return due < n->round_at ? due : n->round_at;
}

/* ---- queries ---- */

bool node_health_use_hash_election(const struct plan_context *p)
{
	const struct health *h = p->health;
	const struct health_node *peer;

	for (size_t pos = 0; (peer = health_next_peer(h, &pos));)
		if (node_is_active(peer->state) && peer->status.flags & FLAG_HASH_ELECTION)
			return true;
	return !health_sends_heartbeats(h) || has_hash_peer(p);
}

const char *node_health_without_status(const struct health *h)
{
	const struct health_node *peer;

	for (size_t pos = 0; (peer = health_next_peer(h, &pos));)
		if (peer->state == NODE_GOSSIP_ONLY)
			return peer->name;
	return health_sends_heartbeats(h) ? NULL : health_self(h)->name;
}

static bool is_eligible(const struct plan_context *p, const struct health_node *peer)
{
	if (peer->state == NODE_GOSSIP_ONLY)
		return true;
	if (peer->status.flags & FLAG_NO_NETWORK)
		return false;
	if (peer->state != NODE_RESTARTING)
		return node_is_active(peer->state);
	const struct node *object = cache_find(p->cache, API_NODE, NULL, peer->name);

	return !p->hash_election && object && object->ready;
}

struct strs node_health_eligible(const struct node_health *n, struct arena *a)
{
	const char **names = arena_calloc(a, health_peer_count(n->p->health) + 1, sizeof(*names));
	const struct health_node *peer;
	size_t count = 0;

	if (n->phase != PHASE_SHUTDOWN)
		names[count++] = n->p->opt->node_name;
	for (size_t pos = 0; (peer = health_next_peer(n->p->health, &pos));)
		if (is_eligible(n->p, peer))
			names[count++] = peer->name;
	return (struct strs){names, count};
}

void node_health_init(struct node_health *n, struct plan_context *p,
		      const struct random_source *random)
{
	struct health_config cfg = {
		.name = p->opt->node_name,
		.timeout = p->opt->heartbeat_timeout,
		.restart_grace = p->opt->graceful_restart_time,
		.random = random,
		.observer = {on_transition, on_record, on_connectivity, n},
		.crash_grace = START_WAIT,
	};

	p->health = health_new(&cfg);
	*n = (struct node_health){.p = p,
				  .links = {p->health, p->links},
				  .return_paths = {.due = USEC_NEVER},
				  .blocked_ports = xstrdup("")};
	p->return_paths = &n->return_paths;
	p->checks = checks_new(p->health, p->opt->node_check_timeout);
}

void node_health_fini(struct node_health *n)
{
	checks_free(n->p->checks);
	link_monitor_fini(&n->links);
	return_paths_fini(&n->return_paths);
	health_free(n->p->health);
	free(n->blocked_ports);
}
