/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Describes node health for logs, Events and status.
 */
#ifndef SPEAKER_HEALTH_REPORT_H
#define SPEAKER_HEALTH_REPORT_H

#include "speaker/health/health.h"

/*
 * The key of the RECORD_STATUS record that names the failed interface when a node has FAULT_LINK.
 */
#define STATUS_KEY_LINK "link"

struct json_object;

/* Appends text to `out` that explains why the node is in its current state. */
void health_explain(const struct health_node *node, struct buf *out);
/*
 * Returns a new JSON object with the members "state", "faults" and "peers". Unless
 * `all_peers` is set, "peers" lists only the nodes that this node monitors directly.
 */
struct json_object *health_report(const struct health *h, bool all_peers);

#endif
