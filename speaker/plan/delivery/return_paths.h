/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Tells the peers for which pools this node cannot send replies through a return gateway, so that
 * the traffic of those pools goes to other nodes (delivery.h). No I/O. Times are monotonic.
 */
#ifndef SPEAKER_PLAN_DELIVERY_RETURN_PATHS_H
#define SPEAKER_PLAN_DELIVERY_RETURN_PATHS_H

#include "speaker/plan/state/context.h"

/* Zero-initialize, set `due` to USEC_NEVER, and release with return_paths_fini(). */
struct return_paths {
	bool no_rules;      /* Input: the data plane cannot install its rules on this node. */
	usec_t due;         /* when to call return_paths_publish() again, or USEC_NEVER */
	struct table paths; /* by the key of the RECORD_NO_GATEWAY */
	/*
	 * Node name -> struct table: the keys that a restarting peer had published. Its new speaker
	 * publishes none until it has read the configuration.
	 */
	struct table retained;
};

/*
 * Publishes a RECORD_NO_GATEWAY for each pool and IP family that has return gateways of which this
 * node can use none. A short interruption is not published. Without the data plane, the gateways
 * have no effect and nothing is published. Call at r->due, and when the configuration, the
 * links or r->no_rules have changed.
 */
void return_paths_publish(struct return_paths *r, const struct plan_context *ctx, usec_t now);
/* Call when the state of a node has changed. */
void return_paths_node_changed(struct return_paths *r, const struct health_node *node);
void return_paths_fini(struct return_paths *r);

/* Reports whether `node` has published that record for the VIP. `pool` may be NULL. */
bool return_path_is_missing(const struct return_paths *r, const struct health_node *node,
			    const struct config_pool *pool, const struct ip *vip);

#endif
