/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The TCP connections of the health checks in checks.h.
 */
#ifndef SPEAKER_HEALTH_CHECKS_IO_H
#define SPEAKER_HEALTH_CHECKS_IO_H

#include "speaker/health/checks.h"

struct ev_loop;
struct checks_io;

/* Attaches `checks` (borrowed) to the event loop. */
struct checks_io *checks_io_new(struct ev_loop *loop, struct checks *checks);
struct checks_io *checks_io_free(struct checks_io *io); /* Accepts and returns NULL. */
/* Opens a connection for each queued request, and closes the connections that have timed out. */
void checks_io_flush(struct checks_io *io, usec_t now);

#endif
