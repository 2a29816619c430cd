/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Access control for /metrics: bearer tokens, the API server's reviews, and the cache of results.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#include "lib/serve/metrics_auth.h"
#include "metallb/json.h"
#include "metallb/xalloc.h"

#define AUTHENTICATED "{'status':{'authenticated':true,'user':{'username':'u'}}}"
#define ALLOWED       "{'status':{'allowed':true}}"

static int find(const struct authcache *c, const char *token, usec_t now)
{
	uint8_t hash[AUTHCACHE_HASH];

	authcache_hash(token, hash);
	return authcache_find(c, hash, now);
}

static void add(struct authcache *c, const char *token, int status, usec_t now)
{
	uint8_t hash[AUTHCACHE_HASH];

	authcache_hash(token, hash);
	authcache_add(c, hash, status, now);
}

static void test_expiry(void **state)
{
	struct authcache c = {0};

	(void)state;
	assert_int_equal(find(&c, "a", 0), 0);
	add(&c, "a", 200, 5);
	add(&c, "b", 403, 5);
	assert_int_equal(find(&c, "a", 6), 200);
	assert_int_equal(find(&c, "b", 6), 403);
	assert_int_equal(find(&c, "c", 6), 0);
	assert_int_equal(find(&c, "b", 5 + AUTHCACHE_DENY_TTL - 1), 403);
	assert_int_equal(find(&c, "b", 5 + AUTHCACHE_DENY_TTL), 0);
	assert_int_equal(find(&c, "a", 5 + AUTHCACHE_ALLOW_TTL - 1), 200);
	assert_int_equal(find(&c, "a", 5 + AUTHCACHE_ALLOW_TTL), 0);
	add(&c, "a", 401, 6);
	assert_int_equal(find(&c, "a", 7), 401);
}

static void test_bound(void **state)
{
	struct authcache c = {0};
	char token[16];

	(void)state;
	for (int i = 0; i < 3 * AUTHCACHE_MAX; i++) {
		snprintf(token, sizeof(token), "t%d", i);
		add(&c, token, 200, i);
		assert_int_equal(find(&c, token, i), 200);
	}
	/* Only the oldest entries were evicted. */
	for (int i = 0; i < 3 * AUTHCACHE_MAX; i++) {
		snprintf(token, sizeof(token), "t%d", i);
		assert_int_equal(find(&c, token, 1000), i < 2 * AUTHCACHE_MAX ? 0 : 200);
	}
}

/* Parses JSON with single quotes. Returns NULL for NULL, which stands for a failed request. */
static json_object *parse(const char *text)
{
	return text ? json_tokener_parse(text) : NULL;
}

/* Runs one request to its end and returns the HTTP status. Appends the reviews to `sent`. */
static int request_logged(struct metrics_auth *a, const char *header, const char *token_reply,
			  const char *access_reply, usec_t now, struct buf *sent)
{
	json_object *token = parse(token_reply), *access = parse(access_reply);
	struct metrics_review review;
	int status = metrics_auth_begin(a, header, now, &review, sent);

	if (status == METRICS_AUTH_PENDING)
		status = metrics_auth_token_reviewed(a, &review, token, now, sent);
	if (status == METRICS_AUTH_PENDING)
		status = metrics_auth_access_reviewed(a, &review, access, now);
	json_object_put(token);
	json_object_put(access);
	return status;
}

static int request(struct metrics_auth *a, const char *header, const char *token_reply,
		   const char *access_reply, usec_t now)
{
	_cleanup_(buf_fini) struct buf sent = {0};

	return request_logged(a, header, token_reply, access_reply, now, &sent);
}

static void test_header(void **state)
{
	static const char *const denied[] = {"",        "t",         "Bearer",
					     "Bearer ", "Bearert",   "Bearers t",
					     "Beare t", " Bearer t", "Basic dTpw"};
	struct metrics_auth a = {0};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(denied); i++)
		assert_int_equal(request(&a, denied[i], AUTHENTICATED, ALLOWED, 0), 401);
	assert_int_equal(request(&a, "Bearer t", AUTHENTICATED, ALLOWED, 0), 200);
	assert_int_equal(request(&a, "bEARER u", AUTHENTICATED, ALLOWED, 0), 200);
}

/* Only a JSON true in both replies grants access. */
static void test_replies(void **state)
{
	static const struct {
		const char *token, *access;
		int status;
	} cases[] = {
		{AUTHENTICATED, ALLOWED, 200},
		{NULL, ALLOWED, 503},
		{"{}", ALLOWED, 401},
		{"{'authenticated':true}", ALLOWED, 401},
		{"{'status':{'authenticated':false}}", ALLOWED, 401},
		{"{'status':{'authenticated':'true'}}", ALLOWED, 401},
		{ALLOWED, ALLOWED, 401},
		{AUTHENTICATED, NULL, 503},
		{AUTHENTICATED, "{}", 403},
		{AUTHENTICATED, "{'status':{'allowed':false}}", 403},
		{AUTHENTICATED, "{'status':{'allowed':1}}", 403},
		{AUTHENTICATED, AUTHENTICATED, 403},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct metrics_auth a = {0};
		int status = cases[i].status;

		assert_int_equal(request(&a, "Bearer t", cases[i].token, cases[i].access, 0),
				 status);
		assert_int_equal(a.n_reviews, 0);
		/* A decision is cached, and a failure is not. */
		assert_int_equal(request(&a, "Bearer t", AUTHENTICATED, ALLOWED, 1),
				 status == 503 ? 200 : status);
	}
}

static void test_review_bodies(void **state)
{
	_cleanup_(buf_fini) struct buf sent = {0};
	_cleanup_(buf_fini) struct buf want = {0};
	struct metrics_auth a = {0};

	(void)state;
	request_logged(&a, "Bearer a\"b",
		       "{'status':{'authenticated':true,'user':{'username':'u','uid':'1',"
		       "'groups':['g','h'],'extra':{'k':['v']},'other':1}}}",
		       ALLOWED, 0, &sent);
	json_write(&want,
		   "{'apiVersion':'authentication.k8s.io/"
		   "v1','kind':'TokenReview','spec':{'token':%s}}",
		   "a\"b");
	json_write(&want,
		   "{'apiVersion':'authorization.k8s.io/v1','kind':'SubjectAccessReview','spec':{"
		   "'user':'u','groups':['g','h'],'uid':'1','extra':{'k':['v']},"
		   "'nonResourceAttributes':{'path':'/metrics','verb':'get'}}}");
	assert_string_equal(buf_str(&sent), buf_str(&want));
}

/* A cached result applies only to the same token, and only for a minute. */
static void test_cached_results(void **state)
{
	static const char *const others[] = {"Bearer toke", "Bearer token2", "Bearer Token"};
	struct metrics_auth a = {0};

	(void)state;
	assert_int_equal(request(&a, "Bearer token", AUTHENTICATED, ALLOWED, 0), 200);
	for (size_t i = 0; i < ARRAY_SIZE(others); i++)
		assert_int_equal(request(&a, others[i], "{}", NULL, 0), 401);
	assert_int_equal(request(&a, "Bearer token", "{}", NULL, 60 * USEC_PER_SEC - 1), 200);
	assert_int_equal(request(&a, "Bearer token", "{}", NULL, 60 * USEC_PER_SEC), 401);
}

/* A flood of unknown tokens does not reach the API server or lock out a known client. */
static void test_review_limit(void **state)
{
	_cleanup_(buf_fini) struct buf body = {0};
	struct metrics_auth a = {0};
	struct metrics_review review;

	(void)state;
	assert_int_equal(request(&a, "Bearer known", AUTHENTICATED, ALLOWED, 0), 200);
	for (int i = 0; i < METRICS_AUTH_REVIEWS_MAX; i++)
		assert_int_equal(metrics_auth_begin(&a, "Bearer x", 0, &review, &body),
				 METRICS_AUTH_PENDING);
	assert_int_equal(request(&a, "Bearer new", AUTHENTICATED, ALLOWED, 0), 503);
	assert_int_equal(request(&a, "Bearer known", NULL, NULL, 0), 200);
	assert_int_equal(metrics_auth_token_reviewed(&a, &review, NULL, 0, &body), 503);
	assert_int_equal(request(&a, "Bearer new", AUTHENTICATED, ALLOWED, 0), 200);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_expiry),        cmocka_unit_test(test_bound),
		cmocka_unit_test(test_header),        cmocka_unit_test(test_replies),
		cmocka_unit_test(test_review_bodies), cmocka_unit_test(test_cached_results),
		cmocka_unit_test(test_review_limit),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
