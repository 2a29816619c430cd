/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Return gateways in the real kernel: which path replies take, which routing rules and routes
 * change, and which requests the helper rejects. peer1 and peer2 act as the gateways.
 */
#include <net/if.h>

#include "speaker/dataplane/kernel/reconciler.h"
#include "speaker/dataplane/kernel/routing.h"
#include "speaker/dataplane/kernel/tickle.h"
#include "speaker/dataplane/protocol/protocol.h"
#include "speaker/dataplane/rules/tables.h"
#include "tests/unit/speaker/dataplane/dataplane_fixture.h"
#include "tests/unit/support/netns.h"
#include "tests/unit/support/wire.h"

#define EXPECT(output, ...) assert_string_equal(wire_send((struct packet){__VA_ARGS__}), output)
#define ENTRIES             "ip -4 rule; ip -6 rule; ip route show table all"
#define PORTS               "'ports':[{'port':80}]"

static struct fixture f;
static struct return_gateway gateways[RETURN_SLOTS + 1];
static struct nfnetlink netlink;
static struct reconciler table;
static struct routing routing;

static int setup(void **state)
{
	netns_setup(state);
	f = (struct fixture){
		.view = {"node", .gateways = gateways, .node_links = {if_nametoindex("eth0")}}};
	routing = (struct routing){0};
	reconciler_init(&table, &return_table, &netlink);
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	fixture_fini(&f);
	routes_fini(&routing.plan);
	reconciler_fini(&table);
	nfnetlink_close(&netlink);
	return 0;
}

static struct ip add_gateway(const char *ip)
{
	gateways[f.view.n_gateways++] = (struct return_gateway){
		ip_of(ip), strchr(ip, ':') ? 64 : 24, if_nametoindex("eth0"), "eth0", "pool"};
	return ip_of(ip);
}

static void apply(void)
{
	assert_int_equal(routing_apply(&routing, &f.view), 0);
	assert_true(reconciler_apply(&table, return_build(&f.view, &routing.plan), 1) >= 0);
}

static void restart(void)
{
	routes_fini(&routing.plan);
	routing = (struct routing){0};
}

/* Sends a SYN to the VIP, which is local and has no listener, and checks the path of the reset. */
static void expect_reply(enum host from, const char *name, uint16_t port, const char *via)
{
	static uint16_t source = 1000;
	_cleanup_free_ char *want =
		xasprintf("RST vip:%u > %s:%u via %s", port, name, ++source, via);

	EXPECT(want, SYN, from, source, VIP, port);
}

static void expect_tickle(uint32_t mark, const char *output)
{
	const struct tcp_segment ack = {.src = ip_of(wire_address(VIP)),
					.dst = ip_of(wire_address(CLIENT)),
					80,
					999,
					.flags = SEGMENT_ACK};

	assert_int_equal(tickle_send(&ack, mark), 0);
	EXPECT(output, RST, CLIENT, 1, NODE, 1);
}

static void check_paths(bool ipv6)
{
	wire_open(ipv6);
	_cleanup_free_ char *command = xasprintf("ip route add local %s dev lo", wire_address(VIP));
	struct dataplane_vip *vip = fixture_add(&f, wire_address(VIP), PORTS, PORTS);

	shell(command);
	expect_reply(CLIENT, "client", 80, "router");
	vip->gateway = add_gateway(wire_address(PEER1));
	apply();
	expect_reply(CLIENT, "client", 80, "peer1");
	expect_reply(CLIENT, "client", 22, "peer1");
	expect_reply(PEER2, "peer2", 80, "peer2");
	expect_tickle(RETURN_TRACKED, "ACK vip:80 > client:999 via peer1");
	expect_tickle(0, "ACK vip:80 > client:999 via router");

	vip->gateway = add_gateway(wire_address(PEER2));
	vip->is_node_ip = true;
	apply();
	expect_reply(CLIENT, "client", 80, "peer2");
	expect_reply(CLIENT, "client", 22, "router");

	shell(ipv6 ? "nft list ruleset; nft flush set ip6 metallb-return lease"
		   : "nft list ruleset; nft flush set ip metallb-return lease");
	expect_reply(CLIENT, "client", 80, "router");
	wire_close();
}

static void test_paths(void **state)
{
	(void)state;
	check_paths(false);
	check_paths(true);
}

static void test_ownership(void **state)
{
	(void)state;
	shell("ip route add blackhole default table 7900; ip rule add pref 901 fwmark 1 lookup "
	      "7901");
	add_gateway("10.0.0.2");
	add_gateway("10.0.0.3");
	add_gateway("10.0.0.2");
	f.view.node_links[0] = 0;
	apply();
	assert_int_equal(routing.plan.n, 8);
	expect_output(ENTRIES, true, "default via 10.0.0.3 dev eth0 table 7903 proto 177");

	/* A new speaker keeps a gateway's table, although a lower one becomes free. */
	restart();
	f.view.gateways = &gateways[1];
	f.view.n_gateways = 1;
	apply();
	expect_output(ENTRIES, true, "default via 10.0.0.3 dev eth0 table 7903");
	expect_output(ENTRIES, false, "7902");

	shell("ip link set eth0 down");
	routing_repair(&routing);
	assert_non_null(strstr(routing.problem, "failed to add a route"));
	shell("ip link set eth0 up; ip rule flush protocol 177");
	routing_repair(&routing);
	assert_string_equal(routing.problem, "");
	expect_output(ENTRIES, true, "default via 10.0.0.3 dev eth0 table 7903");
	expect_output(ENTRIES, true, "901:\tfrom all fwmark 0x1703/0x3f1f lookup 7903");

	restart();
	assert_int_equal(routing_apply(&routing, &(struct dataplane_view){0}), 0);
	expect_output(ENTRIES, false, "proto 177");
	expect_output(ENTRIES, true, "blackhole default table 7900");
	expect_output(ENTRIES, true, "fwmark 0x1 lookup 7901");
}

static void add_gateways(int count)
{
	for (int i = 0; i < count; i++) {
		_cleanup_free_ char *ip = xasprintf("10.0.0.%d", 100 + i);

		add_gateway(ip);
	}
}

static void test_too_many_gateways(void **state)
{
	(void)state;
	add_gateways(RETURN_SLOTS + 1);
	apply();
	assert_string_equal(routing.problem,
			    "none of the 31 routing tables is free for 10.0.0.131");
	expect_output(ENTRIES, true, "fwmark 0x171e/0x3f1f lookup 7930");
}

/* ---- other programs' marks ---- */

/* Packet marks from the programs' sources. A program may add any combination of `any_bits`. */
static const struct {
	const char *program;
	uint32_t mark, any_bits;
} foreign_marks[] = {
	/* Cilium: an identity (bits 16 to 31), an IPsec key (12 to 15), a type, and a cluster ID */
	{"Cilium", 0x000, 0xfffff0ff}, {"Cilium", 0x200, 0xfffff0ff},
	{"Cilium", 0x300, 0xfffff0ff}, {"Cilium", 0x400, 0xfffff0ff},
	{"Cilium", 0x500, 0xfffff0ff}, {"Cilium", 0x800, 0xfffff7ff},
	{"kube-proxy", 0, 0xc000},     {"Calico", 0, 0xffff0000},
	{"kube-router", 0, 0x30000},   {"Tailscale", 0, 0xff0000},
	{"KubeSpan", 0, 0x60},         {"the portmap plugin", 0, 0x2000},
	{"wg-quick", 51820},           {"Istio", 1337},
};

/* Routing rules of other programs. */
static const struct {
	const char *program;
	uint32_t mark, mask;
} foreign_rules[] = {
	{"Cilium", 0x200, 0xf00}, {"Cilium", 0xa00, 0xf00},         {"Cilium", 0xb00, 0xf00},
	{"Cilium", 0xd00, 0xf00}, {"Cilium", 0xe00, 0xf00},         {"Cilium", 0x80, 0x80},
	{"KubeSpan", 0x40, 0x60}, {"Tailscale", 0x80000, 0xff0000}, {"Calico", 0x100000, 0x100000},
};

static void check_rule(const struct route_entry *rule)
{
	for (size_t i = 0; i < ARRAY_SIZE(foreign_marks); i++)
		if (((foreign_marks[i].mark ^ rule->mark) & rule->mask &
		     ~foreign_marks[i].any_bits) == 0)
			fail_msg("fwmark %#x/%#x matches packets of %s", rule->mark, rule->mask,
				 foreign_marks[i].program);
	for (size_t i = 0; i < ARRAY_SIZE(foreign_rules); i++)
		if ((rule->mark & foreign_rules[i].mask) == foreign_rules[i].mark)
			fail_msg("a rule of %s matches %#x", foreign_rules[i].program, rule->mark);
	/* These bits of kube-proxy, KubeSpan, Calico and Tailscale must survive on a reply. */
	assert_int_equal(rule->mask & 0xffffc060, 0);
}

static void test_foreign_marks(void **state)
{
	(void)state;
	add_gateways(RETURN_SLOTS);
	f.view.node_links[0] = 0;
	apply();
	assert_int_equal(routing.plan.n, 4 * RETURN_SLOTS);
	for (size_t i = 0; i < routing.plan.n; i++)
		if (routing.plan.entries[i].is_rule)
			check_rule(&routing.plan.entries[i]);
	/* The kernel agrees, for a pod's packet with each Cilium cluster ID. */
	expect_output("for id in $(seq 0 255); do echo route get 198.51.100.7 mark "
		      "$((0x30390f00 + id)); done | ip -batch -",
		      false, "table 79");
	expect_output("ip route get 198.51.100.7 mark 0x30391704", true, "table 7904");
}

/* A request keeps its foreign mark, and a reply keeps the bits outside our mask. */
static void test_foreign_marks_survive(void **state)
{
	(void)state;
	wire_open(false);
	fixture_add(&f, wire_address(VIP), PORTS, PORTS)->gateway =
		add_gateway(wire_address(PEER1));
	apply();
	shell("nft 'add table t; add chain t in { type filter hook prerouting priority -400; };"
	      "add rule t in meta mark set 0x30392f64;"
	      "add chain t out { type filter hook postrouting priority 0; };"
	      "add rule t out tcp dport 80 meta mark != 0x30392f64 drop;"
	      "add rule t out tcp sport 80 meta mark != 0x30390060 drop'");
	EXPECT("SYN client:1000 > vip:80 via router", SYN, CLIENT, 1000, VIP, 80);
	EXPECT("SYN-ACK vip:80 > client:1000 via peer1", SYN_ACK, VIP, 80, CLIENT, 1000);
	EXPECT("SYN pod1:1000 > client:80 via router", SYN, POD1, 1000, CLIENT, 80);
	wire_close();
}

/* ---- requests ---- */

static bool is_accepted(struct return_gateway gateway)
{
	_cleanup_(arena_freep) struct arena *a = arena_new();
	_cleanup_(buf_fini) struct buf data = {0};
	struct dataplane_request q = {DATAPLANE_APPLY,
				      .actions = {[FEATURE_RETURN] = FEATURE_UPDATE},
				      .view = {"node", .gateways = &gateway, .n_gateways = 1}};

	dataplane_request_encode(&q, &data);
	return dataplane_request_decode(data.data, data.len, a, &q);
}

static void test_validation(void **state)
{
	const struct ip ip = ip_of("10.0.0.2");
	const struct return_gateway good = {ip, 24, 2, "eth0", ""},
				    bad[] = {{{0}, 24, 2, "eth0", ""},
					     {ip_of("127.0.0.1"), 8, 1, "lo", ""},
					     {ip_of("ff02::1"), 64, 2, "eth0", ""},
					     {ip, 0, 2, "eth0", ""},
					     {ip, 33, 2, "eth0", ""},
					     {ip, 24, 0, "eth0", ""},
					     {ip, 24, 2, "", ""},
					     {ip, 24, 2, "eth0", "", &(struct prefix){ip, 0}, 1},
					     {ip, 24, 2, "eth0", "",
					      &(struct prefix){ip_of("fd00::"), 16}, 1}};

	(void)state;
	assert_true(is_accepted(good));
	for (size_t i = 0; i < ARRAY_SIZE(bad); i++)
		assert_false(is_accepted(bad[i]));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_paths, setup, teardown),
		cmocka_unit_test_setup_teardown(test_ownership, setup, teardown),
		cmocka_unit_test_setup_teardown(test_too_many_gateways, setup, teardown),
		cmocka_unit_test_setup_teardown(test_foreign_marks, setup, teardown),
		cmocka_unit_test_setup_teardown(test_foreign_marks_survive, setup, teardown),
		cmocka_unit_test(test_validation),
	};

	netns_require();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
