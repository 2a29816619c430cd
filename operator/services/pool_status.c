#include "operator/services/pool_status.h"

#include <inttypes.h>
#include <string.h>

#define SETTLE    (50 * USEC_PER_MSEC) /* delay before the check and again before the write */
#define LOOK_EACH (2 * USEC_PER_SEC)   /* rate limit: every speaker watches the pools */
#define ALL_POOLS ""                   /* the queue key for checking all pools */

void pool_status_touch(const struct parts *p)
{
	parts_touch(p, RECONCILE_POOLS, ALL_POOLS);
}

static const struct ipaddresspool *pool_find(const struct parts *p, const char *name)
{
	return world_find(p->world, API_IPADDRESSPOOL, p->spec->ns, name);
}

static bool differs(const struct ipaddresspool *pool, const struct alloc_counters *c)
{
	return !pool->has_status || pool->assigned_v4 != c->in_use[FAM_V4] ||
	       pool->assigned_v6 != c->in_use[FAM_V6] ||
	       pool->available_v4 != c->available[FAM_V4] ||
	       pool->available_v6 != c->available[FAM_V6];
}

static void look_at_all(struct parts *p, usec_t now)
{
	const struct allocator *a = balancers_allocator(p->balancers);

	for (size_t i = 0; i < allocator_n_pools(a); i++) {
		struct alloc_counters c;

		allocator_counters(a, i, &c);
		const struct ipaddresspool *pool = pool_find(p, c.pool);

		if (pool && differs(pool, &c)) {
			parts_touch(p, RECONCILE_POOLS, c.pool);
			p->pools_from = now + LOOK_EACH;
		}
	}
}

static void next(void *user, const char *key, usec_t now, struct keep_step *step)
{
	struct parts *p = user;
	const struct allocator *a = balancers_allocator(p->balancers);
	const struct ipaddresspool *pool = pool_find(p, key);
	struct alloc_counters c = {0};

	if (strcmp(key, ALL_POOLS) == 0 && now < p->pools_from)
		step->again = p->pools_from;
	else if (strcmp(key, ALL_POOLS) == 0)
		look_at_all(p, now);
	for (size_t i = 0; pool && i < allocator_n_pools(a); i++) {
		allocator_counters(a, i, &c);
		if (strcmp(c.pool, key) != 0 || !differs(pool, &c))
			continue;
		step->verb = KEEP_MERGE;
		step->ref = (struct kube_ref){&kube_ipaddresspools, p->spec->ns, key, "status"};
		buf_json(&step->body,
			 "{'status':{'assignedIPv4':%" PRId64 ",'assignedIPv6':%" PRId64
			 ",'availableIPv4':%" PRId64 ",'availableIPv6':%" PRId64 "}}",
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

struct keep_spec pool_status_keep_spec(struct parts *p)
{
	return (struct keep_spec){
		.problem = "failed to update IPAddressPool status",
		.next = next,
		.version = version,
		.user = p,
		.settle = SETTLE,
	};
}
