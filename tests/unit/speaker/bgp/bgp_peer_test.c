/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Black-box tests of one BGP peer: draining, shutdown, fragmented messages and NOTIFICATION floods.
 * The test acts as both the remote router and the I/O layer, and records sent messages as a text
 * trace.
 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#include "metallb/xalloc.h"
#include "speaker/bgp/router.h"
#include "tests/unit/speaker/bgp/bgp_helpers.h"

#define T0   (1000 * USEC_PER_SEC)
#define WAIT (5 * USEC_PER_SEC)

struct fixture {
	struct bgp_router router;
	struct bgp_peer *peer;
	usec_t now;
	size_t connects;  /* connection attempts */
	struct buf trace; /* The sent messages as text, such as "open keepalive update eor". */
	struct buf wire;  /* sent bytes that are not yet parsed */
};

static const struct bgp_local local = {.addr = {.family = IP_V4, .b = {192, 0, 2, 1}}};

static const char *update_kind(const uint8_t *body, size_t len)
{
	static const uint8_t gshut[] = {0xFF, 0xFF, 0, 0};

	if (len == 4)
		return "eor";
	if (body[0] || body[1])
		return "withdraw";
	return memmem(body, len, gshut, sizeof(gshut)) ? "gshut" : "update";
}

static void read_wire(struct fixture *w)
{
	struct bgp_error e;
	size_t len;
	uint8_t type;

	while (bgp_frame_decode((const uint8_t *)w->wire.data, w->wire.len, &type, &len, &e) ==
	       BGP_FRAME_OK) {
		const uint8_t *body = (const uint8_t *)w->wire.data + BGP_HEADER_LEN;

		if (w->trace.len)
			buf_add_char(&w->trace, ' ');
		if (type == BGP_OPEN)
			buf_add_str(&w->trace, "open");
		else if (type == BGP_KEEPALIVE)
			buf_add_str(&w->trace, "keepalive");
		else if (type == BGP_UPDATE)
			buf_add_str(&w->trace, update_kind(body, len - BGP_HEADER_LEN));
		else
			buf_printf(&w->trace, "%u/%u", body[0], body[1]);
		buf_consume(&w->wire, len);
	}
}

/* Emulates the I/O layer: sends pending bytes, then closes and opens connections. */
static void sync_io(struct fixture *w)
{
	for (size_t i = 0; i < BGP_CONNS; i++) {
		struct bgp_conn *c = &w->peer->conn[i];

		for (size_t n; (n = c->tx.len) > 0;) {
			buf_add(&w->wire, c->tx.data, n);
			bgp_peer_sent(w->peer, i, n, w->now);
			read_wire(w);
		}
		if (c->want_close)
			bgp_peer_closed(w->peer, i);
		if (!c->want_connect)
			continue;
		c->want_connect = false;
		c->is_open = true;
		w->connects++;
		bgp_peer_connected(w->peer, i, &local, w->now);
		i--; /* Process this connection again to send the OPEN. */
	}
	w->router.shared.events.n = 0;
}

static void run_until(struct fixture *w, usec_t end)
{
	for (usec_t due; (due = bgp_router_deadline(&w->router)) <= end;) {
		w->now = due > w->now ? due : w->now;
		bgp_router_tick(&w->router, w->now);
		sync_io(w);
	}
	w->now = end;
}

/* Checks the messages sent since the last call. */
static void expect(struct fixture *w, const char *expected)
{
	assert_string_equal(buf_str(&w->trace), expected);
	buf_clear(&w->trace);
}

static void feed(struct fixture *w, const void *data, size_t len)
{
	if (w->peer->conn[0].is_open)
		bgp_peer_recv(w->peer, 0, data, len, w->now);
	sync_io(w);
}

/* Encodes an OPEN with the graceful restart capability, followed by a KEEPALIVE. */
static struct wr encode_handshake(uint8_t *buf, size_t size)
{
	struct wr w = wr_init(buf, size);
	struct bgp_open o = {
		.asn = 65000,
		.hold_s = 90,
		.id = 0x0A000001,
		.caps = {.multiprotocol = true,
			 .families = BGP_FAMILY_V4,
			 .as4 = true,
			 .asn4 = 65000,
			 .gr = true,
			 .gr_notification = true,
			 .gr_time_s = 120,
			 .gr_families = BGP_FAMILY_V4},
	};

	bgp_open_encode(&w, &o);
	bgp_keepalive_encode(&w);
	return w;
}

static struct fixture *fixture_new(bool gr)
{
	struct fixture *w = xcalloc(1, sizeof(*w));
	struct bgp_peer_config cfg = {
		.name = "p",
		.address = {.family = IP_V4, .b = {192, 0, 2, 2}},
		.port = 179,
		.local_asn = 65001,
		.peer_asn = 65000,
		.families = BGP_FAMILY_V4,
		.connect_s = 30,
		.graceful_restart = gr,
		.restart_s = 120,
	};

	w->now = T0;
	bgp_router_init(&w->router, &no_random, "node", true);
	bgp_router_set_peers(&w->router, &cfg, 1, w->now);
	w->peer = w->router.peers[0];
	return w;
}

static void fixture_free(struct fixture *w)
{
	bgp_router_fini(&w->router);
	buf_fini(&w->trace);
	buf_fini(&w->wire);
	free(w);
}

static void set_routes(struct fixture *w, size_t n)
{
	struct bgp_route r[2] = {0};
	struct err err;

	assert_true(prefix_parse("198.51.100.1/32", &r[0].prefix));
	assert_true(prefix_parse("198.51.100.2/32", &r[1].prefix));
	assert_true(bgp_router_set_routes(&w->router, "p", r, n, w->now, &err));
	sync_io(w);
}

static void establish(struct fixture *w)
{
	uint8_t buf[BGP_MSG_MAX];
	struct wr g = encode_handshake(buf, sizeof(buf));

	run_until(w, w->now + USEC_PER_SEC);
	feed(w, buf, wr_len(&g));
	assert_non_null(w->peer->up);
}

/* ---- connection refused ---- */

/* Events expire after an hour, so a persistent failure must be reported again. */
static void test_persistent_failure_is_reported_again(void **state)
{
	struct fixture *w = fixture_new(false);
	usec_t reported = 0, end = T0 + 3 * 3600 * USEC_PER_SEC;
	size_t n = 0;

	(void)state;
	while ((w->now = bgp_router_deadline(&w->router)) < end) {
		bgp_router_tick(&w->router, w->now);
		for (size_t i = 0; i < BGP_CONNS; i++) {
			if (!w->peer->conn[i].want_connect)
				continue;
			w->peer->conn[i].want_connect = false;
			bgp_peer_disconnected(w->peer, i, ECONNREFUSED, w->now);
			bgp_peer_closed(w->peer, i);
		}
		for (size_t i = 0; i < w->router.shared.events.n; i++, n++) {
			assert_true(n == 0 || w->now - reported >= 1800 * USEC_PER_SEC);
			assert_true(n == 0 || w->now - reported < 3000 * USEC_PER_SEC);
			reported = w->now;
		}
		w->router.shared.events.n = 0;
	}
	assert_in_range(n, 4, 6);
	fixture_free(w);
}

/* ---- draining routes ---- */

static void test_drain_keeps_the_session(void **state)
{
	struct fixture *w = fixture_new(true);

	(void)state;
	set_routes(w, 2);
	establish(w);
	expect(w, "open keepalive update eor");
	bgp_router_drain(&w->router, WAIT, false, "label", w->now);
	sync_io(w);
	expect(w, "gshut");
	set_routes(w, 1); /* Route changes are ignored during a drain. */
	run_until(w, w->now + WAIT - 1);
	expect(w, "");
	assert_false(bgp_router_is_drained(&w->router));
	run_until(w, w->now + 1);
	expect(w, "withdraw");
	assert_true(bgp_router_is_drained(&w->router));
	assert_non_null(w->peer->up);
	/* Draining is idempotent. Undraining advertises the routes again. */
	bgp_router_drain(&w->router, WAIT, false, "label", w->now);
	sync_io(w);
	expect(w, "");
	bgp_router_undrain(&w->router, w->now);
	set_routes(w, 2);
	expect(w, "update");
	fixture_free(w);
}

static void test_drain_closes_the_session(void **state)
{
	struct fixture *w = fixture_new(true);

	(void)state;
	set_routes(w, 2);
	establish(w);
	expect(w, "open keepalive update eor");
	bgp_router_drain(&w->router, WAIT, true, "removed", w->now);
	run_until(w, w->now + WAIT);
	/* A graceful restart helper keeps no routes after a NOTIFICATION. */
	expect(w, "gshut withdraw 6/2");
	assert_null(w->peer->up);
	run_until(w, w->now + 600 * USEC_PER_SEC);
	expect(w, "");
	bgp_router_undrain(&w->router, w->now);
	set_routes(w, 1);
	establish(w);
	expect(w, "open keepalive update eor");
	fixture_free(w);
}

static void test_drain_escalates_to_shutdown(void **state)
{
	struct fixture *w = fixture_new(false);

	(void)state;
	set_routes(w, 2);
	establish(w);
	expect(w, "open keepalive update eor");
	bgp_router_drain(&w->router, WAIT, false, "label", w->now);
	sync_io(w);
	bgp_router_drain(&w->router, WAIT, true, "removed", w->now);
	run_until(w, w->now + WAIT);
	expect(w, "gshut withdraw 6/2");
	bgp_router_undrain(&w->router, w->now);
	bgp_router_drain(&w->router, WAIT, false, "label", w->now);
	establish(w); /* without routes */
	expect(w, "open keepalive eor");
	bgp_router_drain(&w->router, WAIT, true, "removed", w->now);
	sync_io(w);
	expect(w, "6/2");
	assert_true(bgp_router_is_drained(&w->router));
	fixture_free(w);
}

static void test_drain_without_routes_is_immediate(void **state)
{
	struct fixture *w = fixture_new(false);

	(void)state;
	set_routes(w, 0);
	establish(w);
	expect(w, "open keepalive eor");
	bgp_router_drain(&w->router, WAIT, true, "removed", w->now);
	sync_io(w);
	expect(w, "6/2");
	fixture_free(w);
}

/* Reconfiguring a peer during a drain does not advertise the withdrawn routes again. */
static void test_reconfiguration_during_drain(void **state)
{
	struct fixture *w = fixture_new(false);
	struct bgp_peer_config cfg = w->peer->cfg;

	(void)state;
	cfg.name = "p";
	cfg.interface = cfg.vrf = cfg.password = cfg.unresolved = "";
	set_routes(w, 2);
	bgp_router_drain(&w->router, WAIT, false, "label", w->now);
	cfg.hold_s = 9;
	bgp_router_set_peers(&w->router, &cfg, 1, w->now);
	bgp_router_reap(&w->router);
	w->peer = w->router.peers[0];
	establish(w);
	expect(w, "open keepalive eor");
	fixture_free(w);
}

/*
 * The smaller hold time applies (RFC 4271, section 4.2). The router proposes 90 s and then stays
 * silent.
 */
static void test_the_smaller_hold_time_applies(void **state)
{
	static const struct {
		uint16_t configured_s, negotiated_s;
	} cases[] = {{9, 9}, {90, 90}, {240, 90}};

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct fixture *w = fixture_new(false);

		w->peer->cfg.hold_s = cases[i].configured_s;
		establish(w);
		run_until(w, w->now + cases[i].negotiated_s * USEC_PER_SEC - 1);
		assert_non_null(w->peer->up);
		run_until(w, w->now + 1);
		assert_null(w->peer->up);
		fixture_free(w);
	}
}

static void test_shutdown(void **state)
{
	(void)state;
	for (int drains = 0; drains < 2; drains++)
		for (int gr = 0; gr < 2; gr++) {
			static const char *const expected[2][2] = {{"6/4", ""},
								   {"gshut 6/2", "gshut 6/2"}};
			struct fixture *w = fixture_new(gr);

			set_routes(w, 2);
			establish(w);
			expect(w, "open keepalive update eor");
			if (drains)
				bgp_router_drain(&w->router, WAIT, true, "removed", w->now);
			bgp_router_shutdown(&w->router, "restart", w->now);
			sync_io(w);
			expect(w, expected[drains][gr]);
			fixture_free(w);
		}
}

/* ---- misbehaving routers ---- */

/* Splits an OPEN, KEEPALIVE, treat-as-withdraw UPDATE and NOTIFICATION at every offset. */
static void test_fragmented_messages(void **state)
{
	static const uint8_t no_attributes[] = {0, 0, 0, 0, 8, 10}; /* 10.0.0.0/8 */
	struct bgp_error e = {.code = BGP_ERR_CEASE, .subcode = BGP_CEASE_RESET};
	uint8_t buf[BGP_MSG_MAX];
	struct wr g = encode_handshake(buf, sizeof(buf));

	(void)state;
	for (size_t i = 0; i < BGP_MARKER_LEN; i++)
		wr_u8(&g, 0xFF);
	wr_u16(&g, BGP_HEADER_LEN + sizeof(no_attributes));
	wr_u8(&g, BGP_UPDATE);
	wr_bytes(&g, no_attributes, sizeof(no_attributes));
	bgp_notification_encode(&g, &e);
	for (size_t split = 0; split <= wr_len(&g); split++) {
		struct fixture *w = fixture_new(false);

		run_until(w, w->now + USEC_PER_SEC);
		feed(w, buf, split);
		for (size_t i = split; split % 2 && i < wr_len(&g); i++)
			feed(w, buf + i, 1);
		feed(w, buf + split, split % 2 ? 0 : wr_len(&g) - split);
		expect(w, "open keepalive");
		assert_int_equal(w->peer->counters.established, 1);
		assert_int_equal(w->peer->counters.updates_received, 1);
		assert_true(w->peer->notice_next > w->now); /* judged malformed */
		assert_int_equal(w->peer->counters.notifications_received, 1);
		assert_string_equal(w->peer->last_error,
				    "the peer sent NOTIFICATION Cease/Administrative Reset");
		fixture_free(w);
	}
}

/* A router that rejects every OPEN is retried with backoff and reported once. */
static void test_notification_flood(void **state)
{
	struct fixture *w = fixture_new(false);
	struct bgp_error e = {.code = BGP_ERR_CEASE, .subcode = BGP_CEASE_REJECTED};
	uint8_t buf[BGP_MSG_MAX];
	struct wr n = wr_init(buf, sizeof(buf));
	usec_t end = w->now + 600 * USEC_PER_SEC;
	size_t reported = 0;

	(void)state;
	for (size_t i = 0; i < 100; i++)
		bgp_notification_encode(&n, &e);
	while (w->now < end) {
		if (!w->peer->conn[0].is_open) {
			run_until(w, w->now + USEC_PER_SEC / 10);
			continue;
		}
		bgp_peer_recv(w->peer, 0, buf, wr_len(&n), w->now);
		reported += w->router.shared.events.n;
		sync_io(w);
	}
	assert_in_range(w->connects, 20, 60);
	assert_int_equal(reported, 1);
	assert_int_equal(w->peer->counters.notifications_received, w->connects);
	fixture_free(w);
}

/* ---- several peers ---- */

static struct bgp_peer_config other_peer(const char *name, uint8_t host)
{
	return (struct bgp_peer_config){
		.name = name,
		.address = {.family = IP_V4, .b = {192, 0, 2, host}},
		.port = 179,
		.local_asn = 65001,
		.peer_asn = 65000,
		.families = BGP_FAMILY_V4,
	};
}

/* Checks the last peer rejection event, formatted as "name: reason". */
static void expect_rejected(struct fixture *w, const char *text)
{
	const struct bgp_events *q = &w->router.shared.events;
	char got[2 * BGP_TEXT_MAX + 2] = "";

	for (size_t i = 0; i < q->n; i++)
		if (q->items[i].type == BGP_EVENT_REJECTED)
			snprintf(got, sizeof(got), "%s: %s", q->items[i].peer, q->items[i].text);
	assert_string_equal(got, text);
	w->router.shared.events.n = 0;
}

/* An invalid peer affects neither established sessions nor changes to other peers. */
static void test_invalid_peer_is_isolated(void **state)
{
	static const char password[] = "0123456789012345678901234567890123456789"
				       "01234567890123456789012345678901234567890";
	struct fixture *w = fixture_new(false);
	struct bgp_peer_config up = w->peer->cfg, bad[5], first = other_peer("a", 7);
	static const char *const why[] = {
		"bad: spec.peerAddress: fe80::1 is link-local; use spec.interface instead",
		("bad: spec.sourceAddress: 2001:db8::1 is not in the same address family as "
		 "peerAddress 192.0.2.9"),
		"bad: spec.password: exceeds the TCP MD5 limit of 80 bytes",
		"bad: spec.holdTime: must be 0s or at least 3s",
		"p: duplicate peer name",
	};

	(void)state;
	establish(w);
	up.name = "p";
	up.interface = up.vrf = up.password = up.unresolved = "";
	for (size_t i = 0; i < ARRAY_SIZE(bad); i++)
		bad[i] = other_peer(i < 4 ? "bad" : "p", 9);
	assert_true(ip_parse("fe80::1", &bad[0].address));
	assert_true(ip_parse("2001:db8::1", &bad[1].source));
	bad[2].password = password;
	bad[3].hold_s = 2;
	for (size_t i = 0; i < ARRAY_SIZE(bad); i++) {
		const struct bgp_peer_config set[] = {first, up, bad[i], other_peer("z", 8)};

		w->router.shared.events.n = 0;
		bgp_router_set_peers(&w->router, set, ARRAY_SIZE(set), w->now);
		expect_rejected(w, why[i]);
		assert_int_equal(w->router.n_peers, 3);
		assert_non_null(bgp_router_find(&w->router, "z"));
		/* Deleting a peer works while another peer is invalid. */
		bgp_router_set_peers(&w->router, &set[1], 2, w->now);
		assert_int_equal(w->router.n_peers, 1);
		assert_ptr_equal(w->router.peers[0], w->peer);
		assert_non_null(w->peer->up);
	}
	fixture_free(w);
}

/* A peer that becomes invalid is deconfigured until it is fixed. */
static void test_peer_becomes_invalid(void **state)
{
	struct fixture *w = fixture_new(false);
	struct bgp_peer_config set[] = {w->peer->cfg, other_peer("z", 8)};

	(void)state;
	establish(w);
	set[0].name = "p";
	set[0].interface = set[0].vrf = set[0].password = set[0].unresolved = "";
	bgp_router_set_peers(&w->router, set, 2, w->now);
	set[0].hold_s = 1;
	bgp_router_set_peers(&w->router, set, 2, w->now);
	assert_int_equal(w->router.n_peers, 1);
	assert_string_equal(w->router.peers[0]->cfg.name, "z");
	sync_io(w);
	expect(w, "open keepalive 6/3");
	set[0].hold_s = 0;
	bgp_router_set_peers(&w->router, set, 2, w->now);
	assert_int_equal(w->router.n_peers, 2);
	fixture_free(w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_persistent_failure_is_reported_again),
		cmocka_unit_test(test_drain_keeps_the_session),
		cmocka_unit_test(test_drain_closes_the_session),
		cmocka_unit_test(test_drain_escalates_to_shutdown),
		cmocka_unit_test(test_drain_without_routes_is_immediate),
		cmocka_unit_test(test_reconfiguration_during_drain),
		cmocka_unit_test(test_the_smaller_hold_time_applies),
		cmocka_unit_test(test_shutdown),
		cmocka_unit_test(test_fragmented_messages),
		cmocka_unit_test(test_notification_flood),
		cmocka_unit_test(test_invalid_peer_is_isolated),
		cmocka_unit_test(test_peer_becomes_invalid),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
