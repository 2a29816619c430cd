/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The exact bytes of the BGP messages that the speaker sends, and the limits of each codec.
 */
#include "speaker/bgp/ra.h"
#include "tests/unit/speaker/bgp/bgp_helpers.h"
#include "tests/unit/support/fields.h"

#define NEXT_HOPS                                                                                  \
	.next_hop = {{.family = IP_V4, .b = {192, 0, 2, 1}},                                       \
		     {.family = IP_V6, .b = {0x20, 1, 0x0d, 0xb8, [15] = 1}}}

#define ORIGIN "40 01 01 00 "
#define PATH   "40 02 06 02 01 0000fc00 "
#define HOP    "40 03 04 c0000201 "
#define HOP6   "10 20010db8000000000000000000000001 00 "

static const struct bgp_encoding ebgp = {.as4 = true, .local_asn = 64512, NEXT_HOPS};
static const struct bgp_encoding ibgp = {
	.ibgp = true, .local_asn = 70000, .default_local_pref = 100, NEXT_HOPS};
static const struct bgp_encoding ebgp_drain = {
	.as4 = true, .gshut = true, .local_asn = 64512, NEXT_HOPS};
static const struct bgp_encoding ibgp_drain = {
	.ibgp = true, .gshut = true, .local_asn = 64512, NEXT_HOPS};
static const struct bgp_encoding wide = {.as4 = true, .local_asn = 65536, NEXT_HOPS};
static const struct bgp_encoding old_65535 = {.local_asn = 65535, NEXT_HOPS};
static const struct bgp_encoding old_65536 = {.local_asn = 65536, NEXT_HOPS};

static const struct community_value communities[] = {
	{false, {1, 3}},   {false, {65535, 0}}, {false, {65535, 65281}},
	{true, {1, 2, 3}}, {true, {4, 5, 6}},
};

static size_t announce(uint8_t out[BGP_MSG_MAX], const struct bgp_encoding *enc,
		       const struct route_attrs *attrs, const char *text)
{
	struct prefix p = prefix_from(text);
	struct bgp_update u;

	assert_true(bgp_update_begin(&u, out, enc, attrs, (enum ip_family)p.ip.family));
	assert_true(bgp_update_add(&u, &p));
	return bgp_update_end(&u);
}

static const struct {
	const struct bgp_encoding *enc;
	struct route_attrs attrs;
	const char *want;
} attribute_cases[] = {
	{&ebgp, {.local_pref = 7}, ORIGIN PATH HOP},
	{&ibgp, {0}, ORIGIN "40 02 00" HOP "40 05 04 00000064"},
	{&ibgp, {.local_pref = 7}, ORIGIN "40 02 00" HOP "40 05 04 00000007"},
	/* AS path prepending */
	{&ebgp, {.as_path_prepend = 2}, ORIGIN "40 02 0e 02 03 0000fc00 0000fc00 0000fc00" HOP},
	{&ibgp, {.as_path_prepend = 2}, ORIGIN "40 02 00" HOP "40 05 04 00000064"},
	{&wide, {0}, ORIGIN "40 02 06 02 01 00010000" HOP},
	{&old_65535, {.as_path_prepend = 1}, ORIGIN "40 02 06 02 02 ffff ffff" HOP},
	{&old_65536,
	 {.as_path_prepend = 1},
	 ORIGIN "40 02 06 02 02 5ba0 5ba0" HOP "c0 11 0a 02 02 00010000 00010000"},
	/* communities */
	{&ebgp, {communities, 1}, ORIGIN PATH HOP "c0 08 04 00010003"},
	{&ebgp, {communities + 3, 1}, ORIGIN PATH HOP "c0 20 0c 00000001 00000002 00000003"},
	{&ebgp,
	 {communities + 2, 3},
	 ORIGIN PATH HOP
	 "c0 08 04 ffffff01 c0 20 18 00000001 00000002 00000003 00000004 00000005 00000006"},
	{&wide,
	 {.bandwidth = 1},
	 ORIGIN "40 02 06 02 01 00010000" HOP "c0 10 08 0004 5ba0 3f800000"},
	/* GRACEFUL_SHUTDOWN appears once and in order. */
	{&ebgp_drain, {0}, ORIGIN PATH HOP "c0 08 04 ffff0000"},
	{&ebgp_drain, {communities, 1}, ORIGIN PATH HOP "c0 08 08 00010003 ffff0000"},
	{&ebgp_drain, {communities, 3}, ORIGIN PATH HOP "c0 08 0c 00010003 ffff0000 ffffff01"},
	{&ebgp_drain, {communities + 2, 1}, ORIGIN PATH HOP "c0 08 08 ffff0000 ffffff01"},
	{&ibgp_drain,
	 {.local_pref = 7},
	 ORIGIN "40 02 00" HOP "40 05 04 00000000 c0 08 04 ffff0000"},
};

static void test_attributes(void **state)
{
	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(attribute_cases); i++) {
		uint8_t out[BGP_MSG_MAX], attrs[HEX_MAX];
		size_t n = hex_decode(attribute_cases[i].want, attrs);
		size_t len = announce(out, attribute_cases[i].enc, &attribute_cases[i].attrs,
				      "10.1.128.0/17");
		_cleanup_free_ char *want = xasprintf(MARKER "%04zx 02 0000 %04zx %s 11 0a0180",
						      27 + n, n, attribute_cases[i].want);

		assert_hex(out, len, want);
	}
}

static bool same_update(const struct bgp_encoding *enc, const struct route_attrs *a,
			const struct route_attrs *b)
{
	uint8_t x[BGP_MSG_MAX], y[BGP_MSG_MAX];
	size_t n = announce(x, enc, a, "10.0.0.1/32");

	return n == announce(y, enc, b, "10.0.0.1/32") && memcmp(x, y, n) == 0;
}

static void test_every_attribute_is_encoded(void **state)
{
	struct route_attrs a = {communities, 1}, b = a;
	const struct field fields[] = {
		FIELD_TO(struct route_attrs, communities, communities + 1),
		FIELD(struct route_attrs, n_communities),
		FIELD(struct route_attrs, local_pref),
		FIELD(struct route_attrs, bandwidth),
		FIELD(struct route_attrs, as_path_prepend),
	};

	(void)state;
	FIELDS_CHECK(&b, fields, same_update(&ebgp, &a, &b) && same_update(&ibgp, &a, &b));
}

/* An attribute of more than 255 octets needs the Extended Length bit. */
static void test_long_attributes(void **state)
{
	struct community_value list[BGP_COMMUNITIES_MAX] = {0};
	uint8_t out[BGP_MSG_MAX];

	(void)state;
	announce(out, &ebgp, &(struct route_attrs){list, 63}, "10.0.0.1/32");
	assert_hex(out + 43, 3, "c0 08 fc");
	announce(out, &ebgp, &(struct route_attrs){list, 64}, "10.0.0.1/32");
	assert_hex(out + 43, 4, "d0 08 0100");
	for (size_t i = 0; i < ARRAY_SIZE(list); i++)
		list[i].large = true;
	assert_int_equal(announce(out, &old_65536,
				  &(struct route_attrs){list, ARRAY_SIZE(list), 1, 1, 10},
				  "::1/128"),
			 3232);
}

static void test_multiprotocol_and_withdrawals(void **state)
{
	const struct route_attrs none = {0};
	struct bgp_encoding enc = ebgp;
	struct prefix p4 = prefix_from("10.0.0.0/8"), p6 = prefix_from("2001:db8::/32");
	uint8_t out[BGP_MSG_MAX];
	struct bgp_update u;

	(void)state;
	assert_hex(out, announce(out, &enc, &none, "2001:db8::/32"),
		   MARKER "0042 02 0000 002b 90 0e 001a 0002 01" HOP6 "20 20010db8" ORIGIN PATH);
	enc.next_hop[0] = enc.next_hop[1];
	assert_hex(out, announce(out, &enc, &none, "10.0.0.0/8"),
		   MARKER "003f 02 0000 0028 90 0e 0017 0001 01" HOP6 "08 0a" ORIGIN PATH);
	enc.next_hop[1] = (struct ip){0};
	assert_false(bgp_update_begin(&u, out, &enc, &none, IP_V6));

	bgp_update_begin_withdraw(&u, out, IP_V4);
	assert_true(bgp_update_add(&u, &p4));
	assert_hex(out, bgp_update_end(&u), MARKER "0019 02 0002 08 0a 0000");
	bgp_update_begin_withdraw(&u, out, IP_V6);
	assert_true(bgp_update_add(&u, &p6));
	assert_hex(out, bgp_update_end(&u),
		   MARKER "0023 02 0000 000c 90 0f 0008 0002 01 20 20010db8");
	assert_hex(out, bgp_update_encode_eor(out, IP_V4), MARKER "0017 02 0000 0000");
	assert_hex(out, bgp_update_encode_eor(out, IP_V6),
		   MARKER "001e 02 0000 0007 90 0f 0003 0002 01");
}

/* Prefixes of one octet fill every kind of UPDATE to exactly 4096 octets. */
static void test_full_updates(void **state)
{
	(void)state;
	for (int kind = 0; kind < 4; kind++) {
		struct prefix p = prefix_from(kind % 2 ? "::/0" : "0.0.0.0/0");
		enum ip_family family = (enum ip_family)p.ip.family;
		uint8_t out[BGP_MSG_MAX];
		struct bgp_update u;

		if (kind < 2)
			bgp_update_begin_withdraw(&u, out, family);
		else
			assert_true(
				bgp_update_begin(&u, out, &ebgp, &(struct route_attrs){0}, family));
		while (bgp_update_add(&u, &p))
			continue;
		assert_int_equal(bgp_update_end(&u), 4096);
	}
}

/* ---- OPEN ---- */

static const struct {
	struct bgp_open open;
	const char *hex;
} open_cases[] = {
	{{65535, 90, 0x0a000001, {.families = BGP_FAMILY_V4}},
	 MARKER "001d 01 04 ffff 005a 0a000001 00"},
	{{65536,
	  0,
	  1,
	  {.multiprotocol = true, .families = BGP_FAMILY_V6, .as4 = true, .asn4 = 65536}},
	 MARKER "002b 01 04 5ba0 0000 00000001 0e 02 0c 0104 0002 0001 4104 00010000"},
	{{1,
	  3,
	  1,
	  {.multiprotocol = true, .families = BOTH_FAMILIES, .v4_over_v6 = true, .refresh = true}},
	 MARKER "0035 01 04 0001 0003 00000001 18 02 16 0104 00010001 0104 00020001 0200 0506 0001 "
		"0001 0002"},
	{{1,
	  3,
	  1,
	  {.families = BGP_FAMILY_V4,
	   .gr = true,
	   .gr_restarting = true,
	   .gr_time_s = 4095,
	   .gr_families = BOTH_FAMILIES,
	   .gr_forwarding = BGP_FAMILY_V6}},
	 MARKER "002b 01 04 0001 0003 00000001 0e 02 0c 400a 8fff 0001 01 00 0002 01 80"},
	{{1,
	  3,
	  1,
	  {.families = BGP_FAMILY_V4,
	   .gr = true,
	   .gr_notification = true,
	   .gr_time_s = 120,
	   .gr_families = BGP_FAMILY_V6}},
	 MARKER "0027 01 04 0001 0003 00000001 0a 02 08 4006 4078 0002 01 00"},
};

/* Each OPEN has the expected bytes, also after decoding and encoding it again. */
static void test_opens(void **state)
{
	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(open_cases); i++) {
		struct bgp_open o = open_cases[i].open;

		for (int round = 0; round < 2; round++) {
			uint8_t out[BGP_MSG_MAX];
			struct wr w = wr_init(out, sizeof(out));
			struct bgp_error e;

			bgp_open_encode(&w, &o);
			assert_hex(out, wr_len(&w), open_cases[i].hex);
			assert_true(bgp_open_decode(out + 19, wr_len(&w) - 19, &o, &e));
			assert_int_equal(o.asn, open_cases[i].open.asn);
			assert_int_equal(o.caps.families, open_cases[i].open.caps.families);
		}
	}
}

static struct bgp_caps decode_caps(const char *parameters)
{
	_cleanup_free_ char *hex = xasprintf("04 0001 0003 00000001 %s", parameters);
	uint8_t body[HEX_MAX];
	struct bgp_open o;
	struct bgp_error e;

	assert_true(bgp_open_decode(body, hex_decode(hex, body), &o, &e));
	return o.caps;
}

static void test_unsupported_families_are_ignored(void **state)
{
	(void)state;
	assert_int_equal(decode_caps("08 0206 0104 0003 0001").families, 0);
	assert_int_equal(decode_caps("08 0206 0104 0001 0002").families, 0);
	assert_false(decode_caps("0a 0208 0506 0002 0001 0002").v4_over_v6);
	assert_false(decode_caps("0a 0208 0506 0001 0002 0002").v4_over_v6);
	assert_false(decode_caps("0a 0208 0506 0001 0001 0001").v4_over_v6);
	assert_false(decode_caps("01 ff 0000").multiprotocol); /* extended format, but empty */
	/* The last graceful restart capability wins. */
	assert_int_equal(decode_caps("0e 020c 4006 0078 00010180 4002 0078").gr_families, 0);
}

/* ---- other messages ---- */

static void assert_notification(const struct bgp_error *e, const char *hex)
{
	uint8_t out[BGP_MSG_MAX];
	struct wr w = wr_init(out, sizeof(out));

	bgp_notification_encode(&w, e);
	assert_hex(out, wr_len(&w), hex);
}

static void test_cease(void **state)
{
	struct bgp_error e;

	(void)state;
	bgp_error_set_cease(&e, BGP_CEASE_SHUTDOWN, "a");
	assert_notification(&e, MARKER "0017 03 06 02 01 61");
	bgp_error_set_cease(&e, BGP_CEASE_RESET, "ab");
	assert_notification(&e, MARKER "0018 03 06 04 02 6162");
	bgp_error_set_cease(&e, BGP_CEASE_CONFIG, "ab");
	assert_notification(&e, MARKER "0015 03 06 06");
	bgp_error_set_cease(&e, BGP_CEASE_RESET, NULL);
	assert_notification(&e, MARKER "0015 03 06 04");
}

static void test_long_shutdown_communication(void **state)
{
	static const struct {
		int ascii;
		const char *tail;
		size_t len; /* octets of data */
	} cases[] = {
		{253, "", 254},
		{254, "", 255},
		{255, "", 256},
		{256, "", 256},
		{253, "\xc3\xa9x", 256},
		{254, "\xc3\xa9", 255},
		{253, "\xe2\x82\xac", 254},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		_cleanup_free_ char *text = xasprintf("%*s%s", cases[i].ascii, "", cases[i].tail);
		char formatted[BGP_TEXT_MAX];
		struct bgp_error e;

		bgp_error_set_cease(&e, BGP_CEASE_SHUTDOWN, text);
		assert_int_equal(e.data_len, cases[i].len);
		bgp_error_format(&e, formatted);
		/* The data without its length octet, between two quotation marks. */
		assert_int_equal(strlen(strchr(formatted, '"')), cases[i].len - 1 + 2);
	}
}

static void test_notification_names(void **state)
{
	/* The subcodes from 1 of each error code from 1, as registered with IANA. */
	static const char *const names[] = {
		"Connection Not Synchronized|Bad Message Length|Bad Message "
		"Type|4|5|6|7|8|9|10|11|12|13|",
		("Unsupported Version Number|Bad Peer AS|Bad BGP Identifier|Unsupported Optional "
		 "Parameter|5|Unacceptable Hold Time|Unsupported Capability|8|9|10|Role "
		 "Mismatch|12|13|"),
		("Malformed Attribute List|Unrecognized Well-known Attribute|Missing Well-known "
		 "Attribute|Attribute Flags Error|Attribute Length Error|Invalid ORIGIN "
		 "Attribute|7|Invalid NEXT_HOP Attribute|Optional Attribute Error|Invalid Network "
		 "Field|Malformed AS_PATH|12|13|"),
		"1|2|3|4|5|6|7|8|9|10|11|12|13|",
		("Unexpected Message in OpenSent|Unexpected Message in OpenConfirm|Unexpected "
		 "Message in Established|4|5|6|7|8|9|10|11|12|13|"),
		("Maximum Number of Prefixes Reached|Administrative Shutdown|Peer "
		 "De-configured|Administrative Reset|Connection Rejected|Other Configuration "
		 "Change|Connection Collision Resolution|Out of Resources|Hard Reset|BFD "
		 "Down|11|12|13|"),
		"Invalid Message Length|2|3|4|5|6|7|8|9|10|11|12|13|",
	};

	(void)state;
	for (uint8_t code = 1; code <= ARRAY_SIZE(names); code++) {
		_cleanup_(buf_fini) struct buf got = {0};
		char text[BGP_TEXT_MAX];

		for (uint8_t subcode = 1; subcode <= 13; subcode++) {
			bgp_error_format(&(struct bgp_error){code, subcode}, text);
			buf_printf(&got, "%s|", strchr(text, '/') + 1);
		}
		assert_string_equal(buf_str(&got), names[code - 1]);
	}
}

static void test_route_refresh(void **state)
{
	static const struct {
		const char *body;
		unsigned family;
	} cases[] = {
		{"0001 00 01", BGP_FAMILY_V4},
		{"0002 00 01", BGP_FAMILY_V6},
		{"0003 00 01", 0},
		{"0001 01 01", 0},
		{"0001 00 02", 0},
		{"0001 00", 0},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		uint8_t body[HEX_MAX];

		assert_int_equal(bgp_refresh_decode(body, hex_decode(cases[i].body, body)),
				 cases[i].family);
	}
}

/* ---- received attributes ---- */

#define LEN(n)   (1u << (n))
#define WITHDRAW BGP_UPDATE_WITHDRAW
#define DISCARD  BGP_UPDATE_DISCARD

/* RFC 7606, section 7, for attributes whose value is all zeros. */
static const struct attribute_rule {
	uint8_t type, flags;
	uint32_t lengths; /* bit n: a length of n is valid */
	enum bgp_update_action action;
	bool ibgp_only;
} attribute_rules[] = {
	{1, 0x40, LEN(1), WITHDRAW},
	{2, 0x40, LEN(0), WITHDRAW},
	{3, 0x40, LEN(4), WITHDRAW},
	{4, 0x80, LEN(4), WITHDRAW},
	{5, 0x40, LEN(4), WITHDRAW, true},
	{6, 0x40, LEN(0), DISCARD},
	{7, 0xc0, LEN(6), DISCARD},
	{8, 0xc0, LEN(4) | LEN(8) | LEN(12), WITHDRAW},
	{9, 0x80, LEN(4), WITHDRAW, true},
	{10, 0x80, LEN(4) | LEN(8) | LEN(12), WITHDRAW, true},
	{15, 0x80, ~(LEN(0) | LEN(1) | LEN(2)), BGP_UPDATE_RESET},
	{16, 0xc0, LEN(8), WITHDRAW},
	{17, 0xc0, LEN(0), DISCARD},
	{18, 0xc0, LEN(8), DISCARD},
	{32, 0xc0, LEN(12), WITHDRAW},
};

static enum bgp_update_action expected_action(uint8_t type, uint8_t flags, uint8_t len,
					      bool internal)
{
	for (size_t i = 0; i < ARRAY_SIZE(attribute_rules); i++) {
		const struct attribute_rule *r = &attribute_rules[i];

		if (r->type != type)
			continue;
		if (r->ibgp_only && !internal)
			return BGP_UPDATE_OK;
		if (flags != r->flags)
			return WITHDRAW;
		return r->lengths & LEN(len) ? BGP_UPDATE_OK : r->action;
	}
	return flags & 0x80 ? BGP_UPDATE_OK : BGP_UPDATE_RESET;
}

static void check_attribute(uint8_t type, uint8_t flags, uint8_t len)
{
	uint8_t body[32] = {0, 0, 0, (uint8_t)(len + 3), flags, type, len};
	struct bgp_update_info info;

	for (int internal = 0; internal < 2; internal++) {
		bgp_update_check(body, 7u + len, false, internal, &info);
		if (info.action != expected_action(type, flags, len, internal))
			fail_msg("type %u, flags %#x, length %u, iBGP %d: action %d", type, flags,
				 len, internal, info.action);
	}
}

static void test_received_attributes(void **state)
{
	(void)state;
	for (uint8_t type = 0; type < 40; type++)
		for (unsigned flags = 0; flags <= 0xc0 && type != 14; flags += 0x40)
			for (uint8_t len = 0; len < 14; len++)
				check_attribute(type, (uint8_t)flags, len);
}

/* ---- router advertisements ---- */

static void test_neighbor_discovery(void **state)
{
	const struct ip a = ip_of("fe80::a"), b = ip_of("fe80::b");
	const usec_t s = USEC_PER_SEC;
	struct bgp_neighbor n;
	bool solicit;

	(void)state;
	bgp_neighbor_init(&n, s);
	/* Three advertisements go out a second apart, then one every 10 s. */
	for (usec_t t = s; t <= 3 * s; t += s) {
		assert_false(bgp_neighbor_tick(&n, t - 1, &solicit));
		assert_true(bgp_neighbor_tick(&n, t, &solicit) && solicit);
	}
	assert_false(bgp_neighbor_recv(&n, BGP_ND_OTHER, &a, 4 * s));
	assert_true(bgp_neighbor_recv(&n, BGP_ND_ADVERTISEMENT, &a, 4 * s));
	assert_false(bgp_neighbor_recv(&n, BGP_ND_SOLICITATION, &b, 12 * s));
	assert_int_equal(n.next_send, 13 * s);
	assert_true(bgp_neighbor_tick(&n, 13 * s, &solicit) && !solicit);
	assert_false(bgp_neighbor_recv(&n, BGP_ND_SOLICITATION, &b, 14 * s));
	assert_int_equal(n.next_send, 14 * s + s / 10);
	/* Another router replaces the neighbor only after 30 s of silence. */
	assert_false(bgp_neighbor_recv(&n, BGP_ND_ADVERTISEMENT, &a, 20 * s));
	assert_false(bgp_neighbor_recv(&n, BGP_ND_ADVERTISEMENT, &b, 50 * s - 1));
	assert_true(bgp_neighbor_recv(&n, BGP_ND_ADVERTISEMENT, &b, 50 * s));
	assert_true(ip_eq(&n.addr, &b));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_attributes),
		cmocka_unit_test(test_every_attribute_is_encoded),
		cmocka_unit_test(test_long_attributes),
		cmocka_unit_test(test_multiprotocol_and_withdrawals),
		cmocka_unit_test(test_full_updates),
		cmocka_unit_test(test_opens),
		cmocka_unit_test(test_unsupported_families_are_ignored),
		cmocka_unit_test(test_cease),
		cmocka_unit_test(test_long_shutdown_communication),
		cmocka_unit_test(test_notification_names),
		cmocka_unit_test(test_route_refresh),
		cmocka_unit_test(test_received_attributes),
		cmocka_unit_test(test_neighbor_discovery),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
