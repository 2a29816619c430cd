/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Derives the state of an API server from the results of its /readyz checks. No I/O.
 *
 * etcd is checked separately and with longer delays. All API servers share etcd, and each server
 * notices an etcd stall at a different time.
 */
#ifndef SPEAKER_STATIC_API_HEALTH_H
#define SPEAKER_STATIC_API_HEALTH_H

#include "metallb/clock.h"
#include "speaker/owner/elect.h"

#define API_CHECK_INTERVAL  (200 * USEC_PER_MSEC) /* from a result to the next request */
#define API_CHECK_TIMEOUT   (1 * USEC_PER_SEC)
#define ETCD_CHECK_INTERVAL (1 * USEC_PER_SEC)
#define ETCD_CHECK_TIMEOUT  (3 * USEC_PER_SEC) /* The API server's own timeout is 2 s. */

/* Hysteresis for a repeated check. Initialize with zeros. */
struct check_history {
	bool known, failing;
	usec_t since;               /* when `failing` last changed */
	enum impairment impairment; /* IMPAIRED_NOT, IMPAIRED_AT_RISK or IMPAIRED_FORWARDING */
};

/*
 * Adds a check result. After a change between success and failure, the impairment is
 * IMPAIRED_AT_RISK until the new result has lasted for `delay`.
 */
void check_history_add(struct check_history *h, bool ok, usec_t delay, usec_t now);

enum readyz_result {
	READYZ_OK,
	READYZ_FAILED, /* an error status or a timeout */
	READYZ_SHUTDOWN,
	READYZ_REFUSED,      /* The connection failed before the timeout. */
	READYZ_UNAUTHORIZED, /* 401 or 403: the server is alive, but its readiness is unknown. */
};

/* The values are part of the wire format. */
enum api_state {
	APISERVER_UNKNOWN = 0,
	APISERVER_READY = 1,
	APISERVER_UNSTABLE = 2, /* A check has just started to fail or to succeed. */
	APISERVER_NOT_READY = 3,
	APISERVER_SHUTTING_DOWN = 4,
	APISERVER_DOWN = 5,
	APISERVER_UNAUTHORIZED = 6, /* The server responds, but rejects the check. */
	APISERVER_STATE_COUNT
};

/* Initialize with zeros. */
struct api_health {
	struct check_history server, etcd;
	enum readyz_result last;
	bool down;
};

/* Records the result of a /readyz request that excludes the etcd checks. */
void api_health_add(struct api_health *a, enum readyz_result result, usec_t now);
/* Records the result of a /readyz request that includes the etcd checks. */
void api_health_add_etcd(struct api_health *a, enum readyz_result result, usec_t now);
/* Returns the API server's state, derived from the recorded results. */
enum api_state api_health_state(const struct api_health *a);

/* Returns how an API server in this state ranks in the election. */
enum impairment api_state_impairment(enum api_state state);
/* Returns a static string such as "Ready". */
const char *api_state_name(enum api_state state);

#endif
