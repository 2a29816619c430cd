/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The transitions between the speaker's states (state/lifecycle.h). No I/O.
 */
#include <assert.h>
#include <stdio.h>
#include <sys/param.h>

#include "metallb/config_state.h"
#include "metallb/keys.h"
#include "metallb/xalloc.h"
#include "speaker/plan/layer2/vips.h"
#include "speaker/plan/plan_impl.h"
#include "speaker/plan/services.h"

/*
 * How long readiness waits for all BGP sessions. The limit keeps an unreachable router from
 * blocking a rollout.
 */
#define BGP_CONVERGE_TIMEOUT (10 * USEC_PER_SEC)
/* How long to retry a failing list at startup; see awaits_hints(). */
#define HINTS_TIMEOUT (3 * USEC_PER_SEC)
/*
 * The conditions for readiness are polled, because the BGP engine has no event for having sent all
 * routes. The longer interval applies after BGP_CONVERGE_TIMEOUT.
 */
#define CONVERGE_INTERVAL (100 * USEC_PER_MSEC)
#define BLOCKED_INTERVAL  (1 * USEC_PER_SEC)

#define FROM(state) (1u << LIFECYCLE_##state)
#define FROM_START  (FROM(TERMINATING) - 1)

static const struct {
	const char *name;
	unsigned from; /* the states that lead to this one */
} states[] = {
	[LIFECYCLE_STARTING] = {"Starting"},
	[LIFECYCLE_ELECTING] = {"Electing", FROM(STARTING)},
	[LIFECYCLE_JOINING] = {"Joining", FROM(ELECTING)},
	[LIFECYCLE_CONVERGING] = {"Converging", FROM(JOINING)},
	[LIFECYCLE_READY] = {"Ready", FROM(CONVERGING)},
	[LIFECYCLE_TERMINATING] = {"Terminating", FROM_START},
	[LIFECYCLE_RESTARTING] = {"Restarting", FROM(TERMINATING)},
	[LIFECYCLE_SHUTTING_DOWN] = {"ShuttingDown", FROM(TERMINATING)},
	[LIFECYCLE_STOPPED] = {"Stopped", FROM(STOPPED) - 1},
};

/* Makes every transition. One that the drawing lacks is a bug, and aborts. */
static void enter(struct plan *p, enum lifecycle_state next)
{
	struct lifecycle *l = &p->ctx.lifecycle;
	bool stops = next >= LIFECYCLE_TERMINATING;
	enum lifecycle_state from = stops && l->stop ? l->stop : l->start;

	assert(states[next].from & 1u << from);
	*(stops ? &l->stop : &l->start) = next;
	outbox_log(&p->outbox, LOG_INFO, "speaker state changed", "from", states[from].name, "to",
		   states[next].name, NULL);
	p->ctx.changes |= PLAN_LIFECYCLE;
}

/* ---- starting ---- */

static bool list_may_arrive(struct plan *p, enum api_kind kind)
{
	return waits_until(p, p->hints_deadline) ||
	       (p->list_failed && !p->list_failed(p->user, kind));
}

static bool awaits_list(struct plan *p, enum api_kind kind)
{
	return !cache_is_listed(p->ctx.cache, kind) && list_may_arrive(p, kind);
}

/*
 * Reports whether to keep waiting for the ServiceL2Statuses, which name the previous VIP owners,
 * the BGPSessions, which name the sessions of other daemons, or the canary's Service. A list that
 * is merely slow is awaited, or this node could take the VIPs and sessions of those that start
 * later. The speaker goes on without a list that has failed, and the informer logs the warning.
 */
static bool awaits_hints(struct plan *p)
{
	if (p->hints_deadline == 0)
		p->hints_deadline = p->now + HINTS_TIMEOUT;
	return awaits_list(p, API_SERVICEL2STATUS) ||
	       (p->awaits_sessions && awaits_list(p, API_BGPSESSION)) ||
	       (p->awaits_canary && list_may_arrive(p, API_SERVICE));
}

/* Reports whether enough is known about peers, previous owners and this node to hold elections. */
static bool can_elect(struct plan *p)
{
	return !awaits_hints(p) && members_are_synced(p->ctx.members) &&
	       !node_health_awaits_check(&p->nodes, p->now);
}

bool lifecycle_start_electing(struct plan *p, bool lacks_labels)
{
	if (p->ctx.lifecycle.start != LIFECYCLE_STARTING)
		return true;
	if (!can_elect(p) || lacks_labels)
		return false;
	enter(p, LIFECYCLE_ELECTING);
	p->ctx.ready_since = p->now;
	return true;
}

void lifecycle_pass_done(struct plan *p)
{
	char n[24];

	if (p->ctx.lifecycle.start != LIFECYCLE_ELECTING)
		return;
	snprintf(n, sizeof(n), "%zu", table_count(&p->ctx.decisions));
	outbox_log(&p->outbox, LOG_INFO, "initial reconciliation complete", "services", n, NULL);
	enter(p, LIFECYCLE_JOINING);
	node_health_publish(&p->nodes, p->now);
	health_resync(p->ctx.health);
	p->due = 0;
	statuses_enqueue_all(p->ctx.statuses);
	p->converge_deadline = p->now + BGP_CONVERGE_TIMEOUT;
}

/*
 * Reports whether this speaker stays unready, because the speakers that the rollout would replace
 * next may still apply an object that this one skips: they may have its previous version, or
 * support its values. Without such speakers, as after a power cut or on a new node, staying unready
 * would protect nothing.
 */
static bool stops_rollout(struct plan *p)
{
	_cleanup_(arena_freep) struct arena *a = arena_new();
	const struct pod *own = plan_own_pod(&p->ctx);
	size_t n;
	const struct pod *const *pods = cache_list(p->ctx.cache, API_POD, a, &n);
	bool stops = p->skips_objects && own && restart_note_is_replacing(own, pods, n);
	_cleanup_(buf_fini) struct buf errors = {0};

	if (stops == p->stops_rollout)
		return stops;
	p->stops_rollout = stops;
	p->ctx.changes |= PLAN_ERRORS;
	config_state_format_errors(p->config_errors.errors, &errors);
	if (stops)
		outbox_log(&p->outbox, LOG_ERROR, "staying unready to stop the rollout", "error",
			   buf_str(&errors), NULL);
	return stops;
}

/*
 * Reports whether this is a pod of MetalLB's template that lacks the Role of SPEAKER_ONLY_MANIFEST.
 * A pod of our own template loses the same permission during a rollback to MetalLB's chart. That
 * pod must still become ready, because a rolling update replaces all unready pods at once.
 */
static bool lacks_speaker_only_role(const struct plan *p)
{
	return p->pods_forbidden_since != USEC_NEVER &&
	       pod_template_is_metallbs(p->ctx.opt->passwords_secret);
}

/*
 * A rollout must not continue while BGPPeers lack the passwords that the operator copies, or while
 * the new speakers lack an RBAC permission.
 */
static bool has_converged(struct plan *p)
{
	return !cache_awaits_passwords(p->ctx.cache) && !lacks_speaker_only_role(p) &&
	       !stops_rollout(p) &&
	       sessions_are_converged(p->ctx.sessions, p->now >= p->converge_deadline);
}

void lifecycle_tick_start(struct plan *p)
{
	const struct lifecycle *l = &p->ctx.lifecycle;

	if (l->start == LIFECYCLE_JOINING && !health_is_resyncing(p->ctx.health, p->now)) {
		enter(p, LIFECYCLE_CONVERGING);
		p->all_dirty = true;
		p->due = 0;
	} else if (l->start == LIFECYCLE_CONVERGING && p->now >= p->converge_check_at) {
		p->converge_check_at = p->now + (p->now < p->converge_deadline ? CONVERGE_INTERVAL
									       : BLOCKED_INTERVAL);
		p->ctx.changes |= PLAN_LIFECYCLE;
		if (has_converged(p))
			enter(p, LIFECYCLE_READY);
	}
}

bool plan_is_configured(const struct plan *p)
{
	return lifecycle_has_planned(&p->ctx.lifecycle) && !p->config_dirty &&
	       !cache_awaits_passwords(p->ctx.cache);
}

bool plan_is_ready(const struct plan *p)
{
	return p->ctx.lifecycle.start == LIFECYCLE_READY;
}

/* ---- stopping ---- */

/* Reports whether a graceful restart is possible, in which this node keeps its VIPs. */
static bool can_restart_gracefully(const struct plan *p)
{
	return !p->withdraw && p->ctx.opt->graceful_restart_time > 0 && !p->ctx.hash_election;
}

static enum succession succession_of(const struct plan *p)
{
	return p->termination.pod_deleted ? successor_expected(&p->successor, &p->ctx)
					  : SUCCESSION_NONE;
}

/*
 * Notifies peers that this speaker is terminating. If a graceful restart is possible, first waits
 * to learn whether the pod is being replaced or the node is shutting down.
 */
void lifecycle_tick_stop(struct plan *p)
{
	if (!p->ctx.lifecycle.stop)
		return;
	/* No speaker will replace this one, so routers must not retain its routes. */
	if (p->daemonset_deleted && !p->withdraw && p->termination.cause != TERMINATION_SHUTDOWN) {
		plan_set_withdraw(p, "the DaemonSet was deleted");
		sessions_set_mode(p->ctx.sessions, SESSIONS_CLOSE, p->now);
	}
	if (termination_tick(&p->termination, &p->ctx, p->now))
		p->ctx.changes |= PLAN_READ_POD;
	enum termination_cause cause = p->termination.cause;
	bool can_restart = can_restart_gracefully(p);

	node_health_set_flag(&p->nodes, FLAG_NODE_STOPPING, !p->termination.pod_deleted);
	if (p->ctx.lifecycle.stop == LIFECYCLE_TERMINATING &&
	    (cause != TERMINATION_UNKNOWN || !can_restart)) {
		bool restarting = can_restart && cause == TERMINATION_RESTART;

		enter(p, restarting ? LIFECYCLE_RESTARTING : LIFECYCLE_SHUTTING_DOWN);
		if (restarting)
			services_flush_events(p->services);
		node_health_publish(&p->nodes, p->now);
		members_leave(p->ctx.members, p->now);
	}
	if (p->nodes.status_dirty) /* plan_can_exit() waits only for what is published. */
		node_health_publish(&p->nodes, p->now);
	if (cause == TERMINATION_SHUTDOWN)
		sessions_set_mode(p->ctx.sessions, SESSIONS_SHUTDOWN, p->now);
	/* Not yet in plan_shutdown(), because the restart note lists the established sessions. */
	if (p->now > p->termination.begun_at && succession_of(p) == SUCCESSION_DUE)
		sessions_extend_restart(p->ctx.sessions, p->now);
}

void plan_shutdown(struct plan *p, usec_t now)
{
	p->now = now;
	enter(p, LIFECYCLE_TERMINATING);
	termination_begin(&p->termination, &p->ctx, now);
	p->due = 0;
	lifecycle_tick_stop(p);
}

void plan_recv_pod(struct plan *p, const struct kube_result *result, usec_t now)
{
	p->now = now;
	termination_recv_pod(&p->termination, &p->ctx, result, now);
	lifecycle_tick_stop(p);
}

void plan_recv_readyz(struct plan *p, const struct kube_result *result, usec_t now)
{
	p->now = now;
	termination_recv_readyz(&p->termination, &p->ctx, result, now);
	lifecycle_tick_stop(p);
}

usec_t plan_exit_deadline(const struct plan *p)
{
	usec_t deadline =
		termination_exit_deadline(&p->termination, sessions_is_draining(p->ctx.sessions));

	return MAX(deadline, sessions_extending_until(p->ctx.sessions));
}

bool plan_can_exit(const struct plan *p)
{
	const struct vip *vip;

	for (size_t pos = 0; p->ctx.lifecycle.stop == LIFECYCLE_SHUTTING_DOWN &&
			     (vip = vips_next(p->ctx.vips, &pos));)
		if (vip->state == VIP_OWNER || vip->state == VIP_RELEASING)
			return false;
	if (succession_of(p) != SUCCESSION_NONE && !sessions_outlast_rollout(p->ctx.sessions))
		return false;
	return p->termination.cause != TERMINATION_UNKNOWN && members_has_left(p->ctx.members) &&
	       !sessions_is_draining(p->ctx.sessions);
}

void plan_stop(struct plan *p)
{
	enter(p, LIFECYCLE_STOPPED);
}

usec_t lifecycle_deadline(const struct plan *p)
{
	const struct lifecycle *l = &p->ctx.lifecycle;

	return MIN(l->start == LIFECYCLE_CONVERGING ? p->converge_check_at : USEC_NEVER,
		   l->stop ? termination_deadline(&p->termination) : USEC_NEVER);
}
