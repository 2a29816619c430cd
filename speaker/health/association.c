/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The message exchange with one peer: replay protection, record transfer and the choice of paths.
 * Messages go directly over UDP. While that fails, copies also go over Ethernet and through a third
 * node, the relay.
 */
#include "metallb/xalloc.h"
#include "speaker/health/link_state.h"
#include "speaker/health/private.h"

#define BROADCASTS_MAX 16 /* per heartbeat interval */
#define STALLED_MAX    12 /* one timeout, at POLL_INTERVAL */

static void drop(struct health *h, const char *reason)
{
	output_add(h, HEALTH_OUT_DROP)->reason = reason;
}

/*
 * Reports whether this node reaches a third node over IP, which sets HEARTBEAT_HAS_IP. A recipient
 * that gets no IP packets concludes from that flag that the other nodes reach each other, and so
 * that the fault is its own.
 *
 * IP packets from the recipient itself do not count. If this node could receive but not send, such
 * packets would set the flag, and the healthy recipient would consider itself isolated.
 */
static bool reaches_third_node(const struct health *h, const struct peer *recipient)
{
	for (size_t i = 0; h->intervals_without_ip < 2 && i < h->n_watched; i++) {
		const struct peer *p = h->watched[i];

		if (p != recipient && p->association.ip_missed == 0 &&
		    p->node.state != NODE_UNKNOWN && p->node.state != NODE_SUSPECT &&
		    p->node.state != NODE_DOWN)
			return true;
	}
	return false;
}

static struct heartbeat message_for(struct health *h, const struct peer *p, unsigned flags)
{
	const struct association *assoc = &p->association;
	struct heartbeat m = {
		.flags = (uint8_t)(flags | (reaches_third_node(h, p) ? HEARTBEAT_HAS_IP : 0)),
		.association = h->association,
		.counter = ++h->counter,
		.challenge = assoc->challenge,
		.response = assoc->response,
		.ack_association = assoc->id,
		.ack = assoc->applied,
		.head = h->head,
		.from_ip = h->self.node.addr,
		.to_ip = p->node.addr,
	};

	if (h->busy)
		m.flags |= HEARTBEAT_BUSY;
	memcpy(m.from, h->self.node.name, strlen(h->self.node.name));
	memcpy(m.to, p->node.name, strlen(p->node.name));
	return m;
}

/* The paths for copies of a message. NULL skips a path. */
struct fallback {
	const struct link_peer *link;
	const struct ip *relay;
};

static void udp_send(struct health *h, const struct ip *to, bool indirect, const void *data,
		     size_t len)
{
	struct health_output *o = output_add(h, HEALTH_OUT_UDP);

	o->addr = *to;
	o->indirect = indirect;
	buf_add(&o->data, data, len);
}

/* Sends the message directly over UDP, and over the fallback paths. */
static void transmit(struct health *h, struct peer *p, const struct heartbeat *m,
		     struct fallback fallback)
{
	const struct gsp_key *keys[GSP_KEYS_MAX];
	size_t n = gsp_peer_next_keys(&p->association.keys, &h->keys, keys);

	for (size_t i = 0; i < n; i++) {
		_cleanup_(buf_fini) struct buf data = {0};

		if (!heartbeat_encode(m, keys[i], h->cfg.random, &data)) {
			drop(h, "encryption failed");
			continue;
		}
		udp_send(h, &m->to_ip, false, data.data, data.len);
		if (fallback.relay)
			udp_send(h, fallback.relay, true, data.data, data.len);
		if (!fallback.link)
			continue;
		struct health_output *o = output_add(h, HEALTH_OUT_FRAME);

		o->link = *fallback.link;
		buf_add(&o->data, data.data, data.len);
	}
}

/*
 * Returns the IP of a ring neighbor that can relay a message to `target`, or NULL. Only neighbors
 * that this node reaches directly qualify. Successive calls choose them round-robin, because any
 * one neighbor may be unable to reach `target` too.
 */
static const struct ip *relay_next(const struct health *h, struct peer *target)
{
	for (size_t i = 0; i < h->n_watched; i++) {
		const struct peer *p = h->watched[target->association.relay++ % h->n_watched];

		if (p != target && p->association.udp_missed == 0 &&
		    (p->node.state == NODE_UP || p->node.state == NODE_DEGRADED))
			return &p->node.addr;
	}
	return NULL;
}

/* Chooses the paths for a message, and sends it. */
static void message_send(struct health *h, struct peer *p, struct heartbeat *m, bool broadcast)
{
	static const struct link_peer all_links;
	const struct association *assoc = &p->association;
	bool late_poll = m->flags & HEARTBEAT_FALLBACK;
	struct fallback fallback = {0};

	if (assoc->udp_missed > 0)
		m->flags |= HEARTBEAT_FALLBACK;
	bool wanted = assoc->wants_fallback || m->flags & HEARTBEAT_FALLBACK;

	if (broadcast && h->broadcasts++ < BROADCASTS_MAX)
		fallback.link = &all_links;
	else if (wanted && assoc->link.ifindex)
		fallback.link = &assoc->link;
	/*
	 * Every node polls a peer that is Down, and relaying all those requests would multiply the
	 * traffic. So relay such a request only if `broadcast` is set too, which poll_send() does
	 * for a small share of the requests.
	 */
	if (wanted && (broadcast || p->node.state != NODE_DOWN || !late_poll))
		fallback.relay = relay_next(h, p);
	transmit(h, p, m, fallback);
}

void association_send(struct health *h, struct peer *p, unsigned flags, bool broadcast, usec_t now)
{
	struct association *assoc = &p->association;
	struct heartbeat m = message_for(h, p, flags);
	uint8_t records[HEARTBEAT_MAX];
	struct wr w = wr_init(records, heartbeat_capacity(&m));

	if (assoc->acked < h->head)
		m.flags |= HEARTBEAT_REPLY;
	m.base = m.last = assoc->acked;
	if (assoc->id && p->poll.silence < h->cfg.timeout)
		m.last = records_write(h, m.base, &w);
	m.records = rd_init(records, wr_len(&w));
	assoc->sent = m.last;
	assoc->retransmit_at = now + POLL_INTERVAL(h->cfg.timeout);
	message_send(h, p, &m, broadcast);
}

/* Sends a reply that carries no records and requests no reply in turn. */
static void ack_send(struct health *h, struct peer *p)
{
	struct heartbeat m = message_for(h, p, 0);

	m.base = m.last = p->association.acked;
	m.records = rd_init("", 0);
	message_send(h, p, &m, false);
}

/*
 * Continues the exchange after a message from the peer. The next records are sent as soon as the
 * peer has acknowledged the previous ones. Unacknowledged records are retransmitted only by a
 * timer: retransmitting them for each duplicate acknowledgment would double the traffic with every
 * late reply (RFC 1123, section 4.2.3.1).
 */
static void message_answer(struct health *h, struct peer *p, const struct heartbeat *m, usec_t now)
{
	const struct association *assoc = &p->association;

	if (assoc->acked < h->head && assoc->acked >= assoc->sent) {
		peer_timer(h, p, now);
		return;
	}
	if (assoc->acked < h->head)
		peer_await_ack(h, p);
	if (m->flags & HEARTBEAT_REPLY)
		ack_send(h, p);
}

/*
 * Replies to a message with an unknown association ID, over the path that the message took. The
 * reply carries a challenge, which the peer must echo before its new association is accepted. Until
 * then, the message may be a replay, so the stored association stays unchanged.
 */
static void challenge_send(struct health *h, struct peer *p, const struct heartbeat *request,
			   struct fallback path)
{
	struct heartbeat m = message_for(
		h, p, HEARTBEAT_REPLY | (path.link || path.relay ? HEARTBEAT_FALLBACK : 0));

	m.response = request->challenge;
	m.to_ip = request->from_ip;
	transmit(h, p, &m, path);
}

static void association_begin(struct health *h, struct peer *p, uint64_t id)
{
	struct association *assoc = &p->association;

	*assoc = (struct association){
		.id = id, .challenge = random_id(h), .keys = assoc->keys, .link = assoc->link};
	records_mark(p, 0);
}

static void records_apply(struct health *h, struct peer *p, struct heartbeat *m, usec_t now)
{
	struct association *assoc = &p->association;
	struct wire_record r;

	if (m->base <= assoc->applied && m->last > assoc->applied) {
		while (heartbeat_next_record(&m->records, &r)) {
			const char *error = records_accept(h, p, &r);

			if (error)
				drop(h, error);
		}
		assoc->applied = m->last;
	}
	if (assoc->applied != m->head)
		return;
	if (!assoc->complete)
		records_sweep(h, p, 0);
	assoc->complete = true;
	peer_apply_status(h, p, now);
}

/*
 * Reports whether the silence before this message was long enough for the neighbor to have declared
 * this node down. The neighbor does so after a silence of T, the heartbeat timeout. Its count can
 * have begun one heartbeat interval (T/3) before this node's, so the threshold here is 2T/3. A
 * single lost heartbeat does not reach the threshold, because the poll that starts at T/2 gets a
 * reply.
 */
static bool follows_interruption(const struct health *h, const struct peer *p, usec_t now)
{
	return p->node.watched && node_is_active(p->node.state) &&
	       p->node.last_reply > p->watched_since &&
	       now - p->node.last_reply >= h->cfg.timeout - HEARTBEAT_INTERVAL(h->cfg.timeout);
}

/*
 * Counts in assoc->stalled the consecutive messages of the peer that bring none of its outstanding
 * records. At most one message counts per POLL_INTERVAL, which is how often the peer retransmits.
 * Without that limit, a burst of acknowledgments between a lost message and its retransmission
 * would make the transfer look stalled.
 */
static void stall_track(const struct health *h, struct association *assoc, bool progress,
			usec_t now)
{
	if (progress) {
		assoc->stalled = 0;
	} else if (now >= assoc->stall_counts_at) {
		assoc->stalled++;
		assoc->stall_counts_at = now + POLL_INTERVAL(h->cfg.timeout);
	}
}

static void message_accept(struct health *h, struct peer *p, struct heartbeat *m, usec_t now)
{
	struct association *assoc = &p->association;
	usec_t interval = HEARTBEAT_INTERVAL(h->cfg.timeout);
	uint64_t acked = m->ack_association == h->association && m->ack <= h->head ? m->ack : 0;
	const struct association before = *assoc;

	assoc->counter = m->counter;
	assoc->response = m->challenge;
	if (acked < assoc->acked)
		assoc->sent = acked; /* The peer has lost records, so the transfer starts over. */
	assoc->acked = acked;
	assoc->wants_fallback = m->flags & HEARTBEAT_FALLBACK;
	/*
	 * The peer reports that this node's messages do not reach it. Either this node cannot send,
	 * or the peer cannot receive. In the second case the peer has failed, so this message must
	 * not end the poll of that peer. Ignore the records and request a reply, which the peer
	 * sends only if it can receive.
	 */
	if (m->flags & HEARTBEAT_UNHEARD) {
		h->unheard = true;
		/*
		 * Send the request over UDP and, if the peer is active, also as an Ethernet
		 * broadcast on all links. The link on which this message arrived may be able to
		 * receive but not to send, so a reply on that link alone could be lost too.
		 */
		association_send(h, p, HEARTBEAT_REPLY, node_is_active(p->node.state), now);
		return;
	}
	/*
	 * Decide whether the message proves that the peer hears this node. The absence of
	 * HEARTBEAT_UNHEARD is no proof, because a stalled peer sets that flag late. An
	 * acknowledgment of new records is proof.
	 *
	 * An acknowledgment of all records is proof too, even if it repeats an earlier one. When a
	 * neighbor becomes Suspect, this node publishes a vote, and a peer that does not hear this
	 * node cannot acknowledge that new record. The exception is while ring_changed is set,
	 * because the vote may not be published yet.
	 */
	if ((acked == h->head && !h->ring_changed) || acked > before.acked)
		contact_acknowledged(h, now);
	if (follows_interruption(h, p, now))
		interruption_note(h);
	/*
	 * A peer that was Down has returned, so a partition may have healed. If this node had no
	 * majority, it has probably taken VIPs that still have an owner on the other side. Start a
	 * resync, which fetches the claims of all peers before this node announces any VIP.
	 */
	if (p->node.state == NODE_DOWN && p->resync_requests == 0 &&
	    health_quorum(h) != QUORUM_MAJORITY)
		resync_begin(h, true);
	peer_set_addr(h, p, &m->from_ip);
	p->gossip_acks = 0;
	p->unanswered_since = 0;
	h->peer_has_ip |= (m->flags & HEARTBEAT_HAS_IP) != 0;
	records_apply(h, p, m, now);
	stall_track(h, assoc, assoc->applied == m->head || assoc->applied > before.applied, now);
	/*
	 * Elections wait for the records of a peer that is Unknown or busy. If the transfer has
	 * stalled for a whole timeout, time out an Unknown peer, and stop counting the missing
	 * records as a backlog. The elections would otherwise wait forever.
	 */
	bool stalled = assoc->stalled >= STALLED_MAX;

	if (p->node.state == NODE_UNKNOWN && stalled)
		peer_event(h, p, NODE_EV_SPEAKER_TIMEOUT, now);
	p->node.busy = m->flags & HEARTBEAT_BUSY || (assoc->applied != m->head && !stalled);
	resync_peer_replied(h, p, &before, assoc->applied == m->head, now);
	peer_replied(h, p, now);
	message_answer(h, p, m, now);
	/*
	 * If this node's own heartbeats are almost due, send them now. Neighbors thus fall into
	 * step, and a node wakes up once per interval instead of once per neighbor.
	 */
	if (h->heartbeat_at - now < interval / 4)
		h->heartbeat_at = now;
}

static void association_recv(struct health *h, struct peer *p, struct heartbeat *m,
			     struct fallback path, usec_t now)
{
	struct association *assoc = &p->association;

	if (m->association != assoc->id && m->response != assoc->challenge) {
		challenge_send(h, p, m, path);
		return;
	}
	if (m->association != assoc->id)
		association_begin(h, p, m->association);
	if (m->counter < assoc->counter) {
		drop(h, "replayed or reordered");
		return;
	}
	if (!path.link)
		peer_reached_by_ip(h, p);
	if (!path.link && !path.relay)
		assoc->udp_missed = 0;
	if (m->counter == assoc->counter)
		return; /* the same message over another path or with another key */
	if (path.link || path.relay)
		assoc->udp_missed++;
	if (path.link) {
		assoc->link = *path.link;
		assoc->ip_missed++;
	}
	message_accept(h, p, m, now);
}

/*
 * Forwards a datagram between two known peers. The datagram's source IP must be that of the sender
 * named in the message, so a datagram that has already been relayed is not relayed again.
 */
static void relay(struct health *h, const struct heartbeat *m, const struct ip *source,
		  const void *data, size_t len)
{
	const struct peer *from = table_find(&h->peers, m->from),
			  *to = table_find(&h->peers, m->to);

	if (from && to && from != to && ip_eq(source, &from->node.addr) &&
	    ip_eq(&m->to_ip, &to->node.addr))
		udp_send(h, &m->to_ip, false, data, len);
	else
		drop(h, "wrong sender or recipient");
}

/*
 * Reports whether a message can have come from the sender that it names. A UDP datagram must come
 * from the sender's IP, or from a peer that acts as a relay. An Ethernet frame that starts a new
 * association must come from a MAC address that the sender has published. That test is skipped if
 * the sender has published no links, or is not active, because its link records may then be
 * outdated.
 */
static bool source_matches(const struct health *h, const struct heartbeat *m,
			   const struct health_source *from)
{
	const struct peer *p = table_find(&h->peers, m->from);

	if (from->link.ifindex)
		return !p || !node_is_active(p->node.state) ||
		       m->association == p->association.id ||
		       !link_state_next(&p->node, &(size_t){0}, &(struct link_state){0}) ||
		       link_state_has_mac(&p->node, &from->link.mac);
	if (ip_eq(&from->addr, &m->from_ip))
		return true;
	for (size_t i = 0; i < h->n_ring; i++)
		if (ip_eq(&from->addr, &h->ring[i]->node.addr))
			return true;
	return false;
}

bool health_recv(struct health *h, const void *data, size_t len, const struct health_source *from,
		 usec_t now)
{
	const struct link_peer *link = from->link.ifindex ? &from->link : NULL;
	_cleanup_(buf_fini) struct buf plain = {0};
	struct heartbeat m;
	size_t key;
	const char *error = heartbeat_decrypt(data, len, &h->keys, &plain, &key);

	if (error || !heartbeat_decode(buf_str(&plain), plain.len, &m)) {
		drop(h, error ? error : "malformed");
		return !error;
	}
	if (!health_admits(h, m.from, &m.from_ip) || !source_matches(h, &m, from)) {
		drop(h, "unknown sender");
		return true;
	}
	bool for_us = strcmp(m.to, h->self.node.name) == 0 && ip_eq(&m.to_ip, &h->self.node.addr);
	struct peer *p =
		for_us ? peer_get(h, m.from, &m.from_ip, now) : table_find(&h->peers, m.from);

	/*
	 * Store the link and MAC address from which a frame came, even if the frame is a broadcast
	 * for another node. Later frames to the sender can then be unicast.
	 */
	if (p && link &&
	    (!p->association.link.ifindex ||
	     (m.association == p->association.id && m.counter > p->association.counter)))
		p->association.link = *link;
	if (!p || !for_us) {
		if (!link)
			relay(h, &m, &from->addr, data, len);
		return true;
	}
	if (m.association != p->association.id)
		p->association.keys = (struct gsp_peer_keys){0};
	gsp_peer_used(&p->association.keys, key);
	bool relayed = !link && !ip_eq(&from->addr, &m.from_ip);

	association_recv(h, p, &m, (struct fallback){link, relayed ? &from->addr : NULL}, now);
	return true;
}
