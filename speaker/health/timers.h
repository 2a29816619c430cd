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

#define POLL_SPACING   (5 * USEC_PER_MSEC) /* per peer; bounds the background polling rate */
#define FAULT_DELAY    (5 * USEC_PER_SEC)  /* how long a condition must last to be a fault */
#define FAULT_MARGIN   (2 * USEC_PER_SEC)  /* how long a condition can go unnoticed */
#define HOLD_DOWN      (2 * USEC_PER_SEC)  /* minimum time before a decision is reversed */
#define CHECK_INTERVAL (1 * USEC_PER_SEC)  /* kube-proxy health checks and routine probes */
#define PROBE_ROUND    (500 * USEC_PER_MSEC)
/* delay before retesting a failed path or a VIP that another host uses */
#define RETEST_AFTER (5 * USEC_PER_SEC)
#define STARTUP_WAIT (500 * USEC_PER_MSEC)
#define RELEASE_V4   (1 * USEC_PER_SEC)
/* Covers duplicate address detection on a link that has just come up (RFC 4862, section 5.4). */
#define RELEASE_V6 (3 * USEC_PER_SEC)

#endif
