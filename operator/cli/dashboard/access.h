/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Access control for the dashboard. The server listens on loopback only, the path must start with a
 * secret token, the Host header must name the loopback interface (to prevent DNS rebinding), and
 * cross-origin requests are rejected.
 */
#ifndef CLI_DASHBOARD_ACCESS_H
#define CLI_DASHBOARD_ACCESS_H

#include "metallb/serve.h"

#define DASHBOARD_TOKEN_LEN 32 /* hex digits */

/* Generates a random, NUL-terminated token. */
void dashboard_generate_token(char token[DASHBOARD_TOKEN_LEN + 1]);
/*
 * Listens on 127.0.0.1; port 0 selects a free port. `route` must outlive the server, and its
 * handler must call dashboard_authorize(). Returns NULL and sets `err` on failure.
 */
struct serve *dashboard_listen(struct ev_loop *loop, uint16_t port, const struct serve_route *route,
			       struct err *err);
/*
 * Checks the request's token and origin. If both are valid, returns the path after "/TOKEN/",
 * borrowed from `r`. Otherwise, responds with 403 and returns NULL.
 */
const char *dashboard_authorize(struct serve_request *r, const char *token);

#endif
