/*
 * The requests and records of one checker (speaker/health/checks.c), whose peers are scripted. The
 * checker is node 0, so node 1 is its first target. Every test runs for IPv4 and for IPv6.
 */
#include "metallb/xalloc.h"
#include "speaker/health/checks.h"
#include "speaker/health/timers.h"
#include "tests/sim/mesh.h"
#include "tests/unit/helpers.h"

#define NODES_MAX 7

enum { LOCAL_PORT = 30000, CLUSTER_PORT, SERVICE_PORT = 80, POD_PORT = 7949 };
enum address_kind { NODE_IP, POD_IP, CLUSTER_IP };

/* The result bits of the wire format. */
enum {
	ENTRY_PASSED = 1,
	POD_PASSED = 2,
	POD_FAILED = 4,
	ADMITTED = 8,
	SELF_PASSED = 16,
	SELF_FAILED = 32,
	ARMED = 64,
	CONTROL_FAILED = 16,
	UNANSWERED = 64,
	SERVING = 128,
	HEALTHY = ENTRY_PASSED | POD_PASSED | SELF_PASSED,
};

/* The kinds of checks. SELF applies to node 0. */
enum { ENTRY = 1, CONTROL = 2, POD = 4, SELF = 8, NODE_PORTS = ENTRY | CONTROL, ALL = 15 };

static size_t family;

static struct rig {
	struct mesh *m;
	struct checks *checks;
	struct canary_config cfg;
	unsigned failing[NODES_MAX];
	unsigned connecting; /* the kinds of failing checks whose connections are established */
	struct check_request pending[100]; /* the requests of the last round */
	size_t n_pending;
} rig;

static struct ip address_in(size_t f, enum address_kind kind, size_t node)
{
	const uint8_t bytes[16] = {f == CHECKS_V4 ? 10 : 0xfd, (uint8_t)kind, 0, (uint8_t)node};

	return f == CHECKS_V4 ? ip_from_v4(bytes) : ip_from_v6(bytes);
}

static struct ip address(enum address_kind kind, size_t node)
{
	return address_in(family, kind, node);
}

static struct health *health_of(size_t node)
{
	return rig.m->nodes[node].health;
}

static const char *name_of(size_t node)
{
	return rig.m->nodes[node].name;
}

static const char *family_key(void)
{
	return family == CHECKS_V4 ? "4" : "6";
}

static enum record_type report_type(void)
{
	return family == CHECKS_V4 ? RECORD_FAILED_V4 : RECORD_FAILED_V6;
}

/* ---- what the peers publish ---- */

static void deliver(void)
{
	mesh_run(rig.m, 5 * MS);
	checks_collect(rig.checks);
}

static size_t canary_encode(uint8_t value[34], unsigned results, struct ip node, struct ip pod)
{
	struct wr w = wr_init(value, 34);

	wr_u8(&w, (uint8_t)results);
	wr_u8(&w, node.family == IP_V4 ? 4 : 16);
	wire_put_ip(&w, &node);
	if (pod.family)
		wire_put_ip(&w, &pod);
	return wr_len(&w);
}

static void peer_sets_addresses(size_t node, unsigned results, struct ip node_ip, struct ip pod_ip)
{
	uint8_t value[34];

	health_publish(health_of(node), RECORD_CANARY, family_key(), value,
		       canary_encode(value, results, node_ip, pod_ip));
	deliver();
}

/* The peer publishes the results of the checks of its own canary. */
static void peer_has(size_t node, unsigned results)
{
	peer_sets_addresses(node, results, address(NODE_IP, node), address(POD_IP, node));
}

/* The peer publishes the results of its checks of node 0. */
static void peer_sees(size_t node, unsigned results)
{
	uint8_t value[CHECKS_FAMILIES] = {results & ADMITTED, results & ADMITTED};

	value[family] = (uint8_t)results;
	health_publish(health_of(node), RECORD_CHECK, name_of(0), value, sizeof(value));
	deliver();
}

static void peer_reports(size_t node, size_t failed, bool present)
{
	health_publish_key(health_of(node), report_type(), name_of(failed), present);
	deliver();
}

static void status_set(size_t node, enum node_phase phase, unsigned faults)
{
	health_set_status(health_of(node), (struct node_status){phase, faults}, rig.m->now);
	deliver();
}

/* ---- what the checker does ---- */

static unsigned kind_of(const struct check_request *r)
{
	static const struct {
		enum address_kind ip;
		uint16_t port;
	} kinds[] = {{NODE_IP, LOCAL_PORT},
		     {NODE_IP, CLUSTER_PORT},
		     {POD_IP, POD_PORT},
		     {CLUSTER_IP, SERVICE_PORT}};
	size_t i = 0;

	while (i < ARRAY_SIZE(kinds) && (r->ip.b[1] != kinds[i].ip || r->port != kinds[i].port))
		i++;
	assert_true(i < ARRAY_SIZE(kinds) && r->ip.family == address(NODE_IP, 0).family);
	return 1u << i;
}

/* Returns the number of connections that the last round has requested. */
static unsigned requested(size_t node, unsigned kinds)
{
	unsigned n = 0;

	for (size_t i = 0; i < rig.n_pending; i++)
		n += rig.pending[i].ip.b[3] == node && kind_of(&rig.pending[i]) & kinds;
	return n;
}

/* Completes the pending requests that are not failing, and runs the next round. */
static void rounds(unsigned n)
{
	while (n-- > 0) {
		for (const struct check_request *r = rig.pending; r < rig.pending + rig.n_pending;
		     r++) {
			bool passes = !(rig.failing[r->ip.b[3]] & kind_of(r));

			if (passes || rig.connecting & kind_of(r))
				checks_connected(rig.checks, r);
			if (passes)
				checks_passed(rig.checks, r);
		}
		checks_round(rig.checks);
		for (rig.n_pending = 0;
		     checks_next_request(rig.checks, &rig.pending[rig.n_pending]);)
			assert_true(++rig.n_pending < ARRAY_SIZE(rig.pending));
		deliver();
	}
}

/* Runs rounds until the checker has evaluated `n` more checks of this node and kind. */
static void evaluate(unsigned n, size_t node, unsigned kind)
{
	while (n-- > 0) {
		if (!requested(node, kind))
			rounds(1);
		assert_true(requested(node, kind));
		rounds(1);
	}
}

/* Asserts that `condition` becomes true with exactly the `n`th check of this node and kind. */
#define assert_after(n, node, kind, condition)                                                     \
	do {                                                                                       \
		evaluate((n)-1, node, kind);                                                       \
		assert_false(condition);                                                           \
		evaluate(1, node, kind);                                                           \
		assert_true(condition);                                                            \
	} while (0)

static struct rd own_record(enum record_type type, const char *key)
{
	return health_record(health_self(health_of(0)), type, key);
}

static bool is_checked(size_t node)
{
	struct rd r = own_record(RECORD_CHECK, name_of(node));

	return rd_left(&r) == CHECKS_FAMILIES;
}

static unsigned results_for(size_t node)
{
	assert_true(is_checked(node));
	return own_record(RECORD_CHECK, name_of(node)).p[family];
}

static unsigned own_results(void)
{
	struct rd r = own_record(RECORD_CANARY, family_key());

	return rd_u8(&r);
}

static bool is_reported(size_t node)
{
	struct rd r = own_record(report_type(), name_of(node));

	return rd_left(&r) > 0;
}

static bool is_cut_off(void)
{
	unsigned faults = checks_faults(rig.checks, 0, rig.m->now);

	assert_int_equal(faults & ~(unsigned)(family == CHECKS_V4 ? FAULT_POD_NETWORK_V4
								  : FAULT_POD_NETWORK_V6),
			 0);
	return faults != 0;
}

static void rig_free(void)
{
	rig.checks = checks_free(rig.checks);
	if (rig.m)
		mesh_free(rig.m);
	rig = (struct rig){0};
}

/* Creates a checker that has not run a round, among peers that pass their checks. */
static void rig_create(size_t n)
{
	rig_free();
	rig.m = mesh_new(n, n, 4);
	rig.checks = checks_new(health_of(0));
	rig.cfg = (struct canary_config){LOCAL_PORT, CLUSTER_PORT, SERVICE_PORT, POD_PORT, true};
	rig.cfg.families[family] = (struct canary_family){address(NODE_IP, 0), address(POD_IP, 0),
							  address(CLUSTER_IP, 0)};
	checks_configure(rig.checks, &rig.cfg);
	for (size_t i = 1; i < n; i++)
		peer_has(i, HEALTHY);
}

/* Creates a checker whose checks have all passed, and which has just requested them again. */
static void rig_start(size_t n)
{
	rig_create(n);
	peer_sees(n - 1, ENTRY_PASSED | POD_PASSED | ADMITTED | ARMED);
	rounds(12);
}

static int teardown(void **state)
{
	(void)state;
	rig_free();
	return 0;
}

/* ---- records ---- */

static void assert_canary_record(unsigned results, struct ip pod_ip)
{
	struct rd r = own_record(RECORD_CANARY, family_key());
	uint8_t expected[34];
	size_t len = canary_encode(expected, results, address(NODE_IP, 0), pod_ip);

	assert_int_equal(rd_left(&r), len);
	assert_memory_equal(r.p, expected, len);
}

static void test_canary_record(void **state)
{
	(void)state;
	rig_create(3);
	assert_canary_record(0, address(POD_IP, 0));
	/* The record repeats what any active peer sees, so that other checkers can compare. */
	peer_sees(1, ENTRY_PASSED | POD_FAILED | ADMITTED | ARMED);
	peer_sees(2, POD_PASSED);
	assert_canary_record(ENTRY_PASSED | POD_PASSED, address(POD_IP, 0));
	assert_string_equal(checks_summary(rig.checks), "passing");
	status_set(1, PHASE_NOT_READY, 0);
	assert_string_equal(checks_summary(rig.checks), "unavailable");
	rig.cfg.families[family].pod_ip = (struct ip){0};
	checks_configure(rig.checks, &rig.cfg);
	assert_canary_record(POD_PASSED, (struct ip){0});
	checks_configure(rig.checks, &(struct canary_config){0});
	assert_null(health_next_record(health_self(health_of(0)), RECORD_CANARY, &(size_t){0},
				       &(struct rd){0}));
}

static void test_addresses_of_the_wrong_family_are_not_checked(void **state)
{
	size_t other = family == CHECKS_V4 ? CHECKS_V6 : CHECKS_V4;

	(void)state;
	rig_create(3);
	peer_sets_addresses(1, HEALTHY, address_in(other, NODE_IP, 1), address(POD_IP, 1));
	peer_sets_addresses(2, HEALTHY, address(NODE_IP, 2), address_in(other, POD_IP, 2));
	rounds(2);
	assert_true(requested(1, ALL) == 0 && requested(2, ENTRY) == 1 && requested(2, POD) == 0);
}

static void test_nothing_is_checked_without_heartbeats(void **state)
{
	(void)state;
	rig_create(2);
	health_start(health_of(0), &rig.m->nodes[0].addr, &(struct gsp_keyring){0}, rig.m->now);
	rounds(2);
	assert_int_equal(rig.n_pending, 0);
	assert_string_equal(checks_summary(rig.checks), "off");
}

/* ---- the schedule ---- */

static void test_failed_check_is_repeated_in_every_round_until_it_is_conclusive(void **state)
{
	(void)state;
	rig_start(3);
	rig.failing[1] = ALL;
	for (unsigned round = 0; round < 10; round++, rounds(1)) {
		bool due = round < 5 || round % 2 == 0;

		assert_int_equal(requested(1, ENTRY), due);
		assert_int_equal(requested(1, POD), due);
		assert_int_equal(requested(1, CONTROL), due && round > 0 ? 12 : 0);
		assert_int_equal(requested(2, ALL), round % 2 == 0 ? 2 : 0);
	}
}

static void test_failing_self_check_tries_many_canaries_for_a_while(void **state)
{
	(void)state;
	rig_start(3);
	rig.failing[0] = SELF;
	for (unsigned failures = 0; failures <= 21; failures++) {
		if (!requested(0, SELF))
			rounds(1);
		assert_int_equal(requested(0, SELF), failures > 0 && failures < 20 ? 12 : 1);
		rounds(1);
	}
}

static void assert_targets(const char *expected)
{
	char targets[NODES_MAX] = {0};

	for (size_t i = 1, n = 0; i < rig.m->n; i++)
		if (is_checked(i))
			targets[n++] = (char)('0' + i);
	assert_string_equal(targets, expected);
}

static void test_targets_extend_to_the_second_working_node(void **state)
{
	(void)state;
	rig_start(7);
	assert_targets("12");
	rig.failing[1] = ENTRY;
	assert_after(2, 1, ENTRY, is_checked(3));
	status_set(2, PHASE_NOT_READY, 0);
	rounds(1);
	assert_targets("1234");
	/* A checker has at most four targets. */
	status_set(3, PHASE_NOT_READY, 0);
	rounds(1);
	assert_targets("1234");
	status_set(2, PHASE_SHUTDOWN, 0);
	rounds(1);
	assert_targets("1345");
	status_set(2, PHASE_NOT_READY, 0);
	rounds(1);
	assert_targets("1234");
	rig.failing[1] = 0;
	status_set(2, PHASE_READY, 0);
	evaluate(1, 1, ENTRY);
	assert_targets("12");
}

/* ---- reports ---- */

static void test_one_failure_is_tolerated_and_five_are_reported(void **state)
{
	(void)state;
	rig_start(3);
	assert_int_equal(results_for(1), ENTRY_PASSED | POD_PASSED | ADMITTED | ARMED);
	rig.failing[1] = ALL;
	evaluate(1, 1, ENTRY);
	assert_int_equal(results_for(1), ENTRY_PASSED | POD_PASSED | ADMITTED | ARMED);
	evaluate(1, 1, ENTRY);
	assert_int_equal(results_for(1), ADMITTED | ARMED | CONTROL_FAILED);
	assert_after(3, 1, ENTRY, is_reported(1));
	/* A report does not expire, but is deleted with its target. */
	evaluate(30, 1, ENTRY);
	assert_true(is_reported(1) && results_for(1) & ARMED && !is_reported(2));
	status_set(1, PHASE_SHUTDOWN, 0);
	rounds(1);
	assert_false(is_reported(1) || is_checked(1));
}

static void test_other_explanations_prevent_a_report(void **state)
{
	static const struct {
		unsigned failing, claims; /* of node 1 */
		bool no_speaker, reported;
	} cases[] = {
		{ENTRY | POD, SELF_FAILED},
		{NODE_PORTS, SELF_PASSED},
		{NODE_PORTS, 0},
		{NODE_PORTS, SELF_PASSED | UNANSWERED, .reported = true},
		{NODE_PORTS, SELF_FAILED, .reported = true},
		{ALL, SELF_PASSED, .reported = true},
		{ALL, 0, .reported = true},
		{NODE_PORTS, 0, .no_speaker = true, .reported = true},
		{NODE_PORTS, SELF_PASSED, .no_speaker = true}, /* The next speaker testifies. */
		{ENTRY | POD, SELF_PASSED, .no_speaker = true},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		rig_start(3);
		rig.failing[1] = cases[i].failing;
		peer_has(1, cases[i].claims);
		status_set(1, cases[i].no_speaker ? PHASE_NOT_READY : PHASE_READY, 0);
		evaluate(8, 1, ENTRY);
		if (is_reported(1) != cases[i].reported)
			fail_msg("case %zu", i);
	}
}

static void test_checker_must_reach_another_node_unless_all_have_failed(void **state)
{
	(void)state;
	rig_start(4);
	rig.failing[1] = rig.failing[2] = rig.failing[3] = ALL;
	evaluate(6, 1, ENTRY);
	assert_false(is_reported(1) || is_reported(2));
	for (size_t failed = 2; failed <= 3; failed++) {
		assert_false(is_reported(1));
		peer_reports(1, failed, true);
		peer_reports(5 - failed, failed, true);
		rounds(1);
	}
	assert_true(is_reported(1));
}

static void test_half_of_the_other_nodes_must_pass(void **state)
{
	(void)state;
	for (size_t n = 4; n <= 6; n++) {
		for (size_t passing = 0; passing < n; passing++) {
			rig_start(n);
			rig.failing[1] = ALL;
			/* Node 1's own results do not count, and node 0 is the last to pass. */
			peer_sees(n - 1, passing == n - 1 ? ENTRY_PASSED : POD_PASSED);
			for (size_t i = 2 + passing; i < n; i++)
				peer_has(i, POD_PASSED | SELF_PASSED);
			evaluate(5, 1, ENTRY);
			assert_int_equal(is_reported(1), 2 * passing >= n - 1);
		}
	}
}

/* The checker's only peer has no speaker that could check the checker. */
static void test_self_check_replaces_the_comparison_in_a_pair(void **state)
{
	(void)state;
	for (int i = 0; i < 4; i++) {
		bool has_speaker = i & 1, self_passes = i & 2;

		rig_start(2);
		peer_sees(1, 0);
		status_set(1, has_speaker ? PHASE_READY : PHASE_NOT_READY, 0);
		rig.failing[0] = self_passes ? 0 : SELF;
		rig.failing[1] = ALL;
		evaluate(5, 1, ENTRY);
		assert_int_equal(is_reported(1), !has_speaker && self_passes);
	}
}

static void test_check_that_never_worked_only_confirms(void **state)
{
	(void)state;
	for (int by_peer = 0; by_peer <= 1; by_peer++) {
		rig_create(3);
		peer_sees(2, ENTRY_PASSED);
		rig.failing[1] = ALL;
		rounds(1);
		evaluate(7, 1, ENTRY);
		rounds(requested(1, ENTRY) ? 0 : 1);
		assert_true(!is_reported(1) && requested(1, CONTROL) == 0);
		if (by_peer)
			peer_reports(2, 1, true);
		else
			peer_has(1, SELF_FAILED);
		rounds(2);
		assert_true(is_reported(1) && requested(1, CONTROL) > 0);
	}
}

static void test_unreported_failure_expires(void **state)
{
	(void)state;
	rig_start(3);
	rig.failing[1] = NODE_PORTS;
	assert_after(20, 1, ENTRY, !(results_for(1) & ARMED));
	rig.failing[1] = ALL;
	evaluate(5, 1, ENTRY);
	assert_false(is_reported(1));
	rig.failing[1] = 0;
	assert_after(1, 1, ENTRY, results_for(1) & ARMED);
}

static void test_new_address_discards_the_evidence(void **state)
{
	(void)state;
	for (int new_pod = 0; new_pod <= 1; new_pod++) {
		struct ip node_ip = address(NODE_IP, 1), pod_ip = address(POD_IP, 1);

		rig_start(3);
		rig.failing[1] = ALL;
		(new_pod ? &pod_ip : &node_ip)->b[2] = 1;
		peer_sets_addresses(1, HEALTHY, node_ip, pod_ip);
		evaluate(8, 1, ENTRY);
		assert_false(is_reported(1) || results_for(1) & ARMED);
	}
}

static void test_relapses_double_the_successes_that_withdraw_a_report(void **state)
{
	static const struct {
		unsigned needed, successes;
	} relapses[] = {{2, 2}, {4, 4}, {8, 8}, {16, 16}, {16, 59}, {16, 60}, {2, 2}};

	(void)state;
	rig_start(3);
	for (size_t i = 0; i < ARRAY_SIZE(relapses); i++) {
		rig.failing[1] = ALL;
		assert_after(5, 1, ENTRY, is_reported(1));
		rig.failing[1] = 0;
		assert_after(relapses[i].needed, 1, ENTRY, !is_reported(1));
		evaluate(relapses[i].successes - relapses[i].needed, 1, ENTRY);
	}
}

/* Node 1 had no ready speaker when the checker first saw it, and so has published no addresses. */
static void test_restarting_node_is_presumed_to_work_only_by_a_new_speaker(void **state)
{
	(void)state;
	for (int is_new = 0; is_new <= 1; is_new++) {
		rig_create(4);
		status_set(0, is_new ? PHASE_NOT_READY : PHASE_READY, 0);
		rounds(2);
		health_publish(health_of(3), RECORD_CANARY, family_key(), "", 0);
		status_set(3, PHASE_NOT_READY, 0);
		status_set(1, PHASE_SHUTDOWN, 0);
		rig.failing[3] = ALL;
		rounds(2);
		/* The IP of the node's heartbeats, which is IPv4, stands in for the record. */
		bool checked = is_new && family == CHECKS_V4;

		assert_int_equal(results_for(3), (is_new ? ADMITTED : 0) | (checked ? ARMED : 0));
		assert_int_equal(requested(3, ALL), checked);
	}
}

/* A canary that dies together with the speaker points to the container runtime. */
static void test_next_speaker_lets_the_control_check_refute_a_crash(void **state)
{
	(void)state;
	rig_start(3);
	rig.m->nodes[1].stalled = true;
	mesh_run(rig.m, SEC);
	rig.failing[1] = ENTRY | POD;
	assert_after(5, 1, ENTRY, is_reported(1));
	rounds(1);
	assert_true(requested(1, ENTRY) == 1 && requested(1, CONTROL) == 0);
	rig.m->nodes[1].stalled = false;
	status_set(1, PHASE_NOT_READY, 0);
	mesh_run(rig.m, SEC);
	rounds(2);
	assert_after(1, 1, CONTROL, !is_reported(1));
}

static void test_unverified_node_is_admitted_by_its_first_entry_check(void **state)
{
	(void)state;
	rig_create(3);
	status_set(1, PHASE_READY, FAULT_NOT_VERIFIED);
	status_set(2, PHASE_READY, FAULT_LINK);
	rig.failing[1] = rig.failing[2] = NODE_PORTS;
	rounds(4);
	assert_true(!(results_for(1) & ADMITTED) && results_for(2) & ADMITTED);
	rig.failing[1] = 0;
	assert_after(1, 1, ENTRY, results_for(1) & ADMITTED);
}

/* ---- the pod network ---- */

static void test_pod_failure_needs_a_working_canary_and_checker(void **state)
{
	enum { REPORTED, CANARY_DEAD, CHECKER_CUT_OFF, NEVER_WORKED, CASES };

	(void)state;
	for (int i = 0; i < CASES; i++) {
		rig_create(3);
		rig.failing[1] = i == NEVER_WORKED ? POD : 0;
		rounds(12);
		rig.failing[1] = i == CANARY_DEAD ? POD | ENTRY : POD;
		rig.failing[2] = i == CHECKER_CUT_OFF ? POD : 0;
		evaluate(4, 1, POD);
		assert_false(results_for(1) & POD_FAILED);
		evaluate(1, 1, POD);
		assert_int_equal(results_for(1) & POD_FAILED, i == REPORTED ? POD_FAILED : 0);
	}
}

static void test_overloaded_canary_is_no_pod_failure(void **state)
{
	(void)state;
	rig_start(3);
	rig.failing[1] = POD | ENTRY;
	evaluate(6, 1, ENTRY);
	rig.failing[1] = POD;
	assert_after(5, 1, ENTRY, results_for(1) & POD_FAILED);
}

static void test_node_is_cut_off_only_if_both_directions_fail(void **state)
{
	static const struct {
		unsigned seen_by_1, seen_by_2, canaries, second_pod;
		bool cut_off;
	} cases[] = {
		{POD_FAILED, 0, HEALTHY, POD, true},
		{POD_FAILED, POD_PASSED, HEALTHY, POD},
		{0, ENTRY_PASSED, HEALTHY, POD},
		{POD_FAILED, 0, ENTRY_PASSED, POD}, /* No node reaches the other canaries. */
		{POD_FAILED, 0, HEALTHY, 0},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		rig_start(3);
		peer_sees(1, cases[i].seen_by_1);
		peer_sees(2, cases[i].seen_by_2);
		peer_has(1, cases[i].canaries);
		peer_has(2, cases[i].canaries);
		rig.failing[1] = POD;
		rig.failing[2] = cases[i].second_pod;
		/* The pod checks stop passing with their second failure. */
		rounds(4);
		assert_false(is_cut_off());
		rounds(1);
		assert_int_equal(is_cut_off(), cases[i].cut_off);
		rig.failing[1] = 0;
		evaluate(1, 1, POD);
		assert_false(is_cut_off());
	}
}

/* ---- the checker's own node ---- */

static void test_failed_self_check_is_published_only_if_pods_are_reachable(void **state)
{
	(void)state;
	rig_start(3);
	rig.failing[0] = SELF;
	evaluate(1, 0, SELF);
	assert_int_equal(own_results(), HEALTHY);
	evaluate(1, 0, SELF);
	assert_int_equal(own_results(), ENTRY_PASSED | POD_PASSED | SELF_FAILED);
	for (size_t failing = 2; failing >= 1; failing--) {
		assert_true(own_results() & SELF_FAILED);
		rig.failing[failing] = POD;
		evaluate(2, failing, POD);
	}
	assert_int_equal(own_results(), ENTRY_PASSED | POD_PASSED);
}

static void test_failed_self_check_waits_until_a_peer_reaches_the_new_canary(void **state)
{
	(void)state;
	for (int reached = 0; reached <= 1; reached++) {
		rig_start(3);
		rig.failing[0] = SELF;
		evaluate(2, 0, SELF);
		rig.cfg.families[family].pod_ip.b[2] = 1;
		checks_configure(rig.checks, &rig.cfg);
		/* During the first rounds, the peer's results may still describe the old canary. */
		peer_sees(2, reached ? ARMED : ENTRY_PASSED);
		rounds(reached ? 2 : 10);
		assert_false(own_results() & SELF_FAILED);
		peer_sees(2, ARMED);
		rounds(1);
		assert_true(own_results() & SELF_FAILED);
	}
}

static void test_failed_node_confirms_its_fault_while_a_peer_reports_it(void **state)
{
	(void)state;
	for (int recovers = 0; recovers <= 1; recovers++) {
		rig_start(4);
		peer_sees(3, ARMED);
		peer_reports(2, 0, true);
		assert_false(is_reported(0));
		peer_reports(3, 0, true);
		assert_true(is_reported(0));
		peer_reports(3, 0, false);
		assert_true(is_reported(0));
		assert_string_equal(checks_summary(rig.checks), "failing");
		if (recovers)
			peer_sees(3, ENTRY_PASSED);
		else
			peer_reports(2, 0, false);
		assert_false(is_reported(0));
	}
}

static void test_wait_of_a_booting_node(void **state)
{
	static const struct {
		usec_t wait;
		unsigned second_peer, failing, seen, peer_faults;
		bool no_pods;
	} cases[] = {
		{USEC_NEVER, HEALTHY, SELF},
		{VERIFY_WAIT, HEALTHY},
		{VERIFY_WAIT, POD_PASSED, SELF},
		{0, POD_PASSED},
		{0, HEALTHY, SELF, .seen = ADMITTED},
		{0, HEALTHY, SELF, .peer_faults = FAULT_NOT_VERIFIED},
		{USEC_NEVER, HEALTHY, SELF, .peer_faults = FAULT_LINK},
		{0, HEALTHY, SELF, .no_pods = true},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		usec_t wait = cases[i].wait;

		rig_create(3);
		rig.cfg.has_pods = !cases[i].no_pods;
		checks_configure(rig.checks, &rig.cfg);
		rig.failing[0] = cases[i].failing;
		peer_has(1, 0);
		peer_has(2, cases[i].second_peer);
		peer_sees(2, cases[i].seen);
		status_set(1, PHASE_READY, cases[i].peer_faults);
		status_set(2, PHASE_READY, cases[i].peer_faults);
		rounds(4);
		if (wait > 0)
			assert_int_equal(checks_faults(rig.checks, 1, wait), FAULT_NOT_VERIFIED);
		if (wait == USEC_NEVER)
			continue;
		assert_int_equal(checks_faults(rig.checks, 1, 1 + wait), 0);
		/* The result is final. */
		rig.failing[0] = SELF;
		peer_has(1, HEALTHY);
		peer_sees(2, 0);
		rounds(4);
		assert_int_equal(checks_faults(rig.checks, 1, 1 + wait), 0);
	}
}

/* ---- clients as counterevidence ---- */

static void client_seen(bool is_reply)
{
	struct ip vip = address(CLUSTER_IP, 9);

	checks_client_seen(rig.checks, &vip, is_reply);
}

static void test_node_watches_for_clients_while_its_checks_fail(void **state)
{
	(void)state;
	rig_start(3);
	peer_sees(2, ADMITTED | ARMED);
	client_seen(true);
	assert_false(checks_awaits_client(rig.checks, family) || own_results() & SERVING);
	peer_sees(2, ADMITTED | ARMED | CONTROL_FAILED);
	assert_true(checks_awaits_client(rig.checks, family));
	assert_false(checks_awaits_client(rig.checks, !family) || own_results() & SERVING);
	client_seen(true);
	assert_true(own_results() & SERVING && !checks_awaits_client(rig.checks, family));
	peer_sees(2, ENTRY_PASSED | ADMITTED | ARMED);
	assert_false(own_results() & SERVING);
}

static void test_reply_counts_briefly_unless_a_later_one_confirms_it(void **state)
{
	(void)state;
	for (unsigned gap = 1; gap <= 2; gap++) {
		rig_start(3);
		peer_sees(2, ADMITTED | ARMED | CONTROL_FAILED);
		client_seen(true);
		rounds(gap);
		client_seen(true);
		rounds(gap == 1 ? 6 : 31);
		assert_true(own_results() & SERVING);
		rounds(1);
		assert_false(own_results() & SERVING);
	}
}

static void test_only_sustained_attempts_without_a_reply_count_as_unanswered(void **state)
{
	(void)state;
	rig_start(3);
	peer_sees(2, ADMITTED | ARMED | CONTROL_FAILED);
	for (const char *attempts = "yy-yyy"; *attempts; attempts++, rounds(1)) {
		assert_false(own_results() & UNANSWERED);
		if (*attempts == 'y')
			client_seen(false);
	}
	rounds(10);
	assert_true(own_results() & UNANSWERED);
	client_seen(true);
	for (int i = 0; i < 8; i++, rounds(1)) {
		assert_false(own_results() & UNANSWERED);
		client_seen(false);
	}
}

static void test_node_that_accepts_clients_is_reported_only_if_no_filter_explains_it(void **state)
{
	static const struct {
		unsigned results, connecting;
		bool reported;
	} cases[] = {
		{SELF_PASSED, 0, true},
		{SELF_PASSED | SERVING, 0, false},
		{SELF_PASSED | SERVING, POD, false},
		{SELF_PASSED | SERVING, ENTRY, true}, /* Large packets are lost. */
		{SELF_PASSED | SERVING, CONTROL, true},
		{SELF_FAILED | SERVING, 0, true},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		rig_start(3);
		rig.failing[1] = ALL;
		rig.connecting = cases[i].connecting;
		peer_has(1, cases[i].results);
		evaluate(5, 1, ENTRY);
		for (int round = 0; round < 10; round++, rounds(1))
			assert_int_equal(is_reported(1), cases[i].reported);
	}
}

static void test_established_connection_is_evidence_for_four_rounds(void **state)
{
	(void)state;
	rig_start(3);
	rig.failing[1] = ALL;
	rig.connecting = ENTRY;
	peer_has(1, SELF_PASSED | SERVING);
	evaluate(5, 1, ENTRY);
	rig.connecting = 0;
	rounds(2);
	assert_true(is_reported(1));
	rounds(1);
	assert_false(is_reported(1));
}

static void test_checker_without_the_cluster_network_is_no_witness(void **state)
{
	(void)state;
	rig_start(3);
	rig.failing[1] = ALL;
	status_set(0, PHASE_READY, FAULT_NODE_IP);
	peer_reports(2, 1, true);
	evaluate(6, 1, ENTRY);
	assert_false(is_reported(1));
	status_set(0, PHASE_READY, 0);
	assert_after(5, 1, ENTRY, is_reported(1));
}

static void test_stopping_speaker_withdraws_its_testimony(void **state)
{
	(void)state;
	rig_start(3);
	assert_true(own_results() & SELF_PASSED);
	status_set(0, PHASE_NOT_READY, 0);
	assert_false(own_results() & SELF_PASSED);
}

static void test_cut_off_node_stays_so_when_the_third_node_leaves(void **state)
{
	(void)state;
	rig_start(2);
	rig.failing[1] = POD;
	peer_sees(1, ENTRY_PASSED | ADMITTED | ARMED);
	evaluate(6, 1, POD);
	assert_false(is_cut_off());
	status_set(0, PHASE_READY, FAULTS_POD_NETWORK);
	assert_true(is_cut_off());
	/* A canary that fails the entry check too says nothing about the pod network. */
	rig.failing[1] = ALL;
	evaluate(1, 1, ENTRY);
	assert_false(is_cut_off());
}

#define TEST(name) cmocka_unit_test_teardown(name, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_node_watches_for_clients_while_its_checks_fail),
		TEST(test_node_that_accepts_clients_is_reported_only_if_no_filter_explains_it),
		TEST(test_established_connection_is_evidence_for_four_rounds),
		TEST(test_checker_without_the_cluster_network_is_no_witness),
		TEST(test_cut_off_node_stays_so_when_the_third_node_leaves),
		TEST(test_stopping_speaker_withdraws_its_testimony),
		TEST(test_reply_counts_briefly_unless_a_later_one_confirms_it),
		TEST(test_only_sustained_attempts_without_a_reply_count_as_unanswered),
		TEST(test_canary_record),
		TEST(test_addresses_of_the_wrong_family_are_not_checked),
		TEST(test_nothing_is_checked_without_heartbeats),
		TEST(test_failed_check_is_repeated_in_every_round_until_it_is_conclusive),
		TEST(test_failing_self_check_tries_many_canaries_for_a_while),
		TEST(test_targets_extend_to_the_second_working_node),
		TEST(test_one_failure_is_tolerated_and_five_are_reported),
		TEST(test_other_explanations_prevent_a_report),
		TEST(test_checker_must_reach_another_node_unless_all_have_failed),
		TEST(test_half_of_the_other_nodes_must_pass),
		TEST(test_self_check_replaces_the_comparison_in_a_pair),
		TEST(test_check_that_never_worked_only_confirms),
		TEST(test_unreported_failure_expires),
		TEST(test_new_address_discards_the_evidence),
		TEST(test_relapses_double_the_successes_that_withdraw_a_report),
		TEST(test_restarting_node_is_presumed_to_work_only_by_a_new_speaker),
		TEST(test_next_speaker_lets_the_control_check_refute_a_crash),
		TEST(test_unverified_node_is_admitted_by_its_first_entry_check),
		TEST(test_pod_failure_needs_a_working_canary_and_checker),
		TEST(test_overloaded_canary_is_no_pod_failure),
		TEST(test_node_is_cut_off_only_if_both_directions_fail),
		TEST(test_failed_self_check_is_published_only_if_pods_are_reachable),
		TEST(test_failed_self_check_waits_until_a_peer_reaches_the_new_canary),
		TEST(test_failed_node_confirms_its_fault_while_a_peer_reports_it),
		TEST(test_wait_of_a_booting_node),
	};
	int failed = 0;

	for (family = 0; family < CHECKS_FAMILIES; family++)
		failed += cmocka_run_group_tests_name(family == CHECKS_V4 ? "IPv4" : "IPv6", tests,
						      NULL, NULL);
	return failed;
}
