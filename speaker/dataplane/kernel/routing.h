/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps the kernel's routing rules and routes for the return gateways equal to a plan (routes.h).
 * Entries of an earlier speaker stay untouched until the first routing_apply().
 */
#ifndef SPEAKER_DATAPLANE_KERNEL_ROUTING_H
#define SPEAKER_DATAPLANE_KERNEL_ROUTING_H

#include "speaker/dataplane/rules/routes.h"

/* Zero-initialize, and free with routes_fini(&plan). Callers only read the fields. */
struct routing {
	struct routes plan;
	uint64_t view_hash; /* of the view from which `plan` was computed; 0: none */
	char problem[128];  /* why a gateway has no route; "": none */
};

/*
 * Deletes our entries that the view's gateways do not need, and adds the missing ones. Returns 0,
 * or -errno if entries could not be listed or deleted. A failed addition only sets `problem`, so
 * that the other gateways work.
 */
int routing_apply(struct routing *r, const struct dataplane_view *v);
/* Adds the entries that the kernel or another program has deleted, and sets `problem`. */
void routing_repair(struct routing *r);

#endif
