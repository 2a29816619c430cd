/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Worst-case cost of an admission review, counted in executed basic blocks of instrumented
 * libraries. The cost must be linear in the object size and must not multiply with the cluster
 * size.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "tests/support/probe/worst_reviews.h"

#define SMALL 100 /* pools in the cluster */
#define LARGE 400
/* The maximum object size is divided by this number, because sanitizer builds are slow. */
#define SIZE_DIVISOR 4
/*
 * Maximum basic blocks per review at the reduced object size. At this limit, a full-size review
 * takes about 20 ms (tests/bench/admit_bench.c).
 */
#define STEPS_MAX 8000000

void __sanitizer_cov_trace_pc(void);

static size_t steps;

void __sanitizer_cov_trace_pc(void)
{
	steps++;
}

static size_t measure_review(const struct test_cluster *cluster, const struct worst_case *w,
			     size_t n, bool update)
{
	struct buf body = {0}, out = {0};
	struct admit_outcome outcome;

	worst_format(w, n, update, &body);
	steps = 0;
	assert_int_equal(
		admit_review(&cluster->snapshot, w->kind, buf_str(&body), body.len, &out, &outcome),
		200);
	buf_fini(&body);
	buf_fini(&out);
	return steps;
}

static bool is_linear(const struct test_cluster *small, const struct test_cluster *large,
		      const struct worst_case *w, bool update)
{
	size_t n = worst_count(w, update) / SIZE_DIVISOR;
	size_t half = measure_review(small, w, n / 2, update),
	       full = measure_review(small, w, n, update);
	/* Cost in the large cluster with a minimal and with a large object. */
	size_t baseline = measure_review(large, w, 1, update),
	       all = measure_review(large, w, n, update);

	if (full <= 5 * half / 2 && all <= 3 * full / 2 + baseline && all <= STEPS_MAX)
		return true;
	print_error("%s%s: %zu steps for %zu items, %zu for half of them; in a larger cluster %zu "
		    "for one and %zu for all\n",
		    w->name, update ? ", updated" : "", full, n, half, baseline, all);
	return false;
}

static void test_cost(void **state)
{
	struct test_cluster small, large;
	size_t failed = 0;

	(void)state;
	test_cluster_init(&small, SMALL);
	test_cluster_init(&large, LARGE);
	for (size_t i = 0; i < ARRAY_SIZE(worst_reviews); i++)
		for (int update = 0; update < 2; update++)
			failed += !is_linear(&small, &large, &worst_reviews[i], update);
	test_cluster_fini(&small);
	test_cluster_fini(&large);
	assert_int_equal(failed, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_cost)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
