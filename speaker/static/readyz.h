/*
 * Polls an API server's /readyz endpoint without credentials.
 */
#ifndef SPEAKER_STATIC_READYZ_H
#define SPEAKER_STATIC_READYZ_H

#include <ev.h>

#include "metallb/http.h"
#include "metallb/ip.h"
#include "speaker/static/api_health.h"

/* Set the first group of fields, whose pointers are borrowed, and zero the rest. */
struct readyz {
	struct ev_loop *loop;
	struct http *http;
	/* Whether to include the etcd checks. Also selects the polling interval and the timeout. */
	bool with_etcd;
	void (*on_result)(void *user, enum readyz_result result);
	void *user;

	struct ip address;
	uint16_t port;
	struct http_call *call;
	ev_timer timer;
	usec_t sent_at;
	int last_status;
};

/* Starts polling a server unless it is already the target. IP_NONE stops polling. */
void readyz_set_target(struct readyz *r, const struct ip *address, uint16_t port);

#endif
