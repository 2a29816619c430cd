/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The test for switches that drop a proxy's ARP replies.
 */
#include "speaker/layer2/inspection.h"
#include "speaker/net/timers.h"
#include "tests/unit/support/helpers.h"

#define MS USEC_PER_MSEC

static const struct mac own = {{2, 0, 0, 0, 0, 1}}, client = {{2, 0, 0, 0, 0, 9}};
static const struct link_peer owner = {1, {{2, 0, 0, 0, 0, 2}}};

struct lab {
	struct responder *r;
	struct random_source random;
	uint32_t seed;
	usec_t now;
	bool inspects, ipv6_only;
	unsigned lost; /* how many of the first probes are lost */
	unsigned probes;
};

static bool find_ipv4(const void *user, const struct mac *mac, struct ip *out)
{
	*out = ip_of("192.0.2.2");
	return mac_eq(mac, &owner.mac) && !((const struct lab *)user)->ipv6_only;
}

static int setup(void **state)
{
	static struct lab lab;
	struct responder_entry entry = {ip_of("192.0.2.200"), true, .proxy = true,
					.proxy_macs = &owner, .n_proxy_macs = 1};

	lab = (struct lab){.random = {random_fill, &lab.seed}, .now = 100 * USEC_PER_SEC};
	lab.r = responder_new(&(struct responder_options){.random = &lab.random});
	responder_link_set(lab.r, &(struct usable_link){1, "eth0", own, true}, lab.now);
	responder_set_peers(lab.r, &(struct responder_peers){.find_ipv4 = find_ipv4, .user = &lab},
			    lab.now);
	responder_set(lab.r, &entry, lab.now);
	*state = &lab;
	return 0;
}

static int teardown(void **state)
{
	responder_free(((struct lab *)*state)->r);
	return 0;
}

static enum responder_result receive(struct lab *lab, struct arp_packet arp)
{
	uint8_t frame[ARP_FRAME_LEN];

	arp_encode(&arp, frame);
	return responder_recv_arp(lab->r, 1, frame, sizeof(frame), lab->now, &(struct l2_frame){0});
}

/* Passes a probe through the switch to the owner's kernel, which replies to its sender field. */
static void probe_deliver(struct lab *lab, const struct l2_frame *f)
{
	struct mac sender;

	memcpy(sender.b, f->data + 22, MAC_LEN);
	assert_memory_equal(f->data, owner.mac.b, MAC_LEN);
	assert_memory_equal(f->data + MAC_LEN, own.b, MAC_LEN);
	assert_int_equal(mac_eq(&sender, &own), lab->probes % 2 == 0);
	if (lab->probes++ < lab->lost || (lab->inspects && !mac_eq(&sender, &own)))
		return;
	receive(lab, (struct arp_packet){sender, owner.mac, ARP_OP_REPLY, owner.mac, sender,
					 ip_from_v4(f->data + 38), ip_from_v4(f->data + 28)});
}

/* Advances the clock. With `asking`, a client requests the VIP every 100 ms. */
static bool is_blocked_after(struct lab *lab, usec_t duration, bool asking)
{
	struct arp_packet request = {
		own, client, ARP_OP_REQUEST, client, own, ip_of("192.0.2.9"), ip_of("192.0.2.200")};
	struct l2_frame f;

	for (usec_t end = lab->now + duration; lab->now < end; lab->now += MS) {
		if (asking && lab->now % (100 * MS) == 0)
			assert_int_equal(receive(lab, request), RESPONDER_REPLY);
		while (responder_deadline(lab->r) <= lab->now &&
		       responder_output(lab->r, lab->now, &f))
			probe_deliver(lab, &f);
	}
	return responder_blocked_next(lab->r, &(size_t){0}, lab->now);
}

static void test_retries_on_an_ordinary_switch_prove_nothing(void **state)
{
	struct lab *lab = *state;

	assert_false(is_blocked_after(lab, 10000 * MS, true));
	assert_int_equal(lab->probes, 2);
}

static void test_inspection_is_detected_when_a_client_asks(void **state)
{
	struct lab *lab = *state;

	lab->inspects = true;
	assert_false(is_blocked_after(lab, 10000 * MS, false));
	assert_int_equal(lab->probes, 0);
	assert_true(is_blocked_after(lab, 1100 * MS, true));
	assert_true(is_blocked_after(lab, 10000 * MS, true));
	assert_int_equal(lab->probes, 2 * INSPECTION_ROUNDS);
	assert_false(is_blocked_after(lab, INSPECTION_TTL, false));
}

static void test_loss_is_inconclusive(void **state)
{
	struct lab *lab = *state;

	lab->inspects = true;
	lab->lost = 2 * INSPECTION_ROUNDS - 4;
	assert_false(is_blocked_after(lab, 2000 * MS, true));
	assert_true(is_blocked_after(lab, PROBE_RETRY + 200 * MS, true));
}

static void test_owner_without_ipv4_is_not_tested(void **state)
{
	struct lab *lab = *state;

	lab->inspects = lab->ipv6_only = true;
	assert_false(is_blocked_after(lab, 10000 * MS, true));
	assert_int_equal(lab->probes, 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

static void test_only_timely_replies_to_the_probes_count(void **state)
{
	const struct arp_packet reply = {mac_broadcast, owner.mac,          ARP_OP_REPLY, owner.mac,
					 mac_broadcast, ip_of("192.0.2.2"), {IP_V4}};
	struct arp_packet other_host = reply, gratuitous = reply, request = reply;
	struct lab *lab = *state;

	other_host.sender_mac = client;
	gratuitous.target_ip = reply.sender_ip;
	request.op = ARP_OP_REQUEST;
	lab->inspects = true;
	assert_false(is_blocked_after(lab, 100 * MS, true));
	receive(lab, other_host);
	receive(lab, gratuitous);
	receive(lab, request);
	inspection_observe(lab->r, owner.ifindex + 1, &reply, lab->now);
	assert_true(is_blocked_after(lab, 1000 * MS, false));
	receive(lab, reply);
	assert_true(is_blocked_after(lab, MS, false));
}

static void test_link_disappears(void **state)
{
	struct lab *lab = *state;

	lab->inspects = true;
	assert_false(is_blocked_after(lab, 100 * MS, true));
	responder_link_del(lab->r, owner.ifindex);
	assert_false(is_blocked_after(lab, 1000 * MS, false));
	assert_int_equal(lab->probes, 2);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_retries_on_an_ordinary_switch_prove_nothing),
		TEST(test_inspection_is_detected_when_a_client_asks),
		TEST(test_loss_is_inconclusive),
		TEST(test_owner_without_ipv4_is_not_tested),
		TEST(test_only_timely_replies_to_the_probes_count),
		TEST(test_link_disappears),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
