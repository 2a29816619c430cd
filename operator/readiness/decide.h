/*
 * Decides which pods of dead nodes to mark as not ready. See docs/design/pod-readiness.md.
 * No I/O. Times are on the wall clock.
 */
#ifndef OPERATOR_READINESS_DECIDE_H
#define OPERATOR_READINESS_DECIDE_H

#include "metallb/cache.h"
#include "metallb/table.h"

/* A node that a majority reports as Down, or that still has marked pods from such a report. */
struct down_node {
	usec_t since;        /* A majority of the reports is at least this recent; 0 without one. */
	bool kubelet_active; /* A pod on the node has become ready since the majority formed. */
	/* The caller provides the remaining members. */
	usec_t lease_renewed;          /* the node Lease's renewTime; USEC_NEVER if unknown */
	const struct kube_store *pods; /* the node's pods (struct pod); NULL if unknown */
	void *user;
};

/* Initialize `cache` and zero the rest. Release with table_fini(&nodes). */
struct readiness {
	/*
	 * The speaker pods, the ConfigurationStates with a down report, all EndpointSlices, and at
	 * least the Services for which readiness_endpoints_are_distinct() holds.
	 */
	const struct cache *cache;
	struct table nodes; /* node name -> struct down_node, owned by the table */
	bool too_many_down;
};

/* Counts the down reports, adds the nodes that have a majority to r->nodes, and updates `since`. */
void readiness_count_reports(struct readiness *r);

/* Handles a change of one of the node's pods. `before` or `after` may be NULL. */
void down_node_pod_changed(struct down_node *node, const struct pod *before,
			   const struct pod *after);

/* Reports whether the node has neither a majority nor a marked pod. Remove it from r->nodes then.
 */
bool down_node_has_recovered(const struct down_node *node);

/*
 * Reports whether a client of the Service can depend on one endpoint, because of a traffic policy,
 * session affinity or the DNS records of a headless Service. Such endpoints are never marked.
 */
bool readiness_endpoints_are_distinct(const struct service *svc);

/* Adds the pods to mark to `out`, by "namespace/name". The pods are borrowed from their stores. */
void readiness_select_pods(const struct readiness *r, struct table *out);

/* Appends the JSON patch that marks a ready pod. The patch fails if the pod has changed. */
void readiness_format_patch(const struct pod *pod, usec_t now, struct buf *out);

#endif
