/*
 * Predicts the IP allocations and announcements for a set of objects. This "plan" is a JSON value:
 *
 *   services: [{namespace, name, addresses, pool, reason,
 *               layer2: [{address, node, interfaces}], layer2Reasons: {text: [nodes]},
 *               bgp: [{prefix, peer, ROUTE ATTRIBUTES, nodes}], bgpReasons: ...,
 *               unannounced, externalIPs, sharesWith: ["namespace/name"], electedTogether}]
 *   findings: [{severity, kind, namespace, name, field, reason}]
 *
 * Only Services that share an IP have sharesWith and electedTogether. The severity is error,
 * warning or note. The kind is "" for notes about the whole input. No I/O.
 */
#ifndef CLI_PLAN_PREDICT_H
#define CLI_PLAN_PREDICT_H

#include "operator/cli/cli.h"

/*
 * Decodes `docs` in place and returns the prediction described above, owned by the caller. Invalid
 * objects are reported in the "findings" member. `wall` is the current wall-clock time.
 */
json_object *plan_build(const struct cli_options *opt, struct docs *docs, usec_t wall);

/* Returns whether some, but not all, of the Service's IPs are announced. */
bool plan_is_partial(json_object *svc);

#endif
