/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Sends tickle ACKs. A client replies to one with its sequence numbers (RFC 9293,
 * section 3.10.7.4), and a kernel that does not know the connection then resets it. Needs NET_RAW.
 */
#ifndef SPEAKER_DATAPLANE_KERNEL_TICKLE_H
#define SPEAKER_DATAPLANE_KERNEL_TICKLE_H

#include "metallb/loop.h"
#include "speaker/dataplane/kernel/nfnetlink.h"
#include "speaker/dataplane/rules/clients.h"

/* Routes a segment with the packet mark `mark`. Returns 0 or -errno. */
int tickle_send(const struct tcp_segment *ack, uint32_t mark);

/* Tickles the clients of flow forwarding. The fields are private. */
struct tickler {
	struct ev_loop *loop;
	struct nfnetlink *netlink;
	struct clients clients;
	ev_timer timer;
	usec_t not_before;
	size_t n_peers;
	bool paused;
};
/* Borrows `loop` and `netlink`. */
void tickler_init(struct tickler *t, struct ev_loop *loop, struct nfnetlink *netlink);
void tickler_fini(struct tickler *t);

/* Adds the clients in the installed table. Call this before that table is replaced or deleted. */
void tickler_collect(struct tickler *t);
/*
 * Starts to send, after the table has changed. While a peer may only be `paused`, the replies would
 * be dropped, so the tickles wait. They use at most half of the flood rate for `n_peers`.
 */
void tickler_update(struct tickler *t, bool paused, size_t n_peers);

#endif
