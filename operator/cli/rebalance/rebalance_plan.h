/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Selects the Services to re-elect in order to rebalance layer 2 VIPs across nodes. No I/O.
 */
#ifndef OPERATOR_CLI_REBALANCE_REBALANCE_PLAN_H
#define OPERATOR_CLI_REBALANCE_REBALANCE_PLAN_H

#include "operator/cli/model/cluster.h"

/* A Service and the node that owns its VIPs. */
struct owned_service {
	const struct cluster_service *service;
	const char *node;
	size_t n_vips;
	bool movable; /* false once a re-election is known to keep the node, or has been tried */
};

struct rebalance_plan {
	struct cluster *cl;
	struct owned_service *services; /* allocated in the model's arena */
	size_t n;
	struct table shares; /* node name -> double: its fair share of the VIPs that it can own */
};

/* Reads the current owners. Free the result with table_fini(&plan->shares). */
void rebalance_plan_init(struct rebalance_plan *plan, struct cluster *cl);
/*
 * Returns the next movable Service, preferring the node with the most VIPs. Returns NULL if no node
 * with such a Service exceeds its fair share, rounded up.
 */
struct owned_service *rebalance_plan_next(const struct rebalance_plan *plan);

#endif
