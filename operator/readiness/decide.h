/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Decides which pods of dead nodes to mark as not ready. See docs/design/pod-readiness.md.
 * No I/O. Times are on the wall clock.
 */
#ifndef OPERATOR_READINESS_DECIDE_H
#define OPERATOR_READINESS_DECIDE_H

#include "metallb/cache.h"
#include "metallb/table.h"
#include "metallb/writer.h"

/* A node that a majority reports as Down, or that still has marked pods from such a report. */
struct down_node {
	usec_t since;        /* A majority of the reports is at least this recent; 0 without one. */
	bool kubelet_active; /* A pod on the node has become ready since the majority formed. */
	usec_t lease_renewed; /* the node Lease's renewTime; USEC_NEVER if unknown */
	/* The caller provides the remaining members. */
	bool outdated;                 /* The watch of the node's pods or Lease has failed. */
	const struct kube_store *pods; /* the node's pods (struct pod); NULL if unknown */
	void *user;
};

/* Initialize `cache` and zero the rest. Release with table_fini(&nodes). */
struct readiness {
	/*
	 * The speaker pods, the ConfigurationStates with a down report, all EndpointSlices, and at
	 * least the Services that readiness_decode_service() returns.
	 */
	const struct cache *cache;
	struct table nodes; /* node name -> struct down_node, owned by the table */
	bool too_many_down;
	/* Set by the caller. Without DOWN_REPORT_POLICY, any speaker could write all reports. */
	bool has_policy;
};

/* Decodes a Service for the cache. Returns NULL without an error if it is not needed. */
void *readiness_decode_service(struct json_object *json, struct err *err);

/* Counts the down reports, adds the nodes that have a majority to r->nodes, and updates `since`. */
void readiness_count_reports(struct readiness *r);

/* Handles a change of one of the node's pods. `before` or `after` may be NULL. */
void down_node_pod_changed(struct down_node *node, const struct pod *before,
			   const struct pod *after);

/* Handles a change of the node's Lease. `lease` is NULL after its deletion. */
void down_node_lease_changed(struct down_node *node, struct json_object *lease);

/*
 * Reports whether the node has neither a majority nor a marked pod. Remove it from r->nodes then.
 */
bool down_node_has_recovered(const struct down_node *node);

/* Adds the pods to mark to `out`, by "namespace/name". The pods are borrowed from their stores. */
void readiness_select_pods(const struct readiness *r, struct table *out);

/*
 * Requests the patch that marks a ready pod, and that fails if the pod has changed. While the cache
 * is `outdated`, requests a retry after `now`, on the monotonic clock, instead.
 */
void readiness_request(const struct pod *pod, bool outdated, usec_t now, usec_t wall,
		       struct write_request *request);

#endif
