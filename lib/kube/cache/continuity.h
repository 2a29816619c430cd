/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides when a resumed watch must be replaced by a list. No I/O. Private to lib/kube.
 *
 * An etcd restore rewinds the resourceVersion and then reuses the numbers for other changes. The
 * API server accepts a watch from a version that it has not reached yet, or that now means
 * something else, and reports no error. A restore does break every open watch, so the way in which
 * the previous watch ended tells how far its resourceVersion can be trusted:
 *
 *   timeoutSeconds elapsed    Trusted. Resuming costs nothing.
 *   interrupted               Usually a proxy or one restarted API server. A list of one item shows
 *                             whether the server's version went back. Because a restored server may
 *                             have caught up already, a relist follows some minutes later.
 *   outage                    The usual sign of a restore. A relist follows shortly.
 *
 * The watch always resumes first, so a false alarm delays no event. The random delay of the relist
 * grows with the number of replicas, to spread the API server's load. That delay does not apply if
 * the server rejects the watch with status 410, as a restarted one does: all replicas then relist
 * at once. Before Kubernetes 1.34, the pages after the first are read from etcd.
 */
#ifndef LIB_KUBE_CACHE_CONTINUITY_H
#define LIB_KUBE_CACHE_CONTINUITY_H

#include <stddef.h>

#include "metallb/clock.h"

/* Relists are staggered over these times multiplied by the number of replicas. */
#define KUBE_OUTAGE_JITTER       (100 * USEC_PER_MSEC)
#define KUBE_INTERRUPTION_JITTER (3 * USEC_PER_SEC)
#define KUBE_INTERRUPTION_DELAY  (300 * USEC_PER_SEC) /* the minimum time until the relist */
/* How long a resumed watch may be silent before the version check. */
#define KUBE_VERSION_CHECK_DELAY (1 * USEC_PER_SEC)
#define KUBE_VERSION_CHECK_RETRY (15 * USEC_PER_SEC)

/* In order of severity. */
enum kube_gap {
	KUBE_GAP_NONE,
	KUBE_GAP_INTERRUPTION, /* An established watch ended before or long after its timeout. */
	KUBE_GAP_OUTAGE,       /* A request got no response, or a 5xx status. */
};

/* Times are monotonic, and USEC_NEVER if nothing is scheduled. */
struct kube_continuity {
	enum kube_gap gap; /* the worst gap since the last watch was established */
	usec_t check_at;   /* when to compare the server's resourceVersion with the watch's */
	usec_t relist_at;
};

#define KUBE_CONTINUITY_INIT ((struct kube_continuity){KUBE_GAP_NONE, USEC_NEVER, USEC_NEVER})

/* Records a gap in the stream of events. */
void kube_continuity_break(struct kube_continuity *c, enum kube_gap gap);
/* Schedules the check and the relist that the recorded gap requires. Call when a watch starts. */
void kube_continuity_resume(struct kube_continuity *c, usec_t now, size_t replicas,
			    const struct random_source *random);
/*
 * Forgets all gaps. Call when a list starts. Returns whether there was a gap since the previous
 * list, in which case an unchanged resourceVersion does not imply an unchanged object.
 */
bool kube_continuity_reset(struct kube_continuity *c);
/*
 * Reports whether the server's `current` resourceVersion is lower than `reached`, the watch's last
 * resourceVersion. Returns false unless both are decimal numbers.
 */
bool kube_version_is_rewound(const char *current, const char *reached);

#endif
