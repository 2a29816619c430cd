/* SPDX-License-Identifier: Apache-2.0 */
/*
 * BGP's defenses on connections that either side initiated, and across a restart of the router.
 */
#include "tests/unit/speaker/bgp/bgp_session.h"

#define ALL_ROUTES "update update update update" /* two routes and two End-of-RIBs */

/* Takes an incoming or the outgoing connection to OpenSent. Returns its index. */
static size_t open_connection(struct session *s, bool incoming)
{
	if (!incoming) {
		connect_out(s);
		return 0;
	}
	int conn = bgp_peer_accept(s->peer, &s->local, s->now);

	assert_true(conn > 0);
	expect_sent(s, (size_t)conn, "open");
	return (size_t)conn;
}

static size_t open_session(struct session *s, bool incoming, const char *routes)
{
	size_t conn = open_connection(s, incoming);

	receive_open(s, conn);
	expect_sent(s, conn, "keepalive");
	receive(s, conn, BGP_KEEPALIVE, "");
	expect_sent(s, conn, routes);
	assert_ptr_equal(s->peer->up, &s->peer->conn[conn]);
	return conn;
}

static size_t new_session(struct session *s, bool incoming)
{
	restart(s);
	set_routes(s);
	return open_session(s, incoming, ALL_ROUTES);
}

static void enable_graceful_restart(struct session *s)
{
	s->cfg.graceful_restart = s->remote.caps.gr = s->remote.caps.gr_notification = true;
}

/* What a host that is not the configured router might send first. */
static const struct {
	uint8_t type;
	const char *body, *reply;
} intrusions[] = {
	{BGP_OPEN, "04 fdea 005a 0a010203 00", "2/2 close"}, /* another AS */
	{BGP_OPEN, "03 fde8 005a 0a010203 00", "2/1 close"}, /* BGP-3 */
	{BGP_OPEN, "04 fde8 0002 0a010203 00", "2/6 close"}, /* a hold time of 2 s */
	{BGP_OPEN, "04 fde8 005a 00000000 00", "2/3 close"}, /* identifier 0 */
	{BGP_OPEN, "04 fde8 005a 0a010203 08 0206 0104 0019 0046", "2/7 close"}, /* only EVPN */
	{BGP_KEEPALIVE, "", "5/1 close"},
	{BGP_UPDATE, "0000 0000", "5/1 close"},
	{BGP_ROUTE_REFRESH, "0001 00 01", "5/1 close"},
	{9, "", "1/3 close"},
};

static void test_first_message_is_checked(void **state)
{
	struct session *s = *state;

	for (size_t i = 0; i < 2 * ARRAY_SIZE(intrusions); i++) {
		restart(s);
		size_t conn = open_connection(s, i % 2);

		receive(s, conn, intrusions[i / 2].type, intrusions[i / 2].body);
		expect_sent(s, conn, intrusions[i / 2].reply);
	}
}

/* Even with graceful restart, only a valid OPEN on a second connection ends the session. */
static void test_second_connection_is_isolated(void **state)
{
	struct session *s = *state;

	enable_graceful_restart(s);
	for (size_t i = 0; i < 2 * ARRAY_SIZE(intrusions); i++) {
		size_t up = new_session(s, i % 2), other = open_connection(s, true);

		receive(s, other, intrusions[i / 2].type, intrusions[i / 2].body);
		expect_sent(s, other, intrusions[i / 2].reply);
		other = open_connection(s, true);
		receive(s, other, BGP_NOTIFICATION, "06 02");
		expect_sent(s, up, "");
		assert_ptr_equal(s->peer->up, &s->peer->conn[up]);
	}
}

static void test_hold_timer(void **state)
{
	struct session *s = *state;

	for (int incoming = 0; incoming < 2; incoming++) {
		size_t conn;

		restart(s);
		conn = open_connection(s, incoming);
		advance(s, BGP_OPEN_TIMEOUT);
		expect_sent(s, conn, "4/0 close");
		conn = new_session(s, incoming);
		advance(s, 90 * SEC - 1);
		expect_sent(s, conn, "keepalive");
		advance(s, 1);
		expect_sent(s, conn, "4/0 close");
	}
}

/* A router that reconnects replaces its session only if both sides have graceful restart. */
static void test_router_reconnects(void **state)
{
	struct session *s = *state;

	for (unsigned bits = 0; bits < 8; bits++) {
		s->cfg.graceful_restart = bits & 1;
		s->remote.caps.gr = bits & 2;
		size_t old = new_session(s, bits & 4);

		s->remote.caps.gr = true; /* What the established session negotiated counts. */
		if ((bits & 3) == 3) {
			open_session(s, true, ALL_ROUTES);
			expect_sent(s, old, "close");
			continue;
		}
		size_t conn = open_connection(s, true);

		receive_open(s, conn);
		expect_sent(s, conn, "6/7 close");
		expect_sent(s, old, "");
	}
}

/* Nothing of the old session survives: a partial message, capabilities, or the sent routes. */
static void test_router_restarts(void **state)
{
	struct session *s = *state;
	const struct bgp_open before = s->remote;

	for (unsigned bits = 0; bits < 4; bits++) {
		s->remote = before;
		enable_graceful_restart(s);
		size_t conn = new_session(s, bits & 1);

		assert_true(s->sent_open.caps.gr_restarting);
		bgp_peer_recv(s->peer, conn, (const uint8_t *)"\xff\xff\xff", 3, s->now);
		bgp_peer_disconnected(s->peer, conn, 0, s->now);
		expect_sent(s, conn, "close");
		s->remote.caps =
			(struct bgp_caps){.multiprotocol = true, .families = BGP_FAMILY_V6};
		s->remote.hold_s = 9;
		conn = open_session(s, bits & 2, "update update");
		assert_false(s->sent_open.caps.gr_restarting); /* This side did not restart. */
		assert_true(status(s).hold_s == 9 && !status(s).graceful_restart);
		bgp_router_shutdown(&s->router, "", s->now);
		expect_sent(s, conn, "6/4 close");
	}
}

/* A NOTIFICATION would make the router delete the routes, and so would an early End-of-RIB. */
static void test_speaker_restarts(void **state)
{
	struct session *s = *state;

	enable_graceful_restart(s);
	for (int incoming = 0; incoming < 2; incoming++) {
		size_t conn = new_session(s, incoming);

		bgp_router_shutdown(&s->router, "", s->now);
		expect_sent(s, conn, "close");
		assert_int_equal(bgp_peer_accept(s->peer, &s->local, s->now), -1);
		restart(s);
		conn = open_session(s, incoming, "");
		set_routes(s);
		expect_sent(s, conn, ALL_ROUTES);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		SESSION_TEST(test_first_message_is_checked),
		SESSION_TEST(test_second_connection_is_isolated),
		SESSION_TEST(test_hold_timer),
		SESSION_TEST(test_router_reconnects),
		SESSION_TEST(test_router_restarts),
		SESSION_TEST(test_speaker_restarts),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
