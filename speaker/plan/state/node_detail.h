/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides whether to watch other Nodes as full objects or in the API server's smaller Table format,
 * which omits conditions. A node with the NetworkUnavailable condition must not announce. Speakers
 * publish this condition in their heartbeats, so full objects are needed if any speaker, such as
 * MetalLB's, sends no heartbeats. No I/O.
 *
 * One speaker without heartbeats makes all other speakers switch to full objects at once, and
 * simultaneous Node lists would overload the API server of a large cluster. The lists are therefore
 * jittered, or skipped if the kubelets' status updates deliver every Node sooner.
 */
#ifndef SPEAKER_PLAN_STATE_NODE_DETAIL_H
#define SPEAKER_PLAN_STATE_NODE_DETAIL_H

#include <stddef.h>

#include "metallb/clock.h"

/*
 * Delay before watching full Node objects. Gives a speaker that has just joined time to publish its
 * status.
 */
#define NODE_DETAIL_FULL_AFTER (2 * USEC_PER_SEC)
/*
 * Delay before returning to table format. Prevents flapping during a rolling upgrade, when speaker
 * statuses are intermittently missing.
 */
#define NODE_DETAIL_TABLE_AFTER (60 * USEC_PER_SEC)
/*
 * Multiplied by the square of the node count, gives the period in microseconds over which the
 * speakers stagger their Node list requests. Limits the combined traffic to about 200 MB/s.
 */
#define NODE_DETAIL_LIST_JITTER 80
/*
 * The Node list is skipped if its jitter could exceed this time, because kubelets update every Node
 * at least every 5 minutes.
 */
#define NODE_DETAIL_LIST_MAX (300 * USEC_PER_SEC)

struct node_detail {
	bool full;       /* Watch full Node objects. */
	usec_t due;      /* when to toggle `full`, or USEC_NEVER */
	usec_t list_due; /* when to list all Nodes, or USEC_NEVER */
};

enum node_detail_change {
	NODE_DETAIL_CHANGED = 1, /* The watch format (node_detail.full) changed. */
	NODE_DETAIL_LIST = 2     /* List all Nodes now. */
};

/* Sets the initial watch format: full Node objects if `full` is set, and otherwise table format. */
void node_detail_init(struct node_detail *d, bool full);
/*
 * Schedules or cancels a switch between full Node objects and table format. `all_publish` means
 * that all live speakers publish their status in heartbeats.
 */
void node_detail_update(struct node_detail *d, bool all_publish, usec_t now);
/*
 * Switches the watch format or requests a Node list if either is due. Returns enum
 * node_detail_change bits. Call at node_detail_deadline().
 */
unsigned node_detail_tick(struct node_detail *d, size_t n_nodes, const struct random_source *random,
			  usec_t now);

/* Returns when to call node_detail_tick(), or USEC_NEVER if nothing is scheduled. */
usec_t node_detail_deadline(const struct node_detail *d);

#endif
