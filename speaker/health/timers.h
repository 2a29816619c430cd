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
/* How long a stale cache, failed kube-proxy or blocked port must persist before it is reported. */
#define FAULT_DELAY (5 * USEC_PER_SEC)
/* How long a stale cache or failed kube-proxy is assumed to have gone unnoticed. */
#define FAULT_MARGIN (2 * USEC_PER_SEC)
/*
 * Damps flapping: the minimum wait before a contested VIP moves back or a recovered link is
 * trusted.
 */
#define HOLD_DOWN (2 * USEC_PER_SEC)
/* interval between kube-proxy health checks, and between routine probes */
#define CHECK_INTERVAL (1 * USEC_PER_SEC)
#define PROBE_ROUND    (500 * USEC_PER_MSEC)
/* delay before retesting a failed path or a VIP that another host uses */
#define RETEST_AFTER (5 * USEC_PER_SEC)
#define STARTUP_WAIT (500 * USEC_PER_MSEC)
#define RELEASE_V4   (1 * USEC_PER_SEC)
/*
 * The longest time that a node keeps replying for an IPv6 VIP while handing it over. Allows for
 * duplicate address detection on a link that has just come up (RFC 4862, section 5.4).
 */
#define RELEASE_V6 (3 * USEC_PER_SEC)

#endif
