/* SPDX-License-Identifier: Apache-2.0 */
/*
 * When a peer leaves its session to another process or an older peer. The test plays the I/O layer;
 * bgp_io_test.c covers how the evidence is collected.
 */
#include "tests/unit/speaker/bgp/bgp_session.h"

static const struct bgp_foreign_connection daemon_session = {1, true}, other_session = {2, true},
					   no_session = {3, false};

static void check(struct session *s, const struct bgp_foreign_connection *foreign)
{
	bgp_peer_checked(s->peer, "", foreign, s->now);
}

static void check_after(struct session *s, usec_t delay,
			const struct bgp_foreign_connection *foreign)
{
	s->now += delay;
	check(s, foreign);
}

static void daemon_confirm(struct session *s)
{
	check(s, &daemon_session);
	check_after(s, BGP_FOREIGN_CONFIRM, &daemon_session);
	assert_true(bgp_peer_has_daemon(s->peer));
}

static bool will_connect(const struct session *s)
{
	return s->peer->conn[0].want_connect || bgp_router_deadline(&s->router) != USEC_NEVER;
}

static void test_no_connection_beside_a_foreign_session(void **state)
{
	struct session *s = *state;

	s->router.shared.started_at = s->now;
	configure(s);
	advance(s, BGP_RETRY_FIRST);
	assert_true(s->peer->conn[0].want_connect);
	for (usec_t end = s->now + 2 * BGP_FOREIGN_CONFIRM; s->now < end;) {
		check(s, &daemon_session);
		assert_false(will_connect(s));
		assert_int_equal(s->peer->check_at, s->now + BGP_CONFLICT_RECHECK);
		advance(s, BGP_CONFLICT_RECHECK);
	}
	assert_int_equal(bgp_peer_accept(s->peer, &s->local, s->now), -1);
#define TEXT(what)   "another process on the node has " what " 192.0.2.2 from the same source IP\n"
#define EVENTS(what) "failed: " TEXT(what) "neighbor: " TEXT(what)
	expect_events(s, EVENTS("a connection to") EVENTS("a BGP session with"));
#undef EVENTS
#undef TEXT
}

static void test_daemon_has_time_to_restart(void **state)
{
	struct session *s = *state;

	configure(s);
	daemon_confirm(s);
	check_after(s, SEC, NULL);
	check_after(s, BGP_FOREIGN_WAIT - 1, &other_session);
	check_after(s, SEC, NULL);
	usec_t end = s->now + BGP_FOREIGN_WAIT;

	/* Neither another program nor an edit of the peer changes the wait. */
	check_after(s, SEC, &no_session);
	s->cfg.hold_s = 180;
	configure(s);
	check_after(s, end - 1 - s->now, NULL);
	assert_false(will_connect(s));
	assert_non_null(strstr(s->peer->last_error, "may be restarting"));
	check_after(s, 1, NULL);
	assert_string_equal(s->peer->last_error, "");
	assert_int_equal(s->peer->check_at, USEC_NEVER);
	establish(s);
}

static void test_another_source_ip_ends_the_wait(void **state)
{
	struct session *s = *state;

	configure(s);
	daemon_confirm(s);
	s->cfg.source = ip_of("192.0.2.21");
	configure(s);
	check(s, NULL);
	establish(s);
}

static void test_another_interface_ends_the_wait(void **state)
{
	struct session *s = *state;
	const struct ip neighbor = ip_of("fe80::2");

	s->cfg.address = (struct ip){0};
	s->cfg.interface = "eth1";
	configure(s);
	bgp_peer_discovered(s->peer, &(struct bgp_discovered){neighbor, 1}, s->now);
	daemon_confirm(s);
	s->cfg.interface = "eth2";
	configure(s);
	bgp_peer_discovered(s->peer, &(struct bgp_discovered){neighbor, 2}, s->now);
	check(s, NULL);
	assert_true(will_connect(s));
}

static void test_predecessor_causes_no_wait(void **state)
{
	struct session *s = *state;

	s->router.shared.started_at = s->now;
	configure(s);
	check(s, &daemon_session);
	check_after(s, BGP_FOREIGN_CONFIRM - 1, &daemon_session);
	check_after(s, BGP_CONFLICT_RECHECK, NULL);
	assert_in_range(bgp_router_deadline(&s->router) - s->now, 0, BGP_RETRY_FIRST);
}

static void test_takeover_from_a_slow_daemon_causes_no_wait(void **state)
{
	struct session *s = *state;

	configure(s);
	bgp_router_take_over(&s->router);
	daemon_confirm(s);
	/* A daemon that has another reason to keep the session is not displaced. */
	check_after(s, 2 * BGP_FOREIGN_WAIT, &daemon_session);
	assert_true(!will_connect(s) && bgp_peer_has_daemon(s->peer));
	check_after(s, BGP_CONFLICT_RECHECK, NULL);
	assert_in_range(bgp_router_deadline(&s->router) - s->now, 0, BGP_RETRY_FIRST);
	assert_true(bgp_peer_is_taking_over(s->peer));
	establish(s);
	assert_false(bgp_peer_is_taking_over(s->peer));

	/* A later daemon has time to restart. */
	bgp_peer_disconnected(s->peer, 0, 0, s->now);
	daemon_confirm(s);
	check_after(s, SEC, NULL);
	assert_false(will_connect(s));
}

static void test_takeover_does_not_cover_later_peers(void **state)
{
	struct session *s = *state;

	bgp_router_take_over(&s->router);
	configure(s);
	daemon_confirm(s);
	check_after(s, SEC, NULL);
	assert_false(will_connect(s));
}

static void test_takeover_inherits_only_working_sessions(void **state)
{
	struct session *s = *state;

	configure(s);
	bgp_router_take_over(&s->router);
	check(s, &no_session);
	assert_false(bgp_peer_is_taking_over(s->peer));
}

static void test_session_that_is_older_than_the_peer(void **state)
{
	struct session *s = *state;

	s->now += BGP_FOREIGN_CONFIRM;
	configure(s);
	check(s, &daemon_session);
	assert_false(bgp_peer_has_daemon(s->peer));
	check_after(s, BGP_CONFLICT_RECHECK, &daemon_session);
	assert_true(bgp_peer_has_daemon(s->peer));
}

static void test_other_programs_cause_no_wait(void **state)
{
	struct session *s = *state;

	configure(s);
	check(s, &no_session);
	check_after(s, BGP_FOREIGN_WAIT, &no_session);
	for (int i = 0; i < 4; i++) { /* Short sessions do not add up. */
		const struct bgp_foreign_connection *c = i % 2 ? &daemon_session : &other_session;

		check_after(s, SEC, c);
		check_after(s, BGP_FOREIGN_CONFIRM - 1, c);
	}
	assert_false(will_connect(s) || bgp_peer_has_daemon(s->peer));
	check_after(s, SEC, NULL);
	establish(s);
}

static void test_established_session_is_never_closed(void **state)
{
	struct session *s = *state;

	s->cfg.expect_daemon = true;
	restart_established(s);
	for (int i = 0; i < 5; i++)
		check_after(s, BGP_FOREIGN_CONFIRM, &daemon_session);
	assert_non_null(s->peer->up);
	expect_events(s, "");
}

static void test_expected_daemon_returns(void **state)
{
	struct session *s = *state;

	s->cfg.expect_daemon = true;
	configure(s);
	check(s, NULL);
	assert_true(!will_connect(s) && bgp_peer_has_daemon(s->peer));
	check_after(s, BGP_FOREIGN_WAIT - 1, &daemon_session);
	assert_int_equal(s->peer->foreign.state, BGP_FOREIGN_CONNECTED);
}

static void test_expected_daemon_was_removed(void **state)
{
	struct session *s = *state;

	s->cfg.expect_daemon = true;
	configure(s);
	check(s, NULL);
	check_after(s, BGP_FOREIGN_WAIT - 1, NULL);
	assert_false(will_connect(s));
	check_after(s, 1, NULL);
	check_after(s, 0, NULL);
	assert_false(bgp_peer_has_daemon(s->peer));
	establish(s);
}

static void test_duplicate(void **state)
{
	struct session *s = *state;

	restart_established(s);
	bgp_peer_checked(s->peer, "old", NULL, s->now);
	expect_sent(s, 0, "6/4 close");
	assert_string_equal(s->peer->last_error, "the older BGPPeer old defines the same session");
	assert_false(will_connect(s));
	check(s, NULL);
	establish(s);
	expect_sent(s, 0, "update update update update");
}

static void test_reason_for_the_last_session_is_kept(void **state)
{
	static const struct {
		const char *notification;
		bool prefix_limit;
	} cases[] = {
		{"06 01 0001 01 00000001", true},
		{"06 09 06 01", true},
		{"06 09 06 02", false},
		{"06 09", false},
		{"03 01", false},
	};
	struct session *s = *state;

	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		restart_established(s);
		receive(s, 0, BGP_NOTIFICATION, cases[i].notification);
		expect_sent(s, 0, "close");
		connect_out(s);
		bgp_peer_disconnected(s->peer, 0, 0, s->now);
		expect_sent(s, 0, "close");
		assert_int_equal(s->peer->prefix_limit, cases[i].prefix_limit);
		assert_non_null(strstr(s->peer->down_reason, "the peer sent NOTIFICATION"));
		assert_null(strstr(s->peer->last_error, "neighbor"));
		establish(s);
		assert_true(!s->peer->prefix_limit && !*s->peer->down_reason);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		SESSION_TEST(test_no_connection_beside_a_foreign_session),
		SESSION_TEST(test_daemon_has_time_to_restart),
		SESSION_TEST(test_another_source_ip_ends_the_wait),
		SESSION_TEST(test_another_interface_ends_the_wait),
		SESSION_TEST(test_predecessor_causes_no_wait),
		SESSION_TEST(test_takeover_from_a_slow_daemon_causes_no_wait),
		SESSION_TEST(test_takeover_does_not_cover_later_peers),
		SESSION_TEST(test_takeover_inherits_only_working_sessions),
		SESSION_TEST(test_session_that_is_older_than_the_peer),
		SESSION_TEST(test_other_programs_cause_no_wait),
		SESSION_TEST(test_established_session_is_never_closed),
		SESSION_TEST(test_expected_daemon_returns),
		SESSION_TEST(test_expected_daemon_was_removed),
		SESSION_TEST(test_duplicate),
		SESSION_TEST(test_reason_for_the_last_session_is_kept),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
