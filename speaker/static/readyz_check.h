/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The requests of a /readyz poller and the meaning of their results. No I/O.
 */
#ifndef SPEAKER_STATIC_READYZ_CHECK_H
#define SPEAKER_STATIC_READYZ_CHECK_H

#include "metallb/buf.h"
#include "metallb/ip.h"
#include "speaker/static/api_health.h"

/* Set `with_etcd`, and zero the rest. */
struct readyz_check {
	/* Whether to include the etcd checks. Also selects the polling interval and the timeout. */
	bool with_etcd;

	struct ip address; /* IP_NONE: no server */
	uint16_t port;
	usec_t sent_at;
	usec_t due; /* when to send the next request, or USEC_NEVER */
};

/* Selects the server. Returns true if it has changed, which voids a request in flight. */
bool readyz_check_set_target(struct readyz_check *c, const struct ip *address, uint16_t port);
/* Begins a request. Appends its URL to `url`, and returns its timeout. */
usec_t readyz_check_begin(struct readyz_check *c, usec_t now, struct buf *url);
/*
 * Ends the request and schedules the next one. `status` is the HTTP status, and `body` is NULL if
 * there was no complete response.
 */
enum readyz_result readyz_check_end(struct readyz_check *c, int status, const char *body,
				    usec_t now);

#endif
