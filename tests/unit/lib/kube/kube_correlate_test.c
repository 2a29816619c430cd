/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Event correlation: deduplication, aggregation and rate limiting.
 */
#include "lib/kube/write/correlate.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define SEC USEC_PER_SEC

static void fill(void *user, void *buf, size_t n)
{
	static uint8_t next;

	(void)user;
	memset(buf, next++, n);
}

static const struct random_source counting = {fill, NULL};

static struct kube_event *emit(struct kube_correlate *k, usec_t now, const char *name,
			       const char *reason, const char *message)
{
	struct kube_event_object object = {
		.resource = &kube_services, .ns = "ns", .name = name, .uid = "u"};

	return kube_correlate_add(k, now, now + 1000 * SEC, &object, "Normal", reason, message);
}

static void test_duplicates_are_counted(void **state)
{
	struct kube_correlate *k = kube_correlate_new(&counting);
	struct kube_event *first = emit(k, 0, "a", "R", "m"), *again;

	(void)state;
	assert_int_equal(first->count, 1);
	assert_string_equal(first->type, "Normal");
	assert_int_equal(strncmp(first->event_name, "a.", 2), 0);
	again = emit(k, 5 * SEC, "a", "R", "m");
	assert_ptr_equal(first, again);
	assert_int_equal(again->count, 2);
	assert_true(again->first == 1000 * SEC && again->last == 1005 * SEC);
	assert_ptr_not_equal(emit(k, 0, "a", "R", "other"), first);
	assert_ptr_not_equal(emit(k, 0, "a", "S", "m"), first);
	assert_ptr_not_equal(emit(k, 0, "b", "R", "m"), first);
	kube_correlate_free(k);
}

/* Speakers that act on the same deadline can record an Event in the same microsecond. */
static void test_names_differ_between_recorders(void **state)
{
	struct kube_correlate *one = kube_correlate_new(&counting);
	struct kube_correlate *two = kube_correlate_new(&counting);

	(void)state;
	assert_string_not_equal(emit(one, 0, "a", "R", "m")->event_name,
				emit(two, 0, "a", "R", "m")->event_name);
	kube_correlate_free(one);
	kube_correlate_free(two);
}

static void test_similar_are_combined(void **state)
{
	struct kube_correlate *k = kube_correlate_new(&counting);
	struct kube_event *e = NULL, *combined = NULL;
	char message[32];

	(void)state;
	for (int i = 0; i < 12; i++) {
		snprintf(message, sizeof(message), "try %d", i);
		e = emit(k, i * SEC, "a", "R", message);
		assert_non_null(e);
		if (i < KUBE_EVENT_SIMILAR_MAX - 1)
			assert_string_equal(e->message, message);
		else if (!combined)
			combined = e;
	}
	assert_ptr_equal(e, combined);
	assert_int_equal(e->count, 3);
	assert_string_equal(e->message, "(combined from similar events): try 11");
	/* Aggregation stops after ten minutes without similar Events. */
	e = emit(k, 12 * SEC + KUBE_EVENT_SIMILAR_WITHIN, "a", "R", "try 99");
	assert_string_equal(e->message, "try 99");
	kube_correlate_free(k);
}

static void test_rate_limit(void **state)
{
	struct kube_correlate *k = kube_correlate_new(&counting);

	(void)state;
	for (int i = 0; i < KUBE_EVENT_BURST; i++)
		assert_non_null(emit(k, 0, "a", "R", "m"));
	assert_null(emit(k, 0, "a", "R", "m"));
	assert_non_null(emit(k, 0, "b", "R", "m"));
	assert_null(emit(k, KUBE_EVENT_REFILL - 1, "a", "R", "m"));
	assert_non_null(emit(k, KUBE_EVENT_REFILL, "a", "R", "m"));
	assert_null(emit(k, KUBE_EVENT_REFILL, "a", "R", "m"));
	/* The token bucket never exceeds the burst size. */
	for (int i = 0; i < KUBE_EVENT_BURST; i++)
		assert_non_null(emit(k, 100 * KUBE_EVENT_REFILL, "a", "R", "m"));
	assert_null(emit(k, 100 * KUBE_EVENT_REFILL, "a", "R", "m"));
	kube_correlate_free(k);
}

static void test_memory_is_bounded(void **state)
{
	struct kube_correlate *k = kube_correlate_new(&counting);
	struct kube_event *busy = emit(k, 0, "busy", "R", "m");
	char name[32];

	(void)state;
	busy->busy = true;
	for (int i = 0; i < KUBE_EVENT_CACHE_MAX + 10; i++) {
		snprintf(name, sizeof(name), "s%d", i);
		assert_int_equal(emit(k, 0, name, "R", "m")->count, 1);
	}
	/* An Event whose request is in flight is not evicted. */
	assert_ptr_equal(emit(k, 0, "busy", "R", "m"), busy);
	/* The Event for s0 was evicted, so its count restarts at 1. */
	assert_int_equal(emit(k, 0, "s0", "R", "m")->count, 1);
	assert_int_equal(emit(k, 0, name, "R", "m")->count, 2);
	kube_correlate_free(k);
}

static void test_long_message_is_truncated(void **state)
{
	struct kube_correlate *k = kube_correlate_new(&counting);
	char text[KUBE_EVENT_MESSAGE_MAX + 10] = {0};
	struct kube_event *e;

	(void)state;
	memset(text, 'a', sizeof(text) - 1);
	memcpy(text + KUBE_EVENT_MESSAGE_MAX - 1, "\xc3\xa9", 2);
	e = emit(k, 0, "a", "R", text);
	assert_int_equal(strlen(e->message), KUBE_EVENT_MESSAGE_MAX - 1);
	kube_correlate_free(k);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_duplicates_are_counted),
		cmocka_unit_test(test_names_differ_between_recorders),
		cmocka_unit_test(test_similar_are_combined),
		cmocka_unit_test(test_rate_limit),
		cmocka_unit_test(test_memory_is_bounded),
		cmocka_unit_test(test_long_message_is_truncated),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
