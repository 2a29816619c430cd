/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The tickle ACKs of flow forwarding, in the real kernel. Each test runs for IPv4 and IPv6.
 */
#include "speaker/dataplane/kernel/tickle.h"

#include "speaker/dataplane/kernel/reconciler.h"
#include "speaker/dataplane/rules/tables.h"
#include "tests/unit/speaker/dataplane/dataplane_fixture.h"
#include "tests/unit/support/netns.h"
#include "tests/unit/support/wire.h"

#define PORTS  "'ports':[{'port':80}]"
#define TICKLE "ACK vip:80 > client:1000 via router"
#define QUERY  "ACK client:1000 > vip:80 urgent 0xc000 via peer1"

static const struct flow_peer peer = {"peer1",
				      {IP_V4, {10, 0, 0, 2}},
				      {IP_V6, {0xfd, [15] = 2}},
				      .n_macs = 1,
				      .macs = {{{2, 0, 0, 0, 0, 2}}}};
static bool ipv6;
static struct fixture f;
static struct nfnetlink netlink;
static struct reconciler table;
static struct tickler tickler;

static int setup(void **state)
{
	netns_setup(state);
	wire_open(ipv6);
	f = (struct fixture){
		.view = {"node", false, 3600 * USEC_PER_SEC, .peers = &peer, .n_peers = 1}};
	fixture_add(&f, wire_address(VIP), PORTS, PORTS);
	reconciler_init(&table, &flows_table, &netlink);
	assert_int_equal(reconciler_apply(&table, flows_build(&f.view), 1), 1);
	tickler_init(&tickler, ev_loop_new(0), &netlink);
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	wire_close();
	tickler_fini(&tickler);
	ev_loop_destroy(tickler.loop);
	fixture_fini(&f);
	reconciler_fini(&table);
	nfnetlink_close(&netlink);
	return 0;
}

static void forward(uint16_t port)
{
	wire_send((struct packet){ACK, CLIENT, port, VIP, 80});
	wire_send((struct packet){ACK, CLIENT, port, VIP, 80, PEER1, 0x4000});
}

/* Sends one burst, and returns its packets. The node drops the unrequested claim. */
static const char *burst(void)
{
	ev_invoke(tickler.loop, &tickler.timer, EV_TIMER);
	return wire_send((struct packet){ACK, CLIENT, 1, VIP, 80, PEER1, 0x4000});
}

static void test_rounds(void **state)
{
	(void)state;
	forward(1000);
	assert_string_equal(burst(), "");
	tickler_collect(&tickler);
	tickler_collect(&tickler);
	const struct tcp_segment *ack = table_next(&tickler.clients.tickles, &(size_t){0})->value;

	assert_true(ack->seq == 1000 && ack->ack == 1001);
	expect_output("nft list ruleset", true, "timeout 1d expires");
	assert_int_equal(reconciler_apply(&table, NULL, 2), 1);
	assert_int_equal(reconciler_apply(&table, flows_build(&f.view), 3), 1);
	for (int round = 0; round < 4; round++)
		assert_string_equal(burst(), TICKLE);
	assert_string_equal(burst(), "");
	expect_output("nft list tables", false, "metallb-tickle");

	/* The tickles have left no conntrack entry, so the reply of a live connection finds its
	 * node. */
	assert_string_equal(wire_send((struct packet){ACK, CLIENT, 1000, VIP, 80}), QUERY);
}

static void test_pause(void **state)
{
	(void)state;
	tickler_update(&tickler, true, 1);
	wire_send((struct packet){ACK, CLIENT, 1000, VIP, 80});
	assert_false(ev_is_active(&tickler.timer));
	tickler_update(&tickler, false, 1);
	assert_true(ev_is_active(&tickler.timer));
	assert_string_equal(burst(), TICKLE);
	tickler_update(&tickler, true, 1);
	assert_false(ev_is_active(&tickler.timer));
}

/* Replies beyond the flood rate would reset live connections. */
static void test_rate(void **state)
{
	(void)state;
	for (uint16_t port = 1000; port < 1025; port++)
		forward(port);
	tickler_collect(&tickler);
	tickler_update(&tickler, false, FLOW_PEERS_MAX);
	for (size_t sent = 10; sent <= 20; sent += 10) {
		burst();
		assert_int_equal(tickler.clients.pos, sent);
	}
	burst();
	assert_int_equal(tickler.clients.round, 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_rounds, setup, teardown),
		cmocka_unit_test_setup_teardown(test_pause, setup, teardown),
		cmocka_unit_test_setup_teardown(test_rate, setup, teardown),
	};

	netns_require();
	int failed = cmocka_run_group_tests_name("IPv4", tests, NULL, NULL);

	ipv6 = true;
	return failed ? failed : cmocka_run_group_tests_name("IPv6", tests, NULL, NULL);
}
