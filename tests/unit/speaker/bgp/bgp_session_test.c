/* SPDX-License-Identifier: Apache-2.0 */
/*
 * One BGP session: OPEN checks, negotiation, collisions, received messages, BFD and error reports.
 */
#include <errno.h>

#include "tests/unit/speaker/bgp/bgp_session.h"

static void test_status_and_counters(void **state)
{
	struct session *s = *state;
	const struct bgp_counters want = {.opens_sent = 1,
					  .opens_received = 1,
					  .updates_sent = 4,
					  .updates_received = 1,
					  .keepalives_sent = 1,
					  .keepalives_received = 1,
					  .refresh_received = 1,
					  .notifications_sent = 1,
					  .total_sent = 7,
					  .total_received = 4,
					  .prefixes_received = 2,
					  .established = 1};
	struct bgp_peer_status st;

	configure(s);
	set_routes(s);
	st = status(s);
	assert_true(st.state == BGP_ST_IDLE && st.pending == 2 && st.announced == 0);
	assert_true(st.last_transition == T0 && !*st.ipv4_error && st.hold_s == 0);
	establish(s);
	expect_events(s, "up: established with AS 65000, 192.0.2.1 to 192.0.2.2\n");
	receive(s, 0, BGP_UPDATE, "0000 0012 40010100 400204 0201fde8 400304c0000202 080a 080b");
	receive(s, 0, BGP_ROUTE_REFRESH, "0003 00 01");
	st = status(s);
	assert_true(st.state == BGP_ST_ESTABLISHED && st.pending == 0 && st.announced == 2);
	assert_true(st.since == s->now && st.last_transition == s->now && st.peer_asn == 65000);
	assert_true(st.hold_s == 90 && st.keepalive_s == 30 && st.families == BOTH_FAMILIES);
	assert_true(!*st.last_error && !*st.ipv4_error && !*st.ipv6_error && !st.graceful_restart);
	bgp_peer_stop(s->peer, BGP_CEASE_SHUTDOWN, "bye", s->now);
	assert_true(s->peer->conn[0].notified);
	expect_sent(s, 0, "update update update update 6/2 close");
	assert_false(s->peer->conn[0].notified);
	expect_events(s, "down: bye\n");
	st = status(s);
	assert_true(st.pending == 2 && st.announced == 0);
	assert_string_equal(st.last_notification, "sent Cease/Administrative Shutdown: \"bye\"");
	assert_memory_equal(&st.counters, &want, sizeof(want));
	assert_int_equal(bgp_router_deadline(&s->router), USEC_NEVER);
}

#define SOURCE "; source address 192.0.2.1"

/* Checks the error of a connection that failed after the TCP handshake, or that there is none. */
static void expect_error(struct session *s, const char *cause)
{
	_cleanup_free_ char *want = xasprintf("%s%s", cause, *cause ? SOURCE : "");

	assert_string_equal(status(s).last_error, want);
}

static void test_own_open(void **state)
{
	struct session *s = *state;
	const struct bgp_caps *caps = &s->sent_open.caps;

	restart(s);
	connect_out(s);
	assert_true(s->sent_open.asn == 65001 && s->sent_open.hold_s == 90);
	assert_true(caps->families == BOTH_FAMILIES && caps->refresh);
	assert_true(caps->as4 && !caps->gr && !caps->v4_over_v6);

	s->cfg.graceful_restart = true;
	s->cfg.address = ip_of("2001:db8::2");
	restart(s);
	establish(s);
	assert_true(caps->gr_restarting && !caps->gr_notification && caps->v4_over_v6);
	assert_true(caps->gr_time_s == 120 && caps->gr_forwarding == BOTH_FAMILIES);

	/* Only the first session of a process sets the Restart State bit. */
	s->cfg.families = BGP_FAMILY_V6;
	configure(s);
	connect_out(s);
	assert_true(caps->gr && !caps->gr_restarting && !caps->gr_notification &&
		    !caps->v4_over_v6);
}

static uint32_t sent_id(struct session *s)
{
	restart(s);
	connect_out(s);
	return s->sent_open.id;
}

static void test_router_id(void **state)
{
	struct session *s = *state;

	s->local.addr = ip_of("1.2.3.4");
	assert_int_equal(sent_id(s), 0x01020304);
	s->local.addr = ip_of("2001:db8::1");
	assert_int_equal(sent_id(s), 0xc0000209);
	s->local.v4 = (struct ip){0};
	assert_int_equal(sent_id(s), 0x4025ef85); /* the CRC-32 of "node1" */
	assert_int_equal(bgp_router_id_of_name("123456789"), 0x2639f4cb);
	for (int i = 0; i < 2000; i++) {
		char name[16];

		snprintf(name, sizeof(name), "node%d", i);
		assert_in_range(bgp_router_id_of_name(name) >> 24, 1, 223);
		assert_int_not_equal(bgp_router_id_of_name(name) >> 24, 127);
	}
	s->cfg.router_id = 7;
	assert_int_equal(sent_id(s), 7);
}

static void test_open_checks(void **state)
{
	static const struct {
		enum bgp_dynamic dynamic;
		uint32_t asn, id;
		unsigned families;
		const char *sent, *error;
	} cases[] = {
		{BGP_DYNAMIC_NONE, 65000, 0x0b0d0f11, BGP_FAMILY_V4, "keepalive", ""},
		{BGP_DYNAMIC_NONE, 65002, 1, BGP_FAMILY_V4, "2/2 close",
		 "AS mismatch: the peer is in AS 65002, expected AS 65000 (spec.peerASN)"},
		{BGP_DYNAMIC_INTERNAL, 65001, 1, BGP_FAMILY_V4, "keepalive", ""},
		{BGP_DYNAMIC_INTERNAL, 65000, 1, BGP_FAMILY_V4, "2/2 close",
		 "AS mismatch: the peer is in AS 65000, expected the local AS 65001"},
		{BGP_DYNAMIC_EXTERNAL, 7, 1, BGP_FAMILY_V4, "keepalive", ""},
		{BGP_DYNAMIC_EXTERNAL, 65001, 1, BGP_FAMILY_V4, "2/2 close",
		 "AS mismatch: the peer is in AS 65001, expected an external AS"},
		{BGP_DYNAMIC_INTERNAL, 65001, 0x0b0d0f11, BGP_FAMILY_V4, "2/3 close",
		 "the peer uses the same BGP identifier 11.13.15.17 as this node"},
		{BGP_DYNAMIC_NONE, 65000, 1, BGP_FAMILY_V6, "2/7 close",
		 "the peer offers none of the address families enabled for this session (enabled: "
		 "IPv4)"},
		{BGP_DYNAMIC_NONE, 65000, 0, BGP_FAMILY_V4, "2/3 close",
		 "OPEN: BGP identifier 0.0.0.0 is invalid"},
	};
	struct session *s = *state;

	s->cfg.router_id = 0x0b0d0f11;
	s->cfg.families = BGP_FAMILY_V4;
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		s->cfg.dynamic = cases[i].dynamic;
		s->cfg.peer_asn = cases[i].dynamic ? 0 : 65000;
		s->remote.asn = cases[i].asn;
		s->remote.id = cases[i].id;
		s->remote.caps.families = cases[i].families;
		restart(s);
		connect_out(s);
		receive_open(s, 0);
		expect_sent(s, 0, cases[i].sent);
		expect_error(s, cases[i].error);
		assert_int_equal(s->peer->conn[0].fsm.notify.data_len, 0);
	}
}

static void test_next_hops(void **state)
{
	static const struct {
		const char *local;
		bool extended, bare; /* the peer has RFC 8950; the interface has no other address */
		const char *hop4, *hop6;
	} cases[] = {
		{"192.0.2.1", true, false, "192.0.2.1", "2001:db8::9"},
		{"192.0.2.1", false, true, "192.0.2.1", ""},
		{"2001:db8::1", true, false, "2001:db8::1", "2001:db8::1"},
		{"2001:db8::1", false, false, "192.0.2.9", "2001:db8::1"},
		{"2001:db8::1", false, true, "", "2001:db8::1"},
	};
	struct session *s = *state;
	const struct bgp_local full = s->local;
	char text[IP_STR_MAX];

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		s->local = cases[i].bare ? (struct bgp_local){0} : full;
		s->cfg.address = s->local.addr = ip_of(cases[i].local);
		s->remote.caps.v4_over_v6 = cases[i].extended;
		restart(s);
		set_routes(s);
		establish(s);
		assert_string_equal(ip_format(&s->peer->enc.next_hop[0], text), cases[i].hop4);
		assert_string_equal(ip_format(&s->peer->enc.next_hop[1], text), cases[i].hop6);
		assert_int_equal(!*status(s).ipv4_error, !!*cases[i].hop4);
		assert_int_equal(!*status(s).ipv6_error, !!*cases[i].hop6);
		assert_int_equal(status(s).pending, cases[i].bare);
		assert_int_equal(s->router.shared.events.n, 1 + cases[i].bare); /* with a notice */
	}
}

/* A family that is not negotiated needs no next hop, and is an error only if it is configured. */
static void test_one_family(void **state)
{
	struct session *s = *state;

	for (unsigned family = BGP_FAMILY_V4; family <= BGP_FAMILY_V6; family++) {
		bool v4 = family == BGP_FAMILY_V4;

		s->local = (struct bgp_local){ip_of(v4 ? "192.0.2.1" : "2001:db8::1")};
		for (int configured = 0; configured < 2; configured++) {
			s->cfg.families = configured ? BOTH_FAMILIES : family;
			s->remote.caps.families = configured ? family : BOTH_FAMILIES;
			restart(s);
			set_routes(s);
			establish(s);
			expect_sent(s, 0, "update update");
			assert_int_equal(s->router.shared.events.n, 1);
			assert_true(status(s).families == family && status(s).pending == 0);
			assert_string_equal(
				v4 ? status(s).ipv6_error : status(s).ipv4_error,
				configured ? "the router did not negotiate this address family"
					   : "");
		}
	}
}

/* A BFD failure sends a plain Cease, even if the router sets the N bit. */
static void test_graceful_restart_negotiation(void **state)
{
	struct session *s = *state;

	for (unsigned bits = 0; bits < 8; bits++) {
		s->cfg.graceful_restart = bits & 1;
		s->remote.caps.gr = bits & 2;
		s->remote.caps.gr_notification = bits & 4;
		restart_established(s);
		assert_int_equal(status(s).graceful_restart, (bits & 3) == 3);
		bgp_peer_bfd(s->peer, true, s->now);
		expect_sent(s, 0, "");
		bgp_peer_bfd(s->peer, false, s->now);
		expect_sent(s, 0, "6/10 close");
		expect_events(s, "down: BFD: the path to the peer is down\n");
	}
}

static void fail_connection(struct session *s, int error)
{
	start_connecting(s);
	bgp_peer_disconnected(s->peer, 0, error, s->now);
	expect_sent(s, 0, "close");
}

static void test_bfd_up_resets_the_backoff(void **state)
{
	struct session *s = *state;

	restart(s);
	for (int i = 0; i < 4; i++)
		fail_connection(s, ECONNREFUSED);
	bgp_peer_bfd(s->peer, false, s->now);
	assert_int_equal(bgp_router_deadline(&s->router), s->now + 4 * SEC);
	bgp_peer_bfd(s->peer, true, s->now);
	assert_int_equal(bgp_router_deadline(&s->router), s->now + SEC / 10);
	s->cfg.connect_s = 0; /* means one second */
	restart(s);
	for (int i = 0; i < 4; i++)
		fail_connection(s, ECONNREFUSED);
	assert_int_equal(bgp_router_deadline(&s->router), s->now + SEC);
}

/* ---- incoming connections ---- */

static size_t accept_in(struct session *s)
{
	int conn = bgp_peer_accept(s->peer, &s->local, s->now);

	assert_in_range(conn, 1, 2);
	expect_sent(s, (size_t)conn, "open");
	return (size_t)conn;
}

/* The connection from the side with the higher identifier, then ASN, survives. */
static void test_collisions(void **state)
{
	static const struct {
		uint32_t id, asn;
		size_t winner;
	} cases[] = {{6, 65002, 0}, {8, 65000, 1}, {7, 65000, 0}, {7, 65002, 1}};
	struct session *s = *state;

	s->cfg.router_id = 7;
	for (size_t i = 0; i < 2 * ARRAY_SIZE(cases); i++) {
		size_t first = i % 2, winner = cases[i / 2].winner;

		s->remote.id = cases[i / 2].id;
		s->remote.asn = s->cfg.peer_asn = cases[i / 2].asn;
		restart(s);
		connect_out(s);
		accept_in(s);
		receive_open(s, first);
		expect_sent(s, first, "keepalive");
		receive_open(s, 1 - first);
		expect_sent(s, 1 - winner, "6/7 close");
		expect_sent(s, winner, winner == first ? "" : "keepalive");
		expect_events(s, "");
		assert_int_equal(status(s).state, BGP_ST_OPENCONFIRM);
	}
}

static void test_incoming_connections(void **state)
{
	struct session *s = *state;

	restart(s);
	assert_int_equal(accept_in(s), 1);
	assert_int_equal(accept_in(s), 2);
	assert_int_equal(bgp_peer_accept(s->peer, &s->local, s->now), -1);
	assert_int_equal(status(s).counters.rejected, 1);
	assert_int_equal(bgp_router_deadline(&s->router), s->now + SEC / 10);
	receive_open(s, 1);
	/* OpenConfirm cancels the outgoing connection. The newer incoming connection wins. */
	assert_int_equal(bgp_router_deadline(&s->router), s->now + 30 * SEC);
	receive_open(s, 2);
	assert_int_equal(bgp_peer_accept(s->peer, &s->local, s->now), -1); /* 1 is still closing */
	expect_sent(s, 1, "keepalive 6/7 close");
	accept_in(s);
	receive(s, 2, BGP_KEEPALIVE, "");
	expect_sent(s, 1, "6/7 close");
	assert_int_equal(status(s).state, BGP_ST_ESTABLISHED);
	s->now += SEC; /* for the rate limit */
	/* A failed connection is not reported while the session is up. */
	bgp_peer_disconnected(s->peer, accept_in(s), 0, s->now);
	expect_events(s, "up: established with AS 65000, 192.0.2.1 to 192.0.2.2\n");
}

/* A new OPEN replaces an established session only with graceful restart. */
static void test_open_while_established(void **state)
{
	struct session *s = *state;

	s->remote.caps.gr = true;
	s->remote.id = UINT32_MAX;
	for (int gr = 0; gr < 2; gr++) {
		s->cfg.graceful_restart = gr;
		restart_established(s);
		receive_open(s, accept_in(s));
		expect_sent(s, 0, gr ? "close" : "");
		expect_sent(s, 1, gr ? "keepalive" : "6/7 close");
		expect_events(s, gr ? "down: the peer restarted and reconnected\n" : "");
	}
}

static int accept_all(struct session *s)
{
	int n = 0;

	for (; n < 100 && bgp_peer_accept(s->peer, &s->local, s->now) == 1; n++) {
		bgp_peer_disconnected(s->peer, 1, 0, s->now);
		bgp_peer_closed(s->peer, 1);
	}
	return n;
}

static void test_accept_rate_limit(void **state)
{
	struct session *s = *state;

	restart(s);
	assert_int_equal(accept_all(s), 5);
	s->now += SEC - 1;
	assert_int_equal(accept_all(s), 0);
	s->now += 1;
	assert_int_equal(accept_all(s), 1);
	s->now += 4 * SEC;
	assert_int_equal(accept_all(s), 4);
	s->now += 3 * SEC;
	accept_in(s);
	bgp_peer_disconnected(s->peer, 1, 0, s->now);
	bgp_peer_closed(s->peer, 1);
	s->now += 4 * SEC;
	assert_int_equal(accept_all(s), 5);
	s->now += SEC;
	bgp_peer_stop(s->peer, BGP_CEASE_SHUTDOWN, "", s->now);
	assert_int_equal(accept_all(s), 0);
}

/* ---- received messages ---- */

static void test_route_refresh_is_rate_limited(void **state)
{
	struct session *s = *state;

	restart_established(s);
	receive(s, 0, BGP_ROUTE_REFRESH, "0001 00 01");
	expect_sent(s, 0, "update");
	for (int i = 0; i < 2; i++) {
		receive(s, 0, BGP_ROUTE_REFRESH, "0001 00 01");
		receive(s, 0, BGP_ROUTE_REFRESH, "0002 00 01");
		assert_int_equal(bgp_router_deadline(&s->router), s->now + SEC);
		bgp_peer_tick(s->peer, s->now + SEC - 1);
		expect_sent(s, 0, "");
		advance(s, SEC);
		expect_sent(s, 0, "update update");
	}
	assert_true(bgp_router_deadline(&s->router) > s->now + SEC);
	s->now += SEC;
	receive(s, 0, BGP_ROUTE_REFRESH, "0002 00 01");
	expect_sent(s, 0, "update");
	assert_true(bgp_router_deadline(&s->router) > s->now + SEC);
}

static void test_malformed_updates(void **state)
{
	struct session *s = *state;

	restart_established(s);
	receive(s, 0, BGP_UPDATE, "0000 0000 080a");
	expect_events(s, "notice: UPDATE: ORIGIN is missing (treated as withdraw)\n");
	s->now += 10 * SEC - 1;
	receive(s, 0, BGP_UPDATE, "0000 0000 080a");
	s->now += 1;
	receive(s, 0, BGP_UPDATE, "0000 0004 40060100");
	expect_events(
		s,
		"notice: UPDATE: ATOMIC_AGGREGATE is malformed (4 octets) (attribute discarded)\n");
	assert_int_equal(status(s).counters.updates_received, 3);
	receive(s, 0, BGP_UPDATE, "0000 0000 21");
	expect_sent(s, 0, "3/10 close");
	connect_out(s);
	receive(s, 0, BGP_UPDATE, "0000 0000");
	expect_sent(s, 0, "5/1 close");
	expect_events(
		s,
		"down: UPDATE: a prefix is malformed\nfailed: unexpected message in OpenSent" SOURCE
		"\n");
}

static void test_received_notifications(void **state)
{
	static const char *const cases[][2] = {
		{"0202", "AS mismatch: the peer rejected the local AS 65001 (OPEN Message "
			 "Error/Bad Peer AS); check spec.myASN"},
		{"0201",
		 "the peer sent NOTIFICATION OPEN Message Error/Unsupported Version Number"},
		{"0602 04 1f207e7f",
		 "the peer sent NOTIFICATION Cease/Administrative Shutdown: \"? ~?\""},
		{"0602 01 61", "the peer sent NOTIFICATION Cease/Administrative Shutdown: \"a\""},
		{"0602 02 61", "the peer sent NOTIFICATION Cease/Administrative Shutdown"},
		{"0603 01 61", "the peer sent NOTIFICATION Cease/Peer De-configured"},
		{"0102 01 61",
		 "the peer sent NOTIFICATION Message Header Error/Bad Message Length"},
		{"0309 0602",
		 "the peer sent NOTIFICATION UPDATE Message Error/Optional Attribute Error"},
		{"0609 0202 01 61",
		 "the peer sent NOTIFICATION Cease/Hard Reset (OPEN Message Error/Bad Peer AS)"},
		{"0609 0602 02 61",
		 "the peer sent NOTIFICATION Cease/Hard Reset (Cease/Administrative Shutdown)"},
		{"0609 0400", "the peer sent NOTIFICATION Cease/Hard Reset (Hold Timer Expired)"},
	};
	struct session *s = *state;

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		restart(s);
		connect_out(s);
		receive(s, 0, BGP_NOTIFICATION, cases[i][0]);
		bgp_peer_disconnected(s->peer, 0, 0, s->now); /* does not replace the reason */
		expect_sent(s, 0, "close");
		expect_error(s, cases[i][1]);
	}
	assert_string_equal(status(s).last_notification,
			    "received Cease/Hard Reset (Hold Timer Expired)");
}

/* ---- error reports ---- */

#define NO_REPLY "no reply from 192.0.2.2 port 179: down, filtered, or "
#define NO_ARP   "192.0.2.2 is unreachable (no ARP or NDP reply, or an ICMP error)"
#define TTL_1    "; the TTL is 1, so a peer behind a router needs spec.ebgpMultiHop"
#define GTSM_OFF "; a peer with TTL security needs spec.ttlSecurityHops"
#define GTSM_ON  "; the peer must enable TTL security and be within spec.ttlSecurityHops"

static void test_connection_errors(void **state)
{
	static const struct {
		int error;
		uint8_t ttl, min_ttl;
		const char *password, *text;
	} cases[] = {
		{ECONNREFUSED, 0, 0, "",
		 "connection refused by 192.0.2.2 port 179: BGP is not listening, or a firewall "
		 "rejects it"},
		{EHOSTUNREACH, 0, 0, "", NO_ARP},
		{EHOSTUNREACH, 1, 0, "", NO_ARP TTL_1},
		{ENETUNREACH, 0, 0, "",
		 "no route to 192.0.2.2: Network is unreachable; check spec.peerAddress"},
		{EADDRNOTAVAIL, 0, 0, "", "source address 192.0.2.7 is not on this node"},
		{ENODEV, 0, 0, "", "interface red is not on this node"},
		{ETIMEDOUT, 255, 0, "", NO_REPLY "the peer requires an MD5 password"},
		{ETIMEDOUT, 255, 255, "a", NO_REPLY "an MD5 password mismatch" GTSM_ON},
		{ETIMEDOUT, 1, 0, "a\n",
		 NO_REPLY
		 "an MD5 mismatch: the configured password contains a newline" TTL_1 GTSM_OFF},
		{0, 0, 0, "", "192.0.2.2 closed the connection in state Connect"},
		{EACCES, 0, 0, "", "connection to 192.0.2.2 failed: Permission denied"},
	};
	struct session *s = *state;

	s->cfg.vrf = "red";
	s->cfg.source = ip_of("192.0.2.7");
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		s->cfg.ttl = cases[i].ttl;
		s->cfg.min_ttl = cases[i].min_ttl;
		s->cfg.password = cases[i].password;
		restart(s);
		fail_connection(s, cases[i].error);
		assert_string_equal(status(s).last_error, cases[i].text);
	}
	connect_out(s);
	bgp_peer_disconnected(s->peer, 0, ECONNRESET, s->now);
	assert_string_equal(status(s).last_error,
			    "192.0.2.2 closed the connection in state OpenSent: this node may not "
			    "be configured as its neighbor" SOURCE);
	s->cfg.source = (struct ip){0};
	restart(s);
	fail_connection(s, EADDRNOTAVAIL);
	assert_string_equal(status(s).last_error,
			    "this node has no usable source address for 192.0.2.2");
}

/* BIRD closes the connections that follow a rejected OPEN without giving a reason. */
static void test_later_errors_keep_the_cause(void **state)
{
	struct session *s = *state;

	for (int is_sent = 0; is_sent < 2; is_sent++) {
		restart(s);
		connect_out(s);
		s->remote.asn++;
		if (is_sent)
			receive_open(s, 0);
		else
			receive(s, 0, BGP_NOTIFICATION, "0202");
		expect_sent(s, 0, is_sent ? "2/2 close" : "close");
		connect_out(s);
		bgp_peer_disconnected(s->peer, 0, 0, s->now);
		assert_memory_equal(status(s).last_error, "AS mismatch", 11);
		assert_string_equal(strstr(status(s).last_error, "; last attempt"),
				    "; last attempt: 192.0.2.2 closed the connection in state "
				    "OpenSent" SOURCE);
	}
}

/* Checks that the connection fails after exactly `seconds`. */
static void expect_timeout(struct session *s, int seconds, const char *sent, const char *event)
{
	s->router.shared.events.n = 0;
	advance(s, seconds * SEC - 1);
	expect_events(s, "");
	advance(s, 1);
	expect_sent(s, 0, sent);
	expect_events(s, event);
}

static void test_timeouts(void **state)
{
	struct session *s = *state;

	restart(s);
	start_connecting(s);
	expect_timeout(s, 10, "close",
		       "failed: " NO_REPLY "the peer requires an MD5 password" GTSM_OFF "\n");
	restart(s);
	connect_out(s);
	expect_timeout(s, 60, "4/0 close",
		       "failed: the peer sent no OPEN within 60 s" GTSM_OFF SOURCE "\n");
	connect_out(s);
	receive_open(s, 0);
	expect_timeout(s, 90, "keepalive keepalive 4/0 close",
		       "failed: the peer did not confirm the OPEN within 90 s" GTSM_OFF SOURCE
		       "\n");
	establish(s);
	expect_timeout(s, 90, "keepalive 4/0 close",
		       "down: hold timer expired: no message from the peer for 90 s\n");
	start_connecting(s); /* The settings have worked, so no hint blames them. */
	expect_timeout(s, 10, "close",
		       "failed: no reply from 192.0.2.2 port 179: down, filtered" SOURCE "\n");
}

static void test_configured_keepalive_interval(void **state)
{
	struct session *s = *state;

	s->cfg.keepalive_s = 5;
	restart_established(s);
	advance(s, 5 * SEC);
	expect_sent(s, 0, "keepalive");
}

/* The same error is not reported again until 30 minutes have passed. */
static void test_repeated_errors(void **state)
{
	struct session *s = *state;

	restart(s);
	start_connecting(s);
	usec_t down = s->now;

	bgp_peer_disconnected(s->peer, 0, EACCES, s->now);
	expect_sent(s, 0, "close");
	for (size_t i = 0; i < 2; i++) {
		start_connecting(s);
		bgp_peer_disconnected(s->peer, 0, EACCES, down + 1800 * SEC - 1 + (usec_t)i);
		expect_sent(s, 0, "close");
		assert_int_equal(s->router.shared.events.n, 1 + i);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		SESSION_TEST(test_status_and_counters),
		SESSION_TEST(test_own_open),
		SESSION_TEST(test_router_id),
		SESSION_TEST(test_open_checks),
		SESSION_TEST(test_next_hops),
		SESSION_TEST(test_one_family),
		SESSION_TEST(test_graceful_restart_negotiation),
		SESSION_TEST(test_bfd_up_resets_the_backoff),
		SESSION_TEST(test_collisions),
		SESSION_TEST(test_incoming_connections),
		SESSION_TEST(test_open_while_established),
		SESSION_TEST(test_accept_rate_limit),
		SESSION_TEST(test_route_refresh_is_rate_limited),
		SESSION_TEST(test_malformed_updates),
		SESSION_TEST(test_received_notifications),
		SESSION_TEST(test_connection_errors),
		SESSION_TEST(test_later_errors_keep_the_cause),
		SESSION_TEST(test_timeouts),
		SESSION_TEST(test_configured_keepalive_interval),
		SESSION_TEST(test_repeated_errors),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
