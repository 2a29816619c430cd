/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Detects peer failures and raises the events of the node state machine. A silent peer is polled
 * with heartbeats, gossip pings and ICMP echo requests. If the poll times out, replies to the pings
 * and echo requests show whether only the speaker or the whole node has failed.
 */
#include <sys/param.h>

#include "speaker/health/private.h"
#include "speaker/layer2/responder.h"

#define BROADCAST_EVERY 8 /* after a poll times out, broadcast only every Nth request */

bool peer_expects_heartbeats(const struct health *h, const struct peer *p)
{
	return health_sends_heartbeats(h) && !p->no_heartbeats;
}

static bool lacks_speaker(const struct peer *p)
{
	return p->node.state == NODE_RESTARTING || p->node.state == NODE_STOPPED;
}

/* Maintains node.longest_pause when a peer becomes active or inactive. */
static void pause_track(const struct health *h, struct peer *p, usec_t now)
{
	usec_t duration = now - p->paused_at;

	if (node_is_active(p->node.state) && p->paused_association == p->association.id &&
	    duration <= PAUSE_MAX && !h->link_failed) {
		if (duration > p->node.longest_pause || now >= p->pause_expires_at)
			p->node.longest_pause = duration;
		p->pause_expires_at = now + PAUSE_TTL;
	}
	/* A node in a minority has more likely lost the network itself. */
	bool counts = p->node.state == NODE_DOWN && health_quorum(h) != QUORUM_MINORITY &&
		      !(p->node.status.flags & FLAG_FLOW_FORWARDING) &&
		      health_next_record(&p->node, RECORD_CLAIM, &(size_t){0}, &(struct rd){0});

	p->paused_association = counts ? p->association.id : 0;
	p->paused_at = p->node.last_reply;
}

static void transition(struct health *h, struct peer *p, enum node_event event, usec_t now)
{
	enum node_state from = p->node.state, to = node_next_state(from, event);

	if (to == from)
		return;
	p->node.returning = (from == NODE_DOWN || p->node.returning) &&
			    (to == NODE_STARTING || to == NODE_DEGRADED || to == NODE_SUSPECT);
	p->node.state = to;
	p->node.reason = event;
	p->node.since = now;
	if (to == NODE_GOSSIP_ONLY)
		p->node.joined_at = 0;
	if (to == NODE_DOWN || to == NODE_GOSSIP_ONLY)
		resync_peer_done(h, p);
	if (p != &h->self) {
		h->n_in_state[from]--;
		h->n_in_state[to]++;
		h->ring_changed = true;
		if (node_is_active(from) != node_is_active(to)) {
			pause_track(h, p, now);
			records_set_visible(h, p, node_is_active(to));
		}
	}
	h->cfg.observer.on_transition(h->cfg.observer.user, &p->node, from, now);
}

void peer_event(struct health *h, struct peer *p, enum node_event event, usec_t now)
{
	transition(h, p, event, now);
	if (now - p->node.since >= h->cfg.restart_grace)
		transition(h, p, NODE_EV_GRACE_EXPIRED, now);
}

static enum node_event status_event(const struct node_status *status)
{
	if (status->phase == PHASE_NOT_READY)
		return NODE_EV_NOT_READY;
	if (status->phase == PHASE_SHUTDOWN)
		return NODE_EV_SHUTDOWN;
	return status->faults ? NODE_EV_FAULTY : NODE_EV_HEALTHY;
}

void peer_apply_status(struct health *h, struct peer *p, usec_t now)
{
	struct rd value = health_record(&p->node, RECORD_STATUS, ""), r = value;
	struct node_status *status = &p->node.status, old = *status;

	status->phase = rd_u8(&r);
	status->faults = rd_u16(&r);
	status->flags = rd_u16(&r);
	/* A speaker in a phase from a later version stays active, so that its claims hold. */
	if (status->phase > PHASE_SHUTDOWN)
		status->phase = PHASE_READY;
	if (status->phase == PHASE_READY) {
		p->node.verified = !(status->faults & FAULTS_CHECKS);
		p->ready_association = p->association.id;
	} else if (p->ready_association == p->association.id) {
		p->ready_association = 0;
	}
	if (!p->node.joined_at && status->phase == PHASE_READY &&
	    !(status->faults & FAULT_NOT_VERIFIED))
		p->node.joined_at = now;
	/*
	 * Notify the observer again: if the peer's records spanned several messages, the first
	 * notification came before node.status was updated.
	 */
	if (status->faults != old.faults || status->flags != old.flags)
		h->cfg.observer.on_record(h->cfg.observer.user, &p->node, RECORD_STATUS, "", value);
	peer_event(h, p, status_event(status), now);
}

/* ---- scheduling ---- */

/*
 * Returns when a peer's time in NODE_RESTARTING ends. A speaker that vanished without notice may
 * have taken the node's pods and proxy rules with it, and only a successor's heartbeats show
 * otherwise. During a resync, this node may have yet to read those.
 */
static usec_t grace_end(const struct health *h, const struct peer *p)
{
	usec_t since = p->node.since, end = since + h->cfg.restart_grace;

	if (!h->cfg.crash_grace || !p->ready_association || !p->unanswered_since ||
	    p->resync_requests > 0)
		return end;
	/* A successor that starts in time may be heard only at the next poll. */
	usec_t silent_since = p->unanswered_since + POLL_AFTER(h->cfg.timeout);
	usec_t crash_end = MAX(silent_since, since) + h->cfg.crash_grace;

	return MIN(crash_end, end);
}

static void timer_set(struct health *h, struct peer *p, usec_t due)
{
	if (p->node.state == NODE_RESTARTING && grace_end(h, p) < due)
		due = grace_end(h, p);
	deadlines_set(&h->timers, &p->timer, h->self.node.addr.family ? due : USEC_NEVER);
}

/*
 * Returns the interval between polls of an inactive peer. A node that has just lost its majority
 * may be announcing VIPs that still have an owner, so it must notice at once when a partition
 * heals.
 */
static usec_t background_interval(const struct health *h, const struct peer *p, usec_t now)
{
	bool urgent = p->node.watched && p->node.state == NODE_DOWN &&
		      now - p->node.since < RESPONDER_ROUNDS * RESPONDER_INTERVAL &&
		      health_quorum(h) != QUORUM_MAJORITY;
	usec_t least = urgent ? POLL_INTERVAL(h->cfg.timeout) : POLL_AFTER(h->cfg.timeout);
	usec_t spaced = (usec_t)(p->node.watched ? h->n_watched : h->n_ring) * POLL_SPACING;

	return MAX(spaced, least);
}

static bool needs_background_poll(const struct health *h, const struct peer *p)
{
	if (node_is_active(p->node.state))
		return p->node.busy; /* Only a poll shows when a busy peer has become idle. */
	return p->node.state != NODE_GOSSIP_ONLY || p->node.gossip != GOSSIP_ALIVE ||
	       peer_expects_heartbeats(h, p);
}

/* Schedules the next poll of a peer for which no poll is running. */
static void peer_schedule(struct health *h, struct peer *p, usec_t now)
{
	usec_t due = now + background_interval(h, p, now);

	if (p->resync_requests > 0)
		due = now + POLL_INTERVAL(h->cfg.timeout);
	else if (node_is_active(p->node.state) && p->node.watched)
		due = now + POLL_AFTER(h->cfg.timeout);
	else if (!needs_background_poll(h, p))
		due = USEC_NEVER;
	timer_set(h, p, due);
}

/*
 * Restarts the running polls. A peer's silence so far is no evidence if this node itself could not
 * communicate.
 */
static void polls_restart(struct health *h)
{
	for (size_t i = 0; i < h->n_ring; i++) {
		struct peer *p = h->ring[i];

		if (p->poll.sent == 0)
			continue;
		p->poll = (struct poll){.silence = POLL_AFTER(h->cfg.timeout)};
		timer_set(h, p, 0);
	}
}

void health_link_returned(struct health *h, usec_t now)
{
	h->resolved_at = now + NEIGHBOR_RETRY;
}

void contact_acknowledged(struct health *h, usec_t now)
{
	h->acked_at = now;
	h->unheard = false;
}

/* Records a packet from a peer that has not reported this node as unheard. */
static void contact_confirm(struct health *h, usec_t now)
{
	if (h->cut_off) {
		/* A switch port can start to forward without a change of the carrier. */
		if (now - h->heard_at > h->cfg.timeout)
			health_link_returned(h, now);
		polls_restart(h);
		resync_begin(h, true);
	}
	h->heard_at = now;
	connectivity_set(h, &h->cut_off, false);
}

static void poll_end(struct peer *p, usec_t now)
{
	p->poll = (struct poll){.ping_pending = p->poll.ping_pending};
	p->node.last_reply = now;
}

void peer_replied(struct health *h, struct peer *p, usec_t now)
{
	poll_end(p, now);
	contact_confirm(h, now);
	peer_schedule(h, p, now);
}

void peer_await_ack(struct health *h, struct peer *p)
{
	timer_set(h, p, p->association.retransmit_at);
}

void peer_verify(struct health *h, struct peer *p, bool confirmed)
{
	usec_t suspect = SUSPECT_AFTER(h->cfg.timeout);
	bool expired = p->poll.silence >= h->cfg.timeout;

	if (expired || (confirmed && p->poll.silence < suspect))
		p->poll = (struct poll){.silence = suspect};
	if (p->poll.sent == 0)
		timer_set(h, p, 0);
}

void health_poll(struct health *h, const char *name, usec_t now)
{
	struct peer *p = table_find(&h->peers, name);

	if (p && now - p->node.last_reply >= POLL_INTERVAL(h->cfg.timeout))
		peer_verify(h, p, false);
}

/* ---- polling ---- */

unsigned peer_unheard_flag(const struct health *h, const struct peer *p)
{
	return h->cut_off || p->poll.silence > POLL_AFTER(h->cfg.timeout) ? HEARTBEAT_UNHEARD : 0;
}

static void poll_send(struct health *h, struct peer *p, usec_t now)
{
	const struct poll *poll = &p->poll;
	bool expired = poll->silence >= h->cfg.timeout;
	bool late = poll->silence > POLL_AFTER(h->cfg.timeout);
	/*
	 * Escalate to broadcasts and indirect pings when the reply is late. Once the peer is
	 * reported down, every node polls it, so only its ring neighbors escalate, to limit the
	 * traffic.
	 */
	bool escalate = late && (!expired || poll->sent % BROADCAST_EVERY == 0) &&
			(p->node.watched || health_count(h, RECORD_VOTE, p->node.name) == 0);

	if (late)
		p->association.keys = (struct gsp_peer_keys){0};
	if (health_sends_heartbeats(h) && (p->association.id || !p->no_heartbeats))
		association_send(h, p,
				 HEARTBEAT_REPLY | peer_unheard_flag(h, p) |
					 (late || poll->sent ? HEARTBEAT_FALLBACK : 0),
				 escalate, now);
	if (!late && !lacks_speaker(p) && p->node.state != NODE_GOSSIP_ONLY)
		return;
	if (p->node.state != NODE_DOWN)
		output_add(h, HEALTH_OUT_ECHO)->addr = p->node.addr;
	struct health_output *o = output_add(h, HEALTH_OUT_PING);

	o->addr = p->node.addr;
	o->indirect = escalate || p->gossip_tcp_only ||
		      (p->gossip_acks > 0 && (late || p->node.state != NODE_GOSSIP_ONLY));
	buf_add_str(&o->data, p->node.name);
	p->poll.ping_pending = true;
}

/*
 * Reports whether the poll of this peer may time out. Without heartbeats, gossip decides, as in
 * MetalLB. A peer that is not a ring neighbor times out only if another node or gossip also
 * suspects it.
 */
static bool may_time_out(const struct health *h, const struct peer *p)
{
	if (p->node.state == NODE_GOSSIP_ONLY && !peer_expects_heartbeats(h, p))
		return p->node.gossip != GOSSIP_ALIVE && p->node.gossip != GOSSIP_SUSPECT;
	return p->node.watched || p->node.state == NODE_UNKNOWN || p->node.gossip != GOSSIP_ALIVE ||
	       health_count(h, RECORD_VOTE, p->node.name) > 0;
}

static usec_t initial_silence(const struct health *h, const struct peer *p, usec_t now)
{
	usec_t since = MAX(p->node.last_reply, p->watched_since);
	usec_t limit = POLL_AFTER(h->cfg.timeout);

	if (!p->node.watched || p->node.state == NODE_GOSSIP_ONLY)
		return 0;
	return MIN(now - since, limit);
}

/*
 * Handles a poll timeout. Returns true if gossip acks or replies from the peer's kernel confirm the
 * peer's resulting state.
 */
static bool poll_expire(struct health *h, struct peer *p, usec_t now)
{
	if (p->node.state != NODE_GOSSIP_ONLY && p->gossip_acks >= GOSSIP_ACKS_MIN) {
		peer_event(h, p, NODE_EV_GOSSIP_ALIVE, now);
		return true;
	}
	if (p->node.state == NODE_DOWN || !may_time_out(h, p))
		return false;
	if (p->node.state == NODE_GOSSIP_ONLY || !p->poll.kernel_replied)
		p->gossip_acks = 0;
	peer_event(h, p, p->poll.kernel_replied ? NODE_EV_SPEAKER_TIMEOUT : NODE_EV_NODE_TIMEOUT,
		   now);
	return p->poll.kernel_replied;
}

/*
 * Reports whether it is too early to conclude that a peer which acknowledges gossip pings has
 * stopped sending heartbeats. After a short carrier loss, its kernel may have resolved only some
 * nodes, and gossip tries more relays than heartbeats do.
 */
static bool may_be_resolving(const struct health *h, const struct peer *p)
{
	return p->ready_association && peer_expects_heartbeats(h, p) &&
	       p->node.state != NODE_GOSSIP_ONLY && p->gossip_acks >= GOSSIP_ACKS_MIN &&
	       p->poll.sent_at - p->unanswered_since < NEIGHBOR_RETRY + h->cfg.timeout;
}

static bool poll_is_overdue(const struct health *h, const struct poll *poll)
{
	return poll->sent > 0 && poll->silence >= SUSPECT_AFTER(h->cfg.timeout);
}

/* Asks the other neighbors for a reply. Their kernels send one even while their speakers stall. */
static void contact_solicit(struct health *h, usec_t now)
{
	usec_t step = POLL_INTERVAL(h->cfg.timeout);

	if (h->cut_off || now - h->acked_at < step || now - h->solicited_at < step)
		return;
	h->solicited_at = now;
	for (size_t i = 0; i < h->n_watched; i++) {
		struct peer *p = h->watched[i];

		if (p->node.state == NODE_DOWN || !peer_expects_heartbeats(h, p) ||
		    p->poll.silence > POLL_AFTER(h->cfg.timeout))
			continue;
		output_add(h, HEALTH_OUT_ECHO)->addr = p->node.addr;
		peer_verify(h, p, false);
	}
}

/*
 * Checks, before each request of a poll, whether this node is the one that has failed. The time of
 * the last contact usually shows that first, but a packet that waited in the socket during a stall
 * looks newer than it is. So the poll also counts its own requests, and cannot time out unnoticed.
 */
static void contact_check(struct health *h, struct peer *p, usec_t now)
{
	struct poll *poll = &p->poll;
	usec_t timeout = h->cfg.timeout;
	bool silent = now - h->heard_at > POLL_AFTER(timeout) + POLL_INTERVAL(timeout);

	/* An acknowledgment with the last request's timestamp may have preceded that request. */
	if (h->acked_at > poll->sent_at)
		poll->without_contact = 0;
	else if (h->acked_at == poll->sent_at && poll->without_contact > 1)
		poll->without_contact = 1;
	if (poll->without_contact >= CUT_OFF_REQUESTS || (silent && poll_is_overdue(h, poll)))
		connectivity_set(h, &h->cut_off, true);
	if (poll->silence > POLL_AFTER(timeout) && poll->silence < timeout &&
	    p->node.state != NODE_DOWN && peer_expects_heartbeats(h, p)) {
		poll->without_contact++;
		contact_solicit(h, now);
	}
}

void peer_timer(struct health *h, struct peer *p, usec_t now)
{
	struct poll *poll = &p->poll;
	usec_t timeout = h->cfg.timeout, step = POLL_INTERVAL(timeout);

	if (now >= grace_end(h, p))
		peer_event(h, p, NODE_EV_GRACE_EXPIRED, now);
	if (poll->sent == 0 && poll->silence == 0)
		poll->silence = initial_silence(h, p, now);
	/* The last requests of a poll must not be lost in the kernel's neighbor queue. */
	if (poll->sent > 0 && (now >= h->resolved_at || poll->silence <= SUSPECT_AFTER(timeout)))
		poll->silence += step - poll->silence % step;
	contact_check(h, p, now);
	if (poll_is_overdue(h, poll))
		peer_event(h, p, NODE_EV_OVERDUE, now);
	resync_peer_polled(h, p, now);
	if (poll->silence >= timeout && may_be_resolving(h, p)) {
		*poll = (struct poll){.silence = POLL_AFTER(timeout) + step};
		p->gossip_acks = GOSSIP_ACKS_MIN - 1; /* The new poll needs an ack of its own. */
	}
	if (poll->silence >= timeout && poll_expire(h, p, now)) {
		/* This is no contact: the replies may predate the loss of this node's link. */
		poll_end(p, now);
		peer_schedule(h, p, now);
		return;
	}
	poll_send(h, p, now);
	poll->sent++;
	poll->sent_at = now;
	if (!p->unanswered_since)
		p->unanswered_since = now;
	if (poll->silence < timeout || p->resync_requests > 0)
		timer_set(h, p, now + step - poll->silence % step);
	else
		timer_set(h, p, now + background_interval(h, p, now));
}

/* ---- replies other than heartbeats ---- */

void peer_reached_by_ip(struct health *h, struct peer *p)
{
	h->intervals_without_ip = 0;
	p->association.ip_missed = 0;
}

static void kernel_replied(struct health *h, struct peer *p, usec_t now)
{
	peer_reached_by_ip(h, p);
	contact_acknowledged(h, now);
	contact_confirm(h, now);
	/*
	 * Gossip acks show that a speaker runs after all. Its heartbeats may merely have been lost,
	 * so the poll goes on, with retries and fallback paths, until a heartbeat or the timeout.
	 * It also goes on for a speaker that has just stopped, which waits for its successors'
	 * claims.
	 */
	bool awaits_records = p->node.status.phase == PHASE_SHUTDOWN &&
			      p->association.acked < h->head &&
			      now - p->node.since < h->cfg.timeout;

	if (lacks_speaker(p) && p->gossip_acks < GOSSIP_ACKS_MIN && !awaits_records)
		peer_replied(h, p, now);
	else if (p->poll.sent > 0)
		p->poll.kernel_replied = true;
}

void health_echo_reply(struct health *h, const struct ip *from, usec_t now)
{
	for (size_t i = 0; i < h->n_ring; i++)
		if (ip_eq(&h->ring[i]->node.addr, from))
			kernel_replied(h, h->ring[i], now);
}

void health_gossip_ack(struct health *h, const char *name, usec_t now)
{
	struct peer *p = table_find(&h->peers, name);

	if (!p || !p->poll.ping_pending)
		return;
	p->poll.ping_pending = false;
	kernel_replied(h, p, now);
	if (p->node.gossip == GOSSIP_LEFT)
		return;
	p->gossip_acks += peer_expects_heartbeats(h, p) ? 1 : GOSSIP_ACKS_MIN;
	if (!peer_expects_heartbeats(h, p) && !node_is_active(p->node.state))
		peer_event(h, p, NODE_EV_GOSSIP_ALIVE, now);
	if (p->node.state == NODE_GOSSIP_ONLY)
		peer_replied(h, p, now);
}

void peer_gossip_changed(struct health *h, struct peer *p, usec_t now)
{
	if (p->node.gossip == GOSSIP_LEFT) {
		p->gossip_acks = 0;
		peer_event(h, p, NODE_EV_GOSSIP_LEFT, now);
	} else if (p->node.gossip == GOSSIP_ALIVE && !peer_expects_heartbeats(h, p)) {
		peer_event(h, p, NODE_EV_GOSSIP_ALIVE, now);
	}
	peer_verify(h, p, false);
}
