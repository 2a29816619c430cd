/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Lists the layer 2 owner changes and BGP session transitions that the speakers have reported in
 * Events. Status objects are no source, because they can be outdated. No I/O.
 */
#ifndef CLI_STATUS_HISTORY_H
#define CLI_STATUS_HISTORY_H

#include "operator/cli/model/cluster.h"

#define MOVES_MAX 300 /* moves, and as many session changes; the oldest are dropped */

/*
 * Returns the history, oldest first, owned by the caller. `known` is an earlier result, which
 * supplies the entries whose Events have since expired or been overwritten.
 *
 * Entries are {at, namespace, name, from, to, why} for Services, and {at, peer, node, up, why} for
 * BGP sessions. "version" orders the entries of one second.
 */
json_object *move_history_merge(json_object *known, const struct cluster *cl);

#endif
