/*
 * Chooses the node that should own a VIP, from ranked candidates, their health and the current
 * owner. Stateless.
 */
#ifndef SPEAKER_OWNER_ELECT_H
#define SPEAKER_OWNER_ELECT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* How badly a node would serve one VIP, from best to worst. */
enum impairment {
	IMPAIRED_NOT,
	/*
	 * Not known to drop traffic. The node keeps a VIP that it owns, but healthy nodes are
	 * preferred as new owners.
	 */
	IMPAIRED_AT_RISK,
	IMPAIRED_OUTDATED, /* The node has missed a backend change. */
	IMPAIRED_FORWARDING,
	IMPAIRED_LINK,
};

enum presence {
	PRESENCE_NONE,
	PRESENCE_RESTARTING, /* The node can keep a VIP but cannot take one. */
	PRESENCE_ACTIVE,
};

struct fitness {
	enum presence presence;
	enum impairment impairment;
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

enum move_reason {
	MOVE_NONE,
	MOVE_UNOWNED,
	MOVE_OWNER_DOWN,
	MOVE_OWNER_INELIGIBLE,
	MOVE_OWNER_IMPAIRED,
	MOVE_PREFERRED,
	MOVE_REQUESTED,
	MOVE_HASH,
	MOVE_HANDOVER,
	MOVE_UNCLAIMED,
	MOVE_SUPERSEDED,
	MOVE_RELEASE_TIMEOUT,
	MOVE_OWNER_RESTARTING,
	MOVE_NO_CANDIDATE,
	MOVE_REASON_COUNT
};

struct choice {
	const char *node; /* borrowed from the candidates; NULL if no node can own the VIP */
	enum move_reason reason;
};

/*
 * Returns the node that should own the VIP. `owner` is the current owner or NULL. The reason is
 * MOVE_NONE if the owner stays.
 */
struct choice elect(const struct election *e, const char *owner);
/* Reports whether `other` is so much healthier than `node` that traffic should move to it. */
bool impairment_justifies_move(enum impairment node, enum impairment other);
/* Returns a static string for logs and Events. */
const char *move_reason_text(enum move_reason reason);

#endif
