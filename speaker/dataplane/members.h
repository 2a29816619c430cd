/*
 * The data plane's only interface to failure detection. No I/O.
 */
#ifndef SPEAKER_DATAPLANE_MEMBERS_H
#define SPEAKER_DATAPLANE_MEMBERS_H

#include "metallb/arena.h"
#include "metallb/clock.h"
#include "speaker/layer2/frame.h"

struct plan;

struct member_info {
	const char *name;
	bool down;           /* neither the node's speaker nor its kernel replies */
	bool forwards_flows; /* the node has the flow forwarding rules installed */
	const struct mac *macs;
	size_t n_macs;
};

struct member_list {
	struct member_info *items; /* the other nodes that are down or forward flows */
	size_t n;
	bool isolated; /* this node reaches only a minority, or its API cache is stale */
};

/*
 * Lists the other nodes that are down or forward flows. The result lives in `a` and borrows from
 * the plan until its next input.
 */
struct member_list member_list_read(const struct plan *plan, struct arena *a, usec_t now);
/* Reports whether this speaker has learned the state of every other node. */
bool member_list_is_complete(struct plan *plan);
/* Advertises to the other speakers whether this node has the flow forwarding rules. */
void member_publish_flows(struct plan *plan, bool installed);

#endif
