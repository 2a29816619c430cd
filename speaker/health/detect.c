/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Detects peer failures and raises the events of the node state machine (fsm.c).
 *
 * Ring neighbors send each other a heartbeat every T/3, where T is the heartbeat timeout. If a
 * neighbor falls silent, this node polls it: peer_timer() sends a request every T/12, until a
 * heartbeat from the peer ends the poll. This is one poll that gets no heartbeat, with T = 600 ms:
 *
 *    Silence         What this node does
 *      0 ms          Receives the peer's last heartbeat.
 *    300 ms   T/2    Starts the poll, with a heartbeat that requests a reply.
 *    350 ms          The reply is now "late". From here on, each request also goes out as an
 *                    Ethernet broadcast and through a relay, together with a gossip ping and an
 *                    ICMP echo request. Unless another peer has just acknowledged a packet, the
 *                    other neighbors are asked for a reply too; see contact_check().
 *    450 ms   3T/4   Makes the peer Suspect. The peer keeps its VIPs. This node publishes a
 *                    "vote", so that nodes other than the peer's neighbors poll the peer too.
 *    500 ms          Considers itself cut off if no peer has acknowledged any packet since 350 ms
 *                    (usually already at 450 ms). It then mutes its links before it takes any VIP.
 *    600 ms   T      Times out, and changes the peer's state:
 *                    - to GossipOnly if its speaker has replied to GOSSIP_ACKS_MIN gossip pings;
 *                    - otherwise to Restarting if any ping or echo request has had a reply;
 *                    - otherwise to Down. The poll then goes on, usually every T/2.
 *
 * The first column is poll.silence. It is not read from the clock: each request adds T/12. If this
 * process stalls, it sends no requests, so the stall does not count against the peer.
 *
 * These cases depart from the timeline:
 *
 *  - A peer that is not a neighbor sends no periodic heartbeats, so its poll starts at a silence
 *    of 0 (initial_silence()). If two nodes have voted on it, the poll skips to 3T/4
 *    (peer_verify()).
 *  - When this node regains contact after it was cut off, all running polls go back to T/2
 *    (polls_restart()).
 *  - For a second after this node's link has returned, the silence stops short of T (peer_timer()).
 *  - A peer whose speaker was ready becomes GossipOnly only after T + 1 s of polling. Until then,
 *    such a poll goes back to 350 ms instead of timing out (may_be_resolving()).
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

/*
 * Maintains node.longest_pause and node.resumed_at when a peer becomes active or inactive. A
 * speaker gets a new association ID when it restarts. So a peer that goes Down and returns with the
 * same ID was only paused or unreachable.
 */
static void pause_track(const struct health *h, struct peer *p, usec_t now)
{
	usec_t duration = now - p->paused_at;
	bool bridged = duration <= PAUSE_GRACE &&
		       p->node.status.flags & (FLAG_FLOW_FORWARDING | FLAG_FORWARDS_ON_DEMAND);
	bool resumed = node_is_active(p->node.state) &&
		       p->paused_association == p->association.id && !h->link_failed;
	bool was_steady = now >= p->unsteady_until;

	p->node.resumed_at =
		resumed && was_steady && duration <= h->cfg.timeout + PAUSE_GRACE ? now : 0;
	if (resumed)
		p->unsteady_until = now + PAUSE_SPACING;
	if (resumed && duration <= PAUSE_MAX && !bridged) {
		if (duration > p->node.longest_pause || now >= p->pause_expires_at)
			p->node.longest_pause = duration;
		p->pause_expires_at = now + PAUSE_TTL;
	}
	/*
	 * If this node reaches only a minority, the fault is more likely its own than the peer's,
	 * so the absence is not recorded as a pause of the peer.
	 */
	bool counts = p->node.state == NODE_DOWN && health_quorum(h) != QUORUM_MINORITY &&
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
	/*
	 * Treat a phase from a later version as ready. Any other phase would make the peer
	 * inactive, and this node would then ignore its claims and could take its VIPs.
	 */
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
 * Returns when a peer's time in NODE_RESTARTING ends, which is normally after restart_grace.
 *
 * If the peer's speaker vanished without announcing a restart, the node's pods and proxy rules may
 * be gone too. The state then ends as soon as no heartbeat has arrived for crash_grace; each
 * heartbeat of a new speaker on that node restarts the count. The shorter limit does not apply
 * during a resync with the peer, because such heartbeats may be waiting unread in this node's
 * socket.
 */
static usec_t grace_end(const struct health *h, const struct peer *p)
{
	usec_t since = p->node.since, end = since + h->cfg.restart_grace;

	if (!h->cfg.crash_grace || !p->ready_association || !p->unanswered_since ||
	    p->resync_requests > 0)
		return end;
	/*
	 * A new speaker may not be heard until this node polls it again, so allow one more interval
	 * between polls.
	 */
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
 * Returns the interval between polls of an inactive peer: T/2, or longer if there are many peers.
 *
 * A neighbor that has just gone Down is polled every T/12 if this node has no majority. This node
 * may then be on the small side of a partition, and still be sending gratuitous ARP for VIPs that
 * have an owner on the other side. The sooner it hears that owner again, the sooner it stops.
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
	/* A peer sends no message when its backlog ends, so poll it until it clears `busy`. */
	if (node_is_active(p->node.state))
		return p->node.busy;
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
 * Sets the running polls back to a silence of T/2. This node was cut off, so the requests that it
 * has sent may never have reached the peers, and must not count toward a timeout.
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

/*
 * Handles a packet from a peer, other than a heartbeat with HEARTBEAT_UNHEARD. If this node was cut
 * off, the packet ends that state, restarts the running polls and starts a resync.
 */
static void contact_confirm(struct health *h, usec_t now)
{
	if (h->cut_off) {
		/*
		 * After a long silence, assume that the link has just returned, even if the carrier
		 * never changed: a switch port can block and resume forwarding while the link stays
		 * up.
		 */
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

	/*
	 * Set the poll back to 3T/4 if it has already timed out, or forward to 3T/4 if other nodes
	 * have confirmed the silence. The peer then gets three requests before the timeout.
	 */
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
	 * Escalate to broadcasts and indirect pings when the reply is late. Once any node has
	 * published a vote on the peer, every node polls that peer. To limit the traffic, only the
	 * peer's ring neighbors escalate from then on.
	 */
	bool escalate = late && (!expired || poll->sent % BROADCAST_EVERY == 0) &&
			(p->node.watched || health_count(h, RECORD_VOTE, p->node.name) == 0);

	/* The peer may have dropped the key that it used last, so send a copy with each key. */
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
 * Handles a poll timeout. Returns true if the peer's speaker has replied to gossip pings or its
 * kernel to echo requests, which ends the poll. Returns false if the poll goes on.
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
 * Reports whether it is too early to make a peer GossipOnly, although it replies to gossip pings
 * and sends no heartbeats.
 *
 * A carrier loss flushes the peer's neighbor cache, and its kernel can take NEIGHBOR_RETRY to
 * resolve each node's MAC address again. Meanwhile, a gossip ping may get through where heartbeats
 * do not, because gossip tries more relays.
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

/*
 * Sends a heartbeat and an ICMP echo request to the neighbors whose replies are not late, at most
 * once per POLL_INTERVAL. Any reply shows that this node's own link works. A neighbor's kernel
 * replies to the echo request even while the neighbor's speaker is stalled.
 */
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
 * Checks, before each request of a poll, whether this node has lost its own connectivity. If so,
 * sets `cut_off`. That must happen before the poll times out, or this node would take the VIPs of a
 * healthy peer without muting its links. Either of two tests is enough:
 *
 *  - The poll has reached Suspect, and no peer has been heard for more than T/2 + T/12.
 *  - No peer has acknowledged anything during CUT_OFF_REQUESTS late requests of this poll.
 *
 * The first test usually succeeds sooner, but it relies on timestamps. A packet that waited in the
 * socket while this process stalled gets the time at which it is read, and so looks recent. The
 * second test counts the same requests that lead to the timeout, so it cannot come too late.
 */
static void contact_check(struct health *h, struct peer *p, usec_t now)
{
	struct poll *poll = &p->poll;
	usec_t timeout = h->cfg.timeout;
	bool silent = now - h->heard_at > POLL_AFTER(timeout) + POLL_INTERVAL(timeout);

	/*
	 * An acknowledgment from any peer restarts the count of requests. If the acknowledgment has
	 * the same timestamp as the last request, it may have arrived before that request was sent,
	 * so that request still counts.
	 */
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
	/*
	 * Count the previous request as unanswered. For a second after this node's link returns,
	 * the kernel may still be resolving the peer's MAC address, and holds the requests back.
	 * Until then, stop counting one step after Suspect, so that the peer cannot time out.
	 */
	if (poll->sent > 0 && (now >= h->resolved_at || poll->silence <= SUSPECT_AFTER(timeout)))
		poll->silence += step - poll->silence % step;
	contact_check(h, p, now);
	if (poll_is_overdue(h, poll))
		peer_event(h, p, NODE_EV_OVERDUE, now);
	resync_peer_polled(h, p, now);
	if (poll->silence >= timeout && may_be_resolving(h, p)) {
		*poll = (struct poll){.silence = POLL_AFTER(timeout) + step};
		/*
		 * Leave the count one short, so that only a new gossip ack can make the peer
		 * GossipOnly.
		 */
		p->gossip_acks = GOSSIP_ACKS_MIN - 1;
	}
	if (poll->silence >= timeout && poll_expire(h, p, now)) {
		/*
		 * Do not call peer_replied(). The replies to this poll may be older than a loss of
		 * this node's link, so they must not clear `cut_off`.
		 */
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

/* Handles an ICMP echo reply or a gossip ack. Both show that the peer's node is running. */
static void kernel_replied(struct health *h, struct peer *p, usec_t now)
{
	peer_reached_by_ip(h, p);
	contact_acknowledged(h, now);
	contact_confirm(h, now);
	/*
	 * If the peer is known to have no speaker, no heartbeat is expected, so this reply ends the
	 * poll. There are two exceptions, in which the poll goes on until a heartbeat or the
	 * timeout:
	 *
	 *  - Gossip acks show that a speaker runs after all. Its heartbeats may have been lost,
	 *    and the later requests of the poll try the fallback paths.
	 *  - The speaker has just announced its shutdown, and replies for its VIPs until it gets
	 *    its successors' claims. The poll's requests retransmit those claims.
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
