/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The HTTP server's fair scheduler: ordering between source IPs, and its CPU budget.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "lib/serve/scheduler.h"

#define HOSTILE 40
#define SECOND  USEC_PER_SEC
#define MS      USEC_PER_MSEC

static struct task_source *source(struct scheduler *t, uint8_t last)
{
	const struct ip ip = {IP_V4, {10, 0, 0, last}};

	return scheduler_source_get(t, &ip, 0);
}

/* One IP continuously submits 30 ms jobs, while another occasionally submits a 1 ms job. */
static void test_hostile_clients(void **state)
{
	struct task jobs[HOSTILE] = {0}, honest = {0};
	struct task_source *attacker, *client;
	usec_t now = 0, busy = 0, worst = 0, since = 0, next = 123 * MS;
	struct scheduler t;
	int served = 0;

	(void)state;
	scheduler_init(&t);
	attacker = source(&t, 1);
	client = source(&t, 2);
	for (int i = 0; i < HOSTILE; i++)
		scheduler_add(&t, &jobs[i], attacker, 0);
	while (now < 20 * SECOND) {
		if (!honest.link.next && now >= next) {
			scheduler_add(&t, &honest, client, 0);
			since = next;
		}
		struct task *job = scheduler_next(&t, now);
		usec_t elapsed = job == &honest ? MS : 30 * MS;

		if (!job) {
			assert_true(scheduler_deadline(&t) > now);
			now = scheduler_deadline(&t);
			if (!honest.link.next && next > now - MS && next < now)
				now = next;
			continue;
		}
		now += elapsed;
		busy += elapsed;
		scheduler_charge(&t, job->source, now, elapsed);
		if (job != &honest) {
			scheduler_add(&t, job, attacker, 0);
			continue;
		}
		honest = (struct task){0};
		next = now + 123 * MS;
		worst = now - since > worst ? now - since : worst;
		served++;
	}
	assert_true(busy < 11 * SECOND);
	assert_true(served > 80);
	/* Worst-case latency is the running job, the pause after it, and the 1 ms job itself. */
	assert_in_range(worst, 1, 62 * MS);
	for (int i = 0; i < HOSTILE; i++)
		scheduler_del(&jobs[i]);
	scheduler_del(&honest);
	scheduler_source_put(attacker);
	scheduler_source_put(client);
	scheduler_fini(&t);
}

/* Short jobs run in FIFO order until the time slice is used up. */
static void test_slice(void **state)
{
	struct task jobs[100] = {0};
	struct task_source *one;
	struct scheduler t;
	usec_t now = SECOND;
	int n = 0;

	(void)state;
	scheduler_init(&t);
	assert_int_equal(scheduler_deadline(&t), USEC_NEVER);
	one = source(&t, 1);
	for (int i = 0; i < 100; i++)
		scheduler_add(&t, &jobs[i], one, 0);
	for (struct task *job; (job = scheduler_next(&t, now)); n++) {
		assert_ptr_equal(job, &jobs[n]);
		now += 100;
		scheduler_charge(&t, one, now, 100);
	}
	assert_in_range(n, 50, 52);
	assert_in_range(scheduler_deadline(&t) - now, 1, MS);
	/* The budget refills while idle. */
	now += SECOND;
	assert_non_null(scheduler_next(&t, now));
	for (int i = 0; i < 100; i++)
		scheduler_del(&jobs[i]);
	scheduler_source_put(one);
	scheduler_fini(&t);
}

static void test_deferred_jobs(void **state)
{
	struct task early = {0}, late = {0};
	struct task_source *one;
	struct scheduler t;

	(void)state;
	scheduler_init(&t);
	one = source(&t, 1);
	scheduler_add(&t, &late, one, 5 * SECOND);
	scheduler_add(&t, &early, one, 2 * SECOND);
	assert_null(scheduler_next(&t, SECOND));
	assert_int_equal(scheduler_deadline(&t), 2 * SECOND);
	assert_ptr_equal(scheduler_next(&t, 2 * SECOND), &early);
	assert_null(scheduler_next(&t, 2 * SECOND));
	late.not_before = 0;
	assert_ptr_equal(scheduler_next(&t, 2 * SECOND), &late);
	scheduler_source_put(one);
	scheduler_fini(&t);
}

/* A source IP that is no longer in use is tracked only until the CPU time charged to it expires. */
static void test_sources(void **state)
{
	struct task_source *a, *b;
	struct scheduler t;

	(void)state;
	scheduler_init(&t);
	a = source(&t, 1);
	assert_ptr_equal(source(&t, 1), a);
	b = source(&t, 2);
	assert_ptr_equal(scheduler_busiest_source(&t, b), a);
	assert_ptr_equal(scheduler_busiest_source(&t, a), a);
	scheduler_source_put(a);
	/* A tie selects the source that is passed in. */
	assert_ptr_equal(scheduler_busiest_source(&t, b), b);
	scheduler_charge(&t, a, 100 * MS, 100 * MS);
	scheduler_source_put(a);
	scheduler_source_put(b);
	const struct ip c = {IP_V4, {10, 0, 0, 3}};

	scheduler_source_put(scheduler_source_get(&t, &c, 900 * MS));
	/* No CPU time was charged to source b, so b is no longer tracked. */
	assert_ptr_equal(t.sources.next, &a->link);
	scheduler_source_put(scheduler_source_get(&t, &c, 1100 * MS));
	assert_ptr_equal(t.sources.next, t.sources.prev);
	scheduler_fini(&t);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_hostile_clients),
		cmocka_unit_test(test_slice),
		cmocka_unit_test(test_deferred_jobs),
		cmocka_unit_test(test_sources),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
