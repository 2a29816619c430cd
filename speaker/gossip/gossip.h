/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Runs the membership engine (swim.h) on the event loop, with UDP and TCP on the same port. Owns
 * the sockets and timers and contains no protocol logic.
 */
#ifndef GOSSIP_GOSSIP_H
#define GOSSIP_GOSSIP_H

#include <ev.h>

#include "metallb/err.h"
#include "speaker/gossip/swim.h"

struct gossip;

/*
 * Receives every engine output except SWIM_OUT_PACKET and SWIM_OUT_DIAL. The callback may pass
 * input to the engine.
 */
typedef void (*gossip_output_fn)(void *user, const struct swim_output *o);

/*
 * Binds UDP and TCP sockets to cfg->addr and cfg->port and creates the engine. Call gossip_flush()
 * to start the engine. Returns 0, or -errno with a message in `err`.
 */
int gossip_new(struct ev_loop *loop, const struct swim_config *cfg, gossip_output_fn on_output,
	       void *user, struct gossip **out, struct err *err);
/* Closes all sockets and frees `g`, which may be NULL. Returns NULL. */
struct gossip *gossip_free(struct gossip *g);
/* Returns the membership engine, which is owned by `g`. */
struct swim *gossip_swim(const struct gossip *g);
/*
 * Sends packets, delivers events and rearms the timer. Must be called after any input to the
 * engine.
 */
void gossip_flush(struct gossip *g);

#endif
