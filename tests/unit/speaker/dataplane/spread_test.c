/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Connection spreading: assignment of hash buckets to nodes, and the resulting nftables updates.
 * The end-to-end tests cover the rules' behavior in the kernel.
 */
#include "speaker/dataplane/rules/buckets.h"
#include "speaker/dataplane/rules/tables.h"
#include "tests/unit/speaker/dataplane/nft_summary.h"

/* ---- buckets ---- */

static void count_buckets(size_t n, const size_t *buckets, size_t *counts)
{
	memset(counts, 0, n * sizeof(*counts));
	for (size_t i = 0; i < SPREAD_BUCKETS; i++)
		counts[buckets[i]]++;
}

/* Each node's share of the buckets is within five percentage points of its share of the pods. */
static void test_fair(void **state)
{
	static const struct {
		struct announce_share shares[5];
		size_t n;
	} cases[] = {
		{{{"node1", 1}}, 1},
		{{{"node1", 1}, {"node2", 1}}, 2},
		{{{"node1", 1}, {"node2", 1}, {"node3", 1}}, 3},
		{{{"a.example", 4}, {"b.example", 4}, {"c.example", 4}}, 3},
		{{{"node1", 3}, {"node2", 1}}, 2},
		{{{"node1", 5}, {"node2", 1}, {"node3", 2}, {"node4", 1}, {"node5", 1}}, 5},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		size_t buckets[SPREAD_BUCKETS], counts[5], pods = 0;

		spread_buckets_build(cases[i].shares, cases[i].n, buckets);
		count_buckets(cases[i].n, buckets, counts);
		for (size_t k = 0; k < cases[i].n; k++)
			pods += cases[i].shares[k].pods;
		for (size_t k = 0; k < cases[i].n; k++) {
			size_t fair = SPREAD_BUCKETS * cases[i].shares[k].pods / pods;

			assert_in_range(counts[k] + SPREAD_BUCKETS / 20, fair,
					fair + SPREAD_BUCKETS / 10);
		}
	}
}

/* Removing a node reassigns only that node's buckets. */
static void test_least_movement(void **state)
{
	struct announce_share all[] = {{"node1", 1}, {"node2", 2}, {"node3", 1}, {"node4", 1}};
	size_t before[SPREAD_BUCKETS], after[SPREAD_BUCKETS], n = ARRAY_SIZE(all);

	(void)state;
	spread_buckets_build(all, n, before);
	for (size_t removed = 0; removed < n; removed++) {
		struct announce_share left[ARRAY_SIZE(all)];
		size_t n_left = 0;

		for (size_t i = 0; i < n; i++)
			if (i != removed)
				left[n_left++] = all[i];
		spread_buckets_build(left, n_left, after);
		for (size_t i = 0; i < SPREAD_BUCKETS; i++)
			if (before[i] != removed)
				assert_string_equal(left[after[i]].node, all[before[i]].node);
	}
	all[2].pods = 2; /* Buckets may move only to node3, which gains a pod. */
	spread_buckets_build(all, n, after);
	size_t gained = 0;

	for (size_t i = 0; i < SPREAD_BUCKETS; i++) {
		if (after[i] == before[i])
			continue;
		assert_int_equal(after[i], 2);
		gained++;
	}
	assert_in_range(gained, SPREAD_BUCKETS / 20, SPREAD_BUCKETS / 4);
}

/* ---- rules ---- */

static const struct service_port http = {"", SVC_TCP, 80};
static const struct service service = {.session_affinity = "", .ports = &http, .n_ports = 1};

static void test_rules(void **state)
{
	const struct announce_share shares[] = {
		{"node1", 1}, {"node2", 1}, {"node3", 1}, {"elsewhere", 9}};
	const struct flow_peer peers[] = {
		{"node2", ip_of("10.0.0.2"), ip_of("fd00::2"), 2, 2, .macs = {{{2}}}, .n_macs = 1},
		{"node3", ip_of("10.0.0.3"), ip_of("fd00::3"), 2, 0, .macs = {{{6}}}, .n_macs = 1},
	};
	const struct dataplane_vip vips[] = {
		{ip_of("192.0.2.9"), &service},
		{ip_of("192.0.2.1"), &service, .shares = shares, .n_shares = 4},
		{ip_of("192.0.2.2"), &service, .shares = shares, .n_shares = 4},
		{ip_of("2001:db8::1"), &service, .shares = shares, .n_shares = 4},
	};
	struct dataplane_view v = {"node1", .peers = peers, .n_peers = 2, .vips = vips,
				   .n_vips = 4};
	size_t buckets[SPREAD_BUCKETS], counts[3], skipped;
	struct ruleset *r = NULL;
	struct nft_summary s = apply_ruleset(&r, spread_build(&v, &skipped));

	(void)state;
	assert_int_equal(set_changes(&s, "services4")->added, 2);
	assert_int_equal(set_changes(&s, "services6")->added, 1);
	assert_int_equal(set_changes(&s, "nodes")->added, 2);

	/* Only the buckets of on-link peers have nftables set elements. */
	spread_buckets_build(shares, 3, buckets);
	count_buckets(3, buckets, counts);
	assert_int_equal(set_changes(&s, "rows-0")->added, counts[1] + counts[2]);
	spread_buckets_build(shares, 2, buckets);
	count_buckets(2, buckets, counts);
	assert_int_equal(set_changes(&s, "rows-1")->added, counts[1]);

	assert_int_equal(apply_ruleset(&r, spread_build(&v, &skipped)).messages, 0);
	v.n_peers = 1;
	assert_true(apply_ruleset(&r, spread_build(&v, &skipped)).types[NFT_MSG_NEWRULE] > 0);
	v.n_vips = 1;
	assert_int_equal(apply_ruleset(&r, spread_build(&v, &skipped)).types[NFT_MSG_DELTABLE], 1);
	assert_null(r);
}

static void test_group_limit(void **state)
{
	enum { N = SPREAD_GROUPS_MAX + 3 };
	struct announce_share shares[N];
	struct dataplane_vip vips[N];
	struct dataplane_view v = {"node1", .vips = vips, .n_vips = N};
	struct ruleset *r = NULL;
	size_t skipped;

	(void)state;
	for (uint16_t i = 0; i < N; i++) {
		shares[i] = (struct announce_share){"node1", i + 1u};
		vips[i] = (struct dataplane_vip){{IP_V4, {10, 0, (uint8_t)(i >> 8), (uint8_t)i}},
						 &service,
						 .shares = &shares[i],
						 .n_shares = 1};
	}
	struct nft_summary s = apply_ruleset(&r, spread_build(&v, &skipped));

	assert_int_equal(set_changes(&s, "services4")->added, SPREAD_GROUPS_MAX);
	assert_int_equal(skipped, 3);
	ruleset_free(r);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_fair),
		cmocka_unit_test(test_least_movement),
		cmocka_unit_test(test_rules),
		cmocka_unit_test(test_group_limit),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
