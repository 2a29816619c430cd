/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Determines whether a termination signal means a pod replacement or a node shutdown. No I/O.
 *
 * A shutdown moves VIPs and withdraws routes, which resets connections, so it needs positive
 * evidence. Without any, the result is a restart; if the node does go down, its peers detect that.
 */
#ifndef SPEAKER_PLAN_TERMINATION_H
#define SPEAKER_PLAN_TERMINATION_H

#include "metallb/kube_client.h"
#include "speaker/plan/state/context.h"

enum termination_cause {
	TERMINATION_UNKNOWN,
	TERMINATION_RESTART, /* The pod is being deleted, or nothing indicates a shutdown. */
	TERMINATION_SHUTDOWN /* The pod is not being deleted, so the node is shutting down. */
};

/* Zero until termination_begin(). Times are monotonic. */
struct termination {
	enum termination_cause cause; /* Once known, the cause does not change. */
	bool pod_deleted;             /* TERMINATION_RESTART rests on evidence. */
	/* From these times on, another read without a response, or report of a shutdown, decides.
	 */
	usec_t unreachable_at, stopping_at;
	usec_t begun_at, decided_at;
	usec_t give_up_at; /* when to stop waiting for the API server */
	usec_t read_at;    /* when to read the pod again */
};

/* Starts the classification when the signal arrives. Call it before the other functions. */
void termination_begin(struct termination *t, const struct plan_context *ctx, usec_t now);
/*
 * Evaluates the cache and the timers. Returns true if the caller must send GET requests for this
 * speaker's pod and for READYZ_WITHOUT_ETCD. Earlier requests stay in flight, because the API
 * server may only be slow.
 */
bool termination_tick(struct termination *t, const struct plan_context *ctx, usec_t now);
/* Evaluates the result of a request for the pod. Of HTTP errors, only 404 Not Found is evidence. */
void termination_recv_pod(struct termination *t, const struct plan_context *ctx,
			  const struct kube_result *result, usec_t now);
/*
 * Evaluates the result of the other request. An API server that stops together with its etcd
 * accepts reads for up to 20 s, but completes none.
 */
void termination_recv_readyz(struct termination *t, const struct plan_context *ctx,
			     const struct kube_result *result, usec_t now);
/* Returns when to call termination_tick(), or USEC_NEVER. */
usec_t termination_deadline(const struct termination *t);
/*
 * Returns when the process must exit even if the handover is incomplete, or USEC_NEVER while the
 * cause is unknown. `draining` allows more time for a graceful withdrawal of BGP routes.
 */
usec_t termination_exit_deadline(const struct termination *t, bool draining);

#endif
