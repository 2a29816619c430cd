/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/plan/successor.h"

#include "metallb/strs.h"

/* The API server and the DaemonSet controller record the pod template's generation in these. */
#define GENERATION_OF_DAEMONSET "deprecated.daemonset.template.generation"
#define GENERATION_OF_POD       "pod-template-generation"

static const struct daemonset *daemonset_of(const struct plan_context *ctx)
{
	return cache_find(ctx->cache, API_DAEMONSET, ctx->opt->ns, ctx->opt->daemonset);
}

static bool has_newer_template(const struct daemonset *set, const struct pod *pod)
{
	return pod && !str_eq(labels_get(&set->obj.meta.annotations, GENERATION_OF_DAEMONSET),
			      labels_get(&pod->obj.meta.labels, GENERATION_OF_POD));
}

void successor_update(struct successor *s, const struct plan_context *ctx)
{
	const struct daemonset *set = daemonset_of(ctx);

	if (set && !has_newer_template(set, plan_own_pod(ctx)))
		s->misscheduled = set->misscheduled;
}

enum succession successor_expected(const struct successor *s, const struct plan_context *ctx)
{
	const struct daemonset *set = daemonset_of(ctx);

	if (!set || set->obj.meta.deleting || !has_newer_template(set, plan_own_pod(ctx)))
		return SUCCESSION_NONE;
	if (set->observed_generation < set->obj.meta.generation)
		return SUCCESSION_UNKNOWN;
	return set->misscheduled > s->misscheduled ? SUCCESSION_NONE : SUCCESSION_DUE;
}
