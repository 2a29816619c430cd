/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Adj-RIB-Out: incremental updates, packing, pacing of attribute changes, and consistency with the
 * peer's view.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "metallb/xalloc.h"
#include "speaker/bgp/rib.h"

#define T0 (1000 * USEC_PER_SEC)

static const struct bgp_encoding enc = {
	.as4 = true,
	.local_asn = 64512,
	.next_hop = {{.family = IP_V4, .b = {192, 0, 2, 1}},
		     {.family = IP_V6, .b = {0x20, 1, 0x0d, 0xb8, [15] = 1}}},
};

static struct bgp_route route(const char *prefix, uint32_t local_pref)
{
	struct bgp_route r = {.attrs.local_pref = local_pref};

	assert_true(prefix_parse(prefix, &r.prefix));
	return r;
}

/* Counts of sent messages, advertised and withdrawn prefixes, and End-of-RIB markers. */
struct totals {
	size_t messages, reach, withdrawn, eor;
};

static struct totals drain(struct bgp_rib *rib, usec_t now)
{
	struct totals t = {0};
	uint8_t out[BGP_MSG_MAX];
	size_t n;

	while ((n = bgp_rib_output(rib, &enc, now, out)) > 0) {
		struct bgp_update_info info;
		struct bgp_error e;
		uint8_t type;
		size_t len;

		assert_int_equal(bgp_frame_decode(out, n, &type, &len, &e), BGP_FRAME_OK);
		assert_int_equal(len, n);
		bgp_update_check(out + BGP_HEADER_LEN, n - BGP_HEADER_LEN, true, false, &info);
		assert_int_equal(info.action, BGP_UPDATE_OK);
		t.messages++;
		t.reach += info.n_reach;
		t.withdrawn += info.n_withdrawn;
		t.eor += info.eor != 0;
	}
	return t;
}

/* Starts an IPv4 session whose End-of-RIB has been sent. */
static void start_synced(struct bgp_rib *rib)
{
	bgp_rib_start(rib, BGP_FAMILY_V4);
	rib->eor = 0;
}

/*
 * Link bandwidth is encoded as an IEEE float, and its community is transitive only toward another
 * AS (draft-ietf-idr-link-bandwidth).
 */
static void test_link_bandwidth(void **state)
{
	static const uint8_t ebgp[] = {0xc0, 16, 8, 0x00, 0x04, 0xfc, 0x00, 0x48, 0xb7, 0x1b, 0x00};
	static const uint8_t ibgp[] = {0xc0, 16, 8, 0x40, 0x04, 0xfc, 0x00, 0x48, 0xb7, 0x1b, 0x00};
	struct bgp_route r = route("10.0.0.1/32", 0);

	(void)state;
	r.attrs.bandwidth = 375000;
	for (int is_ibgp = 0; is_ibgp < 2; is_ibgp++) {
		struct bgp_encoding encoding = enc;
		uint8_t out[BGP_MSG_MAX];
		struct bgp_update_info info;
		struct bgp_rib rib;

		encoding.ibgp = is_ibgp;
		bgp_rib_init(&rib);
		start_synced(&rib);
		bgp_rib_set(&rib, &r, 1);
		size_t n = bgp_rib_output(&rib, &encoding, T0, out);

		assert_non_null(memmem(out, n, is_ibgp ? ibgp : ebgp, sizeof(ebgp)));
		bgp_update_check(out + BGP_HEADER_LEN, n - BGP_HEADER_LEN, true, is_ibgp, &info);
		assert_int_equal(info.action, BGP_UPDATE_OK);
		r.attrs.bandwidth++; /* counts as an attribute change */
		bgp_rib_set(&rib, &r, 1);
		assert_int_equal(bgp_rib_pending(&rib), 1);
		r.attrs.bandwidth--;
		bgp_rib_fini(&rib);
	}
}

static void test_incremental_updates(void **state)
{
	struct bgp_route r[] = {route("10.0.0.1/32", 0), route("10.0.0.2/32", 0),
				route("2001:db8::1/128", 0)};
	struct bgp_rib rib;

	(void)state;
	bgp_rib_init(&rib);
	bgp_rib_start(&rib, BGP_FAMILY_V4 | BGP_FAMILY_V6);
	/* No End-of-RIB is sent before the routes have been set. */
	assert_int_equal(drain(&rib, T0).messages, 0);
	bgp_rib_set(&rib, r, 3);
	struct totals t = drain(&rib, T0);

	assert_int_equal(t.messages, 4);
	assert_int_equal(t.reach, 3);
	assert_int_equal(t.eor, 2);
	bgp_rib_set(&rib, r, 3);
	assert_int_equal(drain(&rib, T0).messages, 0);
	r[0].attrs.local_pref = 7;
	bgp_rib_set(&rib, r, 2);
	t = drain(&rib, T0);
	assert_int_equal(t.messages, 2);
	assert_int_equal(t.reach, 1);
	assert_int_equal(t.withdrawn, 1);
	/* A change that is reverted before the next output sends nothing. */
	bgp_rib_set(&rib, r, 0);
	bgp_rib_set(&rib, r, 2);
	assert_int_equal(drain(&rib, T0).messages, 0);
	assert_int_equal(rib.n_sent, 2);
	bgp_rib_resend(&rib, BGP_FAMILY_V6);
	assert_int_equal(drain(&rib, T0).messages, 0);
	bgp_rib_resend(&rib, BGP_FAMILY_V4);
	assert_int_equal(drain(&rib, T0).reach, 2);
	bgp_rib_fini(&rib);
}

static void test_order_of_routes_does_not_matter(void **state)
{
	const struct bgp_route r[] = {route("10.0.0.3/32", 0), route("10.0.0.1/32", 0),
				      route("10.0.0.2/32", 0)};
	const struct bgp_route reversed[] = {r[2], r[1], r[0]};
	struct bgp_rib rib;

	(void)state;
	bgp_rib_init(&rib);
	start_synced(&rib);
	bgp_rib_set(&rib, r, 3);
	assert_int_equal(drain(&rib, T0).reach, 3);
	bgp_rib_set(&rib, reversed, 3);
	assert_int_equal(drain(&rib, T0).messages, 0);
	bgp_rib_fini(&rib);
}

static void test_packing(void **state)
{
	enum { N = 10000 };
	struct bgp_route *r = xcalloc(N, sizeof(*r));
	struct ip first = {.family = IP_V4, .b = {10, 0, 0, 0}};
	struct bgp_rib rib;

	(void)state;
	for (size_t i = 0; i < N; i++) {
		struct ip ip;

		assert_true(ip_add(&first, i, &ip));
		r[i].prefix = prefix_of(&ip, 32);
		r[i].attrs.local_pref = i % 2; /* two sets of attributes, interleaved */
	}
	bgp_rib_init(&rib);
	bgp_rib_set(&rib, r, N);
	bgp_rib_start(&rib, BGP_FAMILY_V4);
	struct totals t = drain(&rib, T0);

	assert_int_equal(t.reach, N);
	assert_int_equal(t.messages, 2 * 7 + 1); /* 4096 octets hold about 800 /32s */
	bgp_rib_set(&rib, NULL, 0);
	t = drain(&rib, T0);
	assert_int_equal(t.withdrawn, N);
	assert_int_equal(t.messages, 13);
	drain(&rib, T0 + 60 * USEC_PER_SEC);
	bgp_rib_fini(&rib);
	free(r);
}

/* Advertisements and withdrawals are never delayed, even for a flapping prefix. */
static void test_routes_never_wait(void **state)
{
	struct bgp_route r = route("10.0.0.1/32", 0);
	struct bgp_rib rib;

	(void)state;
	bgp_rib_init(&rib);
	start_synced(&rib);
	for (usec_t now = T0; now < T0 + 100; now++) {
		bgp_rib_set(&rib, &r, 1);
		struct totals t = drain(&rib, now);

		assert_int_equal(t.messages, 1);
		assert_int_equal(t.reach, 1);
		bgp_rib_set(&rib, NULL, 0);
		t = drain(&rib, now);
		assert_int_equal(t.messages, 1);
		assert_int_equal(t.withdrawn, 1);
	}
	bgp_rib_fini(&rib);
}

/* A drain or a new next hop must reach the router at once. */
static void test_resending_never_waits(void **state)
{
	struct bgp_route r = route("10.0.0.1/32", 0);
	struct bgp_rib rib;

	(void)state;
	bgp_rib_init(&rib);
	start_synced(&rib);
	bgp_rib_set(&rib, &r, 1);
	for (size_t i = 0; i < 2 * BGP_PACE_BURST; i++) {
		bgp_rib_resend(&rib, BGP_FAMILY_V4);
		assert_int_equal(drain(&rib, T0).reach, 1);
	}
	bgp_rib_fini(&rib);
}

/* Attribute changes are coalesced, and a timer sends the latest value. */
static void test_attributes_are_paced(void **state)
{
	struct bgp_route r = route("10.0.0.1/32", 0);
	struct bgp_rib rib;
	size_t messages = 0;

	(void)state;
	bgp_rib_init(&rib);
	start_synced(&rib);
	for (usec_t t = 0; t < 10 * USEC_PER_SEC; t += 5 * USEC_PER_MSEC) {
		r.attrs.local_pref++;
		bgp_rib_set(&rib, &r, 1);
		messages += drain(&rib, T0 + t).messages;
	}
	/*
	 * Despite 2000 changes, the only UPDATEs are the first advertisement, a burst of
	 * BGP_PACE_BURST, and then one per second.
	 */
	assert_in_range(messages, 10, BGP_PACE_BURST + 11);
	assert_false(bgp_rib_is_synced(&rib));
	drain(&rib, bgp_rib_deadline(&rib));
	assert_true(bgp_rib_is_synced(&rib));
	bgp_rib_fini(&rib);
}

/* A pending attribute change delays neither withdrawal nor readvertisement. */
static void test_pacing_ends_with_the_route(void **state)
{
	struct bgp_route r = route("10.0.0.1/32", 0);
	struct bgp_rib rib;

	(void)state;
	bgp_rib_init(&rib);
	start_synced(&rib);
	for (size_t i = 0; i < 2 * BGP_PACE_BURST; i++) {
		r.attrs.local_pref++;
		bgp_rib_set(&rib, &r, 1);
		drain(&rib, T0);
	}
	assert_false(bgp_rib_is_synced(&rib));
	bgp_rib_set(&rib, NULL, 0);
	assert_int_equal(drain(&rib, T0).withdrawn, 1);
	bgp_rib_set(&rib, &r, 1);
	assert_int_equal(drain(&rib, T0).reach, 1);
	assert_true(bgp_rib_is_synced(&rib));
	bgp_rib_fini(&rib);
}

/* After random changes, a RIB built from the sent UPDATEs must equal the desired routes. */
static void test_peer_rib_converges(void **state)
{
	enum { PREFIXES = 64, STEPS = 3000 };
	bool want[PREFIXES] = {0}, have[PREFIXES] = {0};
	struct bgp_route routes[PREFIXES], desired[PREFIXES];
	struct bgp_rib rib;
	usec_t now = T0;

	(void)state;
	srand(7);
	bgp_rib_init(&rib);
	start_synced(&rib);
	for (int step = 0; step < STEPS; step++) {
		int k = rand() % PREFIXES;
		char text[32];
		uint8_t out[BGP_MSG_MAX];
		size_t n;

		snprintf(text, sizeof(text), "10.1.0.%d/32", k);
		struct bgp_route r = route(text, (uint32_t)(rand() % 3));

		want[k] = rand() % 2;
		routes[k] = r;
		n = 0;
		for (int i = 0; i < PREFIXES; i++)
			if (want[i])
				desired[n++] = routes[i];
		bgp_rib_set(&rib, desired, n);
		if (rand() % 50 == 0) {
			start_synced(&rib);
			memset(have, 0, sizeof(have));
		}
		now += rand() % (2 * (int)USEC_PER_SEC);
		while (rand() % 4 && (n = bgp_rib_output(&rib, &enc, now, out)) > 0) {
			size_t wlen = (size_t)out[19] << 8 | out[20];
			size_t alen = (size_t)out[21 + wlen] << 8 | out[22 + wlen];

			for (size_t i = 21; i < 21 + wlen; i += 5)
				have[out[i + 4]] = false;
			for (size_t i = 23 + wlen + alen; i < n; i += 5)
				have[out[i + 4]] = true;
		}
	}
	for (;;) {
		uint8_t out[BGP_MSG_MAX];
		size_t n = bgp_rib_output(&rib, &enc, now, out);

		if (n == 0) {
			if (bgp_rib_deadline(&rib) == USEC_NEVER)
				break;
			now = bgp_rib_deadline(&rib);
			continue;
		}
		size_t wlen = (size_t)out[19] << 8 | out[20];
		size_t alen = (size_t)out[21 + wlen] << 8 | out[22 + wlen];

		for (size_t i = 21; i < 21 + wlen; i += 5)
			have[out[i + 4]] = false;
		for (size_t i = 23 + wlen + alen; i < n; i += 5)
			have[out[i + 4]] = true;
	}
	assert_memory_equal(want, have, sizeof(want));
	bgp_rib_fini(&rib);
}

static void test_withdrawn_entries_are_freed(void **state)
{
	struct bgp_rib rib;
	usec_t now = T0;

	(void)state;
	bgp_rib_init(&rib);
	start_synced(&rib);
	for (int i = 0; i < 5000; i++) {
		char text[32];

		snprintf(text, sizeof(text), "10.2.%d.%d/32", i / 256, i % 256);
		struct bgp_route r = route(text, 0);

		bgp_rib_set(&rib, &r, 1);
		drain(&rib, now);
		bgp_rib_set(&rib, NULL, 0);
		drain(&rib, now);
		now += 100 * USEC_PER_MSEC;
	}
	assert_in_range(rib.n, 0, 100);
	bgp_rib_fini(&rib);
}

/* A paced IPv4 update is pending, so the search for IPv4 withdrawals reaches the IPv6 routes. */
static void test_each_withdrawal_has_one_family(void **state)
{
	struct bgp_route r[] = {route("10.0.0.1/32", 0), route("10.0.0.2/32", 0),
				route("2001:db8::/32", 0), route("2001:db8::1/128", 0)};
	struct bgp_rib rib;

	(void)state;
	bgp_rib_init(&rib);
	bgp_rib_start(&rib, BGP_FAMILY_V4 | BGP_FAMILY_V6);
	for (unsigned i = 0; i <= BGP_PACE_BURST; i++) {
		bgp_rib_set(&rib, r, ARRAY_SIZE(r));
		drain(&rib, T0);
		r[1].attrs.local_pref++;
	}
	bgp_rib_set(&rib, &r[1], 1);
	struct totals t = drain(&rib, T0);

	assert_int_equal(t.withdrawn, 3);
	assert_int_equal(t.messages, 2);
	assert_int_equal(bgp_rib_pending(&rib), 1);
	bgp_rib_fini(&rib);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_link_bandwidth),
		cmocka_unit_test(test_incremental_updates),
		cmocka_unit_test(test_order_of_routes_does_not_matter),
		cmocka_unit_test(test_packing),
		cmocka_unit_test(test_routes_never_wait),
		cmocka_unit_test(test_resending_never_waits),
		cmocka_unit_test(test_attributes_are_paced),
		cmocka_unit_test(test_pacing_ends_with_the_route),
		cmocka_unit_test(test_peer_rib_converges),
		cmocka_unit_test(test_withdrawn_entries_are_freed),
		cmocka_unit_test(test_each_withdrawal_has_one_family),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
