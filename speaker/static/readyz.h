/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Polls an API server's /readyz endpoint.
 *
 * Unusable credentials must not make a running server look dead. So if the files cannot be read, or
 * a connection with them fails, the poller sends the request anonymously.
 */
#ifndef SPEAKER_STATIC_READYZ_H
#define SPEAKER_STATIC_READYZ_H

#include <ev.h>

#include "metallb/http.h"
#include "metallb/static_config.h"
#include "speaker/static/readyz_check.h"

/* Set the first group of fields, whose pointers are borrowed, and zero the rest. */
struct readyz {
	struct ev_loop *loop;
	struct http *anonymous;
	/* Returns the current credentials, which are read before each request. */
	const struct static_credentials *(*credentials)(void *user);
	void (*on_result)(void *user, enum readyz_result result);
	void *user;
	struct readyz_check check;

	struct http *authenticated; /* NULL without usable credentials */
	struct buf paths;           /* identifies the files that `authenticated` uses */
	struct err error;           /* why the latest request did not use the credentials, or "" */
	struct http_call *call;
	ev_timer timer;
};

/* Starts polling a server unless it is already the target. IP_NONE stops polling. */
void readyz_set_target(struct readyz *r, const struct ip *address, uint16_t port);
/* Frees what the poller owns. Must not be called from on_result. */
void readyz_fini(struct readyz *r);

#endif
