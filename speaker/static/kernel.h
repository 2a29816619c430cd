/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Makes a VIP local to this node, and lists and resets its TCP connections. Runs in the helper,
 * with NET_ADMIN and NET_RAW. Functions of type int return 0 or -errno.
 */
#ifndef SPEAKER_STATIC_KERNEL_H
#define SPEAKER_STATIC_KERNEL_H

#include "speaker/static/plan.h"

/* Adds or renews a local route, which the kernel removes after `lifetime` (whole seconds). */
int kernel_lease(const struct ip *vip, usec_t lifetime);
/* Removes the VIP's local route. A missing route is not an error. */
int kernel_release(const struct ip *vip);

/* Stores up to STATIC_CLIENTS_MAX clients that are connected to the VIP and port. */
int kernel_list_clients(const struct ip *vip, uint16_t port, struct static_client *out, size_t *n);
/*
 * Resets the connections accepted on the VIP and, if `local_clients` is set, the connections that
 * local processes opened to the VIP. Returns -EOPNOTSUPP if the kernel lacks
 * CONFIG_INET_DIAG_DESTROY.
 */
int kernel_reset_connections(const struct ip *vip, bool local_clients);
/* Sends an out-of-window ACK from the VIP and port; see dataplane/kernel/tickle.h. */
int kernel_tickle(const struct ip *vip, uint16_t port, const struct static_client *client);

#endif
