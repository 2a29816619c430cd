/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests which nodes the data plane bypasses and forwards flows to, on a mesh of health engines.
 */
#include "speaker/dataplane/members.h"

#include "metallb/xalloc.h"
#include "speaker/dataplane/view.h"
#include "speaker/health/link_state.h"
#include "tests/sim/mesh.h"
#include "tests/unit/support/helpers.h"

static struct arena *arena;

static struct member_list members_at(const struct mesh *m, usec_t now)
{
	struct member_list list = member_list_read(m->nodes[0].health, arena, now);

	for (size_t i = 1; i < list.n; i++)
		assert_true(strcmp(list.items[i - 1].name, list.items[i].name) < 0);
	return list;
}

static size_t count_bypassed(const struct mesh *m)
{
	struct member_list list = members_at(m, m->now);
	size_t n = 0;

	for (size_t i = 0; i < list.n; i++)
		n += list.items[i].bypassed;
	return n;
}

static void set_status(struct mesh *m, size_t node, unsigned faults, unsigned flags)
{
	health_set_status(m->nodes[node].health, (struct node_status){PHASE_READY, faults, flags},
			  m->now);
	mesh_run(m, SEC);
}

/* A node bypasses others only while it reaches at least half of all nodes. */
static void test_quorum(void **state)
{
	static const struct {
		size_t nodes, off, bypassed;
	} cases[] = {
		{1, 0, 0}, {2, 0, 0}, {2, 1, 1}, {3, 1, 1}, {3, 2, 0},
		{4, 2, 2}, {4, 3, 0}, {5, 2, 2}, {5, 3, 0}, {6, 3, 3},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct mesh *m = mesh_new(cases[i].nodes, cases[i].nodes, 4);

		for (size_t k = 1; k <= cases[i].off; k++)
			m->nodes[k].off = true;
		mesh_run(m, 5 * SEC);
		if (count_bypassed(m) != cases[i].bypassed)
			fail_msg("%zu of %zu nodes are off, and %zu are bypassed", cases[i].off,
				 cases[i].nodes, count_bypassed(m));
		mesh_free(m);
	}
}

/* A stale cache may list endpoints that no longer exist. */
static void test_own_faults(void **state)
{
	struct mesh *m = mesh_new(3, 3, 4);

	(void)state;
	m->nodes[1].off = true;
	mesh_run(m, 5 * SEC);
	set_status(m, 0, FAULT_API, 0);
	assert_int_equal(count_bypassed(m), 0);
	/* If no node reaches the API server, the endpoints do not change. */
	set_status(m, 2, FAULT_API, 0);
	assert_int_equal(count_bypassed(m), 1);
	set_status(m, 2, 0, 0);
	set_status(m, 0, FAULT_LINK, 0);
	assert_int_equal(count_bypassed(m), 1);
	mesh_free(m);
}

static void test_isolated_node(void **state)
{
	struct mesh *m = mesh_new(4, 4, 4);

	(void)state;
	m->nodes[1].off = true;
	m->nodes[0].no_ip = true;
	mesh_run(m, 10 * SEC);
	assert_true(members_at(m, m->now).isolated);
	assert_int_equal(count_bypassed(m), 0);
	mesh_free(m);
}

static void test_node_without_pod_network(void **state)
{
	struct mesh *m = mesh_new(3, 3, 4);

	(void)state;
	set_status(m, 1, FAULT_POD_NETWORK_V6, 0);
	assert_int_equal(count_bypassed(m), 1);
	/* The fault is known only while the node's speaker reports it. */
	m->nodes[1].stalled = true;
	mesh_run(m, 2 * SEC);
	assert_int_equal(count_bypassed(m), 0);
	mesh_free(m);
}

/* The endpoints on a rebooted node are still ready, although its pods do not run yet. */
static void test_rebooted_node(void **state)
{
	struct mesh *m = mesh_new(3, 3, 4);

	(void)state;
	set_status(m, 2, FAULT_NOT_VERIFIED, 0); /* This node was never down. */
	m->nodes[1].off = true;
	mesh_run(m, 5 * SEC);
	m->nodes[1].off = false;
	mesh_restart(m, 1);
	health_set_status(m->nodes[1].health, (struct node_status){PHASE_NOT_READY}, m->now);
	mesh_run(m, SEC);
	assert_int_equal(mesh_view(m, 0, 1)->state, NODE_STARTING);
	assert_int_equal(count_bypassed(m), 1);
	set_status(m, 1, FAULT_NOT_VERIFIED, 0);
	assert_int_equal(count_bypassed(m), 1);
	set_status(m, 1, FAULT_LINK, 0);
	assert_int_equal(count_bypassed(m), 0);
	mesh_free(m);
}

/* The pods of a node still serve if only its speaker has stopped. */
static void test_stopped_speaker(void **state)
{
	struct mesh *m = mesh_new(3, 3, 4);

	(void)state;
	set_status(m, 1, 0, FLAG_FLOW_FORWARDING);
	assert_int_equal(members_at(m, m->now + 1000 * SEC).n, 1);
	m->nodes[1].stalled = true;
	mesh_run(m, MESH_GRACE + 5 * SEC);
	const struct health_node *peer = mesh_view(m, 0, 1);

	assert_int_equal(peer->state, NODE_STOPPED);
	assert_int_equal(count_bypassed(m), 0);
	assert_int_equal(members_at(m, peer->since + 80 * SEC - 1).n, 1);
	assert_int_equal(members_at(m, peer->since + 80 * SEC).n, 0);

	m->nodes[1].off = true;
	mesh_run(m, 5 * SEC);
	assert_int_equal(count_bypassed(m), 1);
	assert_false(members_at(m, m->now).items[0].forwards_flows);
	mesh_free(m);
}

static void test_down_node_may_be_paused(void **state)
{
	struct mesh *m = mesh_new(4, 4, 4);

	(void)state;
	set_status(m, 1, 0, FLAG_FLOW_FORWARDING);
	m->nodes[2].off = true; /* does not forward flows */
	mesh_run(m, SEC);
	assert_false(members_at(m, m->now).paused_until);
	m->nodes[1].off = true;
	mesh_run(m, 5500 * MS);
	assert_true(members_at(m, m->now).paused_until);
	assert_false(members_at(m, m->now + 2 * SEC).paused_until);
	m->nodes[1].off = false;
	mesh_run(m, 20 * MS);
	assert_false(members_at(m, m->now).paused_until);
	mesh_free(m);
}

static void publish_link(struct mesh *m, size_t node, uint8_t number, uint8_t flags)
{
	const uint8_t value[] = {2, 0, 0, 0, 0, number, flags};
	char name[16];

	snprintf(name, sizeof(name), "eth%d", number);
	health_publish(m->nodes[node].health, RECORD_LINK, name, value, sizeof(value));
}

/* Publishes an IPv4 address with the prefix length 24. */
static void publish_subnet(struct mesh *m, size_t node, const char *key, const struct ip *ip)
{
	const uint8_t value[] = {24, ip->b[0], ip->b[1], ip->b[2], ip->b[3]};

	assert_int_equal(ip->family, IP_V4);
	health_publish(m->nodes[node].health, RECORD_SUBNET, key, value, sizeof(value));
}

static void test_macs(void **state)
{
	struct mesh *m = mesh_new(3, 3, 4);

	(void)state;
	publish_link(m, 1, 1, LINK_UP);
	publish_link(m, 1, 2, LINK_RECOVERING);
	set_status(m, 1, 0, FLAG_FLOW_FORWARDING);
	set_status(m, 2, 0, FLAG_NO_NETWORK);
	struct member_list list = members_at(m, m->now);

	assert_int_equal(list.n, 1);
	assert_string_equal(list.items[0].name, m->nodes[1].name);
	assert_int_equal(list.items[0].n_macs, 2);
	assert_int_equal(list.items[0].macs[0].b[5], 1);

	/* The youngest interfaces have the node IP and another subnet. */
	for (uint8_t i = 0; i <= 30; i++)
		publish_link(m, 1, i, LINK_UP);
	const struct ip other = ip_of("198.51.100.1");

	publish_subnet(m, 1, "eth29 198.51.100.0/24", &other);
	publish_subnet(m, 1, "eth30 node", &health_self(m->nodes[1].health)->addr);
	mesh_run(m, SEC);
	list = members_at(m, m->now);
	assert_int_equal(list.items[0].n_macs, FLOW_MACS_MAX);
	assert_int_equal(list.items[0].macs[0].b[5], 30);
	assert_int_equal(list.items[0].macs[1].b[5], 29);
	mesh_free(m);
}

static void test_own_path(void **state)
{
	const struct ip front = ip_of("198.51.100.9"), back = ip_of("203.0.113.9"),
			v6 = ip_of("2001:db8::1");
	struct mesh *m = mesh_new(2, 2, 4);
	const struct strs any = {0};

	(void)state;
	publish_link(m, 0, 0, LINK_UP);
	publish_link(m, 0, 1, 0);
	publish_subnet(m, 0, "eth0 203.0.113.0/24", &back);
	publish_subnet(m, 0, "eth1 198.51.100.0/24", &front);
	set_status(m, 0, FAULT_LINK, FLAG_FLOW_FORWARDING);
	struct member_list list = members_at(m, m->now);

	assert_int_equal(list.down_links.n, 1);
	assert_string_equal(list.down_links.items[0], "eth1");
	assert_true(member_list_lacks_path(&list, &front, &any));
	assert_false(member_list_lacks_path(&list, &back, &any));

	set_status(m, 0, FAULT_POD_NETWORK_V6 | FAULT_API, FLAG_FLOW_FORWARDING);
	list = members_at(m, m->now);
	assert_true(member_list_lacks_path(&list, &v6, &any));
	assert_false(member_list_lacks_path(&list, &back, &any));
	mesh_free(m);
}

/* The rules depend on the order of the peers, which must not be the order of the heartbeat ring. */
static void test_order(void **state)
{
	(void)state;
	for (int name_len = 1; name_len < 9; name_len++) {
		struct mesh *m = mesh_new(3, 3, name_len);

		set_status(m, 1, 0, FLAG_FLOW_FORWARDING);
		set_status(m, 2, 0, FLAG_FLOW_FORWARDING);
		assert_int_equal(members_at(m, m->now).n, 2);
		mesh_free(m);
	}
}

static void test_complete(void **state)
{
	struct mesh *m = mesh_new(2, 2, 4);

	(void)state;
	assert_true(members_at(m, m->now).complete);
	mesh_restart(m, 0);
	assert_false(members_at(m, m->now).complete);
	mesh_free(m);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_quorum),
		cmocka_unit_test(test_own_faults),
		cmocka_unit_test(test_isolated_node),
		cmocka_unit_test(test_stopped_speaker),
		cmocka_unit_test(test_down_node_may_be_paused),
		cmocka_unit_test(test_node_without_pod_network),
		cmocka_unit_test(test_rebooted_node),
		cmocka_unit_test(test_macs),
		cmocka_unit_test(test_own_path),
		cmocka_unit_test(test_order),
		cmocka_unit_test(test_complete),
	};

	arena = arena_new();
	int failed = cmocka_run_group_tests(tests, NULL, NULL);

	arena_free(arena);
	return failed;
}
