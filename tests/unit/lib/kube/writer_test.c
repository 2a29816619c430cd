/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The API writer's state machine, with a fake clock, scripted responses and a lagging watch.
 */
#include "metallb/writer.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "lib/kube/write/reverts.h"
#include "metallb/json.h"
#include "metallb/kube_queue.h"

#define SEC USEC_PER_SEC
#define MS  USEC_PER_MSEC

/* State shared with the writer's callbacks. */
struct fixture {
	enum write_verb verb; /* the desired request, or WRITER_NONE if in sync */
	usec_t requeue;
	char version[8];
	bool lease_lost;
	unsigned reconciles, responses;
	enum write_verb sent;
};

static void next(void *user, const char *key, usec_t now, struct write_request *step)
{
	struct fixture *w = user;

	assert_int_equal(step->verb, WRITER_NONE);
	assert_non_null(step->arena);
	w->reconciles++;
	if (w->requeue > now)
		step->requeue_at = w->requeue;
	step->verb = w->verb;
	if (w->verb != WRITER_NONE)
		w->sent = w->verb;
	step->log_message = "it differs";
	step->ref = (struct kube_ref){&kube_configmaps, "ns", key, NULL};
	json_write(&step->body, "{'data':{'key':%s}}", key);
}

static void done(void *user, const char *key, enum write_verb verb,
		 const struct kube_result *result)
{
	struct fixture *w = user;

	(void)key;
	assert_int_equal(verb, w->sent);
	w->responses++;
	if (result->ok)
		w->verb = WRITER_NONE;
}

static bool may_write(void *user)
{
	return !((struct fixture *)user)->lease_lost;
}

static const char *version(void *user, const char *key)
{
	(void)key;
	return ((struct fixture *)user)->version;
}

static struct writer_fsm *start(struct fixture *w, struct writer_spec spec)
{
	spec.next = next;
	spec.done = done;
	spec.may_write = may_write;
	spec.user = spec.may_write_user = w;
	return writer_fsm_new(&spec, NULL);
}

/* Returns the verb of the next request, or WRITER_NONE. `key` may be NULL. */
static enum write_verb next_verb(struct writer_fsm *k, usec_t now, const char **key)
{
	struct write_request step;
	const char *any;

	if (!writer_fsm_next(k, now, key ? key : &any, &step))
		return WRITER_NONE;
	assert_non_null(strstr(buf_str(&step.body), key ? *key : any));
	write_request_fini(&step);
	return step.verb;
}

static bool respond(struct writer_fsm *k, const char *key, int status, usec_t now)
{
	struct kube_result result = {.ok = status >= 200 && status < 300,
				     .status = status,
				     .reason = "",
				     .message = status ? "the server refuses" : "no answer"};

	return writer_fsm_done(k, key, &result, now);
}

/* Responds with an object at resourceVersion `v`. */
static void respond_with_version(struct writer_fsm *k, const char *key, const char *v, usec_t now)
{
	struct json_object *body = json_object_new_object(), *meta = json_object_new_object();
	struct kube_result result = {.ok = true, .status = 200, .body = body};

	json_object_object_add(meta, "resourceVersion", json_object_new_string(v));
	json_object_object_add(body, "metadata", meta);
	assert_false(writer_fsm_done(k, key, &result, now));
	json_object_put(body);
}

/*
 * Each request is sent once. After the request succeeds, the key is reconciled again without a
 * write.
 */
static void test_each_verb(void **state)
{
	(void)state;
	for (enum write_verb verb = WRITER_GET; verb <= WRITER_DELETE; verb++) {
		struct fixture w = {.verb = verb};
		struct writer_fsm *k = start(&w, (struct writer_spec){0});

		assert_true(writer_fsm_deadline(k) == USEC_NEVER);
		writer_fsm_enqueue(k, "a", SEC);
		writer_fsm_enqueue(k, "a", SEC);
		assert_int_equal(next_verb(k, SEC, NULL), verb);
		assert_int_equal(next_verb(k, SEC, NULL), WRITER_NONE);
		assert_true(writer_fsm_deadline(k) == USEC_NEVER);
		assert_false(respond(k, "a", 200, SEC));
		assert_int_equal(next_verb(k, SEC, NULL), WRITER_NONE);
		assert_int_equal(w.reconciles, 2);
		assert_int_equal(w.responses, 1);
		assert_true(writer_fsm_deadline(k) == USEC_NEVER);
		writer_fsm_free(k);
	}
}

/* For each error status: whether it is reported, and the retry delay. */
static void test_failures(void **state)
{
	static const struct {
		int status;
		usec_t retry_after;
		bool reported;
		usec_t requeue;
		enum write_verb verb;
	} cases[] = {
		{404, 0, false, KUBE_QUEUE_BASE},
		{409, 0, false, KUBE_QUEUE_BASE},
		{0, 0, true, KUBE_QUEUE_BASE}, /* no response */
		{403, 0, true, KUBE_QUEUE_BASE},
		{422, 0, true, KUBE_QUEUE_BASE},
		{500, 0, true, KUBE_QUEUE_BASE},
		{429, 7 * SEC, true, 7 * SEC},
		{409, 2 * SEC, false, 2 * SEC},
		{503, 1000000 * SEC, true, WRITER_RETRY_AFTER_MAX},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		enum write_verb verb = cases[i].verb ? cases[i].verb : WRITER_MERGE_PATCH;
		struct fixture w = {.verb = verb};
		struct writer_fsm *k = start(&w, (struct writer_spec){0});
		struct kube_result result = {.status = cases[i].status,
					     .reason = "",
					     .message = "refused",
					     .retry_after = cases[i].retry_after};

		writer_fsm_enqueue(k, "a", SEC);
		assert_int_equal(next_verb(k, SEC, NULL), verb);
		assert_true(writer_fsm_done(k, "a", &result, SEC) == cases[i].reported);
		/* Enqueuing the key again must not override Retry-After. */
		if (cases[i].retry_after > 0)
			writer_fsm_enqueue(k, "a", SEC);
		assert_int_equal(next_verb(k, SEC + cases[i].requeue - 1, NULL), WRITER_NONE);
		assert_int_equal(next_verb(k, SEC + cases[i].requeue, NULL), verb);
		writer_fsm_free(k);
	}
}

/* Fails `n` requests, advancing `*now`. Returns how many failures were reported. */
static unsigned fail_requests(struct writer_fsm *k, unsigned n, int status, usec_t *now)
{
	unsigned reported = 0;

	while (n-- > 0) {
		*now = writer_fsm_deadline(k) > *now ? writer_fsm_deadline(k) : *now;
		assert_int_equal(next_verb(k, *now, NULL), WRITER_MERGE_PATCH);
		reported += respond(k, "a", status, *now);
	}
	return reported;
}

static void test_outage_is_not_reported_for_each_key(void **state)
{
	struct fixture w = {.verb = WRITER_MERGE_PATCH};
	struct writer_fsm *k = start(&w, (struct writer_spec){0});
	const char *key;
	char name[16];

	(void)state;
	for (int i = 0; i < 1000; i++) {
		snprintf(name, sizeof(name), "key%d", i);
		writer_fsm_enqueue(k, name, SEC);
	}
	/* A failure that was not logged is logged later if it lasts. */
	for (usec_t now = SEC; now < 30 * SEC; now += 10 * SEC) {
		unsigned logged = 0;

		while (next_verb(k, now, &key) != WRITER_NONE)
			if (respond(k, key, 0, now))
				logged++;
		assert_int_equal(logged, 5);
	}
	writer_fsm_free(k);
}

static void test_each_failure_is_reported_once(void **state)
{
	struct fixture w = {.verb = WRITER_MERGE_PATCH};
	struct writer_fsm *k = start(&w, (struct writer_spec){.retry_max = 10 * SEC});
	usec_t now = SEC;

	(void)state;
	writer_fsm_enqueue(k, "a", now);
	assert_int_equal(fail_requests(k, 20, 500, &now), 1);
	assert_true(writer_fsm_deadline(k) == now + 10 * SEC); /* maximum backoff */
	/* A different error is reported again. */
	assert_int_equal(fail_requests(k, 2, 0, &now), 1);
	now = writer_fsm_deadline(k);
	assert_int_equal(next_verb(k, now, NULL), WRITER_MERGE_PATCH);
	assert_false(respond(k, "a", 200, now));
	w.verb = WRITER_MERGE_PATCH;
	assert_int_equal(fail_requests(k, 2, 500, &now), 1); /* reported again after a success */
	writer_fsm_free(k);
}

static void test_reason_is_logged_once(void **state)
{
	struct fixture w = {.verb = WRITER_MERGE_PATCH};
	struct writer_fsm *k = start(&w, (struct writer_spec){0});
	struct write_request step;
	const char *key;

	(void)state;
	writer_fsm_enqueue(k, "a", 0);
	for (usec_t now = 0; now < 3 * SEC; now += SEC) {
		assert_true(writer_fsm_next(k, now, &key, &step));
		assert_true((step.log_message != NULL) == (now == 0));
		write_request_fini(&step);
		(void)respond(k, key, 500, now);
	}
	writer_fsm_free(k);
}

/* A successful GET before each failing write does not reset the backoff. */
static void test_reads_do_not_reset_backoff(void **state)
{
	struct fixture w = {0};
	struct writer_fsm *k = start(&w, (struct writer_spec){.retry_max = 10 * SEC});
	usec_t now = SEC;
	unsigned reported = 0;

	(void)state;
	writer_fsm_enqueue(k, "a", now);
	for (int i = 0; i < 20; i++) {
		now = writer_fsm_deadline(k) > now ? writer_fsm_deadline(k) : now;
		w.verb = WRITER_GET;
		assert_int_equal(next_verb(k, now, NULL), WRITER_GET);
		assert_false(respond(k, "a", 200, now));
		w.verb = WRITER_UPDATE;
		assert_int_equal(next_verb(k, now, NULL), WRITER_UPDATE);
		reported += respond(k, "a", 403, now);
	}
	assert_int_equal(reported, 1);
	assert_true(writer_fsm_deadline(k) == now + 10 * SEC);
	writer_fsm_free(k);
}

static void test_persistent_conflict_is_reported(void **state)
{
	struct fixture w = {.verb = WRITER_MERGE_PATCH};
	struct writer_fsm *k = start(&w, (struct writer_spec){0});
	usec_t now = SEC;

	(void)state;
	writer_fsm_enqueue(k, "a", now);
	assert_int_equal(fail_requests(k, 3, 409, &now), 0);
	assert_int_equal(fail_requests(k, 20, 409, &now), 1);
	writer_fsm_free(k);
}

static void test_change_during_request(void **state)
{
	struct fixture w = {.verb = WRITER_APPLY};
	struct writer_fsm *k = start(&w, (struct writer_spec){.debounce = 100 * MS});

	(void)state;
	writer_fsm_enqueue(k, "a", 0);
	writer_fsm_enqueue(k, "a", 90 * MS);
	assert_true(writer_fsm_deadline(k) == 100 * MS);
	assert_int_equal(next_verb(k, 100 * MS, NULL), WRITER_APPLY);
	writer_fsm_enqueue(k, "a", 110 * MS);
	/* Only one request per key may be in flight. */
	assert_int_equal(next_verb(k, SEC, NULL), WRITER_NONE);
	assert_false(respond(k, "a", 201, SEC));
	w.verb = WRITER_DELETE;
	assert_int_equal(next_verb(k, SEC, NULL), WRITER_DELETE);
	writer_fsm_free(k);
}

static void test_in_flight_limit(void **state)
{
	struct fixture w = {.verb = WRITER_MERGE_PATCH};
	struct writer_fsm *k = start(&w, (struct writer_spec){.in_flight_max = 2});

	(void)state;
	writer_fsm_enqueue(k, "a", 0);
	writer_fsm_enqueue(k, "b", 0);
	writer_fsm_enqueue(k, "c", 0);
	assert_int_equal(next_verb(k, 0, NULL), WRITER_MERGE_PATCH);
	assert_int_equal(next_verb(k, 0, NULL), WRITER_MERGE_PATCH);
	assert_int_equal(next_verb(k, 0, NULL), WRITER_NONE);
	assert_true(writer_fsm_deadline(k) == USEC_NEVER);
	/* A failed request no longer counts toward the concurrency limit. */
	assert_true(respond(k, "b", 500, 0));
	assert_int_equal(next_verb(k, 0, NULL), WRITER_MERGE_PATCH);
	writer_fsm_free(k);
}

/* The Lease is lost between two requests and later reacquired. */
static void test_lease_loss_pauses_writes(void **state)
{
	struct fixture w = {.verb = WRITER_MERGE_PATCH};
	struct writer_fsm *k = start(&w, (struct writer_spec){0});

	(void)state;
	writer_fsm_enqueue(k, "a", 0);
	writer_fsm_enqueue(k, "b", 0);
	assert_int_equal(next_verb(k, 0, NULL), WRITER_MERGE_PATCH);
	w.lease_lost = true;
	assert_int_equal(next_verb(k, 0, NULL), WRITER_NONE);
	assert_int_equal(w.reconciles, 1);
	assert_false(respond(k, "a", 409, 0));
	assert_true(writer_fsm_deadline(k) == WRITER_GATE_INTERVAL);
	w.lease_lost = false;
	assert_int_equal(next_verb(k, WRITER_GATE_INTERVAL, NULL), WRITER_MERGE_PATCH);
	assert_int_equal(next_verb(k, WRITER_GATE_INTERVAL, NULL), WRITER_MERGE_PATCH);
	writer_fsm_free(k);
}

/* After a write, the key is not reconciled until the cache reflects that write. */
static void test_waits_for_own_write(void **state)
{
	struct fixture w = {.verb = WRITER_MERGE_PATCH, .version = "7"};
	struct writer_spec spec = {.version = version};
	struct writer_fsm *k = start(&w, spec);

	(void)state;
	writer_fsm_enqueue(k, "a", 0);
	assert_int_equal(next_verb(k, 0, NULL), WRITER_MERGE_PATCH);
	respond_with_version(k, "a", "8", 0);
	w.verb = WRITER_MERGE_PATCH;
	writer_fsm_enqueue(k, "a", 0);
	assert_int_equal(next_verb(k, 0, NULL), WRITER_NONE);
	assert_true(writer_fsm_deadline(k) == WRITER_OBSERVE_TIMEOUT);
	strcpy(w.version, "9");
	writer_fsm_enqueue(k, "a", SEC);
	assert_int_equal(next_verb(k, SEC, NULL), WRITER_MERGE_PATCH);
	assert_null(writer_fsm_take_unobserved(k));
	respond_with_version(k, "a", "10", SEC);
	w.verb = WRITER_MERGE_PATCH; /* The watch missed the write, or etcd was restored. */
	assert_int_equal(next_verb(k, SEC + WRITER_OBSERVE_TIMEOUT, NULL), WRITER_MERGE_PATCH);
	assert_ptr_equal(writer_fsm_take_unobserved(k), &kube_configmaps);
	assert_null(writer_fsm_take_unobserved(k));
	writer_fsm_free(k);
}

/* After a 404 or 409, the retry waits for the cache to change. */
static void test_conflict_waits_for_the_watch(void **state)
{
	static const int statuses[] = {404, 409};

	(void)state;
	for (size_t i = 0; i < 2; i++) {
		struct fixture w = {.verb = WRITER_MERGE_PATCH, .version = "7"};
		struct writer_fsm *k = start(&w, (struct writer_spec){.version = version});

		writer_fsm_enqueue(k, "a", 0);
		assert_int_equal(next_verb(k, 0, NULL), WRITER_MERGE_PATCH);
		assert_false(respond(k, "a", statuses[i], 0));
		assert_int_equal(next_verb(k, SEC, NULL), WRITER_NONE);
		assert_true(writer_fsm_deadline(k) == WRITER_OBSERVE_TIMEOUT);
		strcpy(w.version, i == 0 ? "" : "8");
		writer_fsm_enqueue(k, "a", SEC);
		assert_int_equal(next_verb(k, SEC, NULL), WRITER_MERGE_PATCH);
		writer_fsm_free(k);
	}
}

/* A write that changes nothing, as when the API server prunes a field, is retried with backoff. */
static void test_write_that_changes_nothing(void **state)
{
	struct fixture w = {.version = "9"};
	struct writer_fsm *k = start(&w, (struct writer_spec){.version = version});
	usec_t now = SEC;
	unsigned writes = 0;

	(void)state;
	writer_fsm_enqueue(k, "a", now);
	while (now < 600 * SEC) {
		w.verb = WRITER_MERGE_PATCH;
		assert_int_equal(next_verb(k, now, NULL), WRITER_MERGE_PATCH);
		respond_with_version(k, "a", "9", now);
		now = writer_fsm_deadline(k);
		writes++;
	}
	assert_in_range(writes, 10, 30);
	w.verb = WRITER_NONE;
	assert_int_equal(next_verb(k, now, NULL), WRITER_NONE);
	assert_true(writer_fsm_deadline(k) == USEC_NEVER);
	writer_fsm_free(k);
}

static void test_requeue(void **state)
{
	struct fixture w = {.requeue = 60 * SEC};
	struct writer_fsm *k = start(&w, (struct writer_spec){0});

	(void)state;
	writer_fsm_enqueue(k, "a", 0);
	assert_int_equal(next_verb(k, 0, NULL), WRITER_NONE);
	assert_true(writer_fsm_deadline(k) == 60 * SEC);
	w.verb = WRITER_GET;
	assert_int_equal(next_verb(k, 60 * SEC, NULL), WRITER_GET);
	writer_fsm_free(k);
}

/* ---- shutdown ---- */

static void test_flush(void **state)
{
	struct fixture w = {.verb = WRITER_MERGE_PATCH};
	struct writer_fsm *k = start(&w, (struct writer_spec){.debounce = 3 * SEC});

	(void)state;
	assert_false(writer_fsm_is_flushing(k, 0));
	writer_fsm_enqueue(k, "a", 0);
	assert_int_equal(next_verb(k, 3 * SEC, NULL), WRITER_MERGE_PATCH);
	writer_fsm_enqueue(k, "a", 3 * SEC); /* "a" changes while its write is in flight. */
	writer_fsm_enqueue(k, "b", 3 * SEC);
	writer_fsm_flush(k);
	assert_int_equal(next_verb(k, 3 * SEC, NULL), WRITER_MERGE_PATCH);
	assert_false(respond(k, "a", 200, 3 * SEC));
	w.verb = WRITER_MERGE_PATCH;
	assert_int_equal(next_verb(k, 3 * SEC, NULL), WRITER_MERGE_PATCH);
	assert_false(respond(k, "a", 404, 3 * SEC)); /* retried without backoff */
	assert_int_equal(next_verb(k, 3 * SEC, NULL), WRITER_MERGE_PATCH);
	assert_false(respond(k, "a", 200, 3 * SEC));
	assert_true(writer_fsm_is_flushing(k, 3 * SEC));
	assert_int_equal(next_verb(k, 3 * SEC, NULL), WRITER_NONE);
	assert_true(writer_fsm_is_flushing(k, 3 * SEC)); /* "b" is still in flight */
	assert_false(respond(k, "b", 200, 3 * SEC));
	assert_int_equal(next_verb(k, 3 * SEC, NULL), WRITER_NONE);
	assert_false(writer_fsm_is_flushing(k, 3 * SEC));
	writer_fsm_free(k);
}

/* A failed write does not delay shutdown. It is retried if the process keeps running. */
static void test_flush_does_not_retry(void **state)
{
	struct fixture w = {.verb = WRITER_MERGE_PATCH};
	struct writer_fsm *k = start(&w, (struct writer_spec){.debounce = 3 * SEC});

	(void)state;
	writer_fsm_enqueue(k, "a", 0);
	writer_fsm_flush(k);
	assert_int_equal(next_verb(k, 0, NULL), WRITER_MERGE_PATCH);
	assert_true(respond(k, "a", 500, 0));
	assert_false(writer_fsm_is_flushing(k, 0));
	assert_int_equal(next_verb(k, SEC, NULL), WRITER_MERGE_PATCH);
	assert_false(respond(k, "a", 200, SEC));
	writer_fsm_enqueue(k, "b", SEC); /* Debouncing applies again. */
	assert_true(writer_fsm_deadline(k) == 4 * SEC);
	writer_fsm_free(k);
}

static void test_flush_without_the_lease(void **state)
{
	struct fixture w = {.verb = WRITER_MERGE_PATCH, .lease_lost = true};
	struct writer_fsm *k = start(&w, (struct writer_spec){0});

	(void)state;
	writer_fsm_enqueue(k, "a", 0);
	writer_fsm_flush(k);
	assert_int_equal(next_verb(k, 0, NULL), WRITER_NONE);
	assert_false(writer_fsm_is_flushing(k, 0));
	writer_fsm_free(k);
}

/* ---- reverted writes ---- */

/* A write, the resourceVersion that the cache shows before it, and the object in its response. */
struct scripted {
	enum write_verb verb;
	const char *name;
	unsigned state, cached, uid, version;
	bool pending;
	char cached_text[24];
};

static void scripted_next(void *user, const char *key, usec_t now, struct write_request *step)
{
	struct scripted *s = user;

	(void)key;
	(void)now;
	if (!s->pending)
		return;
	s->pending = false;
	step->verb = s->verb;
	step->ref = (struct kube_ref){&kube_configmaps, "ns", s->name, NULL};
	json_write(&step->body, "{'data':{'state':'text', 'number':%u}}", s->state);
}

static const char *scripted_version(void *user, const char *key)
{
	struct scripted *s = user;

	(void)key;
	snprintf(s->cached_text, sizeof(s->cached_text), "%u", s->cached);
	return s->cached_text;
}

/* Returns how many writes are sent in a minute if a write is needed `gap` after each write. */
static unsigned count_writes(struct scripted (*script)(unsigned i), usec_t gap, unsigned *backoffs)
{
	struct scripted s = script(0);
	struct writer_fsm *k = writer_fsm_new(&(struct writer_spec){.next = scripted_next,
								    .version = scripted_version,
								    .user = &s},
					      NULL);
	unsigned n = 0;

	*backoffs = 0;
	for (usec_t now = SEC, due = SEC; now < 61 * SEC; now += 100 * MS) {
		struct write_request step;
		const char *key;
		char uid[24], version[24];

		if (now == due) {
			s = script(n);
			s.pending = true;
			writer_fsm_enqueue(k, "key", now);
		}
		if (!writer_fsm_next(k, now, &key, &step))
			continue;
		write_request_fini(&step);
		snprintf(uid, sizeof(uid), "u%u", s.uid);
		snprintf(version, sizeof(version), "%u", s.version);
		json_object *body =
			json_new("{'metadata':{'uid':%s, 'resourceVersion':%s}}", uid, version);

		writer_fsm_done(k, key, &(struct kube_result){.ok = true, .body = body}, now);
		json_object_put(body);
		*backoffs += writer_fsm_take_backoff(k) > 0;
		due = now + gap;
		n++;
	}
	writer_fsm_free(k);
	return n;
}

#define SCRIPT(name, ...)                                                                          \
	static struct scripted name(unsigned i)                                                    \
	{                                                                                          \
		(void)i;                                                                           \
		return (struct scripted){__VA_ARGS__};                                             \
	}

/* In round i, another client writes the version THEIRS, and then the writer produces OURS. */
#define THEIRS (2 * i + 1)
#define OURS   (2 * i + 2)

SCRIPT(reverted_patch, WRITER_MERGE_PATCH, "a", 0, THEIRS, 0, OURS)
SCRIPT(deleted_object, WRITER_CREATE, NULL, 0, THEIRS, i, OURS)
SCRIPT(deleted_applied_object, WRITER_APPLY, "a", 0, THEIRS, i, OURS)
SCRIPT(recreated_object, WRITER_DELETE, "a", 0, THEIRS, i, OURS)
SCRIPT(two_objects, WRITER_APPLY, i % 2 ? "a" : "b", 0, THEIRS, 0, OURS)
SCRIPT(two_verbs, i % 2 ? WRITER_APPLY : WRITER_JSON_PATCH, "a", 0, THEIRS, 0, OURS)
SCRIPT(new_states, WRITER_MERGE_PATCH, "a", i, THEIRS, 0, OURS)
SCRIPT(flapping_state, WRITER_MERGE_PATCH, "a", i % 2, THEIRS, 0, OURS)
SCRIPT(flapping_object, i % 2 ? WRITER_DELETE : WRITER_CREATE, "a", 0, THEIRS, i, OURS)
SCRIPT(flapping_setting, i % 2 ? WRITER_JSON_PATCH : WRITER_APPLY, "a", i % 4 == 2, THEIRS, 0, OURS)
SCRIPT(new_objects, WRITER_MERGE_PATCH, "a", 0, THEIRS, i, OURS)
SCRIPT(no_effect, WRITER_MERGE_PATCH, "a", 0, THEIRS, 0, 0)
SCRIPT(only_own_writes, WRITER_MERGE_PATCH, "a", 0, i, 0, i + 1)
/* Another client keeps changing other fields, and the cache has not reached the first write. */
SCRIPT(lagging_cache, WRITER_MERGE_PATCH, "a", 0, i, 0, 1000 + OURS)
SCRIPT(frozen_cache, WRITER_CREATE, NULL, 0, 1, i, OURS)

static void test_reverted_writes_back_off(void **state)
{
	unsigned backoffs;

	(void)state;
	/* The bucket overflows with the 76th write. One more follows after 1, 2, 4, 8 and 16 s. */
	assert_int_equal(count_writes(reverted_patch, 100 * MS, &backoffs), 81);
	assert_int_equal(backoffs, 6);
	assert_int_equal(count_writes(deleted_object, 100 * MS, &backoffs), 81);
	assert_int_equal(count_writes(deleted_applied_object, 100 * MS, &backoffs), 81);
	assert_int_equal(count_writes(recreated_object, 100 * MS, &backoffs), 81);
	assert_int_equal(count_writes(two_objects, 100 * MS, &backoffs), 82);
	assert_int_equal(count_writes(two_verbs, 100 * MS, &backoffs), 82);
}

static void test_legitimate_writes_are_not_delayed(void **state)
{
	struct scripted (*const scripts[])(unsigned) = {
		new_states,  flapping_state, flapping_object, flapping_setting,
		new_objects, no_effect,      only_own_writes};
	unsigned backoffs;

	(void)state;
	for (size_t i = 0; i < sizeof(scripts) / sizeof(*scripts); i++) {
		assert_int_equal(count_writes(scripts[i], 100 * MS, &backoffs), 600);
		assert_int_equal(backoffs, 0);
	}
}

static void test_stale_cache_is_not_a_revert(void **state)
{
	unsigned backoffs;

	(void)state;
	assert_int_equal(count_writes(lagging_cache, 100 * MS, &backoffs), 600);
	assert_int_equal(backoffs, 0);
	/* Each write waits for WRITER_OBSERVE_TIMEOUT. */
	assert_int_equal(count_writes(frozen_cache, 100 * MS, &backoffs), 12);
	assert_int_equal(backoffs, 0);
}

static void test_rare_reverts_are_not_counted(void **state)
{
	const struct write_outcome write = {.id.verb = WRITER_APPLY};
	struct reverts r = {0};

	(void)state;
	for (usec_t i = 1; i < 10; i++)
		assert_int_equal(reverts_add(&r, "key", &write, i * REVERTS_WINDOW), 0);
	reverts_add(&r, "other", &write, 20 * REVERTS_WINDOW);
	assert_int_equal(table_count(&r.keys), 1);
	reverts_fini(&r);
}

static void test_field_managers(void **state)
{
	static const char *const cases[][2] = {
		{"{'items':[{'metadata':{'managedFields':[{'manager':'old','time':'1'},7,null,"
		 "{'manager':'speaker','time':'9'},{'manager':'metallb-1','time':'9'},"
		 "{'manager':'new','time':'3'},{'manager':'new','time':'2'}]}}]}",
		 "new, old"},
		{"{'items':[{'metadata':{'managedFields':{}}}]}", ""},
		{"{'items':[]}", ""},
		{"{'items':[null]}", ""},
		{"text", ""},
		{NULL, ""},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		struct buf text = {0};

		reverts_format_managers(cases[i][0], "speaker", &text);
		assert_string_equal(buf_str(&text), cases[i][1]);
		buf_fini(&text);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_each_verb),
		cmocka_unit_test(test_reverted_writes_back_off),
		cmocka_unit_test(test_legitimate_writes_are_not_delayed),
		cmocka_unit_test(test_stale_cache_is_not_a_revert),
		cmocka_unit_test(test_rare_reverts_are_not_counted),
		cmocka_unit_test(test_field_managers),
		cmocka_unit_test(test_failures),
		cmocka_unit_test(test_outage_is_not_reported_for_each_key),
		cmocka_unit_test(test_each_failure_is_reported_once),
		cmocka_unit_test(test_reason_is_logged_once),
		cmocka_unit_test(test_reads_do_not_reset_backoff),
		cmocka_unit_test(test_persistent_conflict_is_reported),
		cmocka_unit_test(test_change_during_request),
		cmocka_unit_test(test_in_flight_limit),
		cmocka_unit_test(test_lease_loss_pauses_writes),
		cmocka_unit_test(test_waits_for_own_write),
		cmocka_unit_test(test_conflict_waits_for_the_watch),
		cmocka_unit_test(test_write_that_changes_nothing),
		cmocka_unit_test(test_requeue),
		cmocka_unit_test(test_flush),
		cmocka_unit_test(test_flush_does_not_retry),
		cmocka_unit_test(test_flush_without_the_lease),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
