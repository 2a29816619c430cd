/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The packet formats of speaker/health: heartbeats, TCP probes and ICMP echo.
 */
#include "metallb/xalloc.h"
#include "speaker/health/icmp.h"
#include "speaker/health/tcp.h"
#include "speaker/health/wire.h"
#include "speaker/net/checksum.h"
#include "tests/unit/support/helpers.h"

/* clang-format off */
#define U64(x) 0, 0, 0, 0, 0, 0, 0, x
static const uint8_t message[] = {
	1, U64(1), U64(2), U64(3), U64(4), U64(5), U64(6), U64(7), U64(8), U64(9),
	1, 0, 1, 'a',                        /* offset 73: sender */
	2, 0, 1, 'b',                        /* offset 77: recipient */
	99, 0, 2, 0xff, 0xff,                /* offset 81: unknown TLV */
	6, 0, 5, 4, 0, 1, 'k', 'v',          /* offset 86: claim record */
	3, 0, 4, 10, 0, 0, 1,
	4, 0, 4, 10, 0, 0, 2,
};
/* clang-format on */

static void test_heartbeat_layout(void **state)
{
	struct wire_record r;
	struct heartbeat m;

	(void)state;
	assert_true(heartbeat_decode(message, sizeof(message), &m));
	assert_true(m.flags == HEARTBEAT_REPLY && m.association == 1 && m.counter == 2);
	assert_true(m.challenge == 3 && m.response == 4 && m.ack_association == 5 && m.ack == 6);
	assert_true(m.base == 7 && m.last == 8 && m.head == 9);
	assert_true(m.from[0] == 'a' && m.to[0] == 'b' && m.to_ip.b[3] == 2);
	assert_true(heartbeat_next_record(&m.records, &r));
	assert_true(r.type == RECORD_CLAIM && rd_u8(&r.value) == 'v');
	assert_string_equal(r.key, "k");
	assert_false(heartbeat_next_record(&m.records, &r));
}

static void assert_hex(const void *data, size_t len, const char *expected)
{
	_cleanup_(buf_fini) struct buf text = {0};

	for (size_t i = 0; i < len; i++)
		buf_printf(&text, "%02x", ((const uint8_t *)data)[i]);
	assert_string_equal(buf_str(&text), expected);
}

static void constant_fill(void *user, void *buf, size_t n)
{
	(void)user;
	memset(buf, 0x55, n);
}

/* The expected bytes were computed from the design document, with Python's cryptography package. */
static void test_encrypted_heartbeat_matches_the_specification(void **state)
{
	const struct heartbeat m = {
		.flags = HEARTBEAT_FALLBACK | HEARTBEAT_UNHEARD,
		.association = 0x0102030405060708,
		.counter = (5 << 24) + 9,
		.challenge = 3,
		.response = 4,
		.ack_association = 5,
		.ack = 6,
		.base = 7,
		.last = 8,
		.head = 9,
		.from = "a",
		.to = "b",
		.from_ip = ip_of("10.0.0.1"),
		.to_ip = ip_of("10.0.0.2"),
		.records = rd_init(message + 86, 8),
	};
	_cleanup_(buf_fini) struct buf sealed = {0};

	(void)state;
	assert_true(heartbeat_encode(&m, &(struct gsp_key){"0123456789abcdef", 16},
				     &(struct random_source){constant_fill}, &sealed));
	assert_hex(sealed.data, sealed.len,
		   "4d4c4348010102030405060708000000050155555555555555555555555559220a7689b1"
		   "38638b9897f11fb6f4990cbc15e5798d6496c23124663304c20fa5d76ee4546fb8df4bd2"
		   "c926b62e4ec363bd06dc43b0d34294de4db57dd62ad86ee4a5e1d7e801caa2391cc20477"
		   "56401eb3ff70f61419519b7214bf6e3ef8da8025ea1461c0fa5f7d835bd18f39329675aa"
		   "15d118629b");
}

/* The same message with version 2 and no record, computed in the same way. */
static void test_heartbeat_of_a_later_version_is_accepted(void **state)
{
	static const char hex[] =
		"4d4c4348020102030405060708000000050155555555555555555555555580a7e52b23a7"
		"b13ccf9f2c0d26b80ac85e6bf8bc7f4114a9aea51cd250c282057df6e58f389381e9a6b1"
		"91ac3004f42707023fb8bba2c3ce8b73ea4a3296c56fead5b81ccae4ecda658be779c3f3"
		"abfa75be4855082e32dbce937c863a519e5ffc6e019d757504080d18f61e6e1223";
	const struct gsp_keyring ring = {{{"0123456789abcdef", 16}}, 1};
	_cleanup_(buf_fini) struct buf plain = {0};
	uint8_t data[sizeof(hex) / 2];
	struct heartbeat m;

	(void)state;
	for (size_t i = 0; i < sizeof(data); i++)
		data[i] = (uint8_t)strtoul((char[]){hex[2 * i], hex[2 * i + 1], '\0'}, NULL, 16);
	assert_null(heartbeat_decrypt(data, sizeof(data), &ring, &plain, &(size_t){0}));
	assert_true(heartbeat_decode(plain.data, plain.len, &m));
	assert_string_equal(m.from, "a");
}

/* A rejected message would be sent again and again, and its sender would count as dead. */
static void test_records_of_a_later_version_leave_the_message_valid(void **state)
{
	static const uint8_t binary_key[] = {6, 0, 6, 200, 0, 2, 0, 0, 'v'};
	const uint8_t value[RECORD_MAX + 100] = {'v'};
	uint8_t data[HEARTBEAT_MAX];
	struct wr w = wr_init(data, sizeof(data));
	struct wire_record r;
	struct heartbeat m;

	(void)state;
	wr_bytes(&w, message, sizeof(message));
	wr_bytes(&w, binary_key, sizeof(binary_key));
	assert_true(heartbeat_put_record(&w, RECORD_CLAIM, "long", rd_init(value, sizeof(value))));
	assert_true(heartbeat_decode(data, wr_len(&w), &m));
	assert_true(heartbeat_next_record(&m.records, &r) && r.type == RECORD_CLAIM);
	assert_true(heartbeat_next_record(&m.records, &r) && r.type == 200);
	assert_true(heartbeat_next_record(&m.records, &r) && r.type == RECORD_CLAIM);
	assert_int_equal(strlen(r.key) + rd_left(&r.value), RECORD_MAX);
	assert_int_equal(rd_u8(&r.value), 'v');
}

static void test_reasons_for_dropping_a_message(void **state)
{
	static const struct {
		size_t len;
		const char *reason;
	} cases[] = {{3, "not a heartbeat"},
		     {5, "unsupported version"},
		     {17, "unsupported version"},
		     {HEARTBEAT_MAX + 1, "not a heartbeat"}};
	static const uint8_t data[HEARTBEAT_MAX + 1] = {'M', 'L', 'C', 'H', 1, [17] = 1};
	const struct gsp_keyring ring = {{{"0123456789abcdef", 16}}, 1};
	_cleanup_(buf_fini) struct buf plain = {0};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++)
		assert_string_equal(
			heartbeat_decrypt(data, cases[i].len, &ring, &plain, &(size_t){0}),
			cases[i].reason);
}

static void test_malformed_heartbeats(void **state)
{
	static const uint8_t patches[][2] = {
		{8, 0},    /* association ID 0 */
		{56, 9},   /* sequence number `base` exceeds `last` */
		{72, 7},   /* sequence number `last` exceeds `head` */
		{73, 99},  /* no sender */
		{77, 99},  /* no recipient */
		{94, 99},  /* no sender IP */
		{101, 99}, /* no recipient IP */
		{80, 0},   /* NUL in a name */
		{89, 0},   /* record type 0 */
		{91, 3},   /* key longer than its record */
	};
	uint8_t copy[sizeof(message)];
	struct heartbeat m;

	(void)state;
	for (size_t len = 0; len < sizeof(message); len++)
		assert_false(heartbeat_decode(message, len, &m));
	for (size_t i = 0; i < ARRAY_SIZE(patches); i++) {
		memcpy(copy, message, sizeof(copy));
		copy[patches[i][0]] = patches[i][1];
		assert_false(heartbeat_decode(copy, sizeof(copy), &m));
	}
}

static void test_field_limits(void **state)
{
	uint8_t data[RECORD_MAX + 7] = {0};
	const uint8_t value[RECORD_MAX] = {0};
	struct wire_record record;
	char text[3];

	(void)state;
	assert_true(wire_take_string(rd_init("ab", 2), text, sizeof(text)));
	assert_false(wire_take_string(rd_init("abc", 3), text, sizeof(text)));
	assert_true(wire_take_string(rd_init("", 0), text, sizeof(text)) && !text[0]);
	for (size_t len = 0; len <= 17; len++) {
		struct rd v4 = rd_init("0123456789abcdefg", len), v6 = v4,
			  zeros = rd_init(data, len);

		assert_int_equal(wire_read_ip(&v4, IP_V4).family, len >= 4 ? IP_V4 : IP_NONE);
		assert_int_equal(wire_read_ip(&v6, IP_V6).family, len >= 16 ? IP_V6 : IP_NONE);
		assert_int_equal(wire_read_ip(&zeros, IP_V4).family, IP_NONE);
	}
	for (size_t len = RECORD_MAX - 1; len <= RECORD_MAX; len++) {
		struct wr small = wr_init(data, len + 6), w = wr_init(data, len + 7);

		assert_false(heartbeat_put_record(&small, RECORD_BGP, "k", rd_init(value, len)));
		assert_true(heartbeat_put_record(&w, RECORD_BGP, "k", rd_init(value, len)));
		struct rd r = rd_init(data, wr_len(&w));

		assert_true(heartbeat_next_record(&r, &record));
		assert_int_equal(rd_left(&record.value), RECORD_MAX - 1);
	}
}

static void test_largest_heartbeat_is_fully_authenticated(void **state)
{
	static const uint8_t filler[HEARTBEAT_MAX];
	const struct gsp_keyring ring = {{{"0123456789abcdef", 16}}, 1};
	struct heartbeat m = {.from_ip = ip_of("fd00::1"), .to_ip = ip_of("fd00::2")};
	_cleanup_(buf_fini) struct buf sealed = {0}, plain = {0};
	uint32_t seed = 1;
	size_t key;

	(void)state;
	memset(m.from, 'a', NODE_NAME_MAX);
	memset(m.to, 'b', NODE_NAME_MAX);
	m.records = rd_init(filler, heartbeat_capacity(&m));
	assert_true(heartbeat_encode(&m, ring.keys, &(struct random_source){random_fill, &seed},
				     &sealed));
	assert_int_equal(sealed.len, HEARTBEAT_MAX);
	assert_null(heartbeat_decrypt(sealed.data, sealed.len, &ring, &plain, &key));
	assert_non_null(
		heartbeat_decrypt(sealed.data, sealed.len, &(struct gsp_keyring){0}, &plain, &key));
	for (size_t i = 0; i < sealed.len; i++) {
		sealed.data[i] ^= 1;
		assert_non_null(heartbeat_decrypt(sealed.data, sealed.len, &ring, &plain, &key));
		sealed.data[i] ^= 1;
	}
}

/* With equal nonces, equal keys would give the same ciphertext for the first eight bytes. */
static void test_keys_differ_by_association_and_generation(void **state)
{
	static const struct {
		uint64_t association, counter;
		bool same_key;
	} cases[] = {{1, 1, true}, {1, (1 << 24) - 1, true}, {1, 1 << 24, false}, {2, 1, false}};
	const struct gsp_keyring ring = {{{"0123456789abcdef", 16}}, 1};
	uint8_t first[8];

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct heartbeat m = {.association = cases[i].association,
				      .counter = cases[i].counter,
				      .from_ip = ip_of("10.0.0.1"),
				      .to_ip = ip_of("10.0.0.2")};
		_cleanup_(buf_fini) struct buf sealed = {0}, plain = {0};
		uint32_t seed = 1;
		size_t key;

		assert_true(heartbeat_encode(&m, ring.keys,
					     &(struct random_source){random_fill, &seed}, &sealed));
		assert_null(heartbeat_decrypt(sealed.data, sealed.len, &ring, &plain, &key));
		const char *ciphertext = sealed.data + 17 + 1 + GSP_NONCE_LEN;

		if (i == 0)
			memcpy(first, ciphertext, sizeof(first));
		assert_int_equal(memcmp(first, ciphertext, sizeof(first)) == 0, cases[i].same_key);
	}
}

/*
 * A heartbeat with a modified encryption version byte must be rejected. The byte is not
 * authenticated, and version 0 would strip the last bytes of the plaintext as padding.
 */
static void test_cipher_version_cannot_be_changed(void **state)
{
	const struct gsp_keyring ring = {{{"0123456789abcdef", 16}}, 1};
	struct heartbeat m = {.from_ip = ip_of("10.0.0.1"), .to_ip = ip_of("10.0.0.2")};
	uint32_t seed = 1;
	size_t key;

	(void)state;
	m.records = rd_init("\1", 1);
	for (size_t i = 0; i < 16; i++) {
		_cleanup_(buf_fini) struct buf sealed = {0}, plain = {0};

		m.from[i] = 'a';
		assert_true(heartbeat_encode(&m, ring.keys,
					     &(struct random_source){random_fill, &seed}, &sealed));
		assert_int_equal(sealed.data[17], 1);
		sealed.data[17] = 0;
		assert_non_null(heartbeat_decrypt(sealed.data, sealed.len, &ring, &plain, &key));
	}
}

static void test_tcp_checksums(void **state)
{
	static const uint8_t rfc1071[] = {0x00, 0x01, 0xf2, 0x03, 0xf4, 0xf5, 0xf6, 0xf7};
	struct tcp_segment s = {.src = ip_of("192.0.2.1"), .dst = ip_of("192.0.2.2"), .seq = 7};
	struct l2_frame f;

	(void)state;
	assert_int_equal(inet_checksum(rfc1071, sizeof(rfc1071), 0), 0xffff - 0xddf2);
	tcp_encode(&s, &f);
	assert_int_equal(f.len, 54);
	assert_int_equal(inet_checksum(f.data + 14, 20, 0), 0);
	assert_int_equal(inet_checksum(f.data + 26, 8 + 20, 6 + 20), 0);
	s.src = ip_of("fd00::1");
	s.dst = ip_of("fd00::2");
	tcp_encode(&s, &f);
	assert_int_equal(f.len, 74);
	assert_int_equal(inet_checksum(f.data + 22, 32 + 20, 6 + 20), 0);
}

static void test_checksum_carries(void **state)
{
	(void)state;
	assert_int_equal(inet_checksum((const uint8_t *)"\x80\0", 2, 0), 0x7fff);
	assert_int_equal(inet_checksum((const uint8_t *)"\xff\xff\0\1", 4, 0), 0xfffe);
	/* Adding the carry carries again. */
	assert_int_equal(inet_checksum((const uint8_t *)"\xff\xff\0\1", 4, 0xffff), 0xfffe);
}

static void test_tcp_segment_layout(void **state)
{
	struct tcp_segment s = {{{2, 0, 0, 0, 0, 2}},
				{{2, 0, 0, 0, 0, 1}},
				ip_of("192.0.2.1"),
				ip_of("192.0.2.2"),
				443,
				50000,
				0x01020304,
				0x05060708,
				SEGMENT_ACK};
	struct l2_frame f;

	(void)state;
	tcp_encode(&s, &f);
	assert_int_equal(f.ethertype, 0x0800);
	assert_hex(f.data, f.len,
		   "0200000000020200000000010800"
		   "45000028000040001006e6ccc0000201c0000202"
		   "01bbc35001020304050607085010ffff56b10000");
	s.src = ip_of("fd00::1");
	s.dst = ip_of("fd00::2");
	tcp_encode(&s, &f);
	assert_int_equal(f.ethertype, 0x86dd);
	assert_hex(f.data, f.len,
		   "02000000000202000000000186dd"
		   "6000000000140610"
		   "fd000000000000000000000000000001fd000000000000000000000000000002"
		   "01bbc35001020304050607085010ffffe0b00000");
}

static void test_echo_reply_follows_an_ipv4_header_of_any_valid_length(void **state)
{
	(void)state;
	for (uint8_t words = 1; words <= 15; words++) {
		uint8_t packet[60 + ICMP_ECHO_LEN] = {0x40 | words}, *reply = packet + 4 * words;

		reply[ICMP_ECHO_LEN - 1] = 7; /* the cookie */
		assert_int_equal(icmp_echo_is_reply(IP_V4, 7, packet, 4u * words + ICMP_ECHO_LEN),
				 words >= 5);
		reply[1] = 1; /* the code */
		assert_false(icmp_echo_is_reply(IP_V4, 7, packet, sizeof(packet)));
	}
}

static void test_echo(void **state)
{
	uint8_t v4[20 + ICMP_ECHO_LEN] = {0x45}, v6[ICMP_ECHO_LEN];

	(void)state;
	icmp_echo_request(IP_V4, 0x0102030405060708, v4 + 20);
	assert_memory_equal(v4 + 20, "\x8\0\xe7\xeb\0\0\0\0\1\2\3\4\5\6\7\x8", ICMP_ECHO_LEN);
	assert_false(icmp_echo_is_reply(IP_V4, 0x0102030405060708, v4, sizeof(v4)));
	v4[20] = 0;
	assert_true(icmp_echo_is_reply(IP_V4, 0x0102030405060708, v4, sizeof(v4)));
	assert_false(icmp_echo_is_reply(IP_V4, 0x0102030405060709, v4, sizeof(v4)));
	assert_false(icmp_echo_is_reply(IP_V4, 0x0102030405060708, v4, sizeof(v4) - 1));
	v4[0] = 0x44; /* a header that is too short */
	assert_false(icmp_echo_is_reply(IP_V4, 0x0102030405060708, v4, sizeof(v4)));
	icmp_echo_request(IP_V6, 7, v6);
	assert_hex(v6, sizeof(v6), "80000000000000000000000000000007");
	assert_false(icmp_echo_is_reply(IP_V6, 7, v6, sizeof(v6)));
	v6[0] = 129;
	assert_true(icmp_echo_is_reply(IP_V6, 7, v6, sizeof(v6)));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_heartbeat_layout),
		cmocka_unit_test(test_encrypted_heartbeat_matches_the_specification),
		cmocka_unit_test(test_heartbeat_of_a_later_version_is_accepted),
		cmocka_unit_test(test_records_of_a_later_version_leave_the_message_valid),
		cmocka_unit_test(test_reasons_for_dropping_a_message),
		cmocka_unit_test(test_malformed_heartbeats),
		cmocka_unit_test(test_field_limits),
		cmocka_unit_test(test_largest_heartbeat_is_fully_authenticated),
		cmocka_unit_test(test_keys_differ_by_association_and_generation),
		cmocka_unit_test(test_cipher_version_cannot_be_changed),
		cmocka_unit_test(test_tcp_checksums),
		cmocka_unit_test(test_checksum_carries),
		cmocka_unit_test(test_tcp_segment_layout),
		cmocka_unit_test(test_echo_reply_follows_an_ipv4_header_of_any_valid_length),
		cmocka_unit_test(test_echo),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
