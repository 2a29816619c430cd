/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs the whole data plane with a real plan against the real kernel, with the helper's side in a
 * child process. The test controls the clock and the state of the other node.
 */
#include "speaker/dataplane/client/dataplane.h"

#include <errno.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <linux/if.h>
#include <linux/if_arp.h>

#include "metallb/json.h"
#include "metallb/loop.h"
#include "speaker/dataplane/client/members.h"
#include "speaker/dataplane/kernel/nfnetlink.h"
#include "speaker/dataplane/kernel/server.h"
#include "speaker/dataplane/protocol/tunnel.h"
#include "tests/unit/speaker/dataplane/dataplane_fixture.h"
#include "tests/unit/support/cache_fill.h"
#include "tests/unit/support/netns.h"
#include "tests/unit/support/wire.h"

#define S          USEC_PER_SEC
#define NS         "metallb-system"
#define TABLES     "nft list tables | grep -o 'metallb.*' | sort -u | xargs echo tables:"
#define KUBE_PROXY "nft 'add table ip kube-proxy; add chain ip kube-proxy services'"
#define NODE_WITH_IP(name, ip)                                                                     \
	"{'metadata':{'name':'" name                                                               \
	"'},'status':{'addresses':[{'type':'InternalIP','address':'" ip "'}]}}"
#define SERVICE(port)                                                                              \
	"{'metadata':{'namespace':'d','name':'web'},'spec':{'type':'LoadBalancer','ports':[{'"     \
	"port':" #port "}]},'status':{'loadBalancer':{'ingress':[{'ip':'192.0.2.1'}]}}}"

static struct {
	struct speaker_options opt;
	struct links *links;
	struct responder *responder;
	struct plan *plan;
	struct cache *cache;
	struct ev_loop *loop;
	struct dataplane *d;
	struct member_info other; /* the second node */
	bool other_is_unknown;
	int reports;
	pid_t helper;
	int channel;
} lab;

/* Memory that is shared with the helper. */
static struct {
	_Atomic usec_t now;
	atomic_bool rejects; /* nftables transactions fail */
} * shared;

/* The linker redirects these three functions. */
usec_t __wrap_clock_now(void);
typeof(member_list_read) __wrap_member_list_read;
typeof(nfnetlink_send) __wrap_nfnetlink_send, __real_nfnetlink_send;

usec_t __wrap_clock_now(void)
{
	return shared->now;
}

int __wrap_nfnetlink_send(struct nfnetlink *nl, const struct buf *requests)
{
	/* Reject only transactions that add the new port, so that a removal would succeed. */
	static const uint8_t key[] = {192, 0, 2, 1, 0, 81};

	if (shared->rejects && memmem(requests->data, requests->len, key, sizeof(key)))
		return -EEXIST;
	return __real_nfnetlink_send(nl, requests);
}

struct member_list __wrap_member_list_read(const struct health *, struct table *,
					   const struct forwarding *, struct arena *, usec_t)
{
	return (struct member_list){&lab.other, 1, .complete = !lab.other_is_unknown};
}

static const char *no_env(const char *name)
{
	(void)name;
	return NULL;
}

static void on_change(void *user, enum api_kind kind, const char *key, void *before, void *after)
{
	(void)user;
	plan_changed(lab.plan, kind, key, before, after, shared->now);
	if (lab.d)
		dataplane_object_changed(lab.d, kind);
}

static void on_synced(void *user)
{
	(void)user;
	plan_synced(lab.plan);
}

static void on_status(void *user, const char *key)
{
	(void)user;
	(void)key;
}

static void on_problem(void *user)
{
	(void)user;
	lab.reports++;
}

static void put(enum api_kind kind, const char *text)
{
	cache_put(lab.cache, fixture_decode(kind, xstrdup(text)));
}

static void put_slice(bool second_is_ready)
{
	_cleanup_free_ char *text = xasprintf(
		"{'metadata':{'namespace':'d','name':'web','labels':{'kubernetes.io/"
		"service-name':'web'}},"
		"'addressType':'IPv4','ports':[{'port':80}],'endpoints':["
		"{'addresses':['10.1.0.1'],'nodeName':'node1'},"
		"{'addresses':['10.1.0.2'],'nodeName':'node2','conditions':{'ready':%s}}]}",
		second_is_ready ? "true" : "false");

	put(API_ENDPOINTSLICE, text);
}

static void put_objects(void)
{
	put(API_NODE, NODE_WITH_IP("node1", "10.0.0.1"));
	put(API_NODE, NODE_WITH_IP("node2", "10.9.0.2"));
	put(API_IPADDRESSPOOL, "{'metadata':{'namespace':'" NS "','name':'pool'},"
			       "'spec':{'addresses':['192.0.2.0/24']}}");
	put(API_L2ADVERTISEMENT, "{'metadata':{'namespace':'" NS "','name':'l2'}}");
	put(API_SERVICE, SERVICE(80));
	put_slice(true);
}

static void add_link(void)
{
	links_apply(lab.links, &(struct nl_event){NL_LINK_NEW, .ifindex = 2, .name = "eth0",
						  .flags = IFF_UP | IFF_BROADCAST | IFF_LOWER_UP,
						  .link_type = ARPHRD_ETHER, .has_mac = true,
						  .mac = {2, 0, 0, 0, 0, 1}});
	links_apply(lab.links, &(struct nl_event){NL_ADDR_NEW, .ifindex = 2,
						  .ip = ip_of("10.0.0.1"), .prefix = 24});
}

static int setup(void **state)
{
	static const char *argv[] = {
		"speaker",           "--node-name=node1", "--pod-name=speaker-1",
		("--namespace=" NS), "--data-plane",      "--keep-connections"};
	static const struct cache_subscription subscriptions[] = {{API_SERVICE}};
	static uint32_t seed;
	static const struct random_source random = {random_fill, &seed};
	struct err err;

	netns_setup(state);
	shell(KUBE_PROXY);
	memset(&lab, 0, sizeof(lab));
	lab.other.name = "node2";
	assert_true(speaker_options_parse(&lab.opt, ARRAY_SIZE(argv), (char **)argv, no_env, &err));
	lab.loop = ev_loop_new(0);
	lab.links = links_new(NULL, NULL);
	lab.responder = responder_new(&(struct responder_options){.random = &random});
	lab.plan = plan_new(&(struct plan_spec){.opt = &lab.opt,
						.links = lab.links,
						.responder = lab.responder,
						.random = &random,
						.enqueue_status = on_status});
	lab.cache = cache_new(&(struct cache_spec){subscriptions, 1, false, on_change, on_synced});
	plan_set_cache(lab.plan, lab.cache);
	put_objects();
	add_link();
	return 0;
}

static void stop_helper(void)
{
	int status;

	if (!lab.d)
		return;
	assert_int_equal(kill(lab.helper, SIGCONT), 0);
	lab.d = dataplane_free(lab.d);
	close(lab.channel);
	assert_int_equal(waitpid(lab.helper, &status, 0), lab.helper);
	assert_int_equal(status, 0);
}

static int teardown(void **state)
{
	(void)state;
	stop_helper();
	plan_free(lab.plan);
	cache_free(lab.cache);
	responder_free(lab.responder);
	links_free(lab.links);
	ev_loop_destroy(lab.loop);
	return 0;
}

static void start(void)
{
	int pair[2];

	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair), 0);
	lab.helper = fork();
	assert_true(lab.helper >= 0);
	if (lab.helper == 0) {
		close(pair[0]);
		dataplane_serve(pair[1], lab.opt.default_bypass);
		_exit(0);
	}
	close(pair[1]);
	lab.channel = pair[0];
	lab.d = dataplane_new(lab.loop, &(struct dataplane_options){&lab.opt, lab.plan, lab.links,
								    on_problem, NULL, lab.channel});
}

static void finish_pass(void)
{
	while (dataplane_is_busy(lab.d))
		ev_run(lab.loop, EVRUN_ONCE);
}

/* The first call may give up on the helper's reply, so the second call exports it. */
static void sync_metrics(void)
{
	dataplane_sync_metrics(lab.d);
	finish_pass();
	dataplane_sync_metrics(lab.d);
	finish_pass();
}

static void tick_plan(void)
{
	for (int i = 0; i < 3; i++, shared->now += S / 10)
		plan_tick(lab.plan, shared->now);
}

static void sync_plan(void)
{
	cache_set_listed(lab.cache, API_SERVICE);
	cache_set_listed(lab.cache, API_SERVICEL2STATUS);
	cache_set_listed(lab.cache, API_SERVICEBGPSTATUS);
	tick_plan();
}

/* Advances the clock by `time`, and runs one pass of the data plane. */
static void run_after(usec_t time)
{
	shared->now += time;
	dataplane_changed(lab.d, DATAPLANE_NODES);
	ev_run(lab.loop, EVRUN_ONCE);
	finish_pass();
	sync_metrics();
}

static void start_and_sync(void)
{
	start();
	sync_plan();
	run_after(S);
}

static void expect_problems(const char *start)
{
	_cleanup_(buf_fini) struct buf text = {0};
	_cleanup_(json_putp) json_object *list = dataplane_problems(lab.d);

	json_for_each (list, item)
		buf_printf(&text, "%s: %s\n", kube_json_str(item, "feature"),
			   kube_json_str(item, "message"));
	if (strncmp(buf_str(&text), start, *start ? strlen(start) : 1) != 0)
		fail_msg("expected \"%s\", got \"%s\"", start, buf_str(&text));
}

static bool advertises_flows(void)
{
	tick_plan();
	return health_self(plan_context(lab.plan)->health)->status.flags & FLAG_FLOW_FORWARDING;
}

static void test_lifecycle(void **state)
{
	(void)state;
	start();
	run_after(0);
	expect_output(TABLES, true, "tables:\n");
	expect_metric("\nmetallb_data_plane_active 0");
	expect_metric("flow_forwarding_active 0");

	sync_plan();
	assert_false(advertises_flows());
	run_after(S);
	expect_output(TABLES, true, "tables: metallb-flows metallb-vips\n");
	expect_metric("\nmetallb_data_plane_active 1");
	expect_metric("flow_forwarding_active 1");
	assert_true(advertises_flows());
	assert_int_equal(lab.reports, 0);

	wire_open(false);
	assert_string_equal(wire_send((struct packet){PING, CLIENT, 1, VIP}),
			    "pong vip > client via router");
	wire_close();
	sync_metrics();
	expect_metric("{result=\"ping\"} 1");

	shell("nft flush ruleset; " KUBE_PROXY
	      "; ip link add kube-ipvs0 type veth peer name other");
	run_after(S);
	expect_output(TABLES, true, "tables: metallb-flows metallb-vips\n");
	expect_output("nft list chains", true, "before-ipvs");

	shell("ip link add " TUNNEL_NAME " type vxlan id 1 dstport 1");
	stop_helper();
	expect_output(TABLES, true, "tables:\n");
	expect_output("ip link", false, TUNNEL_NAME);
	assert_false(ev_run(lab.loop, EVRUN_NOWAIT));
}

static void test_successor(void **state)
{
	(void)state;
	put(API_DAEMONSET, "{'metadata':{'namespace':'" NS "','name':'speaker',"
			   "'annotations':{'metallb.io/data-plane':'true'}}}");
	start_and_sync();
	stop_helper();
	expect_output(TABLES, true, "tables: metallb-flows metallb-vips\n");

	lab.opt.keep_connections = false;
	plan_set_flag(lab.plan, FLAG_FLOW_FORWARDING, false);
	start();
	assert_true(advertises_flows());
	run_after(0);
	expect_output(TABLES, true, "tables: metallb-vips\n");
	assert_false(advertises_flows());
}

static void test_disabled(void **state)
{
	(void)state;
	shell("nft add table ip metallb-vips");
	lab.opt.data_plane = false;
	start();
	sync_plan();
	dataplane_changed(lab.d, DATAPLANE_NODES);
	assert_false(ev_run(lab.loop, EVRUN_NOWAIT));
	dataplane_sync_metrics(lab.d);
	expect_problems("KeepConnections: ");
	stop_helper();
	expect_output(TABLES, true, "tables: metallb-vips\n");
}

static void test_proxy_disappears(void **state)
{
	(void)state;
	start_and_sync();
	shell("nft delete table ip kube-proxy");
	run_after(S);
	run_after(S);
	expect_problems("DataPlane: found no kube-proxy");
	expect_output(TABLES, true, "tables:\n");
	expect_metric("\nmetallb_data_plane_active 0");
	assert_false(advertises_flows());
	assert_int_equal(lab.reports, 1);

	shell(KUBE_PROXY);
	run_after(S);
	expect_problems("");
	expect_output(TABLES, true, "tables: metallb-flows metallb-vips\n");
	assert_int_equal(lab.reports, 2);
}

static void test_untracked_packets(void **state)
{
	(void)state;
	start_and_sync();
	shell("nft 'add table ip raw; add chain ip raw c { type filter hook prerouting priority "
	      "-300; };"
	      "add rule ip raw c notrack'");
	wire_open(false);
	wire_send((struct packet){SYN, CLIENT, 1000, VIP, 80});
	wire_close();
	run_after(S);
	expect_problems("KeepConnections: packets to Services bypass");
	expect_output(TABLES, true, "tables: metallb-vips\n");
}

static void test_rejected_update(void **state)
{
	(void)state;
	start_and_sync();
	shared->rejects = true;
	put(API_SERVICE, SERVICE(81));
	run_after(0);
	expect_problems("KeepConnections: File exists");
	expect_output("nft list set ip metallb-flows services", true, "192.0.2.1 . 80");
	assert_true(advertises_flows());

	shared->rejects = false;
	run_after(5 * S);
	expect_problems("");
	expect_output("nft list set ip metallb-flows services", true, "192.0.2.1 . 81");
}

static void test_lasting_rejection(void **state)
{
	(void)state;
	start_and_sync();
	shared->rejects = true;
	put(API_SERVICE, SERVICE(81));
	run_after(0);
	run_after(300 * S);
	shared->rejects = false;
	expect_output(TABLES, true, "tables: metallb-vips\n");
	assert_false(advertises_flows());
}

/* The event loop must keep running, even if a request does not fit into the socket's buffer. */
static void test_stalled_helper(void **state)
{
	_cleanup_(buf_fini) struct buf service = {0};

	(void)state;
	start_and_sync();
	assert_int_equal(setsockopt(lab.channel, SOL_SOCKET, SO_SNDBUF, &(int){1}, sizeof(int)), 0);
	assert_int_equal(kill(lab.helper, SIGSTOP), 0);
	assert_int_equal(waitpid(lab.helper, NULL, WUNTRACED), lab.helper);
	buf_add_str(&service,
		    "{'metadata':{'namespace':'d','name':'web'},'status':{'loadBalancer':{"
		    "'ingress':[{'ip':'192.0.2.1'}]}},'spec':{'type':'LoadBalancer','ports':[");
	for (int port = 1; port <= 5000; port++)
		buf_printf(&service, "{'port':%d}%s", port, port < 5000 ? "," : "]}}");
	put(API_SERVICE, buf_str(&service));
	dataplane_changed(lab.d, DATAPLANE_NODES);
	ev_run(lab.loop, EVRUN_ONCE);
	assert_true(dataplane_is_busy(lab.d));

	put(API_SERVICE, SERVICE(8081));
	while (lab.reports == 0)
		ev_run(lab.loop, EVRUN_ONCE);
	expect_problems("DataPlane: metallb-helper does not respond");

	assert_int_equal(kill(lab.helper, SIGCONT), 0);
	finish_pass();
	expect_problems("");
	expect_output("nft list set ip metallb-flows services", true, "192.0.2.1 . 5000");
	run_after(0);
	expect_output("nft list set ip metallb-flows services", true, "{ 192.0.2.1 . 8081 }");
}

static void test_routed_peer(void **state)
{
	(void)state;
	lab.other_is_unknown = true;
	start_and_sync();
	expect_output(TABLES, true, "tables: metallb-vips\n");
	lab.other_is_unknown = false;
	lab.other.forwards_flows = true;
	shell("ip link add conflict type vxlan id 7948 dstport 7948");
	run_after(0);
	expect_problems("KeepConnections: failed to create the VXLAN interface");
	expect_output(TABLES, true, "tables: metallb-vips\n");

	shell("ip link delete conflict");
	run_after(5 * S);
	expect_problems("");
	shell("ip link delete " TUNNEL_NAME);
	run_after(S);
	expect_output("bridge fdb show dev " TUNNEL_NAME, true, "dst 10.9.0.2");
}

static void test_bypass(void **state)
{
	(void)state;
	start_and_sync();
	shell("nft 'add chain ip kube-proxy nat { type nat hook prerouting priority -100; };"
	      "add rule ip kube-proxy nat ip daddr 192.0.2.1 dnat to 10.1.0.2'");
	wire_open(false);
	const struct packet syn = {SYN, CLIENT, 1000, VIP, 80};

	assert_string_equal(wire_send(syn), "SYN client:1000 > pod2:80 via router");
	lab.other.bypassed = BYPASS_UNREACHABLE;
	run_after(0);
	expect_metric("bypass_ports 1");
	/* A retransmission selects a new endpoint once the conntrack entry has been deleted. */
	for (int i = 0; i < 600 && strstr(wire_send(syn), "pod2"); i++)
		usleep(50000);
	assert_string_equal(wire_send(syn), "SYN node:* > pod1:80 via router");
	wire_close();

	shell("nft flush set ip metallb-bypass lease");
	run_after(2 * S);
	expect_output("nft list set ip metallb-bypass lease", true, "timeout 10s");
	expect_metric("{result=\"redirected\"} 1");

	put_slice(false);
	run_after(0);
	expect_metric("bypass_ports 1");
	run_after(10 * S);
	expect_metric("bypass_ports 0");
	expect_output(TABLES, false, "bypass");

	put_slice(true);
	run_after(0);
	expect_metric("bypass_ports 1");
	shell("nft delete table ip kube-proxy");
	run_after(S);
	expect_metric("bypass_ports 0");
	expect_output(TABLES, true, "tables:\n");
}

/* ---- the default bypass ---- */

static void start_default(void)
{
	lab.opt.data_plane = lab.opt.keep_connections = false;
	lab.opt.default_bypass = true;
	start_and_sync();
}

static void set_dead(bool dead)
{
	lab.other.bypassed = dead ? BYPASS_UNREACHABLE : BYPASS_NONE;
	run_after(0);
	run_after(0); /* After an idle period, the first pass only asks for a poll. */
}

static void test_default_bypass(void **state)
{
	(void)state;
	shell("nft 'add table ip metallb-vips; add table ip6 metallb-flows'"); /* of a killed
										  speaker */
	start_default();
	expect_output(TABLES, true, "tables:\n");
	expect_problems("");

	/* While all nodes are up, a change causes no request. */
	put(API_SERVICE, SERVICE(81));
	tick_plan();
	dataplane_changed(lab.d, DATAPLANE_DECISIONS);
	ev_run(lab.loop, EVRUN_NOWAIT);
	assert_false(dataplane_is_busy(lab.d));

	shared->now += 5 * S;
	set_dead(true);
	expect_output(TABLES, true, "tables: metallb-bypass\n");
	expect_output("nft list ruleset", true, "192.0.2.1 . tcp . 81");
	expect_metric("bypass_ports 1");
	set_dead(false);
	expect_output(TABLES, true, "tables:\n");

	/* Not even a stale annotation makes the speaker leave its table behind. */
	put(API_DAEMONSET, "{'metadata':{'namespace':'" NS
			   "','name':'speaker','annotations':{'metallb.io/data-plane':'true'}}}");
	set_dead(true);
	expect_output(TABLES, true, "tables: metallb-bypass\n");
	stop_helper();
	expect_output(TABLES, true, "tables:\n");
	assert_int_equal(lab.reports, 0);
}

/* The proxy changes between two of the rare polls of a healthy cluster. */
static void test_default_bypass_stays_off(void **state)
{
	static const struct {
		const char *change, *undo, *problem;
	} cases[] = {
		{"ip link add bpfin.cali type bridge", "ip link delete bpfin.cali",
		 "DefaultBypass: Calico's eBPF"},
		{"nft delete table ip kube-proxy", KUBE_PROXY,
		 "DefaultBypass: found no kube-proxy"},
	};

	(void)state;
	start_default();
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		shell(cases[i].change);
		shared->now += 2 * S;
		lab.other.bypassed = BYPASS_UNREACHABLE;
		for (int pass = 0; pass < 2; pass++) {
			run_after(0);
			expect_output(TABLES, true, "tables:\n");
		}
		expect_problems(cases[i].problem);
		shell(cases[i].undo);
		run_after(S);
		expect_problems("");
		expect_output(TABLES, true, "tables: metallb-bypass\n");
		set_dead(false);
	}
}

static void test_default_bypass_skips_own_ips(void **state)
{
	(void)state;
	shell("ip link add unused type bridge; ip address add 192.0.2.1/32 dev unused");
	start_default();
	set_dead(true);
	expect_output(TABLES, true, "tables:\n");

	shell("ip address flush dev unused");
	set_dead(false);
	set_dead(true);
	expect_output(TABLES, true, "tables: metallb-bypass\n");
	shell("ip address add 192.0.2.1/24 dev eth0");
	run_after(S);
	expect_output(TABLES, true, "tables:\n");
}

static void test_flows_on_demand(void **)
{
	put(API_DAEMONSET, "{'metadata':{'namespace':'" NS
			   "','name':'speaker','annotations':{'metallb.io/data-plane':'true'}}}");
	lab.opt.keep_connections = false;
	lab.opt.forward_on_demand = true;
	start_and_sync();
	assert_false(advertises_flows());
	assert_true(health_self(plan_context(lab.plan)->health)->status.flags &
		    FLAG_FORWARDS_ON_DEMAND);

	/* A peer in another subnet gets no tunnel. */
	lab.other.forwards_flows = true;
	run_after(0);
	expect_output(TABLES, true, "tables: metallb-vips\n");
	expect_output("ip link", false, TUNNEL_NAME);

	put(API_NODE, NODE_WITH_IP("node2", "10.0.0.2"));
	run_after(S);
	expect_output("nft list set ip metallb-flows services", true, "192.0.2.1 . 80");
	assert_false(advertises_flows());
	shell("ip address add 192.0.2.1/24 dev eth0");
	run_after(S);
	expect_output("nft list set ip metallb-flows services", false, "192.0.2.1");
	expect_problems("");

	stop_helper();
	expect_output(TABLES, true, "tables: metallb-vips\n");
}

/* The helper's role decides, not the speaker's requests. */
static void test_bypass_helper_builds_no_other_table(void **state)
{
	(void)state;
	lab.opt.default_bypass = true;
	start_and_sync();
	lab.other.forwards_flows = true;
	set_dead(true);
	expect_output(TABLES, true, "tables: metallb-bypass\n");
	expect_output("ip link", false, TUNNEL_NAME);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_lifecycle, setup, teardown),
		cmocka_unit_test_setup_teardown(test_successor, setup, teardown),
		cmocka_unit_test_setup_teardown(test_disabled, setup, teardown),
		cmocka_unit_test_setup_teardown(test_proxy_disappears, setup, teardown),
		cmocka_unit_test_setup_teardown(test_untracked_packets, setup, teardown),
		cmocka_unit_test_setup_teardown(test_rejected_update, setup, teardown),
		cmocka_unit_test_setup_teardown(test_lasting_rejection, setup, teardown),
		cmocka_unit_test_setup_teardown(test_stalled_helper, setup, teardown),
		cmocka_unit_test_setup_teardown(test_routed_peer, setup, teardown),
		cmocka_unit_test_setup_teardown(test_bypass, setup, teardown),
		cmocka_unit_test_setup_teardown(test_default_bypass, setup, teardown),
		cmocka_unit_test_setup_teardown(test_default_bypass_stays_off, setup, teardown),
		cmocka_unit_test_setup_teardown(test_default_bypass_skips_own_ips, setup, teardown),
		cmocka_unit_test_setup_teardown(test_flows_on_demand, setup, teardown),
		cmocka_unit_test_setup_teardown(test_bypass_helper_builds_no_other_table, setup,
						teardown),
	};

	netns_require();
	shared = mmap(NULL, sizeof(*shared), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1,
		      0);
	assert_true(shared != MAP_FAILED);
	shared->now = S;
	return cmocka_run_group_tests(tests, NULL, NULL);
}
