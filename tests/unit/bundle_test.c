/*
 * Support bundles: the tar format, address masking and password redaction.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>
#include <json-c/json.h>

#include "metallb/kube.h"
#include "metallb/xalloc.h"
#include "operator/cli/bundle/contents.h"
#include "operator/cli/bundle/mask.h"
#include "operator/cli/bundle/tar.h"
#include "operator/cli/model/cluster.h"

static void test_tar(void **state)
{
	_cleanup_(buf_fini) struct buf out = {0};
	struct tar_file f;
	char block[512] = "x";
	size_t pos = 0;

	(void)state;
	tar_add(&out, "a/one.txt", "hello", 5, 0);
	tar_add(&out, "empty", "", 0, 0);
	tar_add(&out, "whole", block, sizeof(block), 1700000000 * USEC_PER_SEC);
	tar_end(&out);
	assert_int_equal(out.len, 512 * (2 + 1 + 2 + 2));
	assert_int_equal(tar_next(out.data, out.len, &pos, &f), 1);
	assert_string_equal(f.name, "a/one.txt");
	assert_int_equal(f.len, 5);
	assert_memory_equal(f.data, "hello", 5);
	assert_int_equal(tar_next(out.data, out.len, &pos, &f), 1);
	assert_int_equal(f.len, 0);
	assert_int_equal(tar_next(out.data, out.len, &pos, &f), 1);
	assert_int_equal(f.len, 512);
	assert_int_equal(tar_next(out.data, out.len, &pos, &f), 0);
	out.data[0] ^= 1;
	pos = 0;
	assert_int_equal(tar_next(out.data, out.len, &pos, &f), -1);
	pos = 0;
	assert_int_equal(tar_next(out.data, 100, &pos, &f), -1);
}

static void test_mask(void **state)
{
	static const struct {
		const char *text, *masked;
	} rows[] = {
		{"192.0.2.1 and 192.0.2.2, 192.0.2.1.", "240.0.0.1 and 240.0.0.2, 240.0.0.1."},
		{"192.0.2.1-192.0.2.9", "240.0.0.1-240.0.0.3"},
		{"192.0.2.0/24", "240.0.0.4/24"},
		{"ip-192-0-2-1.example.org", "ip-240-0-0-1.example.org"},
		{"\"2001:DB8::1\" [2001:db8:0::1]:179", "\"100::5\" [100::5]:179"},
		{"2001:db8::/64: no", "100::6/64: no"},
		{"52:54:00:AA:bb:cc has it", "02:00:00:00:00:07 has it"},
		{"127.0.0.1:80 0.0.0.0 :: ::1", "127.0.0.1:80 0.0.0.0 :: ::1"},
		{"2026-12-18T19:20:21Z 0.14.9 a::b: 256.1.1.1 v1.2.3.4x",
		 "2026-12-18T19:20:21Z 0.14.9 100::8: 256.1.1.1 v1.2.3.4x"},
		{"\\n192.0.2.1\\n2001:db8::1", "\\n240.0.0.1\\n100::5"},
		{"123e4567-e89b-12d3-a456-426614174000", "123e4567-e89b-12d3-a456-426614174000"},
	};
	struct mask m;

	(void)state;
	mask_init(&m);
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		_cleanup_(buf_fini) struct buf out = {0};

		mask_text(&m, rows[i].text, strlen(rows[i].text), &out);
		assert_string_equal(buf_str(&out), rows[i].masked);
	}
	mask_fini(&m);
}

static const char *redacted_json(const struct facts *f, enum fact fact, struct buf *out)
{
	json_object *v = bundle_fact(f, fact);

	buf_clear(out);
	buf_add_str(out, v ? json_object_to_json_string_ext(v, JSON_C_TO_STRING_NOSLASHESCAPE)
			   : "nothing");
	json_object_put(v);
	return buf_str(out);
}

static void test_redaction(void **state)
{
	struct facts f = {.ns = "ns"};
	_cleanup_(buf_fini) struct buf out = {0};

	(void)state;
	f.results[FACT_PEERS].value = json_tokener_parse(
		"{\"items\":[{\"metadata\":{\"name\":\"tor\",\"managedFields\":[1],\"annotations\":"
		"{"
		"\"kubectl.kubernetes.io/last-applied-configuration\":\"s3cret\",\"metallb.io/x\":"
		"\"y\"}},\"spec\":{\"password\":\"s3cret\",\"myASN\":1}}]}");
	assert_string_equal(redacted_json(&f, FACT_PEERS, &out),
			    "{\"items\":[{\"metadata\":{\"name\":\"tor\",\"annotations\":{"
			    "\"metallb.io/x\":\"y\"}},\"spec\":{\"password\":\"removed\","
			    "\"myASN\":1}}]}");
	f.results[FACT_PODS].value = json_tokener_parse(
		"{\"items\":[{\"spec\":{\"containers\":[{\"env\":[{\"name\":\"ML_SECRET_KEY\","
		"\"value\":\"s3cret\"},{\"name\":\"METALLB_A\",\"value\":\"b\"}]}]}}]}");
	assert_string_equal(redacted_json(&f, FACT_PODS, &out),
			    "{\"items\":[{\"spec\":{\"containers\":[{\"env\":[{\"name\":"
			    "\"ML_SECRET_KEY\",\"value\":\"removed\"},{\"name\":\"METALLB_A\","
			    "\"value\":\"b\"}]}]}}]}");
	f.results[FACT_SERVICES].value = json_tokener_parse(
		"{\"items\":[{\"metadata\":{\"name\":\"a\",\"namespace\":\"n\"},\"spec\":{\"type\":"
		"\"ClusterIP\"}},{\"metadata\":{\"name\":\"b\",\"namespace\":\"n\"},\"spec\":{"
		"\"type\":\"LoadBalancer\"}}]}");
	f.results[FACT_SERVICE_EVENTS].value = json_tokener_parse(
		"{\"items\":[{\"involvedObject\":{\"name\":\"a\",\"namespace\":\"n\"}},{"
		"\"involvedObject\":{\"name\":\"b\",\"namespace\":\"n\"}}]}");
	assert_null(strstr(redacted_json(&f, FACT_SERVICES, &out), "ClusterIP"));
	assert_string_equal(redacted_json(&f, FACT_SERVICE_EVENTS, &out),
			    "{\"items\":[{\"involvedObject\":{\"name\":\"b\",\"namespace\":\"n\"}}"
			    "]}");
	assert_string_equal(redacted_json(&f, FACT_NODES, &out), "nothing");
	facts_fini(&f);
}

/*
 * Builds and parses a support bundle with `metadata` as bundle.json and `nodes` as
 * resources/nodes.json.
 */
static bool parse(const char *metadata, const char *nodes, struct facts *f, struct err *err)
{
	_cleanup_(buf_fini) struct buf out = {0};

	*f = (struct facts){0};
	tar_add(&out, "resources/nodes.json", nodes, strlen(nodes), 0);
	tar_add(&out, "bundle.json", metadata, strlen(metadata), 0);
	tar_end(&out);
	return bundle_parse(out.data, out.len, f, err);
}

static void expect_error(const char *metadata, const char *nodes, const char *message)
{
	struct facts f;
	struct err err;

	assert_false(parse(metadata, nodes, &f, &err));
	if (!strstr(err.msg, message))
		fail_msg("%s", err.msg);
	facts_fini(&f);
}

static void test_parse(void **state)
{
	static const char good[] = "{\"namespace\":\"lb\",\"time\":\"2026-01-01T00:00:00Z\","
				   "\"missing\":{\"resources/pods.json\":\"forbidden\"}}";
	struct facts f;
	struct err err;

	(void)state;
	assert_true(parse(good, "{\"items\":[{}]}", &f, &err));
	assert_string_equal(f.ns, "lb");
	assert_int_equal(f.now, 1767225600 * USEC_PER_SEC);
	assert_int_equal(
		json_object_array_length(kube_json_get(f.results[FACT_NODES].value, "items")), 1);
	assert_string_equal(f.results[FACT_PODS].error, "forbidden");
	facts_fini(&f);
	expect_error("{\"masked\":true}", "{}", "the bundle is masked");
	expect_error("{}", "{}", "bundle.json has no namespace or time");
	expect_error(good, "[]", "resources/nodes.json is not a JSON object");
	assert_false(bundle_parse("", 0, &f, &err));
	assert_string_equal(err.msg, "not a support bundle");
	facts_fini(&f);
}

/* A Service that is missing from a truncated list must not be reported as unannounced. */
static void test_truncation_survives_a_bundle(void **state)
{
	static const char metadata[] = "{\"namespace\":\"lb\",\"time\":\"2026-01-01T00:00:00Z\"}";

	(void)state;
	for (int truncated = 0; truncated < 2; truncated++) {
		_cleanup_(facts_fini) struct facts live = {.ns = "lb"}, loaded = {0};
		_cleanup_(buf_fini) struct buf tar = {0}, text = {0};
		struct err err;

		live.results[FACT_SERVICES].value = json_tokener_parse(
			"{'items':[{'metadata':{'name':'web','namespace':'a'},"
			"'spec':{'type':'LoadBalancer'},"
			"'status':{'loadBalancer':{'ingress':[{'ip':'192.0.2.1'}]}}}]}");
		live.results[FACT_L2STATUSES].value = json_tokener_parse("{'items':[]}");
		live.results[FACT_BGPSTATUSES].value = json_tokener_parse("{'items':[]}");
		json_set_bool(live.results[FACT_BGPSTATUSES].value, "truncated", truncated);
		for (enum fact fact = 0; fact < FACT_COUNT; fact++) {
			_cleanup_free_ char *name = bundle_file(fact);

			redacted_json(&live, fact, &text);
			if (live.results[fact].value)
				tar_add(&tar, name, text.data, text.len, 0);
		}
		tar_add(&tar, "bundle.json", metadata, strlen(metadata), 0);
		assert_true(bundle_parse(tar.data, tar.len, &loaded, &err));
		struct cluster *cluster = cluster_new(&loaded);

		assert_int_equal(cluster->services[0].state,
				 truncated ? SERVICE_STATE_UNKNOWN : SERVICE_STATE_UNANNOUNCED);
		cluster_free(cluster);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_tar),
		cmocka_unit_test(test_mask),
		cmocka_unit_test(test_redaction),
		cmocka_unit_test(test_parse),
		cmocka_unit_test(test_truncation_survives_a_bundle),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
