/* SPDX-License-Identifier: Apache-2.0 */
/*
 * All timers and thresholds of failover (docs/design/failover.md). Three more times are settings:
 * heartbeatTimeout (`timeout` below), l2GracefulRestartTime and nodeChecks.timeout.
 */
#ifndef SPEAKER_NET_TIMERS_H
#define SPEAKER_NET_TIMERS_H

#include <assert.h>

#include "metallb/clock.h"

/* ---- failure detection ---- */

#define HEARTBEAT_INTERVAL(timeout) ((timeout) / 3)
/* the silence that starts a poll; also the interval between polls of an inactive peer */
#define POLL_AFTER(timeout) ((timeout) / 2)
/* between the requests of a poll, and between retransmissions of records */
#define POLL_INTERVAL(timeout) (((timeout) + 11) / 12)
/* the silence after which a peer is Suspect, and the loss of a local link is published */
#define SUSPECT_AFTER(timeout) (3 * (timeout) / 4)
/* per peer; slows the polls of inactive peers in large clusters */
#define POLL_SPACING (5 * USEC_PER_MSEC)
/* how long a failing watch or blocked port must persist before it is reported */
#define FAULT_DELAY (5 * USEC_PER_SEC)
/* between two node checks of the same destination, and between two tests of the cluster link */
#define CHECK_ROUND (500 * USEC_PER_MSEC)
/* between the kernel's attempts to resolve a peer's MAC address (the default retrans_time_ms) */
#define NEIGHBOR_RETRY (1 * USEC_PER_SEC)
/* how long a link and its addresses may take to work again after the link has come up */
#define LINK_SETTLE (2 * USEC_PER_SEC)
/* how long a link stays muted after a prompt reply to its test; see speaker/layer2/reception.h */
#define UNMUTE_AFTER(timeout) (2 * POLL_INTERVAL(timeout))
/* Such waits advance in steps, so that a stall of the process does not shorten them. */
#define UNMUTE_STEP(timeout) (POLL_INTERVAL(timeout) / 2)
/* how long a Down node may only be paused: a pause of 5 s, and time for the node to resume */
#define PAUSE_GRACE (6 * USEC_PER_SEC)
/* how long a node must have stayed up before a pause to get its VIPs back after it */
#define PAUSE_SPACING (600 * USEC_PER_SEC)
/* the longest bypass of a node that has lost its speaker, while that node's kernel replies */
#define SHUTDOWN_MAX (120 * USEC_PER_SEC)

/* ---- VIPs ---- */

/* how long kube-proxy may take to apply a change: its default minSyncPeriod, and one sync */
#define RULES_WAIT (1500 * USEC_PER_MSEC)
/* the same while a Service's healthCheckNodePort reports that the change is not applied yet */
#define RULES_WAIT_MAX (15 * USEC_PER_SEC)
/* between two polls of one healthCheckNodePort, between polls of any two, and for a reply */
#define PROXY_POLL_INTERVAL (40 * USEC_PER_MSEC)
#define PROXY_POLL_SPACING  (2 * USEC_PER_MSEC)
#define PROXY_POLL_TIMEOUT  (1 * USEC_PER_SEC)
/* from advertising the route for a new pod to withdrawing the route for a terminating one */
#define ROUTE_OVERLAP         (100 * USEC_PER_MSEC)
#define ROUTE_OVERLAP_FRR_K8S (500 * USEC_PER_MSEC)
/*
 * How long a speaker or its node may take to start. An owner without a speaker keeps its VIPs for
 * this long if it has no proxy or announced no restart, and a new node preempts an owner only
 * afterward.
 */
#define START_WAIT (5 * USEC_PER_SEC)
/* how long after a cold start or the hash election a VIP follows better-ranked nodes */
#define PREEMPTION_PERIOD (300 * USEC_PER_SEC)
/* the longest expected time from a node's boot to the start of its speaker, after a power cut */
#define BOOT_PERIOD (900 * USEC_PER_SEC)
/*
 * How long a node waits for a step of a handover: for the claim of the chosen node or of its
 * successor, or for the API server to confirm a takeover or report its cause.
 */
#define CLAIM_WAIT (2 * USEC_PER_SEC)
/*
 * The head start of a better candidate. It extends CLAIM_WAIT once per such candidate, and a new
 * speaker waits this long before it takes a VIP that has no known owner.
 */
#define CLAIM_SKEW (500 * USEC_PER_MSEC)
/* how long a preferred node waits for its flow forwarding rules before it takes a VIP anyway */
#define FORWARDING_WAIT (500 * USEC_PER_MSEC)
/* how long those rules outlast a move, and the last forwarded segment */
#define FORWARDING_LINGER (600 * USEC_PER_SEC)
/* the minimum time between two moves of a VIP; doubles with each move */
#define MOVE_BACKOFF (2 * USEC_PER_SEC)
/* before a probe of a VIP, or an inconclusive test for ARP inspection, is repeated */
#define PROBE_RETRY (5 * USEC_PER_SEC)
/* between the rounds of a test for ARP inspection, and the lifetime of a conclusive result */
#define INSPECTION_INTERVAL (200 * USEC_PER_MSEC)
#define INSPECTION_TTL      (30 * USEC_PER_SEC)

/* ---- thresholds ---- */

/* late requests of a poll, without a reply from any peer, after which this node is cut off */
#define CUT_OFF_REQUESTS 3
/* gossip acks that make a timed-out peer GossipOnly; a starting speaker sends fewer */
#define GOSSIP_ACKS_MIN 4
/* heartbeat intervals without an IP packet from any peer that make this node Isolated */
#define ISOLATED_INTERVALS 4
/* the same with one peer: rounds in which no other host on the cluster link has replied */
#define LINK_TESTS 3
/* consecutive heartbeats over a fallback path before the heartbeat port is reported as blocked */
#define BLOCKED_MESSAGES 25
/* the longest absence of a node that is reported as a pause rather than as an outage */
#define PAUSE_MAX (10 * USEC_PER_SEC)
/* how long after a node's last pause its pauses are reported */
#define PAUSE_TTL (24 * (3600 * USEC_PER_SEC))
/* rounds for which a new speaker waits for its node's first check before it becomes ready */
#define FIRST_CHECK_ROUNDS 8
/* rounds without a reply before a peer reports a missed check; also a connection's lifetime */
#define CHECK_MISSES 2
/* connections per round of the own check while the peers report misses */
#define CHECK_OWN_CONNECTIONS 4
/* An impaired owner is replaced this often before moves back off. */
#define MOVES_FREE 2
/* the maximum number of doublings of MOVE_BACKOFF */
#define MOVES_MAX 8
/* rounds of a test for ARP inspection, and the control replies that make it conclusive */
#define INSPECTION_ROUNDS      5
#define INSPECTION_REPLIES_MIN 3

/* ---- required orders ---- */

/* The timers that depend on the timeout are proportional to it, so one value checks them all. */
#define ANY_TIMEOUT (600 * USEC_PER_MSEC)

static_assert(SUSPECT_AFTER(ANY_TIMEOUT) + CUT_OFF_REQUESTS * POLL_INTERVAL(ANY_TIMEOUT) <=
		      ANY_TIMEOUT,
	      "even the shortest poll must find that this node is cut off before it times out");
static_assert(POLL_INTERVAL(ANY_TIMEOUT) + 2 * UNMUTE_STEP(ANY_TIMEOUT) <=
		      UNMUTE_AFTER(ANY_TIMEOUT),
	      "a link must stay muted until a request has been sent and its reply has been read");
static_assert(SUSPECT_AFTER(ANY_TIMEOUT) + UNMUTE_AFTER(ANY_TIMEOUT) < ANY_TIMEOUT,
	      "the test of a working link must not delay a failover");
static_assert(FORWARDING_WAIT < CLAIM_WAIT,
	      "a releasing node must reply until its successor takes over");
static_assert(NEIGHBOR_RETRY < LINK_SETTLE,
	      "a returning link must stay muted until the kernel has resolved the peers");
static_assert(HEARTBEAT_INTERVAL(ANY_TIMEOUT) + ANY_TIMEOUT / 2 + POLL_INTERVAL(ANY_TIMEOUT) <
		      ANY_TIMEOUT,
	      "a poll must outlast an interruption of half the timeout");

#endif
