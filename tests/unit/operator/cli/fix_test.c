/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests of the commands that the plugin suggests.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "metallb/xalloc.h"
#include "operator/cli/output/escape.h"
#include "operator/cli/output/fix.h"

static void test_invalid_name_gives_no_command(void **state)
{
	static const char *const valid[] = {"eth0.100", "2001:db8::1", "1-a_B"};
	static const char *const invalid[] = {"",    "-A",  "--all", "..",  "a/b",   "a=b",
					      "a,b", "a b", "a\n",   "a;b", "a*",    "a[0]",
					      "$a",  "`a`", "~",     "a'",  "\u00e9"};
	_cleanup_(fix_fini) struct fix fix = {0};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(valid); i++) {
		fix_suggest(&fix, NULL, "%s", valid[i]);
		assert_string_equal(buf_str(&fix.command), valid[i]);
	}
	for (size_t i = 0; i < ARRAY_SIZE(invalid); i++) {
		fix_suggest(&fix, " --context c", "kubectl -n %s delete pod %s", invalid[i], "p");
		assert_string_equal(buf_str(&fix.command), "");
	}
}

static void test_quoting(void **state)
{
	static const struct {
		const char *text, *word;
	} cases[] = {
		{"a.b/c=d,e=", "a.b/c=d,e="},
		{"", "''"},
		{"=ls", "'=ls'"},
		{"~/x", "'~/x'"},
		{"{\"a\":[\"*\"]} $x!", "'{\"a\":[\"*\"]} $x!'"},
		{"it's", "'it'\\''s'"},
		{"a  b", "'a'$'\\040'' b'"},
		{"\u00e9\n", "$'\\303'$'\\251'$'\\012'"},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		_cleanup_(fix_fini) struct fix fix = {0};
		_cleanup_(buf_fini) struct buf shown = {0};

		fix_suggest(&fix, NULL, "'%s'", cases[i].text);
		escape_prose(fix.command.data, fix.command.len, &shown);
		assert_string_equal(buf_str(&fix.command), cases[i].word);
		assert_string_equal(buf_str(&shown), cases[i].word);
	}
}

static void test_only_kubectl_selects_the_cluster(void **state)
{
	_cleanup_(fix_fini) struct fix fix = {0};

	(void)state;
	fix_suggest(&fix, " --context c", "kubectl get -l '%s' | a | b", "x | y");
	assert_string_equal(buf_str(&fix.command), "kubectl get -l 'x | y' --context c | a | b");
	fix_suggest(&fix, " --context c", "sysctl -w a=%d", 1);
	assert_string_equal(buf_str(&fix.command), "sysctl -w a=1");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_invalid_name_gives_no_command),
		cmocka_unit_test(test_quoting),
		cmocka_unit_test(test_only_kubectl_selects_the_cluster),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
