/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Synchronous rtnetlink requests. Each blocks for at most one second.
 */
#ifndef SPEAKER_NET_NETLINK_REQUEST_H
#define SPEAKER_NET_NETLINK_REQUEST_H

#include "speaker/net/netlink_datagram.h"
#include "speaker/net/netlink_parse.h"

#define LOOPBACK_IFINDEX    1
#define NETLINK_REQUEST_MAX 128
#define NETLINK_MESSAGE_MAX 8192 /* the smallest buffer that holds any part of a dump */

/*
 * Sends a request, and passes each reply to `on_reply` until that returns MNL_CB_STOP or the dump
 * ends. Returns 0 or -errno.
 */
int netlink_request(const struct nlmsghdr *request, netlink_message_fn *on_reply, void *user);

/*
 * Looks up the route to `to`. `from` is the source IP or has the family IP_NONE, and `oif` is the
 * outgoing interface or 0. Returns false if there is no route or the lookup fails.
 */
bool netlink_get_route(const struct ip *to, const struct ip *from, unsigned oif,
		       struct nl_event *route);
/* Reports whether the kernel delivers packets for this IP to local sockets. */
bool netlink_is_local(const struct ip *ip);

#endif
