/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The I/O layer of the ARP and NDP responder: packet sockets, multicast memberships and timers.
 */
#ifndef METALLB_LAYER2_IO_H
#define METALLB_LAYER2_IO_H

#include "speaker/layer2/responder.h"
#include "speaker/net/links.h"

#define L2_FRAMES_PER_FLUSH 128 /* frames sent before yielding to the event loop */

struct ev_loop;
struct l2_io;

struct l2_callbacks {
	/* Another host claimed one of this node's VIPs in ARP or NDP. */
	void (*on_address_claim)(void *user, const struct address_claim *claim);
	void (*on_probe)(void *user, const struct responder_probe *result);
	void *user;
	void (*on_error_change)(void *user); /* l2_io_error() has changed; may be NULL */
};

/*
 * Creates the I/O layer. Copies the callbacks and borrows the responder, which must outlive the I/O
 * layer.
 */
struct l2_io *l2_io_new(struct ev_loop *loop, struct responder *responder,
			const struct l2_callbacks *cb);
struct l2_io *l2_io_free(struct l2_io *io);
/* Updates the sockets and the responder to match the usable interfaces. */
void l2_io_set_links(struct l2_io *io, const struct links *links);
/* Updates groups, sends due frames and arms the timer. Call it after any input to the responder. */
void l2_io_flush(struct l2_io *io);
/*
 * Describes the interfaces on which ARP or NDP has not been sent for several seconds, or returns
 * "". The text is borrowed until the next turn of the event loop.
 */
const char *l2_io_error(const struct l2_io *io);
/* Returns the total number of frames that the kernel dropped because a socket buffer was full. */
uint64_t l2_io_overruns(struct l2_io *io);

#endif
