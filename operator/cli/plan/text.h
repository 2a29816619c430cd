/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Formats predicted IP allocations and announcements (plan/prediction.h) as text. The
 * plan_print_*() functions write to stdout.
 */
#ifndef CLI_PLAN_TEXT_H
#define CLI_PLAN_TEXT_H

#include <stdio.h>

#include "operator/cli/plan/prediction.h"

/*
 * Formats the Service's layer 2 announcements, such as "10.0.0.1 by node1 on eth0". The caller
 * frees the result.
 */
char *plan_layer2_text(const struct prediction *p);

/* Formats a BGP route, such as "10.0.0.1/32 to tor from node1". The caller frees the result. */
char *plan_route_text(const struct predicted_route *route);

/* Prints one line per reason, labeled `what`, with the nodes that the reason applies to. */
void plan_print_reasons(const char *what, const struct table *reasons);
/* Prints errors and warnings, and also notes if `notes` is set. */
void plan_print_findings(FILE *to, json_object *list, bool notes);
/* Reports whether any finding has the severity "error". */
bool plan_has_errors(json_object *findings);
/* Prints the Service's unannounced IPs, but only if another of its IPs is announced. */
void plan_print_partial(const struct prediction *p);
/* Prints the return gateway of each IP that has one. */
void plan_print_return_paths(const struct prediction *p);
/* Prints the Services that share an IP with this one, and how that affects the layer 2 election. */
void plan_print_group(const struct prediction *p);
/* Prints the routes, and the nodes that lack a per-node value of a BGPPeer that would get them. */
void plan_print_routes(const struct prediction *p);

#endif
