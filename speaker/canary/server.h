/*
 * The canary's TCP echo server. It sends no greeting and never parses what it receives. Anyone who
 * can reach a NodePort can connect, so the size, duration and number of connections are bounded.
 */
#ifndef SPEAKER_CANARY_SERVER_H
#define SPEAKER_CANARY_SERVER_H

#include <ev.h>
#include <stdint.h>

#include "metallb/clock.h"

#define CANARY_PORT            7949
#define CANARY_ECHO_MAX        16384 /* bytes per connection; a client that sends more is reset */
#define CANARY_CONNECTIONS_MAX 512   /* A further connection resets the oldest. */
#define CANARY_TIMEOUT         (5 * USEC_PER_SEC)

/*
 * Returns a nonblocking socket that listens on all IPv4 and IPv6 addresses (only IPv4 on a kernel
 * without IPv6), or -errno. Port 0 selects a free port.
 */
int canary_listen(uint16_t port);

/*
 * Serves connections on `listener`, a socket from canary_listen(), and takes ownership of the
 * socket. A connection is reset `timeout` microseconds after it was accepted.
 */
struct canary_server *canary_server_new(struct ev_loop *loop, int listener, usec_t timeout);
/* Resets all connections and closes the listener. Returns NULL. */
struct canary_server *canary_server_free(struct canary_server *s);

#endif
