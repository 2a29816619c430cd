/* SPDX-License-Identifier: Apache-2.0 */
#include "operator/services/pool_status.h"

#include <string.h>

#include "metallb/json.h"

/* Delay that batches changes before pool status is checked, and again before it is written. */
#define DEBOUNCE_DELAY (50 * USEC_PER_MSEC)
/* Minimum time between pool status updates, because every update is sent to every speaker. */
#define CHECK_INTERVAL (2 * USEC_PER_SEC)
#define ALL_POOLS      "" /* the queue key for checking all pools */

void pool_status_enqueue(const struct reconcile_context *ctx)
{
	reconcile_enqueue(ctx, RECONCILE_POOLS, ALL_POOLS);
}

static const struct ipaddresspool *pool_find(const struct reconcile_context *ctx, const char *name)
{
	return cache_find(ctx->cache, API_IPADDRESSPOOL, ctx->spec->ns, name);
}

static bool differs(const struct ipaddresspool *pool, const struct alloc_counters *c)
{
	return !pool->has_status || pool->assigned_v4 != c->in_use[FAM_V4] ||
	       pool->assigned_v6 != c->in_use[FAM_V6] ||
	       pool->available_v4 != c->available[FAM_V4] ||
	       pool->available_v6 != c->available[FAM_V6];
}

static void check_all_pools(struct reconcile_context *ctx, usec_t now)
{
	const struct allocator *a = assigner_allocator(ctx->assigner);

	for (size_t i = 0; i < allocator_n_pools(a); i++) {
		struct alloc_counters c;

		allocator_counters(a, i, &c);
		const struct ipaddresspool *pool = pool_find(ctx, c.pool);

		if (pool && differs(pool, &c)) {
			reconcile_enqueue(ctx, RECONCILE_POOLS, c.pool);
			ctx->pool_check_at = now + CHECK_INTERVAL;
		}
	}
}

static void next_request(void *user, const char *key, usec_t now, struct write_request *step)
{
	struct reconcile_context *ctx = user;
	const struct allocator *a = assigner_allocator(ctx->assigner);
	const struct ipaddresspool *pool = pool_find(ctx, key);
	struct alloc_counters c = {0};

	if (strcmp(key, ALL_POOLS) == 0 && now < ctx->pool_check_at)
		step->requeue_at = ctx->pool_check_at;
	else if (strcmp(key, ALL_POOLS) == 0)
		check_all_pools(ctx, now);
	for (size_t i = 0; pool && i < allocator_n_pools(a); i++) {
		allocator_counters(a, i, &c);
		if (strcmp(c.pool, key) != 0 || !differs(pool, &c))
			continue;
		step->verb = WRITER_MERGE_PATCH;
		step->ref = (struct kube_ref){&kube_ipaddresspools, ctx->spec->ns, key, "status"};
		json_write(&step->body,
			   "{'status':{'assignedIPv4':%jd, 'assignedIPv6':%jd,"
			   " 'availableIPv4':%jd, 'availableIPv6':%jd}}",
			   c.in_use[FAM_V4], c.in_use[FAM_V6], c.available[FAM_V4],
			   c.available[FAM_V6]);
		return;
	}
}

static const char *version(void *user, const char *key)
{
	const struct ipaddresspool *pool = pool_find(user, key);

	return pool ? pool->obj.meta.resource_version : "";
}

struct writer_spec pool_status_writer_spec(struct reconcile_context *ctx)
{
	return (struct writer_spec){
		.failure_message = "failed to update IPAddressPool status",
		.next = next_request,
		.version = version,
		.user = ctx,
		.debounce = DEBOUNCE_DELAY,
	};
}
