/*
 * The parts of the status (status/status.h) that status/network.c builds for status/summary.c.
 */
#ifndef CLI_STATUS_STATUS_IMPL_H
#define CLI_STATUS_STATUS_IMPL_H

#include <json-c/json.h>

struct served;

/* Return the "nodes" and "peers" arrays, owned by the caller. */
json_object *status_nodes(const struct served *s);
json_object *status_peers(const struct served *s);

#endif
