/* SPDX-License-Identifier: Apache-2.0 */
/*
 * JSON templates: placeholders, optional members, escaping and malformed templates.
 */
#include "metallb/json.h"

#include <signal.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "metallb/xalloc.h"
#include "tests/unit/support/helpers.h"

#define assert_json(expected, ...)                                                                 \
	do {                                                                                       \
		_cleanup_(buf_fini) struct buf text = {0};                                         \
		json_write(&text, __VA_ARGS__);                                                    \
		assert_string_equal(buf_str(&text), expected);                                     \
	} while (0)

static void test_literals(void **state)
{
	(void)state;
	assert_json("[{},[],\"\",\"a b\",0,-12,true,false,null]",
		    "[{}, [], '', 'a b', 0, -12, true, false, null]");
	assert_json("{\"b\":{\"c\":[1]},\"a\":2}", "{'b':{'c':[1]}, 'a':2}");
	assert_null(json_new("null"));
}

static void test_placeholders(void **state)
{
	const char *volatile none = NULL;

	(void)state;
	assert_json("[-2147483648,4294967295,-9223372036854775808,18446744073709551615,7,0.5]",
		    "[%d, %u, %jd, %ju, %zu, %f]", INT32_MIN, UINT32_MAX, INT64_MIN, UINT64_MAX,
		    (size_t)7, 0.5);
	assert_json("{\"k\":\"v\",\"n\":null}", "{%s:%s, 'n':%s}", "k", "v", none);
	assert_json("[true,false,null,[\"a\",\"b\"]]", "[%p, %p, %p, %p]", json_boolean(true),
		    json_boolean(false), NULL,
		    json_strings(&(struct strs){(const char *[]){"a", "", "b"}, 3}));
	assert_json("[\"token\",\"AGE=\",\"\"]", "[%p, %p, %p]", json_secret("token"),
		    json_base64("\0a", 2), json_base64(NULL, 0));
	assert_json("[{\"a\": 1},1.50]", "[%p, %p]", json_verbatim("{\"a\": 1}"),
		    json_tokener_parse("1.50"));
}

static void test_optional_members(void **state)
{
	const char *volatile none = NULL;

	(void)state;
	assert_json("{\"d\":\"x\"}", "{'a'?:%s, 'b'?:%s, %s?:%p, 'd'?:%s}", "", none, "c", NULL,
		    "x");
	assert_json("{\"a\":0,\"b\":false,\"c\":[],\"d\":\"\"}",
		    "{'a'?:0, 'b'?:false, 'c'?:[], 'd':%s}", "");
}

static void test_arguments_are_never_parsed(void **state)
{
	(void)state;
	assert_json("{\"'\\\":%s\":\"\\\",\\\\\\n\\u0001\ufffd/\"}", "{%s:%s}", "'\":%s",
		    "\",\\\n\x01\xff/");
	assert_json("\"a\\u0000b\"", "%p", json_object_new_string_len("a\0b", 3));
}

static void test_editing(void **state)
{
	json_object *o = json_new("{'a':1, 'b':{'x':1}, 'kept':1, 'list':7}");

	(void)state;
	json_set(o, "{'a':2, 'b':{'y':2}, 'kept'?:%s}", "");
	json_set(json_append(json_child(o, "list", "[]"), "{}"), "{'z':3}");
	json_append(json_child(o, "list", "[]"), "%d", 4);
	json_set(json_child(o, "b", "{}"), "{'w':5}");
	json_child(o, "new", "{}");
	assert_json(
		"{\"a\":2,\"b\":{\"y\":2,\"w\":5},\"kept\":1,\"list\":[{\"z\":3},4],\"new\":{}}",
		"%p", o);
}

static void test_malformed_templates_abort(void **state)
{
	static const char *const templates[] = {"",      "{'a':1", "[1,]",   "{'a' 1}",
						"{a:1}", "'a",     "'a-%s'", "{},'a':{}",
						"%x",    "[1 2]",  "\"a\""};
	int status;

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(templates); i++) {
		pid_t child = fork();

		if (child == 0) {
			setrlimit(RLIMIT_CORE, &(struct rlimit){0});
			close(STDERR_FILENO);
			json_new(templates[i], "");
			_exit(0);
		}
		assert_int_equal(waitpid(child, &status, 0), child);
		assert_true(WIFSIGNALED(status) && WTERMSIG(status) == SIGABRT);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_literals),
		cmocka_unit_test(test_placeholders),
		cmocka_unit_test(test_optional_members),
		cmocka_unit_test(test_arguments_are_never_parsed),
		cmocka_unit_test(test_editing),
		cmocka_unit_test(test_malformed_templates_abort),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
