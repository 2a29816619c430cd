/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Which gossip messages are accepted: key rings of every size, labels, and plaintext.
 */
#include "metallb/xalloc.h"
#include "speaker/gossip/swim.h"
#include "tests/unit/support/fields.h"
#include "tests/unit/support/helpers.h"

#define PLAINTEXT 0 /* in place of a key */

static uint32_t seed;
static const struct random_source source = {random_fill, &seed};

/* Returns a ring with one key per letter. The keys differ only in their last byte. */
static struct gsp_keyring ring_of(const char *letters)
{
	struct gsp_keyring ring = {0};

	for (; *letters; letters++)
		assert_null(gsp_keyring_add(&ring, (uint8_t[32]){[31] = (uint8_t)*letters}, 32));
	return ring;
}

/* Returns whether an engine admits a member whose alive message has this key, label and AAD. */
static bool admits(const char *keys, char key, const char *label, const char *aad)
{
	static const uint8_t versions[] = {1, 5, 2, 0, 0, 0};
	struct ip from = ip_of("192.0.2.2");
	struct gsp_msg alive = {.node = {(const uint8_t *)"b", 1},
				.incarnation = 1,
				.addr = {from.b, 4},
				.port = 7946,
				.vsn = {versions, sizeof(versions)}};
	struct gsp_keyring theirs = ring_of((char[]){key, '\0'});
	struct swim_config cfg = swim_config_lan();
	struct buf plain = {0}, packet = {0};
	struct swim_member member;

	strcpy(cfg.name, "a");
	cfg.addr = ip_of("192.0.2.1");
	cfg.port = 7946;
	cfg.keyring = ring_of(keys);
	gsp_encode(GSP_ALIVE, &alive, &plain);
	if (*label)
		buf_printf(&packet, "%c%c%s", GSP_LABEL, (int)strlen(label), label);
	if (key == PLAINTEXT)
		buf_add(&packet, plain.data, plain.len);
	else
		assert_true(gsp_seal(&theirs.keys[0], 1, &source, plain.data, plain.len, aad,
				     strlen(aad), &packet));
	struct swim *s = swim_new(&cfg, &source, 0);

	swim_recv_packet(s, 0, &from, 7946, packet.data, packet.len);
	bool admitted = swim_member_find(s, "b", &member);

	swim_free(s);
	buf_fini(&plain);
	buf_fini(&packet);
	return admitted;
}

static void test_only_keys_in_the_ring_are_accepted(void **state)
{
	static const char *const rings[] = {"", "a", "ab", "ba"};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(rings); i++) {
		assert_int_equal(admits(rings[i], PLAINTEXT, "", ""), !*rings[i]);
		for (char key = 'a'; key <= 'c'; key++)
			assert_int_equal(admits(rings[i], key, "", ""),
					 strchr(rings[i], key) != NULL);
	}
}

static void test_labels_are_rejected(void **state)
{
	(void)state;
	assert_false(admits("", PLAINTEXT, "x", ""));
	assert_false(admits("a", 'a', "x", "x"));
	assert_false(admits("a", 'a', "x", ""));
	/* An attacker removes the label of a message from another cluster with the same key. */
	assert_false(admits("a", 'a', "", "x"));
}

static void test_key_lengths(void **state)
{
	static const uint8_t bytes[40];
	struct gsp_keyring ring = {0};

	(void)state;
	for (size_t len = 0; len <= sizeof(bytes); len++)
		assert_int_equal(gsp_keyring_add(&ring, bytes, len) == NULL,
				 len == 16 || len == 24 || len == 32);
	assert_int_equal(ring.n, 3); /* A key that is a prefix of another is a different key. */
}

static void test_full_ring(void **state)
{
	struct gsp_keyring ring = {0};

	(void)state;
	for (uint8_t i = 0; i < GSP_KEYS_MAX; i++)
		assert_null(gsp_keyring_add(&ring, (uint8_t[16]){i}, 16));
	assert_non_null(gsp_keyring_add(&ring, (uint8_t[16]){GSP_KEYS_MAX}, 16));
	assert_null(gsp_keyring_add(&ring, (uint8_t[16]){0}, 16)); /* already in the ring */
	assert_int_equal(ring.n, GSP_KEYS_MAX);
}

/* Rotation puts the keys from the files first, and keeps the earlier keys behind them. */
static void test_rotation(void **state)
{
	static const char *const cases[][3] = {
		{"", "", ""},     {"a", "", "a"},    {"", "a", "a"},    {"a", "a", "a"},
		{"a", "b", "ba"}, {"ab", "a", "ab"}, {"ab", "b", "ba"}, {"a", "ab", "ab"},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct gsp_keyring ring = ring_of(cases[i][0]), files = ring_of(cases[i][1]);

		assert_int_equal(gsp_keyring_rotate(&ring, &files),
				 strcmp(cases[i][0], cases[i][2]) != 0);
		assert_int_equal(ring.n, strlen(cases[i][2]));
		for (size_t j = 0; j < ring.n; j++)
			assert_int_equal(ring.keys[j].bytes[31], cases[i][2][j]);
	}
}

static bool rotation_keeps(struct gsp_keyring ring, const struct gsp_keyring *files)
{
	return !gsp_keyring_rotate(&ring, files);
}

static void test_rotation_compares_each_field(void **state)
{
	struct gsp_keyring ring = ring_of("a"), files = ring;
	const struct field fields[] = {
		FIELD(struct gsp_key, bytes),
		FIELD(struct gsp_key, bytes[31]),
		FIELD_TO(struct gsp_key, len, 16),
		FIELD_IGNORED(struct gsp_key, dormant, "follows from how the bytes were derived"),
		FIELD_IGNORED(struct gsp_key, hashed, "follows from how the bytes were derived"),
	};

	(void)state;
	FIELDS_CHECK(&files.keys[0], fields, rotation_keeps(ring, &files));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_only_keys_in_the_ring_are_accepted),
		cmocka_unit_test(test_labels_are_rejected),
		cmocka_unit_test(test_key_lengths),
		cmocka_unit_test(test_full_ring),
		cmocka_unit_test(test_rotation),
		cmocka_unit_test(test_rotation_compares_each_field),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
