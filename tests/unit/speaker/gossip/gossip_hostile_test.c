/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Hostile gossip input: truncated and corrupted packets, replays, decompression bombs, floods of
 * forged members, and clock jumps.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "metallb/xalloc.h"
#include "speaker/gossip/swim.h"

#define START (1000 * USEC_PER_SEC)

static void fill(void *user, void *p, size_t n)
{
	uint64_t *seed = user;

	for (size_t i = 0; i < n; i++) {
		*seed = *seed * 6364136223846793005u + 1442695040888963407u;
		((uint8_t *)p)[i] = (uint8_t)(*seed >> 56);
	}
}

static uint64_t seed = 1;
static const struct random_source source = {fill, &seed};
static const uint8_t versions[GSP_VSN_LEN] = {1, 5, 2, 0, 0, 0};

static struct swim_config config(void)
{
	struct swim_config cfg = swim_config_lan();

	strcpy(cfg.name, "self");
	cfg.addr = ip_from_v4((const uint8_t[4]){10, 0, 0, 1});
	assert_null(gsp_keyring_add(&cfg.keyring, "0123456789abcdef", 16));
	return cfg;
}

struct seen {
	unsigned joins, leaves, drops, packets;
	const char *why;
};

static struct seen drain(struct swim *s)
{
	struct seen seen = {0};
	struct swim_output o;

	while (swim_next_output(s, &o)) {
		seen.joins += o.type == SWIM_OUT_JOIN;
		seen.leaves += o.type == SWIM_OUT_LEAVE;
		seen.packets += o.type == SWIM_OUT_PACKET;
		seen.drops += o.type == SWIM_OUT_DROP;
		if (o.type == SWIM_OUT_DROP)
			seen.why = o.reason;
		buf_fini(&o.data);
	}
	return seen;
}

static struct swim *engine(const struct swim_config *cfg)
{
	struct swim *s = swim_new(cfg, &source, START);

	drain(s);
	return s;
}

static struct gsp_bytes text(const char *s)
{
	return (struct gsp_bytes){(const uint8_t *)s, strlen(s)};
}

static void seal(const struct swim_config *cfg, enum gsp_type type, const struct gsp_msg *m,
		 struct buf *out)
{
	struct buf plain = {0};

	gsp_encode(type, m, &plain);
	assert_true(
		gsp_seal(&cfg->keyring.keys[0], 1, &source, plain.data, plain.len, NULL, 0, out));
	buf_fini(&plain);
}

/* Encrypts an alive message for `name`, with an IP in 10.1.0.0/16 derived from `number`. */
static void seal_alive(const struct swim_config *cfg, const char *name, uint32_t incarnation,
		       unsigned number, struct buf *out)
{
	const uint8_t addr[4] = {10, 1, (uint8_t)(number >> 8), (uint8_t)number};
	struct gsp_msg m = {
		.node = text(name),
		.incarnation = incarnation,
		.addr = {addr, 4},
		.port = 7946,
		.vsn = {versions, sizeof(versions)},
	};

	seal(cfg, GSP_ALIVE, &m, out);
}

static void deliver(struct swim *s, usec_t now, const void *data, size_t len)
{
	struct ip from = ip_from_v4((const uint8_t[4]){10, 0, 0, 9});

	swim_recv_packet(s, now, &from, 7946, data, len);
}

static void deliver_alive(struct swim *s, const struct swim_config *cfg, const char *name,
			  uint32_t incarnation, unsigned number)
{
	struct buf packet = {0};

	seal_alive(cfg, name, incarnation, number, &packet);
	deliver(s, START, packet.data, packet.len);
	buf_fini(&packet);
}

static void corrupted_packets(void **state)
{
	struct swim_config cfg = config();
	struct swim *s = engine(&cfg);
	struct buf packet = {0};

	(void)state;
	seal_alive(&cfg, "b", 1, 2, &packet);
	for (size_t len = 0; len < packet.len; len++) {
		deliver(s, START, packet.data, len);
		struct seen seen = drain(s);

		assert_int_equal(seen.drops, 1);
		assert_int_equal(seen.joins + seen.packets, 0);
	}
	for (size_t bit = 0; bit < packet.len * 8; bit++) {
		packet.data[bit / 8] ^= (char)(1 << bit % 8);
		deliver(s, START, packet.data, packet.len);
		packet.data[bit / 8] ^= (char)(1 << bit % 8);
		struct seen seen = drain(s);

		assert_int_equal(seen.drops, 1);
		assert_int_equal(seen.joins + seen.packets, 0);
	}
	deliver(s, START, packet.data, packet.len);
	assert_int_equal(drain(s).joins, 1);
	buf_fini(&packet);
	swim_free(s);
}

static void replays(void **state)
{
	struct swim_config cfg = config();
	struct swim *s = engine(&cfg);
	struct gsp_msg death = {.node = text("b"), .incarnation = 1, .from = text("c")};
	struct buf dead = {0}, alive = {0};

	(void)state;
	seal_alive(&cfg, "b", 1, 2, &alive);
	seal(&cfg, GSP_DEAD, &death, &dead);
	deliver(s, START, alive.data, alive.len);
	deliver(s, START, dead.data, dead.len);
	assert_false(swim_member_is_usable(s, "b"));
	for (int i = 0; i < 100; i++) /* A replayed alive message is ignored. */
		deliver(s, START, alive.data, alive.len);
	assert_false(swim_member_is_usable(s, "b"));
	deliver_alive(s, &cfg, "b", 2, 2);
	assert_true(swim_member_is_usable(s, "b"));
	drain(s);
	for (int i = 0; i < 100; i++) /* A replayed dead message is ignored. */
		deliver(s, START, dead.data, dead.len);
	assert_true(swim_member_is_usable(s, "b"));
	struct seen seen = drain(s);

	assert_int_equal(seen.leaves + seen.joins + seen.packets, 0);
	buf_fini(&alive);
	buf_fini(&dead);
	swim_free(s);
}

static void count_bytes(void *user, const uint8_t *msg, size_t len)
{
	(void)msg;
	*(size_t *)user += len;
}

/* Compresses `size` zero bytes, at a ratio of about 1000:1. */
static void bomb(size_t size, struct buf *out)
{
	uint8_t *zeros = xcalloc(1, size);

	gsp_compress(zeros, size, out);
	assert_true(out->len < size / 500);
	free(zeros);
}

static void decompression_bombs(void **state)
{
	struct buf one = {0}, part = {0}, many = {0};
	struct gsp_bytes parts[20];
	size_t got = 0;

	(void)state;
	bomb((size_t)GSP_PLAIN_MAX + 1, &one);
	assert_non_null(gsp_unpack((const uint8_t *)one.data, one.len, count_bytes, &got));
	assert_int_equal(got, 0);
	/* A compound message whose 20 parts exceed the decompressed size limit only in total. */
	bomb(GSP_PLAIN_MAX / 10, &part);
	for (size_t i = 0; i < ARRAY_SIZE(parts); i++)
		parts[i] = (struct gsp_bytes){(const uint8_t *)part.data, part.len};
	gsp_compound(parts, ARRAY_SIZE(parts), &many);
	assert_non_null(gsp_unpack((const uint8_t *)many.data, many.len, count_bytes, &got));
	assert_in_range(got, 1, GSP_PLAIN_MAX);
	buf_fini(&one);
	buf_fini(&part);
	buf_fini(&many);
}

static void forged_members(void **state)
{
	struct swim_config cfg = config();

	(void)state;
	cfg.keyring.n = 0; /* Disabling encryption simulates an attacker who has the key. */
	struct swim *s = engine(&cfg);
	struct swim_member m;
	size_t n = 0;

	for (unsigned i = 0; i < SWIM_MEMBERS_MAX + 100; i++) {
		const uint8_t addr[4] = {10, 1, (uint8_t)(i >> 8), (uint8_t)i};
		char name[32];
		struct buf packet = {0};

		snprintf(name, sizeof(name), "node-%u", i);
		struct gsp_msg alive = {.node = text(name),
					.incarnation = 1,
					.addr = {addr, 4},
					.port = 7946,
					.vsn = {versions, sizeof(versions)}};

		gsp_encode(GSP_ALIVE, &alive, &packet);
		deliver(s, START, packet.data, packet.len);
		buf_fini(&packet);
	}
	while (swim_member_at(s, n, &m))
		n++;
	assert_int_equal(n, SWIM_MEMBERS_MAX);
	struct seen seen = drain(s);

	assert_int_equal(seen.drops, 101); /* The local node also counts toward the member limit. */
	assert_string_equal(seen.why, "too many members");
	swim_free(s);
}

/* After a one-hour suspend, no member is declared dead without being probed. */
static void clock_jumps(void **state)
{
	struct swim_config cfg = config();
	struct swim *s = engine(&cfg);
	usec_t later = START + 3600 * USEC_PER_SEC;

	(void)state;
	deliver_alive(s, &cfg, "b", 1, 2);
	deliver_alive(s, &cfg, "c", 1, 3);
	deliver_alive(s, &cfg, "d", 1, 4);
	swim_tick(s, START + USEC_PER_SEC); /* starts a probe */
	drain(s);
	swim_tick(s, later);
	struct seen seen = drain(s);

	assert_int_equal(seen.leaves, 0);
	assert_in_range(seen.packets, 1, 20); /* Missed ticks are skipped. */
	assert_true(swim_deadline(s) > later && swim_deadline(s) <= later + cfg.probe_interval);
	assert_true(swim_member_is_usable(s, "b"));
	assert_true(swim_member_is_usable(s, "c"));
	assert_true(swim_member_is_usable(s, "d"));
	swim_free(s);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(corrupted_packets),   cmocka_unit_test(replays),
		cmocka_unit_test(decompression_bombs), cmocka_unit_test(forged_members),
		cmocka_unit_test(clock_jumps),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
