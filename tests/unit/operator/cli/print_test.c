/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests the plugin's YAML output.
 */
#include "operator/cli/output/print.h"

#include <stdio.h>
#include <unistd.h>

#include "metallb/json.h"
#include "metallb/xalloc.h"
#include "tests/unit/support/helpers.h"

#define TEN "some text "

/* Takes ownership of `value`. */
static void expect_yaml(json_object *value, const char *expected)
{
	FILE *file = tmpfile();
	int saved = dup(STDOUT_FILENO);
	char text[256] = "";

	assert_true(file && saved >= 0);
	fflush(stdout);
	assert_true(dup2(fileno(file), STDOUT_FILENO) >= 0);
	cli_print(value, OUTPUT_YAML);
	fflush(stdout);
	assert_true(dup2(saved, STDOUT_FILENO) >= 0);
	assert_true(pread(fileno(file), text, sizeof(text) - 1, 0) >= 0);
	close(saved);
	fclose(file);
	json_object_put(value);
	assert_string_equal(text, expected);
}

static void test_only_ambiguous_strings_are_quoted(void **state)
{
	(void)state;
	expect_yaml(json_new("['shop/web-1.a_B', 'No', '10', 'a: b', '']"),
		    "- shop/web-1.a_B\n- \"No\"\n- \"10\"\n- \"a: b\"\n- \"\"\n");
	expect_yaml(json_new("[%d, true, null]", 10), "- 10\n- true\n- null\n");
}

static void test_nesting(void **state)
{
	(void)state;
	expect_yaml(json_new("{'a':{'b':'c'}, 'd':[{'e':'f', 'g':[]}]}"),
		    "a:\n  b: c\nd:\n- e: f\n  g: []\n");
}

static void test_text_stays_on_one_line(void **state)
{
	(void)state;
	expect_yaml(json_new("[%s]", "a\n\x1b[2J \xc3\xa9 \xc3 \xe2\x80\xae"),
		    "- \"a\\n\\e[2J \xc3\xa9 \xef\xbf\xbd \\u202e\"\n");
	expect_yaml(json_new("[%s]", TEN TEN TEN TEN TEN TEN TEN TEN TEN),
		    "- \"" TEN TEN TEN TEN TEN TEN TEN TEN TEN "\"\n");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_only_ambiguous_strings_are_quoted),
		cmocka_unit_test(test_nesting),
		cmocka_unit_test(test_text_stays_on_one_line),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
