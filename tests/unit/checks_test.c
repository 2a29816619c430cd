/* speaker/health/checks.c: which faults the checks report, and which they must not. */
#include "metallb/xalloc.h"
#include "speaker/health/checks.h"
#include "speaker/health/timers.h"
#include "tests/sim/mesh.h"
#include "tests/unit/helpers.h"

#define NODES_MAX 8
#define DETECTION (4 * SEC) /* from a fault to its report */
#define LONG      (40 * SEC)

enum { LOCAL_PORT = 30000, CLUSTER_PORT, SERVICE_PORT = 80, POD_PORT = 7949 };
enum address_kind { NODE_IP, POD_IP, CLUSTER_IP };

enum fault {
	NO_FORWARDING = 1,
	NO_RULES = 2,
	CUT_OFF = 4,        /* from the pod network */
	CANARY_BLOCKED = 8, /* by a NetworkPolicy, which admits only the canary's own node */
	CANARY_DEAD = 16,
	NODE_PORTS_FILTERED = 32,
	EGRESS_FILTERED = 64, /* The node cannot open connections to other nodes or their pods. */
};

struct lab {
	struct mesh *m;
	struct lab_node {
		struct checks *checks;
		unsigned faults[CHECKS_FAMILIES];
		usec_t started;
		size_t connections;
		unsigned reported; /* every enum node_fault that any node has attributed to it */
	} nodes[NODES_MAX];
	bool dual_stack;
	uint64_t seed;
};

static struct ip address(size_t family, enum address_kind kind, size_t node)
{
	const uint8_t bytes[16] = {family == CHECKS_V4 ? 10 : 0xfd, (uint8_t)kind, 0,
				   (uint8_t)node};

	return family == CHECKS_V4 ? ip_from_v4(bytes) : ip_from_v6(bytes);
}

static struct canary_config config_of(const struct lab *l, size_t node)
{
	struct canary_config cfg = {LOCAL_PORT, CLUSTER_PORT, SERVICE_PORT, POD_PORT, true};

	for (size_t f = 0; f < (l->dual_stack ? 2u : 1u); f++)
		cfg.families[f] =
			(struct canary_family){address(f, NODE_IP, node), address(f, POD_IP, node),
					       address(f, CLUSTER_IP, 0)};
	return cfg;
}

static bool has(const struct lab *l, size_t node, size_t family, unsigned faults)
{
	return l->m->nodes[node].off || l->nodes[node].faults[family] & faults;
}

/* Reports whether a connection that `via` originates or forwards reaches the canary of `to`. */
static bool reaches_canary(const struct lab *l, size_t f, size_t via, size_t to, bool forwarded)
{
	if (has(l, to, f, CANARY_DEAD))
		return false;
	if (via == to && !forwarded)
		return true;
	if (has(l, to, f, NO_FORWARDING | CANARY_BLOCKED) ||
	    has(l, via, f, forwarded ? NO_FORWARDING : EGRESS_FILTERED))
		return false;
	return via == to || (!has(l, via, f, CUT_OFF) && !has(l, to, f, CUT_OFF));
}

static bool connects(struct lab *l, size_t from, const struct check_request *r)
{
	size_t f = r->ip.family == IP_V4 ? CHECKS_V4 : CHECKS_V6, to = r->ip.b[3];
	uint32_t random;

	random_fill(&l->seed, &random, sizeof(random));
	size_t any = random % l->m->n;

	if (r->ip.b[1] == CLUSTER_IP)
		return r->port == SERVICE_PORT && !has(l, from, f, NO_RULES) &&
		       reaches_canary(l, f, from, any, false);
	if (r->ip.b[1] == POD_IP)
		return r->port == POD_PORT && reaches_canary(l, f, from, to, false);
	if (has(l, from, f, EGRESS_FILTERED) || has(l, to, f, NO_RULES | NODE_PORTS_FILTERED))
		return false;
	return (r->port == LOCAL_PORT || r->port == CLUSTER_PORT) &&
	       reaches_canary(l, f, to, r->port == LOCAL_PORT ? to : any, true);
}

static bool is_running(const struct lab *l, size_t node)
{
	return !l->m->nodes[node].off && !l->m->nodes[node].stalled;
}

static unsigned faults_of(const struct lab *l, size_t node)
{
	size_t observer = (node + 1) % l->m->n;

	while (!is_running(l, observer))
		observer = (observer + 1) % l->m->n;
	return health_faults(l->m->nodes[observer].health, mesh_view(l->m, observer, node));
}

static void status_publish(struct lab *l, size_t i)
{
	struct lab_node *n = &l->nodes[i];

	checks_collect(n->checks);
	struct node_status status = {n->started ? PHASE_READY : PHASE_NOT_READY,
				     checks_faults(n->checks, n->started, l->m->now)};

	health_set_status(l->m->nodes[i].health, status, l->m->now);
}

static void round_run(struct lab *l, size_t i)
{
	struct lab_node *n = &l->nodes[i];
	struct check_request request;

	checks_round(n->checks);
	for (; checks_next_request(n->checks, &request); n->connections++)
		if (connects(l, i, &request))
			checks_passed(n->checks, &request);
}

/* Runs the nodes' rounds at different phases. */
static void run(struct lab *l, usec_t duration)
{
	const usec_t step = CHECK_ROUND / 10;

	for (usec_t end = l->m->now + duration; l->m->now < end;) {
		for (size_t i = 0; i < l->m->n; i++) {
			if (!is_running(l, i))
				continue;
			if ((size_t)(l->m->now / step) % 10 == i)
				round_run(l, i);
			status_publish(l, i);
		}
		mesh_run(l->m, step);
		for (size_t i = 0; i < l->m->n; i++)
			l->nodes[i].reported |= faults_of(l, i);
	}
}

/* Starts a new speaker, which is not ready. */
static void speaker_start(struct lab *l, size_t i)
{
	struct lab_node *n = &l->nodes[i];
	struct canary_config cfg = config_of(l, i);

	checks_free(n->checks);
	l->m->nodes[i].off = l->m->nodes[i].stalled = false;
	mesh_restart(l->m, i);
	n->checks = checks_new(l->m->nodes[i].health);
	n->started = 0;
	checks_configure(n->checks, &cfg);
	status_publish(l, i);
}

static void speaker_restart(struct lab *l, size_t i)
{
	speaker_start(l, i);
	run(l, SEC);
	l->nodes[i].started = l->m->now;
	run(l, 100 * MS);
}

static void reboot(struct lab *l, size_t i, unsigned faults)
{
	l->m->nodes[i].off = true;
	run(l, 3 * SEC);
	l->nodes[i].faults[CHECKS_V4] = faults;
	speaker_restart(l, i);
}

static struct lab *lab_new(size_t n, bool dual_stack)
{
	struct lab *l = xcalloc(1, sizeof(*l));

	*l = (struct lab){.m = mesh_new(n, n, 4), .dual_stack = dual_stack, .seed = 1};
	for (size_t i = 0; i < n; i++)
		speaker_start(l, i);
	run(l, SEC);
	for (size_t i = 0; i < n; i++)
		l->nodes[i].started = l->m->now;
	run(l, 3 * SEC);
	for (size_t i = 0; i < n; i++) {
		assert_string_equal(checks_summary(l->nodes[i].checks), "passing");
		assert_int_equal(l->nodes[i].reported, 0);
	}
	return l;
}

/* Frees the lab, and asserts that no fault was ever attributed to a node outside `faulty`. */
static void lab_finish(struct lab *l, unsigned faulty)
{
	for (size_t i = 0; i < l->m->n; i++) {
		if (!(faulty >> i & 1))
			assert_int_equal(l->nodes[i].reported, 0);
		checks_free(l->nodes[i].checks);
	}
	mesh_free(l->m);
	free(l);
}

static void inject(struct lab *l, size_t node, unsigned faults, usec_t duration)
{
	l->nodes[node].faults[CHECKS_V4] = faults;
	run(l, duration);
}

static bool pods_unreachable(const struct lab *l, size_t node)
{
	return checks_pods_unreachable(l->m->nodes[1].health, mesh_view(l->m, 1, node));
}

/* ---- real faults ---- */

static void test_faults_are_reported_and_cleared(void **state)
{
	static const struct {
		unsigned fault, reported;
		bool pods_unreachable;
		size_t min_nodes;
	} cases[] = {
		{NO_FORWARDING, FAULT_DATA_PATH_V4, true, 2},
		{NO_RULES, FAULT_DATA_PATH_V4, false, 2},
		{CUT_OFF, FAULT_POD_NETWORK_V4, true, 3},
	};

	(void)state;
	for (size_t k = 0; k < ARRAY_SIZE(cases); k++) {
		for (size_t n = cases[k].min_nodes; n <= 6; n += n < 3 ? 1 : 3) {
			struct lab *l = lab_new(n, false);

			inject(l, 0, cases[k].fault, 2 * SEC - 100 * MS);
			assert_int_equal(l->nodes[0].reported, 0);
			run(l, DETECTION - 2 * SEC);
			for (int i = 0; i < 40; i++, run(l, SEC))
				assert_int_equal(faults_of(l, 0), cases[k].reported);
			assert_string_equal(checks_summary(l->nodes[0].checks), "failing");
			assert_int_equal(pods_unreachable(l, 0), cases[k].pods_unreachable);
			inject(l, 0, 0, 3 * SEC);
			assert_int_equal(faults_of(l, 0), 0);
			assert_false(pods_unreachable(l, 0));
			lab_finish(l, 1);
		}
	}
}

static void test_families_are_independent(void **state)
{
	struct lab *l = lab_new(3, true);

	(void)state;
	inject(l, 0, NO_FORWARDING, DETECTION);
	assert_int_equal(faults_of(l, 0), FAULT_DATA_PATH_V4);
	l->nodes[0].faults[CHECKS_V6] = CUT_OFF;
	inject(l, 0, 0, DETECTION);
	assert_int_equal(faults_of(l, 0), FAULT_POD_NETWORK_V6);
	l->nodes[0].faults[CHECKS_V6] = NO_FORWARDING;
	run(l, DETECTION);
	assert_int_equal(faults_of(l, 0), FAULT_DATA_PATH_V6);
	assert_true(pods_unreachable(l, 0));
	l->nodes[0].faults[CHECKS_V6] = NO_RULES;
	run(l, DETECTION);
	assert_false(pods_unreachable(l, 0));
	lab_finish(l, 1);
}

static void test_neighbors_fail_together(void **state)
{
	(void)state;
	for (size_t n = 3; n <= 6; n += 3) {
		struct lab *l = lab_new(n, false);

		inject(l, 0, NO_FORWARDING, 0);
		inject(l, 1, NO_FORWARDING, DETECTION + 2 * SEC);
		assert_int_equal(faults_of(l, 0), FAULT_DATA_PATH_V4);
		assert_int_equal(faults_of(l, 1), FAULT_DATA_PATH_V4);
		lab_finish(l, 3);
	}
}

static void test_report_survives_a_rollout(void **state)
{
	struct lab *l = lab_new(3, false);

	(void)state;
	inject(l, 0, NO_RULES, DETECTION);
	for (size_t i = 0; i < 3; i++) {
		speaker_restart(l, i);
		for (int k = 0; k < 50; k++, run(l, 100 * MS))
			assert_int_equal(faults_of(l, 0) & FAULT_DATA_PATH_V4, FAULT_DATA_PATH_V4);
	}
	lab_finish(l, 1);
}

/* A rollout stops both pods, which is harmless. The proxy rules are deleted later. */
static void test_node_without_speaker_and_canary(void **state)
{
	struct lab *l = lab_new(3, false);

	(void)state;
	l->nodes[0].started = 0;
	run(l, 100 * MS);
	l->m->nodes[0].stalled = true;
	inject(l, 0, CANARY_DEAD, 5 * SEC);
	assert_int_equal(l->nodes[0].reported, 0);
	inject(l, 0, CANARY_DEAD | NO_RULES, DETECTION);
	assert_int_equal(mesh_view(l->m, 1, 0)->state, NODE_RESTARTING);
	assert_int_equal(faults_of(l, 0), FAULT_DATA_PATH_V4);
	lab_finish(l, 1);
}

/* If the canary dies together with the speaker, so have the tenants' pods. */
static void test_container_runtime_dies(void **state)
{
	struct lab *l = lab_new(3, false);

	(void)state;
	l->m->nodes[0].stalled = true;
	run(l, DETECTION);
	assert_int_equal(l->nodes[0].reported, 0);
	inject(l, 0, CANARY_DEAD, DETECTION);
	assert_int_equal(faults_of(l, 0), FAULT_DATA_PATH_V4);
	lab_finish(l, 1);
}

/* Returns how many whole seconds pass until a repaired node no longer counts as failed. */
static int fail_and_recover(struct lab *l)
{
	int seconds = 0;

	inject(l, 0, NO_FORWARDING, DETECTION);
	assert_int_equal(faults_of(l, 0), FAULT_DATA_PATH_V4);
	for (inject(l, 0, 0, 0); faults_of(l, 0); seconds++)
		run(l, SEC);
	run(l, 2 * SEC);
	return seconds;
}

static void test_relapses_back_off(void **state)
{
	static const int expected[] = {2, 4, 8, 16, 16};
	struct lab *l = lab_new(3, false);

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(expected); i++)
		assert_in_range(fail_and_recover(l), expected[i], expected[i] + 1);
	run(l, 60 * SEC);
	assert_in_range(fail_and_recover(l), 2, 3);
	lab_finish(l, 1);
}

/* ---- misleading evidence ---- */

static void test_rollouts_that_break_only_the_checks(void **state)
{
	static const unsigned faults[] = {CANARY_BLOCKED, CANARY_DEAD, NODE_PORTS_FILTERED,
					  EGRESS_FILTERED, NODE_PORTS_FILTERED | EGRESS_FILTERED};
	static const usec_t steps[] = {0, 700 * MS, 6 * SEC};

	(void)state;
	for (size_t k = 0; k < ARRAY_SIZE(faults) * ARRAY_SIZE(steps); k++) {
		for (size_t n = 3; n <= 6; n += 3) {
			struct lab *l = lab_new(n, false);

			for (size_t i = 0; i < n; i++)
				inject(l, i, faults[k / ARRAY_SIZE(steps)],
				       steps[k % ARRAY_SIZE(steps)]);
			run(l, DETECTION);
			assert_string_equal(checks_summary(l->nodes[0].checks), "unavailable");
			for (size_t i = 0; i < n; i++)
				inject(l, i, 0, steps[k % ARRAY_SIZE(steps)]);
			run(l, 2 * SEC);
			assert_string_equal(checks_summary(l->nodes[0].checks), "passing");
			lab_finish(l, 0);
		}
	}
}

/* A filter in front of the NodePorts makes later failures of the other checks meaningless. */
static void test_filtered_node_loses_its_canary_and_speaker(void **state)
{
	struct lab *l = lab_new(3, false);

	(void)state;
	inject(l, 0, NODE_PORTS_FILTERED, LONG);
	inject(l, 0, NODE_PORTS_FILTERED | CANARY_DEAD, DETECTION);
	l->m->nodes[0].stalled = true;
	run(l, DETECTION);
	lab_finish(l, 0);
}

/* All canaries are replaced, and the node's slow proxy still selects the old ones. */
static void test_proxy_misses_a_canary_rollout(void **state)
{
	(void)state;
	for (int ready = 0; ready <= 1; ready++) {
		struct lab *l = lab_new(3, false);
		struct canary_config cfg = config_of(l, 0);

		/* The old canary still replies while it terminates. */
		cfg.families[CHECKS_V4].pod_ip = (struct ip){0};
		checks_configure(l->nodes[0].checks, &cfg);
		run(l, 2 * SEC);
		inject(l, 0, NO_RULES, SEC);
		if (ready) {
			cfg = config_of(l, 0);
			checks_configure(l->nodes[0].checks, &cfg);
		}
		run(l, LONG);
		assert_int_equal(l->nodes[0].reported, 0);

		cfg = config_of(l, 0);
		checks_configure(l->nodes[0].checks, &cfg);
		inject(l, 0, 0, 2 * SEC);
		inject(l, 0, NO_RULES, DETECTION);
		assert_int_equal(faults_of(l, 0), FAULT_DATA_PATH_V4);
		lab_finish(l, 1);
	}
}

static void test_report_is_withdrawn_when_checks_stop_working(void **state)
{
	struct lab *l = lab_new(3, false);

	(void)state;
	inject(l, 0, NO_FORWARDING, DETECTION);
	for (size_t i = 0; i < 3; i++)
		inject(l, i, CANARY_BLOCKED, 0);
	run(l, DETECTION);
	assert_int_equal(faults_of(l, 0), 0);
	lab_finish(l, 1);

	l = lab_new(3, false);
	inject(l, 0, NO_FORWARDING, DETECTION);
	inject(l, 0, NODE_PORTS_FILTERED, DETECTION);
	assert_int_equal(faults_of(l, 0), 0);
	lab_finish(l, 1);
}

static void test_one_report_is_not_enough(void **state)
{
	struct lab *l = lab_new(3, false);

	(void)state;
	l->m->nodes[1].stalled = true;
	inject(l, 0, NO_FORWARDING, 2 * DETECTION);
	assert_int_equal(l->nodes[0].reported, 0);
	l->m->nodes[1].off = true;
	run(l, DETECTION);
	assert_int_equal(faults_of(l, 0), FAULT_DATA_PATH_V4);
	lab_finish(l, 1);
}

static void test_switching_off(void **state)
{
	struct lab *l = lab_new(3, false);

	(void)state;
	inject(l, 0, NO_FORWARDING, DETECTION);
	for (size_t i = 0; i < 3; i++)
		checks_configure(l->nodes[i].checks, &(struct canary_config){0});
	run(l, SEC);
	l->nodes[1].connections = 0;
	run(l, DETECTION);
	assert_int_equal(faults_of(l, 0), 0);
	assert_int_equal(l->nodes[1].connections, 0);
	assert_string_equal(checks_summary(l->nodes[1].checks), "off");
	lab_finish(l, 1);
}

/* ---- booting ---- */

static void test_booting_node_waits_until_it_delivers(void **state)
{
	struct lab *l = lab_new(3, false);

	(void)state;
	reboot(l, 0, NO_RULES);
	run(l, VERIFY_WAIT + 10 * SEC);
	assert_int_equal(faults_of(l, 0), FAULT_NOT_VERIFIED);
	inject(l, 0, 0, 1600 * MS);
	assert_int_equal(faults_of(l, 0), 0);
	lab_finish(l, 1);
}

static void test_wait_is_bounded_where_checks_never_work(void **state)
{
	static const struct {
		unsigned others, booting;
		usec_t wait;
	} cases[] = {
		{0, NODE_PORTS_FILTERED, VERIFY_WAIT},
		{CANARY_DEAD, CANARY_DEAD, VERIFY_WAIT},
		{NODE_PORTS_FILTERED, NODE_PORTS_FILTERED, 0}, /* The node's own check passes. */
	};

	(void)state;
	for (size_t k = 0; k < ARRAY_SIZE(cases); k++) {
		struct lab *l = lab_new(3, false);

		inject(l, 1, cases[k].others, 0);
		inject(l, 2, cases[k].others, 0);
		reboot(l, 0, cases[k].booting);
		if (cases[k].wait) {
			run(l, cases[k].wait - SEC);
			assert_int_equal(faults_of(l, 0), FAULT_NOT_VERIFIED);
		}
		run(l, 2 * SEC);
		assert_int_equal(faults_of(l, 0), 0);
		lab_finish(l, 1);
	}
}

static void test_restarted_speaker_does_not_wait(void **state)
{
	struct lab *l = lab_new(3, false);

	(void)state;
	for (size_t i = 0; i < 3; i++)
		inject(l, i, CANARY_DEAD, 0);
	for (size_t i = 0; i < 3; i++)
		speaker_restart(l, i);
	lab_finish(l, 0);
}

/* ---- cost ---- */

static void test_cost_is_constant(void **state)
{
	(void)state;
	for (size_t n = 3; n <= NODES_MAX; n += NODES_MAX - 3) {
		struct lab *l = lab_new(n, false);

		l->nodes[0].connections = 0;
		run(l, 10 * SEC);
		assert_int_equal(l->nodes[0].connections, 50);
		for (size_t i = 0; i < n; i++)
			inject(l, i, CANARY_DEAD, 0);
		run(l, LONG);
		l->nodes[0].connections = 0;
		run(l, 10 * SEC);
		assert_in_range(l->nodes[0].connections, 50, 90);
		lab_finish(l, 0);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_faults_are_reported_and_cleared),
		cmocka_unit_test(test_families_are_independent),
		cmocka_unit_test(test_neighbors_fail_together),
		cmocka_unit_test(test_report_survives_a_rollout),
		cmocka_unit_test(test_node_without_speaker_and_canary),
		cmocka_unit_test(test_container_runtime_dies),
		cmocka_unit_test(test_relapses_back_off),
		cmocka_unit_test(test_rollouts_that_break_only_the_checks),
		cmocka_unit_test(test_filtered_node_loses_its_canary_and_speaker),
		cmocka_unit_test(test_proxy_misses_a_canary_rollout),
		cmocka_unit_test(test_report_is_withdrawn_when_checks_stop_working),
		cmocka_unit_test(test_one_report_is_not_enough),
		cmocka_unit_test(test_switching_off),
		cmocka_unit_test(test_booting_node_waits_until_it_delivers),
		cmocka_unit_test(test_wait_is_bounded_where_checks_never_work),
		cmocka_unit_test(test_restarted_speaker_does_not_wait),
		cmocka_unit_test(test_cost_is_constant),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
