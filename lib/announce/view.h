/*
 * Internal to lib/announce: the state shared by all Services' decisions, and the per-protocol
 * steps.
 */
#ifndef METALLB_ANNOUNCE_VIEW_H
#define METALLB_ANNOUNCE_VIEW_H

#include "metallb/announce.h"

struct announce_view {
	struct arena *arena;
	struct announce_options opt;
	const struct config *cfg;
	struct strs eligible;   /* eligible nodes with a live speaker, sorted */
	struct strs interfaces; /* this node's interface names, sorted */
	bool withdraw;
	enum announce_reason node_reason; /* why this node is ineligible, or ANNOUNCE_YES */
};

/*
 * Returns the node name of each ready endpoint in the IP family of `ip`, so names can repeat. The
 * array is allocated in `a`; the names are borrowed from the EndpointSlices.
 */
const char **announce_ready_nodes(const struct announce_service *in, const struct ip *ip,
				  struct arena *a, size_t *n);

/*
 * Decides the Service's layer 2 announcements: fills in d->l2 from d->ips and d->pools, allocating
 * in `a`.
 */
void l2_decide(const struct announce_view *view, const struct announce_service *in, struct arena *a,
	       struct announce_decision *d);
/*
 * Computes the Service's BGP routes: fills in d->bgp from d->ips and d->pools, allocating in `a`.
 */
void bgp_decide(const struct announce_view *view, const struct announce_service *in,
		struct arena *a, struct announce_decision *d);

#endif
