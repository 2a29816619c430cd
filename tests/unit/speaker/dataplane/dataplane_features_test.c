/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests when the data plane builds, keeps or removes each table, and which problems it reports.
 */
#include "speaker/dataplane/client/features.h"

#include <errno.h>

#include "metallb/json.h"
#include "metallb/xalloc.h"
#include "tests/unit/support/helpers.h"

#define MS    USEC_PER_MSEC
#define S     USEC_PER_SEC
#define START (100 * S)

static const char *const dead[] = {"node2"};
static const struct dataplane_view all_alive, one_dead = {.dead = {dead, 1}};
static const struct kernel_status healthy;

/*
 * Returns one letter per table (bypass, VIPs, flows, spread, return): Update, Remove, or "-" to
 * keep.
 */
static const char *actions(struct features *f, bool synced, usec_t now)
{
	static const char letters[] = {
		[FEATURE_KEEP] = '-', [FEATURE_UPDATE] = 'U', [FEATURE_REMOVE] = 'R'};
	static char text[FEATURE_COUNT + 1];

	for (enum feature_id id = 0; id < FEATURE_COUNT; id++)
		text[id] = letters[features_next(f, id, synced, now)];
	return text;
}

static void update_all(struct features *f, usec_t now)
{
	for (enum feature_id id = 0; id < FEATURE_COUNT; id++)
		features_updated(f, id, NULL, now);
}

/* Returns the state after a first pass at START that installed all tables. */
static struct features running(const struct dataplane_view *v)
{
	struct features f;

	features_init(&f, DATAPLANE_FULL, FLOWS_ALWAYS);
	assert_int_equal(f.due, 0);
	features_set_kernel(&f, &healthy, START);
	features_set_nodes(&f, v, true, START);
	assert_string_equal(actions(&f, false, START), "UUUUU");
	update_all(&f, START);
	features_end_pass(&f, START, START);
	assert_string_equal(actions(&f, true, START), "-----");
	assert_int_equal(f.due, START + S);
	return f;
}

static const char *problems(const struct features *f, bool spreads)
{
	static char text[1024];
	_cleanup_(buf_fini) struct buf b = {0};
	_cleanup_(json_putp) json_object *list = json_new("[]");

	features_append_problems(f, spreads, list);
	if (f->items[FEATURE_RETURN].error)
		features_append_return_problem(f, "", list);
	json_for_each (list, item)
		buf_printf(&b, "%s%s: %s", b.len > 0 ? "\n" : "", kube_json_str(item, "feature"),
			   kube_json_str(item, "message"));
	snprintf(text, sizeof(text), "%s", buf_str(&b));
	return text;
}

static void test_inputs(void **state)
{
	static const struct {
		const struct dataplane_view *view;
		enum dataplane_input input;
		const char *actions;
		usec_t due;
	} cases[] = {
		{&all_alive, DATAPLANE_NODES, "-----", 0},
		{&all_alive, DATAPLANE_OBJECTS, "UUUUU", START + 20 * MS},
		{&all_alive, DATAPLANE_DECISIONS, "UUU-U", START + 20 * MS},
		{&all_alive, DATAPLANE_SHARES, "---U-", START + 20 * MS},
		{&all_alive, DATAPLANE_ENDPOINTS, "--U--", START + 20 * MS},
		{&one_dead, DATAPLANE_ENDPOINTS, "U-U--", START + 20 * MS},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct features f = running(cases[i].view);

		features_changed(&f, cases[i].input, START);
		features_changed(&f, cases[i].input, START + MS); /* does not postpone the pass */
		assert_string_equal(actions(&f, true, START), cases[i].actions);
		assert_int_equal(f.due, cases[i].due);
	}
}

static void test_object_kinds(void **state)
{
	(void)state;
	for (enum api_kind kind = 0; kind < API_KIND_COUNT; kind++) {
		struct features f = running(&one_dead);
		const char *others = kind == API_ENDPOINTSLICE ? "U-U--" : "-----";
		enum dataplane_input input;

		if (features_input_of(kind, &input))
			features_changed(&f, input, START);
		assert_string_equal(actions(&f, true, START),
				    kind == API_SERVICE || kind == API_NODE || kind == API_POD
					    ? "UUUUU"
					    : others);
	}
}

static void test_node_changes_and_repair(void **state)
{
	struct features f = running(&all_alive);

	(void)state;
	features_set_nodes(&f, &all_alive, true, START);
	assert_string_equal(actions(&f, true, START), "-----");
	assert_string_equal(actions(&f, false, START), "UUUUU");
	features_invalidate(&f, FEATURE_FLOWS);
	assert_string_equal(actions(&f, true, START), "--U--");
	features_set_nodes(&f, &one_dead, true, START);
	assert_string_equal(actions(&f, true, START), "UUUUU");
}

/* A slow pass delays the next one, unless that one is part of a failover. */
static void test_pause(void **state)
{
	struct features f = running(&all_alive);

	(void)state;
	features_end_pass(&f, START, START + 10 * MS);
	features_changed(&f, DATAPLANE_OBJECTS, START + 10 * MS);
	assert_int_equal(f.due, START + 200 * MS);
	features_changed(&f, DATAPLANE_SHARES, START + 10 * MS);
	assert_int_equal(f.due, START + 30 * MS);
	features_changed(&f, DATAPLANE_NODES, START + 10 * MS);
	assert_int_equal(f.due, 0);

	features_end_pass(&f, START, START + 100 * MS);
	features_changed(&f, DATAPLANE_OBJECTS, START + 100 * MS);
	assert_int_equal(f.due, START + S);
}

/* A new speaker keeps its predecessor's tables until it knows the other nodes. */
static void test_startup(void **state)
{
	struct features f;

	(void)state;
	features_init(&f, DATAPLANE_FULL, FLOWS_ALWAYS);
	features_set_kernel(&f, &healthy, START);
	features_set_nodes(&f, &all_alive, false, START);
	assert_string_equal(actions(&f, false, START), "-U--U");
	assert_string_equal(actions(&f, true, START), "UUUUU");
	features_set_nodes(&f, &one_dead, false, START + 10 * S - 1);
	assert_string_equal(actions(&f, false, START), "UU--U");
	features_set_nodes(&f, &all_alive, false, START + 10 * S);
	assert_string_equal(actions(&f, false, START), "UUUUU");

	/* A node that joins later does not suspend repairs. */
	f = running(&all_alive);
	features_set_nodes(&f, &all_alive, false, START + 1);
	assert_string_equal(actions(&f, false, START), "UUUUU");
}

/* The evidence may be wrong, so the rules stay and no traffic moves. */
static void test_bypassed_by_ebpf(void **state)
{
	struct features f = running(&all_alive);

	(void)state;
	for (int poll = 1; poll <= 15; poll++) {
		assert_string_equal(problems(&f, true), "");
		features_set_kernel(&f, &(struct kernel_status){.proxy_replaced = true},
				    START + poll * S);
	}
	assert_non_null(strstr(problems(&f, true), "KeepConnections: Cilium's eBPF proxy"));
	assert_string_equal(actions(&f, true, START), "-----");
	assert_false(features_is_lost(&f, FEATURE_RETURN));
	features_set_kernel(&f, &(struct kernel_status){.translates = true}, START);
	assert_non_null(strstr(problems(&f, true), "DataPlane: an eBPF proxy"));
	features_set_kernel(&f, &healthy, START);
	assert_string_equal(problems(&f, true), "");
	features_set_kernel(&f, &(struct kernel_status){.proxy_problem = "eBPF"}, START);
	assert_string_equal(actions(&f, true, START), "RRRRR");
	assert_true(features_is_lost(&f, FEATURE_RETURN));
	features_fini(&f);
}

static void test_kernel_status(void **state)
{
	static const struct {
		struct kernel_status status;
		const char *actions, *problem;
	} cases[] = {
		{{.base = -EPERM, .proxy_problem = "eBPF"}, "RRRRR", "NET_ADMIN"},
		{{.base = -EPROTONOSUPPORT}, "RRRRR", "older than Linux 5.9"},
		{{.base = -ENOENT}, "RRRRR", "lacks an nftables module"},
		{{.base = -ENOENT, .missing_expressions = ~0u}, "RRRRR", "CONFIG_NFT_CT"},
		{{.flows = -ENOENT, .missing_expressions = 3 << 11},
		 "UURRU",
		 "CONFIG_NFT_DUP_IPV4"},
		{{.flows = -ENOENT, .missing_expressions = 3 << 13}, "UURRU", "an nftables module"},
		{{.base = -ENOMEM}, "RRRRR", " memory"},
		{{.proxy_problem = "eBPF"}, "RRRRR", "DataPlane: eBPF"},
		{{.flows = -ENOMSG}, "UURRU", "self-test failed"},
		{{.flows = -EPERM}, "UURRU", "NET_ADMIN"},
		{{.flows = -EINPROGRESS}, "UU--U", ""},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct features f = running(&all_alive);

		features_set_kernel(&f, &cases[i].status, START);
		assert_string_equal(actions(&f, false, START), cases[i].actions);
		assert_non_null(strstr(problems(&f, true), cases[i].problem));
		assert_int_equal(!*problems(&f, true), !*cases[i].problem);
		assert_int_equal(features_are_active(&f, true), cases[i].actions[0] != 'R');

		/* After the problem ends, exactly the removed tables are rebuilt. */
		features_set_kernel(&f, &healthy, START);
		for (enum feature_id id = 0; id < FEATURE_COUNT; id++)
			assert_int_equal(actions(&f, true, START)[id],
					 cases[i].actions[id] == 'R' ? 'U' : '-');
		assert_string_equal(problems(&f, true), "");
	}
}

/* Removing the table also removes the counter, so the problem must outlast its evidence. */
static void test_untracked_packets(void **state)
{
	struct features f = running(&all_alive);

	(void)state;
	features_set_kernel(&f, &(struct kernel_status){.untracked = true}, START);
	features_set_kernel(&f, &healthy, START + S);
	assert_string_equal(actions(&f, true, START + S), "--RR-");
	assert_non_null(strstr(problems(&f, false), "NOTRACK"));
}

static void test_failed_update(void **state)
{
	static const struct {
		const char *waiting, *retrying, *problems;
		bool active;
	} cases[FEATURE_COUNT] = {
		[FEATURE_BYPASS] = {"-----", "U----", "DataPlane: x", false},
		[FEATURE_VIPS] = {"-----", "-U---", "DataPlane: x", false},
		[FEATURE_FLOWS] = {"-----", "--U--", "KeepConnections: x", true},
		[FEATURE_SPREAD] = {"-----", "---U-", "SpreadConnections: x", true},
		[FEATURE_RETURN] = {"-----", "----U", "ReturnGateway: x", true},
	};

	(void)state;
	for (enum feature_id id = 0; id < FEATURE_COUNT; id++) {
		_cleanup_(features_fini) struct features f = running(&all_alive);

		features_updated(&f, id, xstrdup("x"), START);
		assert_string_equal(problems(&f, true), cases[id].problems);
		assert_int_equal(features_are_active(&f, true), cases[id].active);
		assert_string_equal(actions(&f, true, START + 5 * S - 1), cases[id].waiting);
		assert_string_equal(actions(&f, true, START + 5 * S), cases[id].retrying);
		update_all(&f, START + 5 * S);
		assert_string_equal(problems(&f, true), "");
		assert_true(features_are_active(&f, true));
		assert_false(features_are_active(&f, false));
	}
}

/* The last good table must not outlive its lease, or send traffic to a node that has died. */
static void test_last_good_table_expires(void **state)
{
	static const char *const removed[FEATURE_COUNT] = {"R----", "-R---", "--RR-", "---R-",
							   "----R"};

	(void)state;
	for (enum feature_id id = 0; id < FEATURE_COUNT; id++) {
		_cleanup_(features_fini) struct features aged = running(&all_alive);
		_cleanup_(features_fini) struct features moved = running(&all_alive);
		usec_t end = START + feature_tables[id]->lease;

		features_updated(&aged, id, xstrdup("x"), START);
		features_updated(&aged, id, xstrdup("x"), end - 1);
		assert_string_equal(actions(&aged, true, end - 1), "-----");
		assert_string_equal(actions(&aged, true, end), removed[id]);

		features_updated(&moved, id, xstrdup("x"), START);
		features_set_nodes(&moved, &one_dead, true, START);
		assert_int_equal(actions(&moved, true, START)[id], 'R');
	}
}

static void test_first_update_fails(void **state)
{
	_cleanup_(features_fini) struct features f;

	(void)state;
	features_init(&f, DATAPLANE_FULL, FLOWS_ALWAYS);
	features_set_kernel(&f, &healthy, START);
	features_set_nodes(&f, &all_alive, true, START);
	features_updated(&f, FEATURE_FLOWS, xstrdup("x"), START);
	assert_string_equal(actions(&f, false, START), "UURRU");
	assert_string_equal(problems(&f, true), "KeepConnections: "
						"x\nSpreadConnections: x");
}

static void test_skipped_vips(void **state)
{
	_cleanup_(features_fini) struct features f = running(&all_alive);

	(void)state;
	f.spread_skipped = 1;
	assert_non_null(strstr(problems(&f, true), "too many Services"));
	assert_string_equal(problems(&f, false), "");
	features_updated(&f, FEATURE_SPREAD, xstrdup("x"), START);
	assert_string_equal(problems(&f, true), "SpreadConnections: x");
}

static void test_settings(void **state)
{
	struct features f;

	(void)state;
	features_init(&f, DATAPLANE_OFF, FLOWS_OFF);
	features_changed(&f, DATAPLANE_NODES, START);
	features_changed(&f, DATAPLANE_OBJECTS, START);
	assert_true(f.due == USEC_NEVER);
	assert_string_equal(problems(&f, false), "");

	features_init(&f, DATAPLANE_OFF, FLOWS_ALWAYS);
	assert_string_equal(
		problems(&f, false),
		"KeepConnections: "
		"dataPlane.enabled is not true in the Helm values or the MetalLB resource");

	features_init(&f, DATAPLANE_FULL, FLOWS_OFF);
	features_set_nodes(&f, &all_alive, true, START);
	assert_string_equal(actions(&f, false, START), "UURRU");
	assert_string_equal(problems(&f, false), "");
	assert_string_equal(
		problems(&f, true),
		"SpreadConnections: "
		"dataPlane.keepConnections is not true in the Helm values or the MetalLB resource");
}

static void test_default_bypass(void **state)
{
	static const struct {
		struct kernel_status status;
		const char *problem;
	} cases[] = {
		{{.translates = true}, "DefaultBypass: an eBPF proxy"},
		{{.proxy_replaced = true}, "DefaultBypass: Cilium's eBPF proxy"},
		{{.base = -EPERM}, "DefaultBypass: the speaker lacks the capability NET_ADMIN"},
		{{.base = -EOPNOTSUPP}, "DefaultBypass: the kernel is older than Linux 5.9"},
		{{.base = -ENOENT}, "DefaultBypass: the kernel lacks an nftables module"},
	};
	struct features f;

	(void)state;
	features_init(&f, DATAPLANE_DEFAULT, FLOWS_OFF);
	features_set_kernel(&f, &healthy, START);
	features_set_nodes(&f, &all_alive, true, START);
	assert_string_equal(actions(&f, false, START), "URRRR");
	assert_string_equal(problems(&f, false), "");
	features_end_pass(&f, START, START);
	features_changed(&f, DATAPLANE_OBJECTS, START);
	assert_true(f.due == START + 10 * S);

	features_set_nodes(&f, &one_dead, true, START);
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		features_set_kernel(&f, &cases[i].status, START);
		features_set_kernel(&f, &cases[i].status, START + 20 * S);
		assert_string_equal(actions(&f, true, START + 20 * S), "RRRRR");
		assert_non_null(strstr(problems(&f, false), cases[i].problem));
		assert_null(strstr(problems(&f, false), "DataPlane"));
	}

	features_init(&f, DATAPLANE_DEFAULT, FLOWS_ALWAYS);
	assert_non_null(strstr(problems(&f, false), "KeepConnections: dataPlane.enabled"));
}

/* Forwarding on demand has a table only while it has work, and never reports a fault. */
static void test_flows_on_demand(void **)
{
	static const struct dataplane_view holding = {.peer_paused = true};
	static const struct kernel_status obstacles[] = {{.flows = -ENOENT},
							 {.flows = -EINPROGRESS},
							 {.translates = true},
							 {.untracked = true}};

	for (enum dataplane_mode mode = DATAPLANE_DEFAULT; mode <= DATAPLANE_FULL; mode++) {
		struct features f;

		features_init(&f, mode, FLOWS_ON_DEMAND);
		assert_false(features_can_forward_on_demand(&f));
		features_set_kernel(&f, &healthy, START);
		features_set_nodes(&f, &one_dead, true, START);
		assert_true(features_can_forward_on_demand(&f));
		assert_int_equal(actions(&f, false, START)[FEATURE_FLOWS], 'R');
		features_set_nodes(&f, &holding, true, START);
		assert_int_equal(actions(&f, true, START)[FEATURE_FLOWS], 'U');
		assert_int_equal(actions(&f, true, START)[FEATURE_SPREAD], 'R');
		for (size_t i = 0; i < ARRAY_SIZE(obstacles); i++) {
			features_set_kernel(&f, &obstacles[i], START);
			assert_false(features_can_forward_on_demand(&f));
			assert_int_not_equal(actions(&f, false, START)[FEATURE_FLOWS], 'U');
			assert_null(strstr(problems(&f, false), "KeepConnections"));
		}
	}
}

static void test_successor(void **state)
{
	static const struct kv annotations[] = {{"metallb.io/data-plane", "true"},
						{"metallb.io/withdraw", "true"}};
	struct api_object set = {.meta.annotations = {annotations, 0}};

	(void)state;
	assert_false(features_have_successor(NULL));
	assert_false(features_have_successor(&set));
	set.meta.annotations.n = 2;
	assert_false(features_have_successor(&set));
	set.meta.annotations.n = 1;
	assert_true(features_have_successor(&set));
	set.meta.deleting = true;
	assert_false(features_have_successor(&set));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_inputs),
		cmocka_unit_test(test_object_kinds),
		cmocka_unit_test(test_node_changes_and_repair),
		cmocka_unit_test(test_pause),
		cmocka_unit_test(test_startup),
		cmocka_unit_test(test_kernel_status),
		cmocka_unit_test(test_bypassed_by_ebpf),
		cmocka_unit_test(test_untracked_packets),
		cmocka_unit_test(test_failed_update),
		cmocka_unit_test(test_last_good_table_expires),
		cmocka_unit_test(test_first_update_fails),
		cmocka_unit_test(test_skipped_vips),
		cmocka_unit_test(test_settings),
		cmocka_unit_test(test_default_bypass),
		cmocka_unit_test(test_flows_on_demand),
		cmocka_unit_test(test_successor),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
