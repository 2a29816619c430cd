/* SPDX-License-Identifier: Apache-2.0 */
#include "operator/cli/why/redirect.h"

#include <linux/in_route.h>
#include <linux/rtnetlink.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

struct route_message {
	struct nlmsghdr header;
	struct rtmsg route;
	struct rtattr first;
	uint8_t data[1024]; /* the value of the first attribute, and the other attributes */
};

/* Replaces the request with the kernel's reply. Returns false if that is no route. */
static bool exchange(struct route_message *m)
{
	int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);

	if (fd < 0)
		return false;
	ssize_t n = send(fd, m, m->header.nlmsg_len, 0);

	if (n > 0) /* The kernel has replied before send() returns. */
		n = recv(fd, m, sizeof(*m), MSG_DONTWAIT);
	close(fd);
	return n > 0 && m->header.nlmsg_len <= (size_t)n && m->header.nlmsg_type == RTM_NEWROUTE;
}

struct ip redirect_find(const struct ip *to)
{
	bool v4 = to->family == IP_V4;
	unsigned short size = v4 ? 4 : 16;
	struct route_message m = {
		.header = {.nlmsg_len = NLMSG_LENGTH(sizeof(m.route)) + RTA_LENGTH(size),
			   .nlmsg_type = RTM_GETROUTE,
			   .nlmsg_flags = NLM_F_REQUEST},
		.route = {.rtm_family = v4 ? AF_INET : AF_INET6},
		.first = {.rta_len = (unsigned short)RTA_LENGTH(size), .rta_type = RTA_DST},
	};
	struct ip hop = {0};

	memcpy(m.data, to->b, size);
	if (!exchange(&m) || !(m.route.rtm_flags & (v4 ? RTCF_REDIRECTED : RTM_F_CLONED)))
		return hop;
	long left = (long)RTM_PAYLOAD(&m.header);

	for (struct rtattr *a = RTM_RTA(NLMSG_DATA(&m)); RTA_OK(a, left); a = RTA_NEXT(a, left)) {
		if (a->rta_type != RTA_GATEWAY || RTA_PAYLOAD(a) != size)
			continue;
		hop.family = to->family;
		memcpy(hop.b, RTA_DATA(a), size);
	}
	return hop;
}
