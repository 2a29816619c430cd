/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The data plane's only interface to failure detection. No I/O.
 */
#ifndef SPEAKER_DATAPLANE_CLIENT_MEMBERS_H
#define SPEAKER_DATAPLANE_CLIENT_MEMBERS_H

#include "metallb/api.h"
#include "metallb/arena.h"
#include "metallb/clock.h"
#include "speaker/net/frame.h"

struct forwarding;
struct health;
struct table;

/* Why new connections avoid a node's endpoints. The cause decides when UDP flows leave them. */
enum bypass_cause {
	BYPASS_NONE,
	BYPASS_UNREACHABLE, /* The node may only be paused, so UDP flows move after PAUSE_GRACE. */
	BYPASS_SHUTDOWN,    /* The speaker announced the node's shutdown. UDP flows move at once. */
	BYPASS_NO_SPEAKER,  /* The kernel replies, and the pods may still run. UDP flows stay. */
};

struct member_info {
	const char *name;
	enum bypass_cause bypassed;
	bool forwards_flows; /* The node has the flow forwarding rules installed. */
	const struct mac *macs;
	size_t n_macs;
	bool running;          /* The node is bypassed, but its kernel replies. */
	bool strict_rp_filter; /* FLAG_STRICT_RP_FILTER */
};

struct member_list {
	struct member_info *items; /* sorted by name */
	size_t n;
	bool isolated; /* This node reaches only a minority, or its API cache is stale. */
	bool complete; /* Every peer of the health engine has a known state. */
	/* Until then, a Down node that forwards flows may only be paused. 0 if there is none. */
	usec_t paused_until;

	/* The next fields describe this node, if it forwards flows. */
	struct strs down_links;
	unsigned faults; /* the enum node_fault bits that affect the traffic of VIPs */
	const struct health *health;
};

/*
 * Lists the other nodes that are bypassed or forward flows. Call after each change of a node's
 * state, and every second while a node is bypassed. `absences` starts empty and keeps private state
 * between the calls. If `on_demand` is not NULL, only its peers forward flows. The result lives in
 * `a`, and borrows from `absences` until the next call and from the health engine until its next
 * input.
 */
struct member_list member_list_read(const struct health *h, struct table *absences,
				    const struct forwarding *on_demand, struct arena *a,
				    usec_t now);
/*
 * Reports whether a fault keeps this node from serving the clients of a VIP. `interfaces` are those
 * that the VIP's advertisements name, if any.
 */
bool member_list_lacks_path(const struct member_list *list, const struct ip *vip,
			    const struct strs *interfaces);

#endif
