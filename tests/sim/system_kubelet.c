/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Kubelets, and the controllers that react when a kubelet stops reporting.
 */
#include "metallb/xalloc.h"
#include "tests/sim/system.h"

#define RUN_MIN (50 * MS) /* between two short stalls, so that they do not add up to a long one */

void speaker_pod_put(struct sim *s, unsigned i)
{
	const struct host *n = &s->nodes[i];
	struct ip ip = node_ip(i);
	char text[IP_STR_MAX];

	api_putf(s, API_POD,
		 "{'metadata':{'namespace':'" NS "','name':'speaker-%u','uid':'pod%u',"
		 "'labels':{'app':'metallb'}%s},'spec':{"
		 "'terminationGracePeriodSeconds':30,"
		 "'nodeName':'%s','containers':[{'name':'speaker','ports':[{'name':'%s',"
		 "'containerPort':7947}]}]},'status':{'podIP':'%s','conditions':[{'type':'Ready',"
		 "'status':'%s'}]}}",
		 i, i, n->deleted ? ",'deletionTimestamp':'2026-01-01T00:00:00Z'" : "", n->name,
		 n->opt.heartbeat_port ? "heartbeat" : "monitoring", ip_format(&ip, text),
		 n->ready ? "True" : "False");
}

/*
 * Updates the readiness of the speaker's Pod. The Pod becomes ready at the first readiness probe
 * after the speaker is ready. The Pod becomes unready about 1 s after an exit, three probes after a
 * stall, and 50 s after a power loss.
 */
static void readiness_tick(struct sim *s, unsigned i)
{
	struct host *n = &s->nodes[i];
	bool stalled = n->speaker && n->stalled_until - s->now > S;
	bool ready = n->speaker && !stalled && !n->off && plan_is_ready(n->speaker->plan);

	if (ready == n->ready) {
		n->ready_at = 0;
		return;
	}
	if (n->ready_at == 0)
		n->ready_at = s->now + (ready        ? rand_between(s, 0, 2 * S)
					: n->off     ? NODE_GRACE_PERIOD
					: n->speaker ? 6 * S
						     : rand_between(s, 500 * MS, 1500 * MS));
	if (s->now < n->ready_at)
		return;
	n->ready = ready;
	n->ready_at = 0;
	speaker_pod_put(s, i);
}

static void secret_tick(struct sim *s, unsigned i)
{
	struct host *n = &s->nodes[i];

	if (n->off || n->kubelet_dead || n->mount_at > s->now)
		return;
	n->mount_at = USEC_NEVER;
	n->mounted = s->secret;
	sim_log(s, "node%u: the kubelet has mounted the gossip Secret", i);
}

void secret_change(struct sim *s, usec_t jitter)
{
	for (unsigned i = 0; i < s->n; i++)
		s->nodes[i].mount_at = s->now + rand_between(s, 0, jitter);
}

static bool kubelet_reports(const struct host *n)
{
	return !n->off && !n->api_unreachable && !n->kubelet_dead;
}

static void node_condition_put(struct sim *s, unsigned i)
{
	const struct host *n = &s->nodes[i];
	struct json_object *node = NULL, *conditions;

	sim_log(s, "node%u: the Node is %s", i, n->not_ready ? "NotReady" : "Ready");
	json_object_deep_copy(api_get(s, API_NODE, n->name), &node, NULL);
	conditions = kube_json_get(kube_json_get(node, "status"), "conditions");
	json_object_object_add(json_object_array_get_idx(conditions, 0), "status",
			       json_object_new_string(n->not_ready ? "Unknown" : "True"));
	api_put(s, API_NODE, node);
	canary_slice_put(s);
}

/*
 * Simulates the node lifecycle controller. The Node's grace period starts again after an API server
 * outage.
 */
static void lifecycle_tick(struct sim *s, unsigned i)
{
	struct host *n = &s->nodes[i];

	if (kubelet_reports(n) || (s->api_down && !n->not_ready))
		n->lease_renewed = s->now;
	if (n->not_ready == (s->now - n->lease_renewed >= NODE_GRACE_PERIOD))
		return;
	n->not_ready = !n->not_ready;
	node_condition_put(s, i);
	if (n->not_ready) {
		n->ready = false;
		speaker_pod_put(s, i);
	}
	s->on_node_readiness(s, i);
}

/* A new speaker needs a round trip with each peer, for which both must be running. */
static bool has_been_heard(const struct sim *s, const struct host *n)
{
	if (n->present_at > n->started)
		return true;
	for (unsigned i = 0; i < s->n; i++)
		if (s->nodes[i].speaker && !node_is_running(s, i))
			return false;
	return s->now - n->started >= n->opt.heartbeat_timeout;
}

/* A peer that saw a speaker crash keeps counting from that crash until it hears a successor. */
static bool restart_is_announced(const struct sim *s, const struct host *n)
{
	for (unsigned i = 0; i < s->n && n->present_at <= n->crashed_at; i++)
		if (s->nodes[i].speaker && s->nodes[i].started < n->crashed_at)
			return false;
	return n->terminating;
}

bool node_is_forgotten(const struct sim *s, unsigned i)
{
	bool waited = false;

	for (const struct host *peer = s->nodes; peer < s->nodes + s->n; peer++) {
		if (!peer->speaker || peer == &s->nodes[i])
			continue;
		if (peer->met >> i & 1)
			return false;
		waited |= s->now - peer->started > START_WAIT;
	}
	return waited && !restart_is_announced(s, &s->nodes[i]);
}

static void presence_tick(struct sim *s, unsigned i)
{
	struct host *n = &s->nodes[i];

	if (!node_is_running(s, i))
		n->lapsed |= !restart_is_announced(s, n) && s->now - n->present_at > START_WAIT;
	else if (has_been_heard(s, n))
		n->present_at = s->now;
	for (unsigned k = 0; k < s->n; k++)
		if (node_is_running(s, i) && node_is_running(s, k))
			n->met |= 1u << k;
	if (n->lapsed && node_has_planned(s, i))
		n->lapsed = false;
}

void nodes_tick(struct sim *s)
{
	for (unsigned i = 0; i < s->n; i++) {
		struct host *n = &s->nodes[i];

		if (!s->on_node_readiness || kubelet_reports(n))
			readiness_tick(s, i);
		if (s->on_node_readiness)
			lifecycle_tick(s, i);
		if (kubelet_reports(n))
			canary_tick(s, i);
		proxy_tick(s, i);
		secret_tick(s, i);
		presence_tick(s, i);
		if (!n->off && !n->kubelet_dead && n->start_at <= s->now &&
		    n->paused_until <= s->now)
			node_start(s, i);
		if (n->speaker && n->speaker->due <= s->now)
			node_wake(s, i);
		if (s->stalling >> i & 1 && s->now - n->stalled_until > RUN_MIN &&
		    rand_below(s, 4 * s->n) == 0)
			process_stall(s, i, SHORT_PAUSE);
	}
}

usec_t nodes_deadline(const struct sim *s)
{
	usec_t first = (s->now / (100 * MS) + 1) * 100 * MS; /* Kubelets run every 100 ms. */

	for (unsigned i = 0; i < s->n; i++) {
		const struct host *n = &s->nodes[i];
		usec_t due = !n->speaker || n->off ? USEC_NEVER : n->speaker->due;

		if (due < n->stalled_until && due != USEC_NEVER)
			due = n->stalled_until;
		if (due < first)
			first = due;
	}
	return first > s->now ? first : s->now;
}

/*
 * After power-on, the kubelet starts a few seconds after the kernel. Until then, the speaker's Pod
 * keeps its old status.
 */
void node_power(struct sim *s, unsigned i, bool on)
{
	struct host *n = &s->nodes[i];

	sim_log(s, "node%u: power %s", i, on ? "on" : "off");
	n->off = !on;
	if (on) {
		n->booted_at = s->now;
		n->ready_at = s->now + rand_between(s, S, 5 * S);
		n->start_at = n->ready_at + rand_between(s, 0, 5 * S);
		proxy_start(s, i, n->ready_at - s->now);
		canary_replace(s, i, n->ready_at - s->now + rand_between(s, 0, 5 * S));
	} else {
		n->off_since = s->now;
		proxy_flush(s, i);
		node_crash(s, i);
	}
}

void node_put(struct sim *s, unsigned i, const char *labels, bool has_network)
{
	struct ip ip = node_ip(i);
	char text[IP_STR_MAX];

	api_putf(
		s, API_NODE,
		"{'metadata':{'name':'node%u','uid':'node%u','labels':{'number':'%u'%s}},'status':{"
		"'addresses':[{'type':'InternalIP','address':'%s'}],'conditions':[{'type':'Ready',"
		"'status':'%s'},{'type':'NetworkUnavailable','status':'%s'}]}}",
		i, i, i, labels, ip_format(&ip, text), s->nodes[i].not_ready ? "Unknown" : "True",
		has_network ? "False" : "True");
}

void slice_put(struct sim *s, const char *ns, unsigned k, unsigned nodes, unsigned generation)
{
	_cleanup_(buf_fini) struct buf list = {0};

	for (unsigned i = 0; i < s->n; i++)
		if (nodes >> i & 1)
			buf_printf(&list,
				   "%s{'addresses':['10.8.%u.%u'],'nodeName':'node%u',"
				   "'conditions':{'ready':%s%s}}",
				   list.len ? "," : "", generation, i + 1, i,
				   s->nodes[i].not_ready || s->nodes[i].draining ? "false" : "true",
				   s->nodes[i].draining && !s->nodes[i].not_ready
					   ? ",'serving':true,'terminating':true"
					   : "");
	api_putf(s, API_ENDPOINTSLICE,
		 "{'metadata':{'namespace':'%s','name':'s%u-x','uid':'s%u-x','labels':{"
		 "'kubernetes.io/service-name':'s%u'}},'addressType':'IPv4','endpoints':[%s]}",
		 ns, k, k, k, buf_str(&list));
}

void kubelet_set_dead(struct sim *s, unsigned i, bool dead)
{
	if (s->nodes[i].kubelet_dead != dead)
		sim_log(s, "node%u: the kubelet %s", i, dead ? "stops" : "starts");
	s->nodes[i].kubelet_dead = dead;
}

void node_kill_containers(struct sim *s, unsigned i)
{
	kubelet_set_dead(s, i, true);
	node_crash(s, i);
	proxy_stop(s, i);
	proxy_flush(s, i);
	canary_replace(s, i, USEC_NEVER);
	s->nodes[i].pod_network = PODS_LOCAL_ONLY;
}

void cluster_restore(struct sim *s, struct backup *b)
{
	sim_log(s, "etcd is restored from a backup");
	api_restore(s, b, false);
	for (unsigned i = 0; i < s->n; i++) {
		node_condition_put(s, i);
		speaker_pod_put(s, i);
		s->on_node_readiness(s, i);
	}
}

void node_repair(struct sim *s, unsigned i)
{
	struct host *n = &s->nodes[i];

	if (n->off)
		node_power(s, i, true);
	else if (n->proxy.stopped || n->proxy.rules.n == 0)
		proxy_start(s, i, rand_between(s, 0, S));
	cluster_nic_set(s, i, NIC_UP);
	second_nic_set(s, i, NIC_UP);
	node_set_ip_lost(s, i, false);
	kubelet_set_dead(s, i, false);
	n->pod_network = PODS_REACHABLE;
	n->node_ports_filtered = n->egress_filtered = n->canary.blocked = false;
	n->canary.drops = 0;
	if (n->canary.starts_at == USEC_NEVER)
		n->canary.starts_at = s->now;
}
