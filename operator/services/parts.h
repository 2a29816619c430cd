/*
 * State shared by the reconciler's components. All pointers are borrowed and outlive the
 * components.
 */
#ifndef OPERATOR_PARTS_H
#define OPERATOR_PARTS_H

#include "metallb/news.h"
#include "metallb/world.h"
#include "operator/services/balancers.h"
#include "operator/services/reconcile.h"

struct parts {
	const struct reconcile_spec *spec;
	const struct world *world;
	struct balancers *balancers;
	struct news *news;
	usec_t epoch;      /* wall-clock time minus monotonic time */
	usec_t pools_from; /* earliest monotonic time of the next pool status check */
};

/* Enqueues `key` in the API writer for `target`. */
static inline void parts_touch(const struct parts *p, enum reconcile_kept what, const char *key)
{
	p->spec->touch(p->spec->user, what, key);
}

#endif
