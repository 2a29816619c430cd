/*
 * One address on all nodes: which node a connection goes to. A hash of the client's address and
 * port picks a row, and each row belongs to a node, to one with twice the pods twice as many. It
 * depends on nothing but the nodes and their pods, so that all speakers make the same table, and
 * when a node goes, only its rows move. Pure.
 */
#ifndef SPEAKER_DATAPLANE_ROWS_H
#define SPEAKER_DATAPLANE_ROWS_H

#include <stddef.h>
#include <stdint.h>

#include "metallb/announce.h"

#define SPREAD_ROWS 512

/* The place in `shares` of each row's node. n > 0, each node once, with one pod at least. */
void spread_rows_build(const struct announce_share *shares, size_t n, size_t rows[SPREAD_ROWS]);

#endif
