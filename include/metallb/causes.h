/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Why no node announces a VIP, and why a BGP session does not carry its route. The speaker's Events
 * and the plugin share these causes, their order and their texts. The speaker finds its evidence in
 * heartbeats; the plugin replays the decisions, because it must work without speakers. No I/O.
 */
#ifndef METALLB_CAUSES_H
#define METALLB_CAUSES_H

#include "metallb/announce.h"

/*
 * Why a node does not announce a VIP, ordered by how close the node comes to announcing it. Report
 * the greatest cause of all nodes.
 */
enum cause {
	CAUSE_NOT_SELECTED,
	CAUSE_NO_LOCAL_ENDPOINT,
	CAUSE_NO_SPEAKER,
	CAUSE_EXCLUDED,
	CAUSE_NO_NETWORK,
	CAUSE_NODE_IP,
	CAUSE_GATEWAY,
	CAUSE_CONFLICTING,
	CAUSE_NO_PEER,
	CAUSE_OTHER_PEERS,
	CAUSE_NO_SESSION,
	CAUSE_FAMILY,
	CAUSE_NO_POOL, /* This and the next apply to all nodes alike. */
	CAUSE_WITHDRAWN,
	CAUSE_NONE, /* The node announces the VIP, or may do so. */
};

/* Clauses about a Service. */
extern const char *const cause_texts[CAUSE_NONE];
/* Refines CAUSE_NO_LOCAL_ENDPOINT. Takes the name of a node. */
#define CAUSE_POD_WITHOUT_SPEAKER                                                                  \
	"externalTrafficPolicy is Local, and node %s has a ready pod but no Ready speaker"

/* Returns the cause for a node's decision, or CAUSE_NONE if the decision implies none. */
enum cause cause_of_reason(enum announce_reason reason);

/* A node's BGP session. */
struct cause_session {
	const struct config_peer *peer; /* resolved for the node; NULL if unknown */
	const char *error;              /* why it sends no route at all, or NULL */
	const char *ipv4_error,
		*ipv6_error; /* why it sends none of that family; "" or NULL if it does */
};

enum route_blocker { BLOCKER_NONE, BLOCKER_PEER_FAMILY, BLOCKER_SESSION, BLOCKER_FAMILY };

/* Returns what keeps the session from carrying a route for `ip`, and sets *why to a text or NULL.
 */
enum route_blocker cause_of_unsent(const struct cause_session *s, const struct ip *ip,
				   const char **why);

#endif
