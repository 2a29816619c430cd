/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The comparison that detects drift in webhook configurations and workloads.
 */
#include "operator/webhook/json_superset.h"

#include <json-c/json.h>

#include "metallb/xalloc.h"
#include "tests/unit/support/helpers.h"

#define A "{'name':'a','v':1}"
#define B "{'name':'b','v':2}"

static void test_cases(void **state)
{
	static const struct {
		const char *actual, *desired;
		bool superset, extra;
	} cases[] = {
		/* Objects may have more members. */
		{"{}", "{}", true},
		{"{'a':1,'b':2,'c':3}", "{'a':1,'b':2}", true},
		{"{'a':0,'b':2}", "{'a':1,'b':2}", false},
		{"{'a':1,'b':0}", "{'a':1,'b':2}", false},
		{"{'aa':1}", "{'a':1}", false},
		{"{'a':'xx'}", "{'a':'x'}", false},
		{"{'a':'1'}", "{'a':1}", false},
		{"{'a':null}", "{'a':false}", false},
		{"{'a':[]}", "{'a':{'b':1}}", false},
		/* Plain lists must match in length and order. */
		{"[]", "[]", true},
		{"{}", "[]", false},
		{"[1]", "[]", false},
		{"[1]", "[1,2]", false},
		{"[1,2]", "[1]", false},
		{"[1,2]", "[1,2]", true},
		{"[0,2]", "[1,2]", false},
		{"[1,0]", "[1,2]", false},
		{"[2,1]", "[1,2]", false},
		{"[{'a':1,'b':2}]", "[{'a':1}]", true},
		/* Lists of named entries match in any order, and report extra entries. */
		{"[]", "[" A "]", false},
		{"[" A "]", "[" A "]", true},
		{"[" A "]", "[" A "," B "]", false},
		{"[" B "]", "[" A "," B "]", false},
		{"[" B "," A "]", "[" A "," B "]", true},
		{"[" B "," A "]", "[" A "]", true, true},
		{"[{'name':'aa','v':1}]", "[" A "]", false},
		{"[{'name':'a','v':2}]", "[" A "]", false},
		{"[" A ",{'name':'b','env':[" A "," B "]}]", "[" A ",{'name':'b','env':[" A "]}]",
		 true, true},
		/* The API server adds defaults, but never limits. */
		{"{'limits':{'cpu':1}}", "{'limits':{'cpu':1}}", true},
		{"{'limits':{'cpu':1}}", "{}", true, true},
		{"{'limits':{'cpu':1,'memory':2}}", "{'limits':{'cpu':1}}", true, true},
		{"{'requests':{'cpu':1}}", "{}", true},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		json_object *actual = json_tokener_parse(cases[i].actual);
		json_object *desired = json_tokener_parse(cases[i].desired);

		if (!actual || !desired || json_is_superset(actual, desired) != cases[i].superset ||
		    json_has_extra_entries(actual, desired) != cases[i].extra)
			fail_msg("%s against %s", cases[i].actual, cases[i].desired);
		json_object_put(actual);
		json_object_put(desired);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_cases),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
