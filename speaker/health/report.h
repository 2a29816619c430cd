/*
 * Describes node health for logs, Events and status.
 */
#ifndef SPEAKER_HEALTH_REPORT_H
#define SPEAKER_HEALTH_REPORT_H

#include "speaker/health/prober.h"

#define STATUS_KEY_LINK "link" /* the RECORD_STATUS that names the link of FAULT_LINK */

struct json_object;

/* Appends why the node is in its current state. */
void health_explain(const struct health *h, const struct health_node *node, struct buf *out);
/*
 * Returns a new JSON object with the members "state", "faults", "peers" and "probes". Unless
 * `all_peers` is set, "peers" lists only the nodes that this node monitors directly.
 */
struct json_object *health_report(const struct health *h, const struct prober *prober,
				  bool all_peers);

#endif
