/*
 * Polls an API server's /readyz endpoint without credentials.
 */
#ifndef SPEAKER_STATIC_READYZ_H
#define SPEAKER_STATIC_READYZ_H

#include <ev.h>

#include "metallb/http.h"
#include "speaker/static/readyz_check.h"

/* Set the first group of fields, whose pointers are borrowed, and zero the rest. */
struct readyz {
	struct ev_loop *loop;
	struct http *http;
	void (*on_result)(void *user, enum readyz_result result);
	void *user;
	struct readyz_check check;

	struct http_call *call;
	ev_timer timer;
};

/* Starts polling a server unless it is already the target. IP_NONE stops polling. */
void readyz_set_target(struct readyz *r, const struct ip *address, uint16_t port);

#endif
