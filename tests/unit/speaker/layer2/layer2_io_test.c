/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The responder's sockets, multicast memberships and timers, against the real kernel. The test
 * plays a host at the far end of the veth pair.
 */
#include <errno.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <linux/pkt_sched.h>
#include <net/if.h>
#include <netinet/in.h>

#include "metallb/log.h"
#include "metallb/xalloc.h"
#include "speaker/layer2/arp.h"
#include "speaker/layer2/io.h"
#include "speaker/layer2/memberships.h"
#include "speaker/layer2/ndp.h"
#include "speaker/net/netlink.h"
#include "tests/unit/support/fake_clock.h"
#include "tests/unit/support/io_helpers.h"
#include "tests/unit/support/netns.h"

#define VIP4       "10.0.0.100"
#define VIP6       "fd00::100"
#define VIP6_GROUP "ff02::1:ff00:100"
#define PAST_RETRY (5100 * USEC_PER_MSEC)

static const struct mac own_mac = {{2, 0, 0, 0, 0, 1}}, host_mac = {{2, 0, 0, 0, 0, 2}};

static struct links *links, *no_links;
static int wire;

static struct rig {
	struct ev_loop *loop;
	struct responder *responder;
	struct l2_io *io;
	int idle_sockets;
	bool exhausted; /* No socket can be opened. */
	struct address_claim claim;
	struct responder_probe probe;
	unsigned warnings;
} rig;

int __real_socket(int domain, int type, int protocol);
int __wrap_socket(int domain, int type, int protocol);
void __wrap_log_write(enum log_level level, const char *file, int line, const char *msg, ...);

int __wrap_socket(int domain, int type, int protocol)
{
	if (!rig.exhausted)
		return __real_socket(domain, type, protocol);
	errno = EMFILE;
	return -1;
}

void __wrap_log_write(enum log_level level, const char *file, int line, const char *msg, ...)
{
	(void)file, (void)line, (void)msg;
	rig.warnings += level >= LOG_WARN;
}

static void ignore_links(void *user)
{
	(void)user;
}

static int network_create(void **state)
{
	struct ev_loop *loop = ev_loop_new(0);
	struct netlink *netlink;
	struct usable_link link;

	netns_setup(state);
	shell(WAIT_UP("eth0") WAIT_UP("wire"));
	links = links_new(NULL, NULL);
	no_links = links_new(NULL, NULL);
	assert_int_equal(netlink_new(loop, links, ignore_links, NULL, &netlink), 0);
	run_until(loop, links_usable_next(links, &(size_t){0}, &link) && link.ndp);
	netlink_free(netlink);
	ev_loop_destroy(loop);
	struct sockaddr_ll at = {AF_PACKET, htons(ETH_P_ALL), (int)if_nametoindex("wire")};

	wire = socket(AF_PACKET, SOCK_RAW, 0);
	return bind(wire, (struct sockaddr *)&at, sizeof(at));
}

static int network_free(void **state)
{
	(void)state;
	links_free(links);
	links_free(no_links);
	return close(wire);
}

static void on_address_claim(void *user, const struct address_claim *claim)
{
	assert_ptr_equal(user, &rig);
	rig.claim = *claim;
}

static void on_probe(void *user, const struct responder_probe *result)
{
	assert_ptr_equal(user, &rig);
	rig.probe = *result;
}

static void wire_drain(void)
{
	while (recv(wire, &(char){0}, 1, MSG_DONTWAIT) >= 0)
		continue;
}

static int setup(void **state)
{
	(void)state;
	rig = (struct rig){
		.loop = ev_loop_new(0),
		.responder = responder_new(&(struct responder_options){.random = &random_system}),
		.idle_sockets = sockets_count(),
	};
	rig.io = l2_io_new(rig.loop, rig.responder,
			   &(struct l2_callbacks){on_address_claim, on_probe, &rig});
	wire_drain();
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	l2_io_free(rig.io);
	assert_int_equal(sockets_count(), rig.idle_sockets);
	assert_false(ev_run(rig.loop, EVRUN_NOWAIT)); /* No watcher is left. */
	responder_free(rig.responder);
	ev_loop_destroy(rig.loop);
	return 0;
}

static void announce(const char *vip)
{
	responder_set(rig.responder, &(struct responder_entry){ip_of(vip), .all_interfaces = true},
		      fake_now);
	l2_io_flush(rig.io);
}

static void arp_send(const char *sender, const char *target)
{
	const struct arp_packet request = {mac_broadcast,
					   host_mac,
					   ARP_OP_REQUEST,
					   host_mac,
					   .sender_ip = ip_of(sender),
					   .target_ip = ip_of(target)};
	uint8_t frame[ARP_FRAME_LEN];

	arp_encode(&request, frame);
	assert_int_equal(send(wire, frame, sizeof(frame), 0), sizeof(frame));
}

static void solicitation_send(void)
{
	const struct ndp_packet request = {own_mac,         host_mac,       ip_of("fd00::2"),
					   ip_of(VIP6),     NDP_SOLICIT,    .target = ip_of(VIP6),
					   .has_lla = true, .lla = host_mac};
	uint8_t frame[NDP_FRAME_LEN];
	size_t len;

	ndp_encode(&request, frame, &len);
	assert_int_equal(send(wire, frame, len, 0), len);
}

/* Consumes frames up to one that tells `to` about the VIP. Returns false if there is none. */
static bool received(const char *vip, const struct mac *to)
{
	const struct ip ip = ip_of(vip);
	uint8_t frame[L2_FRAME_MAX];
	struct arp_packet arp;
	struct ndp_packet ndp;

	for (ssize_t n; (n = recv(wire, frame, sizeof(frame), MSG_DONTWAIT)) > 0;) {
		if (!arp_decode(&arp, frame, (size_t)n) && ip_eq(&arp.sender_ip, &ip) &&
		    mac_eq(&arp.eth_dst, to))
			return true;
		if (!ndp_decode(&ndp, frame, (size_t)n) && ip_eq(&ndp.target, &ip) &&
		    mac_eq(&ndp.eth_dst, to))
			return true;
	}
	return false;
}

static void expect_replies(void)
{
	arp_send("10.0.0.2", VIP4);
	run_until(rig.loop, received(VIP4, &host_mac));
	solicitation_send();
	run_until(rig.loop, received(VIP6, &host_mac));
	expect_output("ip maddress show dev eth0", true, VIP6_GROUP);
}

static void test_announcements_and_replies(void **state)
{
	(void)state;
	announce(VIP4);
	announce(VIP6);
	l2_io_set_links(rig.io, links);
	run_until(rig.loop, received(VIP4, &mac_broadcast));
	expect_replies();
	wire_drain();
	run_for(rig.loop, RESPONDER_INTERVAL + 2 * RESPONDER_BATCH);
	run_until(rig.loop, received(VIP4, &mac_broadcast));
	assert_int_equal(socket_option(socket_find(AF_PACKET, SOCK_RAW), SOL_SOCKET, SO_PRIORITY),
			 TC_PRIO_INTERACTIVE);
	assert_int_equal(rig.warnings, 0);
}

static void test_conflicts_are_delivered(void **state)
{
	const struct responder_entry unused = {ip_of("10.0.0.101"), .all_interfaces = true};

	(void)state;
	l2_io_set_links(rig.io, links);
	responder_probe(rig.responder, &unused, fake_now);
	announce(VIP4);
	arp_send(VIP4, VIP4);
	run_until(rig.loop, mac_eq(&rig.claim.mac, &host_mac));
	run_for(rig.loop, USEC_PER_SEC);
	assert_true(ip_eq(&rig.probe.ip, &unused.ip) && rig.probe.sent && !rig.probe.in_use);
}

/* Closing a packet socket blocks, so the sockets of a lost link are closed one at a time. */
static void test_link_is_lost_and_returns(void **state)
{
	(void)state;
	announce(VIP4);
	announce(VIP6);
	l2_io_set_links(rig.io, links);
	int before = sockets_count();

	l2_io_set_links(rig.io, links);
	l2_io_set_links(rig.io, no_links);
	expect_output("ip maddress show dev eth0", false, VIP6_GROUP);
	for (int closed = 0; closed <= 2; closed++) {
		assert_int_equal(sockets_count(), before - closed);
		run_for(rig.loop, 110 * USEC_PER_MSEC);
	}
	l2_io_set_links(rig.io, links);
	expect_replies();
}

static void test_sockets_and_joins_are_retried(void **state)
{
	(void)state;
	rig.exhausted = true;
	l2_io_set_links(rig.io, links);
	announce(VIP4);
	assert_int_equal(rig.warnings, 2);
	run_for(rig.loop, PAST_RETRY);
	rig.exhausted = false;
	run_for(rig.loop, PAST_RETRY);
	assert_int_equal(sockets_count(), rig.idle_sockets + 2);

	rig.exhausted = true;
	announce(VIP6);
	run_for(rig.loop, PAST_RETRY);
	rig.exhausted = false;
	run_for(rig.loop, PAST_RETRY);
	expect_replies();
}

static void test_overruns_are_counted(void **state)
{
	(void)state;
	l2_io_set_links(rig.io, links);
	int arp = socket_find(AF_PACKET, SOCK_RAW);

	assert_int_equal(setsockopt(arp, SOL_SOCKET, SO_RCVBUF, &(int){0}, sizeof(int)), 0);
	assert_int_equal(l2_io_overruns(rig.io), 0);
	for (int i = 0; i < 100; i++)
		arp_send("10.0.0.2", VIP4);
	run_until(rig.loop, l2_io_overruns(rig.io) + responder_result_count(rig.responder,
									    RESPONDER_OTHER_IP) ==
				    100);
	assert_true(l2_io_overruns(rig.io) > 0);
}

static void test_memberships_share_sockets(void **state)
{
	struct memberships *m = memberships_new();
	struct ip group = ip_of(VIP6_GROUP);
	unsigned eth0 = links_find_by_name(links, "eth0");

	(void)state;
	for (int round = 0; round < 2; round++) {
		for (group.b[15] = 0; group.b[15] < 150; group.b[15]++)
			assert_int_equal(memberships_join(m, eth0, &group), 0);
		assert_int_equal(memberships_retry(m), 0);
		assert_int_equal(sockets_count(), rig.idle_sockets + 2);
		for (group.b[15] = 0; group.b[15] < 150; group.b[15]++)
			memberships_leave(m, eth0, &group);
	}
	memberships_free(m);
}

static void test_many_announcements_yield_to_the_loop(void **state)
{
	const struct responder_counts *counts;
	uint64_t sent = 0;

	(void)state;
	for (uint8_t i = 0; i < L2_FRAMES_PER_FLUSH; i++)
		responder_set(rig.responder,
			      &(struct responder_entry){{IP_V4, {10, 0, 1, i}}, true}, fake_now);
	l2_io_set_links(rig.io, links);
	for (size_t pos = 0; (counts = responder_counts_next(rig.responder, &pos));)
		sent += counts->gratuitous;
	assert_int_equal(sent, L2_FRAMES_PER_FLUSH);
}

/* Runs last, because it takes the link down. */
static void test_send_errors_are_logged_with_a_limit(void **state)
{
	(void)state;
	l2_io_set_links(rig.io, links);
	shell("ip link set eth0 down");
	announce(VIP4);
	run_for(rig.loop, RESPONDER_ROUNDS * RESPONDER_INTERVAL);
	assert_int_equal(rig.warnings, 5);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_announcements_and_replies),
		TEST(test_conflicts_are_delivered),
		TEST(test_link_is_lost_and_returns),
		TEST(test_sockets_and_joins_are_retried),
		TEST(test_overruns_are_counted),
		TEST(test_memberships_share_sockets),
		TEST(test_many_announcements_yield_to_the_loop),
		TEST(test_send_errors_are_logged_with_a_limit),
	};

	netns_require();
	return cmocka_run_group_tests(tests, network_create, network_free);
}
