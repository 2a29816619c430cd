/* SPDX-License-Identifier: Apache-2.0 */
/*
 * BFD packet validation, state transitions, poll sequences, detection time and rate limits.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "metallb/xalloc.h"
#include "speaker/bfd/session.h"

#define MS 1000u

static void fill_max(void *user, void *buf, size_t n)
{
	(void)user;
	memset(buf, 0xff, n);
}
static const struct random_source max_random = {fill_max, NULL};

static struct bfd_packet packet(enum bfd_state state, uint32_t your_discr)
{
	return (struct bfd_packet){.state = state,
				   .mult = 3,
				   .my_discr = 7,
				   .your_discr = your_discr,
				   .min_tx = 100 * MS,
				   .min_rx = 100 * MS};
}

static void test_decode(void **ctx)
{
	static const uint8_t good[] = {0x20, 0xc0, 3, 24, 0, 0, 0, 7, 0, 0, 0, 9,
				       0,    1,    0, 0,  0, 2, 0, 0, 0, 3, 0, 0};
	static const struct {
		const char *error;
		size_t at, len;
		uint8_t value;
	} cases[] = {
		{NULL, 0, 24, 0x20},
		{"short packet", 0, 23, 0x20},
		{"bad version", 0, 24, 0x40},
		{"length too small", 3, 24, 23},
		{"length too small", 1, 24, 0xc4},
		{"length exceeds the datagram", 3, 24, 25},
		{"zero detect multiplier", 2, 24, 0},
		{"multipoint bit set", 1, 24, 0xc1},
		{"zero discriminator", 7, 24, 0},
		{"Your Discriminator is zero in Init or Up", 11, 24, 0},
	};

	(void)ctx;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		uint8_t b[sizeof(good)], again[BFD_PACKET_LEN];
		struct bfd_packet p;

		memcpy(b, good, sizeof(b));
		b[cases[i].at] = cases[i].value;
		const char *got = bfd_packet_decode(b, cases[i].len, &p);

		if (cases[i].error) {
			assert_string_equal(got, cases[i].error);
			continue;
		}
		assert_null(got);
		bfd_packet_encode(&p, again);
		assert_memory_equal(again, good, sizeof(good));
	}
}

static void start(struct bfd_session *s, bool passive, uint32_t ms)
{
	struct bfd_params p = {ms * MS, ms * MS, 3, passive};

	bfd_session_init(s, &p, 42, 0);
}

static void deliver(struct bfd_session *s, struct bfd_packet p, usec_t now)
{
	assert_null(bfd_session_recv(s, &p, now, &max_random));
}

static void bring_up(struct bfd_session *s)
{
	struct bfd_packet out, p = packet(BFD_UP, 42);

	deliver(s, packet(BFD_DOWN, 0), 0);
	deliver(s, p, 0);
	assert_int_equal(s->state, BFD_UP);
	assert_true(bfd_session_output(s, 0, &out));
	assert_true(out.poll);
	p.final = true;
	deliver(s, p, 0);
	assert_true(!bfd_session_output(s, 0, &out) || !out.poll);
	bfd_session_tick(s, 100 * MS, &max_random);
	assert_true(bfd_session_output(s, 100 * MS, &out));
	assert_false(out.poll);
}

static void test_states(void **ctx)
{
	static const enum bfd_state want[BFD_STATE_COUNT][BFD_STATE_COUNT] = {
		{BFD_ADMIN_DOWN, BFD_ADMIN_DOWN, BFD_ADMIN_DOWN, BFD_ADMIN_DOWN},
		{BFD_DOWN, BFD_INIT, BFD_UP, BFD_DOWN},
		{BFD_DOWN, BFD_INIT, BFD_UP, BFD_UP},
		{BFD_DOWN, BFD_DOWN, BFD_UP, BFD_UP},
	};

	(void)ctx;
	for (int st = 0; st < BFD_STATE_COUNT; st++) {
		for (int sent = 0; sent < BFD_STATE_COUNT; sent++) {
			struct bfd_packet p = packet((enum bfd_state)sent, 42);
			struct bfd_session s;

			start(&s, false, 100);
			if (st == BFD_INIT)
				deliver(&s, packet(BFD_DOWN, 0), 0);
			if (st == BFD_UP)
				bring_up(&s);
			bfd_session_set_admin(&s, st == BFD_ADMIN_DOWN, 0);
			assert_int_equal(s.state, st);
			const char *drop = bfd_session_recv(&s, &p, MS, &max_random);

			assert_int_equal(drop != NULL, st == BFD_ADMIN_DOWN);
			assert_int_equal(s.state, want[st][sent]);
			if (st == BFD_UP && sent <= BFD_DOWN)
				assert_int_equal(s.reason,
						 sent == BFD_DOWN ? BFD_REASON_NEIGHBOR_DOWN
								  : BFD_REASON_NEIGHBOR_ADMIN_DOWN);
		}
	}
}

static void test_detection(void **ctx)
{
	struct bfd_session s;

	(void)ctx;
	start(&s, false, 50);
	bring_up(&s);
	/*
	 * The detection time is the remote Detect Mult times the larger of the remote TX and local
	 * RX intervals.
	 */
	assert_int_equal(bfd_session_detection_time(&s), 300 * MS);
	bfd_session_tick(&s, 300 * MS - 1, &max_random);
	assert_int_equal(s.state, BFD_UP);
	bfd_session_tick(&s, 300 * MS, &max_random);
	assert_int_equal(s.state, BFD_DOWN);
	assert_int_equal(s.reason, BFD_REASON_EXPIRED);
	assert_int_equal(s.local_diag, BFD_DIAG_EXPIRED);
	assert_int_equal(s.remote_discr, 0);
	assert_true(bfd_session_tx_interval(&s) >= BFD_SLOW_TX);
}

/* The remote discriminator also expires in AdminDown, because the peer may restart meanwhile. */
static void test_discriminator_expires_in_admin_down(void **ctx)
{
	struct bfd_packet out, p = packet(BFD_DOWN, 42);
	struct bfd_session s;

	(void)ctx;
	start(&s, false, 50);
	bring_up(&s);
	bfd_session_set_admin(&s, true, 100 * MS);
	bfd_session_tick(&s, 400 * MS, &max_random);
	assert_int_equal(s.remote_discr, 0);
	assert_non_null(bfd_session_recv(&s, &p, 500 * MS, &max_random));
	assert_int_equal(s.remote_discr, p.my_discr);
	bfd_session_set_admin(&s, false, 600 * MS);
	bfd_session_tick(&s, 800 * MS, &max_random);
	assert_int_equal(s.remote_discr, 0);
	assert_int_equal(s.state, BFD_DOWN);
	assert_true(bfd_session_output(&s, 800 * MS, &out));
	/* A restarted peer accepts a Your Discriminator of 0. */
	assert_int_equal(out.your_discr, 0);
}

static void test_poll(void **ctx)
{
	struct bfd_params slower = {400 * MS, 20 * MS, 3, false};
	struct bfd_packet out, p = packet(BFD_UP, 42);
	struct bfd_session s;

	(void)ctx;
	start(&s, false, 100);
	bring_up(&s);
	bfd_session_set_params(&s, &slower, 101 * MS);
	assert_true(bfd_session_output(&s, 101 * MS, &out));
	assert_true(out.poll && out.min_tx == 400 * MS && out.min_rx == 20 * MS);
	/* A larger TX or smaller RX interval takes effect only after the peer's Final. */
	assert_int_equal(s.active_tx, 100 * MS);
	assert_int_equal(s.active_rx, 100 * MS);
	p.final = true;
	deliver(&s, p, 102 * MS);
	assert_int_equal(s.active_tx, 400 * MS);
	assert_int_equal(s.active_rx, 20 * MS);
	assert_int_equal(s.state, BFD_UP);
	p.final = false;
	p.poll = true;
	deliver(&s, p, 103 * MS);
	assert_true(bfd_session_output(&s, 103 * MS, &out));
	assert_true(out.final && !out.poll);
}

static void test_passive_and_demand_modes(void **ctx)
{
	struct bfd_packet out, p = packet(BFD_UP, 42);
	struct bfd_session s;

	(void)ctx;
	start(&s, true, 100); /* A passive session waits for the peer. */
	bfd_session_tick(&s, 5000 * MS, &max_random);
	assert_false(bfd_session_output(&s, 5000 * MS, &out));
	deliver(&s, packet(BFD_DOWN, 0), 5000 * MS);
	assert_true(bfd_session_output(&s, 5000 * MS, &out));
	assert_int_equal(out.state, BFD_INIT);

	start(&s, false, 100); /* In Demand mode, only polls are answered. */
	bring_up(&s);
	p.demand = true;
	deliver(&s, p, 101 * MS);
	bfd_session_tick(&s, 350 * MS, &max_random);
	assert_false(bfd_session_output(&s, 350 * MS, &out));
	p.poll = true;
	deliver(&s, p, 351 * MS);
	assert_true(bfd_session_output(&s, 351 * MS, &out) && out.final);
}

static void test_drops_and_rate_limit(void **ctx)
{
	struct bfd_packet p = packet(BFD_DOWN, 43), out;
	struct bfd_session s;
	unsigned sent = 0;

	(void)ctx;
	start(&s, false, 100);
	assert_string_equal(bfd_session_recv(&s, &p, 0, &max_random),
			    "Your Discriminator mismatch");
	p = packet(BFD_DOWN, 42);
	p.auth = true;
	assert_string_equal(bfd_session_recv(&s, &p, 0, &max_random),
			    "authentication is not in use");
	for (int i = 0; i < 1000; i++) { /* A flapping peer must not cause a flood. */
		deliver(&s, packet(i % 2 ? BFD_ADMIN_DOWN : BFD_DOWN, 42), i);
		while (bfd_session_output(&s, i, &out))
			sent++;
	}
	assert_in_range(sent, 1, BFD_URGENT_MAX);
}

/* A change of either interval is polled, and its safe direction applies at once (section 6.8.3). */
static void test_each_interval_is_negotiated(void **ctx)
{
	static const struct {
		uint32_t tx, rx, tx_during_poll, rx_during_poll;
	} rows[] = {{100, 200, 100, 200},
		    {400, 200, 200, 200},
		    {200, 100, 200, 200},
		    {200, 400, 200, 400}};
	struct bfd_packet out, final = packet(BFD_UP, 42);
	struct bfd_session s;

	(void)ctx;
	final.final = true;
	for (size_t i = 0; i < ARRAY_SIZE(rows); i++) {
		start(&s, false, 200);
		bring_up(&s);
		bfd_session_set_params(
			&s, &(struct bfd_params){rows[i].tx * MS, rows[i].rx * MS, 3}, 101 * MS);
		assert_true(bfd_session_output(&s, 101 * MS, &out) && out.poll);
		deliver(&s, packet(BFD_UP, 42), 102 * MS);
		assert_int_equal(bfd_session_tx_interval(&s), rows[i].tx_during_poll * MS);
		assert_int_equal(bfd_session_detection_time(&s), 3 * rows[i].rx_during_poll * MS);
		assert_true(bfd_session_deadline(&s) <= (102 + rows[i].tx_during_poll) * MS);

		/* A second change waits for the Final, and for one packet without the Poll bit. */
		bfd_session_set_params(&s, &(struct bfd_params){200 * MS, 200 * MS, 3}, 103 * MS);
		assert_false(bfd_session_output(&s, 103 * MS, &out));
		s.n_urgent = 0;
		deliver(&s, final, 104 * MS);
		assert_true(bfd_session_output(&s, 104 * MS, &out) && !out.poll);
		assert_true(out.min_tx == rows[i].tx * MS && out.min_rx == rows[i].rx * MS);
		assert_true(bfd_session_output(&s, 104 * MS, &out) && out.poll);
		assert_true(out.min_tx == 200 * MS && out.min_rx == 200 * MS);
	}
}

static void test_new_multiplier_is_sent_at_once(void **ctx)
{
	struct bfd_packet out;
	struct bfd_session s;

	(void)ctx;
	start(&s, false, 100);
	bring_up(&s);
	bfd_session_set_params(&s, &(struct bfd_params){100 * MS, 100 * MS, 5}, 101 * MS);
	assert_true(bfd_session_output(&s, 101 * MS, &out) && out.mult == 5 && !out.poll);
}

static bool sends_at(struct bfd_session *s, usec_t now)
{
	bfd_session_tick(s, now, &max_random);
	return bfd_session_output(s, now, &(struct bfd_packet){0});
}

static void test_periodic_packets_resume(void **ctx)
{
	struct bfd_packet p = packet(BFD_INIT, 42);
	struct bfd_session s;

	(void)ctx;
	start(&s, false, 100); /* Demand mode needs both sides Up, and no Poll Sequence. */
	bring_up(&s);
	p.demand = true;
	deliver(&s, p, 101 * MS);
	assert_true(sends_at(&s, 200 * MS));
	p.state = BFD_UP;
	deliver(&s, p, 201 * MS);
	assert_false(sends_at(&s, 300 * MS));
	bfd_session_set_params(&s, &(struct bfd_params){200 * MS, 100 * MS, 3}, 300 * MS);
	assert_true(sends_at(&s, 300 * MS) && sends_at(&s, 400 * MS));

	start(&s, false, 100); /* A request for no packets expires with the session. */
	bring_up(&s);
	p = packet(BFD_UP, 42);
	p.min_rx = 0;
	deliver(&s, p, 101 * MS);
	assert_false(sends_at(&s, 400 * MS));
	assert_true(sends_at(&s, 401 * MS));

	start(&s, true, 100); /* A passive session replies once, and also times out in Init. */
	deliver(&s, packet(BFD_DOWN, 0), 0);
	assert_true(bfd_session_output(&s, 0, &p));
	assert_false(sends_at(&s, MS) || sends_at(&s, 300 * MS));
	assert_int_equal(s.state, BFD_DOWN);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_decode),
		cmocka_unit_test(test_states),
		cmocka_unit_test(test_detection),
		cmocka_unit_test(test_poll),
		cmocka_unit_test(test_discriminator_expires_in_admin_down),
		cmocka_unit_test(test_passive_and_demand_modes),
		cmocka_unit_test(test_drops_and_rate_limit),
		cmocka_unit_test(test_each_interval_is_negotiated),
		cmocka_unit_test(test_new_multiplier_is_sent_at_once),
		cmocka_unit_test(test_periodic_packets_resume),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
