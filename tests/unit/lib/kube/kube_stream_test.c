/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Streaming parsers for watch events and list pages, fed in chunks of every size.
 */
#include <json-c/json.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "lib/kube/cache/frame.h"
#include "lib/kube/client/page.h"
#include "lib/kube/client/read_batch.h"
#include "metallb/xalloc.h"

static bool collect_line(void *user, const char *line, size_t len, struct err *err)
{
	struct buf *out = user;

	if (len == 4 && memcmp(line, "stop", 4) == 0)
		return err_set(err, "told to stop");
	buf_add(out, line, len);
	buf_add_char(out, '|');
	return true;
}

static void test_lines(void **state)
{
	static const char text[] = "one\n\n \t\r\ntwo\r\nthree";

	(void)state;
	for (size_t chunk = 1; chunk <= sizeof(text); chunk++) {
		struct kube_frame f;
		struct buf out = {0};
		struct err err;

		kube_frame_init(&f);
		for (size_t at = 0; at < strlen(text); at += chunk) {
			size_t n = strlen(text) - at < chunk ? strlen(text) - at : chunk;

			assert_true(kube_frame_recv(&f, text + at, n, collect_line, &out, &err));
		}
		assert_string_equal(buf_str(&out), "one|two\r|");
		kube_frame_clear(&f);
		assert_true(kube_frame_recv(&f, "four\n", 5, collect_line, &out, &err));
		assert_string_equal(buf_str(&out), "one|two\r|four|");
		buf_fini(&out);
		kube_frame_fini(&f);
	}
}

static void test_line_too_long(void **state)
{
	static const char line[] =
		"{\"object\":{\"metadata\":{\"name\":\"huge\",\"x\":\"yyyyyyyyyyyy\"}}}\n";
	struct buf out = {0};
	struct err err;

	(void)state;
	for (size_t chunk = 1; chunk <= strlen(line); chunk += 13) {
		struct kube_frame f;
		bool ok = true;

		kube_frame_init(&f);
		f.max = 45;
		for (size_t at = 0; ok && at < strlen(line); at += chunk)
			ok = kube_frame_recv(&f, line + at,
					     strlen(line) - at < chunk ? strlen(line) - at : chunk,
					     collect_line, &out, &err);
		assert_false(ok);
		assert_string_equal(err.msg, "watch event exceeds 45 bytes for object \"huge\"");
		kube_frame_fini(&f);
	}
	buf_fini(&out);
}

static void test_callback_aborts(void **state)
{
	struct kube_frame f;
	struct buf out = {0};
	struct err err;

	(void)state;
	kube_frame_init(&f);
	assert_false(kube_frame_recv(&f, "a\nstop\nb\n", 9, collect_line, &out, &err));
	assert_string_equal(err.msg, "told to stop");
	assert_string_equal(buf_str(&out), "a|");
	buf_fini(&out);
	kube_frame_fini(&f);
}

static void collect_item(void *user, struct json_object *item)
{
	struct buf *out = user;

	buf_add_str(out, json_object_to_json_string_ext(item, JSON_C_TO_STRING_PLAIN));
	buf_add_char(out, '|');
}

static bool recv_all(struct kube_page *p, const char *text, size_t chunk, struct buf *out,
		     struct err *err)
{
	for (size_t at = 0; at < strlen(text); at += chunk) {
		size_t n = strlen(text) - at < chunk ? strlen(text) - at : chunk;

		if (!kube_page_recv(p, text + at, n, collect_item, out, err))
			return false;
	}
	return kube_page_end(p, err);
}

static void test_pages(void **state)
{
	static const char *const all[] = {"", NULL};
	static const struct {
		const char *text, *items, *version, *continue_token;
	} cases[] = {
		{"{\"kind\":\"L\",\"metadata\":{\"resourceVersion\":\"9\",\"continue\":\"c\"},"
		 "\"items\":[{\"a\":1},{\"b\":[1,2,{}]}]}",
		 "{\"a\":1}|{\"b\":[1,2,{}]}|", "9", "c"},
		{" {\n \"items\" : [ 12 , null,true,\"]\" , -1.5e3 ] , \"x\" : 7, \"metadata\" : "
		 "{\"resourceVersion\":\"1\"} } \n",
		 "12|null|true|\"]\"|-1.5e3|", "1", ""},
		{"{\"items\":[],\"metadata\":{\"resourceVersion\":\"1\"}}", "", "1", ""},
		{"{\"items\":null,\"metadata\":{\"resourceVersion\":\"1\"}}", "", "1", ""},
		{"{\"items\":[{\"m\":{\"managedFields\":[{\"a\":[\"]\\\"\"]},{}],\"z\":1}},"
		 "{\"managedFields\":[]},{\"a\":\"\\\"managedFields\\\":[\"}],"
		 "\"metadata\":{\"resourceVersion\":\"1\"}}",
		 "{\"m\":{\"managedFields\":[],\"z\":1}}|{\"managedFields\":[]}|"
		 "{\"a\":\"\\\"managedFields\\\":[\"}|",
		 "1", ""},
		{"{\"a\\\"}{\":[\"}\"],\"items\":[{}],\"metadata\":{\"resourceVersion\":\"1\"}}",
		 "{}|", "1", ""},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
		for (size_t chunk = 1; chunk <= strlen(cases[i].text); chunk++) {
			struct kube_page p;
			struct buf out = {0};
			struct err err;

			kube_page_init(&p);
			for (int again = 0; again < 2; again++) {
				p.prefilter = again ? all : NULL;
				buf_clear(&out);
				if (!recv_all(&p, cases[i].text, chunk, &out, &err))
					fail_msg("%zu, %zu: %s", i, chunk, err.msg);
				assert_string_equal(buf_str(&out), cases[i].items);
				assert_string_equal(p.resource_version, cases[i].version);
				assert_string_equal(p.continue_token, cases[i].continue_token);
				kube_page_reset(&p);
			}
			buf_fini(&out);
			kube_page_fini(&p);
		}
}

/* Objects without a marker string are skipped, even if their strings contain braces. */
static void test_page_prefilter(void **state)
{
	static const char text[] =
		"{\"items\":[{\"a\":\"}\\\"}\",\"b\":{}}, {\"type\":\"Mark\"},3,{\"c\":\"{\\\\\"},"
		"{\"d\":[{},\"other\"]}],\"metadata\":{\"resourceVersion\":\"1\"}}";
	static const char *const marks[] = {"Mark", "other", NULL};

	(void)state;
	for (size_t chunk = 1; chunk <= strlen(text); chunk++) {
		struct kube_page p;
		struct buf out = {0};
		struct err err;

		kube_page_init(&p);
		p.prefilter = marks;
		if (!recv_all(&p, text, chunk, &out, &err))
			fail_msg("%zu: %s", chunk, err.msg);
		assert_string_equal(buf_str(&out), "{\"type\":\"Mark\"}|3|{\"d\":[{},\"other\"]}|");
		assert_int_equal(p.n_items, 5);
		buf_fini(&out);
		kube_page_fini(&p);
	}
}

static void test_malformed_pages(void **state)
{
	static const struct {
		const char *text, *reason;
	} cases[] = {
		{"<html>", "list field \"\": invalid JSON syntax"},
		{"[]", "list field \"\": invalid JSON syntax"},
		{"{,", "list field \"\": expected an object key"},
		{"{\"a\":1,}", "list field \"a\": expected an object key"},
		{"{\"a\" 1}", "list field \"a\": invalid JSON syntax"},
		{"{\"items\":{}}", "list field \"items\": not an array"},
		{"{\"items\":[{},{\"a\":}]}", "item 1 of the list: unexpected character"},
		{"{\"items\":[{} {}]}", "item 1 of the list: invalid JSON syntax"},
		{"{\"items\":[],\"metadata\":{\"resourceVersion\":\"1\"}} x",
		 "list field \"metadata\": invalid JSON syntax"},
		{"{\"items\":[{}", "the list is truncated after 1 items"},
		{"", "the list is truncated after 0 items"},
		{"{\"metadata\":{}}", "the response is not a list: no items field"},
		{"{\"items\":[]}", "the list has no metadata.resourceVersion"},
		{"{\"items\":[],\"metadata\":{\"resourceVersion\":7}}",
		 "the list has no metadata.resourceVersion"},
		{"{\"items\":[],\"metadata\":null}", "the list has no metadata.resourceVersion"},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
		for (size_t chunk = 1; chunk <= strlen(cases[i].text) + 1; chunk++) {
			struct kube_page p;
			struct buf out = {0};
			struct err err;

			kube_page_init(&p);
			assert_false(recv_all(&p, cases[i].text, chunk, &out, &err));
			assert_string_equal(err.msg, cases[i].reason);
			buf_fini(&out);
			kube_page_fini(&p);
		}
}

static void test_page_bounds(void **state)
{
	struct buf text = {0}, out = {0};
	struct kube_page p;
	struct err err;

	(void)state;
	buf_add_str(&text, "{\"items\":[");
	for (int i = 0; i < KUBE_JSON_DEPTH_MAX + 2; i++)
		buf_add_char(&text, '[');
	kube_page_init(&p);
	assert_false(kube_page_recv(&p, text.data, text.len, collect_item, &out, &err));
	assert_string_equal(err.msg, "item 0 of the list: nesting too deep");
	kube_page_reset(&p);
	buf_clear(&text);
	buf_add_str(&text, "{\"metadata\":\"");
	for (size_t i = 0; i < KUBE_LIST_META_MAX + 100; i++)
		buf_add_char(&text, 'x');
	assert_false(recv_all(&p, buf_str(&text), 100000, &out, &err));
	assert_string_equal(err.msg, "list field \"metadata\": too large");
	buf_fini(&text);
	buf_fini(&out);
	kube_page_fini(&p);
}

/* Simulates one second of chunks at interval `every`. Returns the number of batches. */
static int simulate_second(struct read_batch *batch, usec_t *now, usec_t every)
{
	usec_t end = *now + USEC_PER_SEC, round = USEC_NEVER;
	int rounds = 0;

	for (; *now < end; *now += every) {
		if (*now >= round) {
			read_batch_end_interval(batch, *now);
			rounds++;
			round = batch->batching ? *now + READ_BATCH_INTERVAL : USEC_NEVER;
		}
		read_batch_count(batch, *now);
		if (batch->batching && round == USEC_NEVER)
			round = *now + READ_BATCH_INTERVAL;
	}
	return rounds;
}

static void test_batching(void **state)
{
	struct read_batch batch = {0};
	usec_t now = 1;

	(void)state;
	assert_int_equal(simulate_second(&batch, &now, 11 * USEC_PER_MSEC), 0);
	assert_int_equal(simulate_second(&batch, &now, 11 * USEC_PER_MSEC), 0);
	assert_in_range(simulate_second(&batch, &now, 2 * USEC_PER_MSEC), 14, 16);
	assert_true(batch.batching);
	assert_in_range(simulate_second(&batch, &now, 2 * USEC_PER_MSEC), 19, 20);
	/* Batching stops when the rate drops. */
	assert_in_range(simulate_second(&batch, &now, 20 * USEC_PER_MSEC), 1, 2);
	assert_false(batch.batching);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_batching),        cmocka_unit_test(test_lines),
		cmocka_unit_test(test_line_too_long),   cmocka_unit_test(test_callback_aborts),
		cmocka_unit_test(test_pages),           cmocka_unit_test(test_page_prefilter),
		cmocka_unit_test(test_malformed_pages), cmocka_unit_test(test_page_bounds),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
