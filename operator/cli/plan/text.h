/*
 * Formats predicted IP allocations and announcements (plan/predict.h) as text. The plan_print_*()
 * functions write to stdout.
 */
#ifndef CLI_PLAN_TEXT_H
#define CLI_PLAN_TEXT_H

#include <json-c/json.h>
#include <stdbool.h>

/* The caller frees the returned strings. */
char *plan_join(json_object *list);       /* ["a", "b"] -> "a, b" */
char *plan_layer2_text(json_object *svc); /* "10.0.0.1 by node1 on eth0; ..." */
char *plan_route_text(json_object *route);

/* Prints one line per reason, labeled `what`, with the nodes that the reason applies to. */
void plan_print_reasons(const char *what, json_object *reasons);
/* Prints errors and warnings, and also notes if `notes` is set. */
void plan_print_findings(json_object *list, bool notes);
/* Returns whether some, but not all, of the Service's IPs are announced. */
bool plan_is_partial(json_object *svc);
/* Prints the unannounced IPs if plan_is_partial(). */
void plan_print_partial(json_object *svc);
/* Prints the Services that share an IP with `svc`, and how that affects the layer 2 election. */
void plan_print_group(json_object *svc);

#endif
