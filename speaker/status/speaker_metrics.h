/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The speaker's Prometheus metrics. Names and labels match or extend MetalLB's. The sync functions
 * collect most values from the engines and the plan on each scrape.
 */
#ifndef SPEAKER_STATUS_SPEAKER_METRICS_H
#define SPEAKER_STATUS_SPEAKER_METRICS_H

#include "speaker/bfd/bfd.h"
#include "speaker/bgp/router.h"
#include "speaker/plan/plan.h"

/* Registers the metrics. Call it once, before the other functions. */
void speaker_metrics_init(void);
/* Increments a counter or, for OUTBOX_FAILOVER, observes a duration in seconds. */
void speaker_metrics_add(enum outbox_metric metric, const char *label, double value);
/* Updates the Service, VIP and configuration metrics. */
void speaker_metrics_sync(const struct plan *plan, const char *node);
/*
 * Updates the ARP and NDP metrics. `overruns` counts the frames dropped because a socket
 * buffer was full.
 */
void layer2_metrics_sync(const struct responder *r, uint64_t overruns);
/* Updates the BGP session metrics. */
void bgp_metrics_sync(const struct bgp_router *router); /* `router` may be NULL. */
/* Updates the BFD session metrics. */
void bfd_metrics_sync(const struct bfd *bfd, const struct links *links);

#endif
