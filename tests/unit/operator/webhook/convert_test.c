/* SPDX-License-Identifier: Apache-2.0 */
/*
 * BGPPeer conversion between v1beta1 and v1beta2, including lossless round trips.
 */
#include <json-c/json.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#include "metallb/xalloc.h"
#include "operator/webhook/convert.h"
#include "tests/unit/operator/webhook/convert_review.h"
#include "tests/unit/support/quotes.h"

static struct json_object *parse(const char *text)
{
	_cleanup_free_ char *json = double_quoted(text);

	return json_tokener_parse(json);
}

static int review(const char *text, struct buf *out)
{
	_cleanup_free_ char *body = double_quoted(text);

	return convert_review(body, strlen(body), out);
}

/* Converts one object and returns the parsed response, which the caller releases. */
static struct json_object *convert(const char *review_version, const char *want, const char *object)
{
	_cleanup_(buf_fini) struct buf in = {0};
	_cleanup_(buf_fini) struct buf out = {0};
	struct json_object *response;

	buf_printf(&in,
		   "{'apiVersion':'apiextensions.k8s.io/%s','kind':'ConversionReview',"
		   "'request':{'uid':'u1','desiredAPIVersion':'%s','objects':[%s]}}\n",
		   review_version, want, object);
	assert_int_equal(review(buf_str(&in), &out), 200);
	response = json_tokener_parse(buf_str(&out));
	assert_non_null(response);
	return response;
}

static struct json_object *get(struct json_object *o, const char *path)
{
	struct json_object *v = NULL;

	assert_int_equal(json_pointer_get(o, path, &v), 0);
	return v;
}

static const char *first_object(struct json_object *response)
{
	return json_object_to_json_string_ext(get(response, "/response/convertedObjects/0"),
					      JSON_C_TO_STRING_PLAIN |
						      JSON_C_TO_STRING_NOSLASHESCAPE);
}

#define V1(metadata, spec)                                                                         \
	"{'apiVersion':'metallb.io/v1beta1','kind':'BGPPeer','metadata':{" metadata                \
	"},'spec':{" spec "}}"
#define V2(metadata, spec)                                                                         \
	"{'apiVersion':'metallb.io/v1beta2','kind':'BGPPeer','metadata':{" metadata                \
	"},'spec':{" spec "}}"
#define NAME        "'name':'a','namespace':'n'"
#define SAVED(text) ",'annotations':{'metallb.io/v1beta2-fields':'" text "'}"
#define BASE        "'myASN':64512,'peerASN':64513,'peerAddress':'192.0.2.1'"
#define PLAIN       BASE ",'holdTime':'90s','keepaliveTime':'30s'"
#define ZERO        ",'holdTime':'0s','keepaliveTime':'0s'"

static const struct {
	const char *v2, *v1;
} pairs[] = {
	{V2(NAME, PLAIN), V1(NAME, PLAIN)},
	{V2(NAME, PLAIN ",'peerPort':1179"), V1(NAME, PLAIN ",'peerPort':1179")},
	{V2(NAME, BASE),
	 V1(NAME SAVED("{\\'absent\\':[\\'holdTime\\',\\'keepaliveTime\\']}"), BASE ZERO)},
	{V2(NAME, BASE ZERO), V1(NAME, BASE ZERO)},
	{V2(NAME, PLAIN ",'vrf':'red'"), V1(NAME SAVED("{\\'vrf\\':\\'red\\'}"), PLAIN)},
	{V2(NAME, PLAIN ",'localASN':4200000000,'connectTime':'5s'"),
	 V1(NAME SAVED("{\\'localASN\\':4200000000,\\'connectTime\\':\\'5s\\'}"), PLAIN)},
	{V2(NAME, PLAIN ",'passwordSecret':{'name':'s'},'disableMP':true"),
	 V1(NAME SAVED("{\\'passwordSecret\\':{\\'name\\':\\'s\\'},\\'disableMP\\':true}"), PLAIN)},
	{V2(NAME, PLAIN ",'enableGracefulRestart':false"),
	 V1(NAME SAVED("{\\'enableGracefulRestart\\':false}"), PLAIN)},
	{V2(NAME, "'myASN':1,'interface':'eth0','dynamicASN':'external'" ZERO),
	 V1(NAME SAVED("{\\'dynamicASN\\':\\'external\\',\\'interface\\':\\'eth0\\',\\'absent\\':["
		       "\\'peerASN\\',\\'peerAddress\\']}"),
	    "'myASN':1,'peerASN':0,'peerAddress':''" ZERO)},
	{V2(NAME ",'annotations':{'x':'y'}", PLAIN ",'vrf':'red'"),
	 V1(NAME ",'annotations':{'x':'y','metallb.io/v1beta2-fields':'{\\'vrf\\':\\'red\\'}'}",
	    PLAIN)},
	{V2(NAME, PLAIN ",'nodeSelectors':[{'matchExpressions':[{'key':'k',"
			"'operator':'Exists'}]}]"),
	 V1(NAME, PLAIN ",'nodeSelectors':[{'matchExpressions':[{'key':'k',"
			"'operator':'Exists'}]}]")},
};

static void test_round_trip(void **state)
{
	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(pairs); i++) {
		struct json_object *down = convert("v1beta1", "metallb.io/v1beta1", pairs[i].v2);
		struct json_object *want = parse(pairs[i].v1), *up;

		if (!json_object_equal(get(down, "/response/convertedObjects/0"), want))
			fail_msg("case %zu: %s", i, first_object(down));
		up = convert("v1", "metallb.io/v1beta2", first_object(down));
		json_object_put(want);
		want = parse(pairs[i].v2);
		if (!json_object_equal(get(up, "/response/convertedObjects/0"), want))
			fail_msg("case %zu, round trip: %s", i, first_object(up));
		json_object_put(up);
		json_object_put(down);
		json_object_put(want);
	}
}

/* One-way conversions: input, target version, expected output. */
static const struct {
	const char *object, *version, *want;
} one_way_cases[] = {
	/* Default values are not stored in the annotation that preserves v1beta2 fields. */
	{V2(NAME, PLAIN ",'disableMP':false,'dualStackAddressFamily':false"), "metallb.io/v1beta1",
	 V1(NAME, PLAIN)},
	/* 0 is the default port */
	{V1(NAME, PLAIN ",'peerPort':0"), "metallb.io/v1beta2", V2(NAME, PLAIN)},
	/* An omitted timer becomes 0s. */
	{V1(NAME, BASE ",'holdTime':'9s'"), "metallb.io/v1beta2",
	 V2(NAME, BASE ",'holdTime':'9s','keepaliveTime':'0s'")},
	/* A field that the conversion annotation records as absent has since been set. */
	{V1(NAME SAVED("{\\'absent\\':[\\'peerASN\\',\\'peerAddress\\']}"), PLAIN),
	 "metallb.io/v1beta2", V2(NAME, PLAIN)},
	/*
	 * If a user has made the conversion annotation unparsable, the annotation is preserved. If
	 * the annotation parses, only its valid fields apply.
	 */
	{V1(NAME SAVED("garbage"), PLAIN), "metallb.io/v1beta2", V2(NAME SAVED("garbage"), PLAIN)},
	{V1(NAME SAVED("{\\'vrf\\':5,\\'localASN\\':7,\\'myASN\\':9,\\'absent\\':3}"), PLAIN),
	 "metallb.io/v1beta2", V2(NAME, PLAIN ",'localASN':7")},
	/* Converting to the same version changes nothing. */
	{V2(NAME, PLAIN ",'vrf':'red'"), "metallb.io/v1beta2", V2(NAME, PLAIN ",'vrf':'red'")},
	/* Unknown fields are preserved. */
	{V1(NAME ",'uid':'1'", PLAIN ",'what':[1.50,null]"), "metallb.io/v1beta2",
	 V2(NAME ",'uid':'1'", PLAIN ",'what':[1.50,null]")},
	{"{'apiVersion':'metallb.io/v1beta1','kind':'BGPPeer'}", "metallb.io/v1beta2",
	 "{'apiVersion':'metallb.io/v1beta2','kind':'BGPPeer'}"},
};

static void test_one_way(void **state)
{
	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(one_way_cases); i++) {
		struct json_object *response =
			convert("v1", one_way_cases[i].version, one_way_cases[i].object);
		struct json_object *want = parse(one_way_cases[i].want);

		assert_non_null(want);
		if (!json_object_equal(get(response, "/response/convertedObjects/0"), want))
			fail_msg("case %zu: %s", i, first_object(response));
		json_object_put(response);
		json_object_put(want);
	}
}

static void test_failures(void **state)
{
	static const struct {
		const char *object, *version, *message;
	} cases[] = {
		{V2(NAME, PLAIN), "metallb.io/v1",
		 "request.desiredAPIVersion: \"metallb.io/v1\" is neither metallb.io/v1beta1 nor "
		 "metallb.io/v1beta2"},
		{"{'apiVersion':'metallb.io/v9','kind':'BGPPeer','metadata':{" NAME "}}",
		 "metallb.io/v1beta2",
		 "BGPPeer n/a: cannot convert from metallb.io/v9 to metallb.io/v1beta2"},
		{"{'apiVersion':'metallb.io/v1beta1','kind':'Community'}", "metallb.io/v1beta2",
		 "cannot convert kind \"Community\"; only BGPPeer is supported"},
		{"5", "metallb.io/v1beta2", "cannot convert kind \"\"; only BGPPeer is supported"},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct json_object *response =
			convert("v1beta1", cases[i].version, cases[i].object);

		assert_string_equal(json_object_get_string(get(response, "/apiVersion")),
				    "apiextensions.k8s.io/v1beta1");
		assert_string_equal(json_object_get_string(get(response, "/response/uid")), "u1");
		assert_string_equal(
			json_object_get_string(get(response, "/response/result/status")),
			"Failure");
		assert_string_equal(
			json_object_get_string(get(response, "/response/result/message")),
			cases[i].message);
		json_object_put(response);
	}
}

#define ENVELOPE(version, uid, rest)                                                               \
	"{'apiVersion':'apiextensions.k8s.io/" version                                             \
	"','kind':'ConversionReview','request':{'uid':'" uid "'" rest "}}"

static void test_bad_bodies(void **state)
{
	static const struct {
		const char *body, *text;
	} cases[] = {
		{"", "the body is empty\n"},
		{"{", "the body is not JSON: continue at byte 1\n"},
		{"[1,2]",
		 "not a ConversionReview of apiextensions.k8s.io: unexpected apiVersion or kind\n"},
		{"{'apiVersion':'apiextensions.k8s.io/v1','kind':'ConversionReview'}",
		 "not a ConversionReview of apiextensions.k8s.io: request is missing\n"},
		{ENVELOPE("v1", "", ""),
		 "not a ConversionReview of apiextensions.k8s.io: request.uid is missing\n"},
		{ENVELOPE("v2", "u", ""),
		 "not a ConversionReview of apiextensions.k8s.io: unexpected apiVersion or kind\n"},
		{"{'a':'\xff'}", "the body is not JSON: invalid utf-8 string at byte 6\n"},
		{"{'ü':'日本'}",
		 "not a ConversionReview of apiextensions.k8s.io: unexpected apiVersion or kind\n"},
		{"{} {}", "the body is not JSON: trailing data at byte 3\n"},
		{ENVELOPE("v1", "u", ",'desiredAPIVersion':'metallb.io/v1beta1','objects':[{a}]"),
		 "the body is not JSON: quoted object property name expected at byte 1\n"},
		{ENVELOPE("v1", "u",
			  ",'desiredAPIVersion':'metallb.io/v1beta1',"
			  "'objects':[{'kind':'BGPPeer','apiVersion':'metallb.io/v1beta1'},]"),
		 "the body is not JSON: trailing comma\n"},
	};
	_cleanup_(buf_fini) struct buf deep = {0};
	_cleanup_(buf_fini) struct buf out = {0};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		buf_clear(&out);
		assert_int_equal(review(cases[i].body, &out), 400);
		assert_string_equal(buf_str(&out), cases[i].text);
	}
	buf_clear(&out);
	assert_int_equal(convert_review("{}\0x", 4, &out), 400);
	assert_string_equal(buf_str(&out), "the body is not JSON: trailing data at byte 2\n");
	for (int i = 0; i < 10000; i++)
		buf_add_char(&deep, '[');
	buf_clear(&out);
	assert_int_equal(review(buf_str(&deep), &out), 400);
	assert_string_equal(buf_str(&out), "the body is not JSON: nesting too deep at byte 64\n");
	buf_clear(&deep);
	buf_add_str(&deep, "{'apiVersion':'apiextensions.k8s.io/v1','kind':'ConversionReview',"
			   "'request':{'uid':'");
	for (int i = 0; i < 1 << 20; i++)
		buf_add_char(&deep, 'u');
	buf_add_str(&deep, "'}}");
	buf_clear(&out);
	assert_int_equal(review(buf_str(&deep), &out), 400);
	assert_string_equal(buf_str(&out), "not a ConversionReview of apiextensions.k8s.io: "
					   "request.uid is too long\n");
}

/* A large list is converted incrementally, in several steps. */
static void test_large_list(void **state)
{
	static const char *const heads[] = {
		"{'apiVersion':'apiextensions.k8s.io/v1','kind':'ConversionReview',"
		"'request':{'uid':'u','desiredAPIVersion':'metallb.io/v1beta1','objects':[",
		" {'x' : [{'request':{'objects':[]}}, ']}\\''] , 'request' : { 'objects' : [\n",
	};
	static const char *const tails[] = {
		"]}}",
		" ],'uid':'u','desiredAPIVersion':'metallb.io/v1beta1'},"
		"'apiVersion':'apiextensions.k8s.io/v1','kind':'ConversionReview'}",
	};

	(void)state;
	for (size_t layout = 0; layout < ARRAY_SIZE(heads); layout++) {
		_cleanup_(buf_fini) struct buf in = {0};
		_cleanup_(buf_fini) struct buf out = {0};
		struct conversion c;
		int steps = 1, status;

		buf_add_str(&in, heads[layout]);
		for (int i = 0; i < 1000; i++)
			buf_printf(&in,
				   "%s{'apiVersion':'metallb.io/v1beta2','kind':'BGPPeer',"
				   "'metadata':{'name':'%d]}'},'spec':{" PLAIN ",'vrf':'r%d'}}",
				   i ? "," : "", i, i);
		buf_add_str(&in, tails[layout]);
		_cleanup_free_ char *body = double_quoted(buf_str(&in));

		assert_int_equal(conversion_init(&c, body, in.len, &out), 0);
		for (; !(status = conversion_step(&c, &out)); steps++)
			;
		conversion_fini(&c);
		assert_int_equal(status, 200);
		assert_in_range(steps, 2, 100);
		struct json_object *response = json_tokener_parse(buf_str(&out));
		struct json_object *last = get(response, "/response/convertedObjects/999");

		assert_string_equal(json_object_get_string(get(last, "/metadata/name")), "999]}");
		assert_string_equal(json_object_get_string(get(last, "/apiVersion")),
				    "metallb.io/v1beta1");
		json_object_put(response);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_round_trip), cmocka_unit_test(test_one_way),
		cmocka_unit_test(test_failures),   cmocka_unit_test(test_bad_bodies),
		cmocka_unit_test(test_large_list),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
