/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Announcements of a node that has lost its peers, and the defense of a VIP against a peer.
 */
#include "metallb/outbox.h"
#include "speaker/layer2/arp.h"
#include "speaker/layer2/ndp.h"
#include "speaker/layer2/responder.h"
#include "speaker/net/timers.h"
#include "tests/unit/support/helpers.h"

#define MS       USEC_PER_MSEC
#define RECOVERY (600 * MS)

enum { CLIENT = 9, PEER = 2 }; /* the last byte of their MAC and IP addresses */

struct lab {
	struct responder *r;
	struct random_source random;
	uint32_t seed;
	usec_t now;
	bool resyncing;
	struct outbox log;
	unsigned announcements[3], requests; /* announcements by ifindex */
};

static struct mac mac_of(uint8_t host)
{
	return (struct mac){{2, 0, 0, 0, 0, host}};
}

static bool is_peer(const void *user, const struct mac *mac)
{
	(void)user;
	return mac->b[5] == PEER;
}

static bool is_resyncing(const void *user, usec_t now)
{
	(void)now;
	return ((const struct lab *)user)->resyncing;
}

static int setup(void **state)
{
	static struct lab lab;

	lab = (struct lab){.random = {random_fill, &lab.seed}, .now = 100 * USEC_PER_SEC};
	lab.r = responder_new(&(struct responder_options){.random = &lab.random});
	for (uint8_t i = 1; i <= 2; i++) {
		struct usable_link link = {i, "eth", mac_of(100 + i), true, true, ip_of("fe80::1")};

		responder_link_set(lab.r, &link, lab.now);
	}
	*state = &lab;
	return 0;
}

static int teardown(void **state)
{
	responder_free(((struct lab *)*state)->r);
	outbox_fini(&((struct lab *)*state)->log);
	return 0;
}

/* Advances the clock, and counts the frames that the responder sends meanwhile. */
static void run(struct lab *lab, usec_t duration)
{
	struct arp_packet arp;
	struct l2_frame f;

	lab->announcements[1] = lab->announcements[2] = lab->requests = 0;
	for (usec_t end = lab->now + duration; lab->now < end; lab->now += MS) {
		while (responder_deadline(lab->r) <= lab->now &&
		       responder_output(lab->r, lab->now, &f)) {
			if (!arp_decode(&arp, f.data, f.len) &&
			    ip_eq(&arp.sender_ip, &arp.target_ip))
				lab->announcements[f.ifindex]++;
			else
				lab->requests++;
		}
		assert_true(responder_deadline(lab->r) > lab->now);
	}
}

/* Receives an ARP request for the VIP, or a reply to this node, on the first link. */
static enum responder_result arp_from(struct lab *lab, uint8_t host, uint16_t op)
{
	struct arp_packet q = {.eth_dst = mac_of(101),
			       .eth_src = mac_of(host),
			       .op = op,
			       .sender_mac = mac_of(host),
			       .sender_ip = {IP_V4, {192, 0, 2, host}},
			       .target_ip =
				       ip_of(op == ARP_OP_REQUEST ? "192.0.2.200" : "0.0.0.0")};
	uint8_t frame[ARP_FRAME_LEN];

	arp_encode(&q, frame);
	return responder_recv_arp(lab->r, 1, frame, sizeof(frame), lab->now, &(struct l2_frame){0});
}

static enum responder_result ndp_from_client(struct lab *lab, uint8_t type, uint8_t flags)
{
	struct ip client = ip_of("fe80::9"), own = ip_of("fe80::1");
	struct ndp_packet q = {mac_of(101),
			       mac_of(CLIENT),
			       client,
			       own,
			       type,
			       flags,
			       type == NDP_SOLICIT ? ip_of("2001:db8::200") : client,
			       true,
			       mac_of(CLIENT)};
	uint8_t frame[NDP_FRAME_LEN];
	size_t len;

	ndp_encode(&q, frame, &len);
	return responder_recv_ndp(lab->r, 1, frame, len, lab->now, &(struct l2_frame){0});
}

static void take_vip(struct lab *lab)
{
	responder_set(lab->r, &(struct responder_entry){ip_of("192.0.2.200"), true}, lab->now);
}

static void peers_set(struct lab *lab, bool lost, bool one_way)
{
	struct responder_peers peers = {
		lost,        one_way,         RECOVERY, is_peer, .is_resyncing = is_resyncing,
		.user = lab, .log = &lab->log};

	responder_set_peers(lab->r, &peers, lab->now);
}

/* Ends the resync, and counts the frames of the next 10 s, except for the first. */
static void resync_end(struct lab *lab)
{
	lab->resyncing = false;
	assert_true(responder_output(lab->r, lab->now, &(struct l2_frame){0}));
	run(lab, 10000 * MS);
}

static void lose_peers_and_take_vip(struct lab *lab)
{
	peers_set(lab, true, false);
	take_vip(lab);
}

static void test_deaf_link_stays_silent(void **state)
{
	struct lab *lab = *state;

	arp_from(lab, CLIENT, ARP_OP_REQUEST);
	lose_peers_and_take_vip(lab);
	run(lab, 10000 * MS);
	assert_int_equal(lab->announcements[1], 0);
	assert_in_range(lab->requests, 17, 23); /* The interval doubles up to the timeout. */
	/* No neighbor is known on the second link, so its silence is no evidence. */
	assert_int_equal(lab->announcements[2], 2 * RESPONDER_ROUNDS);
}

/* A neighbor that checks its own IP would take the sender IP 0.0.0.0 for a conflict. */
static void test_neighbors_in_the_subnet_get_ordinary_requests(void **state)
{
	struct lab *lab = *state;
	struct usable_link link = {1, "eth", mac_of(101), true, .ipv4 = ip_of("192.0.2.101")};
	struct arp_packet q;
	struct l2_frame f;

	peers_set(lab, false, false);
	arp_from(lab, CLIENT, ARP_OP_REQUEST);
	for (unsigned len = 24; len <= 30; len += 6) {
		link.subnet = prefix_of(&link.ipv4, len);
		responder_link_set(lab->r, &link, lab->now);
		responder_test_link(lab->r, 1);
		assert_true(responder_output(lab->r, lab->now, &f));
		assert_null(arp_decode(&q, f.data, f.len));
		assert_true(ip_eq(&q.sender_ip, len == 24 ? &link.ipv4 : &(struct ip){IP_V4}));
	}
}

/* After a repair, a client's request can arrive before the heartbeats of the real owner. */
static void test_first_request_after_a_repair_gets_no_reply(void **state)
{
	struct lab *lab = *state;

	arp_from(lab, CLIENT, ARP_OP_REQUEST);
	lose_peers_and_take_vip(lab);
	responder_set(lab->r, &(struct responder_entry){ip_of("2001:db8::200"), true}, lab->now);
	run(lab, 3000 * MS);
	assert_int_equal(arp_from(lab, CLIENT, ARP_OP_REQUEST), RESPONDER_MUTED);
	run(lab, LINK_SETTLE + RECOVERY);
	assert_int_equal(lab->announcements[1], 0);
	assert_int_equal(ndp_from_client(lab, NDP_SOLICIT, 0), RESPONDER_MUTED);
	/* No peer has returned, so the request counts although no neighbor replied to a probe. */
	run(lab, MS);
	assert_int_equal(lab->announcements[1], 2);
	assert_int_equal(arp_from(lab, CLIENT, ARP_OP_REQUEST), RESPONDER_REPLY);
	assert_int_equal(ndp_from_client(lab, NDP_SOLICIT, 0), RESPONDER_REPLY);
}

static void test_node_that_may_be_unable_to_send_needs_a_reply(void **state)
{
	struct lab *lab = *state;

	arp_from(lab, CLIENT, ARP_OP_REQUEST);
	peers_set(lab, true, true);
	arp_from(lab, CLIENT, ARP_OP_REQUEST);
	ndp_from_client(lab, NDP_ADVERTISE, NDP_FLAG_OVERRIDE);
	run(lab, 3000 * MS);
	assert_true(responder_is_muted(lab->r, 1));
	ndp_from_client(lab, NDP_ADVERTISE, NDP_FLAG_SOLICITED);
	run(lab, LINK_SETTLE + RECOVERY);
	assert_true(responder_is_muted(lab->r, 1));
	run(lab, MS);
	assert_false(responder_is_muted(lab->r, 1));
}

static void test_returning_link_waits_for_the_peers(void **state)
{
	struct lab *lab = *state;

	responder_link_del(lab->r, 2);
	lose_peers_and_take_vip(lab);
	run(lab, 3000 * MS);
	responder_link_set(lab->r, &(struct usable_link){2, "eth", mac_of(102), true}, lab->now);
	run(lab, LINK_SETTLE + RECOVERY);
	assert_int_equal(lab->announcements[2], 0);
	run(lab, MS);
	assert_int_equal(lab->announcements[2], 2);
}

static void test_prompt_reply_delays_nothing(void **state)
{
	struct lab *lab = *state;

	arp_from(lab, CLIENT, ARP_OP_REQUEST);
	lose_peers_and_take_vip(lab);
	run(lab, MS);
	assert_int_equal(lab->requests, 1);
	arp_from(lab, CLIENT, ARP_OP_REPLY);
	run(lab, RECOVERY / 6 + MS);
	assert_int_equal(lab->announcements[1], 2);
	lose_peers_and_take_vip(lab);
	run(lab, 10000 * MS);
	assert_int_equal(lab->requests, 0);
}

static void test_client_does_not_shorten_the_wait_of_a_returning_link(void **state)
{
	struct lab *lab = *state;

	arp_from(lab, CLIENT, ARP_OP_REQUEST);
	responder_link_del(lab->r, 1);
	lose_peers_and_take_vip(lab);
	run(lab, 3000 * MS);
	responder_link_set(lab->r, &(struct usable_link){1, "eth", mac_of(101), true}, lab->now);
	assert_int_equal(arp_from(lab, CLIENT, ARP_OP_REQUEST), RESPONDER_MUTED);
	run(lab, LINK_SETTLE + RECOVERY);
	assert_int_equal(lab->announcements[1], 0);
	run(lab, MS);
	assert_int_equal(lab->announcements[1], 2);
}

static void carrier_flap(struct lab *lab, uint8_t ifindex)
{
	responder_link_del(lab->r, ifindex);
	responder_link_set(lab->r,
			   &(struct usable_link){ifindex, "eth", mac_of(100 + ifindex), true},
			   lab->now);
}

static void assert_muted_for(struct lab *lab, unsigned ifindex, usec_t duration)
{
	run(lab, duration);
	assert_int_equal(lab->announcements[ifindex], 0);
	run(lab, MS);
	assert_int_equal(lab->announcements[ifindex], 2);
}

static void test_wait_begins_when_the_port_forwards(void **state)
{
	struct lab *lab = *state;

	arp_from(lab, CLIENT, ARP_OP_REQUEST);
	lose_peers_and_take_vip(lab);
	carrier_flap(lab, 1);
	run(lab, LINK_SETTLE - MS);
	arp_from(lab, CLIENT, ARP_OP_REQUEST);
	assert_muted_for(lab, 1, LINK_SETTLE + RECOVERY);
}

static void test_link_that_returns_before_the_peers_are_lost_waits_too(void **state)
{
	struct lab *lab = *state;

	arp_from(lab, CLIENT, ARP_OP_REQUEST);
	carrier_flap(lab, 1);
	carrier_flap(lab, 2);
	run(lab, 100 * MS);
	lose_peers_and_take_vip(lab);
	arp_from(lab, CLIENT, ARP_OP_REPLY);
	assert_true(responder_is_muted(lab->r, 2));
	assert_muted_for(lab, 1, LINK_SETTLE + RECOVERY);
}

static void test_stall_does_not_end_the_wait(void **state)
{
	struct lab *lab = *state;

	arp_from(lab, CLIENT, ARP_OP_REQUEST);
	lose_peers_and_take_vip(lab);
	run(lab, 1000 * MS);
	arp_from(lab, CLIENT, ARP_OP_REPLY);
	lab->now += 10 * RECOVERY;
	assert_muted_for(lab, 1, RECOVERY - RECOVERY / 24);
}

static void test_returning_peer_ends_the_test(void **state)
{
	struct lab *lab = *state;

	arp_from(lab, CLIENT, ARP_OP_REQUEST);
	lose_peers_and_take_vip(lab);
	run(lab, 1000 * MS);
	lab->resyncing = true;
	peers_set(lab, false, false);
	run(lab, 60000 * MS);
	assert_int_equal(lab->announcements[1] + lab->announcements[2], 0);
	assert_int_equal(arp_from(lab, CLIENT, ARP_OP_REQUEST), RESPONDER_MUTED);
	resync_end(lab);
	assert_int_equal(lab->announcements[1], 2 * RESPONDER_ROUNDS - 1);
	assert_true(responder_deadline(lab->r) == USEC_NEVER);
}

/* The link has been serving clients, and the peers may turn out to own nothing. */
static void test_resync_delays_announcements_but_not_replies(void **state)
{
	struct lab *lab = *state;

	lab->resyncing = true;
	peers_set(lab, false, false);
	take_vip(lab);
	run(lab, 60000 * MS);
	assert_int_equal(lab->announcements[1], 0);
	assert_int_equal(arp_from(lab, CLIENT, ARP_OP_REQUEST), RESPONDER_REPLY);
	resync_end(lab);
	assert_int_equal(lab->announcements[2], 2 * RESPONDER_ROUNDS);
}

static void test_link_that_returns_during_a_resync_is_muted(void **state)
{
	struct lab *lab = *state;

	responder_link_del(lab->r, 1);
	lose_peers_and_take_vip(lab);
	lab->resyncing = true;
	peers_set(lab, false, false);
	responder_link_set(lab->r, &(struct usable_link){1, "eth", mac_of(101), true}, lab->now);
	run(lab, 60000 * MS);
	assert_int_equal(arp_from(lab, CLIENT, ARP_OP_REQUEST), RESPONDER_MUTED);
	resync_end(lab);
	assert_int_equal(arp_from(lab, CLIENT, ARP_OP_REQUEST), RESPONDER_REPLY);
}

/* The only known neighbor is the peer that has died. */
static void test_peer_is_no_witness(void **state)
{
	struct lab *lab = *state;

	arp_from(lab, PEER, ARP_OP_REQUEST);
	lose_peers_and_take_vip(lab);
	run(lab, MS);
	assert_int_equal(lab->announcements[1], 2);
}

static void test_only_the_latest_neighbors_are_probed(void **state)
{
	struct lab *lab = *state;

	for (uint8_t host = 20; host < 30; host++)
		arp_from(lab, host, ARP_OP_REQUEST);
	lose_peers_and_take_vip(lab);
	run(lab, MS);
	assert_int_equal(lab->requests, 4);
}

static void test_defense_against_a_peer(void **state)
{
	struct lab *lab = *state;
	struct address_claim claim = {ip_of("192.0.2.200"), mac_of(PEER), 1};

	take_vip(lab);
	run(lab, 6000 * MS);
	claim.when = lab->now;
	responder_defend_against_peer(lab->r, &claim);
	run(lab, RESPONDER_PEER_DELAY);
	assert_int_equal(lab->announcements[1], 0);
	run(lab, 6000 * MS);
	assert_int_equal(lab->announcements[1], 2 * RESPONDER_ROUNDS);
	/* Two owners must not answer each other forever. */
	claim.when = lab->now;
	responder_defend_against_peer(lab->r, &claim);
	run(lab, 6000 * MS);
	assert_int_equal(lab->announcements[1], 0);
	/* The peer's takeover turns out to be valid. */
	claim.when = lab->now;
	responder_defend_against_peer(lab->r, &claim);
	responder_remove(lab->r, &claim.ip);
	run(lab, 1000 * MS);
	assert_int_equal(lab->announcements[1], 0);
}

static void test_receiving_alone_needs_a_passed_test(void **state)
{
	struct lab *lab = *state;

	peers_set(lab, true, false);
	assert_false(responder_receives_alone(lab->r));
	peers_set(lab, false, false);
	arp_from(lab, CLIENT, ARP_OP_REQUEST);
	peers_set(lab, true, false);
	assert_false(responder_receives_alone(lab->r));
	arp_from(lab, CLIENT, ARP_OP_REPLY);
	run(lab, RECOVERY);
	assert_true(responder_receives_alone(lab->r));
	peers_set(lab, false, false);
	assert_false(responder_receives_alone(lab->r));
}

static void test_link_passes_its_test_only_with_a_reply(void **state)
{
	struct lab *lab = *state;

	peers_set(lab, false, false);
	arp_from(lab, PEER, ARP_OP_REQUEST);
	assert_true(responder_test_link(lab->r, 1) && responder_test_link(lab->r, 1));
	assert_true(responder_test_link(lab->r, 0));
	arp_from(lab, CLIENT, ARP_OP_REQUEST);
	assert_true(responder_test_link(lab->r, 1));
	run(lab, MS);
	assert_int_equal(lab->requests, 2);
	arp_from(lab, CLIENT, ARP_OP_REQUEST);
	assert_false(responder_test_link(lab->r, 1));
	arp_from(lab, CLIENT, ARP_OP_REPLY);
	assert_true(responder_test_link(lab->r, 1));
	assert_false(responder_is_muted(lab->r, 1));
}

static void test_each_change_is_logged_once(void **state)
{
	struct lab *lab = *state;

	arp_from(lab, CLIENT, ARP_OP_REQUEST);
	peers_set(lab, true, false);
	peers_set(lab, true, true);
	lab->resyncing = true;
	peers_set(lab, false, false);
	take_vip(lab);
	run(lab, 1000 * MS);
	assert_int_equal(lab->log.n, 3);
	resync_end(lab);
	assert_int_equal(lab->log.n, 4);
	assert_string_equal(lab->log.items[0].text, "lost contact with all peers");
	assert_string_equal(lab->log.items[1].text, "layer2: interface muted");
	assert_string_equal(lab->log.items[1].pairs[1], "eth");
	assert_string_equal(lab->log.items[2].text, "contact with peers restored");
	assert_string_equal(lab->log.items[3].text, "layer2: interface unmuted");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

static void test_link_churn_keeps_the_known_neighbors(void **state)
{
	struct lab *lab = *state;

	arp_from(lab, CLIENT, ARP_OP_REQUEST);
	for (unsigned ifindex = 3; ifindex < 600; ifindex++) {
		responder_link_set(lab->r, &(struct usable_link){ifindex, "vlan"}, lab->now);
		responder_link_del(lab->r, ifindex);
	}
	peers_set(lab, true, false);
	assert_true(responder_is_muted(lab->r, 1));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_deaf_link_stays_silent),
		TEST(test_neighbors_in_the_subnet_get_ordinary_requests),
		TEST(test_prompt_reply_delays_nothing),
		TEST(test_first_request_after_a_repair_gets_no_reply),
		TEST(test_node_that_may_be_unable_to_send_needs_a_reply),
		TEST(test_returning_link_waits_for_the_peers),
		TEST(test_client_does_not_shorten_the_wait_of_a_returning_link),
		TEST(test_wait_begins_when_the_port_forwards),
		TEST(test_link_that_returns_before_the_peers_are_lost_waits_too),
		TEST(test_stall_does_not_end_the_wait),
		TEST(test_returning_peer_ends_the_test),
		TEST(test_resync_delays_announcements_but_not_replies),
		TEST(test_link_that_returns_during_a_resync_is_muted),
		TEST(test_peer_is_no_witness),
		TEST(test_only_the_latest_neighbors_are_probed),
		TEST(test_receiving_alone_needs_a_passed_test),
		TEST(test_link_passes_its_test_only_with_a_reply),
		TEST(test_defense_against_a_peer),
		TEST(test_each_change_is_logged_once),
		TEST(test_link_churn_keeps_the_known_neighbors),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
