/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The hash table for spreadConnections. A hash of the client's IP and port selects a bucket, and
 * each node owns buckets in proportion to its pods. The table depends only on node names and pod
 * counts, so all speakers compute the same one. Removing a node moves only its buckets. No I/O.
 */
#ifndef SPEAKER_DATAPLANE_RULES_BUCKETS_H
#define SPEAKER_DATAPLANE_RULES_BUCKETS_H

#include <stddef.h>
#include <stdint.h>

#include "metallb/announce.h"

#define SPREAD_BUCKETS 512

/*
 * Stores each bucket's node as an index into `shares`. `shares` must list n > 0 distinct nodes that
 * all have pods.
 */
void spread_buckets_build(const struct announce_share *shares, size_t n,
			  size_t buckets[SPREAD_BUCKETS]);

#endif
