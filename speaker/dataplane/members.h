/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The data plane's only interface to failure detection. No I/O.
 */
#ifndef SPEAKER_DATAPLANE_MEMBERS_H
#define SPEAKER_DATAPLANE_MEMBERS_H

#include "metallb/arena.h"
#include "metallb/clock.h"
#include "speaker/net/frame.h"

struct health;

struct member_info {
	const char *name;
	bool bypassed;       /* New connections avoid the node's endpoints. */
	bool forwards_flows; /* The node has the flow forwarding rules installed. */
	const struct mac *macs;
	size_t n_macs;
};

struct member_list {
	struct member_info *items; /* sorted by name */
	size_t n;
	bool isolated; /* This node reaches only a minority, or its API cache is stale. */
	bool complete; /* Every peer of the health engine has a known state. */
	bool paused;   /* A node that forwards flows has just gone Down, and may only be paused. */
};

/*
 * Lists the other nodes that are bypassed or forward flows. The result lives in `a` and borrows
 * from the health engine until its next input.
 */
struct member_list member_list_read(const struct health *h, struct arena *a, usec_t now);

#endif
