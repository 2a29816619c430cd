/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides when this node forwards flows on demand, for which VIPs, and with which peers
 * (docs/design/dataplane.md). No I/O.
 *
 * A node that takes a VIP from a paused or a less preferred owner asks that node, its "source", to
 * accept copies of the segments. The source installs the rules and confirms. Both steps travel in
 * a RECORD_FORWARDING. Until the confirmation, the new owner holds the segments, because a query
 * that reaches a node without the rules would end in a reset.
 *
 * Each pass of the data plane calls forwarding_update(), installs the result, and then calls
 * forwarding_installed().
 */
#ifndef SPEAKER_PLAN_LAYER2_FORWARDING_H
#define SPEAKER_PLAN_LAYER2_FORWARDING_H

#include "metallb/announce.h"
#include "speaker/plan/state/context.h"

/* Initialize with zeros and `ctx`. Callers only read the result. */
struct forwarding {
	struct plan_context *ctx;

	/* The result of forwarding_update(). */
	struct table vips;  /* set of struct ip: the VIPs whose unknown segments are forwarded */
	struct table peers; /* set of node names */
	usec_t hold_until;  /* Until then, a source that is not a peer may become one. 0: none */

	struct table moves, sources, awaiting;
	uint64_t vips_hash, accepted;
	usec_t active_until;
	bool installed, published;
};

void forwarding_fini(struct forwarding *f);

/* Reports whether this node and `node`, which may be NULL, could forward flows to each other. */
bool forwarding_is_possible(const struct forwarding *f, const char *node);

/*
 * Reports whether an endpoint's pod may serve its open connections. A terminating pod does so even
 * after it has closed its listener and failed its readiness probe.
 */
static inline bool forwarding_may_serve(const struct endpoint *ep)
{
	return announce_endpoint_is_serving(ep) || ep->terminating == TRI_TRUE;
}

/* The pods whose connections a move is to keep. */
enum kept_pods { KEEP_ALL, KEEP_TERMINATING };

/*
 * Notes that this node takes the VIP from the node `from`, or is about to. Does nothing unless
 * forwarding is possible.
 */
void forwarding_add_move(struct forwarding *f, const struct ip *vip, const char *from,
			 enum kept_pods kept, usec_t now);
/* Notes that the VIP has no terminating pod, which ends a move with KEEP_TERMINATING. */
void forwarding_end_rollout(struct forwarding *f, const struct ip *vip);
/* Reports whether the VIP's connections through the node `from` would survive a move now. */
bool forwarding_is_ready(const struct forwarding *f, const struct ip *vip, const char *from);
/* Has the next forwarding_installed() enqueue the Service `key`. */
void forwarding_await(struct forwarding *f, const char *key);

/*
 * Recomputes the result. `accepted` counts the copies from peers whose connection this node tracks.
 * Call after PLAN_HEALTH, and every second while the result needs rules. Returns whether `vips`
 * has changed.
 */
bool forwarding_update(struct forwarding *f, uint64_t accepted, usec_t now);

/* Reports whether the result needs any rule. */
static inline bool forwarding_needs_rules(const struct forwarding *f)
{
	return f->hold_until || table_count(&f->peers) > 0;
}

/*
 * Records whether the kernel has the rules for the result, and publishes that. Returns true if the
 * plan may have work to do.
 */
bool forwarding_installed(struct forwarding *f, bool installed);

#endif
