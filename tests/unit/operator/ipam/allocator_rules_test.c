/* SPDX-License-Identifier: Apache-2.0 */
/*
 * How the allocator's rules combine: exclusions, sharing, IP families, claims and the history.
 */
#include "operator/ipam/ip_history.h"
#include "tests/unit/operator/ipam/allocator_fixture.h"

static bool assign(struct fixture *f, struct alloc_service svc, const char *ip,
		   enum alloc_source source)
{
	return allocator_assign(f->a, &svc, &(struct alloc_ips){{ip_of(ip)}, 1}, source, NULL);
}

static struct ip_history history_of(const char *ip, usec_t since, usec_t until)
{
	return (struct ip_history){{{{ip_of(ip)}, 1}}, {{since, until}}, .n = 1};
}

static void expect_explanation(struct fixture *f, struct alloc_service svc, const char *pool,
			       const char *want)
{
	_cleanup_(buf_fini) struct buf out = {0};

	allocator_explain(f->a, &svc, &(struct alloc_constraints){.pool = pool}, v4.fam, 1000,
			  &out);
	assert_string_equal(buf_str(&out), want);
}

static void test_capacity(void **state)
{
	const struct ip_range avoid[] = {
		range_of("10.0.0.250", "10.0.2.9"), range_of("10.0.0.1", "10.0.0.5"),
		range_of("9.0.0.0", "10.0.0.3"), range_of("10.0.0.2", "10.0.0.2")};
	struct fixture f = {0};
	struct alloc_counters c;

	(void)state;
	add_pool(&f, "a", "10.0.0.0/24", "fd00::/120");
	f.pools[0].avoid_buggy_ips = true;
	f.pools[0].avoid = avoid;
	f.pools[0].n_avoid = ARRAY_SIZE(avoid);
	start(&f);
	allocator_counters(f.a, 0, &c);
	assert_int_equal(c.capacity[FAM_V4], 244); /* 10.0.0.6 to 10.0.0.249 */
	assert_int_equal(c.capacity[FAM_V6], 256);
	allocator_free(f.a);
}

static void test_one_ip_per_family(void **state)
{
	const struct alloc_service svc = make_service("default/a", "", 80);
	const struct alloc_ips two = {{ip_of("10.0.0.0"), ip_of("10.0.0.1")}, 2};
	struct fixture f = {0};

	(void)state;
	add_pool(&f, "a", "10.0.0.0/30", NULL);
	start(&f);
	assert_false(allocator_assign(f.a, &svc, &two, ALLOC_ADOPTED, NULL));
	allocator_free(f.a);
}

/* Another Service with the sharing key has an avoided IP, a node IP, or an IP above a free one. */
static void test_shared_ip_is_not_always_chosen(void **state)
{
	static const char *const shared[] = {"10.0.0.0", "10.0.0.1", "10.0.0.3"};
	const struct ip_range avoid = range_of(shared[0], shared[0]);
	const struct ip node = ip_of(shared[1]);

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(shared); i++) {
		struct fixture f = {0};

		add_pool(&f, "a", "10.0.0.0/30", NULL);
		f.pools[0].avoid = &avoid;
		f.pools[0].n_avoid = 1;
		start(&f);
		set_nodes(&f, &node, 1);
		assert_true(
			assign(&f, make_service("default/a", "k", 80), shared[i], ALLOC_ADOPTED));
		assert_string_equal(allocate(&f, make_service("default/b", "k", 81), v4),
				    "10.0.0.2");
		allocator_free(f.a);
	}
}

static void test_sharing_terms_list_port_ranges(void **state)
{
	static const struct service_port ports[] = {{"", SVC_TCP, 81},
						    {"", SVC_TCP, 80},
						    {"", SVC_TCP, 82},
						    {"", SVC_TCP, 84},
						    {"", SVC_UDP, 85}};
	struct alloc_service svc = make_service("default/a", "k", 80);
	_cleanup_(buf_fini) struct buf out = {0};

	(void)state;
	svc.ports = ports;
	svc.n_ports = ARRAY_SIZE(ports);
	alloc_service_format_sharing(&svc, &out);
	assert_non_null(strstr(buf_str(&out), "TCP/80-82, TCP/84, UDP/85"));
}

/* Under policy Local, Services of two namespaces may only resume sharing on the same terms. */
static void test_restored_sharing_across_namespaces(void **state)
{
	static const struct {
		bool other_is_local;
		usec_t other_since;
		bool allowed;
	} rows[] = {{true, 19, true}, {true, 20, false}, {false, 19, false}};
	const struct ip_history history = history_of("10.0.0.0", 10, 20);

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		struct alloc_service svc = make_service("default/a", "k", 80);
		struct alloc_service other = make_service("other/b", "k", 81);
		struct fixture f = {0};

		add_pool(&f, "a", "10.0.0.0/32", NULL);
		start(&f);
		other.local = rows[i].other_is_local;
		assert_true(assign(&f, other, "10.0.0.0", ALLOC_REQUESTED));
		allocator_set_since(f.a, other.key, rows[i].other_since);
		svc.local = true;
		svc.history = &history;
		assert_int_equal(assign(&f, svc, "10.0.0.0", ALLOC_RESTORED), rows[i].allowed);
		allocator_free(f.a);
	}
}

/* Another Service, which had the IP from 10 to 20, also waits to get it back. */
static void test_two_previous_owners(void **state)
{
	static const struct {
		usec_t since, until;
		bool allocated, wins;
	} rows[] = {{20, 30, false, true},
		    {5, 10, false, false},
		    {5, 10, true, true},
		    {5, 20, false, true},
		    {15, 20, false, false}};
	const struct ip_history theirs = history_of("10.0.0.0", 10, 20);

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		const struct ip_history ours = history_of("10.0.0.0", rows[i].since, rows[i].until);
		struct alloc_service svc = make_service("default/a", "", 80);
		struct alloc_service other = make_service("default/b", "", 80);
		struct fixture f = {0};

		add_pool(&f, "a", "10.0.0.0/32", NULL);
		start(&f);
		svc.history = &ours;
		other.history = &theirs;
		if (rows[i].allocated)
			assert_true(assign(&f, svc, "10.0.0.0", ALLOC_ADOPTED));
		allocator_claim(f.a, &other, CLAIM_RESERVED, theirs.entries[0].ip, 1);
		assert_int_equal(assign(&f, svc, "10.0.0.0", ALLOC_RESTORED), rows[i].wins);
		allocator_free(f.a);
	}
}

static void test_own_claim(void **state)
{
	const struct alloc_service svc = make_service("default/a", "", 80);
	const struct ip ip = ip_of("10.0.0.0");
	struct fixture f = {0};

	(void)state;
	add_pool(&f, "a", "10.0.0.0/32", NULL);
	start(&f);
	assert_true(assign(&f, svc, "10.0.0.0", ALLOC_REQUESTED));
	allocator_claim(f.a, &svc, CLAIM_UNCONFIRMED, &ip, 1);
	assert_false(allocator_is_unsettled(f.a, svc.key, &ip));
	assert_true(allocator_is_unsettled(f.a, "default/b", &ip));
	/* The IP stays allocated, so no pending Service needs another attempt. */
	assert_false(allocator_claim(f.a, &svc, CLAIM_UNCONFIRMED, NULL, 0));
	allocator_free(f.a);
}

static void test_explanation_concerns_one_pool(void **state)
{
	const struct alloc_service external = make_service("other/x", "", 80);
	const struct ip twice[] = {ip_of("10.0.1.0"), ip_of("10.0.1.0")};
	struct fixture f = {0};

	(void)state;
	add_pool(&f, "a", "10.0.0.0/32", NULL);
	add_pool(&f, "b", "10.0.1.0/32", NULL);
	start(&f);
	assert_true(assign(&f, make_service("default/a", "k", 80), "10.0.0.0", ALLOC_REQUESTED));
	allocator_claim(f.a, &external, CLAIM_EXTERNAL, twice, ARRAY_SIZE(twice));
	expect_explanation(&f, make_service("default/b", "k", 80), "b",
			   "pool b: 1 of 1 IPv4 in use (1 in spec.externalIPs of other/x)");
	expect_explanation(&f, make_service("default/b", "", 80), "a",
			   "pool a: 1 of 1 IPv4 in use");
	allocator_free(f.a);
}

static void test_tenures_follow_their_entries(void **state)
{
	static const uint8_t want[] = {8, 2, 3, 4, 6, 7, 9};
	struct ip_history h = {0};

	(void)state;
	for (uint8_t i = 1; i <= IP_HISTORY_MAX + 1; i++)
		ip_history_set(&h, &(struct alloc_ips){{{IP_V4, {10, 0, 0, i}}}, 1},
			       (struct ip_tenure){i, i + 1});
	ip_history_remove(&h, 0);
	ip_history_promote(&h, 5, 0);
	assert_int_equal(h.n, ARRAY_SIZE(want));
	for (size_t i = 0; i < h.n; i++) {
		assert_int_equal(h.entries[i].ip[0].b[3], want[i]);
		assert_int_equal(h.tenures[i].since, want[i]);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_capacity),
		cmocka_unit_test(test_one_ip_per_family),
		cmocka_unit_test(test_shared_ip_is_not_always_chosen),
		cmocka_unit_test(test_sharing_terms_list_port_ranges),
		cmocka_unit_test(test_restored_sharing_across_namespaces),
		cmocka_unit_test(test_two_previous_owners),
		cmocka_unit_test(test_own_claim),
		cmocka_unit_test(test_explanation_concerns_one_pool),
		cmocka_unit_test(test_tenures_follow_their_entries),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
