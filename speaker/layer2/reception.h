/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tests whether this node can still receive on its links after it has lost all its peers. Such a
 * node takes over every VIP. If the node itself has failed, it would attract the clients of the
 * working owners. Each link is therefore muted, for announcements and replies alike, until
 * the link is shown to work and the peers have had time to reply. If they do reply, the link stays
 * muted until their claims have arrived.
 * Stalls of the process do not count toward these waits. No I/O.
 */
#ifndef SPEAKER_LAYER2_RECEPTION_H
#define SPEAKER_LAYER2_RECEPTION_H

#include "metallb/table.h"
#include "speaker/layer2/responder.h"

/* Initialize with zeros. */
struct reception {
	struct table links; /* ifindex -> the link's neighbors and test state */
	usec_t started_at;  /* when the peers were lost */
	usec_t request_at;  /* when the neighbors on muted links are probed next */
	size_t n_muted;
	bool tested; /* The peers are lost, and at least one link was muted for a test. */
};

/* Starts the test if responder.peers says that the peers are lost, and otherwise ends it. */
void reception_peers_changed(struct responder *r, usec_t now);
/* Notes that a link has become usable. Peers that were lost without it may be reachable again. */
void reception_link_added(struct responder *r, const struct usable_link *added, usec_t now);
/*
 * Notes a frame from another host. `ip` is the host's own IP, or NULL if the frame does not tell.
 * `is_reply` is set if the frame replies to a request of this node.
 */
void reception_observe(struct responder *r, const struct link_peer *from, const struct ip *ip,
		       bool is_reply, usec_t now);
/* Queues the probes that are due, and announces a link's VIPs when it is no longer muted. */
void reception_tick(struct responder *r, usec_t now);
/* Returns when to call reception_tick(), or USEC_NEVER. */
usec_t reception_deadline(const struct responder *r);
void reception_fini(struct reception *rx);

#endif
