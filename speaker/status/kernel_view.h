/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The kernel's state that the link table does not hold, for logic that does no I/O.
 */
#ifndef SPEAKER_STATUS_KERNEL_VIEW_H
#define SPEAKER_STATUS_KERNEL_VIEW_H

#include <sys/param.h>

#include "metallb/ip.h"

struct kernel_view {
	/*
	 * Returns net.ipv4.conf.INTERFACE.NAME, or 0 if it cannot be read. `interface` may be
	 * "all".
	 */
	int (*sysctl)(const char *interface, const char *name);
	/* Returns the route's outgoing ifindex, or 0. `vrf` is the ifindex of a VRF, or 0. */
	unsigned (*route)(const struct ip *to, unsigned vrf);
};

/*
 * Returns the effective value of a sysctl for which the higher of "all" and the interface counts.
 */
static inline int kernel_view_max(const struct kernel_view *kernel, const char *interface,
				  const char *name)
{
	int all = kernel->sysctl("all", name), own = kernel->sysctl(interface, name);

	return MAX(all, own);
}

/*
 * Returns the first of 256 IPs that stand for the clients behind the default route. No network
 * uses them: 192.88.99.0/24 is deprecated (RFC 7526), and 3fff::/20 is for documentation (RFC
 * 9637).
 */
static inline struct ip kernel_view_remote_client(enum ip_family family)
{
	return family == IP_V4 ? (struct ip){IP_V4, {192, 88, 99}}
			       : (struct ip){IP_V6, {0x3f, 0xff, 0x0f, 0xff}};
}

#endif
