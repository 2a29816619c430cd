/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The sockets and timers of the health engine.
 */
#ifndef SPEAKER_HEALTH_IO_H
#define SPEAKER_HEALTH_IO_H

#include "metallb/err.h"
#include "speaker/health/health.h"
#include "speaker/net/links.h"

struct ev_loop;
struct health_io;

/* The arguments of health_io_new(). All pointers are borrowed until health_io_free(). */
struct health_io_config {
	struct health *health;
	const struct links *links;
	struct ip addr;     /* this node's IP */
	uint16_t ethertype; /* STATIC_ETHERTYPE, or 0 for HEARTBEAT_ETHERTYPE */
	/*
	 * Called for the outputs that the caller must handle: gossip pings (HEALTH_OUT_PING) and
	 * dropped messages (HEALTH_OUT_DROP).
	 */
	void (*on_output)(void *user, const struct health_output *o);
	/*
	 * Called after the health engine has received input. The callback must call
	 * or schedule health_io_flush().
	 */
	void (*on_input)(void *user);
	/* Receives the source of each UDP message that fails authentication. May be NULL. */
	void (*on_bad_key)(void *user, const struct ip *from);
	void *user;
};

/*
 * Attaches the health engine to the event loop, and opens the ICMP socket. A failure
 * to open the socket is only logged.
 */
struct health_io *health_io_new(struct ev_loop *loop, const struct health_io_config *cfg);
struct health_io *health_io_free(struct health_io *io); /* Accepts and returns NULL. */
/* Opens the heartbeat sockets unless they are open. Returns false and sets `err` on failure. */
bool health_io_listen(struct health_io *io, uint16_t port, struct err *err);
/*
 * Sends the packets that the health engine has queued, and schedules the next
 * health_tick().
 */
void health_io_flush(struct health_io *io);

#endif
