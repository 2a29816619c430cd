/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tracks whether this node can deliver the traffic of a Service with externalTrafficPolicy Local,
 * and publishes the result to the other speakers as a RECORD_SERVING. Layer 2 elections, BGP routes
 * and spreadConnections hand traffic over according to these records. No I/O.
 *
 * A node that gets its first ready pod is not ready until its service proxy has rules for the pod.
 * The proxy reports that on the Service's healthCheckNodePort, which the speaker polls on its own
 * node during the wait. The port can only end a wait; it never makes a ready node unready. See
 * docs/design/failover.md.
 */
#ifndef SPEAKER_PLAN_DELIVERY_SERVING_H
#define SPEAKER_PLAN_DELIVERY_SERVING_H

#include "speaker/plan/state/context.h"

/* The value of a RECORD_SERVING, from worst to best. The numbers are part of the wire format. */
enum serving_level {
	SERVING_NONE = 0,     /* The node publishes no record. */
	SERVING_DRAINING = 1, /* The node advertises a BGP route for a terminating pod. */
	SERVING_READY = 2,    /* The node has a ready pod, and its service proxy has the rules. */
};

/* Returns the level that `node` has last published for the Service. An unknown value is NONE. */
enum serving_level serving_level_of(const struct health_node *node, const struct service *svc);

/* Creates the tracker. Borrows `ctx`. */
struct serving *serving_new(struct plan_context *ctx);
struct serving *serving_free(struct serving *serving); /* Accepts and returns NULL. */

/*
 * Starts, continues or cancels the wait for the proxy's rules for the Service `key`
 * ("namespace/name"). `d` is the decision by MetalLB's rules. Returns true if the Service's policy
 * is Local and this node has a ready pod whose wait is over.
 */
bool serving_update(struct serving *serving, const char *key, const struct announce_service *in,
		    const struct announce_decision *d, usec_t now);
/*
 * Publishes this node's level after serving_update(). `advertised` says whether this node
 * advertises a BGP route for the Service.
 */
void serving_publish(struct serving *serving, const char *key, bool advertised, usec_t now);
/*
 * Notes that BGP has the routes of all Services that were reconciled so far. A node that has waited
 * for its proxy becomes ready only after its route, so that the routers always have one.
 */
void serving_routes_sent(struct serving *serving, usec_t now);
/* Forgets a deleted Service and deletes its record. */
void serving_remove(struct serving *serving, const char *key);

/* An HTTP GET request to a healthCheckNodePort of this node. */
struct serving_poll {
	const char *key; /* of the Service; valid until it is passed to serving_poll_finished() */
	struct ip ip;
	uint16_t port;
};

/* Returns when to call serving_next_poll(), or USEC_NEVER. */
usec_t serving_poll_deadline(const struct serving *serving);
/*
 * Takes the next poll that is due, or returns false. The caller must end each poll with
 * serving_poll_finished(), after at most PROXY_POLL_TIMEOUT.
 */
bool serving_next_poll(struct serving *serving, usec_t now, struct serving_poll *out);
/* Handles the result of a poll. `status` is the HTTP status, or 0 if there was no reply. */
void serving_poll_finished(struct serving *serving, const char *key, int status, usec_t now);

#endif
