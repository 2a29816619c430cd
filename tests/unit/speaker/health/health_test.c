/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The node state machine, failure detection and record replication, on a simulated network.
 */
#include "metallb/xalloc.h"
#include "speaker/net/timers.h"
#include "tests/sim/mesh.h"
#include "tests/unit/support/helpers.h"

#define DETECTION (MESH_TIMEOUT + 20 * MS)

static void test_every_state_and_event(void **state)
{
	/*
	 * Each character stands for a node state: ? = Unknown, I = Starting, U = Up, G = Degraded,
	 * S = Suspect, R = Restarting, T = Stopped, D = Down, O = GossipOnly. In `next`, the row is
	 * the event, the column is the current state, and the cell is the next state. A '.' means
	 * that the event is ignored.
	 */
	static const char states[] = "?IUGSRTDO";
	/* clang-format off */
	static const char *const next[NODE_EVENT_COUNT] = {
		/* current state:            ?IUGSRTDO */
		[NODE_EV_HEALTHY]         = "UU.UUUUUU",
		[NODE_EV_FAULTY]          = "GGG.GGGGG",
		[NODE_EV_NOT_READY]       = "R.RRR.III",
		[NODE_EV_SHUTDOWN]        = "TTTTTT.TT",
		[NODE_EV_OVERDUE]         = "..SS.....",
		[NODE_EV_SPEAKER_TIMEOUT] = "RTRRR...T",
		[NODE_EV_NODE_TIMEOUT]    = "DDDDDDD.D",
		[NODE_EV_GRACE_EXPIRED]   = ".....T...",
		[NODE_EV_GOSSIP_ALIVE]    = "OO..OOOO.",
		[NODE_EV_GOSSIP_LEFT]     = "........T",
	};
	/* clang-format on */

	(void)state;
	assert_int_equal(strlen(states), NODE_STATE_COUNT);
	for (unsigned e = 0; e < NODE_EVENT_COUNT; e++) {
		assert_non_null(node_event_text(e));
		for (unsigned s = 0; s < NODE_STATE_COUNT; s++) {
			assert_non_null(node_state_name(s));
			if (states[node_next_state(s, e)] !=
			    (next[e][s] == '.' ? states[s] : next[e][s]))
				fail_msg("%s: %s", node_state_name(s), node_event_text(e));
		}
	}
}

static bool all_see(const struct mesh *m, size_t node, enum node_state want)
{
	for (size_t i = 0; i < m->n; i++) {
		if (i == node || m->nodes[i].off || mesh_view(m, i, node)->state == want)
			continue;
		print_error("node %zu sees node %zu as %s\n", i, node,
			    node_state_name(mesh_view(m, i, node)->state));
		return false;
	}
	return true;
}

static bool all_up(const struct mesh *m)
{
	for (size_t i = 0; i < m->n; i++)
		if (!all_see(m, i, NODE_UP))
			return false;
	return true;
}

/* Counts the transitions that can move a VIP. */
static size_t failures(const struct mesh *m)
{
	return m->entered[NODE_DOWN] + m->entered[NODE_STOPPED] + m->entered[NODE_RESTARTING] +
	       m->entered[NODE_GOSSIP_ONLY];
}

/* ---- failure detection ---- */

static void test_power_loss_and_return(void **state)
{
	static const size_t sizes[] = {2, 3, 5, 12};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(sizes); i++) {
		struct mesh *m = mesh_new(sizes[i], sizes[i], 4);

		m->nodes[1].off = true;
		mesh_run(m, MESH_TIMEOUT - 20 * MS);
		assert_int_equal(failures(m), 0);
		mesh_run(m, 40 * MS);
		assert_true(all_see(m, 1, NODE_DOWN));
		assert_int_equal(health_quorum(m->nodes[0].health),
				 m->n == 2 ? QUORUM_HALF : QUORUM_MAJORITY);
		m->nodes[1].addr.b[1] = 1;
		m->members[1].addr = m->nodes[1].addr;
		health_set_members(m->nodes[0].health, m->members, m->n, m->now);
		mesh_run(m, 5 * MS); /* Node 0 tells the other nodes about the new IP. */
		mesh_restart(m, 1);
		mesh_run(m, 20 * MS);
		assert_true(all_up(m));
		assert_true(ip_eq(&mesh_view(m, 0, 1)->addr, &m->nodes[1].addr));
		assert_int_equal(failures(m), m->n - 1);
		mesh_free(m);
	}
}

static void test_dead_speaker_on_a_live_node(void **state)
{
	struct mesh *m = mesh_new(8, 8, 4);

	(void)state;
	m->nodes[1].stalled = true;
	mesh_run(m, DETECTION);
	assert_true(all_see(m, 1, NODE_RESTARTING));
	mesh_run(m, MESH_GRACE - 100 * MS);
	assert_true(all_see(m, 1, NODE_RESTARTING));
	mesh_run(m, 100 * MS);
	assert_true(all_see(m, 1, NODE_STOPPED));
	m->nodes[1].off = true;
	mesh_run(m, SEC);
	assert_true(all_see(m, 1, NODE_DOWN));
	mesh_free(m);
}

static void test_status_reaches_every_node(void **state)
{
	struct mesh *m = mesh_new(8, 8, 4);
	static const struct {
		struct node_status status;
		enum node_state state;
	} steps[] = {
		{{PHASE_READY, FAULT_LINK}, NODE_DEGRADED},
		{{PHASE_NOT_READY}, NODE_RESTARTING},
		{{PHASE_SHUTDOWN}, NODE_STOPPED},
		{{PHASE_NOT_READY}, NODE_STARTING},
		{{PHASE_READY}, NODE_UP},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(steps); i++) {
		health_set_status(m->nodes[0].health, steps[i].status, m->now);
		assert_false(health_is_flushed(m->nodes[0].health));
		mesh_run(m, 5 * MS);
		assert_true(health_is_flushed(m->nodes[0].health) && all_see(m, 0, steps[i].state));
		mesh_run(m, 2 * SEC);
		assert_true(all_see(m, 0, steps[i].state));
	}
	mesh_free(m);
}

/* A node whose link works in one direction only is Down, and knows that it is cut off. */
static void test_one_way_link(void **state)
{
	static const size_t sizes[] = {2, 3, 12};

	(void)state;
	for (size_t i = 0; i < 2 * ARRAY_SIZE(sizes); i++) {
		struct mesh *m = mesh_new(sizes[i / 2], sizes[i / 2], 4);
		struct mesh_node *node = &m->nodes[1];

		*(i % 2 ? &node->mute : &node->deaf) = true;
		while (health_state_count(node->health, NODE_DOWN) == 0)
			mesh_run(m, MS);
		assert_true(health_is_cut_off(node->health));
		assert_int_equal(health_is_unheard(node->health), node->mute);
		mesh_run(m, POLL_AFTER(MESH_TIMEOUT) + 20 * MS);
		assert_true(all_see(m, 1, NODE_DOWN));
		mesh_reset_counters(m);
		health_publish_key(node->health, RECORD_BGP, "a", true);
		mesh_run(m, 3 * SEC);
		assert_int_equal(m->entered[NODE_UP], 0);
		assert_int_equal(health_is_cut_off(m->nodes[0].health), m->n == 2);
		node->mute = node->deaf = false;
		mesh_run(m, POLL_AFTER(MESH_TIMEOUT) + 20 * MS);
		assert_true(all_up(m));
		assert_false(health_is_cut_off(node->health) || health_is_unheard(node->health));
		mesh_free(m);
	}
}

static void test_live_kernel_is_contact(void **state)
{
	struct mesh *m = mesh_new(2, 2, 4);

	(void)state;
	m->nodes[1].stalled = true;
	for (int i = 0; i < 2000; i++) {
		mesh_run(m, MS);
		assert_false(health_is_cut_off(m->nodes[0].health));
	}
	mesh_free(m);
}

static void test_pauses_are_recorded(void **state)
{
	static const struct {
		usec_t duration;
		bool claims, restarts, recorded;
		unsigned flags;
	} cases[] = {
		{2 * SEC, true, .recorded = true},
		{400 * MS, true},
		{11 * SEC, true},
		{2 * SEC, false},
		{2 * SEC, true, .flags = FLAG_FLOW_FORWARDING},
		{5 * SEC, true, .flags = FLAG_FORWARDS_ON_DEMAND},
		{8 * SEC, true, .flags = FLAG_FORWARDS_ON_DEMAND, .recorded = true},
		{2 * SEC, true, .restarts = true},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct mesh *m = mesh_new(3, 3, 4);
		struct node_status status = {PHASE_READY, 0, cases[i].flags};
		usec_t least = cases[i].recorded ? cases[i].duration : 0;

		health_publish_key(m->nodes[0].health, RECORD_CLAIM, "other", true);
		health_publish_key(m->nodes[1].health, RECORD_CLAIM, "vip", cases[i].claims);
		health_set_status(m->nodes[1].health, status, m->now);
		/* The second pause is shorter, and must not replace the first. */
		for (int round = 1; round <= 1 + cases[i].recorded; round++) {
			mesh_run(m, SEC);
			m->nodes[1].partition = 1;
			mesh_run(m, cases[i].duration / round);
			m->nodes[1].partition = 0;
			if (cases[i].restarts)
				mesh_restart(m, 1);
		}
		mesh_run(m, SEC);
		assert_in_range(mesh_view(m, 0, 1)->longest_pause, least,
				least ? least + 600 * MS : 0);
		assert_int_equal(mesh_view(m, 1, 0)->longest_pause, 0);
		mesh_free(m);
	}
}

static void test_stalled_process_blames_no_peer(void **state)
{
	struct mesh *m = mesh_new(8, 8, 4);

	(void)state;
	m->nodes[0].stalled = true;
	mesh_run(m, 3 * SEC);
	mesh_reset_counters(m);
	m->nodes[0].stalled = false;
	mesh_run(m, 20 * MS);
	assert_true(all_up(m));
	m->now += 60 * SEC; /* All nodes stall, as on a paused hypervisor. */
	mesh_run(m, SEC);
	assert_int_equal(failures(m) + m->entered[NODE_SUSPECT], 0);
	mesh_free(m);
}

static void test_loss_and_reordering_cause_no_failure(void **state)
{
	struct mesh *m = mesh_new(6, 6, 4);

	(void)state;
	m->loss_percent = 10;
	m->reorder_percent = 80;
	mesh_run(m, 60 * SEC);
	assert_int_equal(failures(m), 0);
	mesh_free(m);
}

static void test_distant_peer_fails_only_with_a_witness(void **state)
{
	struct mesh *m = mesh_new(12, 12, 4);

	(void)state;
	m->nodes[6].cut_from = &m->nodes[0];
	m->no_relays = true;
	m->nodes[6].gossip_closed = true;
	health_publish_key(m->nodes[0].health, RECORD_BGP, "a", true);
	mesh_run(m, 3 * SEC);
	assert_int_equal(mesh_view(m, 0, 6)->state, NODE_SUSPECT);
	assert_int_equal(failures(m), 0);
	mesh_free(m);
}

static void test_only_two_votes_shorten_the_poll(void **state)
{
	struct mesh *m = mesh_new(12, 12, 4);

	(void)state;
	m->nodes[6].cut_from = &m->nodes[0];
	m->no_relays = true;
	health_publish_key(m->nodes[1].health, RECORD_VOTE, m->nodes[6].name, true);
	mesh_run(m, MESH_TIMEOUT / 3);
	assert_true(all_up(m));
	health_publish_key(m->nodes[2].health, RECORD_VOTE, m->nodes[6].name, true);
	mesh_run(m, MESH_TIMEOUT / 3);
	assert_int_equal(mesh_view(m, 0, 6)->state, NODE_DOWN);
	/* Nodes that still reach node 6 ignore the votes that it is down. */
	assert_int_equal(failures(m), 1);
	mesh_free(m);
}

/* Both nodes stay Up and exchange their records, whether or not they are ring neighbors. */
static void test_broken_pair_uses_a_relay(void **state)
{
	static const size_t cases[][2] = {{3, 1}, {4, 2}, {8, 1}, {12, 6}}; /* nodes, far node */

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct mesh *m = mesh_new(cases[i][0], cases[i][0], 4);
		struct mesh_node *far = &m->nodes[cases[i][1]];

		m->nodes[0].cut_from = far;
		mesh_run(m, 5 * SEC);
		health_publish_key(m->nodes[0].health, RECORD_BGP, "a", true);
		mesh_run(m, MESH_TIMEOUT / 2);
		assert_int_equal(health_count(far->health, RECORD_BGP, "a"), 1);
		mesh_restart(m, 0);
		mesh_run(m, 2 * SEC);
		assert_true(all_up(m));
		assert_int_equal(failures(m), 0);
		m->nodes[0].off = true;
		mesh_run(m, DETECTION);
		assert_true(all_see(m, 0, NODE_DOWN));
		mesh_free(m);
	}
}

static void test_relaying_ends_with_the_repair(void **state)
{
	struct mesh *m = mesh_new(3, 3, 4);

	(void)state;
	m->nodes[0].cut_from = &m->nodes[1];
	mesh_run(m, 7 * SEC);
	assert_true(mesh_view(m, 0, 1)->udp_blocked);
	m->nodes[0].cut_from = NULL;
	mesh_run(m, SEC);
	assert_false(mesh_view(m, 0, 1)->udp_blocked);
	mesh_reset_counters(m);
	mesh_run(m, SEC);
	assert_in_range(m->nodes[2].sent, 2 * 4, 2 * 6);
	mesh_free(m);
}

static void test_large_ring_idle_then_mass_failure(void **state)
{
	struct mesh *m = mesh_new(48, 48, 4);

	(void)state;
	mesh_run(m, SEC);
	for (size_t i = 0; i < m->n; i++) {
		assert_in_range(m->nodes[i].sent, 4 * 4, 4 * 6);
		m->nodes[i].off = i >= 8;
	}
	mesh_run(m, 2 * DETECTION);
	for (size_t i = 0; i < m->n; i++)
		assert_true(all_see(m, i, i >= 8 ? NODE_DOWN : NODE_UP));
	assert_int_equal(failures(m), 8 * 40);
	mesh_free(m);
}

static void test_partition_and_healing(void **state)
{
	struct mesh *m = mesh_new(24, 24, 4);

	(void)state;
	for (size_t i = 0; i < m->n; i++)
		m->nodes[i].partition = i < 7 || i == 15;
	mesh_run(m, 2 * DETECTION);
	for (size_t i = 0; i < m->n; i++) {
		bool minority = m->nodes[i].partition;

		assert_int_equal(health_state_count(m->nodes[i].health, NODE_DOWN),
				 minority ? 16 : 8);
		assert_int_equal(health_quorum(m->nodes[i].health),
				 minority ? QUORUM_MINORITY : QUORUM_MAJORITY);
		m->nodes[i].partition = 0;
	}
	mesh_run(m, DETECTION);
	assert_true(all_up(m));
	assert_int_equal(failures(m), 2 * 8 * 16);
	for (size_t i = 0; i < m->n; i++)
		assert_int_equal(health_count(m->nodes[0].health, RECORD_VOTE, m->nodes[i].name),
				 0);
	mesh_free(m);
}

static void test_unlisted_peer_is_removed_only_when_down(void **state)
{
	struct mesh *m = mesh_new(3, 3, 4);

	(void)state;
	health_set_members(m->nodes[0].health, m->members, 2, m->now);
	mesh_run(m, SEC);
	assert_true(all_up(m));
	m->nodes[2].off = true;
	mesh_run(m, DETECTION);
	health_set_members(m->nodes[0].health, m->members, 2, m->now);
	mesh_run(m, SEC);
	assert_null(mesh_view(m, 0, 2));
	assert_int_equal(health_count(m->nodes[1].health, RECORD_VOTE, m->nodes[2].name), 1);
	mesh_free(m);
}

/* ---- Ethernet fallback ---- */

static void test_closed_ports(void **state)
{
	(void)state;
	for (size_t closed = 1; closed <= 8; closed += 7) {
		struct mesh *m = mesh_new(8, 8, 4);

		for (size_t i = 0; i < closed; i++)
			m->nodes[i].udp_closed = m->nodes[i].gossip_closed = true;
		health_publish_key(m->nodes[4].health, RECORD_BGP, "a", true);
		mesh_run(m, 2 * SEC);
		assert_int_equal(failures(m), 0);
		assert_int_equal(health_count(m->nodes[0].health, RECORD_BGP, "a"), 1);
		mesh_reset_counters(m);
		mesh_run(m, 5 * SEC);
		assert_true(mesh_view(m, 0, 1)->udp_blocked &&
			    !health_is_isolated(m->nodes[0].health));
		assert_int_equal(failures(m) + m->nodes[0].broadcasts, 0);
		m->nodes[2].off = true;
		mesh_run(m, DETECTION);
		assert_true(all_see(m, 2, NODE_DOWN));
		m->nodes[0].udp_closed = false;
		mesh_run(m, SEC);
		assert_false(mesh_view(m, 0, 1)->udp_blocked);
		mesh_free(m);
	}
}

static void test_closed_port_without_ethernet_falls_back_to_gossip(void **state)
{
	struct mesh *m = mesh_new(3, 3, 4);

	(void)state;
	m->nodes[0].udp_closed = m->nodes[0].no_ethernet = true;
	mesh_run(m, 8 * SEC);
	assert_int_equal(mesh_view(m, 0, 1)->state, NODE_GOSSIP_ONLY);
	assert_true(mesh_view(m, 0, 1)->udp_blocked);
	assert_int_equal(failures(m), m->entered[NODE_GOSSIP_ONLY]);
	mesh_free(m);
}

static void test_lost_cluster_link(void **state)
{
	(void)state;
	for (size_t n = 2; n <= 4; n++) {
		struct mesh *m = mesh_new(n, n, 4);

		m->nodes[0].no_ip = true;
		mesh_run(m, 7 * SEC);
		assert_int_equal(health_is_isolated(m->nodes[0].health), n > 2);
		assert_true(!health_is_isolated(m->nodes[1].health));
		m->nodes[0].no_ip = false;
		mesh_run(m, SEC);
		assert_false(health_is_isolated(m->nodes[0].health));
		assert_int_equal(failures(m), 0);
		mesh_free(m);
	}
}

/* ---- authentication ---- */

static void test_replay_neither_revives_nor_disturbs_a_node(void **state)
{
	struct mesh *m = mesh_new(3, 3, 4);

	(void)state;
	m->record = true;
	mesh_restart(m, 1);
	health_publish_key(m->nodes[1].health, RECORD_BGP, "old", true);
	mesh_run(m, SEC);
	m->record = false;
	m->replay = m->nodes[1].off = true;
	mesh_run(m, DETECTION);
	assert_true(all_see(m, 1, NODE_DOWN));
	/*
	 * A new process must reject replayed heartbeats although it has no earlier counters to
	 * compare with.
	 */
	mesh_restart(m, 0);
	mesh_run(m, 20 * MS);
	mesh_reset_counters(m);
	mesh_run(m, 3 * SEC);
	assert_int_equal(m->entered[NODE_UP], 0);
	assert_true(all_see(m, 1, NODE_DOWN));
	mesh_reset_counters(m);
	mesh_restart(m, 1);
	for (int i = 0; i < 300; i++) {
		mesh_run(m, 10 * MS);
		assert_true(all_up(m));
		assert_int_equal(health_count(m->nodes[2].health, RECORD_BGP, "old"), 0);
	}
	mesh_free(m);
}

static void test_wrong_key_is_rejected(void **state)
{
	struct mesh *m = mesh_new(3, 3, 4);

	(void)state;
	m->nodes[1].keys.keys[0].bytes[0] ^= 1;
	m->nodes[1].gossip_closed = true;
	mesh_restart(m, 1);
	health_publish_key(m->nodes[1].health, RECORD_BGP, "forged", true);
	mesh_run(m, DETECTION);
	assert_true(all_see(m, 1, NODE_RESTARTING) && m->nodes[0].dropped > 0);
	assert_int_equal(health_count(m->nodes[0].health, RECORD_BGP, "forged"), 0);
	mesh_free(m);
}

static void test_key_rotation(void **state)
{
	struct mesh *m = mesh_new(7, 7, 4);
	const struct gsp_keyring next = {{{"fedcba9876543210", 16}}, 1};

	(void)state;
	for (size_t i = 0; i < m->n; i++) {
		assert_true(gsp_keyring_rotate(&m->nodes[i].keys, &next));
		health_start(m->nodes[i].health, &m->nodes[i].addr, &m->nodes[i].keys, m->now);
		mesh_run(m, SEC);
	}
	for (size_t i = 0; i < m->n; i++) {
		m->nodes[i].keys = next;
		mesh_restart(m, i);
		mesh_run(m, SEC);
	}
	assert_true(all_up(m));
	assert_int_equal(failures(m) + m->entered[NODE_SUSPECT], 0);
	mesh_free(m);
}

/* Removes node 2 from the member lists of nodes 0 and 1, and starts it with a record. */
static struct mesh *mesh_with_outsider(void)
{
	struct mesh *m = mesh_new(3, 3, 4);

	m->nodes[2].off = true;
	mesh_run(m, DETECTION);
	for (size_t i = 0; i < 2; i++)
		health_set_members(m->nodes[i].health, m->members, 2, m->now);
	mesh_run(m, 10 * MS);
	mesh_restart(m, 2);
	health_publish_key(m->nodes[2].health, RECORD_BGP, "a", true);
	mesh_reset_counters(m);
	return m;
}

/* The key that a peer's previous process used says nothing about the keys of the new process. */
static void test_peer_restarts_with_an_older_key(void **state)
{
	struct mesh *m = mesh_new(2, 2, 4);
	const struct gsp_keyring old = m->nodes[1].keys, next = {{{"fedcba9876543210", 16}}, 1};

	(void)state;
	for (size_t i = 0; i < m->n; i++) {
		assert_true(gsp_keyring_rotate(&m->nodes[i].keys, &next));
		health_start(m->nodes[i].health, &m->nodes[i].addr, &m->nodes[i].keys, m->now);
	}
	mesh_run(m, 2 * SEC);
	m->nodes[1].keys = old;
	mesh_restart(m, 1);
	mesh_run(m, 10 * MS);
	assert_true(all_up(m));
	mesh_free(m);
}

static void test_outsider_is_ignored_until_a_peer_lists_it(void **state)
{
	struct mesh *m = mesh_with_outsider();

	(void)state;
	mesh_run(m, 2 * SEC);
	assert_true(!mesh_view(m, 0, 2) && !mesh_view(m, 1, 2) && m->nodes[0].dropped > 0);
	/* The member list of node 0 stays outdated. */
	health_set_members(m->nodes[1].health, m->members, 3, m->now);
	mesh_run(m, SEC);
	assert_true(all_up(m));
	assert_int_equal(health_count(m->nodes[0].health, RECORD_BGP, "a"), 1);
	mesh_free(m);
}

static bool admits_all_but(void *user, const char *name, const struct ip *addr)
{
	(void)addr;
	return strcmp(user, name) != 0;
}

static void test_stricter_admission_removes_an_outsider(void **state)
{
	struct mesh *m = mesh_with_outsider();
	struct health *h = m->nodes[0].health;

	(void)state;
	m->nodes[1].partition = 1;
	health_set_admission(h, admits_all_but, (char[]){""}, m->now);
	mesh_run(m, 50 * MS);
	assert_int_equal(health_count(h, RECORD_BGP, "a"), 1);
	health_set_admission(h, admits_all_but, m->nodes[2].name, m->now);
	mesh_run(m, SEC);
	assert_true(mesh_view(m, 0, 1) && !mesh_view(m, 0, 2));
	assert_int_equal(health_count(h, RECORD_BGP, "a") + health_state_count(h, NODE_STOPPED), 0);
	mesh_free(m);
}

/* The outsider uses the name of node 1, first with its own IP and then with that node's IP. */
static void test_outsider_cannot_use_the_name_of_a_member(void **state)
{
	(void)state;
	for (int forged_ip = 0; forged_ip <= 1; forged_ip++) {
		struct mesh *m = mesh_with_outsider();
		struct mesh_node *real = &m->nodes[1], *outsider = &m->nodes[2];

		health_publish(real->health, RECORD_LINK, "eth0", "\2\0\0\1\0\0\1", MAC_LEN + 1);
		mesh_run(m, 10 * MS);
		memcpy(outsider->name, real->name, sizeof(real->name));
		mesh_restart(m, 2);
		health_start(outsider->health, forged_ip ? &real->addr : &outsider->addr,
			     &outsider->keys, m->now);
		health_publish_key(outsider->health, RECORD_BGP, "a", true);
		for (int i = 0; i < 2000; i++) {
			mesh_run(m, MS);
			assert_int_equal(health_count(m->nodes[0].health, RECORD_BGP, "a"), 0);
		}
		/* The real node can still restart while its ports are closed. */
		real->udp_closed = m->nodes[0].udp_closed = outsider->off = true;
		mesh_restart(m, 1);
		health_publish_key(real->health, RECORD_BGP, "b", true);
		mesh_run(m, MESH_TIMEOUT - 100 * MS);
		assert_int_equal(health_count(m->nodes[0].health, RECORD_BGP, "b"), 1);
		mesh_free(m);
	}
}

/* ---- record replication ---- */

static void publish_range(struct health *h, unsigned first, unsigned end, unsigned value)
{
	health_replace_begin(h, RECORD_CLAIM);
	for (unsigned i = first; i < end; i++) {
		char key[16];

		snprintf(key, sizeof(key), "%u", i);
		health_publish(h, RECORD_CLAIM, key, &value, sizeof(value));
	}
	health_replace_end(h, RECORD_CLAIM);
}

static void expect_range(const struct health_node *node, unsigned first, unsigned end,
			 unsigned want)
{
	const char *key;
	struct rd value;
	size_t n = 0;

	for (size_t pos = 0; (key = health_next_record(node, RECORD_CLAIM, &pos, &value)); n++) {
		assert_in_range(strtoul(key, NULL, 10), first, end - 1);
		assert_memory_equal(value.p, &want, sizeof(want));
	}
	assert_int_equal(n, end - first);
}

static void test_replication_with_loss_and_compaction(void **state)
{
	struct mesh *m = mesh_new(3, 3, 4);

	(void)state;
	m->loss_percent = 10;
	m->reorder_percent = 50;
	publish_range(m->nodes[0].health, 0, 5000, 1);
	mesh_run(m, 50 * MS);
	assert_false(health_is_flushed(m->nodes[0].health));
	publish_range(m->nodes[0].health, 100, 5100, 2);
	mesh_run(m, 5 * SEC);
	expect_range(mesh_view(m, 1, 0), 100, 5100, 2);
	expect_range(mesh_view(m, 2, 0), 100, 5100, 2);
	assert_int_equal(failures(m), 0);

	/*
	 * Node 2 stalls and misses record deletions. The deletion markers (tombstones) are
	 * discarded before node 2 resumes.
	 */
	m->nodes[2].stalled = true;
	publish_range(m->nodes[0].health, 5000, 5100, 2);
	for (int i = 0; i < 1000; i++) {
		struct rd kept = health_record(mesh_view(m, 1, 0), RECORD_CLAIM, "5099");

		assert_true(rd_left(&kept) > 0 && node_is_active(mesh_view(m, 1, 0)->state));
		mesh_run(m, MS);
	}
	m->nodes[2].stalled = false;
	mesh_run(m, SEC);
	expect_range(mesh_view(m, 1, 0), 5000, 5100, 2);
	expect_range(mesh_view(m, 2, 0), 5000, 5100, 2);
	mesh_free(m);
}

static void test_node_is_up_only_with_all_its_records(void **state)
{
	struct mesh *m = mesh_new(2, 2, 4);

	(void)state;
	health_publish_key(m->nodes[0].health, RECORD_BGP, "a", true);
	mesh_run(m, 5 * MS);
	assert_int_equal(health_count(m->nodes[1].health, RECORD_BGP, "a"), 1);
	m->nodes[0].off = true;
	mesh_run(m, DETECTION);
	assert_int_equal(health_count(m->nodes[1].health, RECORD_BGP, "a"), 0);
	mesh_restart(m, 0);
	publish_range(m->nodes[0].health, 0, 1000, 1);
	for (int i = 0; i < 1000 && mesh_view(m, 1, 0)->state != NODE_UP; i++)
		mesh_run(m, MS);
	assert_true(all_up(m));
	expect_range(mesh_view(m, 1, 0), 0, 1000, 1);
	mesh_free(m);
}

static void test_longest_names_and_unknown_record_types(void **state)
{
	struct mesh *m = mesh_new(2, 2, NODE_NAME_MAX);
	const uint8_t value[RECORD_MAX - NODE_NAME_MAX] = {1};

	(void)state;
	for (unsigned type = RECORD_TYPE_END - 3; type <= RECORD_TYPE_END + 1; type++)
		health_publish(m->nodes[0].health, type, m->nodes[0].name, value, sizeof(value));
	mesh_run(m, 50 * MS);
	for (unsigned type = RECORD_TYPE_END - 3; type <= RECORD_TYPE_END + 1; type++) {
		struct rd got = health_record(mesh_view(m, 1, 0), type, m->nodes[0].name);

		assert_int_equal(rd_left(&got), type < RECORD_TYPE_END ? sizeof(value) : 0);
	}
	assert_true(health_is_flushed(m->nodes[0].health) && m->nodes[1].dropped >= 2);
	mesh_free(m);
}

static size_t claims_count(const struct health_node *node)
{
	size_t n = 0;

	for (size_t pos = 0; health_next_record(node, RECORD_CLAIM, &pos, &(struct rd){0});)
		n++;
	return n;
}

static void test_record_quota(void **state)
{
	struct mesh *m = mesh_new(2, 2, 4);
	struct health *h = m->nodes[0].health;

	(void)state;
	publish_range(h, 0, 70000, 1);
	health_set_status(h, (struct node_status){PHASE_READY, FAULT_LINK}, m->now);
	mesh_run(m, 5 * SEC);
	size_t stored = claims_count(mesh_view(m, 1, 0));

	assert_in_range(stored, 50000, 65000);
	assert_true(health_is_flushed(h) && all_see(m, 0, NODE_DEGRADED));
	/* Existing records can still change, and deleting a record makes room for another. */
	health_publish(h, RECORD_CLAIM, "10001", "next", 4);
	health_publish_key(h, RECORD_CLAIM, "10000", false);
	health_publish(h, RECORD_CLAIM, "fits!", "next", 4);
	health_publish(h, RECORD_CLAIM, "extra", "next", 4);
	mesh_run(m, 10 * MS);
	assert_memory_equal(health_record(mesh_view(m, 1, 0), RECORD_CLAIM, "10001").p, "next", 4);
	assert_memory_equal(health_record(mesh_view(m, 1, 0), RECORD_CLAIM, "fits!").p, "next", 4);
	assert_int_equal(claims_count(mesh_view(m, 1, 0)), stored);
	/* Only the status itself is exempt from the quota, even if a later version extends it. */
	const uint8_t extended[RECORD_MAX / 2] = {PHASE_READY};
	static const struct {
		enum record_type type;
		const char *key;
		bool stored;
	} large[] = {{RECORD_STATUS, "", true}, {RECORD_STATUS, "link"}, {RECORD_BGP, ""}};

	for (size_t i = 0; i < ARRAY_SIZE(large); i++) {
		health_publish(h, large[i].type, large[i].key, extended, sizeof(extended));
		mesh_run(m, 10 * MS);
		struct rd value = health_record(mesh_view(m, 1, 0), large[i].type, large[i].key);

		assert_int_equal(rd_left(&value), large[i].stored ? sizeof(extended) : 0);
	}
	/* A peer that is over its quota can still change and delete records. */
	health_publish(h, RECORD_CLAIM, "10001", "last", 4);
	health_publish_key(h, RECORD_CLAIM, "10002", false);
	mesh_run(m, 10 * MS);
	assert_memory_equal(health_record(mesh_view(m, 1, 0), RECORD_CLAIM, "10001").p, "last", 4);
	assert_int_equal(claims_count(mesh_view(m, 1, 0)), stored - 1);
	mesh_free(m);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_every_state_and_event),
		cmocka_unit_test(test_power_loss_and_return),
		cmocka_unit_test(test_dead_speaker_on_a_live_node),
		cmocka_unit_test(test_status_reaches_every_node),
		cmocka_unit_test(test_one_way_link),
		cmocka_unit_test(test_live_kernel_is_contact),
		cmocka_unit_test(test_pauses_are_recorded),
		cmocka_unit_test(test_stalled_process_blames_no_peer),
		cmocka_unit_test(test_loss_and_reordering_cause_no_failure),
		cmocka_unit_test(test_distant_peer_fails_only_with_a_witness),
		cmocka_unit_test(test_only_two_votes_shorten_the_poll),
		cmocka_unit_test(test_broken_pair_uses_a_relay),
		cmocka_unit_test(test_relaying_ends_with_the_repair),
		cmocka_unit_test(test_large_ring_idle_then_mass_failure),
		cmocka_unit_test(test_partition_and_healing),
		cmocka_unit_test(test_unlisted_peer_is_removed_only_when_down),
		cmocka_unit_test(test_closed_ports),
		cmocka_unit_test(test_closed_port_without_ethernet_falls_back_to_gossip),
		cmocka_unit_test(test_lost_cluster_link),
		cmocka_unit_test(test_replay_neither_revives_nor_disturbs_a_node),
		cmocka_unit_test(test_wrong_key_is_rejected),
		cmocka_unit_test(test_key_rotation),
		cmocka_unit_test(test_peer_restarts_with_an_older_key),
		cmocka_unit_test(test_outsider_is_ignored_until_a_peer_lists_it),
		cmocka_unit_test(test_stricter_admission_removes_an_outsider),
		cmocka_unit_test(test_outsider_cannot_use_the_name_of_a_member),
		cmocka_unit_test(test_record_quota),
		cmocka_unit_test(test_replication_with_loss_and_compaction),
		cmocka_unit_test(test_node_is_up_only_with_all_its_records),
		cmocka_unit_test(test_longest_names_and_unknown_record_types),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
