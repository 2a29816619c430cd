/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Chooses the node that should own a VIP, from ranked candidates, their health and the current
 * owner. Stateless.
 */
#ifndef SPEAKER_OWNER_ELECT_H
#define SPEAKER_OWNER_ELECT_H

#include <stddef.h>
#include <stdint.h>

#include "metallb/clock.h"

/* How badly a node would serve one VIP, from best to worst. The values are on the wire. */
enum impairment {
	IMPAIRED_NOT = 0, /* The node is known to deliver traffic. */
	/*
	 * The node is known neither to deliver traffic nor to fail. It keeps its VIPs, but healthy
	 * nodes are preferred as new owners.
	 */
	IMPAIRED_AT_RISK = 1,
	IMPAIRED_FORWARDING = 2, /* Health checks show that the node does not deliver traffic. */
	IMPAIRED_DOWN =
		3, /* The VIP's link is down, or in static mode the API server has stopped. */
};

enum presence {
	PRESENCE_NONE,
	PRESENCE_RESTARTING, /* The node can keep a VIP but cannot take one. */
	PRESENCE_SILENT,     /* The speaker is alive, but this node does not receive its claims. */
	PRESENCE_ACTIVE,
};

struct fitness {
	enum presence presence;
	enum impairment impairment;
	bool in_subnet; /* The node has an IP in a subnet that contains the VIP. */
	usec_t since;   /* when the node joined; see health_node.joined_at */
	bool busy;      /* The node is active, and more of its claims may be on their way. */
};

struct candidate {
	const char *node;
	int64_t score; /* A higher score preempts a lower one. */
};

struct election {
	const struct candidate *candidates; /* best first */
	size_t n_candidates;
	/* the owner of a related VIP, which is preferred when this VIP moves; or NULL */
	const char *follow;
	struct fitness (*assess)(void *user, const char *node);
	void *user;
};

/* The values are part of the wire format. */
enum move_reason {
	MOVE_NONE = 0,
	MOVE_UNOWNED = 1,
	MOVE_OWNER_DOWN = 2,
	MOVE_OWNER_INELIGIBLE = 3,
	MOVE_OWNER_IMPAIRED = 4,
	MOVE_OWNER_OFF_NETWORK = 5,
	MOVE_OWNER_RESTARTING = 6,
	MOVE_PREFERRED = 7,
	MOVE_REQUESTED = 8,
	MOVE_PREEMPTION = 9,
	MOVE_HASH = 10,
	MOVE_NO_HEARTBEATS = 11,
	MOVE_UNCLAIMED = 12,
	MOVE_SUPERSEDED = 13,
	MOVE_RELEASE_TIMEOUT = 14,
	MOVE_NO_CANDIDATE = 15,
	MOVE_RESUMED = 16,
	MOVE_REASON_COUNT
};

/* Reports whether the successor sets up flow forwarding before it takes over for this reason. */
static inline bool move_awaits_forwarding(enum move_reason reason)
{
	return reason == MOVE_PREFERRED || reason == MOVE_RESUMED;
}

struct choice {
	const char *node; /* borrowed from the candidates; NULL if no node can own the VIP */
	enum move_reason reason;
};

/*
 * Returns the node that should own the VIP. `owner` is the current owner or NULL. The reason is
 * MOVE_NONE if the owner stays. An owner that cannot deliver loses to any less impaired node.
 */
struct choice elect(const struct election *e, const char *owner);
/* Returns a static string for logs and Events, also for a reason from a later version. */
const char *move_reason_text(enum move_reason reason);

#endif
