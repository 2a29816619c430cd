/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Watches the links, addresses and default gateways of this network namespace over netlink.
 */
#ifndef METALLB_SPEAKER_NETLINK_H
#define METALLB_SPEAKER_NETLINK_H

#include "speaker/net/links.h"

struct ev_loop;
struct netlink;

/*
 * Fills `links` (borrowed) synchronously, and then updates it from the event loop. Calls
 * `on_change` after each batch of messages that changes `links`, and within a batch that would
 * otherwise hide a carrier loss. Returns 0 or -errno.
 */
int netlink_new(struct ev_loop *loop, struct links *links, void (*on_change)(void *user),
		void *user, struct netlink **out);
struct netlink *netlink_free(struct netlink *nl);

#endif
