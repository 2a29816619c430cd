/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Records Kubernetes Events. Like client-go, the recorder counts duplicates, aggregates similar
 * Events and rate-limits per object. While the API server is unavailable, a bounded queue keeps the
 * Events in memory. An Event that the server rejects is logged and dropped.
 */
#ifndef METALLB_KUBE_EVENT_H
#define METALLB_KUBE_EVENT_H

#include "metallb/kube_client.h"

struct kube_recorder;

struct kube_event_object {
	const struct kube_resource *resource;
	const char *ns, *name, *uid;   /* ns NULL or "": cluster-scoped */
	const char *resource_version;  /* or NULL */
	const char *event_annotations; /* a JSON object for the Event's metadata, or NULL */
	/*
	 * The monotonic time of an occurrence that gets an Event of its own, without counting,
	 * aggregation or rate limit. 0 for any other.
	 */
	usec_t distinct_at;
};

/*
 * Creates a recorder for a component such as "metallb-controller". `host` is the node name or NULL.
 * Both strings are copied.
 */
struct kube_recorder *kube_recorder_new(struct kube_client *c, const char *component,
					const char *host);
/* Frees the recorder and drops the Events that have not been written yet. */
struct kube_recorder *kube_recorder_free(struct kube_recorder *r);
/* Queues an Event of type "Normal" or "Warning". All strings are copied. */
void kube_recorder_event(struct kube_recorder *r, const struct kube_event_object *object,
			 const char *type, const char *reason, const char *message);

#endif
