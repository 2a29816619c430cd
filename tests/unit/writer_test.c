/*
 * The API writer's state machine, with a fake clock, scripted responses and a lagging watch.
 */
#include "metallb/keep.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>
#include <json-c/json.h>

#include "metallb/kube_queue.h"

#define SEC USEC_PER_SEC
#define MS  USEC_PER_MSEC

/* State shared with the writer's callbacks. */
struct world {
	enum keep_verb verb; /* the desired request, or KEEP_NOTHING if in sync */
	usec_t again;
	char version[8];
	bool closed;
	unsigned looks, answers;
	enum keep_verb sent;
};

static void next(void *user, const char *key, usec_t now, struct keep_step *step)
{
	struct world *w = user;

	assert_int_equal(step->verb, KEEP_NOTHING);
	assert_non_null(step->arena);
	w->looks++;
	if (w->again > now)
		step->again = w->again;
	step->verb = w->verb;
	if (w->verb != KEEP_NOTHING)
		w->sent = w->verb;
	step->why = "it differs";
	step->ref = (struct kube_ref){&kube_configmaps, "ns", key, NULL};
	buf_json(&step->body, "{'data':{'key':%s}}", key);
}

static void done(void *user, const char *key, enum keep_verb verb, const struct kube_result *result)
{
	struct world *w = user;

	(void)key;
	assert_int_equal(verb, w->sent);
	w->answers++;
	if (result->ok)
		w->verb = KEEP_NOTHING;
}

static bool may_write(void *user)
{
	return !((struct world *)user)->closed;
}

static const char *version(void *user, const char *key)
{
	(void)key;
	return ((struct world *)user)->version;
}

static struct keep *start(struct world *w, struct keep_spec spec)
{
	spec.next = next;
	spec.done = done;
	spec.may_write = may_write;
	spec.user = spec.may_write_user = w;
	return keep_new(&spec, NULL);
}

/* Returns the verb of the next request, or KEEP_NOTHING. `key` may be NULL. */
static enum keep_verb take(struct keep *k, usec_t now, const char **key)
{
	struct keep_step step;
	const char *any;

	if (!keep_next(k, now, key ? key : &any, &step))
		return KEEP_NOTHING;
	assert_non_null(strstr(buf_str(&step.body), key ? *key : any));
	keep_step_fini(&step);
	return step.verb;
}

static bool answer(struct keep *k, const char *key, int status, usec_t now)
{
	struct kube_result result = {.ok = status >= 200 && status < 300,
				     .status = status,
				     .reason = "",
				     .message = status ? "the server refuses" : "no answer"};

	return keep_done(k, key, &result, now);
}

/* Responds with an object at resourceVersion `v`. */
static void answer_version(struct keep *k, const char *key, const char *v, usec_t now)
{
	struct json_object *body = json_object_new_object(), *meta = json_object_new_object();
	struct kube_result result = {.ok = true, .status = 200, .body = body};

	json_object_object_add(meta, "resourceVersion", json_object_new_string(v));
	json_object_object_add(body, "metadata", meta);
	assert_false(keep_done(k, key, &result, now));
	json_object_put(body);
}

/* Each request is sent once. After it succeeds, the key is reconciled again without a write. */
static void test_each_verb(void **state)
{
	(void)state;
	for (enum keep_verb verb = KEEP_GET; verb <= KEEP_DELETE; verb++) {
		struct world w = {.verb = verb};
		struct keep *k = start(&w, (struct keep_spec){0});

		assert_true(keep_deadline(k) == USEC_NEVER);
		keep_touch(k, "a", SEC);
		keep_touch(k, "a", SEC);
		assert_int_equal(take(k, SEC, NULL), verb);
		assert_int_equal(take(k, SEC, NULL), KEEP_NOTHING);
		assert_true(keep_deadline(k) == USEC_NEVER);
		assert_false(answer(k, "a", 200, SEC));
		assert_int_equal(take(k, SEC, NULL), KEEP_NOTHING);
		assert_int_equal(w.looks, 2);
		assert_int_equal(w.answers, 1);
		assert_true(keep_deadline(k) == USEC_NEVER);
		keep_free(k);
	}
}

/* For each error status: whether it is reported, and the retry delay. */
static void test_failures(void **state)
{
	static const struct {
		int status;
		usec_t retry_after;
		bool told;
		usec_t again;
		enum keep_verb verb;
	} cases[] = {
		{404, 0, false, KUBE_QUEUE_BASE}, {409, 0, false, KUBE_QUEUE_BASE},
		{0, 0, true, KUBE_QUEUE_BASE}, /* no response */
		{403, 0, true, KUBE_QUEUE_BASE},  {422, 0, true, KUBE_QUEUE_BASE},
		{500, 0, true, KUBE_QUEUE_BASE},  {429, 7 * SEC, true, 7 * SEC},
		{409, 2 * SEC, false, 2 * SEC},   {503, 1000000 * SEC, true, KEEP_RETRY_AFTER_MAX},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		enum keep_verb verb = cases[i].verb ? cases[i].verb : KEEP_MERGE;
		struct world w = {.verb = verb};
		struct keep *k = start(&w, (struct keep_spec){0});
		struct kube_result result = {.status = cases[i].status,
					     .reason = "",
					     .message = "refused",
					     .retry_after = cases[i].retry_after};

		keep_touch(k, "a", SEC);
		assert_int_equal(take(k, SEC, NULL), verb);
		assert_true(keep_done(k, "a", &result, SEC) == cases[i].told);
		if (cases[i].retry_after > 0)
			keep_touch(k, "a", SEC); /* must not override Retry-After */
		assert_int_equal(take(k, SEC + cases[i].again - 1, NULL), KEEP_NOTHING);
		assert_int_equal(take(k, SEC + cases[i].again, NULL), verb);
		keep_free(k);
	}
}

/* Fails `n` requests, advancing `*now`. Returns how many failures were reported. */
static unsigned refuse(struct keep *k, unsigned n, int status, usec_t *now)
{
	unsigned told = 0;

	while (n-- > 0) {
		*now = keep_deadline(k) > *now ? keep_deadline(k) : *now;
		assert_int_equal(take(k, *now, NULL), KEEP_MERGE);
		told += answer(k, "a", status, *now);
	}
	return told;
}

static void test_each_failure_is_told_once(void **state)
{
	struct world w = {.verb = KEEP_MERGE};
	struct keep *k = start(&w, (struct keep_spec){.retry_max = 10 * SEC});
	usec_t now = SEC;

	(void)state;
	keep_touch(k, "a", now);
	assert_int_equal(refuse(k, 20, 500, &now), 1);
	assert_true(keep_deadline(k) == now + 10 * SEC); /* maximum backoff */
	assert_int_equal(refuse(k, 2, 0, &now), 1);      /* a different error */
	now = keep_deadline(k);
	assert_int_equal(take(k, now, NULL), KEEP_MERGE);
	assert_false(answer(k, "a", 200, now));
	w.verb = KEEP_MERGE;
	assert_int_equal(refuse(k, 2, 500, &now), 1); /* reported again after a success */
	keep_free(k);
}

static void test_reason_is_said_once(void **state)
{
	struct world w = {.verb = KEEP_MERGE};
	struct keep *k = start(&w, (struct keep_spec){0});
	struct keep_step step;
	const char *key;

	(void)state;
	keep_touch(k, "a", 0);
	for (usec_t now = 0; now < 3 * SEC; now += SEC) {
		assert_true(keep_next(k, now, &key, &step));
		assert_true((step.why != NULL) == (now == 0));
		keep_step_fini(&step);
		(void)answer(k, key, 500, now);
	}
	keep_free(k);
}

/* A successful GET before each failing write does not reset the backoff. */
static void test_questions_end_no_delay(void **state)
{
	struct world w = {0};
	struct keep *k = start(&w, (struct keep_spec){.retry_max = 10 * SEC});
	usec_t now = SEC;
	unsigned told = 0;

	(void)state;
	keep_touch(k, "a", now);
	for (int i = 0; i < 20; i++) {
		now = keep_deadline(k) > now ? keep_deadline(k) : now;
		w.verb = KEEP_GET;
		assert_int_equal(take(k, now, NULL), KEEP_GET);
		assert_false(answer(k, "a", 200, now));
		w.verb = KEEP_UPDATE;
		assert_int_equal(take(k, now, NULL), KEEP_UPDATE);
		told += answer(k, "a", 403, now);
	}
	assert_int_equal(told, 1);
	assert_true(keep_deadline(k) == now + 10 * SEC);
	keep_free(k);
}

static void test_conflict_that_stays_is_told(void **state)
{
	struct world w = {.verb = KEEP_MERGE};
	struct keep *k = start(&w, (struct keep_spec){0});
	usec_t now = SEC;

	(void)state;
	keep_touch(k, "a", now);
	assert_int_equal(refuse(k, 3, 409, &now), 0);
	assert_int_equal(refuse(k, 20, 409, &now), 1);
	keep_free(k);
}

static void test_change_under_way(void **state)
{
	struct world w = {.verb = KEEP_APPLY};
	struct keep *k = start(&w, (struct keep_spec){.settle = 100 * MS});

	(void)state;
	keep_touch(k, "a", 0);
	keep_touch(k, "a", 90 * MS);
	assert_true(keep_deadline(k) == 100 * MS);
	assert_int_equal(take(k, 100 * MS, NULL), KEEP_APPLY);
	keep_touch(k, "a", 110 * MS);
	assert_int_equal(take(k, SEC, NULL), KEEP_NOTHING); /* one request per key */
	assert_false(answer(k, "a", 201, SEC));
	w.verb = KEEP_DELETE;
	assert_int_equal(take(k, SEC, NULL), KEEP_DELETE);
	keep_free(k);
}

static void test_requests_under_way_are_limited(void **state)
{
	struct world w = {.verb = KEEP_MERGE};
	struct keep *k = start(&w, (struct keep_spec){.in_flight_max = 2});

	(void)state;
	keep_touch(k, "a", 0);
	keep_touch(k, "b", 0);
	keep_touch(k, "c", 0);
	assert_int_equal(take(k, 0, NULL), KEEP_MERGE);
	assert_int_equal(take(k, 0, NULL), KEEP_MERGE);
	assert_int_equal(take(k, 0, NULL), KEEP_NOTHING);
	assert_true(keep_deadline(k) == USEC_NEVER);
	assert_true(answer(k, "b", 500, 0)); /* A failure frees its slot. */
	assert_int_equal(take(k, 0, NULL), KEEP_MERGE);
	keep_free(k);
}

/* The Lease is lost between two requests and later reacquired. */
static void test_gate_closes(void **state)
{
	struct world w = {.verb = KEEP_MERGE};
	struct keep *k = start(&w, (struct keep_spec){0});

	(void)state;
	keep_touch(k, "a", 0);
	keep_touch(k, "b", 0);
	assert_int_equal(take(k, 0, NULL), KEEP_MERGE);
	w.closed = true;
	assert_int_equal(take(k, 0, NULL), KEEP_NOTHING);
	assert_int_equal(w.looks, 1);
	assert_false(answer(k, "a", 409, 0));
	assert_true(keep_deadline(k) == KEEP_GATE);
	w.closed = false;
	assert_int_equal(take(k, KEEP_GATE, NULL), KEEP_MERGE);
	assert_int_equal(take(k, KEEP_GATE, NULL), KEEP_MERGE);
	keep_free(k);
}

/* After a write, the key is not reconciled until the cache reflects that write. */
static void test_own_write_is_waited_for(void **state)
{
	struct world w = {.verb = KEEP_MERGE, .version = "7"};
	struct keep_spec spec = {.version = version};
	struct keep *k = start(&w, spec);

	(void)state;
	keep_touch(k, "a", 0);
	assert_int_equal(take(k, 0, NULL), KEEP_MERGE);
	answer_version(k, "a", "8", 0);
	w.verb = KEEP_MERGE;
	keep_touch(k, "a", 0);
	assert_int_equal(take(k, 0, NULL), KEEP_NOTHING);
	assert_true(keep_deadline(k) == KEEP_SEEN_MAX);
	strcpy(w.version, "9");
	keep_touch(k, "a", SEC);
	assert_int_equal(take(k, SEC, NULL), KEEP_MERGE);
	assert_null(keep_take_unseen(k));
	answer_version(k, "a", "10", SEC);
	w.verb = KEEP_MERGE; /* The watch missed the write, or etcd was restored. */
	assert_int_equal(take(k, SEC + KEEP_SEEN_MAX, NULL), KEEP_MERGE);
	assert_ptr_equal(keep_take_unseen(k), &kube_configmaps);
	assert_null(keep_take_unseen(k));
	keep_free(k);
}

/* After a 404 or 409, the retry waits for the cache to change. */
static void test_conflict_waits_for_the_watch(void **state)
{
	static const int statuses[] = {404, 409};

	(void)state;
	for (size_t i = 0; i < 2; i++) {
		struct world w = {.verb = KEEP_MERGE, .version = "7"};
		struct keep *k = start(&w, (struct keep_spec){.version = version});

		keep_touch(k, "a", 0);
		assert_int_equal(take(k, 0, NULL), KEEP_MERGE);
		assert_false(answer(k, "a", statuses[i], 0));
		assert_int_equal(take(k, SEC, NULL), KEEP_NOTHING);
		assert_true(keep_deadline(k) == KEEP_SEEN_MAX);
		strcpy(w.version, i == 0 ? "" : "8");
		keep_touch(k, "a", SEC);
		assert_int_equal(take(k, SEC, NULL), KEEP_MERGE);
		keep_free(k);
	}
}

/* Writes without effect back off, as when the server prunes a field. */
static void test_write_that_changes_nothing(void **state)
{
	struct world w = {.version = "9"};
	struct keep *k = start(&w, (struct keep_spec){.version = version});
	usec_t now = SEC;
	unsigned writes = 0;

	(void)state;
	keep_touch(k, "a", now);
	while (now < 600 * SEC) {
		w.verb = KEEP_MERGE;
		assert_int_equal(take(k, now, NULL), KEEP_MERGE);
		answer_version(k, "a", "9", now);
		now = keep_deadline(k);
		writes++;
	}
	assert_in_range(writes, 10, 30);
	w.verb = KEEP_NOTHING;
	assert_int_equal(take(k, now, NULL), KEEP_NOTHING);
	assert_true(keep_deadline(k) == USEC_NEVER);
	keep_free(k);
}

static void test_looks_again_when_asked(void **state)
{
	struct world w = {.again = 60 * SEC};
	struct keep *k = start(&w, (struct keep_spec){0});

	(void)state;
	keep_touch(k, "a", 0);
	assert_int_equal(take(k, 0, NULL), KEEP_NOTHING);
	assert_true(keep_deadline(k) == 60 * SEC);
	w.verb = KEEP_GET;
	assert_int_equal(take(k, 60 * SEC, NULL), KEEP_GET);
	keep_free(k);
}

/* ---- shutdown ---- */

static void test_flush(void **state)
{
	struct world w = {.verb = KEEP_MERGE};
	struct keep *k = start(&w, (struct keep_spec){.settle = 3 * SEC});

	(void)state;
	assert_false(keep_is_flushing(k, 0));
	keep_touch(k, "a", 0);
	assert_int_equal(take(k, 3 * SEC, NULL), KEEP_MERGE);
	keep_touch(k, "a", 3 * SEC); /* changed while a write is in flight */
	keep_touch(k, "b", 3 * SEC);
	keep_flush(k);
	assert_int_equal(take(k, 3 * SEC, NULL), KEEP_MERGE);
	assert_false(answer(k, "a", 200, 3 * SEC));
	w.verb = KEEP_MERGE;
	assert_int_equal(take(k, 3 * SEC, NULL), KEEP_MERGE);
	assert_false(answer(k, "a", 404, 3 * SEC)); /* retried without backoff */
	assert_int_equal(take(k, 3 * SEC, NULL), KEEP_MERGE);
	assert_false(answer(k, "a", 200, 3 * SEC));
	assert_true(keep_is_flushing(k, 3 * SEC));
	assert_int_equal(take(k, 3 * SEC, NULL), KEEP_NOTHING);
	assert_true(keep_is_flushing(k, 3 * SEC)); /* "b" is still in flight */
	assert_false(answer(k, "b", 200, 3 * SEC));
	assert_int_equal(take(k, 3 * SEC, NULL), KEEP_NOTHING);
	assert_false(keep_is_flushing(k, 3 * SEC));
	keep_free(k);
}

/* A failed write does not delay shutdown. It is retried if the process keeps running. */
static void test_flush_does_not_insist(void **state)
{
	struct world w = {.verb = KEEP_MERGE};
	struct keep *k = start(&w, (struct keep_spec){.settle = 3 * SEC});

	(void)state;
	keep_touch(k, "a", 0);
	keep_flush(k);
	assert_int_equal(take(k, 0, NULL), KEEP_MERGE);
	assert_true(answer(k, "a", 500, 0));
	assert_false(keep_is_flushing(k, 0));
	assert_int_equal(take(k, SEC, NULL), KEEP_MERGE);
	assert_false(answer(k, "a", 200, SEC));
	keep_touch(k, "b", SEC); /* Debouncing applies again. */
	assert_true(keep_deadline(k) == 4 * SEC);
	keep_free(k);
}

static void test_flush_without_the_lease(void **state)
{
	struct world w = {.verb = KEEP_MERGE, .closed = true};
	struct keep *k = start(&w, (struct keep_spec){0});

	(void)state;
	keep_touch(k, "a", 0);
	keep_flush(k);
	assert_int_equal(take(k, 0, NULL), KEEP_NOTHING);
	assert_false(keep_is_flushing(k, 0));
	keep_free(k);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_each_verb),
		cmocka_unit_test(test_failures),
		cmocka_unit_test(test_each_failure_is_told_once),
		cmocka_unit_test(test_reason_is_said_once),
		cmocka_unit_test(test_questions_end_no_delay),
		cmocka_unit_test(test_conflict_that_stays_is_told),
		cmocka_unit_test(test_change_under_way),
		cmocka_unit_test(test_requests_under_way_are_limited),
		cmocka_unit_test(test_gate_closes),
		cmocka_unit_test(test_own_write_is_waited_for),
		cmocka_unit_test(test_conflict_waits_for_the_watch),
		cmocka_unit_test(test_write_that_changes_nothing),
		cmocka_unit_test(test_looks_again_when_asked),
		cmocka_unit_test(test_flush),
		cmocka_unit_test(test_flush_does_not_insist),
		cmocka_unit_test(test_flush_without_the_lease),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
