/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/static/api_health.h"

/* The time from the first success until the server is Ready. */
#define API_RECOVERY_TIME (2 * USEC_PER_SEC)
/* How long the etcd check must fail: from one timeout to the next. */
#define ETCD_FAILURE_TIME (3 * USEC_PER_SEC)
/* How long it must succeed. The owner may be the last to reconnect after an outage of etcd. */
#define ETCD_RECOVERY_TIME (5 * USEC_PER_SEC)

static const struct {
	const char *name;
	enum impairment impairment;
} states[APISERVER_STATE_COUNT] = {
	[APISERVER_UNKNOWN] = {"Unknown", IMPAIRED_AT_RISK},
	[APISERVER_READY] = {"Ready", IMPAIRED_NOT},
	[APISERVER_UNSTABLE] = {"Unstable", IMPAIRED_AT_RISK},
	[APISERVER_NOT_READY] = {"NotReady", IMPAIRED_FORWARDING},
	[APISERVER_SHUTTING_DOWN] = {"ShuttingDown", IMPAIRED_DOWN},
	[APISERVER_DOWN] = {"Down", IMPAIRED_DOWN},
	[APISERVER_UNAUTHORIZED] = {"Unauthorized", IMPAIRED_AT_RISK},
};

void check_history_add(struct check_history *h, bool ok, usec_t delay, usec_t now)
{
	if (h->failing == ok) {
		h->failing = !ok;
		h->since = now;
		h->impairment = IMPAIRED_AT_RISK;
	} else if (now - h->since >= delay) {
		h->impairment = ok ? IMPAIRED_NOT : IMPAIRED_FORWARDING;
	}
	h->known = true;
}

void api_health_add(struct api_health *a, enum readyz_result result, usec_t now)
{
	bool ok = result == READYZ_OK || result == READYZ_UNAUTHORIZED;

	/* A healthy server can close a connection, too, so one failure is not enough. */
	a->down = result == READYZ_REFUSED && (a->server.failing || !a->server.known);
	a->last = result;
	check_history_add(&a->server, ok, ok ? API_RECOVERY_TIME : API_CHECK_TIMEOUT, now);
	if (a->down) {
		a->server.impairment = IMPAIRED_FORWARDING;
		a->etcd = (struct check_history){0};
	}
}

void api_health_add_etcd(struct api_health *a, enum readyz_result result, usec_t now)
{
	/*
	 * While the check without etcd also fails, a failure of the etcd check says nothing about
	 * etcd.
	 */
	if (result == READYZ_FAILED && !a->server.failing)
		check_history_add(&a->etcd, false, ETCD_FAILURE_TIME, now);
	else if (result == READYZ_OK)
		check_history_add(&a->etcd, true, ETCD_RECOVERY_TIME, now);
	else if (result == READYZ_UNAUTHORIZED)
		a->etcd = (struct check_history){0};
}

enum api_state api_health_state(const struct api_health *a)
{
	if (!a->server.known)
		return APISERVER_UNKNOWN;
	if (a->down)
		return APISERVER_DOWN;
	if (a->last == READYZ_SHUTDOWN)
		return APISERVER_SHUTTING_DOWN;
	if (a->server.impairment == IMPAIRED_FORWARDING ||
	    a->etcd.impairment == IMPAIRED_FORWARDING)
		return APISERVER_NOT_READY;
	if (!a->server.impairment && a->last == READYZ_UNAUTHORIZED)
		return APISERVER_UNAUTHORIZED;
	if (a->server.impairment || a->etcd.impairment || !a->etcd.known)
		return APISERVER_UNSTABLE;
	return APISERVER_READY;
}

enum impairment api_state_impairment(enum api_state state)
{
	return states[state].impairment;
}

const char *api_state_name(enum api_state state)
{
	return states[state].name;
}
