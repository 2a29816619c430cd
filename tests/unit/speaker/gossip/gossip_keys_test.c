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

/* Lets the engine "fresh" join "late", which rejects the first connection's key. */
static void assert_joins_on_retry(const struct gsp_keyring *both, const struct gsp_keyring *old)
{
	struct swim *fresh = engine("fresh", 1, both), *late = engine("late", 2, old);
	uint8_t addr[4] = {10, 0, 0, 2};
	struct ip to = ip_from_v4(addr);
	struct swim_output o;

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

/* A speaker started after the rotation joins a speaker that has only the old key. */
static void test_join(void **state)
{
	struct gsp_keyring both = ring_of(NEW, OLD), old = ring_of(OLD, NULL);

	(void)state;
	assert_joins_on_retry(&both, &old);
}

/* Sets the rings that our speaker and MetalLB 0.16.2's derive from the same Secret. */
static void rings_derive(struct gsp_keyring *ours, struct gsp_keyring *theirs)
{
	*ours = *theirs = (struct gsp_keyring){0};
	assert_null(gsp_keyring_add_secret(ours, OLD, strlen(OLD)));
	assert_null(gsp_keyring_add(theirs, ours->keys[1].bytes, ours->keys[1].len));
}

static void test_join_with_dormant_key(void **state)
{
	struct gsp_keyring ours, theirs;

	(void)state;
	rings_derive(&ours, &theirs);
	assert_joins_on_retry(&ours, &theirs);
}

/* Returns the number of packets that one ping to a peer with unknown keys takes. */
static unsigned ping_copies(struct swim *s)
{
	struct ip to = ip_from_v4((uint8_t[4]){10, 0, 0, 9});
	struct swim_output o;
	unsigned n = 0;

	swim_ping(s, START, "unknown", &to, 7946, false);
	for (; next_output(s, SWIM_OUT_PACKET, &o); n++)
		buf_fini(&o.data);
	return n;
}

/* A cluster without MetalLB 0.16.2 sends nothing with that version's key. */
static void test_dormant_key_wakes_on_use(void **state)
{
	struct ip own = ip_from_v4((uint8_t[4]){10, 0, 0, 1});
	struct ip other = ip_from_v4((uint8_t[4]){10, 0, 0, 2});
	struct gsp_keyring ours, theirs;
	struct swim_output o;

	(void)state;
	rings_derive(&ours, &theirs);
	for (int by_tcp = 0; by_tcp < 2; by_tcp++) {
		struct swim *s = engine("ours", 1, &ours), *peer = engine("theirs", 2, &theirs);
		struct buf reply = {0};

		assert_int_equal(ping_copies(s), 1);
		if (by_tcp) {
			swim_join(peer, START, &own, 7946);
			assert_true(next_output(peer, SWIM_OUT_DIAL, &o));
			swim_stream_accepted(s, START, &(struct gsp_framing){0}, o.data.data,
					     o.data.len, 1, &reply);
		} else {
			swim_ping(peer, START, "nobody", &own, 7946, false);
			assert_true(next_output(peer, SWIM_OUT_PACKET, &o));
			swim_recv_packet(s, START, &other, 7946, o.data.data, o.data.len);
		}
		assert_int_equal(ping_copies(s), 2);
		buf_fini(&o.data);
		buf_fini(&reply);
		swim_free(s);
		swim_free(peer);
	}
}

/* MetalLB logs each packet that it cannot decrypt, and never learns the other form of its key. */
static void test_hashed_key_is_not_outdated(void **state)
{
	const struct gsp_key *keys[GSP_KEYS_MAX];
	struct gsp_peer_keys current = {0}, outdated = {0};
	struct gsp_keyring ring = {0};

	(void)state;
	assert_null(gsp_keyring_add_secret(&ring, NEW, strlen(NEW)));
	assert_null(gsp_keyring_add_secret(&ring, OLD, strlen(OLD)));
	gsp_peer_used(&current, 1);
	assert_int_equal(gsp_peer_next_keys(&current, &ring, keys), 1);
	assert_ptr_equal(keys[0], &ring.keys[1]);
	gsp_peer_used(&outdated, 3);
	assert_int_equal(gsp_peer_next_keys(&outdated, &ring, keys), 2);
}

/* After the most rotations that the ring holds, a peer can still use the first Secret's keys. */
static void test_rotation_keeps_dormant_keys(void **state)
{
	struct gsp_keyring ring = {0}, first = {0};
	const struct gsp_key *keys[GSP_KEYS_MAX];
	struct gsp_peer_keys p = {0};

	(void)state;
	for (uint8_t i = 0; i < GSP_SECRETS_MAX; i++) {
		struct gsp_keyring files = {0};

		assert_null(gsp_keyring_add_secret(&files, &i, 1));
		assert_true(gsp_keyring_rotate(&ring, &files));
		if (i == 0)
			first = files;
	}
	assert_int_equal(gsp_peer_next_keys(&p, &ring, keys), GSP_SECRETS_MAX);
	gsp_peer_used(&p, GSP_KEYS_MAX - 1);
	gsp_peer_next_keys(&p, &ring, keys);
	assert_memory_equal(keys[0]->bytes, first.keys[1].bytes, GSP_KEY_MAX);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_peer),
		cmocka_unit_test(test_renew),
		cmocka_unit_test(test_join),
		cmocka_unit_test(test_join_with_dormant_key),
		cmocka_unit_test(test_dormant_key_wakes_on_use),
		cmocka_unit_test(test_hashed_key_is_not_outdated),
		cmocka_unit_test(test_rotation_keeps_dormant_keys),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
