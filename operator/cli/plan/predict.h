/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Predicts the IP allocations and announcements for the cluster model. This "plan" is a JSON value:
 *
 *   services: [{namespace, name, addresses, pool, reason,
 *               layer2: [{address, node, interfaces}], layer2Reasons: {text: [nodes]},
 *               bgp: [{prefix, peer, session, ROUTE ATTRIBUTES, nodes}], bgpReasons: ...,
 * peerErrors: ..., unannounced, externalIPs, sharesWith: ["namespace/name"], electedTogether}]
 *   findings: see struct docs
 *
 * Only Services that share an IP have sharesWith and electedTogether. Only BGPPeers with per-node
 * values cause session and peerErrors. An announcement with "previousVersion" comes from the
 * speakers' reports, and has no prefix or route attributes. No I/O.
 */
#ifndef CLI_PLAN_PREDICT_H
#define CLI_PLAN_PREDICT_H

#include "operator/cli/model/cluster.h"

/*
 * Returns the prediction described above, owned by the caller. `only` limits it to one Service
 * unless it is NULL. `wall` is the current wall-clock time. Gives the model's Services their
 * predicted IPs, so read their actual state first.
 */
json_object *plan_build(struct cluster *cl, const struct cluster_service *only, usec_t wall);
/* Adds the Service's layer 2 and BGP announcements to its prediction. Part of plan_build(). */
void plan_announce(struct cluster *cl, const struct cluster_service *service, json_object *out);

/* Returns whether some, but not all, of the Service's IPs are announced. */
bool plan_is_partial(json_object *svc);

#endif
