/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Finds the invalid object that may explain why a pool, an advertisement or a peer seems to be
 * missing. No I/O.
 */
#include <string.h>

#include "operator/cli/model/cluster.h"

/* The selectors of an invalid advertisement may be invalid too, so they are not evaluated. */
static bool may_select(const struct strs *pools, const struct selectors *selectors,
		       const char *pool)
{
	return pools->n == 0 || selectors->n > 0 || strs_contains(pools, pool);
}

static bool is_advertised_to(const struct cluster *cl, const char *pool_name, const char *peer)
{
	const struct config_pool *pool = config_find_pool(cl->config, pool_name);

	for (size_t i = 0; pool && i < pool->n_bgpadvs; i++)
		if (pool->bgpadvs[i]->peers.n == 0 || strs_contains(&pool->bgpadvs[i]->peers, peer))
			return true;
	return false;
}

static bool concerns(const struct cluster *cl, const struct api_object *obj, const char *pool)
{
	const struct l2advertisement *l2 = (const void *)obj;
	const struct bgpadvertisement *bgp = (const void *)obj;

	switch (obj->kind) {
	case API_L2ADVERTISEMENT:
		return may_select(&l2->pools, &l2->pool_selectors, pool);
	case API_BGPADVERTISEMENT:
		return may_select(&bgp->pools, &bgp->pool_selectors, pool);
	case API_BGPPEER:
		return is_advertised_to(cl, pool, obj->meta.name);
	default:
		return !*pool || strcmp(obj->meta.name, pool) == 0;
	}
}

static void name_object(enum api_kind kind, const char *name, struct buf *why, struct fix *fix)
{
	buf_printf(why, "; %s %s is invalid: ", api_kind_info(kind)->kind, name);
	buf_printf(&fix->text, "correct %s %s; otherwise, ", api_kind_info(kind)->kind, name);
}

void cluster_explain_invalid(const struct cluster *cl, unsigned kinds, const char *pool,
			     struct buf *why, struct fix *fix)
{
	/* Most commands do not read Secrets, so only the speakers know about a missing one. */
	for (size_t i = 0; kinds & INVALID_PEER && i < cl->n_sessions; i++) {
		const struct cluster_session *s = cl->sessions[i];

		if (!s->rejection || !is_advertised_to(cl, pool, s->peer))
			continue;
		name_object(API_BGPPEER, s->peer, why, fix);
		buf_add_str(why, s->rejection);
		return;
	}
	for (size_t i = 0; i < cl->report->n_findings; i++) {
		const struct config_finding *f = &cl->report->findings[i];

		if (f->effect == EFFECT_NONE || !(kinds & 1u << f->obj->kind) ||
		    !concerns(cl, f->obj, pool))
			continue;
		name_object(f->obj->kind, f->obj->meta.name, why, fix);
		buf_printf(why, "%s: %s", f->field, f->message);
		return;
	}
}
