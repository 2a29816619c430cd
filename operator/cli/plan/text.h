/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Formats predicted IP allocations and announcements (plan/predict.h) as text. The plan_print_*()
 * functions write to stdout.
 */
#ifndef CLI_PLAN_TEXT_H
#define CLI_PLAN_TEXT_H

#include <json-c/json.h>
#include <stdbool.h>
#include <stdio.h>

/*
 * Formats the Service's layer 2 announcements, such as "10.0.0.1 by node1 on eth0". The caller
 * frees the result.
 */
char *plan_layer2_text(json_object *svc);

/* Formats a BGP route, such as "10.0.0.1/32 to tor from node1". The caller frees the result. */
char *plan_route_text(json_object *route);

/* Prints one line per reason, labeled `what`, with the nodes that the reason applies to. */
void plan_print_reasons(const char *what, json_object *reasons);
/* Prints errors and warnings, and also notes if `notes` is set. */
void plan_print_findings(FILE *to, json_object *list, bool notes);
/* Reports whether any finding has the severity "error". */
bool plan_has_errors(json_object *findings);
/* Prints the Service's unannounced IPs, but only if another of its IPs is announced. */
void plan_print_partial(json_object *svc);
/* Prints the return gateway of each IP that has one. */
void plan_print_return_paths(json_object *svc);
/* Prints the Services that share an IP with `svc`, and how that affects the layer 2 election. */
void plan_print_group(json_object *svc);
/* Prints the nodes that lack a per-node value of a BGPPeer that would get the Service's routes. */
void plan_print_peer_errors(json_object *svc);

#endif
