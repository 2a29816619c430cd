/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Selects the conntrack entries that pin a client to a dead endpoint. No I/O.
 */
#ifndef SPEAKER_DATAPLANE_RULES_CONNTRACK_H
#define SPEAKER_DATAPLANE_RULES_CONNTRACK_H

#include "metallb/buf.h"
#include "metallb/clock.h"
#include "metallb/table.h"

struct nlmsghdr;

/*
 * Parses one message of a conntrack dump. If the entry is in `stale` (see struct bypass), appends a
 * request to delete it and returns true. Malformed messages are ignored.
 *
 * A flow must survive if the node turns out to be alive. So a TCP entry is deleted only if it has
 * seen no reply, and a UDP entry, which may never see one, once `now` has reached the time in
 * `stale`.
 */
bool conntrack_select(const struct nlmsghdr *entry, const struct table *stale, usec_t now,
		      struct buf *out);

#endif
