/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The canary's TCP echo server. It never parses what it receives. Anyone who
 * can reach its NodePort can connect, so the size, duration and number of connections are bounded.
 */
#ifndef SPEAKER_CANARY_SERVER_H
#define SPEAKER_CANARY_SERVER_H

#include <ev.h>
#include <stdint.h>

#include "metallb/clock.h"
#include "speaker/canary/protocol.h"

#define CANARY_CONNECTIONS_MAX 512 /* A further connection resets the oldest. */
#define CANARY_TIMEOUT         (5 * USEC_PER_SEC)

/*
 * Returns a nonblocking socket that listens on all IPv4 and IPv6 addresses (only IPv4 on a kernel
 * without IPv6), or -errno. Port 0 selects a free port.
 */
int canary_listen(uint16_t port);

/*
 * Serves connections on `listener`, a socket from canary_listen(), and takes ownership of the
 * socket. A connection is reset `timeout` microseconds after it was accepted. Copies `node`, the
 * name with which the canary replies.
 */
struct canary_server *canary_server_new(struct ev_loop *loop, int listener, const char *node,
					usec_t timeout);
/* Resets all connections and closes the listener. Returns NULL. */
struct canary_server *canary_server_free(struct canary_server *s);

#endif
