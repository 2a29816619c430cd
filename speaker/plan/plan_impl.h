/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The state that plan.c shares with lifecycle.c.
 */
#ifndef SPEAKER_PLAN_PLAN_IMPL_H
#define SPEAKER_PLAN_PLAN_IMPL_H

#include "metallb/config_pace.h"
#include "speaker/plan/layer2/forwarding.h"
#include "speaker/plan/membership/node_health.h"
#include "speaker/plan/plan.h"
#include "speaker/plan/reports/balance.h"
#include "speaker/plan/successor.h"
#include "speaker/plan/termination.h"

struct plan {
	struct plan_context ctx;
	struct outbox outbox;
	struct announce_options policy;
	struct bfd_peers *bfd;
	struct node_health nodes;
	struct forwarding forwarding;
	struct balance_monitor balance;
	struct services *services;
	struct config_history history;
	struct config_errors config_errors;
	struct config_pace pace;
	const struct random_source *random;
	bool (*list_failed)(void *user, enum api_kind kind); /* See struct plan_spec. */
	void *user;

	struct announce_view *view;
	bool pods_dirty, config_dirty, view_dirty, all_dirty;
	bool services_changed; /* A Service or its endpoints changed since the last iteration. */
	bool nodes_changed; /* Reannounce the VIPs that this node still owns after the elections. */
	bool withdraw;      /* The speaker DaemonSet has ANNOTATION_WITHDRAW. */
	bool daemonset_deleted; /* The speaker DaemonSet existed, and is deleted or terminating. */
	bool awaits_canary;     /* plan_set_canary() is still to be called. */
	bool awaits_sessions;   /* The cache lists this node's BGPSessions. */
	bool skips_objects;     /* An invalid object has no previous version here. */
	bool stops_rollout;     /* the last result of stops_rollout() */
	usec_t now;             /* the time of the current input */
	usec_t due;             /* when to run the next iteration */
	/*
	 * when to stop waiting for BGP sessions that were already down before this speaker started
	 */
	usec_t converge_deadline;
	usec_t converge_check_at;   /* when to check the conditions for readiness again */
	usec_t hints_deadline;      /* when to stop waiting for failing lists; 0 before the sync */
	usec_t labels_deadline;     /* when to stop waiting for Node labels; 0 if not waiting */
	usec_t failure_detected_at; /* See plan_take_failover(). */
	/* since when the API server has denied the watch of the pods, or USEC_NEVER */
	usec_t pods_forbidden_since;
	bool reports_pods_forbidden;
	struct termination termination;
	struct successor successor;
	uint64_t updates;
};

/* Reports whether `deadline` is still ahead. If so, schedules an iteration for that time. */
static inline bool waits_until(struct plan *p, usec_t deadline)
{
	if (p->now < deadline && deadline < p->due)
		p->due = deadline;
	return p->now < deadline;
}

/* Withdraws all announcements, or resumes them if `reason` is NULL. */
void plan_set_withdraw(struct plan *p, const char *reason);

/* ---- lifecycle.c ---- */

/* Starts the elections once enough is known. Returns whether they have started. */
bool lifecycle_start_electing(struct plan *p, bool lacks_labels);
/* Records that no Service is left to reconcile. */
void lifecycle_pass_done(struct plan *p);
/* Advances the termination, if the signal has arrived. */
void lifecycle_tick_stop(struct plan *p);
/* Advances the start after the first pass. */
void lifecycle_tick_start(struct plan *p);
/* Returns when to call the two tick functions, or USEC_NEVER. */
usec_t lifecycle_deadline(const struct plan *p);

#endif
