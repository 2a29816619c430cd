/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Admission reviews wait, for a bounded time, until the cache reflects relevant writes.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "operator/webhook/admission/review_wait.h"

#define MS USEC_PER_MSEC

static const struct ip server = {IP_V4, {10, 0, 0, 1}}, pod = {IP_V4, {10, 1, 0, 7}};

static void test_after_a_write(void **state)
{
	struct review_cache_state cs = {0};
	struct review_wait r = {.arrived = 1000 * MS};
	usec_t delay = 0;

	(void)state;
	assert_int_equal(review_wait_next(&r, &cs, &server, 1000 * MS, &delay), REVIEW_EVALUATE);
	review_cache_expect(&cs, &server, 990 * MS);
	assert_int_equal(review_wait_next(&r, &cs, &server, 1000 * MS, &delay), REVIEW_WAIT);
	assert_int_equal(delay, 490 * MS);
	review_cache_changed(&cs);
	assert_int_equal(review_wait_next(&r, &cs, &server, 1002 * MS, &delay), REVIEW_EVALUATE);
}

/* A stream of forged writes delays reviews from the same IP by 500 ms, and others not at all. */
static void test_write_flood(void **state)
{
	struct review_cache_state cs = {0};
	struct review_wait r = {.arrived = 1000 * MS};
	usec_t now = r.arrived, delay = 0;

	(void)state;
	do {
		review_cache_expect(&cs, &pod, now);
		assert_int_equal(review_wait_next(&r, &cs, &server, now, &delay), REVIEW_EVALUATE);
		now += 10 * MS;
	} while (review_wait_next(&r, &cs, &pod, now, &delay) == REVIEW_WAIT);
	assert_int_equal(now - r.arrived, REVIEW_CACHE_LAG_MAX);
	/* Writes from many other IPs cause no delay either. */
	for (uint8_t i = 0; i < 200; i++) {
		struct ip other = {IP_V4, {10, 2, 0, i}};

		review_cache_expect(&cs, &other, now + i);
	}
	assert_int_equal(review_wait_next(&r, &cs, &server, now, &delay), REVIEW_EVALUATE);
}

static void test_denial_is_reevaluated(void **state)
{
	struct review_cache_state cs = {0};
	struct review_wait r = {.arrived = 1000 * MS};
	usec_t delay = 0;

	(void)state;
	assert_true(review_wait_denied(&r, &cs, 1000 * MS));
	/* The review is not reevaluated while the cache is unchanged. */
	assert_int_equal(review_wait_next(&r, &cs, &server, 1100 * MS, &delay), REVIEW_WAIT);
	assert_int_equal(delay, 150 * MS);
	assert_int_equal(review_wait_next(&r, &cs, &server, 1250 * MS, &delay), REVIEW_DENY);
	/* After cache changes, the review is reevaluated at most every 50 ms. */
	review_cache_changed(&cs);
	assert_int_equal(review_wait_next(&r, &cs, &server, 1010 * MS, &delay), REVIEW_WAIT);
	assert_int_equal(delay, 40 * MS);
	assert_int_equal(review_wait_next(&r, &cs, &server, 1050 * MS, &delay), REVIEW_EVALUATE);
	assert_true(review_wait_denied(&r, &cs, 1050 * MS));
	assert_int_equal(review_wait_next(&r, &cs, &server, 1250 * MS, &delay), REVIEW_DENY);
	review_cache_changed(&cs);
	assert_int_equal(review_wait_next(&r, &cs, &server, 1300 * MS, &delay), REVIEW_EVALUATE);
	assert_false(review_wait_denied(&r, &cs, 1300 * MS));
}

static void test_interrupted_watch(void **state)
{
	struct review_cache_state cs = {.watching_since = USEC_NEVER};
	struct review_wait r = {.arrived = 1000 * MS};
	usec_t delay = 0;

	(void)state;
	/* The first evaluation shows whether the result depends on the cache. */
	assert_int_equal(review_wait_next(&r, &cs, &server, 1000 * MS, &delay), REVIEW_EVALUATE);
	assert_true(review_wait_stale(&r, &cs, 1000 * MS));
	assert_int_equal(review_wait_next(&r, &cs, &server, 8999 * MS, &delay), REVIEW_WAIT);
	assert_int_equal(delay, REVIEW_RETRY_INTERVAL);
	assert_int_equal(review_wait_next(&r, &cs, &server, 9000 * MS, &delay), REVIEW_EVALUATE);
	assert_false(review_wait_stale(&r, &cs, 9000 * MS));
	/* A watch that has just resumed can still end with 410 Gone. */
	assert_true(review_wait_stale(&r, &cs, 1000 * MS));
	cs.watching_since = 6000 * MS;
	assert_int_equal(review_wait_next(&r, &cs, &server, 6099 * MS, &delay), REVIEW_WAIT);
	assert_int_equal(review_wait_next(&r, &cs, &server, 6100 * MS, &delay), REVIEW_EVALUATE);
	assert_false(review_wait_stale(&r, &cs, 6100 * MS));
}

static void test_each_source_waits_for_its_last_write(void **state)
{
	struct review_cache_state cs = {0};
	struct review_wait r = {.arrived = 1000 * MS};
	usec_t delay = 0;

	(void)state;
	review_cache_expect(&cs, &server, 600 * MS);
	review_cache_expect(&cs, &pod, 700 * MS);
	review_cache_expect(&cs, &server, 800 * MS);
	review_cache_expect(&cs, &pod, 900 * MS);
	assert_int_equal(review_wait_next(&r, &cs, &server, 1000 * MS, &delay), REVIEW_WAIT);
	assert_int_equal(delay, 300 * MS);
	assert_int_equal(review_wait_next(&r, &cs, &pod, 1000 * MS, &delay), REVIEW_WAIT);
	assert_int_equal(delay, 400 * MS);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_after_a_write),
		cmocka_unit_test(test_write_flood),
		cmocka_unit_test(test_denial_is_reevaluated),
		cmocka_unit_test(test_interrupted_watch),
		cmocka_unit_test(test_each_source_waits_for_its_last_write),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
