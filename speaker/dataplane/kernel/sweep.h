/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Deletes the conntrack entries that point to dead endpoints (conntrack.h). Reads one datagram per
 * iteration of the event loop, so that a large table does not delay heartbeats.
 */
#ifndef SPEAKER_DATAPLANE_KERNEL_SWEEP_H
#define SPEAKER_DATAPLANE_KERNEL_SWEEP_H

#include "metallb/table.h"

struct ev_loop;
struct nfnetlink;
struct sweep;

/*
 * Creates an idle conntrack scanner. Borrows all arguments. `stale` (see struct bypass) may change
 * between events.
 */
struct sweep *sweep_new(struct ev_loop *loop, struct nfnetlink *netlink, const struct table *stale);
struct sweep *sweep_free(struct sweep *s); /* accepts and returns NULL */
/*
 * Schedules a scan of the conntrack table for entries of dead endpoints, and another at each time
 * in `stale`. Call this function after the bypass rules have changed. Failures are logged.
 */
void sweep_request(struct sweep *s);

#endif
