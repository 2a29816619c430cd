/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Gossip over TCP: push/pull (full state synchronization) and TCP pings.
 *
 * A stream carries one message in each direction. From the outside in, its layers are: the label
 * header (requests only), GSP_ENCRYPT and a length (if encrypted), an optional compress message,
 * and the message itself.
 */
#include <assert.h>

#include "metallb/xalloc.h"
#include "speaker/gossip/swim_private.h"

/* ---- writing ---- */

/* Compresses `msg` and encrypts it with the key at index `key`, as configured. */
static void wrap(struct swim *s, const struct buf *msg, size_t key, struct buf *out)
{
	_cleanup_(buf_fini) struct buf packed = {0}, sealed = {0};
	const struct buf *plain = msg;

	if (s->cfg.compression) {
		gsp_compress(msg->data, msg->len, &packed);
		plain = &packed;
	}
	if (s->cfg.keyring.n && s->cfg.verify_outgoing) {
		uint8_t head[5];
		struct wr w = wr_init(head, sizeof(head));

		wr_u8(&w, GSP_ENCRYPT);
		wr_u32(&w, (uint32_t)(plain->len + GSP_SEAL_OVERHEAD_V1));
		if (gsp_seal(&s->cfg.keyring.keys[key], 1, s->random, plain->data, plain->len, head,
			     sizeof(head), &sealed)) {
			buf_add(out, head, sizeof(head));
			buf_add(out, sealed.data, sealed.len);
		}
	} else {
		buf_add(out, plain->data, plain->len);
	}
}

static void encode_push_pull(const struct swim *s, bool join, struct buf *out)
{
	struct gsp_msg m = {.join = join, .nodes = (int64_t)s->n_members};

	gsp_encode(GSP_PUSH_PULL, &m, out);
	for (size_t i = 0; i < s->n_members; i++) {
		swim_describe(s->members[i], &m);
		gsp_encode_node_state(&m, out);
	}
}

static void dial_send(struct swim *s, struct dial *d, const struct buf *msg)
{
	struct swim_output *o = swim_add_output(s, SWIM_OUT_DIAL);

	o->addr = d->addr;
	o->port = d->port;
	o->id = d->id;
	o->deadline = d->deadline;
	d->key = swim_stream_key(s, &d->addr);
	d->tries++;
	d->framing = (struct gsp_framing){0};
	wrap(s, msg, d->key, &o->data);
}

uint32_t swim_dial(struct swim *s, const struct ip *addr, uint16_t port, usec_t deadline,
		   const struct dial *kind, const struct buf *msg)
{
	if (s->n_dials == DIALS_MAX) {
		swim_drop(s, "too many pending connections");
		return 0;
	}
	struct dial *d = &s->dials[s->n_dials++];

	*d = *kind;
	d->id = ++s->next_dial ? s->next_dial : ++s->next_dial;
	d->deadline = deadline;
	d->addr = *addr;
	d->port = port;
	if (s->cfg.keyring.n > 1)
		buf_add(&d->msg, msg->data, msg->len);
	dial_send(s, d, msg);
	return d->id;
}

static void push_pull_with(struct swim *s, usec_t now, const struct ip *addr, uint16_t port,
			   bool join)
{
	struct dial kind = {.join = join};
	_cleanup_(buf_fini) struct buf msg = {0};

	encode_push_pull(s, join, &msg);
	if (!swim_dial(s, addr, port, now + s->cfg.tcp_timeout, &kind, &msg) && join) {
		struct swim_output *o = swim_add_output(s, SWIM_OUT_JOINED);

		o->addr = *addr;
		o->port = port;
		o->reason = "too many pending connections";
	}
}

void swim_join(struct swim *s, usec_t now, const struct ip *addr, uint16_t port)
{
	push_pull_with(s, now, addr, port, true);
}

static bool is_other_alive(const struct swim *s, const struct member *m, const void *arg)
{
	(void)arg;
	return m != s->self && m->state == GSP_ST_ALIVE;
}

void swim_push_pull(struct swim *s, usec_t now)
{
	struct member *m;

	if (swim_pick(s, 1, is_other_alive, NULL, &m) == 0)
		return;
	struct ip addr = swim_member_addr(m);

	push_pull_with(s, now, &addr, m->port, false);
}

/* ---- reading ---- */

enum recv_status { RECV_COMPLETE, RECV_PARTIAL, RECV_REJECTED };

/* Checks that the stream has no label and that its encryption matches the configuration. */
static enum recv_status open_stream(const struct swim *s, bool dialer, struct rd *r,
				    const char **reason)
{
	size_t len = rd_left(r);

	if (!dialer) { /* Only requests start with a label header. */
		if (len == 0 || (*r->p == GSP_LABEL && (len < 2 || len < 2u + r->p[1])))
			return RECV_PARTIAL;
		*reason = gsp_reject_label(r->p, len);
		if (*reason)
			return RECV_REJECTED;
	}
	if (rd_left(r) < 1)
		return RECV_PARTIAL;
	if (*r->p == GSP_ENCRYPT && !s->cfg.keyring.n)
		*reason = "stream is encrypted and no key is configured";
	if (*r->p != GSP_ENCRYPT && s->cfg.keyring.n && s->cfg.verify_incoming)
		*reason = "stream is not encrypted";
	return *reason ? RECV_REJECTED : RECV_COMPLETE;
}

static const char *decrypt(struct swim *s, struct rd *r, struct buf *plain, size_t *key)
{
	const uint8_t *head = rd_take(r, 1);
	uint32_t n = rd_u32(r);

	if (n > GSP_STREAM_MAX)
		return "stream message is too long";
	return swim_open(s, r->p, n, head, 5, plain, key);
}

/* Decompresses `msg` in place if it is a GSP_COMPRESS message. Returns NULL or an error message. */
static const char *unwrap(struct buf *msg)
{
	struct rd r = rd_init(msg->data, msg->len);
	struct buf plain = {0};

	if (rd_u8(&r) != GSP_COMPRESS)
		return r.bad ? "empty message" : NULL;
	const char *reason = gsp_decompress(&r, &plain);

	if (!reason && plain.len == 0)
		reason = "empty compressed message";
	buf_fini(msg);
	*msg = plain;
	return reason;
}

/*
 * Parses the bytes received so far, as a response if `dialer` is set. On RECV_COMPLETE, *msg holds
 * the plaintext message. *key is set only if a key decrypted the message.
 */
static enum recv_status receive(struct swim *s, bool dialer, struct gsp_framing *framing,
				const void *data, size_t len, struct buf *msg, size_t *key,
				const char **reason)
{
	struct rd r = rd_init(data, len);
	enum recv_status status;

	if (len > GSP_STREAM_MAX + 512) {
		*reason = "stream message is too long";
		return RECV_REJECTED;
	}
	status = open_stream(s, dialer, &r, reason);
	if (status != RECV_COMPLETE)
		return status;
	if (!gsp_framing_is_done(framing, r.p, rd_left(&r)))
		return RECV_PARTIAL;
	if (*r.p == GSP_ENCRYPT)
		*reason = decrypt(s, &r, msg, key);
	else
		buf_add(msg, r.p, rd_left(&r));
	if (!*reason)
		*reason = unwrap(msg);
	return *reason ? RECV_REJECTED : RECV_COMPLETE;
}

/* Decodes a push/pull header and points *states at the first node state. */
static const char *parse_push_pull(const struct buf *msg, struct gsp_msg *head, struct rd *states)
{
	struct gsp_framing all = {0};
	struct rd r = rd_init(msg->data + 1, msg->len - 1);
	const char *reason = gsp_decode(GSP_PUSH_PULL, &r, head);

	if (reason)
		return reason;
	if (head->nodes < 0 || head->nodes > GSP_NODES_MAX || head->user_state_len < 0 ||
	    head->user_state_len > (int64_t)GSP_STREAM_MAX)
		return "push/pull with invalid counts";
	*states = r;
	return gsp_framing_is_done(&all, msg->data, msg->len) ? NULL : "push/pull is truncated";
}

/* ---- merging ---- */

struct range {
	unsigned min, max;
};

static void narrow(struct range *r, uint8_t min, uint8_t max)
{
	if (min > r->min)
		r->min = min;
	if (max < r->max)
		r->max = max;
}

static bool within(const struct range *r, uint8_t cur)
{
	return cur >= r->min && cur <= r->max;
}

/* Checks that all live members support the protocol and delegate versions that any member uses. */
static const char *check_versions(const struct swim *s, struct rd states, int64_t n)
{
	struct range proto = {0, 255}, delegate = {0, 255};
	struct gsp_msg m;
	struct rd r = states;

	for (size_t i = 0; i < s->n_members; i++) {
		const uint8_t *v = s->members[i]->vsn;

		if (s->members[i]->state != GSP_ST_ALIVE)
			continue;
		narrow(&proto, v[0], v[1]);
		narrow(&delegate, v[3], v[4]);
	}
	for (int64_t i = 0; i < n; i++) {
		const char *reason = gsp_decode_node_state(&r, &m);

		if (reason)
			return reason;
		if (m.state == GSP_ST_ALIVE && m.vsn.n >= 5) {
			narrow(&proto, m.vsn.p[0], m.vsn.p[1]);
			narrow(&delegate, m.vsn.p[3], m.vsn.p[4]);
		}
	}
	r = states;
	for (int64_t i = 0; i < n; i++) {
		bool has = !gsp_decode_node_state(&r, &m) && m.vsn.n >= GSP_VSN_LEN;

		if (!within(&proto, has ? m.vsn.p[2] : 0) ||
		    !within(&delegate, has ? m.vsn.p[5] : 0))
			return "incompatible protocol version of a remote member";
	}
	for (size_t i = 0; i < s->n_members; i++)
		if (!within(&proto, s->members[i]->vsn[2]) ||
		    !within(&delegate, s->members[i]->vsn[5]))
			return "incompatible protocol version of a known member";
	return NULL;
}

static const char *merge(struct swim *s, usec_t now, struct rd states, int64_t n)
{
	const char *reason = check_versions(s, states, n);
	struct gsp_msg m;

	if (reason)
		return reason;
	for (int64_t i = 0; i < n; i++) {
		if (gsp_decode_node_state(&states, &m))
			return "malformed node state";
		m.node = m.name;
		switch (m.state) {
		case GSP_ST_ALIVE:
			swim_apply_alive(s, now, &m, false);
			break;
		case GSP_ST_LEFT:
			swim_apply_dead(s, now, m.node, m.incarnation, m.node);
			break;
		case GSP_ST_SUSPECT:
		case GSP_ST_DEAD: /* Only suspect the member, so that it can refute. */
			swim_apply_suspect(s, now, m.node, m.incarnation, swim_text(s->cfg.name));
			break;
		default:
			swim_drop(s, "unknown node state");
		}
	}
	return NULL;
}

/* ---- incoming connections ---- */

static enum swim_stream_action serve_push_pull(struct swim *s, usec_t now, const struct buf *msg,
					       unsigned busy, struct buf *response)
{
	struct gsp_msg head;
	struct rd states;
	const char *reason = parse_push_pull(msg, &head, &states);

	if (reason) {
		swim_drop(s, reason);
		return SWIM_STREAM_CLOSE;
	}
	if (busy >= SWIM_STREAMS_MAX) {
		swim_drop(s, "too many concurrent push/pulls");
		return SWIM_STREAM_CLOSE;
	}
	encode_push_pull(s, head.join, response); /* the state before the merge */
	reason = merge(s, now, states, head.nodes);
	if (reason)
		swim_drop(s, reason);
	return SWIM_STREAM_REPLY;
}

static enum swim_stream_action serve_ping(struct swim *s, const struct buf *msg,
					  struct buf *response)
{
	struct rd r = rd_init(msg->data + 1, msg->len - 1);
	struct gsp_msg m, ack = {0};

	if (gsp_decode(GSP_PING, &r, &m) || (m.node.n && !swim_is_self(s, m.node))) {
		swim_drop(s, "TCP ping for another node");
		return SWIM_STREAM_CLOSE;
	}
	ack.seq_no = m.seq_no;
	gsp_encode(GSP_ACK, &ack, response);
	return SWIM_STREAM_REPLY;
}

static enum swim_stream_action serve(struct swim *s, usec_t now, const struct buf *msg,
				     unsigned busy, struct buf *response)
{
	switch ((uint8_t)msg->data[0]) {
	case GSP_PUSH_PULL:
		return serve_push_pull(s, now, msg, busy, response);
	case GSP_PING:
		return serve_ping(s, msg, response);
	case GSP_USER:
		swim_drop(s, "user message");
		return SWIM_STREAM_CLOSE;
	default:
		swim_drop(s, "unknown stream message type");
		return SWIM_STREAM_CLOSE;
	}
}

enum swim_stream_action swim_stream_accepted(struct swim *s, usec_t now,
					     struct gsp_framing *framing, const void *data,
					     size_t len, unsigned busy, struct buf *reply)
{
	enum swim_stream_action action = SWIM_STREAM_MORE;
	_cleanup_(buf_fini) struct buf msg = {0}, response = {0};
	const char *reason = NULL;
	size_t key = 0;

	switch (receive(s, false, framing, data, len, &msg, &key, &reason)) {
	case RECV_PARTIAL:
		break;
	case RECV_COMPLETE:
		action = serve(s, now, &msg, busy, &response);
		break;
	case RECV_REJECTED:
		swim_drop(s, reason);
		/* A stream with a label gets no reply. */
		if (!gsp_reject_label(data, len))
			gsp_encode(GSP_ERROR, &(struct gsp_msg){.error = swim_text(reason)},
				   &response);
		action = SWIM_STREAM_CLOSE;
		break;
	}
	if (response.len > 0)
		wrap(s, &response, key, reply);
	return action;
}

/* ---- outgoing connections ---- */

static struct dial *find_dial(struct swim *s, uint32_t id)
{
	for (size_t i = 0; i < s->n_dials; i++)
		if (s->dials[i].id == id)
			return &s->dials[i];
	return NULL;
}

/* Handles the response to a ping or push/pull. Returns NULL or a static error message. */
static const char *handle_response(struct swim *s, usec_t now, const struct dial *d,
				   const struct buf *msg)
{
	struct rd r = rd_init(msg->data, msg->len), states;
	const char *reason;
	struct gsp_msg m;

	uint8_t type = rd_u8(&r);
	if (type == GSP_ERROR)
		return "the peer returned an error";
	if (type != (d->ping ? GSP_ACK : GSP_PUSH_PULL))
		return "unexpected response type";
	if (d->ping) {
		reason = gsp_decode(GSP_ACK, &r, &m);
		return !reason && m.seq_no != d->seq_no ? "ack sequence number mismatch" : reason;
	}
	reason = parse_push_pull(msg, &m, &states);
	return reason ? reason : merge(s, now, states, m.nodes);
}

static void dial_done(struct swim *s, struct dial *d, const char *reason, const struct dial *copy)
{
	buf_fini(&d->msg);
	*d = s->dials[--s->n_dials];
	if (copy->ping)
		swim_probe_tcp_done(s, copy, reason == NULL);
	else if (copy->join) {
		struct swim_output *o = swim_add_output(s, SWIM_OUT_JOINED);

		o->addr = copy->addr;
		o->port = copy->port;
		o->id = copy->id;
		o->reason = reason;
	} else if (reason) {
		swim_drop(s, reason);
	}
}

/*
 * Retries a failed exchange if the peer turned out to use another key. Returns true if a retry was
 * started.
 */
static bool dial_retry(struct swim *s, usec_t now, struct dial *d)
{
	if (d->tries >= s->cfg.keyring.n || d->msg.len == 0 || now >= d->deadline ||
	    swim_stream_key(s, &d->addr) == d->key)
		return false;
	dial_send(s, d, &d->msg);
	return true;
}

enum swim_stream_action swim_stream_response(struct swim *s, usec_t now, uint32_t id,
					     const void *data, size_t len, bool eof)
{
	struct dial *d = find_dial(s, id), copy;
	const char *reason = NULL;
	_cleanup_(buf_fini) struct buf msg = {0};
	size_t key = GSP_KEYS_MAX;
	enum recv_status status;

	if (!d)
		return SWIM_STREAM_CLOSE;
	status = receive(s, true, &d->framing, data, len, &msg, &key, &reason);
	copy = *d;
	if (key < GSP_KEYS_MAX)
		swim_record_key(s, &copy.addr, key);
	if (status == RECV_COMPLETE)
		reason = handle_response(s, now, &copy, &msg);
	if (status == RECV_PARTIAL && !eof)
		return SWIM_STREAM_MORE;
	if (status == RECV_PARTIAL)
		reason = len ? "truncated response" : "no response";
	d = find_dial(s, id);
	assert(d);
	if (reason && dial_retry(s, now, d))
		return SWIM_STREAM_CLOSE;
	dial_done(s, d, reason, &copy);
	return SWIM_STREAM_CLOSE;
}
