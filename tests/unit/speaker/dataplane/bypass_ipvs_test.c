/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sends packets through the bypass rules of IPVS mode, for IPv4 and IPv6. A DNAT rule stands in for
 * IPVS, which most test machines lack. tests/kernel/test_ipvs_bypass.py uses the real one.
 */
#include <errno.h>

#include "speaker/dataplane/kernel/host.h"
#include "speaker/dataplane/kernel/reconciler.h"
#include "speaker/dataplane/rules/bypass.h"
#include "tests/unit/speaker/dataplane/dataplane_fixture.h"
#include "tests/unit/support/netns.h"
#include "tests/unit/support/wire.h"

#define PORTS "'ports':[{'name':'t','port':80},{'name':'u','port':80,'protocol':'UDP'}]"

#define EXPECT(output, ...) assert_string_equal(wire_send((struct packet){__VA_ARGS__}), output)

#define SYN_TO_PROXY "SYN client:1000 > pod2:80 via router"
#define UDP_TO_PROXY "UDP client:1000 > pod2:80 via router"

static bool ipv6;
static struct nfnetlink netlink;

static int setup(void **state)
{
	static const char *const dead[] = {"dead"};
	_cleanup_(fixture_fini) struct fixture f = {.view = {.ipvs = true, .dead = {dead, 1}}};
	_cleanup_(reconciler_fini) struct reconciler table = {0};
	_cleanup_(bypass_fini) struct bypass b = {0};

	netns_setup(state);
	wire_open(ipv6);
	_cleanup_free_ char *slice =
		xasprintf(PORTS ",'endpoints':[{'addresses':['%s'],'nodeName':'live'},"
				"{'addresses':['%s'],'nodeName':'dead'}]",
			  wire_address(POD1), wire_address(POD2));

	shell("nft -f - <<END\n"
	      "table inet proxy { chain c { type nat hook prerouting priority -100;\n"
	      "  ip daddr 192.0.2.1 dnat ip to 10.1.0.2\n"
	      "  ip6 daddr 2001:db8::1 dnat ip6 to fd01::2; }; }\n"
	      "END");
	fixture_add(&f, wire_address(VIP), PORTS, slice);
	reconciler_init(&table, &bypass_table, &netlink);
	assert_int_equal(reconciler_apply(&table, bypass_build(&b, &f.view, 1), 1), 1);
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	wire_close();
	nfnetlink_close(&netlink);
	return 0;
}

static void empty_set(const char *name)
{
	_cleanup_free_ char *command =
		xasprintf("nft flush set %s metallb-bypass %s", ipv6 ? "ip6" : "ip", name);

	shell(command);
}

/* Adds elements to a set until the kernel rejects one. */
static void fill_set(const char *name)
{
	const struct nft_family *f = &nft_families[ipv6];
	uint32_t key[16] = {0};
	int r = 0;

	while (r == 0) {
		_cleanup_(buf_fini) struct buf batch = {0};
		struct nft n = {&batch, bypass_table.name, f->nfproto};

		nft_batch_begin(&batch);
		for (int i = 0; i < 1024; i++, key[0]++)
			nft_add_element(&n, name,
					(struct nft_element){key, PORT_KEY_LEN(f) + f->len + 4});
		nft_flush(&n);
		nft_batch_end(&batch);
		r = nfnetlink_send(&netlink, &batch);
	}
	assert_int_equal(r, -ENFILE);
}

static void test_only_retries_are_redirected(void **state)
{
	(void)state;
	EXPECT("", SYN, CLIENT, 1000, VIP, 80);
	EXPECT("", SYN, OUTSIDER, 1000, VIP, 80);
	EXPECT("SYN node:* > pod1:80 via router", SYN, CLIENT, 1000, VIP, 80);

	EXPECT(UDP_TO_PROXY, UDP, CLIENT, 1000, VIP, 80);
	empty_set("recent");
	EXPECT("UDP client:1001 > pod2:80 via router", UDP, CLIENT, 1001, VIP, 80);
	for (int i = 0; i < 2; i++)
		EXPECT("UDP node:* > pod1:80 via router", UDP, CLIENT, 1000, VIP, 80);
}

static void test_reply_keeps_the_flow(void **state)
{
	(void)state;
	EXPECT(UDP_TO_PROXY, UDP, CLIENT, 1000, VIP, 80);
	EXPECT("UDP vip:80 > client:1000 via router", UDP, POD2, 80, CLIENT, 1000);
	empty_set("recent");
	EXPECT(UDP_TO_PROXY, UDP, CLIENT, 1000, VIP, 80);
}

static void test_expired_lease(void **state)
{
	(void)state;
	EXPECT("", SYN, CLIENT, 1000, VIP, 80);
	EXPECT(UDP_TO_PROXY, UDP, CLIENT, 1000, VIP, 80);
	empty_set("recent");
	empty_set("lease");
	EXPECT(SYN_TO_PROXY, SYN, CLIENT, 1000, VIP, 80);
	EXPECT(UDP_TO_PROXY, UDP, CLIENT, 1000, VIP, 80);
	EXPECT("SYN outsider:1000 > pod2:80 via router", SYN, OUTSIDER, 1000, VIP, 80);
}

static void test_full_set_drops_nothing(void **state)
{
	(void)state;
	fill_set("attempts");
	EXPECT(SYN_TO_PROXY, SYN, CLIENT, 1000, VIP, 80);
	EXPECT(UDP_TO_PROXY, UDP, CLIENT, 1000, VIP, 80);
}

/* kube-proxy adds every VIP to kube-ipvs0, even one that is also an IP of the host. */
static void test_host_addresses(void **state)
{
	_cleanup_(table_fini) struct table own = {0};
	_cleanup_free_ char *command =
		xasprintf("ip link add kube-ipvs0 type bridge; "
			  "for ip in %s %s; do ip address add $ip dev kube-ipvs0; done",
			  wire_address(VIP), wire_address(NODE));
	struct ip vip = ip_of(wire_address(VIP)), node = ip_of(wire_address(NODE));

	(void)state;
	shell(command);
	assert_int_equal(host_addresses_read(&own), 0);
	assert_null(table_find_n(&own, &vip, sizeof(vip)));
	assert_non_null(table_find_n(&own, &node, sizeof(node)));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_only_retries_are_redirected, setup, teardown),
		cmocka_unit_test_setup_teardown(test_reply_keeps_the_flow, setup, teardown),
		cmocka_unit_test_setup_teardown(test_expired_lease, setup, teardown),
		cmocka_unit_test_setup_teardown(test_full_set_drops_nothing, setup, teardown),
		cmocka_unit_test_setup_teardown(test_host_addresses, setup, teardown),
	};

	netns_require();
	int failed = cmocka_run_group_tests_name("IPv4", tests, NULL, NULL);

	ipv6 = true;
	return failed ? failed : cmocka_run_group_tests_name("IPv6", tests, NULL, NULL);
}
