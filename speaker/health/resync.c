/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Exchanges records with all peers after an interruption in which they may have taken this node's
 * VIPs.
 *
 * The resync waits for each peer until this node has all of the peer's records, and the peer has
 * acknowledged this node's records. It gives up on a peer after RESYNC_REQUESTS requests without
 * progress. It counts requests instead of time, so a stall of this process makes the resync longer,
 * but cannot end the resync before the peers' claims have been read.
 */
#include "speaker/health/private.h"

#define RESYNC_REQUESTS 12 /* one timeout, at POLL_INTERVAL */

void resync_begin(struct health *h, bool doubt_down)
{
	if (!health_sends_heartbeats(h))
		return;
	/*
	 * Take a new sequence number for the peers to acknowledge. Old messages that are still in
	 * the socket cannot acknowledge it, so only a fresh reply ends the wait.
	 */
	h->resync_seq = ++h->head;
	for (size_t i = 0; i < h->n_ring; i++) {
		struct peer *p = h->ring[i];

		if (!peer_expects_heartbeats(h, p) || p->node.state == NODE_GOSSIP_ONLY)
			continue;
		if (p->node.state == NODE_DOWN && !doubt_down)
			continue;
		if (p->resync_requests == 0)
			h->n_resyncing++;
		p->resync_requests = RESYNC_REQUESTS;
		p->resync_counts_at = 0;
		peer_verify(h, p, false);
	}
}

void resync_peer_done(struct health *h, struct peer *p)
{
	if (p->resync_requests == 0)
		return;
	p->resync_requests = 0;
	h->n_resyncing--;
	if (h->n_resyncing == 0 && h->cfg.observer.on_connectivity)
		h->cfg.observer.on_connectivity(h->cfg.observer.user);
}

static void request_count(struct health *h, struct peer *p, usec_t now)
{
	p->resync_counts_at = now + POLL_INTERVAL(h->cfg.timeout);
	if (now < h->resolved_at)
		return;
	if (p->resync_requests > 1)
		p->resync_requests--;
	else
		resync_peer_done(h, p);
}

void resync_peer_replied(struct health *h, struct peer *p, const struct association *before,
			 bool complete, usec_t now)
{
	const struct association *assoc = &p->association;
	bool receiving = !complete && assoc->applied > before->applied;
	bool sending = before->acked < h->resync_seq && assoc->acked > before->acked;

	if (complete && assoc->acked >= h->resync_seq)
		resync_peer_done(h, p);
	else if ((receiving || sending) && p->resync_requests > 0)
		p->resync_requests = RESYNC_REQUESTS;
	else if (now >= p->resync_counts_at)
		request_count(h, p, now);
}

void resync_peer_polled(struct health *h, struct peer *p, usec_t now)
{
	if (p->poll.sent > 0 || now >= p->resync_counts_at)
		request_count(h, p, now);
}

void health_resync(struct health *h)
{
	resync_begin(h, false);
}

bool health_is_resyncing(const struct health *h, usec_t now)
{
	return h->n_resyncing > 0 || heartbeats_are_overdue(h, now);
}

bool health_is_rejoining(const struct health *h)
{
	for (size_t i = 0; h->n_resyncing > 0 && i < h->n_ring; i++)
		if (h->ring[i]->resync_requests > 0 && h->ring[i]->node.state == NODE_DOWN)
			return true;
	return false;
}
