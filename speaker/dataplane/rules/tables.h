/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Builds the nftables tables that depend only on struct dataplane_view; see also bypass.h. Each
 * function returns a ruleset that the caller owns, or NULL if no rules are needed. No I/O.
 */
#ifndef SPEAKER_DATAPLANE_RULES_TABLES_H
#define SPEAKER_DATAPLANE_RULES_TABLES_H

#include "speaker/dataplane/protocol/view.h"
#include "speaker/dataplane/rules/ruleset.h"

/*
 * Builds rules that reply to ping on all VIPs, and reject traffic to unused ports of the VIPs that
 * this node announces.
 */
struct ruleset *vips_build(const struct dataplane_view *v);

/*
 * Builds rules that forward TCP segments to the node that tracks their connection
 * (keepConnections).
 */
struct ruleset *flows_build(const struct dataplane_view *v);
/* Returns how many packets per second one VIP may have copied to that many peers. */
uint32_t flows_flood_rate(size_t n_peers);

#define SPREAD_GROUPS_MAX 256 /* distinct distributions of pods over nodes */

/*
 * Builds rules that hash connections to the nodes with ready pods (spreadConnections). Sets
 * `skipped` to the number of VIPs beyond SPREAD_GROUPS_MAX, which their owner serves alone.
 */
struct ruleset *spread_build(const struct dataplane_view *v, size_t *skipped);

struct routes;
/* Builds rules that mark replies for the routing rules in `plan`, from routes_plan() for `v`. */
struct ruleset *return_build(const struct dataplane_view *v, const struct routes *plan);

#endif
