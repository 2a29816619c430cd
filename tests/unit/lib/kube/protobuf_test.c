/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Services, EndpointSlices and Nodes captured from real API servers must decode identically from
 * protobuf and JSON, at any chunk size. tests/kube/record_protobuf.py records
 * tests/vectors/protobuf.
 */
#include "lib/kube/client/protobuf.h"

#include <json-c/json.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "lib/kube/cache/watch.h"
#include "metallb/api.h"
#include "metallb/file.h"
#include "metallb/xalloc.h"
#include "tests/unit/lib/kube/object_print.h"

static const char *const versions[] = {"1.20", "1.34"};

static struct buf load(const char *version, const char *name, const char *format)
{
	_cleanup_free_ char *path =
		xasprintf("%s/tests/vectors/protobuf/%s-%s.%s", SOURCE_DIR, version, name, format);
	struct buf data = {0};

	assert_int_equal(file_read(path, 1 << 20, &data), 0);
	return data;
}

/* A watch and a text trace of its callbacks, including the decoded objects. */
struct fixture {
	struct kube_watch *w;
	struct buf trace;
};

static void *decode_service(struct json_object *json, struct err *err)
{
	return api_decode(API_SERVICE, json, err);
}

static void *decode_slice(struct json_object *json, struct err *err)
{
	return api_decode(API_ENDPOINTSLICE, json, err);
}

static void *decode_node(struct json_object *json, struct err *err)
{
	return api_decode(API_NODE, json, err);
}

static void object_free(void *value)
{
	api_object_free(value);
}

static void on_change(void *user, const char *key, void *before, void *after)
{
	struct fixture *b = user;

	buf_printf(&b->trace, "%s %s ", key, before ? "before" : "new");
	if (after)
		object_print(&b->trace, after);
	buf_add_char(&b->trace, '\n');
}

static void on_state(void *user, const char *error)
{
	buf_printf(&((struct fixture *)user)->trace, "%s\n", error ? error : "fine");
}

static const struct kube_source services = {&kube_services, decode_service, .protobuf = true};
static const struct kube_source slices = {&kube_endpointslices, decode_slice, .protobuf = true};

static const struct kube_source nodes = {&kube_nodes, decode_node, .protobuf = true};

static void fixture_init(struct fixture *b, const struct kube_source *source)
{
	struct kube_informer_spec spec = {.sources = {*source},
					  .n_sources = 1,
					  .free_value = object_free,
					  .on_change = on_change,
					  .on_state = on_state,
					  .user = b};
	struct kube_watch_hooks hooks = {.random = &random_system};

	*b = (struct fixture){.w = kube_watch_new(&spec, &hooks)};
	kube_watch_tick(b->w, 1);
}

static void fixture_fini(struct fixture *b)
{
	kube_watch_free(b->w);
	buf_fini(&b->trace);
}

/* Responds to the next request in chunks of `chunk` bytes. */
static bool respond(struct fixture *b, int status, const void *data, size_t len, size_t chunk)
{
	const char *path;

	assert_int_equal(kube_watch_output(b->w, 1, &path), KUBE_WATCH_START);
	assert_non_null(strstr(kube_watch_accept(b->w), "protobuf"));
	kube_watch_recv_head(b->w, 1, status, 0);
	for (size_t at = 0; at < len; at += chunk)
		if (!kube_watch_recv_body(b->w, 1, (const char *)data + at,
					  len - at < chunk ? len - at : chunk))
			return false;
	return true;
}

static char *list_and_watch(const struct kube_source *source, const char *version, const char *list,
			    const char *watch, const char *format, size_t chunk)
{
	struct buf page = load(version, list, format), events = {0};
	struct fixture b;

	fixture_init(&b, source);
	assert_true(respond(&b, 200, page.data, page.len, chunk));
	kube_watch_recv_end(b.w, 1, NULL);
	if (watch) { /* Finish the list with an empty page, then replay the watch. */
		const char *path;

		assert_int_equal(kube_watch_output(b.w, 1, &path), KUBE_WATCH_START);
		assert_non_null(strstr(path, "continue="));
		kube_watch_recv_head(b.w, 1, 200, 0);
		buf_add_str(&events, "{\"metadata\":{\"resourceVersion\":\"1\"},\"items\":[]}");
		assert_true(kube_watch_recv_body(b.w, 1, events.data, events.len));
		kube_watch_recv_end(b.w, 1, NULL);
		buf_fini(&events);
		events = load(version, watch, format);
		assert_true(respond(&b, 200, events.data, events.len, chunk));
	}
	buf_fini(&page);
	buf_fini(&events);
	char *trace = buf_steal(&b.trace);

	fixture_fini(&b);
	return trace;
}

static void test_same_as_json(void **state)
{
	static const struct {
		const struct kube_source *source;
		const char *list, *watch, *part;
	} cases[] = {
		{&services, "services", "watch", "hostname=lb.example.org"},
		{&slices, "endpointslices", NULL, "]=node2,"},
		{&nodes, "nodes", NULL, "podCIDR=10.1.0.0/24"},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
		for (size_t v = 0; v < ARRAY_SIZE(versions); v++) {
			_cleanup_free_ char *want =
				list_and_watch(cases[i].source, versions[v], cases[i].list,
					       cases[i].watch, "json", 4096);

			assert_non_null(strstr(want, cases[i].part));
			for (size_t chunk = 1; chunk < 2048; chunk = chunk * 3 / 2 + 1) {
				_cleanup_free_ char *got =
					list_and_watch(cases[i].source, versions[v], cases[i].list,
						       cases[i].watch, "pb", chunk);

				assert_string_equal(got, want);
			}
		}
}

static void test_error_response(void **state)
{
	(void)state;
	for (size_t v = 0; v < ARRAY_SIZE(versions); v++) {
		struct buf body = load(versions[v], "bad-request", "pb");
		struct fixture b;

		fixture_init(&b, &services);
		assert_true(respond(&b, 400, body.data, body.len, body.len));
		kube_watch_recv_end(b.w, 1, NULL);
		assert_non_null(strstr(buf_str(&b.trace), "list services: 400 Bad Request: "));
		assert_non_null(strstr(buf_str(&b.trace), "spec.ports"));
		fixture_fini(&b);
		buf_fini(&body);
	}
}

/* The watch error from kube-apiserver 1.20.2 for a compacted resourceVersion. */
static const uint8_t too_old[] =
	"\0\0\0\x65\x0a\x05"
	"ERROR\x12\x5c\x0a\x5ak8s\0\x0a\x0c\x0a\x02v1\x12\x06Status\x12\x42\x0a\x06\x0a\0\x12\0\x1a"
	"\0\x12\x07"
	"Failure\x1a#too old resource version: 1 (57290)\"\x07"
	"Expired0\x9a\x03\x1a\0\"";

static void test_expired_resource_version(void **state)
{
	static const char list[] = "{\"metadata\":{\"resourceVersion\":\"1\"},\"items\":[]}";
	const char *path;
	struct fixture b;

	(void)state;
	fixture_init(&b, &services);
	assert_true(respond(&b, 200, list, strlen(list), 7));
	kube_watch_recv_end(b.w, 1, NULL);
	assert_false(respond(&b, 200, too_old, sizeof(too_old), 50));
	kube_watch_recv_end(b.w, 1, "the response handler aborted the request");
	kube_watch_tick(b.w, kube_watch_deadline(b.w));
	assert_int_equal(kube_watch_output(b.w, 1, &path), KUBE_WATCH_START);
	assert_non_null(strstr(path, "limit="));
	fixture_fini(&b);
}

/* A newer server may send unknown fields of any wire type. */
static void test_unknown_fields(void **state)
{
	static const char bytes[] = "\xfd\x01"
				    "1234"
				    "\x12\x01"
				    "b"
				    "\xf9\x01"
				    "12345678"
				    "\xf0\x01\x07";
	struct json_object *message = pb_message_parse(&pb_list_meta, bytes, sizeof(bytes) - 1);

	(void)state;
	assert_string_equal(
		json_object_get_string(json_object_object_get(message, "resourceVersion")), "b");
	json_object_put(message);
}

#define TAIL 4 /* bytes of two empty fields that follow the list */

/* Truncation anywhere before the trailing fields is an error. */
static void test_truncated(void **state)
{
	struct buf page = load("1.34", "endpointslices", "pb");

	(void)state;
	for (size_t len = 0; len < page.len - TAIL; len++) {
		struct fixture b;

		fixture_init(&b, &slices);
		assert_true(respond(&b, 200, page.data, len, 4096));
		kube_watch_recv_end(b.w, 1, NULL);
		if (!kube_watch_error(b.w))
			fail_msg("list accepted after %zu of %zu bytes", len, page.len);
		fixture_fini(&b);
	}
	buf_fini(&page);
}

static void test_malformed(void **state)
{
	static const struct {
		const char *bytes;
		size_t len;
		const char *why;
	} cases[] = {
#define CASE(b, w) {b, sizeof(b) - 1, w}
		CASE("k8s\0\x12\x05\x12\x03\x0a\x09x", "malformed protobuf"), /* field too long */
		CASE("k8s\0\x12\x04\x12\x02\x0b\x01", "malformed protobuf"),  /* bad wire type */
		CASE("k8s\0\x12\x04\x12\x02\x08\x01", "malformed protobuf"),  /* not a message */
		CASE("k8s\0\x12\x02\x12\x7f", "malformed protobuf"),          /* item too long */
		CASE("k8s\0\x12\xff\xff\xff\xff\x7f\x12\xff\xff\xff\xff\x0f",
		     "item 0 of the list: too large"),
		CASE("k8s\0\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff", "malformed protobuf"),
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct fixture b;

		fixture_init(&b, &services);
		if (respond(&b, 200, cases[i].bytes, cases[i].len, 4096))
			fail_msg("case %zu was accepted", i);
		kube_watch_recv_end(b.w, 1, "the response handler aborted the request");
		if (!strstr(kube_watch_error(b.w), cases[i].why))
			fail_msg("case %zu: %s", i, kube_watch_error(b.w));
		fixture_fini(&b);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_same_as_json),
		cmocka_unit_test(test_error_response),
		cmocka_unit_test(test_expired_resource_version),
		cmocka_unit_test(test_truncated),
		cmocka_unit_test(test_malformed),
		cmocka_unit_test(test_unknown_fields),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
