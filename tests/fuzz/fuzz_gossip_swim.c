/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Fuzzes the SWIM engine with packets, streams and timer ticks. The local member must stay alive
 * until it leaves, state must be bounded, and the deadline must not move backward.
 *
 * Each step is an opcode byte, a size or time byte, and a message. Every input runs twice: without
 * a key, and with a key and messages that the target encrypts.
 */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "metallb/xalloc.h"
#include "speaker/gossip/swim.h"

#define STEPS_MAX 200
#define TICKS_MAX 50

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static void fill(void *user, void *p, size_t n)
{
	uint32_t *seed = user;

	for (size_t i = 0; i < n; i++) {
		*seed = *seed * 1664525 + 1013904223;
		((uint8_t *)p)[i] = (uint8_t)(*seed >> 24);
	}
}

static void require(bool condition)
{
	if (!condition)
		abort();
}

struct run {
	struct swim *swim;
	struct swim_config cfg;
	struct random_source random;
	usec_t now;
	uint32_t dial, ping; /* the latest connection and the latest ping's sequence number */
	bool leaving;
};

static const struct ip peer = {IP_V4, {10, 0, 0, 2}};

static void on_sent(void *user, const uint8_t *msg, size_t len)
{
	struct rd r = rd_init(msg, len);
	struct gsp_msg m;

	if (rd_u8(&r) != GSP_PING)
		return;
	require(!gsp_decode(GSP_PING, &r, &m));
	((struct run *)user)->ping = m.seq_no;
}

/* The engine's own packets must be encrypted and well-formed. */
static void packet_inspect(struct run *run, const struct buf *packet)
{
	_cleanup_(buf_fini) struct buf plain = {0};

	if (run->cfg.keyring.n)
		require(!gsp_open(&run->cfg.keyring, packet->data, packet->len, "", 0, &plain,
				  NULL));
	else
		buf_add(&plain, packet->data, packet->len);
	require(!gsp_unpack((const uint8_t *)plain.data, plain.len, on_sent, run));
}

static void drain_outputs(struct run *run)
{
	struct swim_output o;

	while (swim_next_output(run->swim, &o)) {
		if (o.type == SWIM_OUT_DIAL)
			run->dial = o.id;
		if (o.type == SWIM_OUT_PACKET)
			packet_inspect(run, &o.data);
		if (o.type == SWIM_OUT_DROP)
			require(o.reason != NULL);
		buf_fini(&o.data);
	}
}

static void check(const struct swim *s, bool leaving)
{
	struct swim_member m;
	size_t n = 0;

	while (swim_member_at(s, n, &m)) {
		require(m.name[0] && strlen(m.name) <= SWIM_NAME_MAX);
		n++;
	}
	require(n <= SWIM_MEMBERS_MAX);
	require(swim_health_score(s) < 8);
	if (leaving)
		return;
	require(swim_member_find(s, "self", &m) && m.state == GSP_ST_ALIVE && m.addr.b[3] == 1);
}

static void tick_until(struct run *run)
{
	for (int i = 0; i < TICKS_MAX && swim_deadline(run->swim) <= run->now; i++) {
		usec_t due = swim_deadline(run->swim);

		swim_tick(run->swim, due);
		require(swim_deadline(run->swim) >= due);
		drain_outputs(run);
	}
}

static void stream_in(struct swim *s, usec_t now, const uint8_t *p, size_t n, unsigned busy)
{
	struct gsp_framing framing = {0};
	struct buf reply = {0};

	for (size_t part = n / 3; part > 0 && part < n; part += n / 3)
		if (swim_stream_accepted(s, now, &framing, p, part, busy, &reply) !=
		    SWIM_STREAM_MORE) {
			buf_fini(&reply);
			return;
		}
	swim_stream_accepted(s, now, &framing, p, n, busy, &reply);
	require(reply.len <= GSP_STREAM_MAX);
	buf_fini(&reply);
}

/* Appends a message as a peer sends it. The peer uses the older of the two keys. */
static void seal(const struct run *run, bool stream, const void *msg, size_t n, struct buf *out)
{
	uint8_t head[5] = {0};
	struct wr w = wr_init(head, sizeof(head));

	if (run->cfg.keyring.n == 0) {
		buf_add(out, msg, n);
		return;
	}
	if (stream) {
		wr_u8(&w, GSP_ENCRYPT);
		wr_u32(&w, (uint32_t)(n + GSP_SEAL_OVERHEAD_V1));
	}
	buf_add(out, head, wr_len(&w));
	require(gsp_seal(&run->cfg.keyring.keys[1], 1, &run->random, msg, n, head, wr_len(&w),
			 out));
}

static void message_in(struct run *run, uint8_t opcode, const void *msg, size_t n)
{
	_cleanup_(buf_fini) struct buf sealed = {0};

	seal(run, (opcode & 7) >= 2, msg, n, &sealed);
	/* An exact copy lets the sanitizer detect a read past the end. */
	_cleanup_free_ uint8_t *p = memcpy(xmalloc(sealed.len), buf_str(&sealed), sealed.len);

	if ((opcode & 7) < 2)
		swim_recv_packet(run->swim, run->now, &peer, run->cfg.port, p, sealed.len);
	else if ((opcode & 7) == 2)
		stream_in(run->swim, run->now, p, sealed.len, opcode >> 3);
	else
		swim_stream_response(run->swim, run->now, run->dial, p, sealed.len, opcode & 8);
}

/* Runs a step that needs values which the fuzzer cannot guess. */
static void command(struct run *run, uint8_t arg)
{
	_cleanup_(buf_fini) struct buf reply = {0};

	if (arg == 0xff) {
		swim_leave(run->swim, run->now);
		run->leaving = true;
	} else if (arg & 4) {
		swim_ping(run->swim, run->now, "b", &peer, run->cfg.port, arg & 1);
	} else {
		gsp_encode(arg & 1 ? GSP_NACK : GSP_ACK, &(struct gsp_msg){.seq_no = run->ping},
			   &reply);
		message_in(run, arg & 2 ? 3 : 0, reply.data, reply.len);
	}
}

/* Returns how many bytes of `rest` the step has used. */
static size_t step(struct run *run, uint8_t opcode, uint8_t arg, const uint8_t *rest, size_t len)
{
	switch (opcode & 7) {
	case 4:
		swim_join(run->swim, run->now, &peer, run->cfg.port);
		return 0;
	case 5:
		swim_send_failed(run->swim, run->now, &peer, run->cfg.port);
		return 0;
	case 6:
		command(run, arg);
		return 0;
	case 7:
		run->now += arg * 50 * USEC_PER_MSEC;
		tick_until(run);
		return 0;
	default:
		len = arg < len ? arg : len;
		message_in(run, opcode, rest, len);
		return len;
	}
}

static void run_input(const uint8_t *data, size_t len, const struct gsp_keyring *keys)
{
	uint32_t seed = 7;
	struct run run = {
		.cfg = swim_config_lan(), .random = {fill, &seed}, .now = 1000 * USEC_PER_SEC};

	strcpy(run.cfg.name, "self");
	run.cfg.addr = (struct ip){IP_V4, {10, 0, 0, 1}};
	run.cfg.port = GOSSIP_DEFAULT_PORT;
	run.cfg.keyring = *keys;
	run.swim = swim_new(&run.cfg, &run.random, run.now);
	for (int i = 0; i < STEPS_MAX && len >= 2; i++) {
		size_t used = 2 + step(&run, data[0], data[1], data + 2, len - 2);

		drain_outputs(&run);
		check(run.swim, run.leaving);
		data += used;
		len -= used;
	}
	swim_free(run.swim);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	run_input(data, len, &(struct gsp_keyring){0});
	run_input(data, len,
		  &(struct gsp_keyring){{{"0123456789abcdef", 16}, {"fedcba9876543210", 16}}, 2});
	return 0;
}
