/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The netlink requests that make a VIP local, and the rule that selects its sockets. No I/O.
 */
#ifndef SPEAKER_STATIC_KERNEL_RULES_H
#define SPEAKER_STATIC_KERNEL_RULES_H

#include <linux/netlink.h>

#include "metallb/clock.h"
#include "metallb/ip.h"
#include "speaker/net/netlink_request.h"

#define LEASE_REQUESTS_MAX 3

/* One netlink message. */
struct kernel_request {
	alignas(struct nlmsghdr) uint8_t data[256];
};

/*
 * Builds the requests that add or renew the VIP's lease: a local route that expires after
 * `lifetime` (whole seconds, at least one). `is_local` is whether the VIP already has that route.
 * Returns the number of requests. Send them in order, and stop at the first error.
 */
size_t kernel_lease_requests(const struct ip *vip, usec_t lifetime, bool is_local,
			     struct kernel_request out[LEASE_REQUESTS_MAX]);
/* Builds the request that deletes the VIP's local route. */
void kernel_release_request(const struct ip *vip, struct kernel_request *out);

/*
 * Reports whether the TCP socket from `local` to `remote` has accepted a remote client on the VIP.
 * With `local_clients`, both ends of the connections from local processes to the VIP match, too.
 */
bool kernel_socket_matches(const struct ip *vip, const struct ip *local, const struct ip *remote,
			   bool local_clients);

#endif
