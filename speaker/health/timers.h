/*
 * All timers of the failover state machines. docs/design/failover.md explains each of them.
 */
#ifndef SPEAKER_HEALTH_TIMERS_H
#define SPEAKER_HEALTH_TIMERS_H

#include "metallb/clock.h"

/* Fractions of the configured failure detection timeout. */
#define HEARTBEAT_INTERVAL(timeout) ((timeout) / 3)
#define POLL_AFTER(timeout)         ((timeout) / 2)
#define POLL_INTERVAL(timeout)      (((timeout) + 11) / 12)
#define SUSPECT_AFTER(timeout)      (3 * (timeout) / 4)

/*
 * Multiplied by the number of peers, gives the minimum interval between background polls of a peer.
 */
#define POLL_SPACING (5 * USEC_PER_MSEC)
/* How long a failing watch or blocked port must persist before it is reported. */
#define FAULT_DELAY (5 * USEC_PER_SEC)

/* ---- node checks ---- */

/* between two checks of the same destination */
#define CHECK_ROUND (500 * USEC_PER_MSEC)
/* how long a new speaker waits for its node's first check before it becomes ready */
#define FIRST_CHECK_WAIT (8 * CHECK_ROUND)
/* rounds without a reply before a peer reports a miss; also the lifetime of a connection */
#define CHECK_MISSES 2
/* connections per round of the own check while the peers report misses */
#define CHECK_OWN_CONNECTIONS 4

/* ---- VIPs ---- */

/* how long a link must be up again before its node is preferred as an owner */
#define LINK_SETTLE (2 * USEC_PER_SEC)
/* how long kube-proxy may take to apply a change: its default minSyncPeriod, and one sync */
#define RULES_WAIT (1500 * USEC_PER_MSEC)
/*
 * How long a speaker or its node may take to start: a restarting owner without a proxy keeps its
 * VIPs for this long, and VIPs are spread to a new node only afterward.
 */
#define START_WAIT (5 * USEC_PER_SEC)
/* how long after a cold start or the hash election a VIP follows better-ranked nodes */
#define SPREAD_PERIOD (300 * USEC_PER_SEC)
/*
 * How long a node waits for a step of a handover: for the claim of the chosen node or of its
 * successor, or for the API server to confirm a takeover by exactly half of the nodes.
 */
#define CLAIM_WAIT (2 * USEC_PER_SEC)
/*
 * The head start of a better candidate. It extends CLAIM_WAIT once per such candidate, and a new
 * speaker waits this long before it takes a VIP that has no known owner.
 */
#define CLAIM_SKEW (500 * USEC_PER_MSEC)
/* the minimum time between two moves of a VIP; doubles with each move */
#define MOVE_BACKOFF (2 * USEC_PER_SEC)
/* the minimum time between two ARP or NDP probes of a VIP */
#define PROBE_RETRY (5 * USEC_PER_SEC)

#endif
