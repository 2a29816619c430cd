/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzzes the BFD engine. Each record is a flags byte (source, delay, whether to insert our
 * discriminator, whether to loop back echoes) and a 24-byte packet. Output must be bounded, up and
 * down events must alternate, and packets from unknown peers must be dropped.
 */
#include <endian.h>
#include <stdlib.h>
#include <string.h>

#include "metallb/xalloc.h"
#include "speaker/bfd/engine.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

#define N_SESSIONS 3

static void fill(void *user, void *buf, size_t n)
{
	uint8_t *p = buf, *next = user;

	for (size_t i = 0; i < n; i++)
		p[i] = ++*next;
}

static void setup(struct bfd_engine *e, size_t n, usec_t now)
{
	struct bfd_session_config cfgs[N_SESSIONS];

	for (size_t i = 0; i < N_SESSIONS; i++)
		cfgs[i] = (struct bfd_session_config){
			.path = {.remote = {.family = IP_V4, .b = {192, 0, 2, (uint8_t)(i / 2)}},
				 .multihop = i % 2},
			.params = {100000, 100000, 3, false, i == 0 ? 50000 : 0},
			.min_ttl = 250,
		};
	bfd_engine_set(e, cfgs, n, now);
}

static void check(const struct bfd_engine *e, bool up[N_SESSIONS])
{
	for (size_t i = 0; i < e->n_events; i++) {
		const struct bfd_path *p = &e->events[i].path;
		size_t k = (size_t)p->remote.b[3] * 2 + p->multihop;

		if (k >= N_SESSIONS || (e->events[i].up == up[k]))
			abort();
		up[k] = e->events[i].up;
	}
}

/* Wraps the packet in IP and UDP headers as an echo. Unsolicited echoes must be dropped. */
static void echo_recv(struct bfd_engine *e, const uint8_t *pkt, usec_t now)
{
	uint8_t v4[52] = {0x45, [3] = sizeof(v4), [8] = 254, [9] = 17, [22] = 0x0e, 0xc9, 0, 32};
	uint8_t v6[BFD_ECHO_MAX] = {0x60, [5] = 32, 17, 254, [42] = 0x0e, 0xc9, 0, 32};

	memcpy(v4 + 12, (const uint8_t[]){192, 0, 2, 9, 192, 0, 2, 9}, 8);
	memcpy(v4 + 28, pkt, BFD_PACKET_LEN);
	if (!bfd_engine_recv_echo(e, v4, sizeof(v4), now) && e->desired[0]->counters.echo_sent == 0)
		abort();
	memcpy(v6 + 48, pkt, BFD_PACKET_LEN);
	if (!bfd_engine_recv_echo(e, v6, sizeof(v6), now))
		abort(); /* No IPv6 echoes were sent. */
	(void)bfd_engine_recv_echo(e, pkt, BFD_PACKET_LEN, now);
}

/* Returns an echo as a router does, with the bits of `noise` flipped in one byte. */
static void echo_loop(struct bfd_engine *e, struct bfd_send *echo, uint8_t noise, usec_t now)
{
	echo->data[8]--; /* TTL */
	echo->data[noise % echo->len] ^= noise;
	if (bfd_engine_recv_echo(e, echo->data, echo->len, now) && noise == 0)
		abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	uint8_t state = 0;
	const struct random_source rnd = {fill, &state};
	bool up[N_SESSIONS] = {false};
	struct bfd_engine e;
	struct bfd_send out;
	usec_t now = 0;

	bfd_engine_init(&e, &rnd);
	setup(&e, N_SESSIONS, now);
	for (; len > BFD_PACKET_LEN; data += BFD_PACKET_LEN + 1, len -= BFD_PACKET_LEN + 1) {
		const uint8_t flags = data[0];
		uint8_t pkt[BFD_PACKET_LEN];
		struct bfd_datagram d = {
			.data = pkt,
			.len = sizeof(pkt) - (flags == 0xff),
			.from = {.family = IP_V4, .b = {192, 0, 2, flags & 3}},
			.to = {.family = IP_V4, .b = {192, 0, 2, 9}},
			.ttl = flags & 4 ? 255 : 250,
			.multihop = flags & 8,
			.vrf = "",
		};
		int sent = 0;

		memcpy(pkt, data + 1, sizeof(pkt));
		if (flags & 16 && e.n_desired)
			memcpy(pkt + 8, &(uint32_t){htobe32(e.desired[0]->session.local_discr)}, 4);
		now += (flags >> 6) * 60 * USEC_PER_MSEC;
		bfd_engine_tick(&e, now);
		const char *drop = bfd_engine_recv(&e, &d, now);

		if (flags & 32)
			echo_recv(&e, pkt, now);
		if (!drop && d.from.b[3] * 2u + d.multihop >= N_SESSIONS)
			abort();
		while (bfd_engine_output(&e, now, &out)) {
			if (++sent > 3 * N_SESSIONS)
				abort();
			if (out.echo && flags & 32)
				echo_loop(&e, &out, pkt[BFD_PACKET_LEN - 1], now);
		}
		check(&e, up);
		e.n_events = 0;
	}
	setup(&e, 1, now);
	while (bfd_engine_output(&e, now, &out))
		;
	bfd_engine_fini(&e);
	return 0;
}
