/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Turns off the leak check of a test program in which a test has failed. A failed assertion skips
 * the test's cleanup, and the resulting reports would bury its message.
 */
#include "tests/unit/support/helpers.h"

static bool failed;

int __real__cmocka_run_group_tests(const char *name, const struct CMUnitTest *tests, size_t n,
				   CMFixtureFunction setup, CMFixtureFunction teardown);
int __wrap__cmocka_run_group_tests(const char *name, const struct CMUnitTest *tests, size_t n,
				   CMFixtureFunction setup, CMFixtureFunction teardown);
int __wrap__cmocka_run_group_tests(const char *name, const struct CMUnitTest *tests, size_t n,
				   CMFixtureFunction setup, CMFixtureFunction teardown)
{
	int failures = __real__cmocka_run_group_tests(name, tests, n, setup, teardown);

	failed |= failures != 0;
	return failures;
}

/* LeakSanitizer calls this function at exit. */
int __lsan_is_turned_off(void);
int __lsan_is_turned_off(void)
{
	return failed;
}
