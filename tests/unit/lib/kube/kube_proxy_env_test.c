/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The proxy environment variables, as kubectl interprets them.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "lib/kube/client/proxy.h"
#include "metallb/xalloc.h"

static const char *const *environment; /* "NAME=VALUE" */

static const char *get(const char *name)
{
	for (const char *const *e = environment; *e; e++)
		if (strncmp(*e, name, strlen(name)) == 0 && (*e)[strlen(name)] == '=')
			return *e + strlen(name) + 1;
	return NULL;
}

static void test_variables(void **state)
{
	static const struct {
		const char *server, *expected, *environment[4];
	} cases[] = {
		{"https://a", "", {"ALL_PROXY=p", "all_proxy=p", "HTTP_PROXY=p"}},
		{"https://a", "p", {"https_proxy=q", "HTTPS_PROXY=p"}},
		{"https://a", "q", {"https_proxy=q", "HTTPS_PROXY="}},
		{"http://a", "p", {"HTTP_PROXY=p", "http_proxy=q"}},
		{"http://a", "", {"HTTPS_PROXY=p"}},
		{"https://a", "", {"HTTPS_PROXY=p", "no_proxy=a"}},
		{"https://a", "p", {"HTTPS_PROXY=p", "no_proxy=a", "NO_PROXY=b"}},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		environment = cases[i].environment;
		const char *proxy = proxy_select(cases[i].server, get);

		assert_string_equal(proxy ? proxy : "", cases[i].expected);
	}
}

static void test_no_proxy(void **state)
{
	static const struct {
		const char *server, *no_proxy;
		bool direct;
	} cases[] = {
		{"https://127.0.0.2:6443", "", true},
		{"https://[::1]:6443", "", true},
		{"https://localhost/path", "", true},
		{"https://10.0.0.1", ",, ,", false},
		{"https://10.0.0.1", "a, * ", true},
		{"https://10.0.0.1:6443", "10.0.0.0/8", true},
		{"https://10.0.0.1:6443", "10.1.0.0/16,::/0,.0.1", false},
		{"https://10.0.0.1:6443", "10.0.0.1:6443", true},
		{"https://10.0.0.1:6443", "10.0.0.1:443", false},
		{"https://10.0.0.1", "10.0.0.1:443", true},
		{"https://[fd00::1]:6443", "FD00:0::1", true},
		{"https://[fd00::1]:6443", "[fd00::1]:6443", true},
		{"https://[fd00::1]", "fd00::/8", true},
		{"https://example.org", "0.0.0.0/0", false},
		{"https://user:word@example.org", "EXAMPLE.org", true},
		{"https://api.example.org:6443/a", "example.org:6443", true},
		{"https://api.example.org", ".example.org", true},
		{"https://api.example.org", "*.example.org", true},
		{"https://example.org", ".example.org,*.example.org,ample.org", false},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		_cleanup_free_ char *no_proxy = xasprintf("NO_PROXY=%s", cases[i].no_proxy);
		const char *const variables[] = {"HTTPS_PROXY=p", no_proxy, NULL};

		environment = variables;
		bool direct = !proxy_select(cases[i].server, get);

		environment = NULL;
		if (direct != cases[i].direct)
			fail_msg("%s with %s", cases[i].server, no_proxy);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_variables),
		cmocka_unit_test(test_no_proxy),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
