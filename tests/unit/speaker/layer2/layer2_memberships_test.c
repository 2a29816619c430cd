/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Retries of multicast joins. The interface does not exist, so every join fails and sends nothing.
 */
#include <limits.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "speaker/layer2/memberships.h"

static void test_leave_cancels_pending_join(void **state)
{
	struct memberships *m = memberships_new();
	struct ip a, b;

	(void)state;
	assert_true(ip_parse("ff02::1:ff00:1", &a));
	assert_true(ip_parse("ff02::1:ff00:2", &b));
	assert_true(memberships_join(m, INT_MAX, &a) < 0);
	assert_true(memberships_join(m, INT_MAX, &b) < 0);
	assert_int_equal(memberships_retry(m), 2);
	memberships_leave(m, INT_MAX, &a);
	assert_int_equal(memberships_retry(m), 1);
	memberships_free(m);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_leave_cancels_pending_join),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
