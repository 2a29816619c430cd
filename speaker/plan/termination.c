/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/plan/termination.h"

#include <string.h>
#include <sys/param.h>

#include "speaker/net/readyz.h"

/*
 * The wait for the API server takes a third of the pod's termination grace period, within these
 * limits. The period is 30 s in our manifests and 2 s in MetalLB's.
 */
#define WAIT_MIN (500 * USEC_PER_MSEC)
#define WAIT_MAX (10 * USEC_PER_SEC)
/* Repeating the request gets past an error or a stalled connection. */
#define READ_INTERVAL (500 * USEC_PER_MSEC)
/*
 * A sign that the API server is going down counts when it appears again after this time. All
 * pending reads fail together if their connection was stale, and a stopping server may still return
 * the pod.
 */
#define RECHECK_AFTER    (100 * USEC_PER_MSEC)
#define HANDOVER_TIMEOUT (1 * USEC_PER_SEC)     /* from the decision */
#define EXIT_TIMEOUT     (1500 * USEC_PER_MSEC) /* from the signal, if that ends later */
#define DRAIN_TIMEOUT    (25 * USEC_PER_SEC)    /* from the signal */

static usec_t wait_time(const struct pod *pod)
{
	if (!pod || pod->termination_grace_s <= 3 * WAIT_MIN / USEC_PER_SEC)
		return WAIT_MIN;
	if (pod->termination_grace_s >= 3 * WAIT_MAX / USEC_PER_SEC)
		return WAIT_MAX;
	return pod->termination_grace_s * USEC_PER_SEC / 3;
}

void termination_begin(struct termination *t, const struct plan_context *ctx, usec_t now)
{
	*t = (struct termination){
		.begun_at = now, .give_up_at = now + wait_time(plan_own_pod(ctx)), .read_at = now};
}

static bool is_pending(const struct termination *t)
{
	return t->cause == TERMINATION_UNKNOWN;
}

static void decide(struct termination *t, const struct plan_context *ctx,
		   enum termination_cause cause, const char *reason, usec_t now)
{
	t->cause = cause;
	t->decided_at = now;
	outbox_log(ctx->outbox, LOG_INFO,
		   cause == TERMINATION_SHUTDOWN ? "stopping for a node shutdown"
						 : "stopping for a restart",
		   "reason", reason, NULL);
}

bool termination_tick(struct termination *t, const struct plan_context *ctx, usec_t now)
{
	if (!is_pending(t))
		return false;
	const struct pod *pod = plan_own_pod(ctx);
	const struct node *node = cache_find(ctx->cache, API_NODE, NULL, ctx->opt->node_name);

	/* A force-deleted pod disappears immediately. */
	t->pod_deleted = pod ? pod->obj.meta.deleting : node && node->ready;
	if (t->pod_deleted)
		decide(t, ctx, TERMINATION_RESTART, "the pod is being deleted", now);
	/* The kubelet reports NotReady before it stops the pods for a graceful node shutdown. */
	else if (now >= t->give_up_at && node && !node->ready)
		decide(t, ctx, TERMINATION_SHUTDOWN, "the Node is not Ready", now);
	else if (now >= t->give_up_at)
		decide(t, ctx, TERMINATION_RESTART, "failed to read the pod", now);
	if (!is_pending(t) || now < t->read_at)
		return false;
	t->read_at = now + READ_INTERVAL;
	return *ctx->opt->pod_name;
}

/* `counts_at` is the time from which another sign of this kind decides, or 0 before the first. */
static void sign_add(struct termination *t, const struct plan_context *ctx, usec_t *counts_at,
		     const char *reason, usec_t now)
{
	if (!*counts_at)
		*counts_at = now + RECHECK_AFTER;
	else if (now >= *counts_at)
		decide(t, ctx, TERMINATION_SHUTDOWN, reason, now);
	t->read_at = *counts_at;
}

void termination_recv_pod(struct termination *t, const struct plan_context *ctx,
			  const struct kube_result *result, usec_t now)
{
	const char *uid = result->ok ? kube_meta_str(result->body, "uid") : "";

	/* A kubelet learns of a deletion from the API server, which stops with its node. */
	if (is_pending(t) && result->status == 0)
		sign_add(t, ctx, &t->unreachable_at, "the API server is unreachable", now);
	if (!is_pending(t) || (!*uid && result->status != 404))
		return;
	const struct pod *pod = plan_own_pod(ctx);

	t->pod_deleted = !*uid || *kube_meta_str(result->body, "deletionTimestamp") ||
			 (pod && strcmp(uid, pod->obj.meta.uid) != 0);
	if (t->pod_deleted)
		decide(t, ctx, TERMINATION_RESTART, "the pod is being deleted", now);
	else
		decide(t, ctx, TERMINATION_SHUTDOWN, "the pod is not being deleted", now);
}

void termination_recv_readyz(struct termination *t, const struct plan_context *ctx,
			     const struct kube_result *result, usec_t now)
{
	if (is_pending(t) && readyz_reports_shutdown(result->text))
		sign_add(t, ctx, &t->stopping_at, "the API server is stopping", now);
}

usec_t termination_deadline(const struct termination *t)
{
	if (!is_pending(t))
		return USEC_NEVER;
	return MIN(t->read_at, t->give_up_at);
}

usec_t termination_exit_deadline(const struct termination *t, bool draining)
{
	usec_t after_signal = t->begun_at + (draining ? DRAIN_TIMEOUT : EXIT_TIMEOUT);
	usec_t after_decision = t->decided_at + HANDOVER_TIMEOUT;

	if (t->cause == TERMINATION_UNKNOWN)
		return USEC_NEVER;
	return MAX(after_signal, after_decision);
}
