/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Two BFD engines: a restart of either side, and spoofed packets to either side.
 */
#include <string.h>

#include "metallb/xalloc.h"
#include "speaker/bfd/engine.h"
#include "tests/unit/support/helpers.h"

#define MS USEC_PER_MSEC

static uint32_t seed = 1;
static const struct random_source source = {random_fill, &seed};

/* Side 0 is active. Side 1 is passive or active. */
struct pair {
	struct bfd_engine engine[2];
	struct bfd_session_config cfg[2];
	bool stopped[2];
	usec_t now;
};

static struct bfd_session *session(struct pair *p, int side)
{
	return &p->engine[side].desired[0]->session;
}

/* Returns a datagram without data, as `side` receives it from its peer. */
static struct bfd_datagram datagram(const struct pair *p, int side)
{
	const struct bfd_path *path = &p->cfg[side].path;

	return (struct bfd_datagram){.from = path->remote,
				     .to = path->local,
				     .ttl = path->multihop ? 250 : 255,
				     .ifindex = 5,
				     .vrf = path->vrf,
				     .multihop = path->multihop};
}

static void run(struct pair *p, usec_t time)
{
	for (usec_t end = p->now + time; p->now < end; p->now += 5 * MS)
		for (int side = 0; side < 2; side++) {
			struct bfd_datagram d = datagram(p, !side);
			struct bfd_send out;

			if (p->stopped[side])
				continue;
			bfd_engine_tick(&p->engine[side], p->now);
			while (bfd_engine_output(&p->engine[side], p->now, &out)) {
				d.data = out.data;
				d.len = out.len;
				if (!p->stopped[!side])
					bfd_engine_recv(&p->engine[!side], &d, p->now);
			}
		}
}

static void start(struct pair *p, int side)
{
	bfd_engine_init(&p->engine[side], &source);
	bfd_engine_set(&p->engine[side], &p->cfg[side], 1, p->now);
	p->stopped[side] = false;
}

static void expect_up(struct pair *p)
{
	run(p, 4000 * MS);
	for (int side = 0; side < 2; side++) {
		assert_int_equal(session(p, side)->state, BFD_UP);
		assert_int_equal(session(p, side)->remote_discr, session(p, !side)->local_discr);
		assert_int_equal(bfd_session_detection_time(session(p, side)), 300 * MS);
	}
}

static void pair_init(struct pair *p, bool passive, bool multihop)
{
	static const char *const ips[] = {"192.0.2.1", "192.0.2.2"};

	*p = (struct pair){0};
	for (int side = 0; side < 2; side++) {
		p->cfg[side] = (struct bfd_session_config){
			.path = {ip_of(ips[!side]), ip_of(ips[side]), 5, "red", multihop},
			.params = {100 * MS, 100 * MS, 3, passive && side == 1},
			.min_ttl = 250,
		};
		start(p, side);
	}
	expect_up(p);
}

static void pair_fini(struct pair *p)
{
	bfd_engine_fini(&p->engine[0]);
	bfd_engine_fini(&p->engine[1]);
}

static const char *inject(struct pair *p, int side, struct bfd_packet pkt, struct bfd_datagram d)
{
	uint8_t data[BFD_PACKET_LEN];

	bfd_packet_encode(&pkt, data);
	d.data = data;
	d.len = sizeof(data);
	return bfd_engine_recv(&p->engine[side], &d, p->now);
}

static struct bfd_packet packet_to(struct pair *p, int side, enum bfd_state state)
{
	return (struct bfd_packet){.state = state,
				   .mult = 3,
				   .my_discr = session(p, !side)->local_discr,
				   .your_discr = session(p, side)->local_discr,
				   .min_tx = 100 * MS,
				   .min_rx = 100 * MS};
}

/* The other side reports one failure or AdminDown, and learns the new discriminator. */
static void test_restart(void **state)
{
	(void)state;
	for (unsigned bits = 0; bits < 16; bits++) {
		int side = bits & 1;
		bool graceful = bits & 4, slow = bits & 8;
		struct pair p;
		const struct bfd_engine *other = &p.engine[!side];

		pair_init(&p, bits & 2, false);
		if (graceful) {
			bfd_engine_set(&p.engine[side], NULL, 0, p.now);
			run(&p, 10 * MS);
		}
		p.stopped[side] = true;
		bfd_engine_fini(&p.engine[side]);
		run(&p, slow ? 10000 * MS : 0);
		start(&p, side);
		expect_up(&p);
		assert_int_equal(other->n_events, 3);
		assert_int_equal(other->events[1].reason == BFD_REASON_NEIGHBOR_ADMIN_DOWN,
				 graceful);
		pair_fini(&p);
	}
}

/* A peer that asked for silence and then restarted as a passive one must get packets again. */
static void test_silence_ends_with_the_session(void **state)
{
	(void)state;
	for (int demand = 0; demand < 2; demand++) {
		struct pair p;

		pair_init(&p, true, false);
		struct bfd_packet quiet = packet_to(&p, 0, BFD_UP);
		uint64_t sent = p.engine[0].desired[0]->counters.sent;

		quiet.demand = demand;
		quiet.min_rx = demand ? quiet.min_rx : 0;
		assert_null(inject(&p, 0, quiet, datagram(&p, 0)));
		bfd_engine_fini(&p.engine[1]);
		start(&p, 1);
		run(&p, 250 * MS);
		assert_int_equal(p.engine[0].desired[0]->counters.sent, sent);
		expect_up(&p);
		pair_fini(&p);
	}
}

/* Each check applies whether a packet is matched by its discriminator or by its addresses. */
static void test_spoofed_packets(void **state)
{
	(void)state;
	for (unsigned bits = 0; bits < 8; bits++) {
		int side = bits & 1;
		struct bfd_datagram bad[6];
		struct pair p;

		pair_init(&p, true, bits & 2);
		struct bfd_packet down = packet_to(&p, side, BFD_DOWN);

		down.your_discr = bits & 4 ? down.your_discr : 0;
		for (size_t i = 0; i < ARRAY_SIZE(bad); i++)
			bad[i] = datagram(&p, side);
		bad[0].ttl--;
		bad[1].from = bad[2].to = ip_of("192.0.2.3");
		bad[3].ifindex++;
		bad[4].vrf = "";
		bad[5].multihop = !bad[5].multihop;
		bad[5].ttl = 255;
		for (size_t i = 0; i < ARRAY_SIZE(bad); i++)
			assert_non_null(inject(&p, side, down, bad[i]));
		assert_int_equal(session(&p, side)->state, BFD_UP);
		assert_null(inject(&p, side, down, datagram(&p, side)));
		assert_int_equal(session(&p, side)->state, BFD_DOWN);
		pair_fini(&p);
	}
}

/* Without the discriminator, no packet brings a session up or keeps it up. */
static void test_dropped_packets_are_no_sign_of_life(void **state)
{
	(void)state;
	for (int side = 0; side < 2; side++) {
		struct pair p;

		pair_init(&p, true, false);
		struct bfd_packet guess = packet_to(&p, side, BFD_UP);
		uint32_t wrong = guess.your_discr + 1;

		p.stopped[!side] = true;
		for (unsigned i = 0; i < 40; i++) {
			guess.state = i & 1 ? BFD_INIT : BFD_UP;
			guess.your_discr = i & 2 ? wrong : 0;
			assert_non_null(inject(&p, side, guess, datagram(&p, side)));
			run(&p, 10 * MS);
		}
		assert_int_equal(session(&p, side)->state, BFD_DOWN);
		pair_fini(&p);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_restart),
		cmocka_unit_test(test_silence_ends_with_the_session),
		cmocka_unit_test(test_spoofed_packets),
		cmocka_unit_test(test_dropped_packets_are_no_sign_of_life),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
