/*
 * The election and the VIP state machine. Three nodes exchange claims, and each has its own view of
 * the candidates and their health.
 */
#include "metallb/file.h"
#include "metallb/xalloc.h"
#include "speaker/health/timers.h"
#include "speaker/owner/owner.h"
#include "tests/unit/helpers.h"

#define SEC  USEC_PER_SEC
#define STEP (10 * USEC_PER_MSEC) /* time for an ownership claim to reach the other nodes */
#define SOON (5 * STEP)

enum { A, B, C, NODES };

static const char *const names[] = {"a", "b", "c"};
/*
 * Each character stands for a VIP state: '-' = Backup, V = Probing, C = Conflict, O = Owner, R =
 * Releasing, P = Proxy.
 */
static const char letters[] = "-VCORP";

static void row_format(const struct vip_row *row, struct buf *out)
{
	static const char *const situations[] = {"unclaimed", "peer owns", "peer releasing",
						 "probing",   "owner",     "releasing",
						 "elected"};
	static const char *const facts[] = {
		"no candidate",      "chosen",   "chosen silent", "chosen restarting",
		"may move",          "current",  "starting",      "successor",
		"owner off network", "overdue",  "best proxy",    "proxying",
		"peer proxying",     "verified", "in use",        "yields"};
	const char *separator = "";

	assert_int_equal(row->guard >> ARRAY_SIZE(facts), 0);
	buf_printf(out, "| %s | %s", situations[row->situation], row->guard ? "" : "otherwise");
	for (size_t i = 0; i < ARRAY_SIZE(facts); i++) {
		if (!(row->guard & 1u << i))
			continue;
		buf_printf(out, "%s%s", separator, facts[i]);
		separator = ", ";
	}
	buf_printf(out, " | %s | ",
		   row->next == VIP_ELECTED ? "*elected*" : vip_state_name(row->next));
	if (row->reason)
		buf_printf(out, "%s ", move_reason_text(row->reason));
	buf_add_str(out, "|\n");
}

static void test_design_document_has_the_same_table(void **state)
{
	_cleanup_(buf_fini) struct buf document = {0};
	_cleanup_(buf_fini) struct buf table = {0};
	const struct vip_row *row;

	(void)state;
	assert_int_equal(file_read(SOURCE_DIR "/docs/design/failover.md", 1 << 20, &document), 0);
	buf_add_str(&table, "| Situation | Guard | Next state | Reason |\n|---|---|---|---|\n");
	for (size_t i = 0; (row = vip_row_at(i)); i++)
		row_format(row, &table);
	buf_add_char(&table, '\n');
	if (!strstr(buf_str(&document), buf_str(&table)))
		fail_msg("docs/design/failover.md must contain this table:\n%s", buf_str(&table));
}

static void test_every_row_is_reachable_and_every_situation_is_covered(void **state)
{
	const struct vip_row *row;

	(void)state;
	for (size_t i = 0; (row = vip_row_at(i)); i++) {
		assert_ptr_equal(vip_row_find(row->situation, row->guard), row);
		if (!vip_row_at(i + 1) || vip_row_at(i + 1)->situation != row->situation)
			assert_int_equal(row->guard, 0);
	}
	for (unsigned reason = 0; reason < MOVE_REASON_COUNT; reason++)
		assert_non_null(move_reason_text(reason));
}

struct node {
	struct vip vip;
	struct vip_input in;
	struct candidate candidates[NODES];
	const char *health;
	const char *in_subnet; /* the nodes that have an IP in the VIP's subnet, or NULL */
	usec_t since[NODES];   /* when each node's state last changed */
	struct claim {
		uint8_t data[VIP_CLAIM_MAX];
		size_t len;
	} received[NODES];
	bool dirty, stalled;
	unsigned probes, reannouncements;
};

struct lab {
	struct node nodes[NODES];
	usec_t now, outage;
	unsigned takeovers;
	char states[NODES + 1];
};

static struct fitness assess(void *user, const char *name)
{
	const struct node *n = user;
	char c = n->health[*name - 'a'];
	struct fitness f = {.in_subnet = n->in_subnet && strchr(n->in_subnet, *name),
			    .since = n->since[*name - 'a']};

	if (c == 'r' || c == 's') {
		f.presence = c == 'r' ? PRESENCE_RESTARTING : PRESENCE_SILENT;
	} else if (c != 'x') {
		f.presence = PRESENCE_ACTIVE;
		f.impairment = (enum impairment)(c - '0');
	}
	return f;
}

/*
 * Sets one node's view of the election. `ranking` lists the candidates, with preferred ones in
 * uppercase. `health` has one character per node: its enum impairment as a digit, 'r' if it is
 * restarting, 's' if it is silent, or 'x' if it is down.
 */
static void view_set(struct node *n, const char *ranking, const char *health)
{
	for (size_t i = 0; ranking[i]; i++)
		n->candidates[i] =
			(struct candidate){names[(ranking[i] | 0x20) - 'a'], ranking[i] < 'a'};
	n->in.election = (struct election){n->candidates, strlen(ranking), NULL, assess, n};
	n->health = health;
	n->dirty = true;
}

static void test_elect(void **state)
{
	static const struct {
		const char *ranking, *health, *owner, *follow, *want;
		enum move_reason reason;
	} cases[] = {
		{"abc", "000", NULL, NULL, "a", MOVE_UNOWNED},
		{"abc", "r10", NULL, NULL, "c", MOVE_UNOWNED},
		{"abc", "322", NULL, NULL, "b", MOVE_UNOWNED},
		{"abc", "000", "c", NULL, "c", MOVE_NONE},
		{"abc", "00r", "c", NULL, "c", MOVE_NONE},
		{"abc", "001", "c", NULL, "c", MOVE_NONE},
		{"abc", "222", "c", NULL, "c", MOVE_NONE},
		{"abc", "212", "c", NULL, "b", MOVE_OWNER_IMPAIRED},
		{"abc", "00s", "c", NULL, "c", MOVE_NONE},
		{"abc", "0sx", "c", "b", "a", MOVE_OWNER_DOWN},
		{"abc", "333", "c", NULL, "c", MOVE_NONE},
		{"abc", "102", "c", NULL, "b", MOVE_OWNER_IMPAIRED},
		{"abc", "323", "c", NULL, "b", MOVE_OWNER_IMPAIRED},
		{"abc", "00x", "c", NULL, "a", MOVE_OWNER_DOWN},
		{"ab", "000", "c", NULL, "a", MOVE_OWNER_INELIGIBLE},
		{"Abc", "000", "c", NULL, "a", MOVE_PREFERRED},
		{"Abc", "111", "c", NULL, "c", MOVE_NONE},
		{"abc", "00x", "c", "b", "b", MOVE_OWNER_DOWN},
		{"abc", "03x", "c", "b", "a", MOVE_OWNER_DOWN},
		{"abc", "000", "c", "b", "c", MOVE_NONE},
		{"abc", "xrx", "c", NULL, "", MOVE_NO_CANDIDATE},
		{"", "000", "c", NULL, "", MOVE_NO_CANDIDATE},
	};
	struct node n;

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		view_set(&n, cases[i].ranking, cases[i].health);
		n.in.election.follow = cases[i].follow;
		struct choice c = elect(&n.in.election, cases[i].owner);

		if (strcmp(c.node ? c.node : "", cases[i].want) != 0 || c.reason != cases[i].reason)
			fail_msg("case %zu: %s", i, move_reason_text(c.reason));
	}
}

/* ---- a simulated three-node cluster ---- */

static void views_set(struct lab *lab, const char *ranking, const char *health)
{
	for (size_t i = 0; i < NODES; i++)
		view_set(&lab->nodes[i], ranking, health);
}

static void claims_receive(struct lab *lab, struct node *n)
{
	for (size_t i = 0; i < NODES; i++) {
		struct claim c = {0}, *old = &n->received[i];

		if (n != &lab->nodes[i] && assess(n, names[i]).presence == PRESENCE_ACTIVE)
			c.len = vip_encode_claim(&lab->nodes[i].vip, c.data);
		if (c.len == old->len && memcmp(c.data, old->data, c.len) == 0)
			continue;
		*old = c;
		n->reannouncements += vip_set_claim(&n->vip, names[i], rd_init(c.data, c.len));
		n->dirty = true;
	}
}

/*
 * Runs the nodes for `duration`, updating each node only after a change or at its deadline. Returns
 * each node's VIP state as a character from `letters`.
 */
static const char *run(struct lab *lab, usec_t duration)
{
	for (usec_t end = lab->now + duration; lab->now < end; lab->now += STEP) {
		for (size_t i = 0; i < NODES; i++)
			claims_receive(lab, &lab->nodes[i]);
		for (size_t i = 0; i < NODES; i++) {
			struct node *n = &lab->nodes[i];

			if (!n->stalled && (n->dirty || n->vip.deadline <= lab->now)) {
				n->probes += vip_update(&n->vip, &n->in, lab->now);
				n->dirty = n->in.reelect = false;
				assert_true(n->vip.deadline > lab->now);
			}
			lab->takeovers += n->vip.state == VIP_OWNER && lab->states[i] != 'O';
			lab->states[i] = letters[n->vip.state];
		}
		lab->outage += strpbrk(lab->states, "ORP") ? 0 : STEP;
	}
	return lab->states;
}

static struct lab *lab_new(void)
{
	struct lab *lab = xcalloc(1, sizeof(*lab));

	lab->now = 100 * SEC;
	for (size_t i = 0; i < NODES; i++) {
		lab->nodes[i].vip.ip = ip_of("192.0.2.1");
		lab->nodes[i].in = (struct vip_input){.self = names[i], .quorum = QUORUM_MAJORITY};
	}
	views_set(lab, "abc", "000");
	return lab;
}

static struct lab *lab_owned_by_a(void)
{
	struct lab *lab = lab_new();

	assert_string_equal(run(lab, SOON), "O--");
	lab->takeovers = 0;
	return lab;
}

static void lab_free(struct lab *lab)
{
	for (size_t i = 0; i < NODES; i++)
		vip_fini(&lab->nodes[i].vip);
	free(lab);
}

static void crash(struct node *n)
{
	vip_reset(&n->vip);
	n->stalled = true;
}

static void test_failover_without_preemption_until_requested(void **state)
{
	struct lab *lab = lab_owned_by_a();

	(void)state;
	crash(&lab->nodes[A]);
	views_set(lab, "bc", "x00");
	assert_string_equal(run(lab, STEP), "-O-");
	assert_string_equal(lab->nodes[B].vip.previous, "a");
	lab->nodes[A].stalled = false;
	lab->nodes[A].in.last_owner = "a";
	views_set(lab, "abc", "000");
	assert_string_equal(run(lab, 10 * SEC), "-O-");
	assert_int_equal(lab->takeovers, 1);
	lab->nodes[B].in.reelect = lab->nodes[B].dirty = true;
	assert_string_equal(run(lab, SOON), "O--");
	assert_int_equal(lab->outage, 0);
	lab_free(lab);
}

static void test_speakers_that_start_together_wait(void **state)
{
	struct lab *lab = lab_new();

	(void)state;
	lab->nodes[B].in.ready_since = lab->nodes[A].in.ready_since = lab->now;
	view_set(&lab->nodes[B], "b", "x0x");
	assert_string_equal(run(lab, STARTUP_WAIT - STEP), "---");
	views_set(lab, "abc", "000");
	assert_string_equal(run(lab, SOON), "O--");
	lab_free(lab);
}

static void test_handover_against_the_successors_ranking(void **state)
{
	struct lab *lab = lab_owned_by_a();

	(void)state;
	view_set(&lab->nodes[A], "cb", "000");
	assert_string_equal(run(lab, STEP), "R--");
	assert_string_equal(run(lab, STEP), "R-O");
	assert_string_equal(run(lab, STEP), "--O");
	assert_string_equal(run(lab, 10 * SEC), "--O");
	assert_int_equal(lab->nodes[C].vip.reason, MOVE_OWNER_INELIGIBLE);
	lab_free(lab);
}

static void test_release_times_out(void **state)
{
	(void)state;
	for (int v6 = 0; v6 < 2; v6++) {
		struct lab *lab = lab_owned_by_a();

		lab->nodes[A].vip.ip = ip_of(v6 ? "fd00::1" : "192.0.2.1");
		lab->nodes[B].stalled = true;
		views_set(lab, "b", "000");
		assert_string_equal(run(lab, v6 ? RELEASE_V6 : RELEASE_V4), "R--");
		assert_string_equal(run(lab, STEP), "---");
		lab_free(lab);
	}
}

static void test_duplicate_owners_after_a_partition(void **state)
{
	static const struct {
		enum quorum quorum;
		bool confirmed;
		const char *healed;
	} cases[] = {
		{QUORUM_MAJORITY, false, "-O-"}, {QUORUM_MINORITY, false, "O--"},
		{QUORUM_MINORITY, true, "O--"},  {QUORUM_HALF, false, "O--"},
		{QUORUM_HALF, true, "-O-"},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct lab *lab = lab_owned_by_a();

		views_set(lab, "bc", "x00");
		view_set(&lab->nodes[A], "a", "0xx");
		lab->nodes[B].in.quorum = cases[i].quorum;
		lab->nodes[B].in.confirmed = cases[i].confirmed;
		assert_string_equal(run(lab, 5 * SEC), "OO-");
		views_set(lab, "abc", "000");
		assert_string_equal(run(lab, STEP), cases[i].healed);
		assert_string_equal(run(lab, 5 * SEC), cases[i].healed);
		assert_int_equal(lab->nodes[strcspn(lab->states, "O")].reannouncements, 1);
		lab_free(lab);
	}
}

static void test_simultaneous_claims_are_resolved_by_name(void **state)
{
	struct lab *lab = lab_new();

	(void)state;
	view_set(&lab->nodes[B], "bca", "000");
	view_set(&lab->nodes[C], "cab", "000");
	assert_string_equal(run(lab, STEP), "OOO");
	assert_string_equal(run(lab, STEP), "O--");
	lab_free(lab);
}

static void test_backoff_damps_lasting_disagreement(void **state)
{
	static const char *const views[][4] = {
		{"b", "000", "a", "000"},
		{"Ab", "000", "Ba", "000"},
		{"ab", "200", "ab", "020"},
		{"ab", "020", "ab", "200"},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(views); i++) {
		struct lab *lab = lab_owned_by_a();

		view_set(&lab->nodes[A], views[i][0], views[i][1]);
		view_set(&lab->nodes[B], views[i][2], views[i][3]);
		run(lab, 120 * SEC);
		assert_in_range(lab->takeovers, 1, 16);
		assert_int_equal(lab->outage, 0);
		views_set(lab, "c", "000");
		assert_string_equal(run(lab, SOON), "--O");
		lab_free(lab);
	}
}

static void test_unclaimed_vip_goes_to_the_next_candidate(void **state)
{
	struct lab *lab = lab_owned_by_a();

	(void)state;
	crash(&lab->nodes[A]); /* The peers still consider node A active. */
	assert_string_equal(run(lab, CLAIM_WAIT), "---");
	assert_string_equal(run(lab, STEP), "-O-");
	assert_string_equal(run(lab, 5 * SEC), "-O-");
	assert_int_equal(lab->nodes[B].vip.reason, MOVE_UNCLAIMED);
	assert_int_equal(lab->takeovers, 1);
	lab_free(lab);
}

static void test_unclaimed_vip_avoids_an_impaired_node(void **state)
{
	struct lab *lab = lab_owned_by_a();

	(void)state;
	crash(&lab->nodes[A]);
	views_set(lab, "abc", "030");
	assert_string_equal(run(lab, CLAIM_WAIT + SOON), "--O");
	assert_int_equal(lab->takeovers, 1);
	lab_free(lab);
}

static void test_stale_node_does_not_preempt(void **state)
{
	struct lab *lab = lab_owned_by_a();

	(void)state;
	lab->nodes[B].in.stale = true;
	view_set(&lab->nodes[B], "b", "000");
	assert_string_equal(run(lab, 10 * SEC), "O--");
	lab_free(lab);
}

static void test_proxy_bridges_a_restart(void **state)
{
	struct lab *lab = lab_owned_by_a();

	(void)state;
	crash(&lab->nodes[A]);
	lab->nodes[C].in.is_proxy = true;
	views_set(lab, "bca", "r00");
	assert_string_equal(run(lab, 10 * SEC), "--P");
	assert_string_equal(lab->nodes[C].vip.elected, "a");
	views_set(lab, "bca", "000");
	assert_string_equal(run(lab, SOON), "--P");
	lab->nodes[A].stalled = false;
	assert_string_equal(run(lab, SOON), "O--");
	assert_int_equal(lab->outage, 0);
	assert_int_equal(lab->nodes[A].probes, 1); /* Only the first election triggered a probe. */
	lab_free(lab);
}

static void test_missing_proxy_is_replaced(void **state)
{
	struct lab *lab = lab_owned_by_a();

	(void)state;
	crash(&lab->nodes[A]);
	views_set(lab, "abc", "r00");
	assert_string_equal(run(lab, CLAIM_WAIT + SOON), "-P-");
	views_set(lab, "cb", "x00");
	assert_string_equal(run(lab, SOON), "--O");
	lab_free(lab);
}

static void test_conflict_probe(void **state)
{
	struct lab *lab = lab_new();
	struct node *a = &lab->nodes[A];

	(void)state;
	a->in.yield_on_conflict = lab->nodes[B].in.yield_on_conflict = true;
	assert_string_equal(run(lab, SEC), "V--");
	vip_probe_finished(&a->vip, VIP_PROBE_IN_USE, lab->now);
	a->dirty = true;
	assert_string_equal(run(lab, PROBE_RETRY), "C--");
	assert_int_equal(a->probes, 1);
	assert_string_equal(run(lab, SOON), "C--");
	assert_int_equal(a->probes, 2);
	vip_probe_finished(&a->vip, VIP_PROBE_NO_REPLY, lab->now);
	a->dirty = true;
	assert_string_equal(run(lab, SOON), "O--");
	crash(a);
	views_set(lab, "bc", "x00");
	assert_string_equal(run(lab, STEP), "-O-");
	assert_int_equal(lab->nodes[B].probes, 0);
	lab_free(lab);
}

static void test_hash_election_ignores_owner_and_health(void **state)
{
	struct lab *lab = lab_owned_by_a();

	(void)state;
	lab->nodes[A].in.hash_only = lab->nodes[B].in.hash_only = true;
	lab->nodes[C].stalled = true; /* A MetalLB speaker publishes no claims. */
	views_set(lab, "bac", "030");
	assert_string_equal(run(lab, SOON), "-O-");
	views_set(lab, "cba", "000");
	assert_string_equal(run(lab, SOON), "-R-");
	vip_announcement_heard(&lab->nodes[B].vip);
	lab->nodes[B].dirty = true;
	assert_string_equal(run(lab, STEP), "---");
	assert_string_equal(run(lab, 10 * SEC), "---");
	lab_free(lab);
}

/* The candidates change in quick succession, and each node sees the changes at a different time. */
static void test_make_before_break(void **state)
{
	static const char *const rankings[] = {"abc", "a",  "b",   "c",  "ab",
					       "bc",  "ca", "Bac", "Cab"};

	(void)state;
	for (uint32_t seed = 1; seed <= 300; seed++) {
		struct random_source random = {random_fill, &(uint32_t){seed}};
		struct lab *lab = lab_owned_by_a();
		const char *ranking = rankings[0];

		for (int i = 0; i < 30; i++) {
			if (i % 3 == 0)
				ranking = rankings[random_below(&random, ARRAY_SIZE(rankings))];
			view_set(&lab->nodes[random_below(&random, NODES)], ranking, "000");
			run(lab, random_below(&random, 4) * STEP);
		}
		views_set(lab, "bca", "000");
		run(lab, 2 * SOON);
		if (lab->outage > 0 || !strstr("O-- -O- --O", lab->states))
			fail_msg("seed %u: %s, outage of %lld us", seed, lab->states,
				 (long long)lab->outage);
		lab_free(lab);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_design_document_has_the_same_table),
		cmocka_unit_test(test_every_row_is_reachable_and_every_situation_is_covered),
		cmocka_unit_test(test_elect),
		cmocka_unit_test(test_failover_without_preemption_until_requested),
		cmocka_unit_test(test_speakers_that_start_together_wait),
		cmocka_unit_test(test_handover_against_the_successors_ranking),
		cmocka_unit_test(test_release_times_out),
		cmocka_unit_test(test_duplicate_owners_after_a_partition),
		cmocka_unit_test(test_simultaneous_claims_are_resolved_by_name),
		cmocka_unit_test(test_backoff_damps_lasting_disagreement),
		cmocka_unit_test(test_unclaimed_vip_goes_to_the_next_candidate),
		cmocka_unit_test(test_unclaimed_vip_avoids_an_impaired_node),
		cmocka_unit_test(test_stale_node_does_not_preempt),
		cmocka_unit_test(test_proxy_bridges_a_restart),
		cmocka_unit_test(test_missing_proxy_is_replaced),
		cmocka_unit_test(test_conflict_probe),
		cmocka_unit_test(test_hash_election_ignores_owner_and_health),
		cmocka_unit_test(test_make_before_break),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
