/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Selects the conntrack entries that pin a client to a dead endpoint. No I/O.
 */
#ifndef SPEAKER_DATAPLANE_CONNTRACK_H
#define SPEAKER_DATAPLANE_CONNTRACK_H

#include "metallb/buf.h"
#include "metallb/table.h"

struct nlmsghdr;

/*
 * Parses one message of a conntrack dump. If the entry is in `stale` (see struct bypass), appends a
 * request to delete it and returns true. Malformed messages are ignored.
 *
 * A TCP entry is deleted only if its SYN got no reply, so established connections survive if the
 * node turns out to be alive.
 */
bool conntrack_select(const struct nlmsghdr *entry, const struct table *stale, struct buf *out);

#endif
