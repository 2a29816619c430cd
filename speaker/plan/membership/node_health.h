/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Connects the health engine to the speaker's decision logic (plan.h): publishes this node's
 * status, logs transitions, and determines what has to be planned again when a node changes. No
 * I/O.
 */
#ifndef SPEAKER_PLAN_MEMBERSHIP_NODE_HEALTH_H
#define SPEAKER_PLAN_MEMBERSHIP_NODE_HEALTH_H

#include "speaker/health/link_state.h"
#include "speaker/plan/delivery/return_paths.h"
#include "speaker/plan/state/context.h"

struct node_health {
	struct plan_context *ctx;
	bool (*watches_fail)(void *user); /* See struct plan_spec. */
	void *user;

	/* Output fields, which the caller clears after handling them. */
	bool replan;      /* The result of any election may have changed. */
	usec_t failed_at; /* when a peer last failed */

	struct link_monitor links;
	struct return_paths return_paths;
	usec_t round_at, watches_worked_at;
	bool peers_known;
	unsigned first_rounds_left; /* See node_health_awaits_check(). */
	bool status_dirty;
	unsigned flags;             /* see node_health_set_flag() */
	bool receives_alone;        /* responder_receives_alone(), as of the last tick */
	bool partitioned;           /* node_health_may_be_partitioned(), as of the last tick */
	bool proxy_blocked;         /* This node publishes a RECORD_PROXY_BLOCKED. */
	unsigned failed_link_tests; /* consecutive rounds in which no neighbor has replied */
	unsigned faults;            /* the enum node_fault bits that were last logged */
	char *blocked_ports;        /* the "node:port" list that was last logged */
};

/* Creates ctx->health and ctx->checks, which node_health_fini() frees. */
void node_health_init(struct node_health *n, struct plan_context *ctx,
		      const struct random_source *random);
void node_health_fini(struct node_health *n);

/* Sets or clears a flag of this node's status. The next tick publishes the change. */
void node_health_set_flag(struct node_health *n, enum node_flag flag, bool set);
/* Publishes this node's phase, faults and flags to its peers. */
void node_health_publish(struct node_health *n, usec_t now);
/*
 * Reports whether a new speaker should wait briefly for its node's first check.
 * Without the wait, it could withdraw routes that routers rightly retain. Call
 * once the peers' states are known.
 */
bool node_health_awaits_check(struct node_health *n, usec_t now);
/* Publishes this node's links after a change to an interface or address. */
void node_health_links_changed(struct node_health *n, usec_t now);
/*
 * Runs the checks of other nodes and refreshes this node's status. Call at node_health_deadline().
 */
void node_health_tick(struct node_health *n, usec_t now);

/* Returns when to call node_health_tick(); 0 if work is pending. */
usec_t node_health_deadline(const struct node_health *n);

/* Reports whether a peer is Down while this node reaches no majority. A change sets `replan`. */
bool node_health_may_be_partitioned(const struct health *h);
/*
 * Reports whether all speakers must use MetalLB's hash election, because one of them is MetalLB's
 * or has heartbeats turned off.
 */
bool node_health_use_hash_election(const struct plan_context *ctx);
/* Returns the nodes that can own VIPs, allocated in `a`. */
struct strs node_health_eligible(const struct node_health *n, struct arena *a);
/*
 * Returns the name of a live node that sends no heartbeats and therefore does not publish its
 * NetworkUnavailable condition. Returns NULL if there is no such node.
 */
const char *node_health_without_status(const struct health *h);

#endif
