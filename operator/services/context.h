/* SPDX-License-Identifier: Apache-2.0 */
/*
 * State shared by the reconciler's components. All pointers are borrowed and outlive the
 * components.
 */
#ifndef OPERATOR_SERVICES_CONTEXT_H
#define OPERATOR_SERVICES_CONTEXT_H

#include "metallb/cache.h"
#include "metallb/outbox.h"
#include "operator/services/assigner.h"
#include "operator/services/reconcile.h"

struct reconcile_context {
	const struct reconcile_spec *spec;
	const struct cache *cache;
	struct assigner *assigner;
	struct outbox *outbox;
	usec_t wall_offset;   /* wall-clock time minus monotonic time */
	usec_t pool_check_at; /* earliest monotonic time of the next pool status check */
};

/* Enqueues `key` in the API writer for `target`. */
static inline void reconcile_enqueue(const struct reconcile_context *ctx,
				     enum reconcile_target target, const char *key)
{
	ctx->spec->enqueue(ctx->spec->user, target, key);
}

#endif
