/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Serves the static mode's /healthz, /readyz, /status and /metrics. They are read-only and use
 * plain HTTP, because there may be no API server to authenticate clients.
 */
#ifndef SPEAKER_STATIC_SERVER_H
#define SPEAKER_STATIC_SERVER_H

#include "speaker/static/status.h"

struct static_server;

/*
 * Listens on the configured port of the member address, of 127.0.0.1 and of `hosts` (IPs separated
 * by commas, or ""), so that clients of a VIP cannot connect. Borrows the plan and the result of
 * static_problems(). Returns NULL and sets `err` on failure. Call it once per process.
 */
struct static_server *static_server_new(struct ev_loop *loop, const struct static_plan *plan,
					const struct table *problems, const char *hosts,
					struct err *err);
struct static_server *static_server_free(struct static_server *s); /* Accepts and returns NULL. */

#endif
