/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reports the assigned and available IP counts in IPAddressPool.status and corrects changes by
 * other writers. Updates are batched and written at most every two seconds. No I/O.
 */
#ifndef OPERATOR_POOL_STATUS_H
#define OPERATOR_POOL_STATUS_H

#include "operator/services/context.h"

/* Schedules a check of all pools. Call this when an allocation or a pool's status changes. */
void pool_status_enqueue(const struct reconcile_context *ctx);
/* Returns the spec of the API writer for pool status. p is borrowed. */
struct writer_spec pool_status_writer_spec(struct reconcile_context *ctx);

#endif
