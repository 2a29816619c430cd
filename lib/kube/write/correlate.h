/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Deduplicates, aggregates and rate-limits Events for event.c. Private to lib/kube.
 */
#ifndef LIB_KUBE_WRITE_CORRELATE_H
#define LIB_KUBE_WRITE_CORRELATE_H

#include "metallb/clock.h"
#include "metallb/kube_event.h"

/* client-go's defaults. */
#define KUBE_EVENT_SIMILAR_MAX    10 /* distinct messages that trigger aggregation */
#define KUBE_EVENT_SIMILAR_WITHIN (600 * USEC_PER_SEC) /* idle time that resets aggregation */
#define KUBE_EVENT_BURST          25                   /* token bucket size per object */
#define KUBE_EVENT_REFILL         (300 * USEC_PER_SEC) /* time per token */
#define KUBE_EVENT_CACHE_MAX      4096                 /* entries per LRU cache */
#define KUBE_EVENT_MESSAGE_MAX    1024                 /* in bytes; the limit of events.k8s.io */

struct kube_correlate;

/* An Event object, which represents one or more occurrences. */
struct kube_event {
	/* The latest occurrence. kube_event_release() frees these strings. */
	const struct kube_resource *resource;
	char *ns, *name, *uid, *resource_version; /* the involved object; "" when unknown */
	const char *type;                         /* "Normal" or "Warning" */
	char *reason, *message, *annotations;

	char *event_name;   /* metadata.name of the Event object */
	usec_t first, last; /* wall-clock times of the first and latest occurrence */
	unsigned count;
	unsigned written; /* count at the last write; 0 = never written */
	bool busy;        /* A write is pending, which prevents eviction. */
};

/* `random` supplies the suffixes of the Event names and must outlive the correlator. */
struct kube_correlate *kube_correlate_new(const struct random_source *random);
struct kube_correlate *kube_correlate_free(struct kube_correlate *k);
/*
 * Records an occurrence and returns its Event, or NULL if rate-limited. The correlator owns the
 * Event, and the next call may evict it unless it is busy.
 */
struct kube_event *kube_correlate_add(struct kube_correlate *k, usec_t now, usec_t wall,
				      const struct kube_event_object *object, const char *type,
				      const char *reason, const char *message);
/* Clears `busy` after a write and frees the strings that only the write needed. */
void kube_event_release(struct kube_event *e);

#endif
