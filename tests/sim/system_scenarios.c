/*
 * The failover scenarios and their target failover times. After each scenario the cluster must
 * become idle, both with the fault and after its repair.
 */
#include "metallb/xalloc.h"
#include "speaker/dataplane/members.h"
#include "tests/sim/system_failover.h"

#define POWER_GOAL     (650 * MS)
#define LINK_GOAL      S
#define DEAF_GOAL      S
#define PARTIAL_GOAL   (10 * S)
#define DATA_PATH_GOAL (10 * S)

#define BRIEFLY       (15 * S)
#define PAST_NOTREADY (NODE_GRACE_PERIOD + 10 * S)
#define PAST_RESTART  (130 * S) /* Proxy ARP for a restarting speaker ends after 120 s. */

static unsigned all_but_victim(const struct trial *t)
{
	return ((1u << t->s.n) - 1) & ~(1u << t->victim);
}

static void api_server_stop(struct trial *t)
{
	t->s.api_down = true;
	for (unsigned i = 0; i < t->s.n; i++)
		api_set_unreachable(&t->s, i, true);
}

static void advertisement_set(struct trial *t, const char *spec)
{
	sim_log(&t->s, "L2Advertisement: %s", spec);
	api_mergef(&t->s, API_L2ADVERTISEMENT, NS "/all", "{'spec':{%s}}", spec);
}

/* Gives every Service a pod on every node, so that each node can deliver on its own. */
static void pods_spread(struct trial *t)
{
	for (unsigned k = 0; k < SVC_COUNT; k++) {
		t->services[k].pods = (1u << t->s.n) - 1;
		trial_put_endpoints(t, k);
	}
	trial_observe(t, 5 * S);
}

/* ---- failures of the VIP's owner ---- */

static void power_loss(struct trial *t)
{
	node_power(&t->s, t->victim, false);
	expect_recovery(t, POWER_GOAL, PAST_NOTREADY);
	trial_pin(t);
}

static void runtime_stop(struct trial *t)
{
	kubelet_set_dead(&t->s, t->victim, true);
	node_crash(&t->s, t->victim);
}

static void runtime_dead(struct trial *t)
{
	runtime_stop(t);
	expect_recovery(t, LINK_GOAL, PAST_RESTART);
}

static void runtime_dead_no_api(struct trial *t)
{
	api_server_stop(t);
	runtime_dead(t);
}

static void runtime_dead_no_rules(struct trial *t)
{
	runtime_stop(t);
	proxy_stop(&t->s, t->victim);
	proxy_flush(&t->s, t->victim);
	expect_recovery(t, DATA_PATH_GOAL, PAST_NOTREADY);
}

static void runtime_dead_no_rules_no_api(struct trial *t)
{
	api_server_stop(t);
	runtime_dead_no_rules(t);
}

static void pod_network(struct trial *t)
{
	t->s.nodes[t->victim].pod_network = PODS_UNREACHABLE;
	expect_recovery(t, DATA_PATH_GOAL, PAST_NOTREADY);
}

static void pod_network_remote(struct trial *t)
{
	for (unsigned k = 0; k < SVC_COUNT; k++) {
		if (k != SVC_LOCAL)
			t->services[k].pods &= all_but_victim(t);
		trial_put_endpoints(t, k);
	}
	trial_observe(t, 5 * S);
	sim_log(&t->s, "node%u: remote pods are unreachable", t->victim);
	t->s.nodes[t->victim].pod_network = PODS_LOCAL_ONLY;
	expect_recovery(t, DATA_PATH_GOAL, BRIEFLY);
}

/* The owner still reaches its local pod, so only its probe success rate reveals the fault. */
static void pod_network_partial(struct trial *t)
{
	pods_spread(t);
	t->s.nodes[t->victim].pod_network = PODS_LOCAL_ONLY;
	expect_recovery(t, PARTIAL_GOAL, 0);
	if (trial_owner(t, SVC_MAIN) == t->victim)
		fail(&t->s, "node%u reaches one pod of %u and keeps the VIP", t->victim, t->s.n);
	expect_served(t, BRIEFLY);
}

static void rules_flushed(struct trial *t)
{
	proxy_flush(&t->s, t->victim);
	expect_recovery(t, DATA_PATH_GOAL, 30 * S);
}

/* A node that may be outdated keeps its traffic, because that is no evidence of a fault. */
static void other_pods_replace(struct trial *t)
{
	struct trial_service *svc = &t->services[SVC_TENANT];

	expect_served(t, rand_between(&t->s, 0, BRIEFLY));
	sim_log(&t->s, "the pods of s%u are replaced", SVC_TENANT);
	svc->unservable = true;
	svc->generation++;
	trial_put_endpoints(t, SVC_TENANT);
	expect_served(t, BRIEFLY);
}

static void proxy_dead(struct trial *t)
{
	proxy_stop(&t->s, t->victim);
	other_pods_replace(t);
}

static void api_cut(struct trial *t)
{
	api_set_unreachable(&t->s, t->victim, true);
	other_pods_replace(t);
	/* Kubernetes marks the node and its pods as not ready. */
	trial_unpin(t);
	t->may_withdraw = 1u << t->victim;
	expect_served(t, 40 * S);

	_cleanup_(arena_freep) struct arena *a = arena_new();

	for (unsigned i = 0; i < t->s.n; i++)
		if (member_list_read(plan_health(t->s.nodes[i].speaker->plan), a, t->s.now)
			    .isolated != (i == t->victim))
			fail(&t->s, "node%u: only a stale cache must disable the bypass", i);
}

static void reboot(struct trial *t)
{
	node_power(&t->s, t->victim, false);
	expect_recovery(t, POWER_GOAL, rand_between(&t->s, 5 * S, BRIEFLY));
	trial_pin(t);
	node_power(&t->s, t->victim, true);
	t->forbidden = 1u << t->victim;
}

static void boot_before_proxy(struct trial *t)
{
	reboot(t);
	proxy_stop(&t->s, t->victim);
	expect_served(t, 30 * S);
}

static void boot_proxy_not_ready(struct trial *t)
{
	reboot(t);
	proxy_start(&t->s, t->victim, 3600 * S);
	expect_served(t, 30 * S);
}

/* ---- link failures ---- */

static void carrier_loss(struct trial *t)
{
	second_nic_set(&t->s, t->victim, NIC_NO_CARRIER);
	expect_recovery(t, LINK_GOAL, BRIEFLY);
	trial_pin(t);
}

/* The advertisement names only the last interface, so the VIPs on network 0 are not announced. */
static void carrier_loss_named(struct trial *t)
{
	for (unsigned k = 0; k < SVC_COUNT; k++) {
		if (network_of(&t->s, &t->services[k].vip) != 0)
			continue;
		t->services[k].unservable = true;
		t->services[k].pinned = 0;
	}
	advertisement_set(t, t->s.n_networks == 2 ? "'interfaces':['eth1']"
						  : "'interfaces':['eth1.101']");
	expect_served(t, 2 * S);
	second_nic_set(&t->s, t->victim, NIC_NO_CARRIER);
	expect_recovery(t, LINK_GOAL, BRIEFLY);
}

static void peer_link_fails(struct trial *t, enum nic_state state)
{
	t->victim = rand_member(&t->s, all_but_victim(t));
	cluster_nic_set(&t->s, t->victim, state);
	expect_recovery(t, DATA_PATH_GOAL, PAST_NOTREADY);
}

static void peer_link_loss(struct trial *t)
{
	peer_link_fails(t, NIC_NO_CARRIER);
}

static void peer_black_hole(struct trial *t)
{
	peer_link_fails(t, NIC_BLACK_HOLE);
}

static void peer_ip_change(struct trial *t)
{
	t->victim = rand_member(&t->s, all_but_victim(t));
	node_set_ip_lost(&t->s, t->victim, true);
	expect_recovery(t, DATA_PATH_GOAL, BRIEFLY);
}

/*
 * An isolated node is reconnected. No carrier change signals the reconnection, so the node is
 * allowed 4 s to release its VIPs.
 */
static void isolation_heals(struct trial *t)
{
	struct sim *s = &t->s;

	cluster_nic_set(s, t->victim, NIC_BLACK_HOLE);
	expect_recovery(t, LINK_GOAL, rand_between(s, 2 * S, PAST_NOTREADY));
	trial_pin(t);
	cluster_nic_set(s, t->victim, NIC_UP);
	sim_run(s, 4 * S);
	for (size_t k = 0; k < s->n_client; k++)
		s->client[k].history = 0;
	expect_served(t, BRIEFLY);
}

static void deaf_owner(struct trial *t)
{
	pods_spread(t);
	cluster_nic_set(&t->s, t->victim, NIC_DEAF);
	expect_recovery(t, DEAF_GOAL, BRIEFLY);
	trial_unpin(t);
}

/*
 * A node loses its peers in various ways and for various times. It takes over all VIPs, but the
 * client's ARP cache must never point to it for a VIP that another node owns.
 */
static void flapping_bystander(struct trial *t)
{
	static const enum nic_state states[] = {NIC_DEAF, NIC_MUTE, NIC_BLACK_HOLE, NIC_NO_CARRIER};
	struct sim *s = &t->s;
	unsigned owner = t->victim;
	const struct ip *vip = &t->services[SVC_MAIN].vip;

	t->victim = rand_member(s, all_but_victim(t));
	trial_unpin(t);
	for (unsigned round = 0; round < 2 * ARRAY_SIZE(states); round++) {
		cluster_nic_set(s, t->victim, states[round / 2]);
		sim_run(s, rand_between(s, 300 * MS, round % 2 ? 2 * S : 8 * S));
		node_repair(s, t->victim);
		if (vip_resolve(s, 0, vip) & ~(1u << owner))
			fail(s, "node%u replied to ARP after its repair", t->victim);
		sim_run(s, 6 * S);
		if (client_entry(s, vip)->history & ~(1u << owner) ||
		    trial_owner(t, SVC_MAIN) != owner)
			fail(s, "node%u drew the client away from node%u", t->victim, owner);
	}
	t->may_withdraw = ~0u;
}

/* Without any heartbeats, gossip and the hash election keep one owner per VIP. */
static void heartbeats_blocked(struct trial *t)
{
	struct sim *s = &t->s;

	trial_unpin(t);
	s->drops_heartbeat_frames = true;
	for (unsigned i = 0; i < s->n; i++)
		s->closed[HEARTBEAT_UDP][i][t->victim] = true;
	trial_observe(t, 4 * S);
	expect_served(t, BRIEFLY);
}

/* ---- faults that must not move a VIP ---- */

static void ports_closed(struct trial *t)
{
	memset(t->s.closed, true, sizeof(t->s.closed));
	expect_served(t, 150 * S);
}

/*
 * Two nodes lose the path between them, in one direction or both. All other paths work.
 */
static void broken_pair(struct trial *t)
{
	struct sim *s = &t->s;
	unsigned a = rand_below(s, s->n), b = rand_member(s, ((1u << s->n) - 1) & ~(1u << a));

	pods_spread(t);
	sim_log(s, "node%u cannot reach node%u", a, b);
	s->cut[a][b] = true;
	s->cut[b][a] = rand_below(s, 2);
	expect_served(t, BRIEFLY);
}

static void speaker_await(struct trial *t, unsigned i, unsigned old_incarnation)
{
	const struct host *n = &t->s.nodes[i];
	usec_t deadline = t->s.now + 30 * S;

	while (n->incarnation == old_incarnation || !n->ready || !node_has_planned(&t->s, i)) {
		if (t->s.now > deadline)
			fail(&t->s, "the new speaker of node%u did not become Ready", i);
		trial_observe(t, 100 * MS);
	}
}

static void restart_speakers(struct trial *t)
{
	for (unsigned k = 0; k < t->s.n; k++) {
		unsigned i = (t->victim + k) % t->s.n;

		node_terminate(&t->s, i, true);
		speaker_await(t, i, t->s.nodes[i].incarnation);
	}
}

static void restart_proxies(struct trial *t)
{
	for (unsigned i = 0; i < t->s.n; i++) {
		proxy_stop(&t->s, i);
		expect_served(t, rand_between(&t->s, S, BRIEFLY));
		proxy_start(&t->s, i, rand_between(&t->s, 0, 2 * S));
		expect_served(t, 2 * S);
	}
}

static void restart_kubelets(struct trial *t)
{
	for (unsigned i = 0; i < t->s.n; i++) {
		kubelet_set_dead(&t->s, i, true);
		expect_served(t, rand_between(&t->s, S, BRIEFLY));
		kubelet_set_dead(&t->s, i, false);
	}
}

/* The nodes reconnect one by one, as their backoff timers expire. */
static void api_outage(struct trial *t)
{
	api_server_stop(t);
	expect_served(t, PAST_NOTREADY);
	t->s.api_down = false;
	for (unsigned i = 0; i < t->s.n; i++) {
		api_set_unreachable(&t->s, i, false);
		expect_served(t, rand_between(&t->s, 0, 6 * S));
	}
}

static void packet_loss(struct trial *t)
{
	t->s.loss = 5;
	trial_observe(t, 600 * S);
	t->s.loss = 0;
}

static void application_down(struct trial *t)
{
	for (unsigned k = 0; k < SVC_COUNT; k++) {
		struct application *app = &t->s.apps[t->services[k].vip.b[3]];

		app->down = true;
		/* Connections either time out or are reset. */
		app->drops_from = rand_below(&t->s, 2) ? ~0u : 0;
		t->services[k].unservable = true;
	}
	expect_served(t, 30 * S);
}

static void source_ranges(struct trial *t)
{
	for (unsigned k = 0; k < SVC_COUNT; k++)
		trial_put_service(t, k, "", ",'loadBalancerSourceRanges':['198.51.100.0/24']");
	expect_served(t, 30 * S);
}

static void pod_churn(struct trial *t)
{
	for (unsigned round = 0; round < 10; round++) {
		unsigned k = rand_below(&t->s, SVC_COUNT);

		t->services[k].generation++;
		trial_put_endpoints(t, k);
		trial_observe(t, rand_between(&t->s, S, 4 * S));
	}
}

/* ---- faults caused by a tenant's Services ---- */

static void service_ignore(struct trial_service *svc)
{
	svc->unservable = true;
	svc->pinned = svc->next_hops = 0;
}

static void tenant_drops(struct trial *t)
{
	struct trial_service *svc = &t->services[SVC_TENANT];
	const unsigned targets[] = {trial_owner(t, SVC_TENANT), t->victim};

	service_ignore(svc);
	for (size_t k = 0; k < ARRAY_SIZE(targets); k++) {
		sim_log(&t->s, "the tenant drops traffic from node%u", targets[k]);
		t->s.apps[svc->vip.b[3]].drops_from = 1u << targets[k];
		expect_served(t, 20 * S);
	}
}

/* Two Services with policy Local share a VIP, but no node has pods of both. */
static void shared_ip_disjoint(struct trial *t)
{
	for (unsigned k = SVC_SHARED_A; k <= SVC_SHARED_B; k++) {
		service_ignore(&t->services[k]);
		t->services[k].local = true;
		t->services[k].pods = 1u << (t->victim + k) % t->s.n;
		trial_put_service(t, k, "", "");
		trial_put_endpoints(t, k);
	}
	trial_observe(t, 5 * S);
}

/* ---- the election ---- */

static void labels_throttled(struct trial *t)
{
	unsigned incarnation = t->s.nodes[t->victim].incarnation;

	t->s.labels_throttled = true;
	node_terminate(&t->s, t->victim, true);
	trial_observe(t, 30 * S);
	t->s.labels_throttled = false;
	speaker_await(t, t->victim, incarnation);
}

/*
 * Adds a node selector that matches all Nodes while their labels cannot be listed. Speakers must
 * wait for the labels, or each would find only its own Node eligible and elect itself.
 */
static void labels_awaited(struct trial *t)
{
	t->s.labels_throttled = true;
	advertisement_set(
		t, "'nodeSelectors':[{'matchExpressions':[{'key':'number','operator':'Exists'}]}]");
	expect_served(t, 3 * S);
	t->s.labels_throttled = false;
	expect_served(t, 3 * S);
}

static void reelect_with(struct trial *t, const char *annotation)
{
	trial_displace(t);
	trial_put_service(t, SVC_MAIN, annotation, "");
	trial_observe(t, 5 * S);
	if (trial_owner(t, SVC_MAIN) != t->victim)
		fail(&t->s, "the VIP did not return to the hash winner after %s", annotation + 1);
}

static void reelect_after_future(struct trial *t)
{
	reelect_with(t, ",'metallb.io/re-elect':'2026-01-01T20:00:00Z'");
	if (rand_below(&t->s, 2))
		trial_put_service(t, SVC_MAIN, "", "");
	reelect_with(t, ",'metallb.io/re-elect':'2026-01-01T12:00:00Z'");
}

/* ---- several faults ---- */

static void pod_network_most(struct trial *t)
{
	unsigned healthy = rand_member(&t->s, all_but_victim(t));

	trial_unpin(t);
	t->may_withdraw = ~(1u << healthy);
	pods_spread(t);
	for (unsigned i = 0; i < t->s.n; i++)
		if (i != healthy)
			t->s.nodes[i].pod_network = PODS_UNREACHABLE;
	expect_recovery(t, 90 * S, BRIEFLY);
}

static void pod_network_during_upgrade(struct trial *t)
{
	t->s.nodes[t->victim].pod_network = PODS_UNREACHABLE;
	expect_recovery(t, DATA_PATH_GOAL, 5 * S);
	for (unsigned i = 0; i < t->s.n; i++) {
		node_terminate(&t->s, i, true);
		expect_served(t, 20 * S);
	}
}

static void application_and_runtime_down(struct trial *t)
{
	application_down(t);
	runtime_stop(t);
	trial_observe(t, 15 * S);
}

static void annotation_without_proxy(struct trial *t)
{
	proxy_stop(&t->s, t->victim);
	trial_observe(t, S);
	trial_put_service(t, SVC_MAIN, ",'team':'a'", "");
	expect_served(t, 8 * S);
}

/*
 * The pod network of the VIP's owner fails, and then that node's container runtime. In a two-node
 * cluster, the node's speaker dies before it can run the control probes, which test the same
 * Service through the other node for comparison.
 */
static void pod_network_then_runtime(struct trial *t)
{
	t->s.nodes[t->victim].pod_network = PODS_UNREACHABLE;
	trial_observe(t, 2500 * MS);
	runtime_stop(t);
	expect_recovery(t, DATA_PATH_GOAL, BRIEFLY);
}

/*
 * The owner's container runtime stops and all other speakers are replaced, so no running speaker
 * has received the owner's MAC address.
 */
static void runtime_dead_during_upgrade(struct trial *t)
{
	runtime_stop(t);
	for (unsigned k = 1; k < t->s.n; k++) {
		unsigned i = (t->victim + k) % t->s.n;

		sim_run(&t->s, 5 * S);
		node_terminate(&t->s, i, true);
	}
	sim_run(&t->s, 8 * S);
	t->s.nodes[t->victim].pod_network = PODS_UNREACHABLE;
	expect_recovery(t, DATA_PATH_GOAL, BRIEFLY);
}

const struct failover_scenario failover_scenarios[] = {
	{"power-loss", power_loss},
	{"runtime-dead", runtime_dead},
	{"runtime-dead-no-api", runtime_dead_no_api},
	{"runtime-dead-no-rules", runtime_dead_no_rules},
	{"runtime-dead-no-rules-no-api", runtime_dead_no_rules_no_api},
	{"pod-network", pod_network},
	{"pod-network-remote", pod_network_remote, .min_nodes = 3},
	{"pod-network-off-subnet", pod_network, .networks = 1, .off_subnet = true},
	{"pod-network-partial", pod_network_partial, .min_nodes = 3},
	{"rules-flushed", rules_flushed},
	{"proxy-dead", proxy_dead},
	{"api-cut", api_cut},
	{"boot-before-proxy", boot_before_proxy},
	{"boot-proxy-not-ready", boot_proxy_not_ready},
	{"carrier-loss", carrier_loss, .networks = 2},
	{"carrier-loss-named", carrier_loss_named, .networks = 2},
	{"carrier-loss-vlans", carrier_loss, .networks = NETWORKS_MAX, .every = 5},
	{"carrier-loss-vlans-named", carrier_loss_named, .networks = NETWORKS_MAX, .every = 5},
	{"peer-link-loss", peer_link_loss, .networks = 2},
	{"peer-black-hole", peer_black_hole, .networks = 2, .min_nodes = 3},
	{"peer-ip-change", peer_ip_change},
	{"isolation-heals", isolation_heals, .networks = 1, .min_nodes = 3},
	{"deaf-owner", deaf_owner, .networks = 1, .min_nodes = 3},
	{"flapping-bystander", flapping_bystander, .networks = 1},
	{"heartbeats-blocked", heartbeats_blocked},
	{"ports-closed", ports_closed, .every = 2},
	{"broken-pair", broken_pair, .min_nodes = 3},
	{"restart-speakers", restart_speakers, .networks = 1},
	{"restart-speakers-strict-arp", restart_speakers, .networks = 2, .strict_arp = true},
	{"restart-proxies", restart_proxies},
	{"restart-kubelets", restart_kubelets},
	{"api-outage", api_outage},
	{"packet-loss", packet_loss, .every = 10},
	{"application-down", application_down},
	{"source-ranges", source_ranges},
	{"pod-churn", pod_churn},
	{"tenant-drops", tenant_drops},
	{"shared-ip-disjoint", shared_ip_disjoint},
	{"labels-throttled", labels_throttled, .networks = 1},
	{"labels-awaited", labels_awaited},
	{"reelect-after-future", reelect_after_future, .hash_owners = true},
	{"pod-network-most", pod_network_most, .every = 2},
	{"pod-network-during-upgrade", pod_network_during_upgrade, .min_nodes = 3, .every = 2},
	{"application-and-runtime-down", application_and_runtime_down},
	{"annotation-without-proxy", annotation_without_proxy},
	{"pod-network-then-runtime", pod_network_then_runtime},
	{"runtime-dead-during-upgrade", runtime_dead_during_upgrade, .networks = 1},
	{NULL},
};
