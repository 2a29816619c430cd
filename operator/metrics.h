/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The operator's metrics, under MetalLB's names.
 */
#ifndef OPERATOR_METRICS_H
#define OPERATOR_METRICS_H

#include "metallb/metrics.h"
#include "operator/ipam/allocator.h"

struct operator_metrics {
	struct metric *updates, *update_errors, *leader;
	/* Exported only by the replica that allocates IPs: the others load no configuration. */
	struct metric *config_loaded, *config_stale, *config_invalid, *pending;
};

extern struct operator_metrics operator_metrics;

/* Registers the metrics. Call this once, before creating any other operator component. */
void operator_metrics_init(void);
/* Sets the capacity and usage gauges of one pool. */
void operator_metrics_set_pool(const struct alloc_counters *c);
/* Removes the time series of all pools. */
void operator_metrics_clear_pools(void);

#endif
