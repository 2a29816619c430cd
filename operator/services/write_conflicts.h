/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tracks the Services whose IPs another controller keeps removing from the status. The operator
 * restores them at once, so one look at a Service does not show the conflict. No I/O.
 */
#ifndef OPERATOR_SERVICES_WRITE_CONFLICTS_H
#define OPERATOR_SERVICES_WRITE_CONFLICTS_H

#include "metallb/clock.h"
#include "metallb/json.h"
#include "metallb/table.h"

#define WRITE_CONFLICT_REMOVALS 3 /* Fewer removals can be an administrator's. */
/* The time without a removal that ends a conflict: twice the writer's longest backoff. */
#define WRITE_CONFLICT_QUIET (60 * USEC_PER_SEC)

/* A zeroed struct is empty. */
struct write_conflicts {
	struct table services; /* "namespace/name" -> struct removals */
	usec_t due;            /* the monotonic time at which the report may next change */
};

void write_conflicts_fini(struct write_conflicts *w);
/* Records that another client has removed an IP of the Service. */
void write_conflicts_add(struct write_conflicts *w, const char *key, usec_t now);
/* Forgets a deleted Service. */
void write_conflicts_forget(struct write_conflicts *w, const char *key);
/* Appends the current conflicts to `errors`, in the form of status.errors, and updates `due`. */
void write_conflicts_report(struct write_conflicts *w, json_object *errors, usec_t now);

#endif
