/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The election and the VIP state machine. Three nodes exchange claims, and each has its own view of
 * the candidates and their health.
 */
#include "metallb/file.h"
#include "metallb/xalloc.h"
#include "speaker/net/timers.h"
#include "speaker/owner/node.h"
#include "tests/unit/support/helpers.h"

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
	static const char *const guards[] = {
		"no candidate",      "chosen",   "chosen silent", "chosen restarting",
		"may move",          "current",  "starting",      "successor",
		"owner off network", "overdue",  "best proxy",    "proxying",
		"peer proxying",     "verified", "in use",        "yields",
		"owner down",        "new"};
	const char *separator = "";

	assert_int_equal(row->guard >> ARRAY_SIZE(guards), 0);
	buf_printf(out, "| %s | %s", situations[row->situation], row->guard ? "" : "otherwise");
	for (size_t i = 0; i < ARRAY_SIZE(guards); i++) {
		if (!(row->guard & 1u << i))
			continue;
		buf_printf(out, "%s%s", separator, guards[i]);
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

struct member {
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
	struct member nodes[NODES];
	usec_t now, outage;
	unsigned takeovers;
	char states[NODES + 1];
};

static struct fitness assess(void *user, const char *name)
{
	const struct member *n = user;
	char c = n->health[*name - 'a'];
	struct fitness f = {.in_subnet = n->in_subnet && strchr(n->in_subnet, *name),
			    .since = n->since[*name - 'a']};

	if (c == 'r' || c == 's') {
		f.presence = c == 'r' ? PRESENCE_RESTARTING : PRESENCE_SILENT;
	} else if (c == 'b') {
		f.presence = PRESENCE_ACTIVE;
		f.busy = true;
	} else if (c != 'x') {
		f.presence = PRESENCE_ACTIVE;
		f.impairment = (enum impairment)(c - '0');
	}
	return f;
}

/*
 * Sets one node's view of the election. `ranking` lists the candidates, with preferred ones in
 * uppercase. `health` has one character per node: its enum impairment as a digit, 'r' if it is
 * restarting, 's' if it is silent, 'b' if it is healthy but busy, or 'x' if it is down.
 */
static void view_set(struct member *n, const char *ranking, const char *health)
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
	struct member n = {0};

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

static void claims_receive(struct lab *lab, struct member *n)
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
			struct member *n = &lab->nodes[i];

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

static void crash(struct member *n)
{
	vip_reset(&n->vip);
	n->stalled = true;
}

/* The speaker of node `i` starts or changes its state, and all nodes get this view. */
static void starts(struct lab *lab, size_t i, const char *ranking, const char *health)
{
	lab->nodes[i].stalled = false;
	for (size_t j = 0; j < NODES; j++)
		lab->nodes[j].since[i] = lab->now;
	views_set(lab, ranking, health);
}

static struct lab *lab_cold_started_by_c(void)
{
	struct lab *lab = lab_new();

	for (size_t i = 0; i < NODES; i++)
		lab->nodes[i].in.cold_start = lab->nodes[i].stalled = true;
	lab->nodes[C].stalled = false;
	views_set(lab, "c", "xx0");
	assert_string_equal(run(lab, SOON), "--O");
	return lab;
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
	assert_string_equal(run(lab, CLAIM_SKEW - STEP), "---");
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

/* The owner regains its eligibility while it waits for a slow successor that now outranks it. */
static void test_only_a_requested_release_is_never_canceled(void **state)
{
	(void)state;
	for (int requested = 0; requested <= 1; requested++) {
		struct lab *lab = lab_owned_by_a();
		struct member *a = &lab->nodes[A];

		lab->nodes[B].stalled = true;
		a->in.reelect = requested;
		view_set(a, requested ? "ba" : "b", "000");
		assert_string_equal(run(lab, SOON), "R--");
		view_set(a, "ba", "000");
		assert_string_equal(run(lab, SOON), requested ? "R--" : "O--");
		lab_free(lab);
	}
}

static void test_reelection_applies_only_once(void **state)
{
	struct lab *lab = lab_owned_by_a();

	(void)state;
	views_set(lab, "bac", "000");
	lab->nodes[A].in.reelect = true;
	assert_string_equal(run(lab, SOON), "-O-");
	assert_int_equal(lab->nodes[B].vip.reason, MOVE_REQUESTED);
	views_set(lab, "cba", "000");
	assert_string_equal(run(lab, 10 * SEC), "-O-");
	for (size_t i = 0; i < NODES; i++)
		assert_true(lab->nodes[i].vip.deadline == USEC_NEVER);
	lab_free(lab);
}

static void test_release_waits_for_a_busy_successor(void **state)
{
	struct lab *lab = lab_owned_by_a();

	(void)state;
	lab->nodes[B].stalled = true;
	views_set(lab, "b", "0b0");
	assert_string_equal(run(lab, 10 * CLAIM_WAIT), "R--");
	views_set(lab, "b", "000");
	assert_string_equal(run(lab, CLAIM_WAIT + STEP), "---");
	lab_free(lab);
}

static void test_busy_node_is_not_overdue(void **state)
{
	struct lab *lab = lab_owned_by_a();

	(void)state;
	crash(&lab->nodes[A]);
	lab->nodes[A].stalled = true;
	views_set(lab, "abc", "b00");
	assert_string_equal(run(lab, 10 * CLAIM_WAIT), "---");
	views_set(lab, "abc", "000");
	assert_string_equal(run(lab, CLAIM_WAIT + STEP), "-O-");
	assert_int_equal(lab->takeovers, 1);
	lab_free(lab);
}

static void test_busy_owner_is_probed_again(void **state)
{
	struct lab *lab = lab_owned_by_a();
	struct member *b = &lab->nodes[B];

	(void)state;
	b->in_subnet = "b";
	views_set(lab, "abc", "b00");
	run(lab, SEC);
	vip_probe_finished(&b->vip, VIP_PROBE_NO_REPLY, lab->now);
	b->dirty = true;
	assert_string_equal(run(lab, PROBE_RETRY + SEC), "O--");
	assert_int_equal(b->probes, 2);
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
		assert_string_equal(run(lab, CLAIM_WAIT), "R--");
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

/* Without a majority, a takeover is outranked by an owner that clients can still reach. */
static void test_unplugged_owner_yields_to_any_takeover(void **state)
{
	(void)state;
	for (enum quorum quorum = QUORUM_MINORITY; quorum <= QUORUM_HALF; quorum++) {
		for (int unplugged = 0; unplugged <= 1; unplugged++) {
			struct lab *lab = lab_owned_by_a();

			views_set(lab, "bc", "x00");
			view_set(&lab->nodes[A], "a", unplugged ? "3xx" : "2xx");
			lab->nodes[B].in.quorum = quorum;
			assert_string_equal(run(lab, 5 * SEC), "OO-");
			view_set(&lab->nodes[A], "a",
				 "0xx"); /* The link is up before the peers reply. */
			assert_string_equal(run(lab, SOON), "OO-");
			views_set(lab, "abc", "000");
			assert_string_equal(run(lab, STEP), unplugged ? "-O-" : "O--");
			lab_free(lab);
		}
	}
}

/* Updates a node, and returns by how much it has lowered its epoch. */
static uint64_t epoch_drop(struct lab *lab, size_t i, const char *health)
{
	struct member *n = &lab->nodes[i];
	uint64_t before = n->vip.epoch;

	view_set(n, "a", health);
	vip_update(&n->vip, &n->in, lab->now);
	assert_true(n->vip.epoch <= before);
	return before - n->vip.epoch;
}

static void test_epoch_is_lowered_once_for_each_loss_of_the_link(void **state)
{
	struct lab *lab = lab_owned_by_a();
	struct member *a = &lab->nodes[A];

	(void)state;
	for (int i = 0; i < 2; i++) {
		assert_true(epoch_drop(lab, A, "3xx") > 0);
		assert_int_equal(epoch_drop(lab, A, "3xx"), 0);
		assert_int_equal(epoch_drop(lab, A, "0xx"), 0);
	}
	/* A backup has no claim to lower, and MetalLB's election ignores epochs. */
	vip_set_claim(&lab->nodes[B].vip, "a", rd_init("", 0));
	assert_int_equal(epoch_drop(lab, B, "03x"), 0);
	a->in.hash_only = true;
	assert_int_equal(epoch_drop(lab, A, "3xx"), 0);
	/* A node that receives a peer's claim is not cut off. */
	a->in.hash_only = false;
	vip_set_claim(&a->vip, "b", rd_init("\3\0\0\0\0\0\0\0\1\0", 10));
	assert_int_equal(epoch_drop(lab, A, "33x"), 0);
	assert_int_equal(a->vip.state, VIP_OWNER);
	lab_free(lab);
}

static void test_only_a_takeover_by_a_half_is_confirmed_and_only_once(void **state)
{
	enum { TAKEOVER, HANDOVER, RESUMED, CASES };

	(void)state;
	for (int i = 0; i < CASES; i++) {
		struct lab *lab = lab_owned_by_a();
		struct member *b = &lab->nodes[B];

		b->in.quorum = QUORUM_HALF;
		if (i != HANDOVER)
			crash(&lab->nodes[A]);
		if (i == RESUMED) {
			vip_reset(&b->vip);
			b->in.last_owner = "b";
		}
		views_set(lab, "b", i == HANDOVER ? "000" : "x00");
		assert_string_equal(run(lab, SOON), "-O-");
		assert_true(i == RESUMED ? !b->vip.previous : *b->vip.previous == 'a');
		b->in.confirmed = true;
		for (int update = 0; update < 2; update++) {
			uint64_t before = b->vip.epoch;

			vip_update(&b->vip, &b->in, lab->now);
			assert_int_equal(b->vip.epoch > before, i == TAKEOVER && update == 0);
		}
		lab_free(lab);
	}
}

/* C misses A's release, and learns that A's claim is gone before B's claim arrives. */
static void test_successor_outranks_a_node_that_missed_the_handover(void **state)
{
	struct lab *lab = lab_owned_by_a();
	struct member *c = &lab->nodes[C];

	(void)state;
	c->stalled = true;
	views_set(lab, "b", "000");
	assert_string_equal(run(lab, SOON), "-O-");
	vip_set_claim(&c->vip, "b", rd_init("", 0));
	c->received[B].len = 0;
	views_set(lab, "cb", "000");
	vip_update(&c->vip, &c->in, lab->now);
	assert_int_equal(c->vip.state, VIP_OWNER);
	c->stalled = false;
	assert_string_equal(run(lab, SOON), "-O-");
	lab_free(lab);
}

/* Neither half reaches the API server. Only the links of one may be known to work. */
static void test_half_that_receives_keeps_the_vip(void **state)
{
	(void)state;
	for (int i = 0; i < 4; i++) {
		struct lab *lab = lab_owned_by_a();
		bool owner_receives = i & 1, successor_receives = i & 2;

		views_set(lab, "b", "x0x");
		view_set(&lab->nodes[A], "a", "0xx");
		lab->nodes[A].in.receives_alone = owner_receives;
		lab->nodes[B].in.receives_alone = successor_receives;
		lab->nodes[B].in.quorum = QUORUM_HALF;
		assert_string_equal(run(lab, SEC), "OO-");
		views_set(lab, "abc", "000");
		assert_string_equal(run(lab, SEC),
				    successor_receives && !owner_receives ? "-O-" : "O--");
		lab_free(lab);
	}
}

/*
 * The winner of a split brain releases the VIP at once, while the loser's claim is still visible.
 */
static void test_release_outranks_an_older_owner(void **state)
{
	struct lab *lab = lab_owned_by_a();

	(void)state;
	views_set(lab, "bc", "x00");
	view_set(&lab->nodes[A], "a", "0xx");
	assert_string_equal(run(lab, SEC), "OO-");
	views_set(lab, "a", "000");
	assert_string_equal(run(lab, SOON), "O--");
	assert_int_equal(lab->outage, 0);
	lab_free(lab);
}

/* Node B was cut off while the owner's speaker restarted, and still considers the owner down. */
static void test_proxy_outranks_the_takeover_of_a_minority(void **state)
{
	struct lab *lab = lab_owned_by_a();

	(void)state;
	crash(&lab->nodes[A]);
	lab->nodes[C].in.is_proxy = true;
	lab->nodes[B].in.quorum = QUORUM_MINORITY;
	view_set(&lab->nodes[B], "b", "x0x");
	view_set(&lab->nodes[C], "ac", "rx0");
	assert_string_equal(run(lab, SEC), "-OP");
	lab->nodes[B].in.quorum = QUORUM_MAJORITY;
	view_set(&lab->nodes[B], "bc", "x00");
	view_set(&lab->nodes[C], "abc", "r00");
	assert_string_equal(run(lab, 10 * SEC), "--P");
	views_set(lab, "bc", "x00");
	assert_string_equal(run(lab, SOON), "-O-");
	lab_free(lab);
}

/* C expects B to be the proxy, but B considers the owner dead. */
static void test_proxy_does_not_yield_to_the_claim_that_it_outranks(void **state)
{
	struct lab *lab = lab_owned_by_a();
	struct member *c = &lab->nodes[C];

	(void)state;
	crash(&lab->nodes[A]);
	c->in.is_proxy = true;
	views_set(lab, "abc", "r00");
	assert_string_equal(run(lab, SEC), "--P");
	c->in.is_proxy = false;
	vip_set_claim(&c->vip, "b", rd_init("\3\0\0\0\0\0\0\0\1\0", 10));
	vip_update(&c->vip, &c->in, lab->now);
	assert_int_equal(c->vip.state, VIP_PROXY);
	lab_free(lab);
}

/* The proxy's epoch is above B's, and B's is above that of the owner, which has returned. */
static void test_relieved_proxy_does_not_shield_a_duplicate_owner(void **state)
{
	struct lab *lab = lab_owned_by_a();
	struct member *a = &lab->nodes[A];

	(void)state;
	vip_set_claim(&a->vip, "c", rd_init("\5zzzzzzz2\1a", 11));
	vip_set_claim(&a->vip, "b", rd_init("\3zzzzzzz1\0", 10));
	vip_update(&a->vip, &a->in, lab->now);
	assert_int_equal(a->vip.state, VIP_BACKUP);
	assert_string_equal(a->vip.owner, "b");
	lab_free(lab);
}

static void test_node_that_cannot_deliver_does_not_declare_the_owner_down(void **state)
{
	struct lab *lab = lab_owned_by_a();

	(void)state;
	view_set(&lab->nodes[B], "bc", "x20");
	assert_string_equal(run(lab, 10 * SEC), "O--");
	assert_int_equal(lab->takeovers, 0);
	lab_free(lab);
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

static void test_better_proxy_relieves_the_current_one(void **state)
{
	struct lab *lab = lab_owned_by_a();

	(void)state;
	crash(&lab->nodes[A]);
	for (size_t i = 0; i < 4; i++) {
		lab->nodes[B].in.is_proxy = i % 2 == 0;
		lab->nodes[C].in.is_proxy = i % 2 == 1;
		views_set(lab, "abc", "r00");
		assert_string_equal(run(lab, SOON), i % 2 ? "--P" : "-P-");
	}
	assert_int_equal(lab->outage, 0);
	lab_free(lab);
}

/* The owner is the only candidate, so a re-election has no other node to offer. */
static void test_reelection_leaves_a_restarting_sole_candidate_alone(void **state)
{
	struct lab *lab = lab_owned_by_a();

	(void)state;
	crash(&lab->nodes[A]);
	lab->nodes[B].in.is_proxy = lab->nodes[B].in.reelect = true;
	views_set(lab, "a", "r00");
	assert_string_equal(run(lab, STEP), "-P-");
	lab_free(lab);
}

/* The restarted owner is ready but does not claim the VIP, and node C is its proxy. */
static void test_node_that_cannot_deliver_does_not_replace_a_proxy(void **state)
{
	static const struct {
		const char *health, *want;
		bool proxy;
	} cases[] = {
		{"010", "-O-", true},
		{"020", "--P", true},
		{"020", "-R-", false}, /* B takes the VIP, and offers it to the healthier A. */
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct lab *lab = lab_owned_by_a();

		crash(&lab->nodes[A]);
		lab->nodes[C].in.is_proxy = cases[i].proxy;
		views_set(lab, "ab", "r00");
		run(lab, SOON);
		views_set(lab, "ab", cases[i].health);
		assert_string_equal(run(lab, CLAIM_WAIT + SOON), cases[i].want);
		lab_free(lab);
	}
}

static void test_conflict_probe(void **state)
{
	struct lab *lab = lab_new();
	struct member *a = &lab->nodes[A];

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

static void test_fault_that_all_nodes_share_moves_nothing(void **state)
{
	struct lab *lab = lab_owned_by_a();

	(void)state;
	views_set(lab, "abc", "222");
	assert_string_equal(run(lab, 10 * SEC), "O--");
	assert_int_equal(lab->takeovers, 0);
	views_set(lab, "abc", "221");
	assert_string_equal(run(lab, SOON), "--O");
	lab_free(lab);
}

static void test_dead_owner_is_replaced_by_a_node_at_risk(void **state)
{
	struct lab *lab = lab_owned_by_a();

	(void)state;
	views_set(lab, "abc", "321");
	assert_string_equal(run(lab, SOON), "--O");
	crash(&lab->nodes[C]);
	views_set(lab, "abc", "31x");
	assert_string_equal(run(lab, STEP), "-O-");
	lab_free(lab);
}

/* The backoff never delays the replacement of an owner that is down or has lost its link. */
static void test_repeated_moves_back_off(void **state)
{
	static const usec_t delays_s[] = {0, 0, 4, 8, 16, 32, 64, 128, 256, 512, 512};
	struct lab *lab = lab_owned_by_a();

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(delays_s); i++) {
		usec_t start = lab->now;

		views_set(lab, "ab", i % 2 ? "020" : "200");
		while (strcmp(run(lab, STEP), i % 2 ? "O--" : "-O-") != 0)
			assert_true(lab->now - start <= delays_s[i] * SEC + SOON);
		assert_true(lab->now - start >= delays_s[i] * SEC - SOON);
	}
	views_set(lab, "ab", "030");
	assert_string_equal(run(lab, SOON), "O--");
	crash(&lab->nodes[A]);
	views_set(lab, "ab", "x20");
	assert_string_equal(run(lab, STEP), "-O-");
	lab_free(lab);
}

static void test_backoff_ends(void **state)
{
	enum { STILL_RUNNING, EXPIRED, REELECTED, NEW_CANDIDATE, NEW_SCORE, CASES };

	(void)state;
	for (int i = 0; i < CASES; i++) {
		struct lab *lab = lab_owned_by_a();

		views_set(lab, "ab", "200");
		run(lab, SOON);
		views_set(lab, "ab", "020");
		assert_string_equal(run(lab, i == EXPIRED ? 12 * SEC + SOON : 11 * SEC), "O--");
		for (size_t j = 0; j < NODES; j++)
			lab->nodes[j].in.reelect = i == REELECTED;
		const char *ranking = i == NEW_CANDIDATE ? "abc" : i == NEW_SCORE ? "AB" : "ab";

		views_set(lab, ranking, "200");
		assert_string_equal(run(lab, SOON), "-O-");
		views_set(lab, ranking, "020");
		assert_string_equal(run(lab, SOON), i == STILL_RUNNING ? "-O-" : "O--");
		lab_free(lab);
	}
}

static void test_vip_without_candidates_is_released(void **state)
{
	struct lab *lab = lab_owned_by_a();

	(void)state;
	views_set(lab, "", "000");
	assert_string_equal(run(lab, STEP), "---");
	assert_null(lab->nodes[A].vip.elected);
	assert_int_equal(lab->nodes[A].vip.reason, MOVE_NO_CANDIDATE);
	lab_free(lab);
}

static void test_successor_that_shuts_down_declines(void **state)
{
	struct lab *lab = lab_owned_by_a();

	(void)state;
	view_set(&lab->nodes[B], "ab", "0x0");
	view_set(&lab->nodes[A], "b", "000");
	assert_string_equal(run(lab, SOON), "R--");
	assert_string_equal(lab->nodes[C].vip.elected, "b");
	lab_free(lab);
}

static void test_backup_names_the_claimant_whatever_it_would_choose(void **state)
{
	struct lab *lab = lab_owned_by_a();

	(void)state;
	view_set(&lab->nodes[C], "b", "000");
	assert_string_equal(run(lab, SOON), "O--");
	assert_string_equal(lab->nodes[C].vip.elected, "a");
	lab_free(lab);
}

static void test_unclaimed_vip_waits_for_better_candidates(void **state)
{
	struct lab *lab = lab_owned_by_a();

	(void)state;
	crash(&lab->nodes[A]);
	lab->nodes[B].in.stale = true;
	assert_string_equal(run(lab, CLAIM_WAIT + CLAIM_SKEW), "---");
	assert_string_equal(run(lab, STEP), "--O");
	lab_free(lab);
}

static void test_better_candidates_are_ranked_by_health_first(void **state)
{
	static const struct {
		const char *ranking, *health;
		unsigned better; /* than node C, apart from the chosen node A */
	} cases[] = {
		{"abc", "000", 1}, {"acb", "000", 0}, {"abc", "010", 0}, {"acb", "001", 1},
		{"abc", "011", 1}, {"abc", "0r0", 0}, {"bac", "000", 1}, {"cab", "000", 0},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct lab *lab = lab_owned_by_a();

		crash(&lab->nodes[A]);
		lab->nodes[B].stalled = true;
		views_set(lab, cases[i].ranking, cases[i].health);
		assert_string_equal(run(lab, CLAIM_WAIT + cases[i].better * CLAIM_SKEW), "---");
		assert_string_equal(run(lab, STEP), "--O");
		lab_free(lab);
	}
}

static void test_unclaimed_vip_is_not_taken_by_an_ineligible_node(void **state)
{
	struct lab *lab = lab_owned_by_a();

	(void)state;
	crash(&lab->nodes[A]);
	views_set(lab, "a", "000");
	assert_string_equal(run(lab, 10 * SEC), "---");
	lab_free(lab);
}

static void test_wait_for_a_claim_restarts_with_each_chosen_node(void **state)
{
	struct lab *lab = lab_owned_by_a();

	(void)state;
	crash(&lab->nodes[A]);
	crash(&lab->nodes[B]);
	views_set(lab, "ac", "000");
	assert_string_equal(run(lab, CLAIM_WAIT - SOON), "---");
	views_set(lab, "bc", "000");
	assert_string_equal(run(lab, CLAIM_WAIT), "---");
	assert_string_equal(run(lab, STEP), "--O");
	lab_free(lab);
}

static void test_restarted_owner_gets_time_to_resume(void **state)
{
	struct lab *lab = lab_owned_by_a();

	(void)state;
	crash(&lab->nodes[A]);
	lab->nodes[B].in.is_proxy = true;
	views_set(lab, "abc", "r00");
	assert_string_equal(run(lab, 10 * SEC), "-P-");
	views_set(lab, "abc", "000");
	assert_string_equal(run(lab, CLAIM_WAIT), "-P-");
	assert_string_equal(run(lab, STEP), "-O-");
	lab_free(lab);
}

static void test_preemption_follows_the_nodes_as_they_start(void **state)
{
	struct lab *lab = lab_cold_started_by_c();

	(void)state;
	starts(lab, B, "bc", "x10");
	assert_string_equal(run(lab, SEC), "--O");
	starts(lab, B, "bc", "x00");
	assert_string_equal(run(lab, START_WAIT - STEP), "--O");
	assert_string_equal(run(lab, STEP + SOON), "-O-");
	assert_int_equal(lab->nodes[B].vip.reason, MOVE_PREEMPTION);
	run(lab, PREEMPTION_PERIOD - START_WAIT - SEC);
	starts(lab, A, "abc", "000");
	assert_string_equal(run(lab, START_WAIT + SOON), "O--");
	assert_int_equal(lab->outage, 0);
	lab_free(lab);
}

/* The successor may have announced the VIP before its claim arrives. */
static void test_better_node_does_not_call_off_a_preemption(void **state)
{
	(void)state;
	for (int fails = 0; fails <= 1; fails++) {
		struct lab *lab = lab_cold_started_by_c();

		starts(lab, B, "bc", "x00");
		lab->nodes[B].stalled = true;
		assert_string_equal(run(lab, START_WAIT + SOON), "--R");
		starts(lab, A, "abc", fails ? "0x0" : "000");
		assert_string_equal(run(lab, SOON), fails ? "--O" : "--R");
		lab_free(lab);
	}
}

static void test_preemption_is_limited(void **state)
{
	enum {
		PREEMPTS,
		TOO_LATE,
		NEW_ENDPOINT,
		AT_RISK,
		OWNER_AT_RISK,
		OFF_SUBNET,
		RESUMED,
		CASES
	};

	(void)state;
	for (int i = 0; i < CASES; i++) {
		struct lab *lab = lab_cold_started_by_c();
		struct member *c = &lab->nodes[C];

		if (i == RESUMED) {
			vip_reset(&c->vip);
			c->in.last_owner = "c";
			c->dirty = true;
		}
		run(lab, i == TOO_LATE ? PREEMPTION_PERIOD - SOON : SEC);
		starts(lab, A, "ac", i == AT_RISK ? "1x1" : i == OWNER_AT_RISK ? "0x1" : "0x0");
		c->since[A] -= i == NEW_ENDPOINT ? 2 * START_WAIT : 2 * START_WAIT - 1;
		c->since[C] = c->since[A];
		c->in_subnet = i == OFF_SUBNET ? "c" : "ac";
		assert_string_equal(run(lab, SOON), i == PREEMPTS ? "O--" : "--O");
		lab_free(lab);
	}
}

/* In a cold start, a Service's pods restart too, and may return long after the last speaker. */
static void test_preemption_outlasts_a_lack_of_endpoints(void **state)
{
	(void)state;
	for (int late = 0; late <= 1; late++) {
		struct lab *lab = lab_cold_started_by_c();

		run(lab, late ? PREEMPTION_PERIOD : SEC);
		starts(lab, A, "", "0x0");
		assert_string_equal(run(lab, 3 * START_WAIT), "---");
		views_set(lab, "ac", "0x0");
		assert_string_equal(run(lab, CLAIM_WAIT + SOON), late ? "--O" : "O--");
		lab_free(lab);
	}
}

/* The last owner's kernel replies, but its speaker starts only after another node has taken over.
 */
static void test_late_owner_preempts_only_after_a_boot(void **state)
{
	(void)state;
	for (int booted = 0; booted <= 1; booted++) {
		struct lab *lab = lab_new();
		struct member *c = &lab->nodes[C];

		for (size_t i = 0; i < NODES; i++)
			lab->nodes[i].in.cold_start = lab->nodes[i].stalled = true;
		c->stalled = false;
		c->in.last_owner = "a";
		c->in.is_proxy = true;
		c->in.just_booted = booted;
		views_set(lab, "ac", "rx0");
		assert_string_equal(run(lab, START_WAIT), "--P");
		views_set(lab, "ac", "xx0");
		assert_string_equal(run(lab, SEC), "--O");
		starts(lab, A, "ac", "0x0");
		assert_string_equal(run(lab, START_WAIT + SOON), booted ? "O--" : "--O");
		lab_free(lab);
	}
}

static void test_failover_ends_the_preemption(void **state)
{
	struct lab *lab = lab_cold_started_by_c();

	(void)state;
	starts(lab, A, "ac", "0x0");
	assert_string_equal(run(lab, START_WAIT + SOON), "O--");
	views_set(lab, "ac", "2x0");
	assert_string_equal(run(lab, SOON), "--O");
	starts(lab, A, "ac", "0x0");
	assert_string_equal(run(lab, 20 * SEC), "--O");
	starts(lab, B, "bac", "000");
	assert_string_equal(run(lab, 2 * START_WAIT), "--O");
	lab_free(lab);
}

/* The last speaker without heartbeats leaves before its replacement is ready. */
static void test_preemption_after_the_hash_election(void **state)
{
	struct lab *lab = lab_owned_by_a();

	(void)state;
	for (size_t i = 0; i < NODES; i++)
		lab->nodes[i].in.hash_only = true;
	views_set(lab, "abc", "000");
	assert_string_equal(run(lab, 2 * PREEMPTION_PERIOD), "O--");
	crash(&lab->nodes[A]);
	views_set(lab, "cb", "x00");
	assert_string_equal(run(lab, SOON), "--O");
	assert_int_equal(lab->nodes[C].vip.reason, MOVE_OWNER_DOWN);
	for (size_t i = 0; i < NODES; i++)
		lab->nodes[i].in.hash_only = false;
	starts(lab, A, "acb", "000");
	assert_string_equal(run(lab, START_WAIT + SOON), "O--");
	lab_free(lab);
}

static void test_owner_without_an_ip_in_the_subnet_is_probed(void **state)
{
	(void)state;
	for (unsigned result = 0; result <= VIP_PROBE_IN_USE; result++) {
		struct lab *lab = lab_owned_by_a();
		struct member *b = &lab->nodes[B];

		b->in_subnet = lab->nodes[C].in_subnet = "bc";
		views_set(lab, "abc", "000");
		assert_string_equal(run(lab, SEC), "O--");
		assert_int_equal(b->probes, 1);
		vip_probe_finished(&b->vip, result, lab->now);
		b->dirty = true;
		assert_string_equal(run(lab, SOON), result == VIP_PROBE_NO_REPLY ? "-O-" : "O--");
		assert_string_equal(run(lab, 60 * SEC),
				    result == VIP_PROBE_NO_REPLY ? "-O-" : "O--");
		assert_int_equal(b->probes, result == VIP_PROBE_NOT_SENT ? 2 : 1);
		assert_int_equal(lab->nodes[C].probes, 0);
		lab_free(lab);
	}
}

static void test_owner_is_not_probed_without_a_better_node(void **state)
{
	static const struct {
		const char *ranking, *health, *in_subnet;
		bool stale, hash_only;
	} cases[] = {
		{"abc", "000", ""},
		{"abc", "000", "ab"},
		{"abc", "010", "b"},
		{"abc", "0x0", "b"},
		{"ac", "000", "b"},
		{"Abc", "000", "b"},
		{"abc", "000", "b", .stale = true},
		{"abc", "000", "b", .hash_only = true},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct lab *lab = lab_owned_by_a();
		struct member *b = &lab->nodes[B];

		view_set(b, cases[i].ranking, cases[i].health);
		b->in_subnet = cases[i].in_subnet;
		b->in.stale = cases[i].stale;
		b->in.hash_only = cases[i].hash_only;
		run(lab, SEC);
		assert_int_equal(b->probes, 0);
		lab_free(lab);
	}
}

static void test_probe_of_a_restarting_owner_is_no_evidence(void **state)
{
	struct lab *lab = lab_owned_by_a();
	struct member *b = &lab->nodes[B];

	(void)state;
	b->in_subnet = "b";
	b->dirty = true;
	assert_string_equal(run(lab, SOON), "O--");
	crash(&lab->nodes[A]);
	views_set(lab, "abc", "r00");
	vip_probe_finished(&b->vip, VIP_PROBE_NO_REPLY, lab->now);
	assert_string_equal(run(lab, SOON), "---");
	lab->nodes[A].in.last_owner = "a";
	starts(lab, A, "abc", "000");
	assert_string_equal(run(lab, 10 * SEC), "O--");
	assert_int_equal(b->probes, 2);
	lab_free(lab);
}

static void test_silent_peers_agree_on_one_owner(void **state)
{
	/* Node c exchanges no claims with the others. */
	static const struct {
		const char *owner, *ranking, *want;
	} cases[] = {
		{"a", "abc", "O--"}, {"b", "acb", "-O-"}, {"c", "cab", "--O"},
		{"a", "cab", "--O"}, {"c", "acb", "O--"}, {"c", "ab", "O--"},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct lab *lab = lab_new();

		views_set(lab, cases[i].owner, "000");
		run(lab, SOON);
		views_set(lab, cases[i].ranking, "00s");
		view_set(&lab->nodes[C], cases[i].ranking, "ss0");
		assert_string_equal(run(lab, CLAIM_WAIT + SOON), cases[i].want);
		assert_string_equal(run(lab, 30 * SEC), cases[i].want);
		assert_int_equal(lab->outage, 0);
		lab_free(lab);
	}
}

static void test_silent_sole_candidate_is_presumed_to_own_the_vip(void **state)
{
	struct lab *lab = lab_new();
	struct member *a = &lab->nodes[A];

	(void)state;
	lab->nodes[B].stalled = lab->nodes[C].stalled = true;
	view_set(a, "bc", "0xs");
	assert_string_equal(run(lab, 10 * SEC), "---");
	assert_string_equal(a->vip.elected, "c");
	assert_string_equal(a->vip.owner, "c");
	lab_free(lab);
}

static void test_earlier_announcement_does_not_end_a_release(void **state)
{
	struct lab *lab = lab_new();
	struct member *a = &lab->nodes[A];

	(void)state;
	a->in.hash_only = lab->nodes[B].stalled = lab->nodes[C].stalled = true;
	vip_announcement_heard(&a->vip);
	assert_string_equal(run(lab, SOON), "O--");
	view_set(a, "ba", "000");
	assert_string_equal(run(lab, SOON), "R--");
	assert_string_equal(a->vip.owner, "a");
	lab_free(lab);
}

static void test_hash_election_releases_for_a_bounded_time(void **state)
{
	struct lab *lab = lab_owned_by_a();
	struct member *a = &lab->nodes[A];

	(void)state;
	a->in.hash_only = lab->nodes[B].stalled = lab->nodes[C].stalled = true;
	view_set(a, "ba", "000");
	assert_string_equal(run(lab, STEP), "R--");
	a->dirty = true;
	assert_string_equal(run(lab, CLAIM_WAIT - STEP), "R--");
	assert_int_equal(a->vip.reason, MOVE_HASH);
	assert_string_equal(run(lab, STEP), "---");
	view_set(a, "a", "000");
	assert_string_equal(run(lab, STEP), "O--");
	assert_int_equal(a->vip.reason, MOVE_OWNER_INELIGIBLE);
	assert_string_equal(a->vip.previous, "b");
	view_set(a, "", "000");
	assert_string_equal(run(lab, STEP), "---");
	assert_int_equal(a->vip.reason, MOVE_NO_CANDIDATE);
	lab_free(lab);
}

static void test_hash_election_probes_unless_metallb_had_the_vip(void **state)
{
	(void)state;
	for (int i = 0; i < 4; i++) {
		struct lab *lab = lab_new();
		struct member *a = &lab->nodes[A];
		bool yields = i & 1, was_owned = i & 2;

		a->in.hash_only = lab->nodes[B].stalled = lab->nodes[C].stalled = true;
		a->in.yield_on_conflict = yields;
		view_set(a, was_owned ? "ba" : "", "000");
		run(lab, STEP);
		view_set(a, "ab", "000");
		assert_string_equal(run(lab, STEP), yields ? "V--" : "O--");
		assert_int_equal(a->vip.reason, was_owned ? MOVE_HASH : MOVE_UNOWNED);
		assert_int_equal(a->probes, yields || !was_owned);
		lab_free(lab);
	}
}

static void test_unverified_vip_is_probed_by_the_next_node(void **state)
{
	struct lab *lab = lab_new();

	(void)state;
	for (size_t i = 0; i < NODES; i++)
		lab->nodes[i].in.yield_on_conflict = true;
	assert_string_equal(run(lab, SOON), "V--");
	views_set(lab, "b", "000");
	assert_string_equal(run(lab, SOON), "-V-");
	vip_probe_finished(&lab->nodes[B].vip, VIP_PROBE_IN_USE, lab->now);
	views_set(lab, "b", "000");
	assert_string_equal(run(lab, SOON), "-C-");
	views_set(lab, "c", "000");
	assert_string_equal(run(lab, SOON), "--V");
	lab_free(lab);
}

/* All nodes have seen the VIP's allocation, and A has started its probe. */
static struct lab *lab_with_new_vip(void)
{
	struct lab *lab = lab_new();

	for (size_t i = 0; i < NODES; i++) {
		lab->nodes[i].in.is_new = true;
		lab->nodes[i].in.first_announcement = lab->now + RULES_WAIT;
	}
	assert_string_equal(run(lab, STEP), "---");
	for (size_t i = 0; i < NODES; i++)
		assert_int_equal(lab->nodes[i].probes, i == A);
	assert_false(vip_probes_owner(&lab->nodes[A].vip));
	return lab;
}

static void probe_finish(struct lab *lab, size_t i, enum vip_probe_result result)
{
	vip_probe_finished(&lab->nodes[i].vip, result, lab->now);
	lab->nodes[i].dirty = true;
}

/* As in a speaker that has just started, or that has many VIPs to probe. */
static void test_new_vip_waits_for_a_late_probe(void **)
{
	for (int in_use = 0; in_use <= 1; in_use++) {
		struct lab *lab = lab_with_new_vip();

		assert_string_equal(run(lab, 2 * RULES_WAIT), "V--");
		probe_finish(lab, A, in_use ? VIP_PROBE_IN_USE : VIP_PROBE_AMBIGUOUS);
		run(lab, STEP);
		assert_int_equal(lab->nodes[A].vip.state, in_use ? VIP_CONFLICT : VIP_OWNER);
		lab_free(lab);
	}
}

static void test_new_vip_is_not_delayed_by_its_probe(void **state)
{
	static const enum vip_probe_result results[] = {VIP_PROBE_NOT_SENT, VIP_PROBE_NO_REPLY,
							VIP_PROBE_REPLY, VIP_PROBE_AMBIGUOUS};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(results); i++) {
		struct lab *lab = lab_with_new_vip();

		probe_finish(lab, A, results[i]);
		assert_string_equal(run(lab, RULES_WAIT - STEP), "---");
		assert_string_equal(run(lab, STEP), "O--");
		assert_int_equal(lab->nodes[A].probes, 1);
		probe_finish(lab, A, VIP_PROBE_IN_USE); /* too late */
		assert_string_equal(run(lab, 2 * PROBE_RETRY), "O--");
		lab_free(lab);
	}
}

static void test_successor_keeps_yielding_a_new_vip(void **state)
{
	struct lab *lab = lab_with_new_vip();

	(void)state;
	probe_finish(lab, A, VIP_PROBE_IN_USE);
	assert_string_equal(run(lab, SOON), "C--");
	assert_string_equal(run(lab, 2 * PROBE_RETRY), "C--");
	probe_finish(lab, A, VIP_PROBE_NOT_SENT);
	assert_string_equal(run(lab, SOON), "C--");
	crash(&lab->nodes[A]);
	views_set(lab, "bc", "x00");
	assert_string_equal(run(lab, SOON), "-C-");
	views_set(lab, "c", "x00");
	assert_string_equal(run(lab, SOON), "--C");
	assert_int_equal(lab->takeovers, 0);
	assert_int_equal(lab->nodes[C].probes, 1);
	probe_finish(lab, C, VIP_PROBE_NO_REPLY);
	assert_string_equal(run(lab, SOON), "--O");
	lab_free(lab);
}

/* B has restarted or has an earlier version. Once B has served the VIP, no node yields it. */
static void test_served_vip_is_no_longer_new(void **state)
{
	struct lab *lab = lab_with_new_vip();

	(void)state;
	lab->nodes[B].in.is_new = false;
	probe_finish(lab, A, VIP_PROBE_IN_USE);
	assert_string_equal(run(lab, 2 * PROBE_RETRY), "C--");
	views_set(lab, "b", "000");
	assert_string_equal(run(lab, SOON), "-O-");
	probe_finish(lab, A, VIP_PROBE_IN_USE);
	crash(&lab->nodes[B]);
	views_set(lab, "ac", "0x0");
	assert_string_equal(run(lab, STEP), "O--");
	lab_free(lab);
}

static void test_hash_election_ends_the_yielding_of_a_new_vip(void **state)
{
	struct lab *lab = lab_with_new_vip();

	(void)state;
	probe_finish(lab, A, VIP_PROBE_IN_USE);
	assert_string_equal(run(lab, SOON), "C--");
	for (size_t i = 0; i < NODES; i++)
		lab->nodes[i].in.hash_only = lab->nodes[i].dirty = true;
	assert_string_equal(run(lab, SOON), "O--");
	lab_free(lab);
}

static void test_late_confirmation_does_not_make_a_majority(void **state)
{
	(void)state;
	for (int late = 0; late < 2; late++) {
		struct lab *lab = lab_owned_by_a();
		struct member *b = &lab->nodes[B];

		views_set(lab, "bc", "x00");
		view_set(&lab->nodes[A], "a", "0xx");
		b->in.quorum = QUORUM_HALF;
		run(lab, late ? CLAIM_WAIT : CLAIM_WAIT - STEP);
		b->in.confirmed = b->dirty = true;
		run(lab, STEP);
		views_set(lab, "abc", "000");
		assert_string_equal(run(lab, SOON), late ? "O--" : "-O-");
		lab_free(lab);
	}
}

static void test_claim_encoding(void **state)
{
	static const struct {
		enum vip_state state;
		const char *value;
		size_t len;
	} cases[] = {
		{VIP_BACKUP, "", 0},
		{VIP_PROBING, "\1epoch678\0", 10},
		{VIP_CONFLICT, "\2epoch678\0", 10},
		{VIP_OWNER, "\3epoch678\0", 10},
		{VIP_RELEASING, "\4epoch678\1b\7", 12},
		{VIP_PROXY, "\5epoch678\1b", 11},
	};
	char name[NODE_NAME_MAX + 1] = "b";
	struct vip v = {.reason = MOVE_PREFERRED, .elected = name, .epoch = 0x65706f6368363738};
	struct vip peer = {0};
	uint8_t data[VIP_CLAIM_MAX];

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		v.state = cases[i].state;
		assert_int_equal(vip_encode_claim(&v, data), cases[i].len);
		assert_memory_equal(data, cases[i].value, cases[i].len);
	}
	memset(name, 'n', NODE_NAME_MAX);
	v.state = VIP_RELEASING;
	vip_set_claim(&peer, "a", rd_init(data, vip_encode_claim(&v, data)));
	assert_int_equal(peer.n_claims, 1);
	assert_string_equal(peer.claims[0].subject, name);
	vip_fini(&peer);
}

static void test_owner_announces_again_only_after_a_duplicate_owner(void **state)
{
	(void)state;
	for (unsigned i = 0; i < VIP_STATE_COUNT * VIP_STATE_COUNT * VIP_STATE_COUNT; i++) {
		uint8_t before[11] = {(uint8_t)(i % VIP_STATE_COUNT)};
		uint8_t after[11] = {(uint8_t)(i / VIP_STATE_COUNT % VIP_STATE_COUNT)};
		struct vip v = {.state = i / VIP_STATE_COUNT / VIP_STATE_COUNT};

		assert_false(vip_set_claim(&v, "a", rd_init(before, sizeof(before))));
		assert_int_equal(vip_set_claim(&v, "a", rd_init(after, sizeof(after))),
				 v.state == VIP_OWNER && *before == VIP_OWNER &&
					 *after != VIP_OWNER);
		vip_fini(&v);
	}
}

static void test_claim_decoding(void **state)
{
	static const struct {
		const char *value;
		size_t len;
		bool valid;
	} cases[] = {
		{"\3epoch678\0", 10, true},     {"\3epoch678", 9, false},
		{"\0epoch678\0", 10, false},    {"\6epoch678\0", 10, true},
		{"\4epoch678\1b\17", 12, true}, {"\4epoch678\1b\20", 12, true},
		{"\4epoch678\1b", 11, false},   {"\5epoch678\1\0", 11, false},
	};
	struct vip v = {0};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		vip_set_claim(&v, "a", rd_init(cases[i].value, cases[i].len));
		assert_int_equal(v.n_claims, cases[i].valid);
	}
	vip_fini(&v);
}

/* The state of a claim outranks its epoch, in whichever order the claims arrive. */
static void test_strongest_claim_wins_within_an_epoch(void **state)
{
	static const char *const claims[] = {"\5epoch111\1b", "\4epoch111\1b\1", "\3epoch111\0"};
	static const size_t lengths[] = {11, 12, 10};

	(void)state;
	for (size_t i = 0; i < 4; i++) {
		struct lab *lab = lab_new();
		struct member *a = &lab->nodes[A];
		size_t weak = i / 2, order[] = {weak + i % 2, weak + 1 - i % 2};

		for (size_t j = 0; j < 2; j++)
			vip_set_claim(&a->vip, order[j] == weak ? "b" : "c",
				      rd_init(claims[order[j]], lengths[order[j]]));
		vip_update(&a->vip, &a->in, lab->now);
		assert_string_equal(a->vip.owner, "c");
		lab_free(lab);
	}
}

static void test_probe_results(void **state)
{
	(void)state;
	assert_int_equal(vip_probe_result_of(&(struct responder_probe){0}), VIP_PROBE_NOT_SENT);
	assert_int_equal(vip_probe_result_of(&(struct responder_probe){.sent = true}),
			 VIP_PROBE_NO_REPLY);
	assert_int_equal(vip_probe_result_of(&(struct responder_probe){.replied = true}),
			 VIP_PROBE_REPLY);
	assert_int_equal(
		vip_probe_result_of(&(struct responder_probe){.replied = true, .in_use = true}),
		VIP_PROBE_IN_USE);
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

/* B lacks the configuration, and no third node sends a claim that would cause an update. */
static void test_vip_returns_from_a_successor_that_never_claims_it(void **state)
{
	(void)state;
	for (int probing = 0; probing <= 1; probing++) {
		struct lab *lab = lab_new();
		const char *claimed = probing ? "V--" : "O--";

		lab->nodes[A].in.yield_on_conflict = probing;
		lab->nodes[B].stalled = lab->nodes[C].stalled = true;
		assert_string_equal(run(lab, SOON), claimed);
		views_set(lab, "Ba", "00x");
		if (!probing)
			assert_string_equal(run(lab, CLAIM_WAIT), "R--");
		assert_string_equal(run(lab, CLAIM_WAIT), "---");
		assert_string_equal(run(lab, SOON), claimed);
		lab_free(lab);
	}
}

static void inputs_randomize(struct member *n, const struct random_source *random)
{
	static const char *const rankings[] = {"",   "a",   "b",   "ab",  "ba", "Ab",
					       "Ba", "abc", "cba", "Bac", "Cab"};
	static const char *const healths[] = {"000", "000", "00x", "00x", "x00", "0x0", "r00",
					      "0r0", "s00", "0s0", "200", "030", "0b0"};
	const char *ranking = rankings[random_below(random, ARRAY_SIZE(rankings))];

	view_set(n, ranking, healths[random_below(random, ARRAY_SIZE(healths))]);
	n->in.is_proxy = random_below(random, 2);
	n->in.reelect = random_below(random, 8) == 0;
	n->in.stale = random_below(random, 8) == 0;
	n->in.hash_only = random_below(random, 16) == 0;
}

/* Runs the updates that are due, and reports whether an extra one has an effect. */
static bool has_lost_wakeup(struct member *n, usec_t now)
{
	for (int updates = 0; n->vip.deadline <= now; updates++) {
		assert_true(updates < VIP_STATE_COUNT);
		vip_update(&n->vip, &n->in, now++);
	}
	struct vip before = n->vip;

	/* A takeover is not at rest until the previous owner has withdrawn its claim. */
	if ((before.state == VIP_OWNER || before.state == VIP_PROBING) && before.n_claims > 0)
		return false;
	vip_update(&n->vip, &n->in, now);
	return n->vip.state != before.state || n->vip.deadline < before.deadline;
}

/* Two or three nodes have random, different views. */
static void test_no_lost_wakeup(void **state)
{
	uint32_t seeds = getenv("METALLB_SOAK") ? 20000 : 30;

	(void)state;
	for (uint32_t seed = 1; seed <= seeds; seed++) {
		struct random_source random = {random_fill, &(uint32_t){seed}};
		struct lab *lab = lab_new();
		uint32_t n_nodes = 2 + seed % 2;

		for (size_t i = 0; i < NODES; i++) {
			lab->nodes[i].stalled = i >= n_nodes;
			lab->nodes[i].in.yield_on_conflict = seed % 3 == 0;
			lab->nodes[i].in.is_new = seed % 3 == 1;
		}
		for (int step = 0; step < 20; step++) {
			inputs_randomize(&lab->nodes[random_below(&random, n_nodes)], &random);
			run(lab, (1 + random_below(&random, 500)) * STEP);
			for (size_t i = 0; i < n_nodes; i++)
				if (has_lost_wakeup(&lab->nodes[i], lab->now))
					fail_msg("seed %u, step %d: node %s in %s", seed, step,
						 names[i], lab->states);
		}
		lab_free(lab);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_design_document_has_the_same_table),
		cmocka_unit_test(test_every_row_is_reachable_and_every_situation_is_covered),
		cmocka_unit_test(test_elect),
		cmocka_unit_test(test_new_vip_is_not_delayed_by_its_probe),
		cmocka_unit_test(test_new_vip_waits_for_a_late_probe),
		cmocka_unit_test(test_successor_keeps_yielding_a_new_vip),
		cmocka_unit_test(test_served_vip_is_no_longer_new),
		cmocka_unit_test(test_hash_election_ends_the_yielding_of_a_new_vip),
		cmocka_unit_test(test_failover_without_preemption_until_requested),
		cmocka_unit_test(test_speakers_that_start_together_wait),
		cmocka_unit_test(test_handover_against_the_successors_ranking),
		cmocka_unit_test(test_only_a_requested_release_is_never_canceled),
		cmocka_unit_test(test_reelection_applies_only_once),
		cmocka_unit_test(test_release_waits_for_a_busy_successor),
		cmocka_unit_test(test_busy_node_is_not_overdue),
		cmocka_unit_test(test_busy_owner_is_probed_again),
		cmocka_unit_test(test_release_times_out),
		cmocka_unit_test(test_duplicate_owners_after_a_partition),
		cmocka_unit_test(test_unplugged_owner_yields_to_any_takeover),
		cmocka_unit_test(test_epoch_is_lowered_once_for_each_loss_of_the_link),
		cmocka_unit_test(test_only_a_takeover_by_a_half_is_confirmed_and_only_once),
		cmocka_unit_test(test_successor_outranks_a_node_that_missed_the_handover),
		cmocka_unit_test(test_half_that_receives_keeps_the_vip),
		cmocka_unit_test(test_relieved_proxy_does_not_shield_a_duplicate_owner),
		cmocka_unit_test(test_release_outranks_an_older_owner),
		cmocka_unit_test(test_proxy_outranks_the_takeover_of_a_minority),
		cmocka_unit_test(test_proxy_does_not_yield_to_the_claim_that_it_outranks),
		cmocka_unit_test(test_node_that_cannot_deliver_does_not_declare_the_owner_down),
		cmocka_unit_test(test_simultaneous_claims_are_resolved_by_name),
		cmocka_unit_test(test_backoff_damps_lasting_disagreement),
		cmocka_unit_test(test_unclaimed_vip_goes_to_the_next_candidate),
		cmocka_unit_test(test_unclaimed_vip_avoids_an_impaired_node),
		cmocka_unit_test(test_stale_node_does_not_preempt),
		cmocka_unit_test(test_proxy_bridges_a_restart),
		cmocka_unit_test(test_missing_proxy_is_replaced),
		cmocka_unit_test(test_better_proxy_relieves_the_current_one),
		cmocka_unit_test(test_reelection_leaves_a_restarting_sole_candidate_alone),
		cmocka_unit_test(test_node_that_cannot_deliver_does_not_replace_a_proxy),
		cmocka_unit_test(test_conflict_probe),
		cmocka_unit_test(test_hash_election_ignores_owner_and_health),
		cmocka_unit_test(test_fault_that_all_nodes_share_moves_nothing),
		cmocka_unit_test(test_dead_owner_is_replaced_by_a_node_at_risk),
		cmocka_unit_test(test_repeated_moves_back_off),
		cmocka_unit_test(test_backoff_ends),
		cmocka_unit_test(test_vip_without_candidates_is_released),
		cmocka_unit_test(test_successor_that_shuts_down_declines),
		cmocka_unit_test(test_backup_names_the_claimant_whatever_it_would_choose),
		cmocka_unit_test(test_unclaimed_vip_waits_for_better_candidates),
		cmocka_unit_test(test_better_candidates_are_ranked_by_health_first),
		cmocka_unit_test(test_unclaimed_vip_is_not_taken_by_an_ineligible_node),
		cmocka_unit_test(test_wait_for_a_claim_restarts_with_each_chosen_node),
		cmocka_unit_test(test_restarted_owner_gets_time_to_resume),
		cmocka_unit_test(test_preemption_follows_the_nodes_as_they_start),
		cmocka_unit_test(test_better_node_does_not_call_off_a_preemption),
		cmocka_unit_test(test_preemption_is_limited),
		cmocka_unit_test(test_preemption_outlasts_a_lack_of_endpoints),
		cmocka_unit_test(test_late_owner_preempts_only_after_a_boot),
		cmocka_unit_test(test_failover_ends_the_preemption),
		cmocka_unit_test(test_preemption_after_the_hash_election),
		cmocka_unit_test(test_owner_without_an_ip_in_the_subnet_is_probed),
		cmocka_unit_test(test_owner_is_not_probed_without_a_better_node),
		cmocka_unit_test(test_probe_of_a_restarting_owner_is_no_evidence),
		cmocka_unit_test(test_silent_peers_agree_on_one_owner),
		cmocka_unit_test(test_silent_sole_candidate_is_presumed_to_own_the_vip),
		cmocka_unit_test(test_earlier_announcement_does_not_end_a_release),
		cmocka_unit_test(test_hash_election_releases_for_a_bounded_time),
		cmocka_unit_test(test_hash_election_probes_unless_metallb_had_the_vip),
		cmocka_unit_test(test_unverified_vip_is_probed_by_the_next_node),
		cmocka_unit_test(test_late_confirmation_does_not_make_a_majority),
		cmocka_unit_test(test_claim_encoding),
		cmocka_unit_test(test_owner_announces_again_only_after_a_duplicate_owner),
		cmocka_unit_test(test_claim_decoding),
		cmocka_unit_test(test_strongest_claim_wins_within_an_epoch),
		cmocka_unit_test(test_probe_results),
		cmocka_unit_test(test_make_before_break),
		cmocka_unit_test(test_vip_returns_from_a_successor_that_never_claims_it),
		cmocka_unit_test(test_no_lost_wakeup),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
