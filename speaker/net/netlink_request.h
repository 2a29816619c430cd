/*
 * Synchronous rtnetlink requests. Each blocks for at most one second.
 */
#ifndef SPEAKER_NET_NETLINK_REQUEST_H
#define SPEAKER_NET_NETLINK_REQUEST_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "speaker/net/netlink_parse.h"

#define LOOPBACK_IFINDEX    1
#define NETLINK_REQUEST_MAX 4096

/*
 * Sends the request in `buf` and stores the reply in `buf`. Returns the length of the reply in
 * bytes, or -errno.
 */
ssize_t netlink_request(uint8_t buf[NETLINK_REQUEST_MAX]);

/*
 * Looks up the route to `to`. `from` is the source IP or has the family IP_NONE, and `oif` is the
 * outgoing interface or 0. Returns false if there is no route or the lookup fails.
 */
bool netlink_get_route(const struct ip *to, const struct ip *from, unsigned oif,
		       struct nl_event *route);
/* Reports whether the kernel delivers packets for this IP to local sockets. */
bool netlink_is_local(const struct ip *ip);

#endif
