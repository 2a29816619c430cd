/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Gossip's defenses on the dialing and the accepting side of a stream, and across a restart of
 * either member.
 */
#include <string.h>

#include "metallb/xalloc.h"
#include "speaker/gossip/swim_private.h"
#include "tests/unit/support/helpers.h"

#define PORT 7946

static uint32_t seed = 1;
static const struct random_source source = {random_fill, &seed};

/* Returns the settings of member "a" or "b", with one key per letter of `keys`. */
static struct swim_config config(int side, const char *keys)
{
	struct swim_config cfg = swim_config_lan();

	strcpy(cfg.name, side ? "b" : "a");
	cfg.addr = ip_of(side ? "192.0.2.2" : "192.0.2.1");
	cfg.port = PORT;
	for (; *keys; keys++)
		assert_null(gsp_keyring_add(&cfg.keyring, (uint8_t[16]){(uint8_t)*keys}, 16));
	return cfg;
}

static struct swim *member(int side, const char *keys)
{
	struct swim_config cfg = config(side, keys);

	return swim_new(&cfg, &source, 0);
}

/* Discards all outputs and returns the number of those of `type`. */
static size_t count(struct swim *s, enum swim_output_type type)
{
	struct swim_output o;
	size_t n = 0;

	for (; swim_next_output(s, &o); buf_fini(&o.data))
		n += o.type == type;
	return n;
}

/* Returns the next connection request. The caller frees its data. */
static struct swim_output next_dial(struct swim *s)
{
	struct swim_output o;

	for (;; buf_fini(&o.data)) {
		assert_true(swim_next_output(s, &o));
		if (o.type == SWIM_OUT_DIAL)
			return o;
	}
}

static enum swim_stream_action accept_stream(struct swim *s, const struct buf *request,
					     unsigned busy, struct buf *reply)
{
	return swim_stream_accepted(s, 0, &(struct gsp_framing){0}, request->data, request->len,
				    busy, reply);
}

/* Makes `dialer` join `acceptor`. The reply goes to `receiver`, which joins at the same time. */
static void join_via(struct swim *dialer, struct swim *acceptor, struct swim *receiver)
{
	_cleanup_(buf_fini) struct buf reply = {0};
	struct swim_output o;

	swim_join(dialer, 0, &acceptor->cfg.addr, PORT);
	o = next_dial(dialer);
	accept_stream(acceptor, &o.data, 0, &reply);
	if (receiver != dialer) {
		buf_fini(&o.data);
		swim_join(receiver, 0, &acceptor->cfg.addr, PORT);
		o = next_dial(receiver);
	}
	swim_stream_response(receiver, 0, o.id, reply.data, reply.len, true);
	buf_fini(&o.data);
}

static void join(struct swim *dialer, struct swim *acceptor)
{
	join_via(dialer, acceptor, dialer);
}

static void deliver(struct swim *s, enum gsp_type type, const struct gsp_msg *m)
{
	_cleanup_(buf_fini) struct buf packet = {0};
	struct ip from = ip_of("192.0.2.9");

	gsp_encode(type, m, &packet);
	swim_recv_packet(s, 0, &from, PORT, packet.data, packet.len);
}

static void test_streams_are_authenticated(void **state)
{
	static const char *const keys[] = {"", "k", "l"};

	(void)state;
	for (unsigned i = 0; i < 9; i++) {
		const char *our_key = keys[i % 3], *key = keys[i / 3];
		struct swim *acceptor = member(0, our_key), *dialer = member(0, our_key);
		struct swim *outsider = member(1, key), *accomplice = member(0, key);

		join(outsider, acceptor);
		assert_int_equal(swim_member_is_usable(acceptor, "b"), key == our_key);
		join_via(accomplice, outsider, dialer);
		assert_int_equal(swim_member_is_usable(dialer, "b"), key == our_key);
		swim_free(acceptor);
		swim_free(dialer);
		swim_free(outsider);
		swim_free(accomplice);
	}
}

static void test_labeled_stream_gets_no_reply(void **state)
{
	_cleanup_(buf_fini) struct buf request = {0}, reply = {0};
	struct swim *acceptor = member(0, ""), *dialer = member(1, "");

	(void)state;
	swim_join(dialer, 0, &acceptor->cfg.addr, PORT);
	struct swim_output o = next_dial(dialer);

	buf_add(&request, (uint8_t[]){GSP_LABEL, 1, 'x'}, 3);
	buf_add(&request, o.data.data, o.data.len);
	assert_int_equal(accept_stream(acceptor, &request, 0, &reply), SWIM_STREAM_CLOSE);
	assert_true(reply.len == 0 && !swim_member_is_usable(acceptor, "b"));
	buf_fini(&o.data);
	swim_free(acceptor);
	swim_free(dialer);
}

static void test_incompatible_versions(void **state)
{
	(void)state;
	for (int side = 0; side < 2; side++) {
		struct swim_config cfg = config(1, "");

		memset(cfg.delegate_vsn, 1, sizeof(cfg.delegate_vsn));
		struct swim *s[] = {member(0, ""), swim_new(&cfg, &source, 0)};

		join(s[side], s[!side]);
		assert_false(swim_member_is_usable(s[0], "b") || swim_member_is_usable(s[1], "a"));
		swim_free(s[0]);
		swim_free(s[1]);
	}
}

/* A restarted member starts at incarnation 1, and must overtake whatever its peer recorded. */
static void test_restart(void **state)
{
	static const struct {
		enum gsp_type type;
		const char *from;
	} records[] = {{GSP_NACK, ""}, {GSP_SUSPECT, "a"}, {GSP_DEAD, "a"}, {GSP_DEAD, "b"}};

	(void)state;
	for (size_t i = 0; i < 2 * ARRAY_SIZE(records); i++) {
		struct swim *s[] = {member(0, ""), member(1, "")};
		struct gsp_msg m = {
			.node = swim_text("b"), .incarnation = 7, .from = swim_text("a")};
		struct swim_member b;

		deliver(s[1], GSP_SUSPECT, &m);
		join(s[0], s[1]);
		m.incarnation = 8;
		m.from = swim_text(records[i / 2].from);
		deliver(s[0], records[i / 2].type, &m);
		swim_free(s[1]);
		s[1] = member(1, "");
		join(s[i % 2], s[!(i % 2)]);
		join(s[i % 2], s[!(i % 2)]);
		/* Accusations against the previous process are now stale. */
		deliver(s[0], GSP_SUSPECT, &m);
		deliver(s[0], GSP_DEAD, &m);
		assert_true(swim_member_find(s[0], "b", &b));
		assert_true(b.state == GSP_ST_ALIVE && b.incarnation == 9);
		assert_true(swim_member_is_usable(s[1], "a"));
		swim_free(s[0]);
		swim_free(s[1]);
	}
}

/* A member may restart with another key, and this member may get another ring. */
static void test_known_keys_are_forgotten(void **state)
{
	struct swim *a = member(0, "lk"), *b = member(1, "lk");

	(void)state;
	swim_record_key(a, &b->cfg.addr, 1);
	assert_int_equal(swim_stream_key(a, &b->cfg.addr), 1);
	join(b, a);
	assert_int_equal(swim_stream_key(a, &b->cfg.addr), 0);
	swim_record_key(a, &b->cfg.addr, 1);
	swim_set_keyring(a, &b->cfg.keyring);
	assert_int_equal(swim_stream_key(a, &b->cfg.addr), 0);
	swim_free(a);
	swim_free(b);
}

/* A node that has taken over a member's IP must not keep that member alive. */
static void test_pings_name_their_target(void **state)
{
	static const char *const names[] = {"b", "c", "bb"};
	struct swim *b = member(1, "");

	(void)state;
	for (size_t i = 0; i < ARRAY_SIZE(names); i++) {
		_cleanup_(buf_fini) struct buf request = {0}, reply = {0};
		const struct gsp_msg ping = {.node = swim_text(names[i]), .seq_no = 5};

		deliver(b, GSP_PING, &ping);
		assert_int_equal(count(b, SWIM_OUT_PACKET), i == 0);
		gsp_encode(GSP_PING, &ping, &request);
		accept_stream(b, &request, 0, &reply);
		assert_int_equal(reply.len > 0, i == 0);
	}
	swim_free(b);
}

static void test_only_the_matching_ack_counts(void **state)
{
	static const struct {
		enum gsp_type type;
		uint32_t offset;
	} replies[] = {{GSP_ACK, 0}, {GSP_ACK, 1}, {GSP_NACK, 0}, {GSP_ERROR, 0}, {GSP_PING, 0}};
	const struct ip b = ip_of("192.0.2.2");

	(void)state;
	for (size_t i = 0; i < 2 * ARRAY_SIZE(replies); i++) {
		_cleanup_(buf_fini) struct buf reply = {0};
		struct swim *a = member(0, "");

		swim_ping(a, 0, "b", &b, PORT, true);
		struct swim_output o = next_dial(a);
		const struct gsp_msg m = {.seq_no = a->dials[0].seq_no + replies[i / 2].offset};

		gsp_encode(replies[i / 2].type, &m, &reply);
		if (i % 2)
			swim_stream_response(a, 0, o.id, reply.data, reply.len, true);
		else
			deliver(a, replies[i / 2].type, &m);
		assert_int_equal(count(a, SWIM_OUT_PINGED), i / 2 == 0);
		buf_fini(&o.data);
		swim_free(a);
	}
}

static void test_response_in_single_bytes(void **state)
{
	(void)state;
	for (int encrypted = 0; encrypted < 2; encrypted++) {
		_cleanup_(buf_fini) struct buf reply = {0};
		const char *key = encrypted ? "k" : "";
		struct swim *a = member(0, key), *b = member(1, key);

		swim_join(a, 0, &b->cfg.addr, PORT);
		struct swim_output o = next_dial(a);

		accept_stream(b, &o.data, 0, &reply);
		for (size_t len = 0; len <= reply.len; len++)
			assert_int_equal(swim_stream_response(a, 0, o.id, reply.data, len, false),
					 len < reply.len ? SWIM_STREAM_MORE : SWIM_STREAM_CLOSE);
		assert_true(swim_member_is_usable(a, "b"));
		buf_fini(&o.data);
		swim_free(a);
		swim_free(b);
	}
}

/* Starts a probe whose direct ping times out. Returns the ID of the TCP ping. */
static uint32_t probe_without_direct_ack(struct swim *s)
{
	swim_probe_start(s, s->probe.ends_at);
	swim_probe_tick(s, swim_probe_deadline(s));
	struct swim_output o = next_dial(s);

	buf_fini(&o.data);
	return o.id;
}

/* A relay's nack shows that the target is at fault, so this node does not slow down its probes. */
static void test_probe_results(void **state)
{
	static const struct {
		enum gsp_type type;
		uint32_t offset;
		enum gsp_state state;
		unsigned health_score;
	} cases[] = {
		{GSP_ACK, 0, GSP_ST_ALIVE, 0},
		{GSP_ACK, 1, GSP_ST_SUSPECT, 1},
		{GSP_NACK, 0, GSP_ST_SUSPECT, 0},
		{GSP_NACK, 1, GSP_ST_SUSPECT, 1},
	};
	struct swim_config third = config(1, "");

	(void)state;
	strcpy(third.name, "c");
	third.addr = ip_of("192.0.2.3");
	for (size_t i = 0; i < ARRAY_SIZE(cases); i++) {
		struct swim *a = member(0, ""), *b = member(1, ""),
			    *c = swim_new(&third, &source, 0);
		struct swim_member target;

		join(a, b);
		join(a, c);
		probe_without_direct_ack(a);
		deliver(a, cases[i].type,
			&(struct gsp_msg){.seq_no = a->probe.seq_no + cases[i].offset});
		swim_probe_tick(a, a->probe.ends_at);
		assert_true(swim_member_find(a, a->probe.target, &target));
		assert_int_equal(target.state, cases[i].state);
		/* A late ack does not count. */
		deliver(a, GSP_ACK, &(struct gsp_msg){.seq_no = a->probe.seq_no});
		assert_int_equal(swim_health_score(a), cases[i].health_score);
		swim_free(a);
		swim_free(b);
		swim_free(c);
	}
}

static void test_successful_probe_restores_health(void **state)
{
	struct swim *a = member(0, ""), *b = member(1, "");

	(void)state;
	join(a, b);
	swim_suspect(a, 0, "a");
	assert_int_equal(swim_health_score(a), 1);
	swim_probe_start(a, 0);
	deliver(a, GSP_ACK, &(struct gsp_msg){.seq_no = a->probe.seq_no});
	assert_int_equal(swim_health_score(a), 0);
	swim_free(a);
	swim_free(b);
}

static void test_blocked_udp_is_reported(void **state)
{
	struct swim *a = member(0, ""), *b = member(1, "");
	struct swim_member m;

	(void)state;
	join(a, b);
	for (int probes = 1; probes <= TCP_ONLY_MAX + 1; probes++) {
		_cleanup_(buf_fini) struct buf ack = {0};
		uint32_t id = probe_without_direct_ack(a);

		gsp_encode(GSP_ACK, &(struct gsp_msg){.seq_no = a->probe.seq_no}, &ack);
		swim_stream_response(a, a->probe.timeout_at, id, ack.data, ack.len, true);
		swim_probe_tick(a, a->probe.ends_at);
		assert_int_equal(count(a, SWIM_OUT_UPDATE), probes == TCP_ONLY_MAX);
		assert_true(swim_member_find(a, "b", &m) && m.state == GSP_ST_ALIVE);
		assert_int_equal(m.udp_blocked, probes >= TCP_ONLY_MAX);
	}
	probe_without_direct_ack(a);
	deliver(a, GSP_ACK, &(struct gsp_msg){.seq_no = a->probe.seq_no});
	assert_int_equal(count(a, SWIM_OUT_UPDATE), 1);
	assert_true(swim_member_find(a, "b", &m) && !m.udp_blocked);
	swim_free(a);
	swim_free(b);
}

static void test_limits(void **state)
{
	_cleanup_(buf_fini) struct buf reply = {0};
	struct swim *a = member(0, ""), *b = member(1, "");
	const struct gsp_msg relay = {.node = swim_text("c"), .target = {a->cfg.addr.b, 4}};
	struct ip target = b->cfg.addr;

	(void)state;
	swim_join(a, 0, &target, PORT);
	struct swim_output o = next_dial(a);

	assert_int_equal(accept_stream(b, &o.data, SWIM_STREAMS_MAX, &reply), SWIM_STREAM_CLOSE);
	assert_int_equal(accept_stream(b, &o.data, SWIM_STREAMS_MAX - 1, &reply),
			 SWIM_STREAM_REPLY);
	buf_fini(&o.data);
	for (int i = 0; i <= SWIM_RELAYS_MAX; i++)
		deliver(b, GSP_INDIRECT_PING, &relay);
	assert_int_equal(count(b, SWIM_OUT_PACKET), SWIM_RELAYS_MAX);
	/* Pings get one connection per node and half of all, so that joining remains possible. */
	for (int i = 0; i < 2 * DIALS_MAX; i++) {
		target.b[3] = (uint8_t)(10 + i / 2);
		swim_ping(a, 0, "c", &target, PORT, true);
		assert_int_equal(count(a, SWIM_OUT_DIAL), i % 2 == 0 && i < DIALS_MAX);
	}
	for (int i = 0; i < DIALS_MAX; i++)
		swim_join(a, 0, &target, PORT);
	assert_int_equal(count(a, SWIM_OUT_DIAL), DIALS_MAX / 2 - 1);
	swim_free(a);
	swim_free(b);
}

static void test_drained_output_queue_does_not_grow(void **state)
{
	struct swim *a = member(0, "");

	(void)state;
	for (int i = 0; i < 100; i++) {
		deliver(a, GSP_PING, &(struct gsp_msg){.node = swim_text("b")});
		assert_int_equal(count(a, SWIM_OUT_DROP), 1);
	}
	assert_true(a->cap_out < 100);
	swim_free(a);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_streams_are_authenticated),
		cmocka_unit_test(test_labeled_stream_gets_no_reply),
		cmocka_unit_test(test_incompatible_versions),
		cmocka_unit_test(test_restart),
		cmocka_unit_test(test_known_keys_are_forgotten),
		cmocka_unit_test(test_pings_name_their_target),
		cmocka_unit_test(test_only_the_matching_ack_counts),
		cmocka_unit_test(test_response_in_single_bytes),
		cmocka_unit_test(test_probe_results),
		cmocka_unit_test(test_successful_probe_restores_health),
		cmocka_unit_test(test_blocked_udp_is_reported),
		cmocka_unit_test(test_limits),
		cmocka_unit_test(test_drained_output_queue_does_not_grow),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
