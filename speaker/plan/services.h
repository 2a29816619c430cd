/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reconciles one Service at a time: decides which of its VIPs this node announces and why, and
 * applies the changes to the responder, BGP sessions, status objects, log and Events. No I/O.
 */
#ifndef SPEAKER_PLAN_SERVICES_H
#define SPEAKER_PLAN_SERVICES_H

#include "speaker/plan/bgp/sessions.h"
#include "speaker/plan/reports/statuses.h"

struct services;

/* Creates the reconciler, which maintains ctx->decisions. */
struct services *services_new(struct plan_context *ctx);
struct services *services_free(struct services *s); /* Accepts and returns NULL. */
/* Sets the view of nodes and configuration, which is borrowed until the next call. */
void services_set_view(struct services *s, const struct announce_view *view);
/* Reconciles a Service ("namespace/name"), or withdraws it if it was deleted. */
void services_reconcile(struct services *s, const char *key, usec_t now);
/* Enqueues all Services. */
void services_enqueue_all(struct services *s);
/*
 * Handles a new ServiceL2Status. Records `node` as a conflicting owner if this node announces the
 * Service and `node` owns none of the Service's VIPs.
 */
void services_l2_status_added(struct services *s, const char *key, const char *node);
/*
 * Handles a deleted ServiceL2Status. If `node` was a conflicting owner, schedules a new
 * nodeAssigned Event.
 */
void services_l2_status_deleted(struct services *s, const char *key, const char *node, usec_t now);
/*
 * Reports whether this node has decided to announce VIP number i of `d` with the protocol, and has
 * a usable interface or an established session for it.
 */
bool services_is_effective(const struct plan_context *ctx, const struct announce_decision *d,
			   enum announce_protocol protocol, size_t i);
/* Returns how many Services this node has started to announce in layer 2 since the last call. */
size_t services_take_acquired(struct services *s);
/*
 * Notes the VIPs that a Service has received, and starts a new election if the update requests one.
 * `before` is NULL for a Service that was not in the cache.
 */
void services_updated(struct services *s, const char *key, const struct service *before,
		      const struct service *after);
/* Emits the pending Events, before a graceful restart stops all elections. */
void services_flush_events(struct services *s);

#endif
