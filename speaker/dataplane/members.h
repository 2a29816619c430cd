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
	bool down;           /* neither its speaker nor its kernel replies */
	bool forwards_flows; /* it has the flow forwarding rules, even while its speaker restarts */
	const struct mac *macs;
	size_t n_macs;
};

struct member_list {
	struct member_info *items; /* the other nodes that are down or forward flows */
	size_t n;
	bool isolated; /* this node reaches only a minority, or its API cache is stale */
};

/* The result lives in `a` and borrows from the plan until its next input. */
struct member_list member_list_read(const struct plan *plan, struct arena *a, usec_t now);
/* Returns false after a start, until the state of every other node is known. */
bool member_list_is_complete(struct plan *plan);
/* Advertises to the other speakers whether this node has the flow forwarding rules. */
void member_publish_flows(struct plan *plan, bool installed);

#endif
