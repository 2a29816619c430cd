/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Manages a peer's connections: FSM actions, stream buffers, session setup and teardown (drain,
 * shutdown, BFD). Message handling is in session.c.
 */
#include "speaker/bgp/peer.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#include "metallb/xalloc.h"

#define ACCEPT_BURST    5
#define ACCEPT_INTERVAL USEC_PER_SEC
/* Kubernetes Events expire after an hour, so a persistent failure is reported again sooner. */
#define REPORT_INTERVAL (30 * 60 * USEC_PER_SEC)

static char *copy(const char *s)
{
	return xstrdup(s ? s : "");
}

static void free_const(const char *s)
{
	free((void *)(uintptr_t)s);
}

static void set_config(struct bgp_peer *p, const struct bgp_peer_config *cfg)
{
	p->cfg = *cfg;
	p->cfg.name = copy(cfg->name);
	p->cfg.interface = copy(cfg->interface);
	p->cfg.vrf = copy(cfg->vrf);
	p->cfg.password = copy(cfg->password);
	p->cfg.unresolved = copy(cfg->unresolved);
	p->params = (struct bgp_fsm_params){
		.connect_max = (cfg->connect_s ? cfg->connect_s : 1) * USEC_PER_SEC,
		.keepalive_s = cfg->keepalive_s,
		.random = p->shared->random,
	};
}

static void free_config(struct bgp_peer *p)
{
	free_const(p->cfg.name);
	free_const(p->cfg.interface);
	free_const(p->cfg.vrf);
	free_const(p->cfg.password);
	free_const(p->cfg.unresolved);
}

void bgp_peer_update_config(struct bgp_peer *p, const struct bgp_peer_config *cfg, usec_t now)
{
	bool local_pref = p->cfg.default_local_pref != cfg->default_local_pref;

	assert(bgp_peer_config_same_session(&p->cfg, cfg));
	free_config(p);
	set_config(p, cfg);
	if (!local_pref || !p->up)
		return;
	p->enc.default_local_pref = cfg->default_local_pref;
	if (p->enc.ibgp)
		bgp_rib_resend(&p->rib, p->families);
	bgp_peer_flush(p, now);
}

struct bgp_peer *bgp_peer_new(struct bgp_shared_state *shared, const struct bgp_peer_config *cfg,
			      usec_t now)
{
	struct bgp_peer *p = xcalloc(1, sizeof(*p));

	p->shared = shared;
	set_config(p, cfg);
	if (*p->cfg.unresolved) {
		snprintf(p->last_error, sizeof(p->last_error), "%s", p->cfg.unresolved);
		bgp_peer_event(p, BGP_EVENT_FAILED, "%s", p->last_error);
	} else {
		p->remote = cfg->address;
	}
	p->enabled = true;
	p->last_transition = now;
	p->accept_tokens = ACCEPT_BURST;
	p->accept_refilled = now;
	bgp_rib_init(&p->rib);
	for (size_t i = 0; i < BGP_CONNS; i++)
		bgp_fsm_init(&p->conn[i].fsm, &p->params, now);
	bgp_peer_flush(p, now);
	return p;
}

struct bgp_peer *bgp_peer_free(struct bgp_peer *p)
{
	if (!p)
		return NULL;
	for (size_t i = 0; i < BGP_CONNS; i++) {
		buf_fini(&p->conn[i].rx);
		buf_fini(&p->conn[i].tx);
	}
	bgp_rib_fini(&p->rib);
	free_config(p);
	free(p->drain_reason);
	free(p);
	return NULL;
}

void bgp_conn_add(struct bgp_peer *p, struct bgp_conn *c, const struct wr *w)
{
	assert(!w->bad);
	buf_add(&c->tx, w->start, wr_len(w));
	p->counters.total_sent++;
}

/* ---- FSM actions ---- */

static void send_notification(struct bgp_peer *p, struct bgp_conn *c)
{
	uint8_t buf[BGP_MSG_MAX];
	struct wr w = wr_init(buf, sizeof(buf));
	char description[BGP_TEXT_MAX];

	bgp_error_format(&c->fsm.notify, description);
	snprintf(p->last_notification, sizeof(p->last_notification), "sent %.240s", description);
	bgp_notification_encode(&w, &c->fsm.notify);
	c->notified = true;
	bgp_conn_add(p, c, &w);
	p->counters.notifications_sent++;
}

static void send_keepalive(struct bgp_peer *p, struct bgp_conn *c)
{
	uint8_t buf[BGP_HEADER_LEN];
	struct wr w = wr_init(buf, sizeof(buf));

	bgp_keepalive_encode(&w);
	bgp_conn_add(p, c, &w);
	p->counters.keepalives_sent++;
}

static void session_down(struct bgp_peer *p, const char *detail, usec_t now)
{
	p->up = NULL;
	p->last_transition = now;
	p->families = 0;
	p->gr = p->got_update = false;
	p->refresh = 0;
	bgp_rib_stop(&p->rib);
	snprintf(p->down_reason, sizeof(p->down_reason), "%s", detail);
	snprintf(p->last_error, sizeof(p->last_error), "%s", detail);
	bgp_peer_event(p, BGP_EVENT_DOWN, "%s", detail);
}

static void flap_add(struct bgp_peer *p, usec_t now)
{
	for (size_t i = 1; i < BGP_FLAP_COUNT; i++)
		p->flaps_expire[i - 1] = p->flaps_expire[i];
	p->flaps_expire[BGP_FLAP_COUNT - 1] = now + BGP_FLAP_MINUTES * 60 * USEC_PER_SEC;
}

void bgp_peer_attempt_failed(struct bgp_peer *p, const char *detail, usec_t now)
{
	char error[sizeof(p->last_error)];
	/* The failed attempts are often only a consequence of the earlier cause. */
	bool has_cause = *p->down_reason && !bgp_peer_has_conflict(p) &&
			 strncmp(detail, p->down_reason, strlen(p->down_reason)) != 0;

	snprintf(error, sizeof(error), "%s%s%s", has_cause ? p->down_reason : "",
		 has_cause ? BGP_LAST_ATTEMPT : "", detail);
	if (p->up || (strcmp(p->last_error, error) == 0 && now < p->report_again_at))
		return;
	strcpy(p->last_error, error);
	p->report_again_at = now + REPORT_INTERVAL;
	bgp_peer_event(p, BGP_EVENT_FAILED, "%s", detail);
}

void bgp_peer_open_rejected(struct bgp_peer *p, const char *detail)
{
	if (p->up)
		return;
	snprintf(p->down_reason, sizeof(p->down_reason), "%s", detail);
	p->prefix_limit = p->bfd_failed = false;
}

/* A router identifies its neighbors by their source addresses, which the kernel may choose. */
static void connection_failed(struct bgp_peer *p, const struct bgp_conn *c, const char *reason,
			      usec_t now)
{
	char detail[BGP_TEXT_MAX], ip[IP_STR_MAX];
	int room = (int)(sizeof(detail) - sizeof(BGP_ERROR_SOURCE) - sizeof(ip));

	snprintf(detail, sizeof(detail), "%.*s" BGP_ERROR_SOURCE "%s", room, reason,
		 ip_format(&c->local.addr, ip));
	bgp_peer_attempt_failed(p, c->local.addr.family == IP_NONE ? reason : detail, now);
}

static void session_up(struct bgp_peer *p, struct bgp_conn *c, usec_t now)
{
	char a[IP_STR_MAX], b[IP_STR_MAX];

	for (size_t i = 0; i < BGP_CONNS; i++)
		if (&p->conn[i] != c)
			bgp_peer_step(p, &p->conn[i], BGP_EV_COLLISION_DUMP, NULL, NULL, now);
	p->up = c;
	p->was_up = true;
	p->foreign.takeover = false;
	p->last_transition = now;
	p->counters.established++;
	p->last_error[0] = p->down_reason[0] = '\0';
	p->prefix_limit = p->bfd_failed = false;
	bgp_peer_negotiate(p, c);
	bgp_rib_start(&p->rib, p->families);
	bgp_peer_event(p, BGP_EVENT_UP, "established with AS %u, %s to %s", c->peer_open.asn,
		       ip_format(&c->local.addr, a), ip_format(&p->remote, b));
}

void bgp_peer_step(struct bgp_peer *p, struct bgp_conn *c, enum bgp_fsm_event ev,
		   const struct bgp_fsm_input *in, const char *detail, usec_t now)
{
	bool before_open = c->fsm.state <= BGP_ST_OPENSENT && ev != BGP_EV_OPEN_ERR;
	unsigned acts = bgp_fsm_step(&c->fsm, ev, in, now);
	bool failed = (acts & BGP_ACT_DROP) && ev != BGP_EV_COLLISION_DUMP;
	const char *reason = detail;

	if (!reason && acts & BGP_ACT_NOTIFY)
		reason = c->fsm.notify.detail;

	if (acts & BGP_ACT_DOWN && p->enabled) /* not for a drain, an edit or a shutdown */
		flap_add(p, now);
	if (acts & BGP_ACT_DOWN)
		session_down(p, reason ? reason : "closed", now);
	else if (failed && reason && !p->is_fallback)
		connection_failed(p, c, reason, now);
	if (failed && before_open && ev != BGP_EV_STOP && c == &p->conn[0])
		bgp_peer_try_alternate(p, now);
	if (acts & BGP_ACT_NOTIFY)
		send_notification(p, c);
	if (acts & BGP_ACT_DROP) {
		c->want_close = c->is_open;
		c->want_connect = false;
	}
	if (acts & BGP_ACT_CONNECT)
		c->want_connect = true;
	if (acts & BGP_ACT_OPEN)
		bgp_peer_send_open(p, c);
	if (acts & BGP_ACT_KEEPALIVE)
		send_keepalive(p, c);
	if (acts & BGP_ACT_UP)
		session_up(p, c, now);
}

/* ---- after every input ---- */

/* Schedules the next outgoing connection, unless an incoming one has reached OpenConfirm. */
static void schedule_connect(struct bgp_peer *p, usec_t now)
{
	struct bgp_fsm *out = &p->conn[0].fsm;
	bool busy = !p->enabled || p->remote.family == IP_NONE || bgp_peer_has_conflict(p);

	for (size_t i = 1; i < BGP_CONNS; i++) {
		if (p->conn[i].fsm.state == BGP_ST_IDLE)
			bgp_fsm_step(&p->conn[i].fsm, BGP_EV_STOP, NULL, now);
		busy |= p->conn[i].fsm.state >= BGP_ST_OPENCONFIRM;
	}
	if (out->state != BGP_ST_IDLE)
		return;
	if (busy)
		bgp_fsm_step(out, BGP_EV_STOP, NULL, now);
	else if (out->timer[BGP_TIMER_IDLE_HOLD] == USEC_NEVER)
		bgp_fsm_arm_idle(out, now);
}

static void fill_tx(struct bgp_peer *p, usec_t now)
{
	uint8_t out[BGP_MSG_MAX];
	size_t n;

	while (p->up && p->up->tx.len < BGP_TX_LOW &&
	       (n = bgp_rib_output(&p->rib, &p->enc, now, out)) > 0) {
		buf_add(&p->up->tx, out, n);
		p->counters.updates_sent++;
		p->counters.total_sent++;
	}
}

void bgp_peer_cease(struct bgp_peer *p, uint8_t subcode, const char *reason, usec_t now)
{
	struct bgp_error e;
	struct bgp_fsm_input in = {.error = &e};

	bgp_error_set_cease(&e, subcode, reason);
	for (size_t i = 0; i < BGP_CONNS; i++)
		bgp_peer_step(p, &p->conn[i], BGP_EV_STOP, &in, reason, now);
}

static void drained(struct bgp_peer *p, usec_t now)
{
	p->drain = BGP_DRAIN_DONE;
	p->drain_at = USEC_NEVER;
	bgp_rib_set(&p->rib, NULL, 0);
	if (p->close_after_drain) {
		p->enabled = false;
		bgp_peer_cease(p, BGP_CEASE_SHUTDOWN, p->drain_reason, now);
	}
	bgp_peer_event(p, BGP_EVENT_DRAINED, "%s", p->drain_reason);
}

static void drain_progress(struct bgp_peer *p, usec_t now)
{
	if (p->drain == BGP_DRAIN_NONE || p->drain == BGP_DRAIN_DONE)
		return;
	if (!p->up) {
		drained(p, now);
		return;
	}
	if (p->drain == BGP_DRAIN_GSHUT && now >= p->drain_at) {
		p->drain = BGP_DRAIN_WITHDRAW;
		p->drain_at = now + BGP_DRAIN_LIMIT;
		bgp_rib_clear(&p->rib);
		fill_tx(p, now);
	}
	if (p->drain == BGP_DRAIN_WITHDRAW &&
	    ((bgp_rib_is_synced(&p->rib) && p->up->tx.len == 0) || now >= p->drain_at))
		drained(p, now);
}

void bgp_peer_flush(struct bgp_peer *p, usec_t now)
{
	fill_tx(p, now);
	drain_progress(p, now);
	schedule_connect(p, now);
}

/* ---- input from the I/O layer ---- */

void bgp_peer_connected(struct bgp_peer *p, size_t conn, const struct bgp_local *local, usec_t now)
{
	struct bgp_conn *c = &p->conn[conn];

	c->local = *local;
	bgp_peer_step(p, c, BGP_EV_TCP_UP, NULL, NULL, now);
	bgp_peer_flush(p, now);
}

void bgp_peer_disconnected(struct bgp_peer *p, size_t conn, int error, usec_t now)
{
	struct bgp_conn *c = &p->conn[conn];
	char detail[BGP_TEXT_MAX];

	if (c->want_close)
		return; /* already closing */
	bgp_explain_error(p, c, error, detail);
	bgp_peer_step(p, c, BGP_EV_TCP_FAILS, NULL, detail, now);
	bgp_peer_flush(p, now);
}

void bgp_peer_closed(struct bgp_peer *p, size_t conn)
{
	struct bgp_conn *c = &p->conn[conn];

	c->is_open = c->want_close = c->notified = false;
	buf_fini(&c->rx);
	buf_fini(&c->tx);
}

static bool accept_allowed(struct bgp_peer *p, usec_t now)
{
	usec_t n = (now - p->accept_refilled) / ACCEPT_INTERVAL;

	if (n > 0) {
		p->accept_refilled += n * ACCEPT_INTERVAL;
		p->accept_tokens = n >= ACCEPT_BURST - (usec_t)p->accept_tokens
					   ? ACCEPT_BURST
					   : p->accept_tokens + (unsigned)n;
	}
	if (!p->enabled || bgp_peer_has_conflict(p) || p->accept_tokens == 0)
		return false;
	p->accept_tokens--;
	return true;
}

int bgp_peer_accept(struct bgp_peer *p, const struct bgp_local *local, usec_t now)
{
	if (accept_allowed(p, now))
		for (size_t i = 1; i < BGP_CONNS; i++) {
			struct bgp_conn *c = &p->conn[i];

			if (c->is_open || c->fsm.state != BGP_ST_IDLE)
				continue;
			c->is_open = true;
			c->local = *local;
			bgp_peer_step(p, c, BGP_EV_START_PASSIVE, NULL, NULL, now);
			bgp_peer_step(p, c, BGP_EV_TCP_UP, NULL, NULL, now);
			bgp_peer_flush(p, now);
			return (int)i;
		}
	p->counters.rejected++;
	return -1;
}

/* Handles all complete messages in `data` and returns the number of bytes consumed. */
static size_t recv_messages(struct bgp_peer *p, struct bgp_conn *c, const uint8_t *data, size_t len,
			    usec_t now)
{
	struct bgp_error e;
	struct bgp_fsm_input in = {.error = &e};
	size_t done = 0, n;
	uint8_t type;

	while (c->is_open && !c->want_close) {
		switch (bgp_frame_decode(data + done, len - done, &type, &n, &e)) {
		case BGP_FRAME_MORE:
			return done;
		case BGP_FRAME_BAD:
			bgp_peer_step(p, c, BGP_EV_HEADER_ERR, &in, e.detail, now);
			return len;
		case BGP_FRAME_OK:
			bgp_peer_handle(p, c, type, data + done + BGP_HEADER_LEN,
					n - BGP_HEADER_LEN, now);
			done += n;
		}
	}
	return len;
}

void bgp_peer_recv(struct bgp_peer *p, size_t conn, const uint8_t *data, size_t len, usec_t now)
{
	struct bgp_conn *c = &p->conn[conn];

	if (!c->is_open || c->want_close)
		return;
	if (c->rx.len == 0) {
		size_t done = recv_messages(p, c, data, len, now);

		if (done < len)
			buf_add(&c->rx, data + done, len - done);
	} else {
		buf_add(&c->rx, data, len);
		buf_consume(&c->rx,
			    recv_messages(p, c, (const uint8_t *)c->rx.data, c->rx.len, now));
		if (c->rx.len == 0)
			buf_fini(&c->rx);
	}
	bgp_peer_flush(p, now);
}

void bgp_peer_sent(struct bgp_peer *p, size_t conn, size_t n, usec_t now)
{
	struct bgp_conn *c = &p->conn[conn];

	buf_consume(&c->tx, n);
	if (c == p->up)
		bgp_peer_flush(p, now);
	if (c->tx.len == 0)
		buf_fini(&c->tx);
}

void bgp_peer_tick(struct bgp_peer *p, usec_t now)
{
	enum bgp_fsm_event ev;
	char detail[BGP_TEXT_MAX];

	for (size_t i = 0; i < BGP_CONNS; i++) {
		struct bgp_conn *c = &p->conn[i];

		if (bgp_fsm_due(&c->fsm, now, &ev))
			bgp_peer_step(p, c, ev, NULL, bgp_explain_timer(p, c, ev, detail), now);
	}
	if (p->up && p->refresh && now >= p->refresh_next) {
		bgp_rib_resend(&p->rib, p->refresh);
		p->refresh = 0;
		p->refresh_next = now + USEC_PER_SEC;
	}
	bgp_peer_flush(p, now);
}

usec_t bgp_peer_deadline(const struct bgp_peer *p)
{
	usec_t t = USEC_NEVER;

	for (size_t i = 0; i < BGP_CONNS; i++)
		t = MIN(t, bgp_fsm_deadline(&p->conn[i].fsm));
	if (p->up && p->up->tx.len < BGP_TX_LOW)
		t = MIN(t, bgp_rib_deadline(&p->rib));
	if (p->up && p->refresh)
		t = MIN(t, p->refresh_next);
	if (p->drain == BGP_DRAIN_GSHUT || p->drain == BGP_DRAIN_WITHDRAW)
		t = MIN(t, p->drain_at);
	return t;
}

/* ---- control ---- */

void bgp_peer_stop(struct bgp_peer *p, uint8_t subcode, const char *reason, usec_t now)
{
	p->enabled = false;
	bgp_peer_cease(p, subcode, reason, now);
	bgp_peer_flush(p, now);
}

void bgp_peer_close_gracefully(struct bgp_peer *p, uint8_t subcode, const char *reason, usec_t now)
{
	for (size_t i = 0; p->cfg.graceful_restart && i < BGP_CONNS; i++) {
		struct bgp_conn *c = &p->conn[i];

		/* The router may still retain the routes of the previous session. */
		if (c->fsm.state == BGP_ST_OPENSENT ||
		    (c->fsm.state >= BGP_ST_OPENCONFIRM && c->peer_open.caps.gr))
			bgp_peer_step(p, c, BGP_EV_TCP_FAILS, NULL, reason, now);
	}
	bgp_peer_cease(p, subcode, reason, now);
}

void bgp_peer_hand_over(struct bgp_peer *p, const char *reason, usec_t now)
{
	p->enabled = false;
	bgp_peer_close_gracefully(p, BGP_CEASE_CONFIG, reason, now);
	bgp_peer_flush(p, now);
}

void bgp_peer_shutdown(struct bgp_peer *p, const char *reason, usec_t now)
{
	p->enabled = false;
	if (p->drain == BGP_DRAIN_GSHUT || p->drain == BGP_DRAIN_WITHDRAW)
		bgp_peer_cease(p, BGP_CEASE_SHUTDOWN, p->drain_reason, now);
	else
		bgp_peer_close_gracefully(p, BGP_CEASE_RESET, reason, now);
	bgp_peer_flush(p, now);
}

void bgp_peer_drain(struct bgp_peer *p, usec_t wait, bool end, const char *reason, usec_t now)
{
	bool first = p->drain == BGP_DRAIN_NONE, done = p->drain == BGP_DRAIN_DONE;

	if (!first && (p->close_after_drain || !end))
		return;
	p->close_after_drain = end;
	free(p->drain_reason);
	p->drain_reason = copy(reason);
	if (done)
		drained(p, now);
	if (first) {
		p->drain = BGP_DRAIN_GSHUT;
		p->drain_at = now + (p->rib.n_sent > 0 ? wait : 0);
	}
	if (first && p->up) {
		p->enc.gshut = true;
		bgp_rib_resend(&p->rib, p->families);
	}
	bgp_peer_flush(p, now);
}

void bgp_peer_undrain(struct bgp_peer *p, usec_t now)
{
	if (p->drain == BGP_DRAIN_NONE)
		return;
	p->drain = BGP_DRAIN_NONE;
	p->close_after_drain = false;
	p->enabled = true;
	if (p->up) {
		p->enc.gshut = false;
		bgp_rib_resend(&p->rib, p->families);
	}
	bgp_peer_flush(p, now);
}

void bgp_peer_bfd(struct bgp_peer *p, bool up, usec_t now)
{
	struct bgp_error e;
	struct bgp_fsm_input in = {.error = &e};
	struct bgp_fsm *out = &p->conn[0].fsm;

	if (!up && p->up) {
		p->bfd_failed = true;
		bgp_error_set_cease(&e, BGP_CEASE_BFD_DOWN, "BFD session down");
		bgp_peer_step(p, p->up, BGP_EV_AUTO_STOP, &in, "BFD: the path to the peer is down",
			      now);
	} else if (up && out->state == BGP_ST_IDLE &&
		   out->timer[BGP_TIMER_IDLE_HOLD] != USEC_NEVER) {
		out->failures = 0;
		bgp_fsm_arm_idle(out, now);
	}
	bgp_peer_flush(p, now);
}

static const char *family_error(const struct bgp_peer *p, unsigned family)
{
	if (!p->up || !(p->cfg.families & family))
		return "";
	if (!(p->families & family))
		return "the router did not negotiate this address family";
	if (p->enc.next_hop[family == BGP_FAMILY_V6 ? 1 : 0].family == IP_NONE)
		return "the node's interface has no address of this family to use as the next hop";
	return "";
}

void bgp_peer_get_status(const struct bgp_peer *p, struct bgp_peer_status *out)
{
	const struct bgp_conn *best = &p->conn[0];

	for (size_t i = 1; i < BGP_CONNS; i++)
		if (p->conn[i].fsm.state > best->fsm.state)
			best = &p->conn[i];
	*out = (struct bgp_peer_status){
		.name = p->cfg.name,
		.vrf = p->cfg.vrf,
		.interface = p->cfg.interface,
		.address = p->remote,
		.port = p->cfg.port,
		.state = best->fsm.state,
		.since = best->fsm.since,
		.last_transition = p->last_transition,
		.flapping_until = p->flaps_expire[0],
		.last_error = p->last_error,
		.last_notification = p->last_notification,
		.announced = p->rib.n_sent,
		.pending = bgp_rib_pending(&p->rib),
		.counters = p->counters,
		.ipv4_error = family_error(p, BGP_FAMILY_V4),
		.ipv6_error = family_error(p, BGP_FAMILY_V6),
	};
	if (!p->up)
		return;
	out->peer_asn = p->up->peer_open.asn;
	out->hold_s = p->up->fsm.hold_s;
	out->keepalive_s = p->up->fsm.keepalive_s;
	out->families = p->families;
	out->graceful_restart = p->gr;
	out->local_address = p->up->local.addr;
}
