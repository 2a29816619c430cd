/*
 * Gateway failure and recovery detection on the simulated links of one node.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "metallb/xalloc.h"
#include "speaker/layer2/arp.h"
#include "speaker/layer2/ndp.h"
#include "speaker/layer2/uplink.h"
#include "tests/unit/helpers.h"

#define MS      USEC_PER_MSEC
#define TIMEOUT (1000 * MS)

static uint32_t random_state = 7;
static const struct random_source source = {random_fill, &random_state};

/* Simulates the gateways 192.0.2.1 on eth0, and 198.51.100.1 and fe80::1 on eth1. */
struct lab {
	struct responder *r;
	usec_t now;
	bool replies, replies_v4, replies_v6;
	struct mac mac; /* MAC address of the gateway on eth0 */
	unsigned probes, broadcasts, changes;
};

static void link_set(struct lab *lab, unsigned ifindex, bool ndp)
{
	struct responder_link link = {.ifindex = ifindex,
				      .mac = {{2, 0, 0, 0, 0, (uint8_t)ifindex}},
				      .arp = true,
				      .ndp = ndp,
				      .link_local = ip_of("fe80::9")};

	snprintf(link.name, sizeof(link.name), "eth%u", ifindex - 1);
	responder_link_set(lab->r, &link, lab->now);
}

static void gateways_set(struct lab *lab, size_t n)
{
	struct responder_gateway all[] = {
		{1, ip_of("192.0.2.9"), ip_of("192.0.2.1")},
		{2, ip_of("198.51.100.9"), ip_of("198.51.100.1")},
		{2, ip_of("2001:db8::9"), ip_of("fe80::1")},
	};

	responder_set_gateways(lab->r, all, n, lab->now);
}

static struct lab lab_make(usec_t timeout)
{
	struct responder_options opt = {.uplink_timeout = timeout, .random = &source};
	struct lab lab = {.r = responder_new(&opt), .mac = {{2, 1, 1, 1, 1, 1}}};

	link_set(&lab, 1, false);
	link_set(&lab, 2, true);
	return lab;
}

static void send_arp_reply(struct lab *lab, const struct arp_packet *q, const struct mac *mac)
{
	struct arp_packet a = {.eth_dst = q->eth_src,
			       .eth_src = *mac,
			       .op = ARP_OP_REPLY,
			       .sender_mac = *mac,
			       .sender_ip = q->target_ip,
			       .target_mac = q->sender_mac,
			       .target_ip = q->sender_ip};
	uint8_t frame[ARP_FRAME_LEN];
	struct l2_frame reply;

	arp_encode(&a, frame);
	responder_recv_arp(lab->r, mac_eq(mac, &lab->mac) ? 1 : 2, frame, sizeof(frame), lab->now,
			   &reply);
}

static void send_ndp_reply(struct lab *lab, const struct ndp_packet *q)
{
	struct mac mac = {{2, 3, 3, 3, 3, 3}};
	struct ndp_packet a = {.eth_dst = q->eth_src,
			       .eth_src = mac,
			       .src = q->target,
			       .dst = q->src,
			       .type = NDP_ADVERTISE,
			       .flags = NDP_FLAG_SOLICITED | NDP_FLAG_ROUTER,
			       .target = q->target};
	uint8_t frame[NDP_FRAME_LEN];
	struct l2_frame reply;
	size_t n;

	ndp_encode(&a, frame, &n);
	responder_recv_ndp(lab->r, 2, frame, n, lab->now, &reply);
}

static void handle_probe(struct lab *lab, const struct l2_frame *f)
{
	static const struct mac other = {{2, 2, 2, 2, 2, 2}};
	struct arp_packet q;
	struct ndp_packet s;

	lab->probes++;
	if (f->ethertype == ETHERTYPE_IPV6_VALUE) {
		struct ip own = ip_of("fe80::9");

		assert_null(ndp_decode(&s, f->data, f->len));
		/* A link-local target needs a link-local source. */
		assert_true(ip_eq(&s.src, &own));
		if (lab->replies_v6)
			send_ndp_reply(lab, &s);
		return;
	}
	assert_null(arp_decode(&q, f->data, f->len));
	assert_int_equal(q.op, ARP_OP_REQUEST);
	lab->broadcasts += mac_is_broadcast(&q.eth_dst);
	if (f->ifindex == 1) {
		if (lab->replies && (mac_is_broadcast(&q.eth_dst) || mac_eq(&q.eth_dst, &lab->mac)))
			send_arp_reply(lab, &q, &lab->mac);
	} else if (lab->replies_v4) {
		send_arp_reply(lab, &q, &other);
	}
}

/* Advances the clock by `time`, delivering all probes. */
static void run(struct lab *lab, usec_t time)
{
	usec_t end = lab->now + time;
	struct l2_frame f;

	for (;;) {
		while (responder_output(lab->r, lab->now, &f))
			handle_probe(lab, &f);
		lab->changes += responder_take_uplink_change(lab->r);
		usec_t due = responder_deadline(lab->r);

		if (due > end)
			break;
		lab->now = due > lab->now ? due : lab->now;
	}
	lab->now = end;
}

static void test_failure_and_recovery(void **state)
{
	struct lab lab = lab_make(TIMEOUT);

	(void)state;
	gateways_set(&lab, 1);
	run(&lab, 5 * TIMEOUT);
	assert_int_equal(responder_uplink(lab.r, 1), RESPONDER_UPLINK_UNKNOWN); /* no reply yet */
	assert_int_equal(lab.changes, 0);
	lab.replies = true;
	run(&lab, TIMEOUT / 2);
	assert_int_equal(responder_uplink(lab.r, 1), RESPONDER_UPLINK_ALIVE);
	assert_int_equal(lab.changes, 1);
	lab.broadcasts = lab.probes = 0;
	run(&lab, 100 * TIMEOUT);
	assert_int_equal(lab.broadcasts, 0); /* Probes are unicast once the MAC is known. */
	assert_in_range(lab.probes, 100 * UPLINK_FALL, 140 * UPLINK_FALL);
	lab.replies = false;
	run(&lab, TIMEOUT / 2);
	assert_int_not_equal(responder_uplink(lab.r, 1), RESPONDER_UPLINK_DEAD);
	run(&lab, TIMEOUT);
	assert_int_equal(responder_uplink(lab.r, 1), RESPONDER_UPLINK_DEAD);
	assert_int_equal(lab.changes, 3);
	assert_true(lab.broadcasts >= 1);
	lab.replies = true;
	run(&lab, TIMEOUT / UPLINK_FALL);
	/* One reply is not enough to mark the gateway as alive. */
	assert_int_equal(responder_uplink(lab.r, 1), RESPONDER_UPLINK_DEAD);
	run(&lab, 2 * TIMEOUT);
	assert_int_equal(responder_uplink(lab.r, 1), RESPONDER_UPLINK_ALIVE);
	assert_int_equal(lab.changes, 5);
	responder_free(lab.r);
}

/* A new gateway MAC address, as after a VRRP failover, is learned before the timeout. */
static void test_gateway_mac_changes(void **state)
{
	struct lab lab = lab_make(TIMEOUT);

	(void)state;
	gateways_set(&lab, 1);
	lab.replies = true;
	run(&lab, 5 * TIMEOUT);
	lab.mac.b[5] = 2;
	run(&lab, 5 * TIMEOUT);
	assert_int_equal(responder_uplink(lab.r, 1), RESPONDER_UPLINK_ALIVE);
	assert_int_equal(lab.changes, 3); /* The gateway became alive, suspect, and alive again. */
	responder_free(lab.r);
}

/* Neither 50% packet loss nor a stalled process marks the gateway as dead. */
static void test_no_false_alarm(void **state)
{
	struct lab lab = lab_make(TIMEOUT);

	(void)state;
	gateways_set(&lab, 1);
	lab.replies = true;
	run(&lab, TIMEOUT);
	for (int i = 0; i < 100; i++) {
		lab.replies = i % 2;
		run(&lab, TIMEOUT / UPLINK_FALL);
		assert_int_not_equal(responder_uplink(lab.r, 1), RESPONDER_UPLINK_DEAD);
	}
	lab.replies = true;
	run(&lab, 2 * TIMEOUT);
	lab.changes = 0;
	lab.now += 60 * USEC_PER_SEC;
	run(&lab, TIMEOUT);
	assert_int_equal(lab.changes, 0);
	responder_free(lab.r);
}

/* One live gateway per interface is enough, and interfaces are independent. */
static void test_two_families(void **state)
{
	struct lab lab = lab_make(TIMEOUT);

	(void)state;
	gateways_set(&lab, 3);
	lab.replies = lab.replies_v4 = lab.replies_v6 = true;
	run(&lab, 2 * TIMEOUT);
	assert_int_equal(responder_uplink(lab.r, 2), RESPONDER_UPLINK_ALIVE);
	lab.replies_v4 = false;
	run(&lab, 2 * TIMEOUT);
	assert_int_equal(responder_uplink(lab.r, 2), RESPONDER_UPLINK_ALIVE);
	lab.replies_v6 = false;
	run(&lab, 2 * TIMEOUT);
	assert_int_equal(responder_uplink(lab.r, 2), RESPONDER_UPLINK_DEAD);
	assert_int_equal(responder_uplink(lab.r, 1), RESPONDER_UPLINK_ALIVE);
	assert_int_equal(responder_uplink(lab.r, 3), RESPONDER_UPLINK_UNKNOWN);
	/* Removing the gateways' routes resets the state to unknown. */
	lab.changes = 0;
	gateways_set(&lab, 1);
	run(&lab, 1);
	assert_int_equal(lab.changes, 1);
	assert_int_equal(responder_uplink(lab.r, 2), RESPONDER_UPLINK_UNKNOWN);
	assert_int_equal(responder_uplink(lab.r, 1), RESPONDER_UPLINK_ALIVE);
	responder_free(lab.r);
}

/* Without carrier, no probes are sent and the gateway's state is unchanged. */
static void test_carrier_loss(void **state)
{
	struct lab lab = lab_make(TIMEOUT);

	(void)state;
	gateways_set(&lab, 1);
	lab.replies = true;
	run(&lab, TIMEOUT);
	responder_link_del(lab.r, 1);
	lab.probes = 0;
	run(&lab, 10 * TIMEOUT);
	assert_int_equal(lab.probes, 0);
	assert_int_equal(responder_uplink(lab.r, 1), RESPONDER_UPLINK_ALIVE);
	link_set(&lab, 1, false);
	run(&lab, TIMEOUT);
	assert_true(lab.probes > 0);
	assert_int_equal(lab.changes, 1);
	responder_free(lab.r);
}

/* When a gateway fails or recovers for two nodes, it is never dead for one and alive for the other.
 */
static void test_common_failure(void **state)
{
	struct lab a = lab_make(TIMEOUT), b = lab_make(TIMEOUT);

	(void)state;
	gateways_set(&a, 1);
	gateways_set(&b, 1);
	while (a.now < 600 * TIMEOUT) {
		a.replies = b.replies = a.now / (3 * TIMEOUT) % 2 == 0;
		run(&a, 10 * MS);
		run(&b, 10 * MS);
		assert_false(responder_uplink(a.r, 1) == RESPONDER_UPLINK_DEAD &&
			     responder_uplink(b.r, 1) == RESPONDER_UPLINK_ALIVE);
	}
	assert_int_equal(responder_uplink(a.r, 1), RESPONDER_UPLINK_DEAD);
	responder_free(a.r);
	responder_free(b.r);
}

static void test_disabled(void **state)
{
	struct lab lab = lab_make(0);

	(void)state;
	gateways_set(&lab, 3);
	run(&lab, 10 * TIMEOUT);
	assert_int_equal(lab.probes, 0);
	responder_free(lab.r);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_failure_and_recovery),
		cmocka_unit_test(test_gateway_mac_changes),
		cmocka_unit_test(test_no_false_alarm),
		cmocka_unit_test(test_two_families),
		cmocka_unit_test(test_carrier_loss),
		cmocka_unit_test(test_disabled),
		cmocka_unit_test(test_common_failure),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
