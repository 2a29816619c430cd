/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Merges the speakers' health reports (status.health of their ConfigurationStates) into one state
 * per node. Speakers write a report only when it changes, so an old report can still be current. A
 * node's report is ignored only if its peers' reports show that the node can no longer update it.
 * No I/O.
 */
#ifndef CLI_MODEL_REPORTED_HEALTH_H
#define CLI_MODEL_REPORTED_HEALTH_H

#include "metallb/clock.h"
#include "metallb/health_report.h"
#include "metallb/multimap.h"
#include "metallb/table.h"
#include "operator/cli/model/facts.h"

#define REPORT_LAG (5 * USEC_PER_SEC) /* maximum lag between reports of the same event */

/* The merged health of one node. Strings and JSON values are borrowed from struct facts. */
struct reported_health {
	const char *name;
	json_object *node, *pod;   /* the Node and its speaker pod; either may be NULL */
	json_object *report;       /* health report of this node's Ready speaker, or NULL */
	json_object *observed;     /* the newest valid {state, message, faults, since}, or NULL */
	struct health_entry entry; /* decoded from `observed`; NODE_UNKNOWN without it */
	usec_t since;              /* wall-clock time when the `observed` state began */
	uint64_t version;          /* resourceVersion of `report` */
	size_t n_lost_reports;     /* number of peers that report this node as out of contact */
	bool outdated;             /* the node's report and status objects are unreliable */
	bool partitioned;          /* Down for its peers, but still writing to the API server */
	bool replacing;            /* its speaker pod is being replaced normally */
	bool starting;             /* its speaker runs, but the readiness probe is pending */
	bool restarting;           /* its speaker pod is being replaced, and it may keep its VIPs */
	bool failed;
};

struct cluster_health {
	struct table nodes;   /* name -> struct reported_health */
	struct table subnets; /* CIDR -> struct reported_health of a node that reports the subnet */
	struct multimap vip_faults; /* VIP as text -> items of vipFaults in the current reports */
	bool omits_vip_faults;      /* A report has more faults than it lists. */
	bool has_changed;           /* A node is changing its state, or has just done so. */
	size_t n_reports;
};

/* Initializes `h` by merging the speakers' health reports in `f`. `f` must outlive `h`. */
void cluster_health_init(struct cluster_health *h, const struct facts *f);
void cluster_health_fini(struct cluster_health *h);
/* Returns the health of the named node. For an unknown node, returns an all-zero entry. */
const struct reported_health *cluster_health_node(const struct cluster_health *h, const char *name);

/* Returns a current fault with this reason (VIP_REASON_*) of one of the VIPs, or NULL. */
json_object *cluster_health_vip_fault(const struct cluster_health *h, const struct strs *vips,
				      const char *reason);

/* Returns a member of the node's health report, or NULL if the report is missing or outdated. */
json_object *reported_health_get(const struct reported_health *rh, const char *name);
/* Returns whether the node's speaker is dead or unreachable, although its pod may be Ready. */
bool reported_health_is_silent(const struct reported_health *rh);
/*
 * Returns the result of the peers' checks of the node against the canary: "passing", "failing",
 * "unavailable" or "off". Returns "" if the node has no current report.
 */
const char *reported_health_checks(const struct reported_health *rh);
/* Appends the cause of the node's current health state to `out`. */
void reported_health_cause(const struct reported_health *rh, struct buf *out);
/*
 * Returns whether the "node-health" check reports the node as failed. Other checks call this
 * function to avoid reporting the same failure again.
 */
bool reported_health_has_finding(const struct reported_health *rh);

#endif
