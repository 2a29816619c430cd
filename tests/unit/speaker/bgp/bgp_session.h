/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A BGP router with one peer, for tests that act as both the remote router and the I/O layer.
 */
#ifndef TESTS_UNIT_SPEAKER_BGP_BGP_SESSION_H
#define TESTS_UNIT_SPEAKER_BGP_BGP_SESSION_H

#include "tests/unit/speaker/bgp/bgp_helpers.h"

#define SEC USEC_PER_SEC
#define T0  (1000 * SEC)

struct session {
	struct bgp_peer_config cfg; /* applied by configure() */
	struct bgp_open remote;     /* the remote router's OPEN */
	struct bgp_local local;
	struct bgp_router router;
	struct bgp_peer *peer;
	struct bgp_open sent_open; /* the last OPEN that expect_sent() saw */
	usec_t now;
};

static inline int session_setup(void **state)
{
	struct session *s = xcalloc(1, sizeof(*s));

	s->cfg = (struct bgp_peer_config){.name = "p",
					  .address = ip_of("192.0.2.2"),
					  .port = 179,
					  .local_asn = 65001,
					  .peer_asn = 65000,
					  .families = BOTH_FAMILIES,
					  .hold_s = 90,
					  .keepalive_s = 30,
					  .connect_s = 30,
					  .restart_s = 120};
	s->remote = (struct bgp_open){
		65000, 90, 0x0a010203, {.multiprotocol = true, .families = BOTH_FAMILIES}};
	s->local = (struct bgp_local){ip_of("192.0.2.1"), ip_of("192.0.2.9"), ip_of("2001:db8::9")};
	s->now = T0;
	bgp_router_init(&s->router, &no_random, "node1", true);
	*state = s;
	return 0;
}

static inline int session_teardown(void **state)
{
	struct session *s = *state;

	bgp_router_fini(&s->router);
	free(s);
	return 0;
}

#define SESSION_TEST(f) cmocka_unit_test_setup_teardown(f, session_setup, session_teardown)

static inline void configure(struct session *s)
{
	bgp_router_set_peers(&s->router, &s->cfg, 1, s->now);
	s->peer = s->router.peers[0];
}

/* Replaces the peer with a new one and discards all events. */
static inline void restart(struct session *s)
{
	bgp_router_set_peers(&s->router, NULL, 0, s->now);
	configure(s);
	s->router.shared.events.n = 0;
}

static inline void advance(struct session *s, usec_t by)
{
	s->now += by;
	bgp_router_tick(&s->router, s->now);
}

/* Checks and consumes the messages on a connection, such as "open keepalive update 6/2 close". */
static inline void expect_sent(struct session *s, size_t conn, const char *want)
{
	static const char *const names[] = {NULL, "open", "update", NULL, "keepalive"};
	_cleanup_(buf_fini) struct buf got = {0};
	struct bgp_conn *c = &s->peer->conn[conn];
	struct bgp_error e;
	uint8_t type;
	size_t len;

	while (c->tx.len > 0) {
		const uint8_t *m = (const uint8_t *)c->tx.data;

		assert_int_equal(bgp_frame_decode(m, c->tx.len, &type, &len, &e), BGP_FRAME_OK);
		if (type == BGP_OPEN)
			assert_true(bgp_open_decode(m + 19, len - 19, &s->sent_open, &e));
		if (type == BGP_NOTIFICATION)
			buf_printf(&got, " %u/%u", m[19], m[20]);
		else
			buf_printf(&got, " %s", names[type]);
		bgp_peer_sent(s->peer, conn, len, s->now);
	}
	if (c->want_close) {
		buf_add_str(&got, " close");
		bgp_peer_closed(s->peer, conn);
	}
	assert_string_equal(buf_str(&got) + (got.len > 0), want);
}

/* Checks and consumes the queued events, each formatted as "type: text\n". */
static inline void expect_events(struct session *s, const char *want)
{
	static const char *const names[] = {"up",       "down",    "failed",  "notice",
					    "neighbor", "drained", "rejected"};
	_cleanup_(buf_fini) struct buf got = {0};
	struct bgp_events *q = &s->router.shared.events;

	for (size_t i = 0; i < q->n; i++)
		buf_printf(&got, "%s: %s\n", names[q->items[i].type], q->items[i].text);
	q->n = 0;
	assert_string_equal(buf_str(&got), want);
}

static inline void receive(struct session *s, size_t conn, uint8_t type, const char *body)
{
	uint8_t data[HEX_MAX];
	_cleanup_free_ char *hex =
		xasprintf(MARKER "%04zx %02x %s", 19 + hex_decode(body, data), type, body);

	bgp_peer_recv(s->peer, conn, data, hex_decode(hex, data), s->now);
}

static inline void receive_open(struct session *s, size_t conn)
{
	uint8_t data[BGP_MSG_MAX];
	struct wr w = wr_init(data, sizeof(data));

	bgp_open_encode(&w, &s->remote);
	bgp_peer_recv(s->peer, conn, data, wr_len(&w), s->now);
}

/* Waits for the next connection attempt, which is then in progress. */
static inline void start_connecting(struct session *s)
{
	advance(s, bgp_router_deadline(&s->router) - s->now);
	assert_true(s->peer->conn[0].want_connect);
	s->peer->conn[0].want_connect = false;
	s->peer->conn[0].is_open = true;
}

/* Takes the outgoing connection to OpenSent. */
static inline void connect_out(struct session *s)
{
	start_connecting(s);
	bgp_peer_connected(s->peer, 0, &s->local, s->now);
	expect_sent(s, 0, "open");
}

static inline void establish(struct session *s)
{
	connect_out(s);
	receive_open(s, 0);
	expect_sent(s, 0, "keepalive");
	receive(s, 0, BGP_KEEPALIVE, "");
	assert_non_null(s->peer->up);
}

/* Sets one IPv4 and one IPv6 route. */
static inline void set_routes(struct session *s)
{
	const struct bgp_route routes[] = {{prefix_from("10.0.0.1/32")},
					   {prefix_from("fd00::1/128")}};
	struct err err;

	assert_true(bgp_router_set_routes(&s->router, "p", routes, 2, s->now, &err));
}

/* Starts a new peer with an established session that has sent its routes. */
static inline void restart_established(struct session *s)
{
	restart(s);
	set_routes(s);
	establish(s);
	expect_sent(s, 0, "update update update update"); /* two routes and two End-of-RIBs */
	s->router.shared.events.n = 0;
}

static inline struct bgp_peer_status status(const struct session *s)
{
	struct bgp_peer_status st;

	bgp_peer_get_status(s->peer, &st);
	return st;
}

#endif
