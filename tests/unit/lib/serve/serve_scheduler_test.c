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

static struct task_source *source(struct scheduler *sched, uint8_t last)
{
	const struct ip ip = {IP_V4, {10, 0, 0, last}};

	return scheduler_source_get(sched, &ip, 0);
}

/* One IP continuously submits 30 ms jobs, while another occasionally submits a 1 ms job. */
static void test_hostile_clients(void **state)
{
	struct task jobs[HOSTILE] = {0}, honest = {0};
	struct task_source *attacker, *client;
	usec_t now = 0, busy = 0, worst = 0, since = 0, next = 123 * MS;
	struct scheduler sched;
	int served = 0;

	(void)state;
	scheduler_init(&sched);
	attacker = source(&sched, 1);
	client = source(&sched, 2);
	for (int i = 0; i < HOSTILE; i++)
		scheduler_add(&sched, &jobs[i], attacker, 0);
	while (now < 20 * SECOND) {
		if (!honest.link.next && now >= next) {
			scheduler_add(&sched, &honest, client, 0);
			since = next;
		}
		struct task *job = scheduler_next(&sched, now);
		usec_t elapsed = job == &honest ? MS : 30 * MS;

		if (!job) {
			assert_true(scheduler_deadline(&sched) > now);
			now = scheduler_deadline(&sched);
			if (!honest.link.next && next > now - MS && next < now)
				now = next;
			continue;
		}
		now += elapsed;
		busy += elapsed;
		scheduler_charge(&sched, job->source, now, elapsed);
		if (job != &honest) {
			scheduler_add(&sched, job, attacker, 0);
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
	scheduler_fini(&sched);
}

/* Short jobs run in FIFO order until the time slice is used up. */
static void test_slice(void **state)
{
	struct task jobs[100] = {0};
	struct task_source *one;
	struct scheduler sched;
	usec_t now = SECOND;
	int n = 0;

	(void)state;
	scheduler_init(&sched);
	assert_int_equal(scheduler_deadline(&sched), USEC_NEVER);
	one = source(&sched, 1);
	for (int i = 0; i < 100; i++)
		scheduler_add(&sched, &jobs[i], one, 0);
	for (struct task *job; (job = scheduler_next(&sched, now)); n++) {
		assert_ptr_equal(job, &jobs[n]);
		now += 100;
		scheduler_charge(&sched, one, now, 100);
	}
	assert_in_range(n, 50, 52);
	assert_in_range(scheduler_deadline(&sched) - now, 1, MS);
	/* The budget refills while idle. */
	now += SECOND;
	assert_non_null(scheduler_next(&sched, now));
	for (int i = 0; i < 100; i++)
		scheduler_del(&jobs[i]);
	scheduler_source_put(one);
	scheduler_fini(&sched);
}

static void test_deferred_jobs(void **state)
{
	struct task early = {0}, late = {0};
	struct task_source *one;
	struct scheduler sched;

	(void)state;
	scheduler_init(&sched);
	one = source(&sched, 1);
	scheduler_add(&sched, &late, one, 5 * SECOND);
	scheduler_add(&sched, &early, one, 2 * SECOND);
	assert_null(scheduler_next(&sched, SECOND));
	assert_int_equal(scheduler_deadline(&sched), 2 * SECOND);
	assert_ptr_equal(scheduler_next(&sched, 2 * SECOND), &early);
	assert_null(scheduler_next(&sched, 2 * SECOND));
	late.not_before = 0;
	assert_ptr_equal(scheduler_next(&sched, 2 * SECOND), &late);
	scheduler_source_put(one);
	scheduler_fini(&sched);
}

/* A source IP that is no longer in use is tracked only until the CPU time charged to it expires. */
static void test_sources(void **state)
{
	struct task_source *a, *b;
	struct scheduler sched;

	(void)state;
	scheduler_init(&sched);
	a = source(&sched, 1);
	assert_ptr_equal(source(&sched, 1), a);
	b = source(&sched, 2);
	assert_ptr_equal(scheduler_busiest_source(&sched, b), a);
	assert_ptr_equal(scheduler_busiest_source(&sched, a), a);
	scheduler_source_put(a);
	/* A tie selects the source that is passed in. */
	assert_ptr_equal(scheduler_busiest_source(&sched, b), b);
	scheduler_charge(&sched, a, 100 * MS, 100 * MS);
	scheduler_source_put(a);
	scheduler_source_put(b);
	const struct ip c = {IP_V4, {10, 0, 0, 3}};

	scheduler_source_put(scheduler_source_get(&sched, &c, 900 * MS));
	/* No CPU time was charged to source b, so b is no longer tracked. */
	assert_ptr_equal(sched.sources.next, &a->link);
	scheduler_source_put(scheduler_source_get(&sched, &c, 1100 * MS));
	assert_ptr_equal(sched.sources.next, sched.sources.prev);
	scheduler_fini(&sched);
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
