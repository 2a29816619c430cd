/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests the parts of the data plane that talk to the kernel: the reconciler, the self-test, the
 * VXLAN interface and the detection of the service proxy.
 */
#include <errno.h>
#include <fcntl.h>
#include <libmnl/libmnl.h>
#include <net/if.h>
#include <unistd.h>

#include "metallb/sockaddr.h"
#include "speaker/dataplane/kernel/proxy.h"
#include "speaker/dataplane/kernel/reconciler.h"
#include "speaker/dataplane/kernel/selftest.h"
#include "speaker/dataplane/kernel/vxlan.h"
#include "speaker/dataplane/protocol/tunnel.h"
#include "speaker/dataplane/rules/tables.h"
#include "tests/unit/speaker/dataplane/dataplane_fixture.h"
#include "tests/unit/support/netns.h"
#include "tests/unit/support/wire.h"

#define S   USEC_PER_SEC
#define WEB "'ports':[{'port':80}]"

static struct fixture f;
static struct nfnetlink netlink;
static struct reconciler table;
static struct vxlan vxlan;

static int setup(void **state)
{
	netns_setup(state);
	f = (struct fixture){0};
	fixture_add(&f, "192.0.2.1", WEB, WEB);
	reconciler_init(&table, &vips_table, &netlink);
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	fixture_fini(&f);
	reconciler_fini(&table);
	vxlan_fini(&vxlan);
	nfnetlink_close(&netlink);
	return 0;
}

/* ---- reconciler ---- */

#define LIST_LEASE  "nft list set ip metallb-vips lease"
#define FLUSH_LEASE "nft flush set ip metallb-vips lease"

static int apply(usec_t now)
{
	return reconciler_apply(&table, vips_build(&f.view), now);
}

static void test_updates(void **state)
{
	(void)state;
	shell("nft 'add table ip metallb-vips; add table ip6 metallb-vips;"
	      "add table netdev metallb-vips; add table ip other'");
	reconciler_read(&table);
	reconciler_renew(&table, S);
	assert_false(table.synced);
	expect_output("nft list tables", true, "netdev metallb-vips");

	assert_int_equal(apply(S), 1);
	assert_true(table.synced);
	expect_output("nft list tables | sort | xargs", true,
		      "table ip metallb-vips table ip other\n");
	assert_int_equal(apply(S), 0);

	f.vips[0].ip = ip_of("192.0.2.2");
	assert_int_equal(apply(S), 0);
	expect_output("nft list set ip metallb-vips vips", true, "{ 192.0.2.2 }");

	/* The incremental update fails, because the element that it deletes is missing. */
	shell("nft flush set ip metallb-vips vips");
	f.vips[0].ip = ip_of("192.0.2.3");
	assert_int_equal(apply(S), 1);
	expect_output("nft list set ip metallb-vips vips", true, "{ 192.0.2.3 }");

	assert_int_equal(reconciler_apply(&table, NULL, S), 1);
	assert_false(nfnetlink_exists(&netlink, NFPROTO_IPV4, "metallb-vips", NULL));
	assert_int_equal(reconciler_apply(&table, NULL, S), 0);
}

static void test_lease(void **state)
{
	(void)state;
	apply(S);
	expect_output(LIST_LEASE, true, "timeout 5m");
	shell(FLUSH_LEASE);
	reconciler_renew(&table, 61 * S - 1);
	apply(61 * S - 1);
	expect_output(LIST_LEASE, false, "timeout 5m");
	reconciler_renew(&table, 61 * S);
	expect_output(LIST_LEASE, true, "timeout 5m");

	shell("nft flush ruleset");
	reconciler_renew(&table, 121 * S);
	assert_false(table.synced);
}

static void test_deleted_table(void **state)
{
	(void)state;
	fixture_add(&f, "2001:db8::1", WEB, WEB);
	apply(S);
	reconciler_read(&table);
	assert_true(table.synced);
	shell("nft delete table ip6 metallb-vips");
	reconciler_read(&table);
	assert_false(table.synced);
	assert_int_equal(apply(S), 1);
	expect_output("nft list set ip6 metallb-vips lease", true, "timeout 5m");
}

static void test_rejected_update(void **state)
{
	(void)state;
	apply(S);
	set_net_admin(false);
	reconciler_read(&table); /* A failed dump is no evidence of a deleted table. */
	assert_true(table.synced);
	f.vips[0].announced = true;
	assert_int_equal(apply(S), -EPERM);
	assert_true(table.synced);

	/* The last good table is still the base for updates. */
	set_net_admin(true);
	assert_int_equal(apply(S), 0);
	expect_output("nft list set ip metallb-vips announced", true, "192.0.2.1");
}

/* The kernel reports an error for each of these requests, which overflows the receive queue. */
static void test_many_errors(void **state)
{
	_cleanup_(buf_fini) struct buf batch = {0};

	(void)state;
	nft_batch_begin(&batch);
	for (int i = 0; i < 2000; i++)
		nft_add_chain(&(struct nft){&batch, "missing", NFPROTO_IPV4}, "chain");
	nft_batch_end(&batch);
	assert_int_equal(nfnetlink_send(&netlink, &batch), -ENOENT);
	assert_int_equal(nfnetlink_check_conntrack(&netlink), 0);
}

static void ping_vip(bool ipv6, uint16_t id)
{
	wire_open(ipv6);
	assert_string_equal(wire_send((struct packet){PING, CLIENT, id, VIP}),
			    "pong vip > client via router");
	wire_close();
}

/* The totals add up both families, and keep counting when the kernel's counters restart. */
static void test_counters(void **state)
{
	(void)state;
	assert_int_equal(table.totals[VIP_PING], 0);
	assert_int_equal(table.totals[VIP_DROPPED], 0);
	fixture_add(&f, "2001:db8::1", WEB, WEB);
	apply(S);
	ping_vip(false, 1);
	ping_vip(true, 1);
	reconciler_read(&table);
	reconciler_read(&table);
	assert_int_equal(table.totals[VIP_PING], 2);

	shell("nft reset counters");
	ping_vip(false, 2);
	reconciler_read(&table);
	assert_int_equal(table.totals[VIP_PING], 3);

	ping_vip(false, 3);
	f.view.self4 = ip_of("10.0.0.1");
	assert_int_equal(apply(S), 1);
	assert_int_equal(table.totals[VIP_PING], 4);
	for (uint16_t id = 4; id < 7; id++)
		ping_vip(false, id);
	reconciler_read(&table);
	assert_int_equal(table.totals[VIP_PING], 7);
	assert_int_equal(table.totals[VIP_REJECTED], 0);
}

/* ---- netlink framing ---- */

static int count_message(const struct nlmsghdr *message, void *user)
{
	(void)message;
	++*(int *)user;
	return MNL_CB_OK;
}

static void test_message_lengths(void **state)
{
	static const struct {
		uint32_t first,
			second; /* The second message starts at the aligned end of the first. */
		size_t len;
		int messages; /* -1: malformed */
	} cases[] = {
		{16, 16, 0, 0},   {16, 16, 15, 0},  {16, 16, 16, 1},  {16, 16, 32, 2},
		{17, 16, 17, -1}, {17, 16, 20, 1},  {17, 16, 36, 2},  {20, 16, 36, 2},
		{15, 16, 32, -1}, {17, 16, 16, -1}, {16, 17, 32, -1}, {17, 15, 36, -1},
		{20, 17, 36, -1}, {19, 17, 36, -1}, {16, 0, 32, -1},  {16, UINT32_MAX, 32, -1},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		alignas(struct nlmsghdr) uint8_t data[64] = {0};
		int messages = 0;

		memcpy(data, &(struct nlmsghdr){cases[i].first, NLMSG_MIN_TYPE},
		       sizeof(struct nlmsghdr));
		memcpy(data + NLMSG_ALIGN(cases[i].first),
		       &(struct nlmsghdr){cases[i].second, NLMSG_MIN_TYPE},
		       sizeof(struct nlmsghdr));
		int r = netlink_datagram_parse(data, cases[i].len, count_message, &messages);

		if ((r == -EBADMSG ? -1 : messages) != cases[i].messages)
			fail_msg("case %zu: result %d after %d messages", i, r, messages);
	}
}

/* ---- self-test ---- */

/* Drops the TCP segments that match `rule`, in a chain before or after that of the self-test. */
static void add_firewall(int priority, const char *rule)
{
	_cleanup_free_ char *command = xasprintf(
		"nft 'add table inet firewall; add chain inet firewall c { type filter hook "
		"prerouting priority %d; }; add rule inet firewall c %s drop'",
		priority, rule);

	shell(command);
}

static int lowest_free_fd(void)
{
	int fd = open("/dev/null", O_RDONLY | O_CLOEXEC);

	close(fd);
	return fd;
}

/* Polls without advancing the time, because the kernel may deliver the probes asynchronously. */
static void expect_pass(struct selftest *t, usec_t now)
{
	for (int i = 0; i < 1000 && selftest_poll(t, now).flows != 0; i++)
		usleep(2000);
	assert_int_equal(selftest_poll(t, now).base, 0);
	assert_int_equal(selftest_poll(t, now).flows, 0);
	expect_output("nft list tables", false, "metallb");
}

static void test_selftest_passes(void **state)
{
	(void)state;
	add_firewall(-349, "meta l4proto tcp");
	assert_int_equal(nfnetlink_check_conntrack(&netlink), 0);
	int fd = lowest_free_fd();
	struct selftest *t = selftest_new(&netlink, true, S);

	expect_pass(t, S);
	assert_int_equal(lowest_free_fd(), fd);
	set_net_admin(false);
	expect_pass(t, 100 * S); /* A pass is final. */
	selftest_free(t);
	assert_null(selftest_free(NULL));
}

static void test_selftest_without_ipv6(void **state)
{
	(void)state;
	shell("echo 1 >/proc/sys/net/ipv6/conf/lo/disable_ipv6");
	struct selftest *t = selftest_new(&netlink, true, S);

	expect_pass(t, S);
	selftest_free(t);
}

static void test_selftest_without_loopback(void **state)
{
	(void)state;
	shell("ip address flush lo");
	struct selftest *t = selftest_new(&netlink, false, S);

	expect_pass(t, S);
	selftest_free(t);
	t = selftest_new(&netlink, true, S);
	assert_int_equal(selftest_poll(t, S).flows, -EADDRNOTAVAIL);
	selftest_free(t);
}

static void test_selftest_loses_copies(void **state)
{
	static const char *const rules[] = {"meta nfproto ipv4 tcp urgptr != 0",
					    "meta nfproto ipv6 tcp urgptr != 0"};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(rules); i++) {
		add_firewall(-351, rules[i]);
		struct selftest *t = selftest_new(&netlink, true, S);

		assert_int_equal(selftest_poll(t, 6 * S - 1).flows, -EINPROGRESS);
		assert_int_equal(selftest_poll(t, 6 * S).flows, -ENOMSG);
		expect_output("nft list tables", false, "metallb");
		shell("nft flush ruleset");
		expect_pass(t, 6 * S);
		selftest_free(t);
	}
}

/*
 * If copies lose their mark, the self-test copies them again, until its rate limit ends the loop.
 */
static void test_selftest_loses_marks(void **state)
{
	(void)state;
	add_firewall(-351, "tcp urgptr set 0 tcp dport 0");
	struct selftest *t = selftest_new(&netlink, true, S);

	expect_output("nft list ruleset", true, "limit rate over 10/second burst 10 packets");
	assert_int_equal(selftest_poll(t, 6 * S).flows, -ENOMSG);
	selftest_poll(t, 6 * S);
	selftest_free(t);
	expect_output("nft list tables", false, "metallb");
}

static void test_selftest_without_privileges(void **state)
{
	(void)state;
	set_net_admin(false);
	struct selftest *t = selftest_new(&netlink, true, S);

	assert_int_equal(nfnetlink_check_conntrack(&netlink), -EPERM);
	set_net_admin(true);
	assert_int_equal(selftest_poll(t, 6 * S - 1).base, -EPERM);
	assert_int_equal(selftest_poll(t, 6 * S - 1).flows, -EINPROGRESS);
	expect_pass(t, 6 * S);
	selftest_free(t);
}

/* ---- VXLAN ---- */

#define SHOW_LINK "ip -details link show " TUNNEL_NAME

static struct flow_peer routed_peer(const char *local, const char *remote, uint8_t number)
{
	return (struct flow_peer){"",
				  tunnel_address(IP_V4, number),
				  .local = ip_of(local),
				  .remote = ip_of(remote),
				  .n_macs = 1,
				  .macs = {{{2, 0, 0, 0, 1, number}}}};
}

static void test_vxlan_over_ipv4(void **state)
{
	struct flow_peer peers[] = {routed_peer("10.0.0.1", "10.9.0.2", 0),
				    {"on-link", ip_of("10.0.0.2"), ip_of("fd00::2")},
				    routed_peer("10.0.0.1", "10.9.0.3", 2)};
	const struct dataplane_view v = {"c", .peers = peers, .n_peers = 3};

	(void)state;
	assert_int_equal(vxlan_apply(&vxlan, &v), 0);
	expect_output(SHOW_LINK, true, "NOARP,UP,LOWER_UP> mtu 65450");
	expect_output(SHOW_LINK, true, "link/ether 02:ef:01:86:4c:de");
	expect_output(SHOW_LINK, true, "vxlan id 7948 local 10.0.0.1 ");
	expect_output(SHOW_LINK, true, "dstport 7948 ");
	expect_output(SHOW_LINK, true, " nolearning ");
	expect_output("ip address show " TUNNEL_NAME, true, "127.77.0.1/32 scope host");
	expect_output("cat /proc/sys/net/ipv4/conf/" TUNNEL_NAME "/rp_filter", true, "2");
	expect_output("ip route", true,
		      "169.254.77.0/24 dev " TUNNEL_NAME " proto static scope link");
	expect_output("ip -6 route", false, "fdca:");
	expect_output("ip -4 neighbor show dev " TUNNEL_NAME " | sort | xargs", true,
		      "169.254.77.1 lladdr 02:00:00:00:01:00 PERMANENT "
		      "169.254.77.3 lladdr 02:00:00:00:01:02 PERMANENT\n");
	expect_output("bridge fdb show dev " TUNNEL_NAME " | sort | xargs", true,
		      "02:00:00:00:01:00 dst 10.9.0.2 self permanent "
		      "02:00:00:00:01:02 dst 10.9.0.3 self permanent\n");
}

static void test_vxlan_over_ipv6(void **state)
{
	struct flow_peer peer = routed_peer("fd00::1", "fd09::2", 0);

	(void)state;
	peer.v4 = ip_of("10.0.0.2");
	peer.v6 = tunnel_address(IP_V6, 0);
	assert_int_equal(
		vxlan_apply(&vxlan, &(struct dataplane_view){"c", .peers = &peer, .n_peers = 1}),
		0);
	expect_output(SHOW_LINK, true, "mtu 1430");
	expect_output(SHOW_LINK, true, "local fd00::1 ");
	expect_output("ip address show " TUNNEL_NAME, false, "inet6");
	expect_output("ip -6 route", true, "fdca:38a3:65d3::/64 dev " TUNNEL_NAME);
	expect_output("ip neighbor show dev " TUNNEL_NAME, true,
		      "fdca:38a3:65d3::1 lladdr 02:00:00:00:01:00");
	expect_output("ip neighbor show dev " TUNNEL_NAME, false, "10.0.0.2");
}

static void test_vxlan_changes(void **state)
{
	struct flow_peer peer = routed_peer("10.0.0.1", "10.9.0.2", 0);
	struct dataplane_view v = {"c", .peers = &peer, .n_peers = 1};

	(void)state;
	assert_false(vxlan_is_missing(&vxlan));
	shell("ip link add " TUNNEL_NAME " type vxlan id 1 dstport 1");
	assert_int_equal(vxlan_apply(&vxlan, &v), 0);
	unsigned ifindex = if_nametoindex(TUNNEL_NAME);

	assert_int_equal(vxlan_apply(&vxlan, &v), 0);
	assert_int_equal(if_nametoindex(TUNNEL_NAME), ifindex);
	assert_false(vxlan_is_missing(&vxlan));

	/* The local endpoint is not part of the nftables rules. */
	peer.local = ip_of("10.0.0.9");
	assert_int_equal(vxlan_apply(&vxlan, &v), 0);
	expect_output(SHOW_LINK, true, "local 10.0.0.9 ");

	shell("ip link delete " TUNNEL_NAME);
	assert_true(vxlan_is_missing(&vxlan));
	set_net_admin(false);
	assert_int_equal(vxlan_apply(&vxlan, &v), -EPERM);
	set_net_admin(true);
	assert_int_equal(vxlan_apply(&vxlan, &v), 0);
	assert_int_not_equal(if_nametoindex(TUNNEL_NAME), 0);

	v.n_peers = 0;
	assert_int_equal(vxlan_apply(&vxlan, &v), 0);
	assert_int_equal(if_nametoindex(TUNNEL_NAME), 0);
	assert_false(vxlan_is_missing(&vxlan));
	assert_int_equal(vxlan_delete(&vxlan), 0);
}

/* ---- service proxy ---- */

static void test_proxy(void **state)
{
	static const char *const chains[][2] = {
		{"ip nat", "KUBE-SERVICES"},
		{"ip6 nat", "KUBE-SERVICES"},
		{"ip kube-proxy", "services"},
		{"ip6 kube-proxy", "services"},
	};

	(void)state;
	shell("nft 'add table ip nat; add chain ip nat CILIUM_PRE_nat'");
	assert_non_null(strstr(proxy_check(&netlink), "no kube-proxy"));
	for (size_t i = 0; i < ARRAY_SIZE(chains); i++) {
		_cleanup_free_ char *command =
			xasprintf("nft 'flush ruleset; add table %s; add chain %s %s'",
				  chains[i][0], chains[i][0], chains[i][1]);

		shell(command);
		assert_null(proxy_check(&netlink));
	}
	assert_false(proxy_is_ipvs());
	shell("ip link add kube-ipvs0 type veth peer name bpfin.cali");
	assert_true(proxy_is_ipvs());
	assert_non_null(strstr(proxy_check(&netlink), "Calico"));
}

static void test_replaced_proxy(void **state)
{
	static const struct {
		const char *ip;
		uint16_t port;
		bool replaced;
	} listeners[] = {
		{"127.0.0.1", 10250, true}, {"127.0.0.1", 10249, false}, {"::", 10256, false}};

	(void)state;
	assert_false(proxy_is_replaced());
	shell("ip link add cilium_host type veth peer name cilium_net");
	for (size_t i = 0; i < ARRAY_SIZE(listeners); i++) {
		const struct ip ip = ip_of(listeners[i].ip);
		struct sockaddr_storage address;
		socklen_t len = sockaddr_from_ip(&ip, listeners[i].port, &address);
		int fd = socket(address.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);

		assert_int_equal(bind(fd, (struct sockaddr *)&address, len), 0);
		assert_int_equal(listen(fd, 1), 0);
		assert_int_equal(proxy_is_replaced(), listeners[i].replaced);
		close(fd);
	}
}

/* This kernel has every expression, or netns_require() would have skipped the tests. */
static void test_no_expression_is_missing(void **state)
{
	(void)state;
	assert_int_equal(selftest_missing_expressions(&netlink), 0);
	expect_output("nft list tables", false, "metallb");
}

/* Reading a legacy iptables table creates it in this namespace. */
static bool create_legacy_table(int family, const char *name)
{
	struct {
		char name[32];
		unsigned int fields[13];
	} info = {0}; /* struct ipt_getinfo, whose header conflicts with net/if.h */
	socklen_t len = sizeof(info);
	int fd = socket(family, SOCK_RAW | SOCK_CLOEXEC, IPPROTO_RAW);

	snprintf(info.name, sizeof(info.name), "%s", name);
	bool created = getsockopt(fd, family == AF_INET ? SOL_IP : SOL_IPV6, 64, &info, &len) == 0;

	close(fd);
	return created;
}

static void test_legacy_proxy(void **state)
{
	for (int ipv6 = 0; ipv6 < 2; ipv6++) {
		int family = ipv6 ? AF_INET6 : AF_INET;

		nfnetlink_close(&netlink);
		netns_setup(state);
		create_legacy_table(family, "filter");
		assert_non_null(proxy_check(&netlink));
		if (!create_legacy_table(family, "nat")) {
			puts("not run: test_legacy_proxy: the kernel lacks legacy iptables");
			skip();
		}
		create_legacy_table(family, "mangle");
		assert_null(proxy_check(&netlink));
		shell("ip link add cilium_host type veth peer name cilium_net");
		assert_non_null(proxy_check(&netlink));
	}
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_updates),
		TEST(test_lease),
		TEST(test_deleted_table),
		TEST(test_rejected_update),
		TEST(test_many_errors),
		TEST(test_counters),
		cmocka_unit_test(test_message_lengths),
		TEST(test_selftest_passes),
		TEST(test_selftest_without_ipv6),
		TEST(test_selftest_without_loopback),
		TEST(test_selftest_loses_copies),
		TEST(test_selftest_loses_marks),
		TEST(test_selftest_without_privileges),
		TEST(test_vxlan_over_ipv4),
		TEST(test_vxlan_over_ipv6),
		TEST(test_vxlan_changes),
		TEST(test_proxy),
		TEST(test_replaced_proxy),
		TEST(test_no_expression_is_missing),
		TEST(test_legacy_proxy),
	};

	netns_require();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
