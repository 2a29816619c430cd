/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Key selection during rotation: for unknown peers, for peers with the old or the new key, and over
 * TCP, where a rejected stream is retried with another key.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "speaker/gossip/peer_keys.h"
#include "speaker/gossip/swim.h"

#define START USEC_PER_SEC

static uint64_t seed = 7;

static void fill(void *user, void *p, size_t n)
{
	(void)user;
	for (size_t i = 0; i < n; i++) {
		seed = seed * 6364136223846793005u + 1442695040888963407u;
		((uint8_t *)p)[i] = (uint8_t)(seed >> 56);
	}
}

static const struct random_source source = {fill, NULL};

static struct gsp_keyring ring_of(const char *first, const char *second)
{
	struct gsp_keyring ring = {0};

	assert_null(gsp_keyring_add(&ring, first, strlen(first)));
	if (second)
		assert_null(gsp_keyring_add(&ring, second, strlen(second)));
	return ring;
}

#define OLD "the first key!!!"
#define NEW "the second key!!"

static void test_peer(void **state)
{
	struct gsp_keyring none = {0}, ring = ring_of(NEW, OLD);
	const struct gsp_key *keys[GSP_KEYS_MAX];
	struct gsp_peer_keys p = {0};
	unsigned offers = 0;

	(void)state;
	assert_int_equal(gsp_peer_next_keys(&p, &none, keys), 0);
	/* All keys are tried for an unknown peer. */
	assert_int_equal(gsp_peer_next_keys(&p, &ring, keys), 2);
	assert_int_equal(gsp_peer_key(&p, &ring), 0);

	gsp_peer_used(&p, 1);
	assert_int_equal(gsp_peer_key(&p, &ring), 1);
	for (int i = 0; i < 1000; i++) {
		size_t n = gsp_peer_next_keys(&p, &ring, keys);

		assert_ptr_equal(keys[0], &ring.keys[1]);
		if (n == 2)
			assert_ptr_equal(keys[1], &ring.keys[0]);
		offers += n == 2;
		if (i == 2) /* Offer the new key early, as the peer may already have it. */
			assert_int_equal(offers, 2);
	}
	/*
	 * The new key is rarely tried, because the peer may log each packet that it cannot decrypt.
	 */
	assert_in_range(offers, 10, 25);

	gsp_peer_used(&p, 0);
	gsp_peer_used(&p, 1); /* A delayed packet arrives with the old key. */
	assert_int_equal(gsp_peer_next_keys(&p, &ring, keys), 1);
	assert_ptr_equal(keys[0], &ring.keys[0]);
}

static void test_renew(void **state)
{
	struct gsp_keyring ring = {0}, files = ring_of(OLD, NULL), none = {0};
	char key[32];

	(void)state;
	assert_true(gsp_keyring_rotate(&ring, &files));
	assert_false(gsp_keyring_rotate(&ring, &files));
	assert_false(gsp_keyring_rotate(&ring, &none)); /* Keys outlive a deleted Secret. */
	files = ring_of(NEW, NULL);
	assert_true(gsp_keyring_rotate(&ring, &files));
	assert_int_equal(ring.n, 2);
	assert_memory_equal(ring.keys[0].bytes, NEW, 16);
	assert_memory_equal(ring.keys[1].bytes, OLD, 16);
	files = ring_of(OLD, NEW); /* Roll back to the old key. */
	assert_true(gsp_keyring_rotate(&ring, &files));
	assert_memory_equal(ring.keys[0].bytes, OLD, 16);
	assert_int_equal(ring.n, 2);
	for (int i = 0; i < 20; i++) {
		snprintf(key, sizeof(key), "key number %05d", i);
		files = ring_of(key, NULL);
		assert_true(gsp_keyring_rotate(&ring, &files));
		assert_memory_equal(ring.keys[0].bytes, key, 16);
	}
	assert_int_equal(ring.n, GSP_KEYS_MAX);
	assert_memory_equal(ring.keys[1].bytes, "key number 00018", 16);
}

static struct swim *engine(const char *name, uint8_t last, const struct gsp_keyring *ring)
{
	uint8_t addr[4] = {10, 0, 0, last};
	struct swim_config cfg = swim_config_lan();

	snprintf(cfg.name, sizeof(cfg.name), "%s", name);
	cfg.addr = ip_from_v4(addr);
	cfg.keyring = *ring;
	return swim_new(&cfg, &source, START);
}

/* Gets the next output of `type`, discarding others. The caller frees its data. */
static bool next_output(struct swim *s, enum swim_output_type type, struct swim_output *out)
{
	while (swim_next_output(s, out)) {
		if (out->type == type)
			return true;
		buf_fini(&out->data);
	}
	return false;
}

/* A speaker started after the rotation joins a speaker that has only the old key. */
static void test_join(void **state)
{
	struct gsp_keyring both = ring_of(NEW, OLD), old = ring_of(OLD, NULL);
	struct swim *fresh = engine("fresh", 1, &both), *late = engine("late", 2, &old);
	uint8_t addr[4] = {10, 0, 0, 2};
	struct ip to = ip_from_v4(addr);
	struct swim_output o;

	(void)state;
	swim_join(fresh, START, &to, 7946);
	for (int tries = 0; tries < 2; tries++) {
		struct buf reply = {0};

		assert_true(next_output(fresh, SWIM_OUT_DIAL, &o));
		assert_int_equal(swim_stream_accepted(late, START, &(struct gsp_framing){0},
						      o.data.data, o.data.len, 1, &reply),
				 tries == 0 ? SWIM_STREAM_CLOSE : SWIM_STREAM_REPLY);
		swim_stream_response(fresh, START, o.id, reply.data, reply.len, true);
		buf_fini(&o.data);
		buf_fini(&reply);
	}
	assert_true(next_output(fresh, SWIM_OUT_JOINED, &o));
	assert_null(o.reason);
	assert_true(swim_member_is_usable(fresh, "late"));
	assert_true(swim_member_is_usable(late, "fresh"));
	assert_false(next_output(fresh, SWIM_OUT_DIAL, &o));
	swim_free(fresh);
	swim_free(late);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_peer),
		cmocka_unit_test(test_renew),
		cmocka_unit_test(test_join),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
