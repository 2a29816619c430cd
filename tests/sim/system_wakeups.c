/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds lost wakeups. A speaker must schedule every update that it needs, so an extra one must have
 * no effect. Otherwise the speaker depends on unrelated input, which a quiet cluster lacks.
 */
#include "metallb/xalloc.h"
#include "speaker/plan/layer2/vips.h"
#include "tests/sim/system.h"

struct snapshot {
	const struct vip *vip;
	enum vip_state state;
	const char *owner;
	usec_t deadline;
};

static const char *owner_of(const struct vip *vip)
{
	return vip->owner ? vip->owner : "none";
}

static void snapshot_check(struct sim *s, unsigned i, const struct snapshot *before)
{
	const struct vip *vip = before->vip;
	char ip[IP_STR_MAX];

	if (vip->state != before->state || strcmp(owner_of(vip), before->owner) != 0)
		fail(s, "lost wakeup on node%u: %s changes from %s (owner %s) to %s (owner %s)", i,
		     ip_format(&vip->ip, ip), vip_state_name(before->state), before->owner,
		     vip_state_name(vip->state), owner_of(vip));
	if (vip->deadline < before->deadline)
		fail(s, "lost wakeup on node%u: %s starts a timer of %.3f s in state %s", i,
		     ip_format(&vip->ip, ip), (double)(vip->deadline - s->now) / 1e6,
		     vip_state_name(vip->state));
}

void expect_no_lost_wakeup(struct sim *s, unsigned i)
{
	struct plan *plan = s->nodes[i].speaker->plan;
	const struct plan_context *ctx = plan_context(plan);
	usec_t deadline = kube_queue_deadline(ctx->services);
	_cleanup_(arena_freep) struct arena *a = arena_new();
	_cleanup_free_ struct snapshot *snapshots = NULL;
	const struct vip *vip;
	size_t n = 0, cap = 0;

	for (size_t pos = 0; (vip = vips_next(ctx->vips, &pos));) {
		ARRAY_GROW(snapshots, n, cap);
		snapshots[n++] = (struct snapshot){vip, vip->state, arena_strdup(a, owner_of(vip)),
						   vip->deadline};
	}
	table_for_each (&ctx->decisions, e)
		kube_queue_add(ctx->services, e->key);
	while (kube_queue_deadline(ctx->services) <= s->now)
		plan_tick(plan, s->now);
	for (size_t k = 0; k < n; k++)
		snapshot_check(s, i, &snapshots[k]);
	if (ctx->changes & PLAN_DECISIONS)
		fail(s, "lost wakeup on node%u: the decision for a Service changes", i);
	if (kube_queue_deadline(ctx->services) < deadline)
		fail(s, "lost wakeup on node%u: a Service starts a timer of %.3f s", i,
		     (double)(kube_queue_deadline(ctx->services) - s->now) / 1e6);
}
