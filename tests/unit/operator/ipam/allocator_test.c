/* SPDX-License-Identifier: Apache-2.0 */
/*
 * IP allocation: range sets, pool selection, sharing and requested IPs.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "metallb/buf.h"
#include "metallb/xalloc.h"
#include "operator/ipam/allocator.h"
#include "operator/ipam/request.h"
#include "operator/ipam/runs.h"
#include "tests/unit/operator/ipam/allocator_check.h"
#include "tests/unit/operator/ipam/allocator_fixture.h"
#include "tests/unit/support/fields.h"
#include "tests/unit/support/helpers.h"

static void test_runs(void **state)
{
	struct ip_range r, found;
	struct ip ip = ip_of("10.0.0.5");
	struct runs runs = {0};

	(void)state;
	r = range_of("10.0.0.1", "10.0.0.4");
	runs_add(&runs, &r);
	r = range_of("10.0.0.6", "10.0.0.9");
	runs_add(&runs, &r);
	assert_int_equal(runs.count, 2);
	assert_false(runs_find(&runs, &ip, &found));
	r = range_of("10.0.0.5", "10.0.0.5");
	runs_add(&runs, &r);
	assert_int_equal(runs.count, 1);
	assert_true(runs_find(&runs, &ip, &found));
	assert_true(ip_eq(&found.last, &(struct ip){IP_V4, {10, 0, 0, 9}}));
	runs_del(&runs, &ip);
	assert_int_equal(runs.count, 2);
	runs_del(&runs, &ip);
	assert_int_equal(runs.count, 2);
	r = range_of("255.255.255.255", "255.255.255.255");
	runs_add(&runs, &r);
	runs_del(&runs, &r.first);
	assert_int_equal(runs.count, 2);
	runs_fini(&runs);
}

static const struct alloc_constraints dual_stack = {.fam = {true, true},
						    .policy = ALLOC_REQUIRE_DUAL};

static void test_lowest_first(void **state)
{
	struct fixture f = {0};

	(void)state;
	add_pool(&f, "a", "10.0.0.254/31", "10.0.1.0/31");
	f.pools[0].avoid_buggy_ips = true;
	start(&f);
	assert_string_equal(allocate(&f, make_service("d/a", "", 80), v4), "10.0.0.254");
	assert_string_equal(allocate(&f, make_service("d/b", "", 80), v4), "10.0.1.1");
	assert_string_equal(allocate(&f, make_service("d/c", "", 80), v4), "no available IPs");
	allocator_release(f.a, "d/a");
	assert_string_equal(allocate(&f, make_service("d/c", "", 80), v4), "10.0.0.254");
	assert_true(allocator_is_consistent(f.a));
	allocator_free(f.a);
}

static void test_two_pools(void **state)
{
	struct fixture f = {0};

	(void)state;
	add_pool(&f, "a", "10.0.0.0/30", NULL);
	add_pool(&f, "b", "fd00::/126", NULL);
	start(&f);
	assert_string_equal(allocate(&f, make_service("d/a", "", 80), dual_stack),
			    "10.0.0.0 fd00::");
	allocator_free(f.a);
}

static void test_sharing(void **state)
{
	struct alloc_ips ips = {.ip = {ip_of("10.0.0.0")}, .n = 1};
	struct alloc_service local = make_service("d/c", "k", 82),
			     clash = make_service("d/d", "k", 80);
	struct fixture f = {0};
	struct err err;

	(void)state;
	add_pool(&f, "a", "10.0.0.0/30", NULL);
	start(&f);
	assert_string_equal(allocate(&f, make_service("d/a", "k", 80), v4), "10.0.0.0");
	assert_string_equal(allocate(&f, make_service("d/b", "k", 81), v4), "10.0.0.0");
	local.backend_key = "app=x";
	assert_false(allocator_assign(f.a, &local, &ips, ALLOC_REQUESTED, &err));
	assert_false(allocator_assign(f.a, &clash, &ips, ALLOC_REQUESTED, &err));
	assert_non_null(strstr(err.msg, "TCP/80"));
	assert_string_equal(allocate(&f, clash, v4), "10.0.0.1");
	allocator_free(f.a);
}

static void test_priority_and_names(void **state)
{
	static const char *const ns[] = {"default"};
	struct fixture f = {0};

	(void)state;
	add_pool(&f, "a", "10.0.0.0/32", NULL);
	add_pool(&f, "b", "10.0.1.0/32", NULL);
	add_pool(&f, "c", "10.0.2.0/32", NULL);
	f.pools[1].has_allocation = f.pools[2].has_allocation = true;
	f.pools[1].namespaces = f.pools[2].namespaces = (struct strs){ns, 1};
	f.pools[2].priority = 5; /* Pool b has no priority and ranks after pool c. */
	start(&f);
	assert_string_equal(allocate(&f, make_service("d/a", "", 80), v4), "10.0.2.0");
	assert_string_equal(allocate(&f, make_service("d/b", "", 80), v4), "10.0.1.0");
	assert_string_equal(allocate(&f, make_service("d/c", "", 80), v4), "10.0.0.0");
	allocator_free(f.a);
}

static void test_avoided_and_nodes(void **state)
{
	struct ip_range avoid = range_of("10.0.0.0", "10.0.0.1");
	struct ip node = ip_of("10.0.0.2");
	struct alloc_ips requested = {.ip = {node}, .n = 1},
			 avoided = {.ip = {avoid.first}, .n = 1};
	struct alloc_service svc = make_service("d/z", "", 80);
	struct alloc_counters c;
	struct fixture f = {0};

	(void)state;
	add_pool(&f, "a", "10.0.0.0/29", NULL);
	f.pools[0].avoid = &avoid;
	f.pools[0].n_avoid = 1;
	start(&f);
	set_nodes(&f, &node, 1);
	assert_string_equal(allocate(&f, make_service("d/a", "", 80), v4), "10.0.0.3");
	assert_true(allocator_assign(f.a, &svc, &requested, ALLOC_REQUESTED, NULL));
	assert_string_equal(allocator_node_of(f.a, &node), "n1");
	assert_false(allocator_assign(f.a, &svc, &avoided, ALLOC_REQUESTED, NULL));
	assert_true(allocator_assign(f.a, &svc, &avoided, ALLOC_CURRENT, NULL));
	allocator_counters(f.a, 0, &c);
	assert_int_equal(c.capacity[FAM_V4], 5); /* The node IP is free again, and skipped. */
	assert_int_equal(c.in_use[FAM_V4], 2);
	assert_true(allocator_is_consistent(f.a));
	allocator_free(f.a);
}

static void test_range_of_node_ips_is_allocated_last(void **state)
{
	const struct ip nodes[] = {ip_of("10.0.0.0"), ip_of("10.0.0.1"), ip_of("10.0.0.1")};
	const struct alloc_constraints any = {.fam = {true}, .pool = ""};
	const struct alloc_service restored = make_service("d/z", "", 80);
	const struct ip_range avoid = range_of("10.0.0.0", "10.0.0.0");
	struct fixture f = {0};

	(void)state;
	add_pool(&f, "a", "10.0.0.0/31", "10.0.0.2/32");
	f.pools[0].avoid = &avoid;
	f.pools[0].n_avoid = 1;
	start(&f);
	set_nodes(&f, nodes, ARRAY_SIZE(nodes));
	assert_false(allocator_may_choose(f.a, &restored, &any, &nodes[1]));
	assert_string_equal(allocate(&f, make_service("d/a", "", 80), v4), "10.0.0.2");
	assert_true(allocator_may_choose(f.a, &restored, &any, &nodes[1]));
	assert_string_equal(allocate(&f, make_service("d/b", "k", 80), v4), "10.0.0.1");
	assert_string_equal(allocate(&f, make_service("d/c", "k", 81), v4), "10.0.0.1");
	assert_string_equal(allocate(&f, make_service("d/d", "", 80), v4), "no available IPs");
	allocator_release(f.a, "d/a");
	assert_string_equal(allocate(&f, make_service("d/e", "k", 82), v4), "10.0.0.2");
	assert_true(allocator_is_consistent(f.a));
	allocator_free(f.a);
}

static void test_node_ips_among_other_ips_are_skipped(void **state)
{
	const struct ip nodes[] = {ip_of("10.0.0.0"), ip_of("10.0.0.1"), ip_of("10.0.0.3")};
	const struct alloc_constraints any = {.fam = {true}, .pool = ""};
	const struct alloc_service restored = make_service("d/z", "", 80);
	_cleanup_(buf_fini) struct buf why = {0};
	struct alloc_counters c;
	struct fixture f = {0};

	(void)state;
	add_pool(&f, "a", "10.0.0.0/30", NULL);
	start(&f);
	set_nodes(&f, nodes, ARRAY_SIZE(nodes));
	allocator_set_config(f.a, &f.config);
	assert_string_equal(allocate(&f, make_service("d/a", "", 80), v4), "10.0.0.2");
	assert_string_equal(allocate(&f, make_service("d/b", "", 80), v4), "no available IPs");
	assert_false(allocator_may_choose(f.a, &restored, &any, &nodes[1]));
	allocator_explain(f.a, &restored, &any, any.fam, 1000, &why);
	assert_string_equal(
		buf_str(&why),
		"pool a: 1 of 4 IPv4 in use (skipped: 10.0.0.0 is a node IP, and 2 more)");
	allocator_counters(f.a, 0, &c);
	assert_int_equal(c.capacity[FAM_V4], 1);
	assert_int_equal(c.available[FAM_V4], 0);
	set_nodes(&f, nodes, 1);
	assert_string_equal(allocate(&f, make_service("d/b", "", 80), v4), "10.0.0.1");
	assert_true(allocator_is_consistent(f.a));
	allocator_free(f.a);
}

static void test_counters(void **state)
{
	struct alloc_counters c;
	struct fixture f = {0};

	(void)state;
	add_pool(&f, "a", "fd00::/64", "10.0.0.0/8");
	f.pools[0].avoid_buggy_ips = true;
	add_pool(&f, "b", "192.168.0.0/32", NULL);
	f.pools[1].avoid_buggy_ips = true;
	start(&f);
	allocator_counters(f.a, 0, &c);
	assert_int_equal(c.capacity[FAM_V6], INT64_MAX);
	assert_int_equal(c.capacity[FAM_V4], (1 << 24) - 2 * 65536);
	allocator_counters(f.a, 1, &c);
	assert_int_equal(c.capacity[FAM_V4], 0);
	allocator_free(f.a);
}

static void test_explain(void **state)
{
	static const char *const ns[] = {"other"};
	struct alloc_constraints want = v4;
	struct alloc_service svc = make_service("d/z", "", 80);
	_cleanup_(buf_fini) struct buf text = {0};
	struct fixture f = {0};

	(void)state;
	add_pool(&f, "a", "10.0.0.0/32", NULL);
	add_pool(&f, "b", "10.0.1.0/32", NULL);
	add_pool(&f, "c", "fd00::/126", NULL);
	f.pools[1].has_allocation = true;
	f.pools[1].namespaces = (struct strs){ns, 1};
	start(&f);
	assert_string_equal(allocate(&f, make_service("d/a", "", 80), v4), "10.0.0.0");
	want.pool = "";
	allocator_explain(f.a, &svc, &want, want.fam, 900, &text);
	assert_string_equal(buf_str(&text), "pool a: 1 of 1 IPv4 in use; pool b: namespace not "
					    "selected; pool c: no IPv4 addresses");
	buf_clear(&text);
	allocator_explain(f.a, &svc, &want, want.fam, 75, &text);
	assert_string_equal(buf_str(&text), "pool a: 1 of 1 IPv4 in use; and 2 more pools");
	allocator_free(f.a);
}

/* With policy Local, only Services with the same pods share an IP, whichever Service is first. */
static void test_sharing_boundaries(void **state)
{
	static const struct sharer {
		const char *key, *ns, *sharing_key, *backend_key;
		bool local;
	} shop = {"shop/a", "shop", "k", "app=x", true},
	  cluster = {"shop/a", "shop", "k", "", false};
	static const struct {
		const struct sharer *a, b;
		bool allowed;
	} cases[] = {
		{&shop, {"shop/b", "shop", "k", "app=x", true}, true},
		{&shop, {"shop-prod/b", "shop-prod", "k", "app=x", true}, false},
		{&shop, {"shoe/b", "shoe", "k", "app=x", true}, false},
		{&shop, {"shop/b", "shop", "k", "app=xy", true}, false},
		{&shop, {"shop/b", "shop", "k", "", false}, false},
		{&cluster, {"shop-prod/b", "shop-prod", "k", "", false}, true},
		{&cluster, {"shop/b", "shop", "k", "", true}, true},
		{&cluster, {"shoe/b", "shoe", "k", "", true}, false},
		{&cluster, {"shop/b", "shop", "kk", "", false}, false},
		{&cluster, {"shop/ab", "shop", "", "", false}, false},
	};
	const struct alloc_ips ips = {{ip_of("10.0.0.0")}, 1};

	(void)state;
	for (size_t i = 0; i < 4 * ARRAY_SIZE(cases); i++) {
		const struct sharer *pair[] = {cases[i / 4].a, &cases[i / 4].b};
		struct fixture f = {0};

		add_pool(&f, "a", "10.0.0.0/30", NULL);
		start(&f);
		for (size_t k = 0; k < 2; k++) {
			const struct sharer *s = pair[(i + k) % 2];
			struct alloc_service svc =
				make_service(s->key, s->sharing_key, (uint16_t)(80 + k));

			svc.ns = s->ns;
			svc.backend_key = s->backend_key;
			svc.local = s->local;
			if (allocator_assign(f.a, &svc, &ips,
					     i & 2 ? ALLOC_BACKUP : ALLOC_REQUESTED,
					     NULL) != (k == 0 || cases[i / 4].allowed))
				fail_msg("case %zu, variant %zu", i / 4, i % 4);
		}
		allocator_free(f.a);
	}
}

static void test_ips_equal(void **state)
{
	const struct alloc_ips a = {{ip_of("10.0.0.1"), ip_of("fd00::1")}, 2};
	const struct field fields[] = {
		FIELD(struct alloc_ips, ip[0].family), FIELD(struct alloc_ips, ip[0].b),
		FIELD(struct alloc_ips, ip[1].family), FIELD(struct alloc_ips, ip[1].b),
		FIELD_TO(struct alloc_ips, n, 1),      FIELD_TO(struct alloc_ips, n, 0),
	};
	struct alloc_ips b = a;

	(void)state;
	FIELDS_CHECK(&b, fields, alloc_ips_equal(&a, &b));
	FIELDS_CHECK(&b, fields, alloc_ips_equal(&b, &a));
	assert_true(alloc_ips_equal(&a, &(struct alloc_ips){{a.ip[1], a.ip[0]}, 2}));
}

static bool is_same_allocation(const struct alloc_service *x, const struct alloc_service *y)
{
	struct allocation *a = allocation_new(x), *b = allocation_new(y);
	bool same = strcmp(a->key, b->key) == 0 && a->since == b->since &&
		    a->sharing_hash == b->sharing_hash;

	allocation_free(a);
	allocation_free(b);
	return same;
}

/* The hash covers the copies of all fields that decide who can share an IP. */
static void test_allocation_copies_the_service(void **state)
{
	static const struct service_port udp = {"", SVC_UDP, 80}, other = {"", SVC_TCP, 81};
	const struct field fields[] = {
		FIELD_TO(struct alloc_service, key, "d/b"),
		FIELD_IGNORED(struct alloc_service, ns, "part of the key"),
		FIELD_IGNORED(struct alloc_service, labels, "selects pools only"),
		FIELD_TO(struct alloc_service, sharing_key, "kk"),
		FIELD_TO(struct alloc_service, backend_key, "app=x"),
		FIELD_TO(struct alloc_service, ports, &udp),
		FIELD_TO(struct alloc_service, ports, &other),
		FIELD(struct alloc_service, n_ports),
		FIELD(struct alloc_service, local),
		FIELD(struct alloc_service, since),
		FIELD_IGNORED(struct alloc_service, history, "copied into claims"),
	};
	struct alloc_service a = make_service("d/a", "k", 80), b = a;

	(void)state;
	FIELDS_CHECK(&b, fields, is_same_allocation(&a, &b));
}

/* Returns the lowest IP of 10.0.0.240/27 that the model has free, as an offset, or 32. */
static unsigned lowest_free(uint32_t unavailable)
{
	return ~unavailable ? (unsigned)__builtin_ctz(~unavailable) : 32;
}

/* Compares a pool with random exclusions against a bitmap. The pool spans x.255 and x+1.0. */
static void check_pool_against_model(uint32_t seed)
{
	struct ip ips[32] = {ip_of("10.0.0.240")}, found;
	struct ip_range avoid[3];
	uint32_t excluded = seed & 1 ? 3u << 15 : 0, used = 0;
	uint8_t r[64];
	struct pool p;

	random_fill(&seed, r, sizeof(r));
	for (unsigned i = 1; i < 32; i++)
		assert_true(ip_add(&ips[0], i, &ips[i]));
	struct config_range range = {"", {ips[0], ips[31]}};
	struct config_pool cfg = {.ranges = &range,
				  .n_ranges = 1,
				  .avoid = avoid,
				  .n_avoid = r[0] % 4,
				  .avoid_buggy_ips = excluded};
	struct network_ip node = {ips[r[1] % 32]};
	struct network_ips nodes = {&node, 1};

	for (size_t i = 0; i < cfg.n_avoid; i++) {
		unsigned first = r[2 + i] % 27, n = 1 + r[5 + i] % 6;

		avoid[i] = (struct ip_range){ips[first], ips[first + n - 1]};
		excluded |= ((1u << n) - 1) << first;
	}
	pool_init(&p, &cfg, &nodes);
	assert_int_equal(p.capacity[FAM_V4], 32 - __builtin_popcount(excluded));
	excluded |= 1u << r[1] % 32;
	for (size_t i = 8; i < sizeof(r); i++) {
		unsigned lowest = lowest_free(excluded | used);
		unsigned k = r[i] & 0xc0 && lowest < 32 ? lowest : r[i] % 32;

		assert_int_equal(pool_lowest(&p, FAM_V4, &found), lowest < 32);
		assert_true(lowest == 32 || ip_eq(&found, &ips[lowest]));
		if (used >> k & 1)
			pool_release(&p, &ips[k], 0);
		else
			pool_mark_used(&p, &ips[k]);
		used ^= 1u << k;
		assert_int_equal(p.in_use[FAM_V4], __builtin_popcount(used));
	}
	pool_fini(&p);
}

static void test_pool_against_model(void **state)
{
	(void)state;
	for (uint32_t seed = 0; seed < 300; seed++)
		check_pool_against_model(seed);
}

static void test_history_text(void **state)
{
	static const char *const cases[][2] = {
		{"::1", "::1"},
		{"10.0.0.1,::1;::2", "10.0.0.1, ::1; ::2"},
		{"::1 (from 1970-01-01T00:00:00Z to 1970-01-01T00:00:01Z); ::2",
		 "::1 (from 1970-01-01T00:00:00Z to 1970-01-01T00:00:01Z); ::2"},
		{"::1;::2;::3;::4;::5;::6;::7;::8;::9", "::1; ::2; ::3; ::4; ::6; ::7; ::8; ::9"},
		{"", ""},
		{"IPs in order of preference: ::1", "::1"},
		{"::1,::2", ""},
		{"10.0.0.1,::1,::2", ""},
		/*
		 * A later version's additions are ignored. An unreadable tenure verifies nothing.
		 */
		{"::1 x; y;; ::2;", "::1; ::2"},
		{"::1 (from 1970-01-01T00:00:00Z to 1970-01-01T00:00:01Z, pool p) x; ::2",
		 "::1 (from 1970-01-01T00:00:00Z to 1970-01-01T00:00:01Z); ::2"},
		{"::1 (from 1970-01-01T00:00:00Z)", "::1"},
		{"::1 (from 1970-01-01T00:00:00Z to 1970-01-01T01:00:01+01:00)", "::1"},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		_cleanup_(buf_fini) struct buf text = {0};
		struct ip_history h;

		assert_int_equal(ip_history_parse(cases[i][0], &h), cases[i][1][0] != '\0');
		ip_history_format(&h, &text);
		_cleanup_free_ char *expected =
			xasprintf("%s%s", h.n ? "IPs in order of preference: " : "", cases[i][1]);

		assert_string_equal(buf_str(&text), expected);
	}
}

static void test_requests(void **state)
{
	static const struct {
		const char *annotation, *spec;
		size_t n; /* number of requested IPs */
		bool ok;
	} cases[] = {
		{"", "", 0, true},
		{"10.0.0.1", "", 1, true},
		{" 10.0.0.1 , fd00::1 ", "", 2, true},
		{"", "10.0.0.1", 1, true},
		{"", " 10.0.0.1", 0, false},
		{"10.0.0.1", "10.0.0.1", 0, false},
		{"10.0.0.1,10.0.0.2", "", 0, false},
		{"10.0.0.1,", "", 0, false},
		{"10.0.0.1,fd00::1,fd00::2", "", 0, false},
		{"10.0.0.0/24", "", 0, false},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct kv kv = {"metallb.universe.tf/loadBalancerIPs", cases[i].annotation};
		struct service svc = {.load_balancer_ip = cases[i].spec};
		struct alloc_ips ips = {0};
		struct err err = {0};

		svc.obj.meta.annotations = (struct labels){&kv, 1};
		if (request_ips(&svc, &ips, &err) != cases[i].ok || ips.n != cases[i].n)
			fail_msg("case %zu: %zu addresses, %s", i, ips.n, err.msg);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_runs),
		cmocka_unit_test(test_lowest_first),
		cmocka_unit_test(test_two_pools),
		cmocka_unit_test(test_sharing),
		cmocka_unit_test(test_priority_and_names),
		cmocka_unit_test(test_avoided_and_nodes),
		cmocka_unit_test(test_range_of_node_ips_is_allocated_last),
		cmocka_unit_test(test_node_ips_among_other_ips_are_skipped),
		cmocka_unit_test(test_counters),
		cmocka_unit_test(test_explain),
		cmocka_unit_test(test_sharing_boundaries),
		cmocka_unit_test(test_ips_equal),
		cmocka_unit_test(test_allocation_copies_the_service),
		cmocka_unit_test(test_pool_against_model),
		cmocka_unit_test(test_history_text),
		cmocka_unit_test(test_requests),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
