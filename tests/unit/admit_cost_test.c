/*
 * Worst-case cost of an admission review, counted in executed basic blocks of instrumented
 * libraries. The cost must be linear in the object size and must not multiply with the cluster
 * size.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "tests/probe/worst_reviews.h"

#define SMALL 100 /* pools in the cluster */
#define LARGE 400
/* Divides the maximum object size, because sanitizer builds are slow. */
#define SHARE 4
/* Limit at the reduced size. The full size then takes about 20 ms (tests/bench/admit_bench.c). */
#define STEPS_MAX 8000000

void __sanitizer_cov_trace_pc(void);

static size_t steps;

void __sanitizer_cov_trace_pc(void)
{
	steps++;
}

static size_t judge(const struct world *world, const struct worst *w, size_t n, bool update)
{
	struct buf body = {0}, out = {0};
	struct admit_outcome outcome;

	worst_format(w, n, update, &body);
	steps = 0;
	assert_int_equal(
		admit_review(&world->snapshot, w->kind, buf_str(&body), body.len, &out, &outcome),
		200);
	buf_fini(&body);
	buf_fini(&out);
	return steps;
}

static bool is_cheap(const struct world *small, const struct world *large, const struct worst *w,
		     bool update)
{
	size_t n = worst_count(w, update) / SHARE;
	size_t half = judge(small, w, n / 2, update), whole = judge(small, w, n, update);
	/* Cost in the large cluster with a minimal and with a large object. */
	size_t others = judge(large, w, 1, update), all = judge(large, w, n, update);

	if (whole <= 5 * half / 2 && all <= 3 * whole / 2 + others && all <= STEPS_MAX)
		return true;
	print_error("%s%s: %zu steps for %zu items, %zu for half of them; in a larger cluster %zu "
		    "for one and %zu for all\n",
		    w->name, update ? ", updated" : "", whole, n, half, others, all);
	return false;
}

static void test_cost(void **state)
{
	struct world small, large;
	size_t failed = 0;

	(void)state;
	world_init(&small, SMALL);
	world_init(&large, LARGE);
	for (size_t i = 0; i < ARRAY_SIZE(worst_reviews); i++)
		for (int update = 0; update < 2; update++)
			failed += !is_cheap(&small, &large, &worst_reviews[i], update);
	world_fini(&small);
	world_fini(&large);
	assert_int_equal(failed, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_cost)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
