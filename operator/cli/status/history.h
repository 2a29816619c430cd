/*
 * Keeps a history of layer 2 owner changes and BGP session transitions by comparing successive
 * snapshots of the cluster. Earlier owner changes, and the reasons, come from the speakers' Events.
 * No I/O.
 */
#ifndef CLI_STATUS_HISTORY_H
#define CLI_STATUS_HISTORY_H

#include "operator/cli/model/cluster.h"

#define MOVES_MAX 300 /* the oldest entries are dropped */

struct moves;

struct moves *moves_new(void);
struct moves *moves_free(struct moves *m); /* Accepts and returns NULL. */
/* Records the changes since the previous call. */
void moves_look(struct moves *m, struct served *s);
/*
 * Returns the history (borrowed), oldest first. Entries are {at, namespace, name, from, to, why}
 * for Services, where "" means no owner, and {at, peer, node, up, why} for BGP sessions.
 */
json_object *moves_list(const struct moves *m);

#endif
