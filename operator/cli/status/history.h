/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Keeps a history of layer 2 owner changes and BGP session transitions by comparing successive
 * snapshots of the cluster. The speakers' Events supply the reasons, and the owner changes before
 * the first snapshot or during a pause between two snapshots. No I/O.
 */
#ifndef CLI_STATUS_HISTORY_H
#define CLI_STATUS_HISTORY_H

#include "operator/cli/model/cluster.h"

#define MOVES_MAX 300 /* maximum number of history entries; the oldest are dropped */

struct move_history;

struct move_history *move_history_new(void);

/* Frees the history, which may be NULL. Returns NULL. */
struct move_history *move_history_free(struct move_history *m);
/*
 * Records the VIP owner and BGP session changes in `cl` since the previous call. `cl` may lack
 * facts, but those that it has must be current.
 */
void move_history_update(struct move_history *m, struct cluster *cl);
/*
 * Returns the history (borrowed), oldest first. Entries are {at, namespace, name, from, to, why}
 * for Services, where "" means no owner, and {at, peer, node, up, why} for BGP sessions. An entry
 * has "atOrEarlier" if `at` is only the end of the pause in which the change happened.
 */
json_object *move_history_list(const struct move_history *m);

#endif
