/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The allocator's rules at their boundaries.
 */
#include "metallb/buf.h"
#include "metallb/xalloc.h"
#include "operator/ipam/request.h"
#include "tests/unit/operator/ipam/allocator_fixture.h"

/* A range that contains a /66 counts as unlimited. */
static void test_capacity_limit(void **state)
{
	const int64_t expected[] = {INT64_C(1) << 61, INT64_MAX, INT64_C(1) << 62};
	struct alloc_counters c;
	struct fixture f = {0};

	(void)state;
	add_pool(&f, "a", "fd00::/67", NULL);
	add_pool(&f, "b", "fd01::/66", NULL);
	add_pool(&f, "c", "fd02::/67", "fd03::/67");
	start(&f);
	for (size_t i = 0; i < ARRAY_SIZE(expected); i++) {
		allocator_counters(f.a, i, &c);
		assert_int_equal(c.capacity[FAM_V6], expected[i]);
	}
	allocator_free(f.a);
}

/* The error mentions the sharing key if either Service has one. */
static void test_sharing_key_error(void **state)
{
	const struct alloc_ips ips = {{ip_of("10.0.0.0")}, 1};

	(void)state;
	for (unsigned keys = 0; keys < 4; keys++) {
		struct alloc_service a = make_service("d/a", keys & 1 ? "a" : "", 80);
		struct alloc_service b = make_service("d/b", keys & 2 ? "b" : "", 81);
		struct fixture f = {0};
		struct err err;

		add_pool(&f, "a", "10.0.0.0/30", NULL);
		start(&f);
		assert_true(allocator_assign(f.a, &a, &ips, ALLOC_REQUESTED, &err));
		assert_false(allocator_assign(f.a, &b, &ips, ALLOC_REQUESTED, &err));
		assert_int_equal(strstr(err.msg, "different sharing key") != NULL, keys != 0);
		allocator_free(f.a);
	}
}

/* Old API servers accept leading zeros, in any position. */
static void test_legacy_ips(void **state)
{
	static const char *const cases[][2] = {
		{"010.0.0.1", "10.0.0.1"},          {"100.200.100.100", "100.200.100.100"},
		{"1.002.03.000", "1.2.3.0"},        {"00a:000b::00c0", "a:b::c0"},
		{"2001:db8::100", "2001:db8::100"},
	};
	struct ip ip;

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct ip expected = ip_of(cases[i][1]);

		if (!request_parse_legacy_ip(cases[i][0], &ip) || !ip_eq(&ip, &expected))
			fail_msg("%s", cases[i][0]);
	}
	assert_false(request_parse_legacy_ip("", &ip));
	assert_false(request_parse_legacy_ip("0", &ip));
	assert_false(request_parse_legacy_ip("10.0.0.0256", &ip));
}

/* The error quotes only the blank item. */
static void test_blank_requested_ip(void **state)
{
	struct service svc = {.load_balancer_ip = ""};
	struct alloc_ips ips;
	struct err err;

	(void)state;
	svc.obj.meta.annotations = (struct labels){&(struct kv){ANNOTATION_IPS, " ,10.0.0.1"}, 1};
	assert_false(request_ips(&svc, &ips, &err));
	assert_non_null(strstr(err.msg, ": \"\" is not an IP address"));
}

/* Priority 1 is the highest, 0 means none, and the name breaks a tie. */
static void test_priorities(void **state)
{
	static const int64_t ranked[] = {1, 2, INT32_MAX, 0};
	static const char *const ns[] = {"default"};

	(void)state;
	for (size_t a = 0; a < ARRAY_SIZE(ranked); a++) {
		for (size_t b = 0; b < ARRAY_SIZE(ranked); b++) {
			struct fixture f = {0};

			add_pool(&f, "a", "10.0.0.0/32", NULL);
			add_pool(&f, "b", "10.0.1.0/32", NULL);
			for (size_t i = 0; i < 2; i++) {
				f.pools[i].has_allocation = true;
				f.pools[i].namespaces = (struct strs){ns, 1};
				f.pools[i].priority = ranked[i ? b : a];
			}
			start(&f);
			assert_string_equal(allocate(&f, make_service("d/a", "", 80), v4),
					    a <= b ? "10.0.0.0" : "10.0.1.0");
			allocator_free(f.a);
		}
	}
}

/* A namespace gets its pools by priority, whether or not they share their list of namespaces. */
static void test_shared_namespace_lists(void **state)
{
	static const char *const names[] = {"default", "other"};
	struct alloc_service other = make_service("other/a", "", 80);
	struct fixture f = {0};

	(void)state;
	add_pool(&f, "a", "10.0.0.0/31", NULL);
	add_pool(&f, "b", "10.0.1.0/32", NULL);
	add_pool(&f, "c", "10.0.2.0/32", NULL);
	for (size_t i = 0; i < 3; i++) {
		f.pools[i].has_allocation = true;
		f.pools[i].namespaces = (struct strs){names, i == 1 ? 1 : 2};
		f.pools[i].priority = 3 - (int64_t)i;
	}
	start(&f);
	assert_string_equal(allocate(&f, make_service("d/a", "", 80), v4), "10.0.2.0");
	other.ns = "other";
	assert_string_equal(allocate(&f, other, v4), "10.0.0.0");
	assert_string_equal(allocate(&f, make_service("d/b", "", 80), v4), "10.0.1.0");
	assert_string_equal(allocate(&f, make_service("d/c", "", 80), v4), "10.0.0.1");
	allocator_free(f.a);
}

/* An IP is a candidate for automatic allocation only if every rule allows it. */
static void test_may_choose(void **state)
{
	static const struct {
		const char *ip, *pool;
		bool allowed;
	} cases[] = {
		{"10.0.0.0", "", false},                           /* avoidBuggyIPs */
		{"10.0.0.1", "", true},   {"10.0.0.2", "", false}, /* avoidAddresses */
		{"10.0.0.3", "", false},  {"10.0.0.4", "", true},
		{"10.0.0.5", "", false},                           /* a node IP */
		{"10.0.0.7", "", true},   {"10.0.0.8", "", false}, /* in no pool */
		{"10.0.0.1", "a", true},  {"10.0.0.1", "aa", false},
		{"10.0.0.2", "a", false}, {"10.0.1.1", "", false}, /* no autoAssign */
		{"10.0.1.1", "a", false}, {"10.0.1.1", "aa", true},
		{"10.0.2.1", "", false}, /* for another namespace */
		{"10.0.2.1", "b", false},
	};
	const struct ip_range avoid = range_of("10.0.0.2", "10.0.0.3");
	const struct alloc_service svc = make_service("d/a", "", 80);
	const struct ip node = ip_of("10.0.0.5");
	struct fixture f = {0};

	(void)state;
	add_pool(&f, "a", "10.0.0.0/29", NULL);
	add_pool(&f, "aa", "10.0.1.0/29", NULL);
	add_pool(&f, "b", "10.0.2.0/29", NULL);
	f.pools[0].avoid_buggy_ips = true;
	f.pools[0].avoid = &avoid;
	f.pools[0].n_avoid = 1;
	f.pools[1].auto_assign = false;
	f.pools[2].has_allocation = true;
	f.pools[2].namespaces = (struct strs){(const char *[]){"default2"}, 1};
	start(&f);
	set_nodes(&f, &node, 1);
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct alloc_constraints want = v4;
		struct ip ip = ip_of(cases[i].ip);

		want.pool = cases[i].pool;
		if (allocator_may_choose(f.a, &svc, &want, &ip) != cases[i].allowed)
			fail_msg("%s from pool \"%s\"", cases[i].ip, cases[i].pool);
	}
	allocator_free(f.a);
}

/* avoidBuggyIPs removes .0 and .255 from ranges that cross each byte boundary. */
static void test_buggy_ips_in_the_capacity(void **state)
{
	static const struct {
		const char *first, *last;
		int64_t capacity;
	} cases[] = {
		{"10.0.0.0", "10.0.0.1", 1},
		{"10.0.0.1", "10.0.0.254", 254},
		{"10.0.0.254", "10.0.0.255", 1},
		{"10.0.0.254", "10.0.1.1", 2},
		{"10.0.255.254", "10.1.0.1", 2},
		{"10.255.255.254", "11.0.0.1", 2},
		{"255.255.255.254", "255.255.255.255", 1},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct alloc_counters c;
		struct fixture f = {0};

		add_pool(&f, "a", "10.0.0.0/32", NULL);
		f.ranges[0][0].range = range_of(cases[i].first, cases[i].last);
		f.pools[0].avoid_buggy_ips = true;
		start(&f);
		allocator_counters(f.a, 0, &c);
		assert_int_equal(c.capacity[FAM_V4], cases[i].capacity);
		allocator_free(f.a);
	}
}

/* The explanation counts only the claimed IPs inside the pool, including its first and last. */
static void test_explained_claims(void **state)
{
	const struct ip ips[] = {ip_of("10.0.0.0"), ip_of("10.0.0.1"), ip_of("10.0.0.2"),
				 ip_of("10.0.0.3"), ip_of("10.0.0.4")};
	const struct alloc_service claimant = make_service("d/x", "", 80);
	const struct alloc_service svc = make_service("d/a", "", 80);
	_cleanup_(buf_fini) struct buf text = {0};
	struct alloc_constraints want = v4;
	struct fixture f = {0};

	(void)state;
	add_pool(&f, "a", "10.0.0.2/31", NULL);
	start(&f);
	allocator_claim(f.a, &claimant, CLAIM_EXTERNAL, ips, ARRAY_SIZE(ips));
	want.pool = "";
	allocator_explain(f.a, &svc, &want, want.fam, 900, &text);
	assert_non_null(strstr(buf_str(&text), "(2 in spec.externalIPs of d/x)"));
	allocator_free(f.a);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_capacity_limit),
		cmocka_unit_test(test_sharing_key_error),
		cmocka_unit_test(test_legacy_ips),
		cmocka_unit_test(test_blank_requested_ip),
		cmocka_unit_test(test_priorities),
		cmocka_unit_test(test_shared_namespace_lists),
		cmocka_unit_test(test_may_choose),
		cmocka_unit_test(test_buggy_ips_in_the_capacity),
		cmocka_unit_test(test_explained_claims),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
