/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Each request uses a new socket, so it receives nothing but its replies.
 */
#include "speaker/net/netlink_request.h"

#include <errno.h>
#include <libmnl/libmnl.h>
#include <linux/rtnetlink.h>
#include <sys/socket.h>
#include <sys/time.h>

static int transact(struct mnl_socket *sock, const struct nlmsghdr *request,
		    netlink_message_fn *on_reply, void *user)
{
	alignas(struct nlmsghdr) uint8_t buf[NETLINK_MESSAGE_MAX];
	struct timeval limit = {.tv_sec = 1};
	int r;

	if (setsockopt(mnl_socket_get_fd(sock), SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit)) <
		    0 ||
	    mnl_socket_bind(sock, 0, MNL_SOCKET_AUTOPID) < 0 ||
	    mnl_socket_sendto(sock, request, request->nlmsg_len) < 0)
		return -errno;
	do {
		ssize_t n = mnl_socket_recvfrom(sock, buf, sizeof(buf));

		r = n < 0 ? -errno : netlink_datagram_parse(buf, (size_t)n, on_reply, user);
	} while (r > 0);
	return r;
}

int netlink_request(const struct nlmsghdr *request, netlink_message_fn *on_reply, void *user)
{
	struct mnl_socket *sock = mnl_socket_open2(NETLINK_ROUTE, SOCK_CLOEXEC);

	if (!sock)
		return -errno;
	int r = transact(sock, request, on_reply, user);

	mnl_socket_close(sock);
	return r;
}

static int on_route(const struct nlmsghdr *head, void *user)
{
	const uint8_t *data = (const void *)head;
	struct nl_event *route = user;
	const char *reason;

	if (!netlink_parse(&data, &(size_t){head->nlmsg_len}, route, &reason))
		route->type = NL_OTHER;
	return MNL_CB_STOP;
}

static void address_put(struct nlmsghdr *head, uint16_t type, const struct ip *ip)
{
	mnl_attr_put(head, type, IP_BITS(ip->family) / 8, ip->b);
}

bool netlink_get_route(const struct ip *to, const struct ip *from, unsigned oif,
		       struct nl_event *route)
{
	alignas(struct nlmsghdr) uint8_t buf[NETLINK_REQUEST_MAX] = {0};
	struct nlmsghdr *head = mnl_nlmsg_put_header(buf);
	struct rtmsg *rt;

	head->nlmsg_type = RTM_GETROUTE;
	head->nlmsg_flags = NLM_F_REQUEST;
	rt = mnl_nlmsg_put_extra_header(head, sizeof(*rt));
	rt->rtm_family = to->family == IP_V4 ? AF_INET : AF_INET6;
	rt->rtm_dst_len = (uint8_t)IP_BITS(to->family);
	address_put(head, RTA_DST, to);
	if (from->family == to->family) {
		rt->rtm_src_len = rt->rtm_dst_len;
		address_put(head, RTA_SRC, from);
	}
	if (oif)
		mnl_attr_put_u32(head, RTA_OIF, oif);
	route->type = NL_OTHER;
	return netlink_request(head, on_route, route) == 0 && route->type == NL_ROUTE &&
	       route->ifindex;
}

bool netlink_is_local(const struct ip *ip)
{
	struct nl_event route;

	return netlink_get_route(ip, &(struct ip){0}, 0, &route) &&
	       route.ifindex == LOOPBACK_IFINDEX;
}
