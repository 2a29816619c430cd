/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sends packets through the data plane's rules in the real kernel. Each test runs for IPv4 and
 * IPv6.
 */
#include <net/if.h>

#include "metallb/loop.h"
#include "speaker/dataplane/kernel/reconciler.h"
#include "speaker/dataplane/kernel/sweep.h"
#include "speaker/dataplane/protocol/tunnel.h"
#include "speaker/dataplane/rules/bypass.h"
#include "speaker/dataplane/rules/tables.h"
#include "tests/unit/speaker/dataplane/dataplane_fixture.h"
#include "tests/unit/support/netns.h"
#include "tests/unit/support/wire.h"

#define PORTS(number)                                                                              \
	"'ports':[{'name':'t','port':" #number "},{'name':'u','port':" #number ",'protocol':'UDP'" \
	"}]"

/* Sends a packet, given as the members of struct packet, and compares the node's output. */
#define EXPECT(output, ...) assert_string_equal(wire_send((struct packet){__VA_ARGS__}), output)

static bool ipv6;
static struct fixture f;
static struct flow_peer peers[2];
static struct nfnetlink netlink;
static struct reconciler table;

static int setup(void **state)
{
	static const char *const interfaces[] = {"eth0"}, *const dead[] = {"dead"};

	netns_setup(state);
	wire_open(ipv6);
	for (uint8_t i = 0, host = 2; i < 2; i++, host++)
		peers[i] = (struct flow_peer){i ? "peer2" : "peer1",
					      {IP_V4, {10, 0, 0, host}},
					      {IP_V6, {0xfd, [15] = host}},
					      if_nametoindex("eth0"),
					      if_nametoindex("eth0"),
					      .n_macs = 1,
					      .macs = {{{2, 0, 0, 0, 0, host}}}};
	/* No timeout of the rules expires during a test. */
	f = (struct fixture){.view = {"node", false, 3600 * USEC_PER_SEC,
				      .interfaces = {interfaces, 1}, .dead = {dead, 1},
				      .peers = peers, .n_peers = 2}};
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	wire_close();
	fixture_fini(&f);
	reconciler_fini(&table);
	nfnetlink_close(&netlink);
	return 0;
}

static void install(const struct table_spec *spec, struct ruleset *rules)
{
	reconciler_fini(&table);
	reconciler_init(&table, spec, &netlink);
	assert_int_equal(reconciler_apply(&table, rules, 1), 1);
}

/* Also checks that nft(8) can list the table. */
static void expire_lease(const char *family)
{
	_cleanup_free_ char *command = xasprintf("nft list ruleset; nft flush set %s %s lease",
						 family ? family
						 : ipv6 ? "ip6"
							: "ip",
						 table.spec->name);

	shell(command);
}

static void expect_counter(size_t index, uint64_t packets)
{
	reconciler_read(&table);
	assert_int_equal(table.totals[index], packets);
}

/* ---- VIPs ---- */

static void test_vips(void **state)
{
	(void)state;
	struct dataplane_vip *vip = fixture_add(&f, wire_address(VIP), PORTS(80), PORTS(8080));

	install(&vips_table, vips_build(&f.view));
	EXPECT("pong vip > client via router", PING, CLIENT, 1, VIP);
	EXPECT("SYN client:1000 > vip:81 via router", SYN, CLIENT, 1000, VIP, 81);

	vip->announced = true;
	f.view.self4 = ip_of("10.0.0.1");
	f.view.self6 = ip_of("fd00::1");
	install(&vips_table, vips_build(&f.view));
	EXPECT("pong vip > client via router", PING, CLIENT, 2, VIP);
	EXPECT("RST vip:81 > client:1001 via router", SYN, CLIENT, 1001, VIP, 81);
	assert_non_null(
		strstr(wire_send((struct packet){UDP, CLIENT, 1002, VIP, 81}), "unreachable"));
	EXPECT("", SYN, CLIENT, 1003, VIP, 80); /* kube-proxy has no rule yet */
	EXPECT("SYN client:1004 > pod1:81 via router", SYN, CLIENT, 1004, POD1, 81);
	expect_counter(VIP_REJECTED, 2);
	expect_counter(VIP_DROPPED, 1);

	expire_lease(NULL);
	EXPECT("ping client > vip via router", PING, CLIENT, 3, VIP);
	EXPECT("SYN client:1005 > vip:81 via router", SYN, CLIENT, 1005, VIP, 81);
}

/* ---- bypass ---- */

/* Adds a Service with POD1 on a live node and POD2 on a dead one. */
static void add_service(const char *spec)
{
	_cleanup_free_ char *slice =
		xasprintf(PORTS(8080) ",'endpoints':[{'addresses':['%s'],'nodeName':'peer1'},{'"
				      "addresses':['%s'],'nodeName':'dead'}]",
			  wire_address(POD1), wire_address(POD2));

	fixture_add(&f, wire_address(VIP), spec, slice);
}

/* Stands in for kube-proxy, and always selects the endpoint on the dead node. */
static void install_proxy(void)
{
	shell("nft -f - <<END\n"
	      "table inet proxy { chain c { type nat hook prerouting priority -100;\n"
	      "  ip daddr 192.0.2.1 dnat ip to 10.1.0.2\n"
	      "  ip6 daddr 2001:db8::1 dnat ip6 to fd01::2; }; }\n"
	      "END");
}

static void test_bypass(void **state)
{
	_cleanup_(bypass_fini) struct bypass b = {0};

	(void)state;
	install_proxy();
	add_service(PORTS(80) ",'loadBalancerSourceRanges':['198.51.100.0/29','2001:db8:1::/125']");
	install(&bypass_table, bypass_build(&b, &f.view, 1));
	EXPECT("SYN node:* > pod1:8080 via router", SYN, CLIENT, 1000, VIP, 80);
	EXPECT("UDP node:* > pod1:8080 via router", UDP, CLIENT, 1000, VIP, 80);
	EXPECT("SYN client:1001 > pod2:81 via router", SYN, CLIENT, 1001, VIP, 81);
	/*
	 * The client has the last address of the source range, and the outsider has the next one.
	 */
	EXPECT("SYN outsider:1000 > pod2:80 via router", SYN, OUTSIDER, 1000, VIP, 80);
	expect_counter(0, 2);

	expire_lease(NULL);
	EXPECT("SYN client:1002 > pod2:80 via router", SYN, CLIENT, 1002, VIP, 80);
}

static void test_sweep(void **state)
{
	_cleanup_(bypass_fini) struct bypass b = {0};
	struct ev_loop *loop = ev_loop_new(0);
	struct sweep *sweep = sweep_new(loop, &netlink, &b.stale);

	(void)state;
	sweep_request(sweep);
	assert_false(ev_run(loop, EVRUN_NOWAIT)); /* Nothing is stale. */

	install_proxy();
	add_service(PORTS(80));
	EXPECT("SYN client:1000 > pod2:80 via router", SYN, CLIENT, 1000, VIP, 80);
	EXPECT("SYN-ACK vip:80 > client:1000 via router", SYN_ACK, POD2, 80, CLIENT, 1000);
	EXPECT("SYN client:1001 > pod2:80 via router", SYN, CLIENT, 1001, VIP, 80);
	/* The dump of these entries takes several datagrams. */
	for (uint16_t port = 1000; port < 1300; port++)
		assert_non_null(
			strstr(wire_send((struct packet){UDP, CLIENT, port, VIP, 80}), "pod2"));
	EXPECT("UDP client:999 > pod2:80 via router", UDP, CLIENT, 999, VIP, 80);
	EXPECT("UDP vip:80 > client:999 via router", UDP, POD2, 80, CLIENT, 999);
	install(&bypass_table, bypass_build(&b, &f.view, 1));
	EXPECT("UDP client:1000 > pod2:80 via router", UDP, CLIENT, 1000, VIP, 80);

	/* A UDP flow, with or without replies, stays for as long as the node may only be paused. */
	table_for_each (&b.stale, e)
		*(usec_t *)e->value = USEC_NEVER;
	sweep_request(sweep);
	ev_run(loop, 0);
	EXPECT("UDP client:999 > pod2:80 via router", UDP, CLIENT, 999, VIP, 80);
	EXPECT("ACK client:1000 > pod2:80 via router", ACK, CLIENT, 1000, VIP, 80);
	EXPECT("SYN node:* > pod1:8080 via router", SYN, CLIENT, 1001, VIP, 80);
	EXPECT("UDP client:1000 > pod2:80 via router", UDP, CLIENT, 1000, VIP, 80);

	/* The grace ends after the requested pass, and causes a second one. */
	table_for_each (&b.stale, e)
		*(usec_t *)e->value = clock_now() + USEC_PER_SEC / 4;
	sweep_request(sweep);
	ev_run(loop, 0);
	for (uint16_t port = 999; port < 1300; port++)
		EXPECT("UDP node:* > pod1:8080 via router", UDP, CLIENT, port, VIP, 80);
	EXPECT("ACK client:1000 > pod2:80 via router", ACK, CLIENT, 1000, VIP, 80);
	sweep_free(sweep);
	ev_loop_destroy(loop);
}

/* ---- flow forwarding ---- */

#define FLOODED(port)                                                                              \
	"ACK client:" #port " > vip:80 urgent 0xc000 via peer1; ACK client:" #port                 \
	" > vip:80 urgent 0xc000 via peer2"

static void install_flows(void)
{
	fixture_add(&f, wire_address(VIP), PORTS(80), PORTS(8080));
	install(&flows_table, flows_build(&f.view));
}

static void test_new_owner(void **state)
{
	(void)state;
	install_flows();
	EXPECT("SYN client:999 > vip:80 via router", SYN, CLIENT, 999, VIP, 80);
	EXPECT("ACK client:1000 > vip:81 via router", ACK, CLIENT, 1000, VIP, 81);
	EXPECT("UDP client:1000 > vip:80 via router", UDP, CLIENT, 1000, VIP, 80);

	/* A peer cannot claim a connection that this node has not asked about. */
	EXPECT("", ACK, CLIENT, 1000, VIP, 80, PEER1, 0x4000);
	EXPECT(FLOODED(1000), ACK, CLIENT, 1000, VIP, 80);
	EXPECT("", ACK, CLIENT, 1000, VIP, 80, PEER2, 0x4000);
	/* The mark of the copy depends on how long ago the peer replied. */
	const char *output = wire_send((struct packet){ACK, CLIENT, 1000, VIP, 80});

	if (strcmp(output, "ACK client:1000 > vip:80 urgent 0xc000 via peer2") != 0)
		assert_string_equal(output, "ACK client:1000 > vip:80 urgent 0x8000 via peer2");

	expire_lease(NULL);
	EXPECT("ACK client:1002 > vip:80 via router", ACK, CLIENT, 1002, VIP, 80);
}

/* Lets the elements of a dynamic set expire. */
static void expire(const char *set)
{
	_cleanup_free_ char *command =
		xasprintf("nft flush set %s metallb-flows %s", ipv6 ? "ip6" : "ip", set);

	shell(command);
}

static void update_flows(void)
{
	assert_true(reconciler_apply(&table, flows_build(&f.view), 2) >= 0);
}

/* Sends a denial from each peer. If the test stalls in between, the first expires and is sent
 * again. */
static void expect_denied(const char *output, uint16_t port)
{
	EXPECT("", ACK, CLIENT, port, VIP, 80, PEER1, 0x8000);
	const char *found = wire_send((struct packet){ACK, CLIENT, port, VIP, 80, PEER2, 0x8000});

	if (*output && !*found)
		found = wire_send((struct packet){ACK, CLIENT, port, VIP, 80, PEER1, 0x8000});
	assert_string_equal(found, output);
}

static void test_unclaimed_segment_goes_to_kube_proxy(void **state)
{
	(void)state;
	install_proxy();
	install_flows();
	EXPECT(FLOODED(1000), ACK, CLIENT, 1000, VIP, 80);
	EXPECT("", ACK, CLIENT, 1000, VIP, 80, PEER1, 0x8000); /* Each peer counts once. */
	expect_denied("ACK client:1000 > pod2:80 via router", 1000);
	expect_denied("", 1001); /* This node has not asked. */

	/* A peer is silent, and the client's next segment comes soon or minutes later. */
	EXPECT(FLOODED(1002), ACK, CLIENT, 1002, VIP, 80);
	EXPECT(FLOODED(1003), ACK, CLIENT, 1003, VIP, 80);
	expire("awaiting-reply");
	EXPECT("ACK client:1002 > pod2:80 via router", ACK, CLIENT, 1002, VIP, 80);
	expire("flooded");
	EXPECT("ACK client:1003 > pod2:80 via router", ACK, CLIENT, 1003, VIP, 80);

	f.view.n_peers = 0;
	update_flows();
	EXPECT("ACK client:1004 > pod2:80 via router", ACK, CLIENT, 1004, VIP, 80);
}

static void test_paused_peer(void **state)
{
	(void)state;
	f.view.peer_paused = true;
	install_flows();
	EXPECT(FLOODED(1000), ACK, CLIENT, 1000, VIP, 80);
	expect_denied("", 1000);
	expire("awaiting-reply");
	EXPECT(FLOODED(1000), ACK, CLIENT, 1000, VIP, 80);

	/* The end of the grace restarts no timer. */
	expire("awaiting-reply");
	f.view.peer_paused = false;
	update_flows();
	EXPECT("ACK client:1000 > vip:80 via router", ACK, CLIENT, 1000, VIP, 80);
}

#define CLAIM                  "ACK client:1000 > vip:80 urgent 0x4005 via peer2; "
#define TO_POD                 "ACK client:1000 > pod2:80 urgent 0x5 via router"
#define EXPECT_QUERIED(output) EXPECT(output, ACK, CLIENT, 1000, VIP, 80, PEER2, 0xc005)

static void track_connection(void)
{
	install_proxy();
	install_flows();
	EXPECT("SYN client:1000 > pod2:80 via router", SYN, CLIENT, 1000, VIP, 80);
	EXPECT("SYN-ACK vip:80 > client:1000 via router", SYN_ACK, POD2, 80, CLIENT, 1000);
	EXPECT("ACK client:1000 > pod2:80 via router", ACK, CLIENT, 1000, VIP, 80);
}

static void test_tracking_node(void **state)
{
	(void)state;
	track_connection();
	EXPECT_QUERIED(CLAIM TO_POD);
	EXPECT("ACK client:1000 > pod2:80 via router", ACK, CLIENT, 1000, VIP, 80, PEER2, 0x8000);
	/* A segment of the pod is no query, even if it looks like one. */
	EXPECT("ACK vip:80 > client:1000 urgent 0xc000 via router", ACK, POD2, 80, CLIENT, 1000,
	       PEER2, 0xc000);

	/* A query about an unknown connection gets one denial, and no other copy gets a reply. */
	EXPECT("ACK client:1001 > vip:80 urgent 0x8000 via peer2", ACK, CLIENT, 1001, VIP, 80,
	       PEER2, 0xc000);
	EXPECT("", RST, CLIENT, 1001, VIP, 80, PEER2, 0xc000);
	EXPECT("", ACK, CLIENT, 1001, VIP, 80, PEER2, 0x8000);
	EXPECT("", ACK, CLIENT, 1001, VIP, 80, PEER2, 0x4000);
	expect_counter(FLOW_ACCEPTED, 2);
	expect_counter(FLOW_UNKNOWN, 3);
}

static void test_no_claim_without_a_path(void **state)
{
	static const char *const hooks[] = {"prerouting", "forward"}, *const links[] = {"eth1",
											"eth0"};

	(void)state;
	track_connection();
	for (size_t i = 0; i < ARRAY_SIZE(hooks); i++) {
		_cleanup_free_ char *command = xasprintf(
			"nft 'add table inet firewall; add chain inet firewall c { type filter "
			"hook %s priority 10; }; add rule inet firewall c tcp sport 1000 drop'",
			hooks[i]);

		shell(command);
		EXPECT_QUERIED("");
		shell("nft delete table inet firewall");
	}
	f.view.down_links = (struct strs){links, 1};
	update_flows();
	EXPECT_QUERIED(CLAIM TO_POD);
	f.view.down_links.n = 2; /* The route to the client uses eth0. */
	update_flows();
	EXPECT_QUERIED(TO_POD);
	f.view.down_links.n = 0;
	f.vips[0].undeliverable = true;
	update_flows();
	EXPECT_QUERIED(TO_POD);
}

static void test_path_mtu_errors(void **state)
{
	const struct packet reply = {ACK, VIP, 80, CLIENT, 1000},
			    other_port = {ACK, VIP, 81, CLIENT, 1000},
			    datagram = {UDP, VIP, 80, CLIENT, 1000};
	const char *unchanged = "too-big outsider > vip via router",
		   *copies = "too-big outsider > vip marked via peer1; too-big outsider > vip "
			     "marked via peer2";

	(void)state;
	install_flows();
	EXPECT(copies, TOO_BIG, OUTSIDER, 0, VIP, .inner = &reply);
	/* With spreadConnections, a peer passes the error on without a mark. */
	EXPECT(copies, TOO_BIG, OUTSIDER, 0, VIP, 0, PEER1, .inner = &reply);
	EXPECT("", TOO_BIG, OUTSIDER, 0, VIP, 0, PEER1, 0x8000, &reply);
	EXPECT(unchanged, TOO_BIG, OUTSIDER, 0, VIP, .inner = &other_port);
	EXPECT(unchanged, TOO_BIG, OUTSIDER, 0, VIP, .inner = &datagram);

	EXPECT("SYN client:1000 > vip:80 via router", SYN, CLIENT, 1000, VIP, 80);
	EXPECT(unchanged, TOO_BIG, OUTSIDER, 0, VIP, .inner = &reply);
	EXPECT(unchanged, TOO_BIG, OUTSIDER, 0, VIP, 0, PEER1, 0x8000, &reply);
	expect_counter(FLOW_ACCEPTED, 1);
	expire_lease(NULL);
}

/* The sender may be a peer whose MAC address is not published. */
static void test_mark_from_unknown_sender(void **state)
{
	(void)state;
	track_connection();
	for (unsigned mark = 0x4000; mark <= 0xc000; mark += 0x4000) {
		EXPECT("", ACK, CLIENT, 1001, VIP, 80, ROUTER, (uint16_t)mark);
		EXPECT("", RST, CLIENT, 1001, VIP, 80, ROUTER, (uint16_t)mark);
	}
	/* In a SYN or a local connection, those bits are an ordinary urgent pointer. */
	EXPECT("SYN client:1002 > pod2:80 urgent 0xc000 via router", SYN, CLIENT, 1002, VIP, 80,
	       ROUTER, 0xc000);
	EXPECT("ACK client:1000 > pod2:80 urgent 0xc000 via router", ACK, CLIENT, 1000, VIP, 80,
	       ROUTER, 0xc000);
}

#define RANGES(v4, v6) PORTS(80) ",'loadBalancerSourceRanges':['" v4 "','" v6 "']"

/* The client has the last address of the /29 and the /125, and the outsider has the next one. */
static void test_flow_source_ranges(void **state)
{
	(void)state;
	fixture_add(&f, wire_address(VIP), RANGES(" 198.51.100.0/29", "2001:db8:1::/125"),
		    PORTS(8080));
	install(&flows_table, flows_build(&f.view));
	EXPECT(FLOODED(1000), ACK, CLIENT, 1000, VIP, 80);
	EXPECT("ACK outsider:1000 > vip:80 via router", ACK, OUTSIDER, 1000, VIP, 80);

	/* Further Services on the VIP admit other clients, without replacing the table. */
	fixture_add(&f, wire_address(VIP), RANGES("203.0.113.0/24", "fd07::/16"), PORTS(8080));
	assert_int_equal(reconciler_apply(&table, flows_build(&f.view), 2), 0);
	EXPECT("ACK outsider:1001 > vip:80 via router", ACK, OUTSIDER, 1001, VIP, 80);
	fixture_add(&f, wire_address(VIP), RANGES("128.0.0.0/1", "2000::/3"), PORTS(8080));
	assert_int_equal(reconciler_apply(&table, flows_build(&f.view), 3), 0);
	assert_non_null(
		strstr(wire_send((struct packet){ACK, OUTSIDER, 1002, VIP, 80}), "via peer2"));
	expect_output("nft list ruleset", true, ". 1000 . ");
}

/* Ranges of the other family, and a Service without ranges on the same VIP, restrict nothing. */
static void test_flow_without_source_ranges(void **state)
{
	(void)state;
	fixture_add(&f, wire_address(VIP),
		    ipv6 ? RANGES("10.7.0.0/16", "x") : RANGES("x", "fd07::/16"), PORTS(8080));
	install(&flows_table, flows_build(&f.view));
	EXPECT(FLOODED(1000), ACK, CLIENT, 1000, VIP, 80);
	fixture_add(&f, wire_address(VIP), RANGES("10.7.0.0/16", "fd07::/16"), PORTS(8080));
	install(&flows_table, flows_build(&f.view));
	EXPECT(FLOODED(1001), ACK, CLIENT, 1001, VIP, 80);
}

/* A pod's packet would reach the peer with this node's IP if it is masqueraded. */
static void test_tunnel_port_is_not_forwarded(void **state)
{
	(void)state;
	peers[0].local = ip_of(wire_address(NODE));
	peers[0].remote = ip_of(wire_address(OUTSIDER));
	install_flows();
	EXPECT("", UDP, POD1, 1000, OUTSIDER, TUNNEL_PORT);
	EXPECT("UDP pod1:1000 > outsider:53 via router", UDP, POD1, 1000, OUTSIDER, 53);
	EXPECT("UDP pod1:1000 > client:7948 via router", UDP, POD1, 1000, CLIENT, TUNNEL_PORT);

	/* No socket is open, so an admitted packet causes an ICMP error. */
	assert_non_null(strstr(wire_send((struct packet){UDP, OUTSIDER, 1000, NODE, TUNNEL_PORT}),
			       "unreachable"));
	EXPECT("", UDP, CLIENT, 1000, NODE, TUNNEL_PORT);
	peers[0].local.b[2]++;
	install(&flows_table, flows_build(&f.view));
	EXPECT("", UDP, OUTSIDER, 1001, NODE, TUNNEL_PORT);
}

/* ---- spreading ---- */

static void install_spread(void)
{
	static const struct announce_share shares[] = {{"peer1", 1}, {"peer2", 1}};
	size_t skipped;

	f.vips[0].shares = shares;
	f.vips[0].n_shares = ARRAY_SIZE(shares);
	install(&spread_table, spread_build(&f.view, &skipped));
}

/* Returns the number of the peer to which the node passes the packet. */
static int peer_for(struct packet packet)
{
	const char *via = strstr(wire_send(packet), " via peer");

	assert_non_null(via);
	return atoi(via + strlen(" via peer"));
}

/* Returns how many of 32 connections go to peer 1. ICMP errors must follow their connection. */
static int count_first_peer(void)
{
	int count = 0;

	for (uint16_t port = 1000; port < 1032; port++) {
		const struct packet reply = {ACK, VIP, 80, CLIENT, port};
		int peer = peer_for((struct packet){SYN, CLIENT, port, VIP, 80});

		assert_int_equal(peer_for((struct packet){ACK, CLIENT, port, VIP, 80}), peer);
		assert_int_equal(
			peer_for((struct packet){UNREACHABLE, OUTSIDER, 0, VIP, .inner = &reply}),
			peer);
		count += peer == 1;
	}
	return count;
}

static void test_spread(void **state)
{
	(void)state;
	fixture_add(&f, wire_address(VIP), PORTS(80), PORTS(8080));
	install_spread();
	assert_in_range(count_first_peer(), 8, 24);
	peer_for((struct packet){UDP, CLIENT, 1000, VIP, 80});
	assert_non_null(
		strstr(wire_send((struct packet){ACK, CLIENT, 1000, VIP, 80, ROUTER, 0x8000}),
		       "urgent 0x3fff via peer"));

	EXPECT("SYN client:1000 > vip:81 via router", SYN, CLIENT, 1000, VIP, 81);
	EXPECT("SYN client:1000 > vip:80 via router", SYN, CLIENT, 1000, VIP, 80, PEER1);
	EXPECT("ping client > vip via router", PING, CLIENT, 1, VIP);
	EXPECT("fragment client > vip via router", FRAGMENT, CLIENT, 1000, VIP, 80);
	expire_lease("netdev");
	EXPECT("SYN client:1000 > vip:80 via router", SYN, CLIENT, 1000, VIP, 80);
}

static void test_spread_with_affinity(void **state)
{
	size_t skipped;

	(void)state;
	fixture_add(&f, wire_address(VIP), PORTS(80) ",'sessionAffinity':'ClientIP'", PORTS(8080));
	f.vips[0].shares = &(struct announce_share){"peer1", 1};
	f.vips[0].n_shares = 1;
	assert_null(spread_build(&f.view, &skipped));
}

/* A strict peer gets only the IPv4 packets that have arrived on the interface that leads to it. */
static void test_spread_with_strict_rp_filter(void **state)
{
	(void)state;
	fixture_add(&f, wire_address(VIP), PORTS(80), PORTS(8080));
	peers[0].strict_rp_filter = peers[1].strict_rp_filter = true;
	install_spread();
	assert_in_range(count_first_peer(), 8, 24);
	peers[0].ifindex4 = peers[1].ifindex4 = if_nametoindex("lo");
	install_spread();
	if (ipv6)
		assert_in_range(count_first_peer(), 8, 24);
	else
		EXPECT("SYN client:1000 > vip:80 via router", SYN, CLIENT, 1000, VIP, 80);
}

/*
 * After an edit, two Services on a shared IP claim the same port until the operator separates them.
 * That must not make the kernel reject the table of all Services.
 */
static void test_spread_contested_port(void **state)
{
	(void)state;
	static const struct announce_share other = {"peer1", 1};

	fixture_add(&f, wire_address(VIP), PORTS(80), PORTS(8080));
	fixture_add(&f, wire_address(VIP), PORTS(80), PORTS(8080))->shares = &other;
	f.vips[1].n_shares = 1;
	install_spread();
	assert_in_range(count_first_peer(), 8, 24);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_vips, setup, teardown),
		cmocka_unit_test_setup_teardown(test_bypass, setup, teardown),
		cmocka_unit_test_setup_teardown(test_sweep, setup, teardown),
		cmocka_unit_test_setup_teardown(test_new_owner, setup, teardown),
		cmocka_unit_test_setup_teardown(test_tracking_node, setup, teardown),
		cmocka_unit_test_setup_teardown(test_path_mtu_errors, setup, teardown),
		cmocka_unit_test_setup_teardown(test_unclaimed_segment_goes_to_kube_proxy, setup,
						teardown),
		cmocka_unit_test_setup_teardown(test_paused_peer, setup, teardown),
		cmocka_unit_test_setup_teardown(test_no_claim_without_a_path, setup, teardown),
		cmocka_unit_test_setup_teardown(test_mark_from_unknown_sender, setup, teardown),
		cmocka_unit_test_setup_teardown(test_flow_source_ranges, setup, teardown),
		cmocka_unit_test_setup_teardown(test_flow_without_source_ranges, setup, teardown),
		cmocka_unit_test_setup_teardown(test_tunnel_port_is_not_forwarded, setup, teardown),
		cmocka_unit_test_setup_teardown(test_spread, setup, teardown),
		cmocka_unit_test_setup_teardown(test_spread_with_affinity, setup, teardown),
		cmocka_unit_test_setup_teardown(test_spread_with_strict_rp_filter, setup, teardown),
		cmocka_unit_test_setup_teardown(test_spread_contested_port, setup, teardown),
	};

	netns_require();
	int failed = cmocka_run_group_tests_name("IPv4", tests, NULL, NULL);

	ipv6 = true;
	return failed ? failed : cmocka_run_group_tests_name("IPv6", tests, NULL, NULL);
}
