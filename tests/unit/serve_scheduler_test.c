/*
 * The HTTP server's fair scheduler: ordering between source IPs, and its CPU budget.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "lib/serve/turns.h"

#define HOSTILE 40
#define SECOND  USEC_PER_SEC
#define MS      USEC_PER_MSEC

static struct turn_source *source(struct turns *t, uint8_t last)
{
	const struct ip ip = {IP_V4, {10, 0, 0, last}};

	return turns_source_get(t, &ip, 0);
}

/* One IP continuously submits 30 ms jobs, while another occasionally submits a 1 ms job. */
static void test_hostile_clients(void **state)
{
	struct turn turns[HOSTILE] = {0}, honest = {0};
	struct turn_source *they, *we;
	usec_t now = 0, busy = 0, worst = 0, since = 0, next = 123 * MS;
	struct turns t;
	int served = 0;

	(void)state;
	turns_init(&t);
	they = source(&t, 1);
	we = source(&t, 2);
	for (int i = 0; i < HOSTILE; i++)
		turns_add(&t, &turns[i], they, 0);
	while (now < 20 * SECOND) {
		if (!honest.link.next && now >= next) {
			turns_add(&t, &honest, we, 0);
			since = next;
		}
		struct turn *turn = turns_next(&t, now);
		usec_t took = turn == &honest ? MS : 30 * MS;

		if (!turn) {
			assert_true(turns_deadline(&t) > now);
			now = turns_deadline(&t);
			if (!honest.link.next && next > now - MS && next < now)
				now = next;
			continue;
		}
		now += took;
		busy += took;
		turns_charge(&t, turn->source, now, took);
		if (turn != &honest) {
			turns_add(&t, turn, they, 0);
			continue;
		}
		honest = (struct turn){0};
		next = now + 123 * MS;
		worst = now - since > worst ? now - since : worst;
		served++;
	}
	assert_true(busy < 11 * SECOND);
	assert_true(served > 80);
	/* Worst-case latency is the running job, the pause after it, and the 1 ms job itself. */
	assert_in_range(worst, 1, 62 * MS);
	for (int i = 0; i < HOSTILE; i++)
		turns_del(&turns[i]);
	turns_del(&honest);
	turns_source_put(they);
	turns_source_put(we);
	turns_fini(&t);
}

/* Short jobs run in FIFO order until the time slice is used up. */
static void test_slice(void **state)
{
	struct turn turns[100] = {0};
	struct turn_source *one;
	struct turns t;
	usec_t now = SECOND;
	int n = 0;

	(void)state;
	turns_init(&t);
	assert_int_equal(turns_deadline(&t), USEC_NEVER);
	one = source(&t, 1);
	for (int i = 0; i < 100; i++)
		turns_add(&t, &turns[i], one, 0);
	for (struct turn *turn; (turn = turns_next(&t, now)); n++) {
		assert_ptr_equal(turn, &turns[n]);
		now += 100;
		turns_charge(&t, one, now, 100);
	}
	assert_in_range(n, 50, 52);
	assert_in_range(turns_deadline(&t) - now, 1, MS);
	/* The budget refills while idle. */
	now += SECOND;
	assert_non_null(turns_next(&t, now));
	for (int i = 0; i < 100; i++)
		turns_del(&turns[i]);
	turns_source_put(one);
	turns_fini(&t);
}

static void test_later(void **state)
{
	struct turn early = {0}, late = {0};
	struct turn_source *one;
	struct turns t;

	(void)state;
	turns_init(&t);
	one = source(&t, 1);
	turns_add(&t, &late, one, 5 * SECOND);
	turns_add(&t, &early, one, 2 * SECOND);
	assert_null(turns_next(&t, SECOND));
	assert_int_equal(turns_deadline(&t), 2 * SECOND);
	assert_ptr_equal(turns_next(&t, 2 * SECOND), &early);
	assert_null(turns_next(&t, 2 * SECOND));
	late.not_before = 0;
	assert_ptr_equal(turns_next(&t, 2 * SECOND), &late);
	turns_source_put(one);
	turns_fini(&t);
}

/* An unused source is tracked only until its CPU debt expires. */
static void test_sources(void **state)
{
	struct turn_source *a, *b;
	struct turns t;

	(void)state;
	turns_init(&t);
	a = source(&t, 1);
	assert_ptr_equal(source(&t, 1), a);
	b = source(&t, 2);
	assert_ptr_equal(turns_source_greediest(&t, b), a);
	assert_ptr_equal(turns_source_greediest(&t, a), a);
	turns_source_put(a);
	assert_ptr_equal(turns_source_greediest(&t, b), b); /* A tie selects the caller. */
	turns_charge(&t, a, 100 * MS, 100 * MS);
	turns_source_put(a);
	turns_source_put(b);
	const struct ip c = {IP_V4, {10, 0, 0, 3}};

	turns_source_put(turns_source_get(&t, &c, 900 * MS));
	assert_ptr_equal(t.sources.next, &a->link); /* b had no debt. */
	turns_source_put(turns_source_get(&t, &c, 1100 * MS));
	assert_ptr_equal(t.sources.next, t.sources.prev);
	turns_fini(&t);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_hostile_clients),
		cmocka_unit_test(test_slice),
		cmocka_unit_test(test_later),
		cmocka_unit_test(test_sources),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
