/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Failure detection. Probes one member at a time with a direct ping, then with indirect and TCP
 * pings, and suspects the member if all fail. Also acknowledges pings and relays indirect pings.
 */
#include <string.h>
#include <sys/param.h>

#include "metallb/xalloc.h"
#include "speaker/gossip/swim_private.h"

static void fill_source(const struct swim *s, struct gsp_msg *m)
{
	m->source_addr = (struct gsp_bytes){s->self->addr, s->self->addr_len};
	m->source_port = s->cfg.port;
	m->source_node = swim_text(s->cfg.name);
}

static void ping_encode(const struct swim *s, struct gsp_bytes node, uint32_t seq_no,
			struct buf *out)
{
	struct gsp_msg ping = {.node = node, .seq_no = seq_no};

	fill_source(s, &ping);
	gsp_encode(GSP_PING, &ping, out);
}

/* Completes the swim_ping() that an ack matches, if any. */
static void ping_replied(struct swim *s, uint32_t seq_no)
{
	for (size_t i = 0; i < PINGS_MAX; i++) {
		struct ping *p = &s->pings[i];

		if (!p->name || p->seq_no != seq_no)
			continue;
		swim_event(s, SWIM_OUT_PINGED, p->name);
		free(p->name);
		p->name = NULL;
		return;
	}
}

/*
 * Reports whether a TCP ping to `addr` may start. Each node gets one TCP ping at a time, and half
 * of the outgoing connections are reserved for joining the cluster.
 */
static bool may_dial(const struct swim *s, const struct ip *addr)
{
	size_t n = 0;

	for (size_t i = 0; i < s->n_dials; i++) {
		if (!s->dials[i].ping)
			continue;
		if (ip_eq(&s->dials[i].addr, addr))
			return false;
		n++;
	}
	return n < DIALS_MAX / 2;
}

/* ---- periodic probes ---- */

static struct member *next_target(struct swim *s, usec_t now)
{
	for (size_t skipped = 0; skipped <= s->n_members; skipped++) {
		if (s->probe_at >= s->n_members) {
			swim_reap(s, now);
			s->probe_at = 0;
		}
		struct member *m = s->members[s->probe_at++];

		if (m != s->self && (m->state == GSP_ST_ALIVE || m->state == GSP_ST_SUSPECT))
			return m;
	}
	return NULL;
}

static void send_ping(struct swim *s, const struct member *t, uint32_t seq_no)
{
	struct ip addr = swim_member_addr(t);
	_cleanup_(buf_fini) struct buf msg = {0}, suspect = {0}, both = {0};

	ping_encode(s, swim_text(t->name), seq_no, &msg);
	if (t->state == GSP_ST_ALIVE) {
		swim_send_with_gossip(s, &addr, t->port, &msg);
	} else {
		/* Include the suspect message so that the target can refute it. */
		struct gsp_msg m = {.node = swim_text(t->name),
				    .incarnation = t->incarnation,
				    .from = swim_text(s->cfg.name)};
		gsp_encode(GSP_SUSPECT, &m, &suspect);
		struct gsp_bytes parts[] = {{(uint8_t *)msg.data, msg.len},
					    {(uint8_t *)suspect.data, suspect.len}};
		gsp_compound(parts, 2, &both);
		swim_send(s, &addr, t->port, t, &both);
	}
}

void swim_probe_start(struct swim *s, usec_t now)
{
	struct member *t = s->probe.active ? NULL : next_target(s, now);
	struct probe *p = &s->probe;

	if (!t)
		return;
	*p = (struct probe){.active = true, .seq_no = swim_next_seq(s), .started = now};
	strcpy(p->target, t->name);
	p->incarnation = t->incarnation;
	p->ends_at = now + s->cfg.probe_interval * (usec_t)(s->awareness + 1);
	p->timeout_at = now + s->cfg.probe_timeout;
	send_ping(s, t, p->seq_no);
}

static bool can_relay(const struct swim *s, const struct member *m, const void *arg)
{
	return m != s->self && m->state == GSP_ST_ALIVE && strcmp(m->name, arg) != 0;
}

/* Sends indirect ping requests. Returns the number of nacks to expect if the target is down. */
static unsigned ping_indirect(struct swim *s, const char *name, const struct ip *addr,
			      uint16_t port, uint32_t seq_no, bool nack)
{
	struct member *relays[16];
	unsigned k = MIN(s->cfg.indirect_checks, 16), nacks = 0;
	size_t n = swim_pick(s, k, can_relay, name, relays);

	for (size_t i = 0; i < n; i++) {
		struct gsp_msg m = {
			.node = swim_text(name),
			.target = {addr->b, addr->family == IP_V4 ? 4 : 16},
			.port = port,
			.seq_no = seq_no,
			.nack = nack && swim_pmax(relays[i]) >= 4,
		};
		struct ip to = swim_member_addr(relays[i]);
		_cleanup_(buf_fini) struct buf msg = {0};

		fill_source(s, &m);
		if (m.nack)
			nacks++;
		gsp_encode(GSP_INDIRECT_PING, &m, &msg);
		swim_send_with_gossip(s, &to, relays[i]->port, &msg);
	}
	return nacks;
}

static uint32_t ping_by_tcp(struct swim *s, const char *name, const struct ip *addr, uint16_t port,
			    uint32_t seq_no, usec_t deadline)
{
	struct dial kind = {.ping = true, .seq_no = seq_no};
	_cleanup_(buf_fini) struct buf msg = {0};

	ping_encode(s, swim_text(name), seq_no, &msg);
	return swim_dial(s, addr, port, deadline, &kind, &msg);
}

/* Falls back to indirect and TCP pings after the direct ping timed out. */
static void probe_indirectly(struct swim *s, struct member *t)
{
	struct probe *p = &s->probe;
	struct ip addr = swim_member_addr(t);

	p->indirect = true;
	swim_reset_keys(s, &addr);
	p->nacks_expected = ping_indirect(s, t->name, &addr, t->port, p->seq_no, true);
	if (s->cfg.tcp_pings && swim_pmax(t) >= 3)
		p->tcp_id = ping_by_tcp(s, t->name, &addr, t->port, p->seq_no, p->ends_at);
}

/* Records whether the probe target was reachable over UDP. */
static void record_udp_result(struct swim *s, bool open)
{
	struct member *t = table_find(&s->by_name, s->probe.target);

	if (!t)
		return;
	bool was_blocked = t->tcp_only >= TCP_ONLY_MAX;

	if (open)
		t->tcp_only = 0;
	else if (!was_blocked)
		t->tcp_only++;
	if (was_blocked != (t->tcp_only >= TCP_ONLY_MAX))
		swim_event(s, SWIM_OUT_UPDATE, t->name);
}

static void probe_succeed(struct swim *s)
{
	if (s->awareness > 0 && !s->probe.send_failed)
		s->awareness--;
	s->probe.active = false;
}

static void probe_fail(struct swim *s, usec_t now)
{
	struct probe *p = &s->probe;
	unsigned penalty = p->nacks_expected ? p->nacks_expected - p->nacks : 1;

	p->active = false;
	s->awareness += penalty;
	if (s->awareness > s->cfg.awareness_max - 1)
		s->awareness = s->cfg.awareness_max - 1;
	swim_apply_suspect(s, now, swim_text(p->target), p->incarnation, swim_text(s->cfg.name));
}

static void relays_tick(struct swim *s, usec_t now);

void swim_probe_tick(struct swim *s, usec_t now)
{
	struct probe *p = &s->probe;

	relays_tick(s, now);
	if (!p->active)
		return;
	struct member *t = table_find(&s->by_name, p->target);

	if (!t) {
		p->active = false;
		return;
	}
	if (!p->indirect && now >= p->timeout_at)
		probe_indirectly(s, t);
	if (now < p->ends_at)
		return;
	if (p->tcp_ok) {
		record_udp_result(s, false);
		probe_succeed(s);
	} else {
		probe_fail(s, now);
	}
}

usec_t swim_probe_deadline(const struct swim *s)
{
	const struct probe *p = &s->probe;
	usec_t due = USEC_NEVER;

	if (p->active)
		due = p->indirect ? p->ends_at : p->timeout_at;
	for (size_t i = 0; i < s->n_relays; i++)
		if (s->relays[i].deadline < due)
			due = s->relays[i].deadline;
	return due;
}

void swim_probe_tcp_done(struct swim *s, const struct dial *d, bool ok)
{
	if (s->probe.active && s->probe.tcp_id == d->id && ok)
		s->probe.tcp_ok = true;
	else if (ok)
		ping_replied(s, d->seq_no);
}

void swim_send_failed(struct swim *s, usec_t now, const struct ip *to, uint16_t port)
{
	struct probe *p = &s->probe;
	struct member *t = p->active ? table_find(&s->by_name, p->target) : NULL;

	if (!t || p->indirect || t->port != port)
		return;
	struct ip addr = swim_member_addr(t);

	if (!ip_eq(&addr, to))
		return;
	p->send_failed = true;
	p->timeout_at = now;
}

/* ---- pings on demand ---- */

void swim_ping(struct swim *s, usec_t now, const char *name, const struct ip *addr, uint16_t port,
	       bool indirect)
{
	struct ping *p = &s->pings[s->next_ping++ % PINGS_MAX];
	_cleanup_(buf_fini) struct buf msg = {0};

	free(p->name);
	*p = (struct ping){swim_next_seq(s), xstrdup(name)};
	ping_encode(s, swim_text(name), p->seq_no, &msg);
	swim_send_with_gossip(s, addr, port, &msg);
	if (!indirect)
		return;
	swim_reset_keys(s, addr);
	ping_indirect(s, name, addr, port, p->seq_no, false);
	if (s->cfg.tcp_pings && may_dial(s, addr))
		ping_by_tcp(s, name, addr, port, p->seq_no, now + SWIM_PING_TIMEOUT);
}

void swim_pings_free(struct swim *s)
{
	for (size_t i = 0; i < PINGS_MAX; i++)
		free(s->pings[i].name);
}

/* ---- acks and relaying ---- */

/* Gets the reply address: the source given in the message, or else the packet's source. */
static void reply_to(const struct gsp_msg *m, const struct ip *from, uint16_t from_port,
		     struct ip *addr, uint16_t *port)
{
	*addr = *from;
	*port = from_port;
	if (m->source_port && swim_addr(m->source_addr.p, m->source_addr.n, addr))
		*port = m->source_port;
}

static void send_reply(struct swim *s, const struct ip *addr, uint16_t port, enum gsp_type type,
		       uint32_t seq_no)
{
	struct gsp_msg m = {.seq_no = seq_no};
	_cleanup_(buf_fini) struct buf msg = {0};

	gsp_encode(type, &m, &msg);
	swim_send_with_gossip(s, addr, port, &msg);
}

void swim_on_ping(struct swim *s, const struct ip *from, uint16_t port, const struct gsp_msg *m)
{
	struct ip addr;
	uint16_t to;

	if (m->node.n && !swim_is_self(s, m->node)) {
		swim_drop(s, "ping for another node");
		return;
	}
	reply_to(m, from, port, &addr, &to);
	send_reply(s, &addr, to, GSP_ACK, m->seq_no);
}

void swim_on_indirect_ping(struct swim *s, usec_t now, const struct ip *from, uint16_t port,
			   const struct gsp_msg *m)
{
	struct ip target;
	struct relay *r;

	if (!swim_addr(m->target.p, m->target.n, &target)) {
		swim_drop(s, "indirect ping without a target");
		return;
	}
	if (s->n_relays >= SWIM_RELAYS_MAX) {
		swim_drop(s, "too many indirect pings");
		return;
	}
	ARRAY_GROW(s->relays, s->n_relays, s->cap_relays);
	r = &s->relays[s->n_relays++];
	*r = (struct relay){.seq_no = swim_next_seq(s),
			    .req_seq_no = m->seq_no,
			    .nack = m->nack,
			    .deadline = now + s->cfg.probe_timeout};
	reply_to(m, from, port, &r->addr, &r->port);

	_cleanup_(buf_fini) struct buf msg = {0};

	ping_encode(s, m->node, r->seq_no, &msg);
	swim_send_with_gossip(s, &target, m->port ? m->port : s->cfg.port, &msg);
}

static void relay_del(struct swim *s, size_t i)
{
	s->relays[i] = s->relays[--s->n_relays];
}

static void relays_tick(struct swim *s, usec_t now)
{
	for (size_t i = 0; i < s->n_relays;) {
		struct relay r = s->relays[i];

		if (r.deadline > now) {
			i++;
			continue;
		}
		relay_del(s, i);
		if (r.nack)
			send_reply(s, &r.addr, r.port, GSP_NACK, r.req_seq_no);
	}
}

void swim_on_ack(struct swim *s, usec_t now, uint32_t seq_no)
{
	for (size_t i = 0; i < s->n_relays; i++) {
		struct relay r = s->relays[i];

		if (r.seq_no != seq_no)
			continue;
		relay_del(s, i);
		if (now < r.deadline)
			send_reply(s, &r.addr, r.port, GSP_ACK, r.req_seq_no);
		return;
	}
	if (s->probe.active && s->probe.seq_no == seq_no) {
		record_udp_result(s, true);
		probe_succeed(s);
		return;
	}
	ping_replied(s, seq_no);
}

void swim_on_nack(struct swim *s, uint32_t seq_no)
{
	struct probe *p = &s->probe;

	if (p->active && p->seq_no == seq_no && p->nacks < p->nacks_expected)
		p->nacks++;
}
