/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Summarizes the facts of a cluster as JSON for `kubectl metallb status`, and formats that summary
 * as text. No I/O.
 *
 *   {complete, findings: see checks/checks.h,
 *    speakers: {ready, total}, leader, version,
 *    controlPlane: {vips: [{ip, owners}], members: [{name, address, state, apiServer}]},
 *    pools: [{name, freeIPv4, freeIPv6, usedIPv4, usedIPv6, declined}],
 *    nodes: [{name, ready, speaker, health: {state, since, cause, failed, checks}}],
 *    peers: [{name, address, asn, sessions: [{node, up, error}]}],
 *    sessions: [{peer, node, address, vrf, state, lastTransitionTime, lastError}],
 *    services: [{namespace, name, addresses, state, hasProblem, hasWarning,
 *                announcedBy: [{node, protocol, since, checks, interfaces, from, why, movedAt |
 *                               peers, peersDown}]}]}
 *
 * A Service's state is announced, unannounced, pending (no IP), noReadyPod or unknown. "speakers"
 * and "leader" are null if unknown; "leader" is "" if there is none. "complete" is true if no check
 * has lacked data.
 */
#ifndef CLI_STATUS_STATUS_H
#define CLI_STATUS_STATUS_H

#include "metallb/buf.h"
#include "metallb/clock.h"
#include "operator/cli/model/cluster.h"

/*
 * Returns the status summary, owned by the caller. Unless `moves` is NULL, the summary has a member
 * "moves" that continues this list; see status/history.h.
 */
struct json_object *status_build(const struct facts *f, struct json_object *moves);
/* Returns the Service's entry of "services", owned by the caller. Call checks_run() first. */
struct json_object *status_service(const struct cluster *cl, const struct cluster_service *service);

struct status_style {
	usec_t now; /* wall-clock time; 0 omits ages */
	bool all;   /* list everything instead of summarizing */
	bool colored;
};
/* Appends the severity of a finding in five columns, such as "BAD  ". */
void status_format_tag(struct json_object *finding, bool colored, struct buf *out);
/*
 * Appends the findings (checks/checks.h) of the given severities, such as "bad warning", in that
 * order and escaped with escape_prose(). Returns whether there were any.
 */
bool status_format_findings(struct json_object *findings, const char *severities,
			    const struct status_style *style, struct buf *out);
/* Appends the result of status_build() as text, escaped with escape_prose(). */
void status_format(struct json_object *model, const struct status_style *style, struct buf *out);

#endif
