/* SPDX-License-Identifier: Apache-2.0 */
/*
 * speaker/health/checks.c: the decision table, IP families and witnesses. system_sim has the
 * scenarios that involve clients.
 */
#include "metallb/file.h"
#include "metallb/xalloc.h"
#include "speaker/canary/protocol.h"
#include "speaker/health/checks.h"
#include "speaker/health/report.h"
#include "speaker/net/timers.h"
#include "tests/sim/mesh.h"
#include "tests/unit/support/golden.h"

#define NODES_MAX 8
#define TIMEOUT   (3 * SEC)
#define DETECTION (TIMEOUT + 3 * CHECK_ROUND)
#define LONG      (20 * SEC)
#define NODE_PORT 30000

enum address_kind { NODE_IP, POD_IP };

enum fault {
	NO_RULES = 1,
	CUT_OFF = 2, /* from the pod network */
	CANARY_DEAD = 4,
	IMPOSTOR = 8,    /* Something other than a canary replies on the node's NodePort. */
	TRANSLATES = 16, /* The node's connections to a NodePort reach its own canary. */
};

struct lab {
	struct mesh *m;
	struct lab_node {
		struct checks *checks;
		unsigned faults[CHECKS_FAMILIES];
		bool ready, ipv6;
		size_t connections[CHECKS_FAMILIES];
		unsigned reported; /* every enum node_fault that the node has had */
	} nodes[NODES_MAX];
};

static struct ip address(size_t family, enum address_kind kind, size_t node)
{
	const uint8_t bytes[16] = {family == CHECKS_V4 ? 10 : 0xfd, (uint8_t)kind, 0,
				   (uint8_t)node};

	return family == CHECKS_V4 ? ip_from_v4(bytes) : ip_from_v6(bytes);
}

/* Returns the name in the reply to a request, or NULL if there is no reply. */
static const char *reply_to(struct lab *l, size_t from, const struct check_request *r)
{
	size_t f = r->ip.family == IP_V4 ? CHECKS_V4 : CHECKS_V6, to = r->ip.b[3];
	unsigned faults = l->nodes[to].faults[f];

	l->nodes[from].connections[f]++;
	assert_int_equal(r->port, r->ip.b[1] == POD_IP ? CANARY_PORT : NODE_PORT);
	if (r->ip.b[1] == NODE_IP && l->nodes[from].faults[f] & TRANSLATES)
		return l->m->nodes[from].name;
	if (l->m->nodes[to].off || faults & CANARY_DEAD)
		return NULL;
	if (r->ip.b[1] == NODE_IP && faults & (NO_RULES | IMPOSTOR))
		return faults & IMPOSTOR ? "impostor" : NULL;
	if (r->ip.b[1] == POD_IP && from != to && (faults | l->nodes[from].faults[f]) & CUT_OFF)
		return NULL;
	return l->m->nodes[to].name;
}

static void round_run(struct lab *l, size_t i)
{
	struct lab_node *n = &l->nodes[i];
	struct check_request request;
	const char *name;

	checks_round(n->checks);
	while (checks_next_request(n->checks, &request))
		if ((name = reply_to(l, i, &request)))
			checks_replied(n->checks, &request, name);
	struct node_status status = {n->ready ? PHASE_READY : PHASE_NOT_READY,
				     checks_faults(n->checks)};

	health_set_status(l->m->nodes[i].health, status, l->m->now);
	n->reported |= n->ready ? status.faults : 0;
}

/* Runs the nodes' rounds at different phases. */
static void run(struct lab *l, usec_t duration)
{
	const usec_t step = CHECK_ROUND / NODES_MAX;

	for (usec_t end = l->m->now + duration; l->m->now < end; mesh_run(l->m, step)) {
		size_t i = (size_t)(l->m->now / step) % NODES_MAX;

		if (i < l->m->n && !l->m->nodes[i].off)
			round_run(l, i);
	}
}

/* Starts a new speaker, which is not ready. */
static void speaker_start(struct lab *l, size_t i)
{
	struct lab_node *n = &l->nodes[i];
	struct canary_config cfg = {0};

	for (size_t f = 0; f < (n->ipv6 ? 2u : 1u); f++)
		cfg.families[f] = (struct canary_address){NODE_PORT, address(f, NODE_IP, i),
							  address(f, POD_IP, i)};
	checks_free(n->checks);
	l->m->nodes[i].off = n->ready = false;
	mesh_restart(l->m, i);
	n->checks = checks_new(l->m->nodes[i].health, TIMEOUT);
	checks_configure(n->checks, &cfg);
	round_run(l, i);
}

static void speaker_restart(struct lab *l, size_t i)
{
	speaker_start(l, i);
	run(l, FIRST_CHECK_ROUNDS * CHECK_ROUND);
	l->nodes[i].ready = true;
	run(l, SEC);
}

static void expect_summary(const struct lab *l, size_t i, const char *result, const char *text)
{
	_cleanup_(buf_fini) struct buf message = {0};

	assert_string_equal(checks_summary(l->nodes[i].checks, &message), result);
	assert_string_equal(buf_str(&message), text);
}

/* `ipv6` is the set of dual-stack nodes. */
static struct lab *lab_new(size_t n, unsigned ipv6)
{
	struct lab *l = xcalloc(1, sizeof(*l));

	l->m = mesh_new(n, n, 4);
	for (size_t i = 0; i < n; i++) {
		l->nodes[i].ipv6 = ipv6 >> i & 1;
		speaker_start(l, i);
	}
	run(l, SEC);
	for (size_t i = 0; i < n; i++)
		l->nodes[i].ready = true;
	run(l, DETECTION);
	return l;
}

/* Frees the lab, and asserts that no node outside `faulty` has ever had a fault. */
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

static unsigned inject(struct lab *l, size_t node, unsigned faults, usec_t duration)
{
	l->nodes[node].faults[CHECKS_V4] = faults;
	run(l, duration);
	return checks_faults(l->nodes[node].checks);
}

static void row_format(const struct check_row *row, struct buf *out)
{
	static const char *const observations[] = {
		"proxy",      "pod",    "translated", "skipped",  "few pass", "new",
		"own failed", "proven", "failed",     "replying", "passes",   "unrecovered"};
	const char *separator = "| ";

	for (size_t i = 0; i < ARRAY_SIZE(observations); i++)
		if (row->guard >> i & 1) {
			buf_printf(out, "%s%s", separator, observations[i]);
			separator = ", ";
		}
	assert_int_equal(row->guard >> ARRAY_SIZE(observations), 0);
	buf_printf(out, "%s | %s | %s |\n", row->guard ? "" : "| otherwise",
		   row->fault == FAULT_NOT_VERIFIED   ? "NotVerified"
		   : row->fault == FAULTS_DATA_PATH   ? "DataPathFailed"
		   : row->fault == FAULTS_POD_NETWORK ? "PodNetworkUnreachable"
		   : row->inapplicable                ? "not applicable"
		   : row->reason                      ? "not checked"
						      : "passing",
		   row->reason ? row->reason : "");
}

static void test_table_matches_the_design(void **state)
{
	_cleanup_(buf_fini) struct buf document = {0}, table = {0};
	const struct check_row *row = check_rows;

	(void)state;
	assert_int_equal(file_read(SOURCE_DIR "/docs/design/node-checks.md", 1 << 20, &document),
			 0);
	buf_add_str(&table, "| Guard | Result | Reason |\n|---|---|---|\n");
	do
		row_format(row, &table);
	while (row++->guard);
	buf_add_char(&table, '\n');
	if (!strstr(buf_str(&document), buf_str(&table)))
		fail_msg("docs/design/node-checks.md must contain this table:\n%s",
			 buf_str(&table));
}

static void test_fault_and_recovery_each_take_the_timeout(void **state)
{
	(void)state;
	for (size_t n = 2; n <= NODES_MAX; n++) {
		struct lab *l = lab_new(n, 0);

		expect_summary(l, 0, "Passing", "");
		assert_int_equal(inject(l, 0, NO_RULES, TIMEOUT - CHECK_ROUND), 0);
		inject(l, 0, 0, SEC);
		assert_int_equal(l->nodes[0].reported, 0);
		assert_int_equal(inject(l, 0, NO_RULES, DETECTION), FAULT_DATA_PATH_V4);
		expect_summary(l, 0, "Failing",
			       "IPv4 proxy check, port 30000: the peers get no reply");
		assert_int_equal(inject(l, 0, 0, TIMEOUT - SEC), FAULT_DATA_PATH_V4);
		assert_int_equal(inject(l, 0, 0, 2 * SEC), 0);
		lab_finish(l, 1);
	}
}

static void test_families_are_independent(void **state)
{
	struct lab *l = lab_new(3, ~0u);

	(void)state;
	l->nodes[0].faults[CHECKS_V6] = CUT_OFF;
	assert_int_equal(inject(l, 0, 0, DETECTION), FAULT_POD_NETWORK_V6);
	expect_summary(l, 0, "Failing", "IPv6 pod check, port 7949: the peers get no reply");
	lab_finish(l, 1);
}

/* Only nodes 0 and 1 have IPv6, and nodes 2 and 3 check node 0. */
static void test_node_without_ipv6(void **state)
{
	struct lab *l = lab_new(4, 3);

	(void)state;
	l->m->nodes[0].off = true;
	run(l, 3 * SEC);
	speaker_restart(l, 0);
	run(l, DETECTION);
	expect_summary(l, 0, "Passing",
		       "IPv6 proxy check, port 30000: the peers lack this IP family; "
		       "IPv6 pod check, port 7949: the peers lack this IP family");
	expect_summary(l, 3, "Passing", "");
	assert_int_equal(l->nodes[3].connections[CHECKS_V6], 0);
	lab_finish(l, 0);
}

/* As with an eBPF service proxy. The pod check alone then decides. */
static void test_inapplicable_check_does_not_count(void **state)
{
	struct lab *l = lab_new(3, ~0u);

	(void)state;
	for (size_t i = 0; i < 3; i++)
		inject(l, i, TRANSLATES, SEC);
	expect_summary(
		l, 0, "Passing",
		"IPv4 proxy check, port 30000: the peers' service proxy translates NodePorts "
		"before sending");
	inject(l, 0, TRANSLATES | CANARY_DEAD, SEC);
	expect_summary(l, 0, "Unknown",
		       "IPv4 pod check, port 7949: the canary is starting, missing or overloaded");
	inject(l, 0, TRANSLATES, DETECTION);
	assert_int_equal(inject(l, 0, TRANSLATES | CUT_OFF, DETECTION), FAULT_POD_NETWORK_V4);
	expect_summary(l, 0, "Failing", "IPv4 pod check, port 7949: the peers get no reply");
	lab_finish(l, 1);
}

/* Both checkers of node 2 are cut off, and so miss its canary. */
static void test_broken_checkers_blame_no_other_node(void **state)
{
	struct lab *l = lab_new(6, 0);

	(void)state;
	inject(l, 0, CUT_OFF, 0);
	assert_int_equal(inject(l, 1, CUT_OFF, LONG), FAULT_POD_NETWORK_V4);
	lab_finish(l, 3);
}

static void test_pair_cannot_tell_which_node_is_cut_off(void **state)
{
	struct lab *l = lab_new(2, 0);

	(void)state;
	inject(l, 0, CUT_OFF, LONG);
	expect_summary(l, 0, "Unknown",
		       "IPv4 pod check, port 7949: fewer than half of the other nodes pass");
	lab_finish(l, 0);
}

static void test_fault_outlasts_restarts_and_the_canary(void **state)
{
	struct lab *l = lab_new(3, 0);

	(void)state;
	inject(l, 0, CUT_OFF, DETECTION);
	for (size_t i = 1; i < 3; i++) {
		speaker_restart(l, i);
		assert_int_equal(checks_faults(l->nodes[0].checks), FAULT_POD_NETWORK_V4);
	}
	assert_int_equal(inject(l, 0, CUT_OFF | CANARY_DEAD, LONG), FAULT_POD_NETWORK_V4);
	inject(l, 0, CUT_OFF, 0);
	speaker_restart(l, 0);
	assert_true(checks_faults(l->nodes[0].checks) & FAULT_NOT_VERIFIED);
	assert_int_equal(inject(l, 0, 0, DETECTION), 0);
	lab_finish(l, 1);
}

/* A reply with a name that is no node's must neither pass nor turn the proxy checks off. */
static void test_reply_must_name_the_node(void **state)
{
	struct lab *l = lab_new(3, 0);

	(void)state;
	assert_int_equal(inject(l, 0, IMPOSTOR, DETECTION), FAULT_DATA_PATH_V4);
	expect_summary(l, 1, "Passing", "");
	lab_finish(l, 1);
}

static void test_malformed_records_are_ignored(void **state)
{
	struct lab *l = lab_new(3, 0);
	uint8_t garbage[48];

	(void)state;
	memset(garbage, 0xff, sizeof(garbage));
	for (size_t len = 1; len <= sizeof(garbage); len++) {
		_cleanup_(buf_fini) struct buf text = {0};

		health_publish(l->m->nodes[1].health, RECORD_CANARY, "6", garbage, len);
		health_publish(l->m->nodes[1].health, RECORD_CHECK, l->m->nodes[0].name, garbage,
			       len);
		mesh_run(l->m, 10 * MS);
		round_run(l, 0);
		checks_explain(mesh_view(l->m, 0, 1), FAULTS_CHECKS, &text);
	}
	lab_finish(l, 0);
}

static void test_turning_off_ends_faults_and_connections(void **state)
{
	struct lab *l = lab_new(3, 0);

	(void)state;
	inject(l, 0, NO_RULES, DETECTION);
	checks_configure(l->nodes[0].checks, &(struct canary_config){0});
	l->nodes[0].connections[CHECKS_V4] = 0;
	assert_int_equal(inject(l, 0, NO_RULES, SEC), 0);
	expect_summary(l, 0, "Disabled", "");
	assert_int_equal(l->nodes[0].connections[CHECKS_V4], 0);
	assert_null(health_next_record(mesh_view(l->m, 1, 0), RECORD_CHECK, &(size_t){0},
				       &(struct rd){0}));
	lab_finish(l, 1);
}

static struct canary_config canary_of_node(size_t node)
{
	return (struct canary_config){
		{{NODE_PORT, address(CHECKS_V4, NODE_IP, node), address(CHECKS_V4, POD_IP, node)}}};
}

/* A slow service proxy has no rules for the new canary, but still serves the existing Services. */
static void test_new_canary_or_node_port_must_be_proven_again(void **state)
{
	(void)state;
	for (int new_port = 0; new_port <= 1; new_port++) {
		struct lab *l = lab_new(3, 0);
		struct canary_config before = canary_of_node(0), after = before;

		if (new_port)
			before.families[CHECKS_V4].node_port++;
		else
			before.families[CHECKS_V4].pod_ip.b[2]++;
		inject(l, 0, NO_RULES, 2 * SEC);
		checks_configure(l->nodes[0].checks, &before);
		checks_configure(l->nodes[0].checks, &after);
		assert_int_equal(inject(l, 0, NO_RULES, LONG), 0);
		lab_finish(l, 0);
	}
}

static void test_new_node_stays_verified(void **state)
{
	struct lab *l = lab_new(3, 0);

	(void)state;
	l->m->nodes[0].off = true;
	run(l, 3 * SEC);
	speaker_start(l, 0);
	assert_int_equal(inject(l, 0, 0, DETECTION), 0);
	assert_int_equal(inject(l, 0, CANARY_DEAD, DETECTION), 0);
	lab_finish(l, 0);
}

/* The node attracts traffic from the moment that it is ready, not from its next round. */
static void test_node_that_became_ready_while_few_passed_is_not_new(void **state)
{
	struct lab *l = lab_new(3, 0);

	(void)state;
	l->m->nodes[0].off = true;
	for (size_t i = 0; i < 3; i++)
		inject(l, i, CANARY_DEAD, DETECTION);
	speaker_start(l, 0);
	run(l, DETECTION);
	l->nodes[0].ready = true;
	round_run(l, 0);
	for (usec_t t = 0; t < DETECTION; t += CHECK_ROUND) {
		for (size_t i = 1; i < 3; i++) {
			l->nodes[i].faults[CHECKS_V4] = 0;
			round_run(l, i);
		}
		mesh_run(l->m, CHECK_ROUND);
	}
	round_run(l, 0);
	lab_finish(l, 0);
}

static void test_one_translating_peer_does_not_end_the_proxy_check(void **state)
{
	struct lab *l = lab_new(3, 0);

	(void)state;
	inject(l, 1, TRANSLATES, DETECTION);
	expect_summary(l, 0, "Passing", "");
	lab_finish(l, 0);
}

static void test_missed_proxy_check_intensifies_the_own_check(void **state)
{
	struct lab *l = lab_new(3, 0);

	(void)state;
	inject(l, 0, NO_RULES, DETECTION);
	l->nodes[0].connections[CHECKS_V4] = 0;
	round_run(l, 0);
	assert_int_equal(l->nodes[0].connections[CHECKS_V4], 2 * 2 + CHECK_OWN_CONNECTIONS);
	lab_finish(l, 1);
}

/* ---- the wire format; see protocol_test.c ---- */

/* Compares node 0's IPv4 canary record, given the observations of the proxy and pod checks. */
static void expect_observations(const struct lab *l, const char *observations)
{
	_cleanup_free_ char *hex = xasprintf("%s 7530 0a000000 0a010000", observations);

	expect_golden_record(health_self(l->m->nodes[0].health), RECORD_CANARY, "4", 7, hex);
}

/* Compares the record in which the last node reports its checks of node 0. */
static void expect_results(const struct lab *l, const char *hex)
{
	expect_golden_record(health_self(l->m->nodes[l->m->n - 1].health), RECORD_CHECK,
			     l->m->nodes[0].name, 8, hex);
}

static void test_golden_records(void **state)
{
	struct lab *l = lab_new(3, 0);

	(void)state;
	expect_observations(l, "0681 0682");
	expect_results(l, "00 01 01 03 03");
	inject(l, 0, NO_RULES, DETECTION);
	expect_observations(l, "0981 0682");
	expect_results(l, "00 02 01 03 03");
	inject(l, 0, 0, SEC);
	expect_observations(l, "0e81 0682");
	inject(l, 0, 0, DETECTION);
	inject(l, 0, CANARY_DEAD, DETECTION);
	expect_observations(l, "01c1 01c2");
	inject(l, 0, 0, DETECTION);
	l->nodes[0].ready = false;
	run(l, SEC);
	expect_results(l, "01 01 01 03 03");
	l->nodes[0].ready = true;
	for (size_t i = 0; i < 3; i++)
		inject(l, i, TRANSLATES, SEC);
	run(l, SEC);
	expect_observations(l, "0095 0682");
	expect_results(l, "00 04 01 03 03");
	/* There is no result until the first round has ended. */
	struct canary_config cfg = canary_of_node(2);

	checks_configure(l->nodes[2].checks, &(struct canary_config){0});
	round_run(l, 2);
	checks_configure(l->nodes[2].checks, &cfg);
	round_run(l, 2);
	expect_results(l, "00 00 00 03 03");
	lab_finish(l, 1);
}

static void test_golden_records_of_a_new_node(void **state)
{
	struct lab *l = lab_new(4, 3);

	(void)state;
	l->m->nodes[0].off = true;
	run(l, 3 * SEC);
	speaker_start(l, 0);
	expect_observations(l, "0071 0072");
	run(l, DETECTION);
	expect_golden_record(health_self(l->m->nodes[0].health), RECORD_CANARY, "6", 7,
			     "0029 002a 7530 fd000000000000000000000000000000 "
			     "fd010000000000000000000000000000");
	lab_finish(l, 0);
}

/* Runs node 0's rounds while its peers report `value` about it instead of making checks. */
static void run_with_results(struct lab *l, const uint8_t *value, size_t len)
{
	for (usec_t t = 0; t < DETECTION; t += CHECK_ROUND) {
		for (size_t i = 1; i < l->m->n; i++)
			health_publish(l->m->nodes[i].health, RECORD_CHECK, l->m->nodes[0].name,
				       value, len);
		mesh_run(l->m, CHECK_ROUND);
		round_run(l, 0);
	}
}

static void test_unknown_result_is_no_result(void **state)
{
	struct lab *l = lab_new(3, 0);

	(void)state;
	for (unsigned result = 5; result <= UINT8_MAX; result += result < 16 ? 1 : 16) {
		run_with_results(l, (uint8_t[]){0, (uint8_t)result, 1, 3, 3, 0xff}, 6);
		expect_observations(l, "0481 0682");
	}
	lab_finish(l, 0);
}

static void test_unknown_flag_does_not_admit_a_new_node(void **state)
{
	struct lab *l = lab_new(3, 0);

	(void)state;
	l->m->nodes[0].off = true;
	run(l, 3 * SEC);
	speaker_start(l, 0);
	run_with_results(l, (uint8_t[]){0xfe, 0, 0, 3, 3}, 5);
	assert_int_equal(checks_faults(l->nodes[0].checks), FAULT_NOT_VERIFIED);
	run_with_results(l, (uint8_t[]){0xff, 0, 0, 3, 3}, 5);
	assert_int_equal(checks_faults(l->nodes[0].checks), 0);
	lab_finish(l, 0);
}

static void test_canary_record_may_grow(void **state)
{
	struct lab *l = lab_new(2, 0);
	uint8_t value[] = {0xf6, 0x81, 0xf6, 0x82, 0x75, 0x30, 10, 0, 0, 0, 10, 1, 0, 0, 0xff};

	(void)state;
	for (size_t expected = 3; expected >= 2; expected--) {
		health_publish(l->m->nodes[0].health, RECORD_CANARY, "4", value, sizeof(value));
		mesh_run(l->m, 10 * MS);
		l->nodes[1].connections[CHECKS_V4] = 0;
		round_run(l, 1);
		/* the own check, the proxy check and, unless the pod IP is zeros, the pod check */
		assert_int_equal(l->nodes[1].connections[CHECKS_V4], expected);
		memset(value + 10, 0, 4);
	}
	lab_finish(l, 0);
}

static void test_peers_can_explain_a_fault(void **state)
{
	struct lab *l = lab_new(3, 0);
	_cleanup_(buf_fini) struct buf text = {0};
	unsigned faults = inject(l, 1, NO_RULES, DETECTION + SEC);

	(void)state;
	health_explain(mesh_view(l->m, 0, 1), &text);
	assert_int_not_equal(faults, 0);
	assert_non_null(strstr(buf_str(&text), " (IPv4 proxy check, port 30000: "));
	lab_finish(l, 1u << 1);
}

static void test_no_checks_without_heartbeats(void **state)
{
	struct lab *l = lab_new(2, 0);

	(void)state;
	health_start(l->m->nodes[0].health, &l->m->nodes[0].addr, &(struct gsp_keyring){0},
		     l->m->now);
	checks_round(l->nodes[0].checks);
	assert_false(checks_next_request(l->nodes[0].checks, &(struct check_request){0}));
	lab_finish(l, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_table_matches_the_design),
		cmocka_unit_test(test_fault_and_recovery_each_take_the_timeout),
		cmocka_unit_test(test_families_are_independent),
		cmocka_unit_test(test_node_without_ipv6),
		cmocka_unit_test(test_inapplicable_check_does_not_count),
		cmocka_unit_test(test_broken_checkers_blame_no_other_node),
		cmocka_unit_test(test_pair_cannot_tell_which_node_is_cut_off),
		cmocka_unit_test(test_fault_outlasts_restarts_and_the_canary),
		cmocka_unit_test(test_reply_must_name_the_node),
		cmocka_unit_test(test_malformed_records_are_ignored),
		cmocka_unit_test(test_turning_off_ends_faults_and_connections),
		cmocka_unit_test(test_new_canary_or_node_port_must_be_proven_again),
		cmocka_unit_test(test_new_node_stays_verified),
		cmocka_unit_test(test_node_that_became_ready_while_few_passed_is_not_new),
		cmocka_unit_test(test_one_translating_peer_does_not_end_the_proxy_check),
		cmocka_unit_test(test_missed_proxy_check_intensifies_the_own_check),
		cmocka_unit_test(test_golden_records),
		cmocka_unit_test(test_golden_records_of_a_new_node),
		cmocka_unit_test(test_unknown_result_is_no_result),
		cmocka_unit_test(test_unknown_flag_does_not_admit_a_new_node),
		cmocka_unit_test(test_canary_record_may_grow),
		cmocka_unit_test(test_peers_can_explain_a_fault),
		cmocka_unit_test(test_no_checks_without_heartbeats),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
