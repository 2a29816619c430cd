/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The default gateways that netlink reports, against the real kernel.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include <ev.h>

#include "metallb/buf.h"
#include "metallb/xalloc.h"
#include "speaker/net/netlink.h"
#include "tests/unit/support/netns.h"

static void on_change(void *user)
{
	(void)user;
}

/* The kernel queues notifications before `ip` exits, and each part of a dump on request. */
static void expect_gateways(struct ev_loop *loop, const struct links *links, const char *expected)
{
	_cleanup_(buf_fini) struct buf found = {0};
	char text[IP_STR_MAX];
	size_t n;

	for (int i = 0; i < 10; i++)
		ev_run(loop, EVRUN_NOWAIT);
	const struct ip *gateways = links_gateways(links, &n);

	for (size_t i = 0; i < n; i++)
		buf_printf(&found, "%s%s", i ? " " : "", ip_format(&gateways[i], text));
	assert_string_equal(buf_str(&found), expected);
}

static void test_gateways(void **state)
{
	static const struct {
		const char *command, *gateways;
	} steps[] = {
		{"ip route add 10.7.0.0/16 via 10.0.0.7; ip route add blackhole 10.8.0.0/16",
		 "10.0.0.254"},
		{"ip route replace default via 10.0.0.2", "10.0.0.2"},
		{"ip route add default via 10.0.0.2 metric 5; ip route del default metric 5",
		 "10.0.0.2"},
		{"ip route replace default nexthop via 10.0.0.3 nexthop via 10.0.0.4",
		 "10.0.0.3 10.0.0.4"},
		{"ip route del default; ip route add default via 10.0.0.5 table 7", "10.0.0.5"},
		{"ip -6 route add default via fd00::9; ip -6 route add default via fe80::1 dev "
		 "eth0 metric 9",
		 "10.0.0.5 fd00::9"},
		{"ip route del default table 7; ip -6 route del default via fd00::9", ""},
	};
	struct ev_loop *loop = ev_loop_new(0);
	struct links *links = links_new(NULL, NULL);
	struct netlink *netlink;

	(void)state;
	shell("ip -6 route flush exact ::/0");
	assert_int_equal(netlink_new(loop, links, on_change, NULL, &netlink), 0);
	for (size_t i = 0; i < ARRAY_SIZE(steps); i++) {
		shell(steps[i].command);
		expect_gateways(loop, links, steps[i].gateways);
	}
	netlink_free(netlink);
	links_free(links);
	ev_loop_destroy(loop);
}

static void test_best_gateway(void **state)
{
	static const struct {
		const char *command;
		enum ip_family family;
		const char *interface, *gateway;
	} steps[] = {
		{"ip route del default; ip route add default via 10.0.0.5 table 7", IP_V4, "", "%"},
		{"ip route add default via 10.0.0.2 metric 20", IP_V4, "", "10.0.0.2%eth0"},
		{"ip route add default via 10.5.0.9 metric 10", IP_V4, "", "10.5.0.9%up1"},
		{"true", IP_V4, "eth0", "10.0.0.2%eth0"},
		{"true", IP_V4, "", "10.5.0.9%up1"},
		{"ip link set tor1 down; until ip link show up1 | grep -q NO-CARRIER; do :; done",
		 IP_V4, "", "10.0.0.2%eth0"},
		{"ip link set tor1 up; until ip link show up1 | grep -q 'state UP'; do :; done",
		 IP_V4, "", "10.5.0.9%up1"},
		/* The kernel deletes these routes without a notification. */
		{"ip link set up1 down; ip link set up1 up", IP_V4, "", "10.0.0.2%eth0"},
		{"until ip link show up1 | grep -q 'state UP'; do :; done; ip route add default "
		 "via 10.5.0.9 metric 10",
		 IP_V4, "", "10.5.0.9%up1"},
		{"ip -4 address flush dev up1; ip address add 10.5.0.1/24 dev up1", IP_V4, "",
		 "10.0.0.2%eth0"},
		/* Among equal routes, the current gateway stays. */
		{"ip route add default nexthop via 10.5.0.8 nexthop via 10.5.0.7", IP_V4, "",
		 "10.5.0.7%up1"},
		{"ip route replace default nexthop via 10.0.0.3 nexthop via 10.5.0.7", IP_V4, "",
		 "10.5.0.7%up1"},
		{"true", IP_V4, "eth0", "10.0.0.3%eth0"},
		{"ip -4 route flush exact 0/0", IP_V4, "", "10.0.0.3%eth0"},
		{"ip -6 route add default via fe80::1 dev eth0", IP_V6, "", "fe80::1%eth0"},
		{"ip -6 route replace default via fe80::1 dev up1", IP_V6, "", "fe80::1%up1"},
		/* Router advertisements create such routes, which the kernel does not merge. */
		{"ip -6 route flush exact ::/0; ip nexthop add id 1 via fe80::1 dev up1; ip "
		 "nexthop add id 2 via fe80::2 dev eth0; "
		 "ip -6 route add default nhid 1; ip -6 route append default nhid 2 pref high",
		 IP_V6, "", "fe80::2%eth0"},
	};
	struct ev_loop *loop = ev_loop_new(0);
	struct links *links = links_new(NULL, NULL);
	struct links_gateway gateway = {0};
	struct netlink *netlink;
	char text[IP_STR_MAX];

	(void)state;
	shell("ip -6 route flush exact ::/0; ip link add up1 up type veth peer name tor1; "
	      "ip link set tor1 up; ip address add 10.5.0.1/24 dev up1; "
	      "until ip link show up1 | grep -q 'state UP'; do :; done");
	assert_int_equal(netlink_new(loop, links, on_change, NULL, &netlink), 0);
	for (size_t i = 0; i < ARRAY_SIZE(steps); i++) {
		shell(steps[i].command);
		for (int k = 0; k < 10; k++)
			ev_run(loop, EVRUN_NOWAIT);
		links_choose_gateway(links, steps[i].family, steps[i].interface, "", &gateway);
		_cleanup_free_ char *found =
			xasprintf("%s%%%s", ip_format(&gateway.ip, text), gateway.interface);

		if (strcmp(found, steps[i].gateway) != 0)
			fail_msg("step %zu: %s instead of %s", i, found, steps[i].gateway);
	}
	netlink_free(netlink);
	links_free(links);
	ev_loop_destroy(loop);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test_setup(test_gateways, netns_setup),
					   cmocka_unit_test_setup(test_best_gateway, netns_setup)};

	netns_require();
	return cmocka_run_group_tests(tests, NULL, NULL);
}
