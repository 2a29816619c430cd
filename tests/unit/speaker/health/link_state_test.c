/* SPDX-License-Identifier: Apache-2.0 */
/*
 * speaker/health/link_state.c and speaker/owner/node.c: what the published links and the state of a
 * node mean for a VIP and for the responder. Node 0 is the observer.
 */
#include <linux/if.h>
#include <linux/if_arp.h>

#include "metallb/outbox.h"
#include "metallb/xalloc.h"
#include "speaker/health/private.h"
#include "speaker/layer2/arp.h"
#include "speaker/net/timers.h"
#include "speaker/owner/node.h"
#include "tests/sim/mesh.h"
#include "tests/unit/support/helpers.h"

#define NODES 4

enum { DOWN = 0, UP = LINK_UP, RECOVERING = LINK_UP | LINK_RECOVERING };

static struct mesh *m;
static struct responder *responder;
static struct outbox outbox;

static struct mac mac_of(size_t node, unsigned link)
{
	return (struct mac){{2, 0, 0, (uint8_t)node, 0, (uint8_t)link}};
}

static void responder_create(void)
{
	responder = responder_new(&(struct responder_options){.random = &m->random});
	responder_link_set(responder, &(struct usable_link){1, "eth1", mac_of(0, 1), true}, m->now);
}

static int setup(void **state)
{
	(void)state;
	m = mesh_new(NODES, NODES, 4);
	responder_create();
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	responder_free(responder);
	outbox_fini(&outbox);
	mesh_free(m);
	return 0;
}

static void publish(size_t node, enum record_type type, const char *key, const void *value,
		    size_t len)
{
	health_publish(m->nodes[node].health, type, key, value, len);
	mesh_run(m, 5 * MS);
}

/* Publishes the link eth<link> in the wire format, with an IP in a /24 or /64 unless it is NULL. */
static void link_publish(size_t node, unsigned link, uint8_t flags, const char *address)
{
	uint8_t value[17] = {0};
	char key[64];

	snprintf(key, sizeof(key), "eth%u", link);
	memcpy(value, mac_of(node, link).b, MAC_LEN);
	value[MAC_LEN] = flags;
	publish(node, RECORD_LINK, key, value, MAC_LEN + 1);
	if (!address)
		return;
	struct ip ip = ip_of(address);

	snprintf(key, sizeof(key), "eth%u %s", link, address);
	value[0] = ip.family == IP_V4 ? 24 : 64;
	memcpy(value + 1, ip.b, sizeof(ip.b));
	publish(node, RECORD_SUBNET, key, value, ip.family == IP_V4 ? 5 : 17);
}

static const struct health_node *node(size_t i)
{
	return mesh_view(m, 0, i);
}

/* ---- publishing ---- */

static void address_add(struct links *links, uint8_t link, const char *ip, uint8_t prefix)
{
	links_apply(links, &(struct nl_event){.type = NL_ADDR_NEW,
					      .ifindex = link,
					      .ip = ip_of(ip),
					      .prefix = prefix});
}

static void link_event(struct links *links, enum nl_type type, uint8_t link, bool carrier)
{
	struct nl_event e = {.type = type,
			     .ifindex = link,
			     .flags = IFF_UP | IFF_BROADCAST | (carrier ? IFF_LOWER_UP : 0),
			     .link_type = ARPHRD_ETHER,
			     .has_mac = true};

	memcpy(e.mac, mac_of(0, link).b, MAC_LEN);
	snprintf(e.name, sizeof(e.name), "eth%u", link);
	links_apply(links, &e);
	if (type == NL_LINK_NEW)
		address_add(links, link, "fe80::1", 64);
}

static void assert_record(enum record_type type, const char *key, const void *value, size_t len)
{
	struct rd r = health_record(node(0), type, key);

	assert_int_equal(rd_left(&r), len);
	assert_memory_equal(r.p, value, len);
}

static size_t records_count(enum record_type type)
{
	size_t n = 0;

	for (size_t pos = 0; health_next_record(node(0), type, &pos, &(struct rd){0});)
		n++;
	return n;
}

static void test_records_have_the_documented_format(void **state)
{
	struct links *links = links_new(NULL, NULL);
	struct link_monitor monitor = {m->nodes[0].health, links};

	(void)state;
	link_event(links, NL_LINK_NEW, 1, true);
	link_event(links, NL_LINK_NEW, 2, false);
	address_add(links, 1, "10.0.1.7", 24);
	address_add(links, 1, "fd00:1::7", 64);
	/* A host route is no subnet. */
	address_add(links, 2, "10.0.2.7", 32);
	address_add(links, 2, "fd00:2::7", 128);
	link_monitor_publish(&monitor, m->now);
	assert_true(monitor.due == USEC_NEVER);
	assert_record(RECORD_LINK, "eth1", (uint8_t[]){2, 0, 0, 0, 0, 1, UP}, 7);
	assert_record(RECORD_LINK, "eth2", (uint8_t[]){2, 0, 0, 0, 0, 2, DOWN}, 7);
	assert_record(RECORD_SUBNET, "eth1 10.0.1.0/24", (uint8_t[]){24, 10, 0, 1, 7}, 5);
	assert_record(RECORD_SUBNET, "eth1 fd00:1::/64", (uint8_t[17]){64, 0xfd, 0, 0, 1}, 17);
	assert_int_equal(records_count(RECORD_SUBNET), 2);
	assert_true(link_state_has_subnet(node(0), "eth1"));
	assert_false(link_state_has_subnet(node(0), "eth2"));
	link_monitor_fini(&monitor);
	links_free(links);
}

static void test_loss_and_return_of_a_link_are_published_after_a_delay(void **state)
{
	const usec_t tolerance = SUSPECT_AFTER(MESH_TIMEOUT);
	const struct {
		usec_t after; /* the previous step */
		bool carrier;
		unsigned flags;
		usec_t due; /* 0: never */
	} steps[] = {
		{0, true, UP},
		{SEC, false, UP, tolerance},
		{tolerance - 1, false, UP, 1},
		{0, true, UP},
		{1, false, UP, tolerance}, /* Interruptions do not add up. */
		{tolerance, false, DOWN},
		{SEC, true, RECOVERING, LINK_SETTLE},
		{SEC, false, RECOVERING, tolerance},
		{1, true, RECOVERING, LINK_SETTLE},
		{LINK_SETTLE, true, UP},
	};
	struct links *links = links_new(NULL, NULL);
	struct link_monitor monitor = {m->nodes[0].health, links};
	struct link_state link;
	usec_t now = m->now;

	(void)state;
	for (uint8_t i = 1; i <= 3; i++)
		link_event(links, NL_LINK_NEW, i, true);
	for (size_t i = 0; i < ARRAY_SIZE(steps); i++) {
		now += steps[i].after;
		link_event(links, NL_LINK_NEW, 2, steps[i].carrier);
		link_monitor_publish(&monitor, now);
		assert_int_equal(monitor.due, steps[i].due ? now + steps[i].due : USEC_NEVER);
		assert_true(link_state_find(node(0), "eth2", &link));
		assert_int_equal(link.flags, steps[i].flags);
	}
	link_monitor_fini(&monitor);
	links_free(links);
}

/* Setting a link down removes its IPv6 addresses, and they return later than the link. */
static void test_loss_of_an_address_is_published_after_a_delay(void **state)
{
	struct links *links = links_new(NULL, NULL);
	struct link_monitor monitor = {m->nodes[0].health, links};
	const struct ip addr = node(0)->addr;
	struct nl_event event = {.type = NL_ADDR_NEW, .ifindex = 1, .ip = addr, .prefix = 24};
	const usec_t now = m->now;

	(void)state;
	link_event(links, NL_LINK_NEW, 1, true);
	links_apply(links, &event);
	link_monitor_publish(&monitor, now);
	assert_int_equal(link_monitor_faults(&monitor, now), 0);
	event.type = NL_ADDR_DEL;
	links_apply(links, &event);
	link_monitor_publish(&monitor, now);
	assert_int_equal(link_monitor_faults(&monitor, now), 0);
	assert_int_equal(monitor.due, now + SUSPECT_AFTER(MESH_TIMEOUT));
	assert_int_equal(link_monitor_faults(&monitor, monitor.due), FAULT_NODE_IP);
	link_monitor_publish(&monitor, now + LINK_SETTLE - 1);
	assert_true(link_state_in_subnet(node(0), &addr));
	link_monitor_publish(&monitor, now + LINK_SETTLE);
	assert_false(link_state_in_subnet(node(0), &addr));
	link_monitor_fini(&monitor);
	links_free(links);
}

/* After a stall, both changes are reported before the faults are next evaluated. */
static void test_carrier_loss_within_one_iteration_is_noticed(void **state)
{
	struct links *links = links_new(NULL, NULL);
	struct link_monitor monitor = {m->nodes[0].health, links};

	(void)state;
	links_apply(links,
		    &(struct nl_event){
			    .type = NL_ADDR_NEW, .ifindex = 1, .ip = node(0)->addr, .prefix = 24});
	link_event(links, NL_LINK_NEW, 1, true);
	assert_int_equal(link_monitor_faults(&monitor, m->now), 0);
	for (int up = 0; up <= 1; up++) {
		link_event(links, NL_LINK_NEW, 1, up);
		link_monitor_publish(&monitor, m->now);
	}
	assert_int_equal(link_monitor_faults(&monitor, m->now), 0);
	assert_int_equal(m->nodes[0].health->resolved_at, m->now + NEIGHBOR_RETRY);
	link_monitor_fini(&monitor);
	links_free(links);
}

static void test_deleted_link_stays_down_while_a_neighbor_uses_its_name(void **state)
{
	struct links *links = links_new(NULL, NULL);
	struct link_monitor monitor = {m->nodes[0].health, links};

	(void)state;
	link_publish(1, 1, UP, "10.0.1.1");
	link_publish(1, 4, UP, "10.0.4.1");
	link_publish(2, 2, UP, "10.0.2.2");
	link_publish(2, 9, UP, "10.0.9.2"); /* This node never had eth9. */
	link_publish(3, 3, UP, "10.0.3.3"); /* Node 3 is not one of the next two nodes. */
	link_event(links, NL_LINK_NEW, 4, true);
	for (uint8_t i = 1; i <= 3; i++)
		link_event(links, NL_LINK_NEW, i, true);
	link_monitor_publish(&monitor, m->now);
	for (uint8_t i = 1; i <= 3; i++)
		link_event(links, NL_LINK_DEL, i, false);
	link_monitor_publish(&monitor, m->now);
	assert_int_equal(records_count(RECORD_LINK), 4);
	link_monitor_publish(&monitor, monitor.due);
	assert_record(RECORD_LINK, "eth1", (uint8_t[7]){0}, 7);
	assert_record(RECORD_LINK, "eth2", (uint8_t[7]){0}, 7);
	assert_record(RECORD_LINK, "eth4", (uint8_t[]){2, 0, 0, 0, 0, 4, UP}, 7);
	assert_int_equal(records_count(RECORD_LINK), 3);
	link_monitor_fini(&monitor);
	links_free(links);
}

/* ---- evaluating ---- */

static void test_malformed_records_are_skipped(void **state)
{
	static const struct {
		const char *key, *value;
		size_t len;
		bool valid;
	} subnets[] = {
		{"eth1 x", "\x18\12\0\1\1", 5, true},
		{"eth1 x", "\x20\12\0\1\1", 5, true},
		{"eth1 x", "\x21\12\0\1\1", 5, false},
		{"eth1 x", "\x18\12\0\1", 4, false},
		{"eth1 x", "\0", 1, false},
		{"fifteen-letters x", "\x18\12\0\1\1", 5, true},
		{"sixteen-letters. x", "\x18\12\0\1\1", 5, false},
	};
	struct ip vip = ip_of("10.0.1.1");
	struct link_state link;
	size_t pos = 0;

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(subnets); i++) {
		publish(1, RECORD_SUBNET, subnets[i].key, subnets[i].value, subnets[i].len);
		assert_int_equal(link_state_in_subnet(node(1), &vip), subnets[i].valid);
		assert_int_equal(link_state_has_subnet(node(1), "eth1") ||
					 link_state_has_subnet(node(1), "fifteen-letters"),
				 subnets[i].valid);
		publish(1, RECORD_SUBNET, subnets[i].key, "", 0);
	}
	publish(1, RECORD_LINK, "short", "\2\0\0\0\0\1", MAC_LEN);
	publish(1, RECORD_LINK, "extended", "\2\0\0\0\0\1\1more", MAC_LEN + 5);
	assert_false(link_state_find(node(1), "short", &link));
	assert_string_equal(link_state_next(node(1), &pos, &link), "extended");
	assert_null(link_state_next(node(1), &pos, &link));
}

/* Asserts the state of node 3's link to 10.0.1.100, and the link's name. */
static void assert_vip_link(const char *only, enum vip_link expected, const char *expected_name)
{
	struct ip vip = ip_of("10.0.1.100");
	const char *name = "";

	assert_int_equal(link_state_for_vip(m->nodes[0].health, node(3), &vip,
					    only ? &(struct strs){&only, 1} : NULL, &name),
			 expected);
	assert_string_equal(name, expected_name);
}

static void test_best_link_in_the_subnet_decides(void **state)
{
	(void)state;
	assert_vip_link(NULL, VIP_LINK_MISSING, "");
	link_publish(3, 1, DOWN, "10.0.1.3");
	link_publish(3, 2, UP, "10.0.2.3");
	assert_vip_link(NULL, VIP_LINK_DOWN, "eth1");
	link_publish(3, 3, RECOVERING, "10.0.1.4");
	assert_vip_link(NULL, VIP_LINK_UNCERTAIN, "eth3");
	link_publish(3, 1, UP, NULL);
	assert_vip_link(NULL, VIP_LINK_UP, "eth1");
	/* An advertisement that names interfaces overrides the subnet. */
	assert_vip_link("eth3", VIP_LINK_UNCERTAIN, "eth3");
	assert_vip_link("eth2", VIP_LINK_UP, "eth2");
	assert_vip_link("eth9", VIP_LINK_MISSING, "");
}

/* The observer and its next two nodes on the ring are the references. */
static void test_link_without_an_ip_is_identified_by_other_nodes(void **state)
{
	(void)state;
	link_publish(3, 1, DOWN, NULL);
	link_publish(3, 2, UP, NULL);
	assert_vip_link(NULL, VIP_LINK_UP, "eth2");
	for (size_t reference = 0; reference <= 2; reference++) {
		link_publish(reference, 1, UP, "10.0.1.9");
		assert_vip_link(NULL, VIP_LINK_DOWN, "eth1");
		publish(reference, RECORD_SUBNET, "eth1 10.0.1.9", "", 0);
	}
}

static void test_node_outside_a_subnet_that_others_have_is_uncertain(void **state)
{
	(void)state;
	link_publish(1, 1, UP, "10.0.1.1");
	link_publish(3, 2, UP, "10.0.2.3");
	assert_vip_link(NULL, VIP_LINK_UNCERTAIN, "eth2");
	assert_vip_link("eth2", VIP_LINK_UP, "eth2");
	link_publish(3, 2, DOWN, NULL);
	assert_vip_link(NULL, VIP_LINK_DOWN, "eth2");
}

/* Returns the number of the link of node 1 that faces the observer's link, or 0. */
static unsigned facing(const char *local_link)
{
	struct mac mac = {0};
	bool found = link_state_peer_mac(m->nodes[0].health, node(1), local_link, &mac);

	assert_int_equal(found, mac.b[5] != 0);
	return mac.b[5];
}

static void test_peer_mac_belongs_to_a_link_that_is_up(void **state)
{
	(void)state;
	for (unsigned i = 1; i <= 8; i++) {
		char name[8], own[16], theirs[16];

		snprintf(name, sizeof(name), "eth%u", i);
		snprintf(own, sizeof(own), "10.0.%u.1", i);
		snprintf(theirs, sizeof(theirs), "10.0.%u.2", i);
		link_publish(0, i, UP, own);
		link_publish(1, 10 + i, DOWN, theirs);
		assert_int_equal(facing(name), 0);
		link_publish(1, i, UP, NULL);
		assert_int_equal(facing(name), i);
		link_publish(1, 10 + i, UP, NULL);
		assert_int_equal(facing(name), 10 + i);
		assert_true(link_state_has_subnet(node(0), name));
	}
}

static void test_every_published_mac_identifies_its_node(void **state)
{
	(void)state;
	for (size_t i = 0; i < NODES; i++) {
		for (unsigned link = 1; link <= 8; link++) {
			struct mac mac = mac_of(i, link);

			assert_false(link_state_has_mac(node(i), &mac));
			link_publish(i, link, DOWN, NULL);
			assert_true(link_state_has_mac(node(i), &mac));
			assert_ptr_equal(link_state_find_mac(m->nodes[0].health, &mac),
					 i ? node(i) : NULL);
		}
	}
}

/* ---- the fitness of a node ---- */

static struct fitness assess(size_t i, enum impairment delivery, enum vip_link link)
{
	struct ip vip = ip_of("10.0.1.100");

	return vip_assess(m->nodes[0].health, node(i), &vip, delivery, link);
}

static void test_presence_follows_the_node_state(void **state)
{
	static const struct {
		struct node_status status;
		enum presence to_peers, to_itself;
	} steps[] = {
		{{PHASE_READY}, PRESENCE_ACTIVE, PRESENCE_ACTIVE},
		{{PHASE_READY, FAULT_LINK}, PRESENCE_ACTIVE, PRESENCE_ACTIVE},
		{{PHASE_NOT_READY}, PRESENCE_RESTARTING, PRESENCE_ACTIVE},
		{{PHASE_SHUTDOWN}, PRESENCE_NONE, PRESENCE_NONE},
		{{PHASE_NOT_READY}, PRESENCE_NONE, PRESENCE_ACTIVE},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(steps); i++) {
		health_set_status(m->nodes[0].health, steps[i].status, m->now);
		health_set_status(m->nodes[1].health, steps[i].status, m->now);
		mesh_run(m, 10 * MS);
		assert_int_equal(assess(0, IMPAIRED_NOT, VIP_LINK_UP).presence, steps[i].to_itself);
		assert_int_equal(assess(1, IMPAIRED_NOT, VIP_LINK_UP).presence, steps[i].to_peers);
		assert_int_equal(assess(1, IMPAIRED_NOT, VIP_LINK_UP).since, node(1)->joined_at);
	}
}

static void test_impairment_is_the_worse_of_delivery_and_link(void **state)
{
	/* A row for each enum vip_link, and a column for each enum impairment of the delivery. */
	static const char *const impairments[] = {"0123", "1123", "3333", "3333"};

	(void)state;
	link_publish(1, 1, UP, "10.0.1.1");
	assert_true(assess(1, IMPAIRED_NOT, VIP_LINK_UP).in_subnet);
	assert_false(assess(2, IMPAIRED_NOT, VIP_LINK_UP).in_subnet);
	m->nodes[2].udp_closed = m->nodes[2].no_ethernet = m->nodes[0].udp_closed = true;
	mesh_run(m, 3 * SEC);
	for (unsigned link = 0; link <= VIP_LINK_MISSING; link++) {
		for (unsigned delivery = 0; delivery <= IMPAIRED_DOWN; delivery++) {
			struct fitness silent = assess(2, delivery, link);

			assert_int_equal(assess(1, delivery, link).impairment,
					 impairments[link][delivery] - '0');
			assert_true(silent.presence == PRESENCE_SILENT && !silent.impairment);
		}
	}
}

/* ---- the responder ---- */

static enum responder_result request(const struct ip *vip)
{
	struct mac client = mac_of(9, 1);
	uint8_t frame[ARP_FRAME_LEN];

	arp_encode(&(struct arp_packet){{{0xff, 0xff, 0xff, 0xff, 0xff, 0xff}},
					client,
					ARP_OP_REQUEST,
					client,
					.sender_ip = ip_of("10.0.1.9"),
					.target_ip = *vip},
		   frame);
	return responder_recv_arp(responder, 1, frame, sizeof(frame), m->now,
				  &(struct l2_frame){0});
}

/* Returns the target IP of the responder's next frame within a second, or no IP. */
static struct ip next_target(void)
{
	struct l2_frame f;

	for (usec_t t = 0; t < SEC; t += 10 * MS)
		if (responder_output(responder, m->now + t, &f))
			return ip_from_v4(f.data + 38);
	return (struct ip){0};
}

static void test_responder_follows_the_vip_state(void **state)
{
	static const struct {
		enum vip_state before, state;
		bool replies, announces;
	} cases[] = {
		{VIP_BACKUP, VIP_OWNER, true, true},     {VIP_OWNER, VIP_RELEASING, true, false},
		{VIP_OWNER, VIP_BACKUP, false, false},   {VIP_OWNER, VIP_PROBING, false, false},
		{VIP_OWNER, VIP_CONFLICT, false, false}, {VIP_BACKUP, VIP_PROXY, true, false},
	};
	const struct link_peer owner = {1, mac_of(1, 1)};
	struct vip v = {ip_of("10.0.1.100")};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct responder_entry entry = {v.ip, true, .proxy = cases[i].state == VIP_PROXY,
						.proxy_macs = &owner, .n_proxy_macs = 1};

		responder_remove(responder, &v.ip);
		v.state = cases[i].before;
		vip_responder_update(&v, responder, &entry, m->now);
		v.state = cases[i].state;
		vip_responder_update(&v, responder, &entry, m->now);
		assert_int_equal(next_target().family != IP_NONE, cases[i].announces);
		assert_int_equal(request(&v.ip) == RESPONDER_REPLY, cases[i].replies);
		mesh_run(m, SEC);
	}
}

static void test_responder_is_muted_when_all_peers_are_lost(void **state)
{
	struct ip other = ip_of("10.0.1.50");

	(void)state;
	request(&other); /* The link has a host that can be probed. */
	link_state_update_responder(m->nodes[0].health, responder, &outbox, m->now);
	assert_false(responder_is_muted(responder, 1));
	m->nodes[0].deaf = true;
	mesh_run(m, SEC);
	link_state_update_responder(m->nodes[0].health, responder, &outbox, m->now);
	assert_true(responder_is_muted(responder, 1));
}

/* The test for ARP inspection probes the IPv4 address of the owner's link. */
static void test_proxy_probes_the_owners_ip_on_the_same_link(void **state)
{
	static const char *const probed[] = {"10.0.1.1", "10.0.2.1", NULL, NULL};
	struct responder_entry entry = {ip_of("10.0.1.100"), true, .proxy = true,
					.n_proxy_macs = 1};

	(void)state;
	link_publish(1, 1, UP, "fd00:1::");
	link_publish(1, 1, UP, "10.0.1.1");
	link_publish(1, 2, UP, "10.0.2.1");
	link_publish(1, 3, UP, "fd00:3::");
	publish(1, RECORD_SUBNET, "unpublished x", "\x18\12\0\4\1", 5);
	for (unsigned link = 1; link <= ARRAY_SIZE(probed); link++) {
		const struct link_peer owner = {1, mac_of(1, link)};
		struct ip expected = probed[link - 1] ? ip_of(probed[link - 1]) : (struct ip){0};

		responder_free(responder);
		responder_create();
		link_state_update_responder(m->nodes[0].health, responder, &outbox, m->now);
		entry.proxy_macs = &owner;
		responder_set(responder, &entry, m->now);
		assert_int_equal(request(&entry.ip), RESPONDER_REPLY);
		struct ip target = next_target();

		assert_true(ip_eq(&target, &expected));
	}
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_records_have_the_documented_format),
		TEST(test_loss_and_return_of_a_link_are_published_after_a_delay),
		TEST(test_loss_of_an_address_is_published_after_a_delay),
		TEST(test_carrier_loss_within_one_iteration_is_noticed),
		TEST(test_deleted_link_stays_down_while_a_neighbor_uses_its_name),
		TEST(test_malformed_records_are_skipped),
		TEST(test_best_link_in_the_subnet_decides),
		TEST(test_link_without_an_ip_is_identified_by_other_nodes),
		TEST(test_node_outside_a_subnet_that_others_have_is_uncertain),
		TEST(test_peer_mac_belongs_to_a_link_that_is_up),
		TEST(test_every_published_mac_identifies_its_node),
		TEST(test_presence_follows_the_node_state),
		TEST(test_impairment_is_the_worse_of_delivery_and_link),
		TEST(test_responder_follows_the_vip_state),
		TEST(test_responder_is_muted_when_all_peers_are_lost),
		TEST(test_proxy_probes_the_owners_ip_on_the_same_link),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
