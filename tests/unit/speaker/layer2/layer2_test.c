/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Layer 2: ARP and NDP codecs, replies, gratuitous announcements and multicast groups.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "metallb/deadlines.h"
#include "metallb/xalloc.h"
#include "speaker/layer2/arp.h"
#include "speaker/layer2/ndp.h"
#include "speaker/layer2/responder.h"
#include "speaker/net/checksum.h"
#include "tests/unit/support/helpers.h"

static const struct mac our_mac = {{2, 0, 0, 0, 0, 1}}, peer_mac = {{2, 0, 0, 0, 0, 9}};
static const struct mac broadcast = {{0xff, 0xff, 0xff, 0xff, 0xff, 0xff}};

static uint32_t random_state = 7;
static const struct random_source source = {random_fill, &random_state};

/* Captured from iputils arping: who has 192.0.2.9, tell 192.0.2.2. */
static const uint8_t arping_request[] = {
	0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x02, 0x00, 0x00, 0x00, 0x00, 0x09, 0x08, 0x06,
	0x00, 0x01, 0x08, 0x00, 0x06, 0x04, 0x00, 0x01, 0x02, 0x00, 0x00, 0x00, 0x00, 0x09,
	0xc0, 0x00, 0x02, 0x02, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xc0, 0x00, 0x02, 0x09};

static void test_arp_decode(void **state)
{
	static const struct {
		const char *reason;
		size_t at; /* byte to overwrite */
		uint8_t value;
		size_t len;
	} cases[] = {
		{NULL, 0, 0xff, 42},
		{"short frame", 0, 0xff, 41},
		{"short frame", 0, 0xff, 13},
		{"short frame", 0, 0xff, 0},
		{"not ARP", 13, 0x00, 42},
		{"hardware type is not Ethernet", 15, 6, 42},
		{"hardware type is not Ethernet", 18, 8, 42},
		{"protocol type is not IPv4", 17, 1, 42},
		{"protocol type is not IPv4", 19, 16, 42},
		{"unknown operation", 21, 3, 42},
		{"bad sender MAC address", 22, 0x03, 42},
	};
	struct arp_packet p;

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		uint8_t frame[sizeof(arping_request)];

		memcpy(frame, arping_request, sizeof(frame));
		frame[cases[i].at] = cases[i].value;
		const char *reason = arp_decode(&p, frame, cases[i].len);

		if (cases[i].reason)
			assert_string_equal(reason, cases[i].reason);
		else
			assert_null(reason);
	}
	assert_null(arp_decode(&p, arping_request, sizeof(arping_request)));
	struct ip sender = ip_of("192.0.2.2"), target = ip_of("192.0.2.9");

	assert_true(ip_eq(&p.sender_ip, &sender) && ip_eq(&p.target_ip, &target));
	assert_true(mac_eq(&p.sender_mac, &peer_mac) && mac_is_broadcast(&p.eth_dst));
}

static void test_arp_tagged(void **state)
{
	uint8_t frame[sizeof(arping_request) + 4];
	struct arp_packet p;

	(void)state;
	memcpy(frame, arping_request, 12);
	memcpy(frame + 12, (const uint8_t[]){0x81, 0x00, 0x00, 0x00}, 4);
	memcpy(frame + 16, arping_request + 12, sizeof(arping_request) - 12);
	assert_null(arp_decode(&p, frame, sizeof(frame)));
	assert_int_equal(p.op, ARP_OP_REQUEST);
	assert_string_equal(arp_decode(&p, frame, 17), "short frame");
	memcpy(frame + 12, (const uint8_t[]){0x88, 0xa8}, 2);
	assert_null(arp_decode(&p, frame, sizeof(frame)));
}

/* A neighbor solicitation for fd00:1c0b::4d:0, captured from Linux. */
static const uint8_t kernel_solicitation[] = {
	0x33, 0x33, 0xff, 0x4d, 0x00, 0x00, 0x02, 0x4d, 0x1c, 0x0b, 0x00, 0x06, 0x86, 0xdd, 0x60,
	0x0b, 0x9e, 0x88, 0x00, 0x20, 0x3a, 0xff, 0xfe, 0x80, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00,
	0x00, 0x4d, 0x1c, 0xff, 0xfe, 0x0b, 0x00, 0x06, 0xff, 0x02, 0x00, 0x00, 0x00, 0x00, 0x00,
	0x00, 0x00, 0x00, 0x00, 0x01, 0xff, 0x4d, 0x00, 0x00, 0x87, 0x00, 0x27, 0xbc, 0x00, 0x00,
	0x00, 0x00, 0xfd, 0x00, 0x1c, 0x0b, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00, 0x00,
	0x4d, 0x00, 0x00, 0x01, 0x01, 0x02, 0x4d, 0x1c, 0x0b, 0x00, 0x06};

static void test_ndp_decode(void **state)
{
	static const struct {
		const char *reason;
		size_t at;
		uint8_t value;
		size_t len;
	} cases[] = {
		{NULL, 0, 0x33, 86},
		{"short frame", 0, 0x33, 85},
		{"short frame", 0, 0x33, 10},
		{"short frame", 19, 0x10, 86},
		{"not neighbor discovery", 13, 0x00, 86},
		{"not neighbor discovery", 20, 17, 86},
		{"not neighbor discovery", 14, 0x40, 86},
		{"hop limit is not 255", 21, 64, 86},
		{"bad checksum", 80, 0x03, 86},
	};
	struct ndp_packet p;

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		uint8_t frame[sizeof(kernel_solicitation)];

		memcpy(frame, kernel_solicitation, sizeof(frame));
		frame[cases[i].at] = cases[i].value;
		const char *reason = ndp_decode(&p, frame, cases[i].len);

		if (cases[i].reason)
			assert_string_equal(reason, cases[i].reason);
		else
			assert_null(reason);
	}
	assert_null(ndp_decode(&p, kernel_solicitation, sizeof(kernel_solicitation)));
	struct ip target = ip_of("fd00:1c0b::4d:0"), group = ndp_solicited_node(&target);

	assert_true(ip_eq(&p.target, &target) && ip_eq(&p.dst, &group) && p.has_lla);
	assert_int_equal(p.type, NDP_SOLICIT);
	struct mac group_mac = ndp_group_mac(&group);

	assert_true(mac_eq(&p.eth_dst, &group_mac));
}

static size_t ndp_make(uint8_t *frame, uint8_t type, uint8_t flags, const char *src,
		       const char *dst, const char *target, const struct mac *lla)
{
	struct ndp_packet p = {.eth_dst = our_mac,
			       .eth_src = peer_mac,
			       .src = ip_of(src),
			       .dst = ip_of(dst),
			       .type = type,
			       .flags = flags,
			       .target = ip_of(target),
			       .has_lla = lla != NULL};
	size_t n;

	if (lla)
		p.lla = *lla;
	ndp_encode(&p, frame, &n);
	return n;
}

static void test_ndp_rules(void **state)
{
	uint8_t f[NDP_FRAME_LEN];
	struct ndp_packet p;
	size_t n;

	(void)state;
	n = ndp_make(f, NDP_SOLICIT, 0, "::", "ff02::1:ff00:5", "fd00::5", NULL);
	assert_null(ndp_decode(&p, f, n));
	n = ndp_make(f, NDP_SOLICIT, 0, "::", "ff02::1:ff00:5", "fd00::5", &peer_mac);
	assert_string_equal(ndp_decode(&p, f, n), "invalid DAD solicitation");
	n = ndp_make(f, NDP_SOLICIT, 0, "::", "ff02::1", "fd00::5", NULL);
	assert_string_equal(ndp_decode(&p, f, n), "invalid DAD solicitation");
	n = ndp_make(f, NDP_ADVERTISE, 0, "ff02::1", "ff02::1", "fd00::5", &peer_mac);
	assert_string_equal(ndp_decode(&p, f, n), "bad source");
	n = ndp_make(f, NDP_ADVERTISE, NDP_FLAG_SOLICITED, "fe80::1", "ff02::1", "fd00::5",
		     &peer_mac);
	assert_string_equal(ndp_decode(&p, f, n), "solicited advertisement to a multicast address");
	n = ndp_make(f, NDP_SOLICIT, 0, "fe80::1", "fd00::5", "ff02::5", &peer_mac);
	assert_string_equal(ndp_decode(&p, f, n), "bad target");
	n = ndp_make(f, NDP_SOLICIT, 0, "fe80::1", "fd00::5", "fd00::5", &broadcast);
	assert_string_equal(ndp_decode(&p, f, n), "bad link-layer address");
}

/* ---- the responder ---- */

static struct responder *responder_make(usec_t refresh)
{
	struct responder_options opt = {.refresh_interval = refresh, .random = &source};
	struct usable_link eth0 = {.ifindex = 2,
				   .name = "eth0",
				   .mac = our_mac,
				   .arp = true,
				   .ndp = true,
				   .link_local = ip_of("fe80::1")};
	struct usable_link eth1 = {
		.ifindex = 3, .name = "eth1", .mac = {{2, 0, 0, 0, 0, 2}}, .arp = true};
	struct responder *r = responder_new(&opt);

	responder_link_set(r, &eth0, 0);
	responder_link_set(r, &eth1, 0);
	return r;
}

static void announce(struct responder *r, const char *ip, const char *ifname, usec_t now)
{
	struct responder_entry entry = {.ip = ip_of(ip),
					.all_interfaces = !ifname,
					.interfaces = {&ifname, ifname ? 1 : 0}};

	responder_set(r, &entry, now);
}

static void withdraw(struct responder *r, const char *text)
{
	struct ip ip = ip_of(text);

	responder_remove(r, &ip);
}

static enum responder_result recv_arp(struct responder *r, unsigned ifindex, uint16_t op,
				      const char *sender, const struct mac *mac, const char *target,
				      struct l2_frame *reply)
{
	struct arp_packet q = {.eth_dst = broadcast,
			       .eth_src = *mac,
			       .op = op,
			       .sender_mac = *mac,
			       .sender_ip = ip_of(sender),
			       .target_ip = ip_of(target)};
	uint8_t frame[ARP_FRAME_LEN];

	arp_encode(&q, frame);
	memset(reply, 0xaa, sizeof(*reply));
	enum responder_result result =
		responder_recv_arp(r, ifindex, frame, sizeof(frame), 0, reply);

	if (result == RESPONDER_REPLY)
		(*reply->counter)++;
	return result;
}

static void test_arp_replies(void **state)
{
	struct responder *r = responder_make(0);
	struct l2_frame reply;
	struct arp_packet a;
	size_t pos = 0;

	(void)state;
	announce(r, "192.0.2.9", "eth0", 0);
	assert_int_equal(recv_arp(r, 2, 1, "192.0.2.2", &peer_mac, "192.0.2.9", &reply),
			 RESPONDER_REPLY);
	assert_int_equal(reply.ifindex, 2);
	assert_int_equal(reply.len, 60);
	assert_int_equal(reply.ethertype, ETHERTYPE_ARP_VALUE);
	assert_memory_equal(reply.data + 42, (uint8_t[18]){0}, 18); /* The padding leaks nothing. */
	assert_null(arp_decode(&a, reply.data, reply.len));
	struct ip vip = ip_of("192.0.2.9"), requester = ip_of("192.0.2.2");

	assert_int_equal(a.op, ARP_OP_REPLY);
	assert_true(mac_eq(&a.eth_dst, &peer_mac) && mac_eq(&a.eth_src, &our_mac));
	assert_true(mac_eq(&a.sender_mac, &our_mac) && ip_eq(&a.sender_ip, &vip));
	assert_true(mac_eq(&a.target_mac, &peer_mac) && ip_eq(&a.target_ip, &requester));
	/* An ARP probe (RFC 5227) also gets a reply. */
	assert_int_equal(recv_arp(r, 2, 1, "0.0.0.0", &peer_mac, "192.0.2.9", &reply),
			 RESPONDER_REPLY);
	assert_int_equal(recv_arp(r, 3, 1, "192.0.2.2", &peer_mac, "192.0.2.9", &reply),
			 RESPONDER_OTHER_INTERFACE);
	assert_int_equal(recv_arp(r, 2, 1, "192.0.2.2", &peer_mac, "192.0.2.8", &reply),
			 RESPONDER_OTHER_IP);
	assert_int_equal(recv_arp(r, 2, 2, "192.0.2.2", &peer_mac, "192.0.2.9", &reply),
			 RESPONDER_NOT_A_REQUEST);
	assert_int_equal(recv_arp(r, 2, 1, "192.0.2.2", &our_mac, "192.0.2.9", &reply),
			 RESPONDER_OWN);
	assert_int_equal(recv_arp(r, 9, 1, "192.0.2.2", &peer_mac, "192.0.2.9", &reply),
			 RESPONDER_OTHER_INTERFACE);
	assert_int_equal(responder_recv_arp(r, 2, "x", 1, 0, &reply), RESPONDER_MALFORMED);
	assert_int_equal(responder_counts_next(r, &pos)->responses, 2);
	assert_int_equal(responder_counts_next(r, &(size_t){0})->requests, 2);
	assert_int_equal(responder_result_count(r, RESPONDER_OTHER_INTERFACE), 2);
	responder_remove(r, &vip);
	assert_null(responder_counts_next(r, &(size_t){0}));
	responder_free(r);
}

static void test_claims(void **state)
{
	struct responder *r = responder_make(0);
	struct address_claim claim;
	struct l2_frame reply;
	struct ip vip = ip_of("192.0.2.9");

	(void)state;
	announce(r, "192.0.2.9", NULL, 0);
	/* Another host's gratuitous ARP is reported and gets no reply. */
	assert_int_equal(recv_arp(r, 2, 1, "192.0.2.9", &peer_mac, "192.0.2.9", &reply),
			 RESPONDER_CLAIM);
	assert_true(responder_next_address_claim(r, &claim));
	assert_true(ip_eq(&claim.ip, &vip) && mac_eq(&claim.mac, &peer_mac));
	assert_int_equal(claim.ifindex, 2);
	assert_false(responder_next_address_claim(r, &claim));
	for (int i = 0; i < 3 * RESPONDER_CLAIMS_MAX; i++)
		assert_int_equal(recv_arp(r, 3, 2, "192.0.2.9", &peer_mac, "192.0.2.7", &reply),
				 RESPONDER_CLAIM);
	size_t n = 0;

	while (responder_next_address_claim(r, &claim))
		n++;
	assert_int_equal(n, RESPONDER_CLAIMS_MAX);
	responder_free(r);
}

static void test_ndp_replies(void **state)
{
	struct responder *r = responder_make(0);
	struct l2_frame reply;
	struct ndp_packet a;
	uint8_t f[NDP_FRAME_LEN];
	struct ip vip = ip_of("fd00::5"), requester = ip_of("fe80::9"), all = ndp_all_nodes();
	size_t n;

	(void)state;
	announce(r, "fd00::5", NULL, 0);
	n = ndp_make(f, NDP_SOLICIT, 0, "fe80::9", "ff02::1:ff00:5", "fd00::5", &peer_mac);
	assert_int_equal(responder_recv_ndp(r, 2, f, n, 0, &reply), RESPONDER_REPLY);
	assert_null(ndp_decode(&a, reply.data, reply.len));
	assert_int_equal(a.type, NDP_ADVERTISE);
	assert_int_equal(a.flags, NDP_FLAG_SOLICITED);
	assert_true(ip_eq(&a.target, &vip) && ip_eq(&a.dst, &requester) && ip_eq(&a.src, &vip));
	assert_true(a.has_lla && mac_eq(&a.lla, &our_mac) && mac_eq(&a.eth_dst, &peer_mac));
	/* A unicast solicitation (neighbor unreachability detection). */
	n = ndp_make(f, NDP_SOLICIT, 0, "fe80::9", "fd00::5", "fd00::5", &peer_mac);
	assert_int_equal(responder_recv_ndp(r, 2, f, n, 0, &reply), RESPONDER_REPLY);
	/* Duplicate address detection: the reply goes to the all-nodes group. */
	n = ndp_make(f, NDP_SOLICIT, 0, "::", "ff02::1:ff00:5", "fd00::5", NULL);
	assert_int_equal(responder_recv_ndp(r, 2, f, n, 0, &reply), RESPONDER_REPLY);
	assert_null(ndp_decode(&a, reply.data, reply.len));
	assert_int_equal(a.flags, NDP_FLAG_OVERRIDE);
	assert_true(ip_eq(&a.dst, &all));
	n = ndp_make(f, NDP_SOLICIT, 0, "fe80::9", "ff02::1:ff00:5", "fd00::5", NULL);
	assert_int_equal(responder_recv_ndp(r, 2, f, n, 0, &reply), RESPONDER_NO_SENDER);
	n = ndp_make(f, NDP_ADVERTISE, NDP_FLAG_OVERRIDE, "fe80::9", "ff02::1", "fd00::5",
		     &peer_mac);
	assert_int_equal(responder_recv_ndp(r, 2, f, n, 0, &reply), RESPONDER_CLAIM);
	n = ndp_make(f, NDP_SOLICIT, 0, "fe80::9", "ff02::1:ff00:6", "fd00::6", &peer_mac);
	assert_int_equal(responder_recv_ndp(r, 2, f, n, 0, &reply), RESPONDER_OTHER_IP);
	assert_int_equal(responder_recv_ndp(r, 9, f, n, 0, &reply), RESPONDER_OTHER_INTERFACE);
	assert_int_equal(responder_recv_ndp(r, 2, f, n - 1, 0, &reply), RESPONDER_MALFORMED);
	assert_int_equal(responder_result_count(r, RESPONDER_MALFORMED), 1);
	/* eth1 has no link-local address */
	assert_int_equal(responder_recv_ndp(r, 3, f, n, 0, &reply), RESPONDER_OTHER_INTERFACE);
	responder_free(r);
}

static size_t drain(struct responder *r, usec_t now)
{
	struct l2_frame f;
	size_t n = 0;

	for (; responder_output(r, now, &f); n++)
		if (f.counter)
			(*f.counter)++;
	return n;
}

/* Repeated announcements of many VIPs are batched, because each broadcast wakes every node. */
static void test_bursts_are_batched(void **state)
{
	struct responder *r = responder_make(0);
	size_t frames = 0, wakes = 0;

	(void)state;
	for (usec_t ms = 0; ms < 90; ms++) {
		char ip[24];

		snprintf(ip, sizeof(ip), "192.0.2.%d", (int)ms + 1);
		announce(r, ip, "eth0", ms * USEC_PER_MSEC);
		frames += drain(r, ms * USEC_PER_MSEC);
	}
	assert_int_equal(frames, 90 * 2);
	for (usec_t due; (due = responder_deadline(r)) != USEC_NEVER; wakes++)
		frames += drain(r, due);
	assert_int_equal(frames, 90 * 2 * RESPONDER_ROUNDS);
	assert_int_equal(wakes, RESPONDER_ROUNDS - 1);
	responder_free(r);
}

static void test_burst(void **state)
{
	struct responder *r = responder_make(0);
	struct l2_frame f;
	struct arp_packet a;
	usec_t now = 0;

	(void)state;
	announce(r, "192.0.2.9", NULL, 0);
	assert_true(responder_output(r, 0, &f));
	assert_null(arp_decode(&a, f.data, f.len));
	assert_int_equal(a.op, ARP_OP_REQUEST);
	assert_true(mac_is_broadcast(&a.target_mac) && ip_eq(&a.sender_ip, &a.target_ip));
	assert_true(responder_output(r, 0, &f));
	assert_null(arp_decode(&a, f.data, f.len));
	assert_int_equal(a.op, ARP_OP_REPLY);
	assert_int_equal(drain(r, 0), 2); /* eth1 also sends a request and a reply. */
	for (int round = 1; round < RESPONDER_ROUNDS; round++) {
		now += RESPONDER_INTERVAL;
		assert_int_equal(responder_deadline(r), now);
		assert_int_equal(drain(r, now - 1), 0);
		assert_int_equal(drain(r, now), 4);
	}
	assert_true(responder_deadline(r) == USEC_NEVER);
	/* Only a change of interfaces triggers new announcements. */
	announce(r, "192.0.2.9", NULL, now);
	assert_true(responder_deadline(r) == USEC_NEVER);
	announce(r, "192.0.2.9", "eth0", now);
	assert_int_equal(drain(r, now), 2); /* Clients may have cached the MAC address of eth1. */
	announce(r, "192.0.2.9", "eth1", now);
	assert_int_equal(drain(r, now), 2);
	withdraw(r, "192.0.2.9");
	assert_true(responder_deadline(r) == USEC_NEVER);
	assert_int_equal(recv_arp(r, 3, 1, "192.0.2.2", &peer_mac, "192.0.2.9", &f),
			 RESPONDER_OTHER_IP);
	responder_free(r);
}

/* Reports whether any of the events that normally cause announcements sends a frame. */
static bool can_be_made_to_announce(struct responder *r, const struct ip *vip, usec_t now)
{
	responder_burst(r, vip, now);
	responder_burst_all(r, now, 0);
	responder_defend(r, &(struct address_claim){*vip, peer_mac, 2, now});
	responder_link_set(r, &(struct usable_link){.ifindex = 4, .name = "new", .arp = true}, now);
	return drain(r, now) > 0 || responder_deadline(r) != USEC_NEVER;
}

static void test_released_vip_replies_without_announcing(void **state)
{
	struct responder *r = responder_make(RESPONDER_REFRESH);
	struct ip vip = ip_of("192.0.2.9");
	struct l2_frame f;

	(void)state;
	announce(r, "192.0.2.9", NULL, 0);
	assert_true(responder_output(r, 0, &f));
	responder_stop_announcing(r, &vip);
	assert_false(can_be_made_to_announce(r, &vip, USEC_PER_SEC));
	assert_int_equal(recv_arp(r, 2, 1, "192.0.2.2", &peer_mac, "192.0.2.9", &f),
			 RESPONDER_REPLY);
	announce(r, "192.0.2.9", NULL, USEC_PER_SEC);
	assert_int_equal(drain(r, USEC_PER_SEC), 2 * 3);
	responder_free(r);
}

/*
 * A proxy ARP reply has the owner's MAC address in its payload only. The Ethernet source is the
 * proxy's MAC address, or switches would learn the owner's MAC address on the wrong port.
 */
static void test_proxy_replies_with_the_owners_mac(void **state)
{
	struct responder *r = responder_make(RESPONDER_REFRESH);
	struct link_peer owner = {2, {{2, 0, 0, 0, 0, 7}}};
	struct responder_entry entry = {.ip = ip_of("fd00::5"),
					.all_interfaces = true,
					.proxy = true,
					.proxy_macs = &owner,
					.n_proxy_macs = 1};
	uint8_t request[NDP_FRAME_LEN];
	size_t len = ndp_make(request, NDP_SOLICIT, 0, "fe80::9", "ff02::1:ff00:5", "fd00::5",
			      &peer_mac);
	struct arp_packet arp;
	struct ndp_packet ndp;
	struct l2_frame f;

	(void)state;
	responder_set(r, &entry, 0);
	assert_int_equal(responder_recv_ndp(r, 2, request, len, 0, &f), RESPONDER_REPLY);
	assert_null(ndp_decode(&ndp, f.data, f.len));
	assert_true(mac_eq(&ndp.lla, &owner.mac) && mac_eq(&ndp.eth_src, &our_mac));
	entry.ip = ip_of("192.0.2.9");
	responder_set(r, &entry, 0);
	assert_int_equal(recv_arp(r, 2, 1, "192.0.2.2", &peer_mac, "192.0.2.9", &f),
			 RESPONDER_REPLY);
	assert_null(arp_decode(&arp, f.data, f.len));
	assert_true(mac_eq(&arp.sender_mac, &owner.mac) && mac_eq(&arp.eth_src, &our_mac));
	assert_int_equal(recv_arp(r, 3, 1, "192.0.2.2", &peer_mac, "192.0.2.9", &f),
			 RESPONDER_OTHER_INTERFACE);
	assert_false(can_be_made_to_announce(r, &entry.ip, USEC_PER_SEC));

	announce(r, "192.0.2.9", NULL, USEC_PER_SEC);
	assert_int_equal(drain(r, USEC_PER_SEC), 2 * 3);
	assert_int_equal(recv_arp(r, 2, 1, "192.0.2.2", &peer_mac, "192.0.2.9", &f),
			 RESPONDER_REPLY);
	assert_null(arp_decode(&arp, f.data, f.len));
	assert_true(mac_eq(&arp.sender_mac, &our_mac));
	responder_free(r);
}

/* A VIP claimed by a host outside the cluster is defended at most once every 10 s. */
static void test_address_defense(void **state)
{
	struct responder *r = responder_make(0);
	usec_t now = 100 * USEC_PER_SEC;
	struct ip node = ip_of("192.0.2.77");
	struct address_claim c = {ip_of("192.0.2.9"), peer_mac, 2, now};
	struct address_claim c6 = {ip_of("2001:db8::9"), peer_mac, 2, now};
	struct l2_frame reply;

	(void)state;
	responder_set_nodes(r, &node, 1);
	responder_defend(r, &c); /* The VIP is not announced yet, so it is not defended. */
	announce(r, "192.0.2.9", NULL, now - 50 * USEC_PER_SEC);
	announce(r, "2001:db8::9", NULL, now - 50 * USEC_PER_SEC);
	for (usec_t t = now - 50 * USEC_PER_SEC; t < now; t += USEC_PER_SEC)
		drain(r, t);
	assert_int_equal(drain(r, now), 0);
	responder_defend(r, &c);
	assert_int_equal(drain(r, now), 4); /* one round: two frames on each interface */
	responder_defend(r, &c6);
	assert_int_equal(drain(r, now), 1);
	for (int i = 1; i < 10; i++) {
		c.when = now + i * USEC_PER_SEC;
		responder_defend(r, &c);
		assert_int_equal(drain(r, c.when), 0);
	}
	c.when = now + 10 * USEC_PER_SEC;
	responder_defend(r, &c);
	assert_int_equal(drain(r, c.when), 4);
	/* The MAC address turns out to belong to a cluster node. */
	recv_arp(r, 2, 1, "192.0.2.77", &peer_mac, "192.0.2.50", &reply);
	c.when = now + 30 * USEC_PER_SEC;
	responder_defend(r, &c);
	assert_int_equal(drain(r, c.when), 0);
	responder_free(r);
}

/* Requests are sent immediately if the interface exists and supports the protocol. */
static void test_outgoing_requests(void **state)
{
	struct responder *r = responder_make(0);
	struct responder_request v4 = {3, ip_of("192.0.2.1"), ip_of("192.0.2.2")};
	struct responder_request v6 = {2, ip_of("2001:db8::1"), ip_of("2001:db8::2")};
	struct responder_request no_link = {9, v4.from, v4.to};
	struct responder_request no_ndp = {3, v6.from, v6.to}; /* eth1 has no NDP */
	struct l2_frame f;
	struct arp_packet a;
	struct ndp_packet n;

	(void)state;
	responder_send_request(r, &v4);
	responder_send_request(r, &no_link);
	responder_send_request(r, &no_ndp);
	assert_int_equal(responder_deadline(r), 0);
	assert_true(responder_output(r, 0, &f));
	assert_int_equal(f.ifindex, 3);
	assert_null(arp_decode(&a, f.data, f.len));
	assert_true(a.op == ARP_OP_REQUEST && mac_is_broadcast(&a.eth_dst));
	assert_true(ip_eq(&a.sender_ip, &v4.from) && ip_eq(&a.target_ip, &v4.to));
	assert_false(responder_output(r, 0, &f));
	assert_true(responder_deadline(r) == USEC_NEVER);
	responder_send_request(r, &v6);
	assert_true(responder_output(r, 0, &f));
	assert_null(ndp_decode(&n, f.data, f.len));
	assert_true(n.type == NDP_SOLICIT && n.has_lla && mac_eq(&n.lla, &our_mac));
	assert_true(ip_eq(&n.src, &v6.from) && ip_eq(&n.target, &v6.to));
	for (int i = 0; i < 2 * RESPONDER_REQUESTS_MAX; i++)
		responder_send_request(r, &v4);
	assert_int_equal(drain(r, 0), RESPONDER_REQUESTS_MAX);
	responder_free(r);
}

static void test_link_changes(void **state)
{
	struct responder *r = responder_make(0);
	struct usable_link eth0 = {.ifindex = 2,
				   .name = "eth0",
				   .mac = our_mac,
				   .arp = true,
				   .ndp = true,
				   .link_local = ip_of("fe80::1")};
	usec_t now = 100 * USEC_PER_SEC;

	(void)state;
	announce(r, "192.0.2.9", "eth0", 0);
	for (int i = 0; i < RESPONDER_ROUNDS; i++)
		assert_int_equal(drain(r, i * RESPONDER_INTERVAL), 2);
	responder_link_set(r, &eth0, now);
	assert_true(responder_deadline(r) == USEC_NEVER); /* nothing changed */
	eth0.mac.b[5] = 7;
	responder_link_set(r, &eth0, now);
	assert_int_equal(drain(r, now), 2); /* announced with the new MAC address */
	responder_link_del(r, 2);
	assert_int_equal(drain(r, now + RESPONDER_INTERVAL), 0);
	responder_link_set(r, &eth0, now + RESPONDER_INTERVAL);
	assert_int_equal(drain(r, now + RESPONDER_INTERVAL), 2);
	responder_free(r);
}

/* Neighbors may have learned the MAC address of the lost link. */
static void test_losing_a_link_reannounces_on_the_others(void **state)
{
	const usec_t now = 100 * USEC_PER_SEC;

	(void)state;
	for (int change = 0; change < 3; change++) {
		struct responder *r = responder_make(0);
		struct usable_link wlan0 = {.ifindex = 9,
					    .name = "wlan0",
					    .mac = {{2, 9}},
					    .arp = true,
					    .ndp = true,
					    .link_local = ip_of("fe80::9")};
		struct l2_frame f;

		responder_link_set(r, &wlan0, 0);
		announce(r, change == 0 ? "192.0.2.9" : "2001:db8::9", NULL, 0);
		for (int i = 0; i < RESPONDER_ROUNDS; i++)
			drain(r, i * RESPONDER_INTERVAL);
		assert_false(responder_output(r, now, &f));
		wlan0.ndp = false;
		if (change < 2)
			responder_link_del(r, wlan0.ifindex);
		else
			responder_link_set(r, &wlan0, now);
		assert_true(responder_output(r, now, &f));
		assert_int_equal(f.ifindex, 2);
		responder_free(r);
	}
}

static void test_link_failover_and_named_only(void **state)
{
	struct responder *r = responder_make(0);
	struct usable_link shim = {
		.ifindex = 4, .name = "shim", .mac = our_mac, .arp = true, .named_only = true};
	usec_t now = 100 * USEC_PER_SEC;

	(void)state;
	responder_link_set(r, &shim, 0);
	announce(r, "192.0.2.8", NULL, 0);
	announce(r, "192.0.2.9", "shim", 0);
	for (int i = 0; i < RESPONDER_ROUNDS; i++)
		assert_int_equal(drain(r, i * RESPONDER_INTERVAL), 2 * 3); /* one VIP per link */
	shim.failover++;
	responder_link_set(r, &shim, now);
	assert_int_equal(drain(r, now), 2);
	responder_free(r);
}

static void test_refresh(void **state)
{
	const usec_t refresh = 180 * USEC_PER_SEC;
	struct responder *r = responder_make(refresh);
	usec_t now = 0, last;

	(void)state;
	announce(r, "192.0.2.9", "eth0", 0);
	for (int i = 0; i < RESPONDER_ROUNDS; i++, now += RESPONDER_INTERVAL)
		drain(r, now);
	last = now - RESPONDER_INTERVAL;
	for (int i = 0; i < 50; i++) {
		now = responder_deadline(r);
		assert_in_range(now - last, refresh * 3 / 4, refresh);
		assert_int_equal(drain(r, now), 2);
		last = now;
	}
	responder_burst_all(r, now, USEC_PER_SEC);
	assert_in_range(responder_deadline(r), now, now + USEC_PER_SEC);
	responder_free(r);
}

/* The shortest interval is below that of a burst's rounds. */
static void test_shortest_refresh(void **state)
{
	struct responder *r = responder_make(USEC_PER_SEC);
	usec_t now = 0;

	(void)state;
	announce(r, "192.0.2.9", "eth0", 0);
	for (int i = 0; i < 50; i++) {
		assert_int_equal(drain(r, now), 2);
		assert_in_range(responder_deadline(r) - now, USEC_PER_SEC / 2, USEC_PER_SEC);
		now = responder_deadline(r);
	}
	responder_free(r);
}

static void test_groups(void **state)
{
	struct responder *r = responder_make(0);
	struct usable_link eth1 = {.ifindex = 3,
				   .name = "eth1",
				   .mac = peer_mac,
				   .ndp = true,
				   .link_local = ip_of("fe80::2")};
	struct ip want = ip_of("ff02::1:ff00:5");
	struct responder_group g;

	(void)state;
	announce(r, "fd00::5", NULL, 0);
	/* Both VIPs map to the same solicited-node multicast group. */
	announce(r, "fd01::5", NULL, 0);
	assert_true(responder_group_next(r, &g));
	assert_true(g.join && g.ifindex == 2 && ip_eq(&g.group, &want));
	assert_false(responder_group_next(r, &g));
	responder_link_set(r, &eth1, 0); /* eth1 now supports NDP. */
	assert_true(responder_group_next(r, &g));
	assert_true(g.join && g.ifindex == 3);
	withdraw(r, "fd00::5");
	assert_false(responder_group_next(r, &g));
	withdraw(r, "fd01::5");
	for (int i = 0; i < 2; i++) {
		assert_true(responder_group_next(r, &g));
		assert_false(g.join);
	}
	assert_false(responder_group_next(r, &g));
	responder_free(r);
}

static void test_deadlines(void **state)
{
	struct deadline items[200] = {0};
	struct deadlines heap = {0};
	usec_t last = -1;

	(void)state;
	for (int round = 0; round < 3; round++)
		for (size_t i = 0; i < ARRAY_SIZE(items); i++)
			deadlines_set(&heap, &items[i], random_below(&source, 1000));
	for (size_t i = 0; i < ARRAY_SIZE(items); i += 3)
		deadlines_set(&heap, &items[i], USEC_NEVER);
	size_t n = 0;

	for (struct deadline *d; (d = deadlines_first(&heap)); n++) {
		assert_true(d->due >= last);
		last = d->due;
		deadlines_set(&heap, d, USEC_NEVER);
	}
	assert_int_equal(n, 133);
	deadlines_fini(&heap);
}

/* Decodes the captured solicitation with `n` bytes replaced, and with a correct checksum. */
static const char *ndp_decode_edited(struct ndp_packet *p, size_t at, const void *bytes, size_t n)
{
	uint8_t f[sizeof(kernel_solicitation)];

	memcpy(f, kernel_solicitation, sizeof(f));
	memcpy(f + at, bytes, n);
	f[56] = f[57] = 0;
	uint16_t sum = inet_checksum(f + 22, 64, 32 + 58);

	f[56] = (uint8_t)(sum >> 8);
	f[57] = (uint8_t)sum;
	return ndp_decode(p, f, sizeof(f));
}

static void test_ndp_fields(void **state)
{
	static const uint8_t mapped[16] = {[10] = 0xff, 0xff, 192, 0, 2, 9}, zero[16];
	struct ndp_packet p;

	(void)state;
	assert_string_equal(ndp_decode_edited(&p, 22, mapped, 16), "bad source");
	assert_string_equal(ndp_decode_edited(&p, 38, mapped, 16), "bad source");
	assert_string_equal(ndp_decode_edited(&p, 54, "\x86", 1), "not neighbor discovery");
	assert_string_equal(ndp_decode_edited(&p, 55, "\1", 1), "bad code");
	assert_string_equal(ndp_decode_edited(&p, 62, mapped, 16), "bad target");
	assert_string_equal(ndp_decode_edited(&p, 62, zero, 16), "bad target");
	assert_string_equal(ndp_decode_edited(&p, 79, zero, 1), "bad option length");
	assert_string_equal(ndp_decode_edited(&p, 79, "\2", 1), "bad option length");
	/* Linux sends a nonce (RFC 7527), which is as long as a MAC address. */
	assert_null(ndp_decode_edited(&p, 78, "\x0e", 1));
	assert_false(p.has_lla);
}

static void test_unselected_interface_is_ignored(void **state)
{
	struct responder *r = responder_make(0);
	struct responder_group g;
	struct l2_frame reply;
	uint8_t f[NDP_FRAME_LEN];
	size_t n = ndp_make(f, NDP_SOLICIT, 0, "fe80::9", "fd00::5", "fd00::5", &peer_mac);

	(void)state;
	announce(r, "192.0.2.9", "eth1", 0);
	announce(r, "fd00::5", "eth1", 0);
	assert_false(responder_group_next(r, &g));
	assert_int_equal(responder_recv_ndp(r, 2, f, n, 0, &reply), RESPONDER_OTHER_INTERFACE);
	n = ndp_make(f, NDP_ADVERTISE, 0, "fe80::9", "ff02::1", "fd00::5", &peer_mac);
	assert_int_equal(responder_recv_ndp(r, 2, f, n, 0, &reply), RESPONDER_NOT_A_REQUEST);
	assert_int_equal(recv_arp(r, 2, 2, "192.0.2.9", &peer_mac, "192.0.2.9", &reply),
			 RESPONDER_NOT_A_REQUEST);
	announce(r, "192.0.2.9", "eth0", 0);
	announce(r, "fd00::5", "eth0", 0);
	assert_true(responder_group_next(r, &g) && g.join);
	assert_false(responder_group_next(r, &g));
	responder_free(r);
}

static void test_request_for_another_mac_gets_no_reply(void **state)
{
	struct responder *r = responder_make(0);
	uint8_t f[sizeof(arping_request)];

	(void)state;
	announce(r, "192.0.2.9", NULL, 0);
	memcpy(f, arping_request, sizeof(f));
	memcpy(f, peer_mac.b, MAC_LEN);
	assert_int_equal(responder_recv_arp(r, 2, f, sizeof(f), 0, &(struct l2_frame){0}),
			 RESPONDER_OTHER_DESTINATION);
	responder_free(r);
}

static void test_unsolicited_advertisement(void **state)
{
	struct responder *r = responder_make(0);
	struct l2_frame f = {0}, reply;
	struct ndp_packet a;

	(void)state;
	announce(r, "fd00::5", NULL, 0);
	assert_true(responder_output(r, 0, &f) && f.ethertype == ETHERTYPE_IPV6_VALUE);
	assert_null(ndp_decode(&a, f.data, f.len));
	assert_true(a.flags == NDP_FLAG_OVERRIDE && a.has_lla && mac_eq(&a.lla, &our_mac));
	assert_memory_equal(a.eth_dst.b, "\x33\x33\0\0\0\1", MAC_LEN);
	assert_memory_equal(a.dst.b, ((uint8_t[16]){0xff, 2, [15] = 1}), 16);
	assert_int_equal(responder_recv_ndp(r, 2, f.data, f.len, 0, &reply), RESPONDER_OWN);
	for (int i = 0; i < RESPONDER_ROUNDS; i++)
		drain(r, i * RESPONDER_INTERVAL);
	/* The first frame was never sent. */
	assert_int_equal(responder_counts_next(r, &(size_t){0})->gratuitous, RESPONDER_ROUNDS - 1);
	responder_link_del(r, 3); /* It has no IPv6. */
	assert_true(responder_deadline(r) == USEC_NEVER);
	responder_free(r);
}

static void test_claims_during_a_recheck_are_reported_in_order(void **state)
{
	struct responder *r = responder_make(0);
	const struct ip vip = ip_of("192.0.2.9");
	struct address_claim claim;
	struct l2_frame f;

	(void)state;
	announce(r, "192.0.2.9", NULL, 0);
	responder_recheck(r, &vip, 0);
	drain(r, 0);
	for (unsigned ifindex = 2; ifindex <= 3; ifindex++)
		recv_arp(r, ifindex, ARP_OP_REPLY, "192.0.2.9", &peer_mac, "192.0.2.9", &f);
	for (unsigned ifindex = 2; ifindex <= 3; ifindex++)
		assert_true(responder_next_address_claim(r, &claim) && claim.ifindex == ifindex);
	responder_free(r);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_arp_decode),
		cmocka_unit_test(test_arp_tagged),
		cmocka_unit_test(test_ndp_decode),
		cmocka_unit_test(test_ndp_rules),
		cmocka_unit_test(test_arp_replies),
		cmocka_unit_test(test_claims),
		cmocka_unit_test(test_ndp_replies),
		cmocka_unit_test(test_bursts_are_batched),
		cmocka_unit_test(test_burst),
		cmocka_unit_test(test_released_vip_replies_without_announcing),
		cmocka_unit_test(test_proxy_replies_with_the_owners_mac),
		cmocka_unit_test(test_address_defense),
		cmocka_unit_test(test_outgoing_requests),
		cmocka_unit_test(test_link_changes),
		cmocka_unit_test(test_losing_a_link_reannounces_on_the_others),
		cmocka_unit_test(test_link_failover_and_named_only),
		cmocka_unit_test(test_refresh),
		cmocka_unit_test(test_shortest_refresh),
		cmocka_unit_test(test_groups),
		cmocka_unit_test(test_deadlines),
		cmocka_unit_test(test_ndp_fields),
		cmocka_unit_test(test_unselected_interface_is_ignored),
		cmocka_unit_test(test_request_for_another_mac_gets_no_reply),
		cmocka_unit_test(test_unsolicited_advertisement),
		cmocka_unit_test(test_claims_during_a_recheck_are_reported_in_order),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
