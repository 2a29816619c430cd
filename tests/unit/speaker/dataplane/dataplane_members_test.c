/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests which nodes the data plane bypasses and forwards flows to, on a mesh of health engines.
 */
#include "speaker/dataplane/client/members.h"

#include "metallb/xalloc.h"
#include "speaker/dataplane/protocol/view.h"
#include "speaker/health/link_state.h"
#include "tests/sim/mesh.h"
#include "tests/unit/support/helpers.h"

static struct arena *arena;
static struct table absences;

static int teardown(void **)
{
	table_fini(&absences);
	return 0;
}

static struct member_list members_at(const struct mesh *m, usec_t now)
{
	struct member_list list = member_list_read(m->nodes[0].health, &absences, NULL, arena, now);

	for (size_t i = 1; i < list.n; i++)
		assert_true(strcmp(list.items[i - 1].name, list.items[i].name) < 0);
	return list;
}

static size_t count_bypassed(const struct mesh *m)
{
	struct member_list list = members_at(m, m->now);
	size_t n = 0;

	for (size_t i = 0; i < list.n; i++)
		n += list.items[i].bypassed != BYPASS_NONE;
	return n;
}

/* Returns why node 0 bypasses the only listed node. */
static enum bypass_cause cause(const struct mesh *m)
{
	struct member_list list = members_at(m, m->now);

	assert_in_range(list.n, 0, 1);
	return list.n ? list.items[0].bypassed : BYPASS_NONE;
}

/* Runs the mesh for whole seconds, with the passes of the data plane. */
static void run_passes(struct mesh *m, int seconds)
{
	for (int i = 0; i < seconds; i++) {
		members_at(m, m->now);
		mesh_run(m, SEC);
	}
}

/* Makes the speaker publish its last status, and exit. */
static void stop_speaker(struct mesh *m, size_t node, enum node_phase phase, unsigned flags)
{
	health_set_status(m->nodes[node].health, (struct node_status){phase, 0, flags}, m->now);
	mesh_run(m, 100 * MS);
	m->nodes[node].stalled = true;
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
	health_set_status(m->nodes[1].health,
			  (struct node_status){PHASE_NOT_READY, FAULT_POD_NETWORK_V6}, m->now);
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
	/* The speaker can be ready before the other pods. */
	set_status(m, 1, FAULT_LINK, 0);
	assert_int_equal(cause(m), BYPASS_NO_SPEAKER);
	run_passes(m, 2);
	assert_int_equal(cause(m), BYPASS_NO_SPEAKER);
	run_passes(m, 3);
	assert_int_equal(cause(m), BYPASS_NONE);

	/* The pods of a paused node still run. */
	m->nodes[1].off = true;
	run_passes(m, 5);
	assert_int_equal(cause(m), BYPASS_UNREACHABLE);
	m->nodes[1].off = false;
	mesh_run(m, SEC);
	assert_int_equal(cause(m), BYPASS_NONE);
	mesh_free(m);
}

static void test_lost_speaker(void **)
{
	static const struct {
		enum node_phase phase;
		unsigned flags;
		enum bypass_cause running, off; /* while the kernel replies, and afterward */
	} cases[] = {
		{PHASE_SHUTDOWN, FLAG_NODE_STOPPING, BYPASS_SHUTDOWN, BYPASS_SHUTDOWN},
		/* The speaker got the signal, but no reply from the API server. */
		{PHASE_READY, FLAG_NODE_STOPPING, BYPASS_NO_SPEAKER, BYPASS_UNREACHABLE},
		{PHASE_NOT_READY, FLAG_NODE_STOPPING, BYPASS_NO_SPEAKER, BYPASS_UNREACHABLE},
		/* The speaker was killed. */
		{PHASE_READY, 0, BYPASS_NO_SPEAKER, BYPASS_UNREACHABLE},
		/* Its pod was deleted: an upgrade, a nodeSelector, an uninstall. */
		{PHASE_NOT_READY, 0, BYPASS_NONE, BYPASS_UNREACHABLE},
		{PHASE_SHUTDOWN, 0, BYPASS_NONE, BYPASS_UNREACHABLE},
	};

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct mesh *m = mesh_new(3, 3, 4);

		stop_speaker(m, 1, cases[i].phase, cases[i].flags);
		assert_int_equal(cause(m), cases[i].flags ? cases[i].running : BYPASS_NONE);
		run_passes(m, 1);
		assert_int_equal(cause(m), cases[i].running);
		run_passes(m, 118);
		assert_int_equal(cause(m), cases[i].running);
		run_passes(m, 2);
		assert_int_equal(cause(m), BYPASS_NONE);
		run_passes(m, 30);
		assert_int_equal(cause(m), BYPASS_NONE);
		m->nodes[1].off = true;
		run_passes(m, 2);
		assert_int_equal(cause(m), cases[i].off);
		mesh_restart(m, 1);
		m->nodes[1].off = m->nodes[1].stalled = false;
		set_status(m, 1, 0, 0);
		assert_int_equal(cause(m), BYPASS_NONE);
		mesh_free(m);
	}
}

/* If the speakers crash everywhere, the last one must not send all traffic to its own node. */
static void test_most_speakers_lost(void **)
{
	struct mesh *m = mesh_new(5, 5, 4);

	for (size_t i = 1; i < 5; i++) {
		m->nodes[i].stalled = true;
		run_passes(m, 2);
		assert_int_equal(count_bypassed(m), i <= 2 ? i : 0);
	}
	mesh_free(m);
}

/* The endpoints on a deleted Node can outlast its speaker's pod. */
static void test_removed_node(void **)
{
	struct mesh *m = mesh_new(2, 2, 4);

	m->nodes[1].stalled = true;
	run_passes(m, MESH_GRACE / SEC + 2);
	assert_int_equal(cause(m), BYPASS_NO_SPEAKER);
	health_set_members(m->nodes[0].health, NULL, 0, m->now);
	assert_int_equal(health_peer_count(m->nodes[0].health), 0);
	assert_int_equal(members_at(m, m->now + 10 * SEC - 1).items[0].bypassed, BYPASS_NO_SPEAKER);
	assert_int_equal(members_at(m, m->now + 10 * SEC).n, 0);
	assert_int_equal(table_count(&absences), 0);
	mesh_free(m);
}

/* The flow forwarding rules outlast their speaker. */
static void test_stopped_speaker(void **state)
{
	struct mesh *m = mesh_new(3, 3, 4);

	(void)state;
	set_status(m, 1, 0, FLAG_FLOW_FORWARDING);
	assert_int_equal(members_at(m, m->now + 1000 * SEC).n, 1);
	stop_speaker(m, 1, PHASE_NOT_READY, FLAG_FLOW_FORWARDING);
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

	stop_speaker(m, 1, PHASE_SHUTDOWN, FLAG_FLOW_FORWARDING | FLAG_NODE_STOPPING);
	m->nodes[1].off = true;
	mesh_run(m, 2 * SEC);
	assert_int_equal(mesh_view(m, 0, 1)->state, NODE_DOWN);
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
		cmocka_unit_test_teardown(test_quorum, teardown),
		cmocka_unit_test_teardown(test_own_faults, teardown),
		cmocka_unit_test_teardown(test_isolated_node, teardown),
		cmocka_unit_test_teardown(test_lost_speaker, teardown),
		cmocka_unit_test_teardown(test_most_speakers_lost, teardown),
		cmocka_unit_test_teardown(test_removed_node, teardown),
		cmocka_unit_test_teardown(test_stopped_speaker, teardown),
		cmocka_unit_test_teardown(test_down_node_may_be_paused, teardown),
		cmocka_unit_test_teardown(test_node_without_pod_network, teardown),
		cmocka_unit_test_teardown(test_rebooted_node, teardown),
		cmocka_unit_test_teardown(test_macs, teardown),
		cmocka_unit_test_teardown(test_own_path, teardown),
		cmocka_unit_test_teardown(test_order, teardown),
		cmocka_unit_test_teardown(test_complete, teardown),
	};

	arena = arena_new();
	int failed = cmocka_run_group_tests(tests, NULL, NULL);

	arena_free(arena);
	return failed;
}
