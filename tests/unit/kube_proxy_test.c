/*
 * Detecting kube-proxy's first sync. The labeled samples were recorded from kube-proxy 1.34.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "speaker/health/local.h"

#define GAUGE   "kubeproxy_sync_proxy_rules_last_timestamp_seconds"
#define STARTED "\nkubeproxy_sync_proxy_rules_endpoint_changes_pending 0\n"

static void test_first_sync(void **state)
{
	(void)state;
	assert_true(kube_proxy_awaits_sync(STARTED));
	assert_true(kube_proxy_awaits_sync(STARTED GAUGE));
	assert_true(kube_proxy_awaits_sync(STARTED "# TYPE " GAUGE " gauge\n" GAUGE " 0\n"));
	assert_false(kube_proxy_awaits_sync(STARTED GAUGE " 1.798176228768168e+09\n"));
	assert_false(kube_proxy_awaits_sync(STARTED GAUGE
					    "{ip_family=\"IPv4\"} 1.798176228768168e+09\n"));
}

static void test_other_servers_fail_open(void **state)
{
	(void)state;
	assert_false(kube_proxy_awaits_sync(""));
	assert_false(kube_proxy_awaits_sync("404 page not found\n"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_first_sync),
		cmocka_unit_test(test_other_servers_fail_open),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
