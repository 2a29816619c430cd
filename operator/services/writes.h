/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Builds Service status writes and queues the related Events. IPAllocated is emitted only after the
 * API server has accepted the write. No I/O.
 */
#ifndef OPERATOR_WRITES_H
#define OPERATOR_WRITES_H

#include "operator/services/context.h"

struct status_writes;

/* Creates the tracker of in-flight Service status writes. p is borrowed. */
struct status_writes *writes_new(const struct reconcile_context *ctx);
struct status_writes *writes_free(struct status_writes *w); /* Accepts and returns NULL. */
/* Queues the Events of `result` and puts the status patch into `step`, unless svc is up to date. */
void writes_start(struct status_writes *w, const char *key, const struct service *svc,
		  const struct assigner_result *result, usec_t wall, struct write_request *step);
/*
 * Warns about a Service without an IP unless the assigner has, and repeats the Warning so that it
 * does not expire. Call after writes_start(). Returns the monotonic time at which to reconcile the
 * Service again, or USEC_NEVER.
 */
usec_t writes_remind(struct status_writes *w, const char *key, const struct assigner_result *result,
		     usec_t now);
/* Reports whether the Service's IPs are removed without a precondition, after failed writes. */
bool writes_keep_failing(const struct status_writes *w, const char *key);
/* Forgets the repeated Warning and the failed writes of a deleted Service. */
void writes_forget(struct status_writes *w, const char *key);
/* Handles the response to a write. Returns false on any error other than 404 or 409. */
bool writes_done(struct status_writes *w, const char *key, const struct kube_result *response);

/* Reports whether the Service has the Allocated or AllocationHistory condition. */
bool writes_find_condition(struct json_object *service);
/* Returns false once the API server has been seen to drop Service conditions. */
bool writes_have_conditions(const struct status_writes *w);

#endif
