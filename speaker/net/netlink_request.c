/*
 * Each request uses a new socket, so the only message received is its reply.
 */
#include "speaker/net/netlink_request.h"

#include <errno.h>
#include <libmnl/libmnl.h>
#include <linux/rtnetlink.h>
#include <sys/socket.h>
#include <sys/time.h>

static ssize_t transact(struct mnl_socket *sock, uint8_t *buf)
{
	const struct nlmsghdr *head = (const void *)buf;
	struct timeval limit = {.tv_sec = 1};
	ssize_t n;

	if (setsockopt(mnl_socket_get_fd(sock), SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit)) <
		    0 ||
	    mnl_socket_bind(sock, 0, MNL_SOCKET_AUTOPID) < 0 ||
	    mnl_socket_sendto(sock, head, head->nlmsg_len) < 0)
		return -errno;
	n = mnl_socket_recvfrom(sock, buf, NETLINK_REQUEST_MAX);
	return n < 0 ? -errno : n;
}

ssize_t netlink_request(uint8_t buf[NETLINK_REQUEST_MAX])
{
	struct mnl_socket *sock = mnl_socket_open2(NETLINK_ROUTE, SOCK_CLOEXEC);
	ssize_t n;

	if (!sock)
		return -errno;
	n = transact(sock, buf);
	mnl_socket_close(sock);
	return n;
}

static void address_put(struct nlmsghdr *head, uint16_t type, const struct ip *ip)
{
	mnl_attr_put(head, type, IP_BITS(ip->family) / 8, ip->b);
}

bool netlink_get_route(const struct ip *to, const struct ip *from, unsigned oif,
		       struct nl_event *route)
{
	_Alignas(struct nlmsghdr) uint8_t buf[NETLINK_REQUEST_MAX] = {0};
	struct nlmsghdr *head = mnl_nlmsg_put_header(buf);
	const uint8_t *p = buf;
	const char *reason;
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
	ssize_t n = netlink_request(buf);
	size_t len = n > 0 ? (size_t)n : 0;

	return netlink_parse(&p, &len, route, &reason) && !reason && route->type == NL_ROUTE &&
	       route->ifindex;
}

bool netlink_is_local(const struct ip *ip)
{
	struct nl_event route;

	return netlink_get_route(ip, &(struct ip){0}, 0, &route) &&
	       route.ifindex == LOOPBACK_IFINDEX;
}
