/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The operator validates environment variables before passing them to the speakers.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "metallb/xalloc.h"
#include "operator/options/options.h"

static const char *bgp_type;

static const char *env(const char *name)
{
	return strcmp(name, "METALLB_BGP_TYPE") == 0 ? bgp_type : NULL;
}

static void test_backend(void **state)
{
	static const struct {
		const char *type;
		bool ok;
		enum bgp_backend backend;
	} cases[] = {
		{NULL, true, BACKEND_NATIVE},
		{"", true, BACKEND_NATIVE},
		{"native", true, BACKEND_NATIVE},
		{"frr", true, BACKEND_FRR},
		{"frr-k8s", true, BACKEND_FRR_K8S},
		{"frr-k8s-external", true, BACKEND_FRR_K8S},
		{"FRR", false, 0},
		{"frr-k8", false, 0},
	};
	char *argv[] = {(char *)(uintptr_t) "operator"};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct err err = {0};
		struct operator_options o;

		bgp_type = cases[i].type;
		assert_int_equal(operator_options_parse(&o, 1, argv, env, &err), cases[i].ok);
		if (cases[i].ok)
			assert_int_equal(o.backend, cases[i].backend);
		else
			assert_non_null(strstr(err.msg, "METALLB_BGP_TYPE"));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_backend)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
