/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Leader election with a fake Lease, competing candidates and lost responses.
 */
#include "lib/kube/write/elect.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "lib/kube/client/parse.h"
#include "lib/kube/client/status.h"
#include "metallb/json.h"
#include "metallb/kube.h"
#include "metallb/xalloc.h"
#include "tests/unit/lib/kube/lease_server.h"

#define SEC USEC_PER_SEC

static void fill(void *user, void *buf, size_t n)
{
	(void)user;
	memset(buf, 0, n); /* no jitter */
}

static const struct random_source no_jitter = {fill, NULL};

static struct kube_elect *candidate_after(const char *identity, const char *former)
{
	struct kube_elect_spec spec = {.ns = "ns",
				       .name = "lead",
				       .identity = identity,
				       .predecessor_prefix = former,
				       .duration = 15 * SEC,
				       .renew = 10 * SEC,
				       .retry = 2 * SEC};
	struct err err = {0};
	struct kube_elect *e = kube_elect_new(&spec, &no_jitter, &err);

	if (!e)
		fail_msg("%s", err.msg);
	return e;
}

static struct kube_elect *candidate(const char *identity)
{
	return candidate_after(identity, NULL);
}

/* Serves the candidate's requests until it is idle. Returns the number of requests. */
static int settle(struct kube_elect *e, struct server *s, usec_t now)
{
	enum kube_elect_action action;
	const char *body;
	int n = 0;

	kube_elect_tick(e, now);
	while ((action = kube_elect_output(e, now, now, &body)) != KUBE_ELECT_NONE) {
		struct json_object *response;
		int status;

		if (action == KUBE_ELECT_STOP)
			continue;
		status = server_handle(s, action, body, &response);
		kube_elect_recv(e, now, status, response);
		n++;
		assert_true(n < 10);
	}
	return n;
}

static void test_first_candidate_creates_lease(void **state)
{
	struct server s = {0};
	struct kube_elect *e = candidate("one");

	(void)state;
	assert_int_equal(settle(e, &s, 0), 2);
	assert_true(kube_elect_is_leader(e));
	assert_true(kube_elect_is_held(e, 10 * SEC - 1));
	assert_false(kube_elect_is_held(e, 10 * SEC));
	assert_string_equal(record(&s, "holderIdentity"), "one");
	assert_string_equal(record(&s, "leaseDurationSeconds"), "15");
	assert_string_equal(record(&s, "leaseTransitions"), "0");
	assert_string_equal(record(&s, "acquireTime"), "1970-01-01T00:00:00.000000Z");
	assert_true(kube_elect_deadline(e) == 2 * SEC);
	assert_int_equal(settle(e, &s, 2 * SEC), 1);
	assert_string_equal(record(&s, "renewTime"), "1970-01-01T00:00:02.000000Z");
	assert_string_equal(record(&s, "acquireTime"), "1970-01-01T00:00:00.000000Z");
	assert_true(kube_elect_is_held(e, 11 * SEC));
	kube_elect_free(e);
	json_object_put(s.lease);
}

static void test_second_waits_for_the_duration(void **state)
{
	struct server s = {0};
	struct kube_elect *one = candidate("one"), *two = candidate("two");
	usec_t now;

	(void)state;
	settle(one, &s, 0);
	settle(two, &s, SEC);
	assert_string_equal(kube_elect_holder(two), "one");
	settle(one, &s, 2 * SEC); /* last renewal, observed by `two` at 3 s */
	for (now = 3 * SEC; now < 18 * SEC; now += SEC) {
		settle(two, &s, now);
		assert_false(kube_elect_is_leader(two));
	}
	settle(two, &s, 19 * SEC);
	assert_true(kube_elect_is_held(two, 19 * SEC));
	assert_string_equal(record(&s, "leaseTransitions"), "1");
	/* The old leader stopped acting at its renew deadline. */
	assert_false(kube_elect_is_held(one, 12 * SEC));
	settle(one, &s, 20 * SEC);
	assert_false(kube_elect_is_leader(one));
	assert_string_equal(kube_elect_holder(one), "two");
	kube_elect_free(one);
	kube_elect_free(two);
	json_object_put(s.lease);
}

/* The leader renews every 2 s until `last`, and the watch is `lag` renewals late from `lags_from`.
 */
struct watch_case {
	usec_t last, lags_from;
	size_t lag;
	bool releases; /* The leader releases the Lease after its last renewal. */
};

/* Returns when the standby takes over, and counts its requests while the leader renews. */
static usec_t takeover_time(const struct watch_case *c, int *n_polls)
{
	struct kube_elect *leader = candidate("one"), *standby = candidate("two");
	_cleanup_(json_putp) json_object *versions = json_new("[]");
	struct server s = {0};
	usec_t now;

	*n_polls = 0;
	for (now = 0; !kube_elect_is_leader(standby); now += SEC / 10) {
		assert_true(now < c->last + 60 * SEC);
		if (now <= c->last && settle(leader, &s, now) > 0)
			json_append(versions, "%p", json_object_get(s.lease));
		if (now == c->last + SEC / 10 && c->releases) {
			kube_elect_release(leader, now);
			settle(leader, &s, now);
		}
		size_t due = (size_t)(now / (2 * SEC)), lag = now < c->lags_from ? 0 : c->lag;

		if (now % (2 * SEC) == 0 && due >= lag && due - lag < json_count(versions))
			kube_elect_notify_held(standby, now, json_item(versions, due - lag));
		int n = settle(standby, &s, now);

		*n_polls += now <= c->last ? n : 0;
	}
	kube_elect_free(leader);
	kube_elect_free(standby);
	json_object_put(s.lease);
	return now - SEC / 10;
}

static void test_standby_does_not_poll_a_watched_lease(void **state)
{
	int n_polls;
	usec_t at = takeover_time(&(struct watch_case){60 * SEC, USEC_NEVER}, &n_polls);

	(void)state;
	assert_int_equal(n_polls, 0);
	assert_in_range(at, 75 * SEC, 77 * SEC);
}

/* Polls are at most 2.4 s apart. One must see the last renewal, and another the expiry. */
static void test_bad_watch_delays_no_takeover(void **state)
{
	static const size_t lags[] = {1, 5, 1000 /* The watch hangs. */};
	const usec_t last = 60 * SEC, interval = 2400 * USEC_PER_MSEC;
	int n_polls;

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(lags); i++) {
		for (usec_t from = last - 20 * SEC; from <= last + 2 * SEC; from += 2 * SEC) {
			struct watch_case c = {last, from, lags[i]};

			assert_in_range(takeover_time(&c, &n_polls), last + 15 * SEC,
					last + 15 * SEC + 2 * interval);
			c = (struct watch_case){last, from, 1000, .releases = true};
			assert_in_range(takeover_time(&c, &n_polls), last, last + interval);
		}
	}
}

static void test_release_hands_over(void **state)
{
	struct server s = {0};
	struct kube_elect *one = candidate("one"), *two = candidate("two");

	(void)state;
	settle(one, &s, 0);
	settle(two, &s, SEC);
	kube_elect_release(one, 2 * SEC);
	assert_false(kube_elect_is_held(one, 2 * SEC));
	settle(one, &s, 2 * SEC);
	assert_true(kube_elect_is_released(one));
	assert_true(kube_elect_deadline(one) == USEC_NEVER);
	assert_string_equal(record(&s, "holderIdentity"), "");
	settle(two, &s, 3 * SEC);
	assert_true(kube_elect_is_held(two, 3 * SEC));
	/* Releasing completes immediately for a candidate that is not the leader. */
	kube_elect_release(two, 4 * SEC);
	settle(two, &s, 4 * SEC);
	kube_elect_free(one);
	one = candidate("three");
	kube_elect_release(one, 5 * SEC);
	assert_true(kube_elect_is_released(one));
	kube_elect_free(one);
	kube_elect_free(two);
	json_object_put(s.lease);
}

/*
 * When a watch reports that the Lease is free (a hint), the candidate skips the retry period. The
 * API server still decides whether the candidate gets the Lease.
 */
static void test_hint(void **state)
{
	struct server s = {0};
	struct kube_elect *one = candidate("one"), *two = candidate("two");

	(void)state;
	settle(one, &s, 0);
	settle(two, &s, SEC);
	/* The Lease is in fact still held. */
	kube_elect_notify_released(two, SEC + SEC / 10, NULL);
	assert_int_equal(settle(two, &s, SEC + SEC / 10), 1);
	assert_false(kube_elect_is_held(two, SEC + SEC / 10));
	assert_int_equal(settle(two, &s, SEC + SEC / 5), 0);
	kube_elect_release(one, 2 * SEC);
	settle(one, &s, 2 * SEC);
	/* A candidate that has released the Lease ignores the notification. */
	kube_elect_notify_released(one, 2 * SEC, s.lease);
	assert_int_equal(settle(one, &s, 2 * SEC), 0);
	kube_elect_notify_released(two, 2 * SEC + 1, s.lease);
	assert_int_equal(settle(two, &s, 2 * SEC + 1), 1); /* an update without a GET */
	assert_true(kube_elect_is_held(two, 2 * SEC + 1));
	/* The notification is out of date. */
	kube_elect_notify_released(two, 2 * SEC + 2, s.lease);
	assert_int_equal(settle(two, &s, 2 * SEC + 2), 0);
	kube_elect_free(one);
	kube_elect_free(two);
	json_object_put(s.lease);
}

/* A watch reports the Lease as free while a GET with an older response is in flight. */
static void test_hint_during_get(void **state)
{
	struct server s = {0};
	struct kube_elect *one = candidate("one"), *two = candidate("two");
	struct json_object *before = NULL;
	const char *body;

	(void)state;
	settle(one, &s, 0);
	kube_elect_tick(two, SEC);
	assert_int_equal(kube_elect_output(two, SEC, 0, &body), KUBE_ELECT_GET);
	assert_int_equal(json_object_deep_copy(s.lease, &before, NULL), 0);
	kube_elect_release(one, SEC);
	settle(one, &s, SEC);
	kube_elect_notify_released(two, SEC, s.lease);
	kube_elect_recv(two, SEC + 1, 200, before);
	assert_int_equal(settle(two, &s, SEC + 1), 2);
	assert_true(kube_elect_is_held(two, SEC + 1));
	kube_elect_free(one);
	kube_elect_free(two);
	json_object_put(before);
	json_object_put(s.lease);
}

/* An outdated report that the Lease is free causes an update conflict, followed by a GET. */
static void test_stale_hint(void **state)
{
	struct server s = {0};
	struct kube_elect *one = candidate("one"), *two = candidate("two"),
			  *three = candidate("three");
	struct json_object *freed = NULL;

	(void)state;
	settle(one, &s, 0);
	settle(two, &s, 0);
	kube_elect_release(one, SEC);
	settle(one, &s, SEC);
	assert_int_equal(json_object_deep_copy(s.lease, &freed, NULL), 0);
	settle(three, &s, SEC);
	assert_true(kube_elect_is_leader(three));
	kube_elect_notify_released(two, SEC + 1, freed);
	assert_int_equal(settle(two, &s, SEC + 1), 2);
	assert_false(kube_elect_is_leader(two));
	assert_string_equal(kube_elect_holder(two), "three");
	assert_int_equal(settle(two, &s, SEC + 2), 0); /* The candidate returns to polling. */
	kube_elect_free(one);
	kube_elect_free(two);
	kube_elect_free(three);
	json_object_put(freed);
	json_object_put(s.lease);
}

static void test_release_times_out(void **state)
{
	struct server s = {0};
	struct kube_elect *e = candidate("one");
	const char *body;

	(void)state;
	settle(e, &s, 0);
	kube_elect_release(e, SEC);
	assert_int_equal(kube_elect_output(e, SEC, SEC, &body), KUBE_ELECT_UPDATE);
	assert_false(kube_elect_is_released(e));
	kube_elect_tick(e, SEC + KUBE_ELECT_RELEASE_TIMEOUT);
	assert_true(kube_elect_is_released(e));
	assert_int_equal(kube_elect_output(e, 7 * SEC, 0, &body), KUBE_ELECT_STOP);
	assert_int_equal(kube_elect_output(e, 7 * SEC, 0, &body), KUBE_ELECT_NONE);
	kube_elect_free(e);
	json_object_put(s.lease);
}

static void test_renew_deadline(void **state)
{
	struct server s = {0};
	struct kube_elect *e = candidate("one");
	const char *body;
	int stops = 0;
	usec_t now;

	(void)state;
	settle(e, &s, 0);
	for (now = 0; now < 10 * SEC; now += SEC / 4) {
		kube_elect_tick(e, now);
		for (;;) {
			enum kube_elect_action action = kube_elect_output(e, now, 0, &body);

			if (action == KUBE_ELECT_NONE)
				break;
			stops += action == KUBE_ELECT_STOP;
		}
		assert_true(kube_elect_is_held(e, now));
	}
	assert_int_equal(stops, 1); /* A request is canceled after half the renew deadline. */
	assert_true(kube_elect_deadline(e) <= 10 * SEC);
	kube_elect_tick(e, now);
	assert_false(kube_elect_is_leader(e));
	kube_elect_free(e);
	json_object_put(s.lease);
}

/* After a crash, only a new process in the same pod may take the Lease before it expires. */
static void test_former_process(void **state)
{
	static const struct {
		const char *holder, *former;
		bool immediate;
	} cases[] = {
		{"pod-1_uid-1_aa", "pod-1_uid-1_", true},
		{"pod-1_uid-2_aa", "pod-1_uid-1_", false}, /* another pod of the same name */
		{"pod-1_uid-11_aa", "pod-1_uid-1_", false},
		{"pod-1_aabbccdd", "pod-1_uid-1_", false}, /* identity without a UID */
		{"pod-1_uid-1_aa", "", false},             /* the pod's uid is not known */
		{"pod-1_uid-1_aa", NULL, false},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct server s = {0};
		struct kube_elect *old = candidate(cases[i].holder);
		struct kube_elect *e = candidate_after("pod-1_uid-1_bb", cases[i].former);

		settle(old, &s, 0);
		kube_elect_free(old);
		settle(e, &s, SEC);
		assert_int_equal(kube_elect_is_held(e, SEC), cases[i].immediate);
		settle(e, &s, 17 * SEC);
		assert_true(kube_elect_is_held(e, 17 * SEC));
		assert_string_equal(record(&s, "holderIdentity"), "pod-1_uid-1_bb");
		assert_string_equal(record(&s, "leaseTransitions"), "1");
		kube_elect_free(e);
		json_object_put(s.lease);
	}
}

/* The crashed process's last renewal lands between the new process's GET and update. */
static void test_last_write_of_a_former_process(void **state)
{
	struct server s = {0};
	struct kube_elect *old = candidate("p_u_1"), *e = candidate_after("p_u_2", "p_u_");
	struct json_object *seen = NULL, *response;
	const char *late, *body;

	(void)state;
	settle(old, &s, 0);
	kube_elect_tick(old, 2 * SEC);
	assert_int_equal(kube_elect_output(old, 2 * SEC, 2 * SEC, &late), KUBE_ELECT_UPDATE);
	kube_elect_tick(e, 2 * SEC);
	assert_int_equal(kube_elect_output(e, 2 * SEC, 2 * SEC, &body), KUBE_ELECT_GET);
	assert_int_equal(json_object_deep_copy(s.lease, &seen, NULL), 0);
	assert_int_equal(server_handle(&s, KUBE_ELECT_UPDATE, late, &response), 200);
	kube_elect_recv(e, 2 * SEC, 200, seen);
	/* Expect three requests: a conflicting update, a GET and a successful update. */
	assert_int_equal(settle(e, &s, 2 * SEC), 3);
	assert_true(kube_elect_is_held(e, 2 * SEC));
	/* A renewal that arrives after the takeover conflicts. */
	assert_int_equal(server_handle(&s, KUBE_ELECT_UPDATE, late, &response), 409);
	kube_elect_free(old);
	kube_elect_free(e);
	json_object_put(seen);
	json_object_put(s.lease);
}

static void test_lost_response_to_successful_update(void **state)
{
	struct server s = {0};
	struct kube_elect *e = candidate("one");
	struct json_object *ignored;
	const char *body;

	(void)state;
	settle(e, &s, 0);
	kube_elect_tick(e, 2 * SEC);
	assert_int_equal(kube_elect_output(e, 2 * SEC, 0, &body), KUBE_ELECT_UPDATE);
	assert_int_equal(server_handle(&s, KUBE_ELECT_UPDATE, body, &ignored), 200);
	kube_elect_recv(e, 3 * SEC, 0, NULL);
	assert_int_equal(settle(e, &s, 5 * SEC), 2); /* one GET and one update */
	assert_true(kube_elect_is_held(e, 14 * SEC));
	assert_string_equal(record(&s, "leaseTransitions"), "0");
	kube_elect_free(e);
	json_object_put(s.lease);
}

static void test_lease_is_stolen(void **state)
{
	struct json_object *other = NULL;
	struct server s = {0};
	struct kube_elect *e = candidate("one");

	(void)state;
	settle(e, &s, 0);
	/* Modify a copy, because the candidate references the original. */
	assert_int_equal(json_object_deep_copy(s.lease, &other, NULL), 0);
	json_object_put(s.lease);
	s.lease = other;
	json_object_object_add(kube_json_get(s.lease, "spec"), "holderIdentity",
			       json_object_new_string("thief"));
	json_object_object_add(kube_json_get(s.lease, "metadata"), "resourceVersion",
			       json_object_new_string("77"));
	s.version = 77;
	settle(e, &s, 2 * SEC);
	assert_false(kube_elect_is_leader(e));
	assert_string_equal(kube_elect_holder(e), "thief");
	kube_elect_free(e);
	json_object_put(s.lease);
}

static void test_malformed_leases(void **state)
{
	static const struct {
		const char *lease;
		bool acquired;
	} cases[] = {
		{"{\"metadata\":{\"resourceVersion\":\"1\"}}", true},
		{"{\"metadata\":{\"resourceVersion\":\"1\"},\"spec\":null}", true},
		{"{\"metadata\":{\"resourceVersion\":\"1\"},\"spec\":{\"holderIdentity\":5,"
		 "\"leaseTransitions\":\"x\"}}",
		 true},
		{"{\"metadata\":{\"resourceVersion\":\"1\"},\"spec\":{\"holderIdentity\":\"x\","
		 "\"leaseDurationSeconds\":-5}}",
		 false},
		{"{\"metadata\":{}}", false},
		{"[]", false},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct server s = {.version = 1};
		struct kube_elect *e = candidate("one");

		s.lease = kube_json_parse(cases[i].lease, strlen(cases[i].lease));
		settle(e, &s, 0);
		assert_int_equal(kube_elect_is_leader(e), cases[i].acquired);
		kube_elect_free(e);
		json_object_put(s.lease);
	}
}

static void test_unknown_fields_are_preserved(void **state)
{
	static const char text[] =
		"{\"metadata\":{\"resourceVersion\":\"1\",\"labels\":{\"a\":\"b\"}},"
		"\"spec\":{\"strategy\":\"x\"}}";
	struct server s = {.lease = kube_json_parse(text, strlen(text)), .version = 1};
	struct kube_elect *e = candidate("one");

	(void)state;
	settle(e, &s, 0);
	assert_string_equal(record(&s, "strategy"), "x");
	assert_string_equal(
		kube_json_str(kube_json_get(kube_json_get(s.lease, "metadata"), "labels"), "a"),
		"b");
	kube_elect_free(e);
	json_object_put(s.lease);
}

static void test_durations_are_checked(void **state)
{
	static const usec_t bad[][3] = {{10, 10, 2}, {15, 2, 2}, {15, 10, 0}, {7200, 10, 2}};
	struct err err;

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(bad); i++) {
		struct kube_elect_spec spec = {.ns = "n",
					       .name = "l",
					       .identity = "i",
					       .duration = bad[i][0] * SEC,
					       .renew = bad[i][1] * SEC,
					       .retry = bad[i][2] * SEC};

		assert_null(kube_elect_new(&spec, &no_jitter, &err));
		assert_non_null(strstr(err.msg, "lease n/l: needs duration"));
	}
}

/* Other candidates count from the write, so the leader must not count from the response. */
static void test_slow_renewal(void **state)
{
	struct server s = {0};
	struct kube_elect *e = candidate("one");
	struct json_object *response;
	const char *body;

	(void)state;
	settle(e, &s, 0);
	kube_elect_tick(e, 2 * SEC);
	assert_int_equal(kube_elect_output(e, 2 * SEC, 0, &body), KUBE_ELECT_UPDATE);
	assert_int_equal(server_handle(&s, KUBE_ELECT_UPDATE, body, &response), 200);
	kube_elect_recv(e, 6 * SEC, 200, response);
	assert_true(kube_elect_is_held(e, 12 * SEC - 1));
	assert_false(kube_elect_is_held(e, 12 * SEC));
	kube_elect_free(e);
	json_object_put(s.lease);
}

/* Returns whether "one" takes a Lease that it has seen unchanged for `age`. */
static bool takes_over(const char *holder, int duration_s, usec_t age)
{
	_cleanup_(buf_fini) struct buf text = {0};

	json_write(&text,
		   "{'metadata':{'resourceVersion':'1'},"
		   "'spec':{'holderIdentity':%s,'leaseDurationSeconds':%d}}",
		   holder, duration_s);
	struct server s = {kube_json_parse(text.data, text.len), 1};
	struct kube_elect *e = candidate("one");

	settle(e, &s, SEC);
	kube_elect_notify_released(e, SEC + age, NULL);
	settle(e, &s, SEC + age);
	bool leader = kube_elect_is_leader(e);

	kube_elect_free(e);
	json_object_put(s.lease);
	return leader;
}

/* The holder's duration applies if it is plausible. Otherwise, our own 15 seconds apply. */
static void test_expiry_boundaries(void **state)
{
	static const int cases[][2] = {{0, 15}, {1, 1}, {40, 40}, {3600, 3600}, {3601, 15}};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		assert_false(takes_over("two", cases[i][0], cases[i][1] * SEC - 1));
		assert_true(takes_over("two", cases[i][0], cases[i][1] * SEC));
	}
}

static void test_names_that_share_a_prefix(void **state)
{
	(void)state;
	assert_true(takes_over("one", 15, 0));
	assert_false(takes_over("on", 15, 0));
	assert_false(takes_over("one-2", 15, 0));
}

static void test_limits_of_the_spec(void **state)
{
	static const struct {
		usec_t duration, renew, retry;
		size_t identity_len;
		bool valid;
	} cases[] = {
		{15 * SEC, 15 * SEC - 1, SEC, 1, true},
		{15 * SEC, 6 * SEC + 1, 5 * SEC, 1, true},
		{15 * SEC, 6 * SEC, 5 * SEC, 1, false},
		{15 * SEC + 1, 10 * SEC, SEC, 1, false},
		{3600 * SEC, 10 * SEC, 1, KUBE_ELECT_IDENTITY_MAX, true},
		{3601 * SEC, 10 * SEC, SEC, 1, false},
		{15 * SEC, 10 * SEC, SEC, 0, false},
		{15 * SEC, 10 * SEC, SEC, KUBE_ELECT_IDENTITY_MAX + 1, false},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		char identity[KUBE_ELECT_IDENTITY_MAX + 2] = "";
		struct kube_elect_spec spec = {.ns = "n",
					       .name = "l",
					       .identity =
						       memset(identity, 'i', cases[i].identity_len),
					       .duration = cases[i].duration,
					       .renew = cases[i].renew,
					       .retry = cases[i].retry};
		struct kube_elect *e = kube_elect_new(&spec, &no_jitter, NULL);

		assert_int_equal(e != NULL, cases[i].valid);
		kube_elect_free(e);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_first_candidate_creates_lease),
		cmocka_unit_test(test_second_waits_for_the_duration),
		cmocka_unit_test(test_standby_does_not_poll_a_watched_lease),
		cmocka_unit_test(test_bad_watch_delays_no_takeover),
		cmocka_unit_test(test_release_hands_over),
		cmocka_unit_test(test_hint),
		cmocka_unit_test(test_hint_during_get),
		cmocka_unit_test(test_stale_hint),
		cmocka_unit_test(test_release_times_out),
		cmocka_unit_test(test_renew_deadline),
		cmocka_unit_test(test_former_process),
		cmocka_unit_test(test_last_write_of_a_former_process),
		cmocka_unit_test(test_lost_response_to_successful_update),
		cmocka_unit_test(test_lease_is_stolen),
		cmocka_unit_test(test_malformed_leases),
		cmocka_unit_test(test_unknown_fields_are_preserved),
		cmocka_unit_test(test_durations_are_checked),
		cmocka_unit_test(test_slow_renewal),
		cmocka_unit_test(test_expiry_boundaries),
		cmocka_unit_test(test_names_that_share_a_prefix),
		cmocka_unit_test(test_limits_of_the_spec),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
