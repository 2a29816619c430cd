/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/static/kernel_rules.h"

#include <libmnl/libmnl.h>

#include <linux/rtnetlink.h>

static const struct ip loopback = {IP_V4, {127, 0, 0, 1}};

/*
 * IPv4 routes cannot expire, but addresses can. "127.0.0.1 peer VIP" on the loopback interface
 * creates a local route for the VIP without making the VIP an address of this node.
 */
static void address_put(struct nlmsghdr *head, const struct ip *vip, uint32_t seconds)
{
	struct ifaddrmsg *msg = mnl_nlmsg_put_extra_header(head, sizeof(*msg));
	struct ifa_cacheinfo lifetime = {.ifa_prefered = seconds, .ifa_valid = seconds};

	*msg = (struct ifaddrmsg){.ifa_family = AF_INET,
				  .ifa_prefixlen = 32,
				  .ifa_scope = RT_SCOPE_HOST,
				  .ifa_index = LOOPBACK_IFINDEX};
	mnl_attr_put(head, IFA_LOCAL, 4, loopback.b);
	mnl_attr_put(head, IFA_ADDRESS, 4, vip->b);
	if (seconds)
		mnl_attr_put(head, IFA_CACHEINFO, sizeof(lifetime), &lifetime);
}

static void route_put(struct nlmsghdr *head, const struct ip *vip, uint8_t table, uint32_t seconds)
{
	struct rtmsg *msg = mnl_nlmsg_put_extra_header(head, sizeof(*msg));

	*msg = (struct rtmsg){.rtm_family = AF_INET6,
			      .rtm_dst_len = 128,
			      .rtm_table = table,
			      .rtm_protocol = RTPROT_STATIC,
			      .rtm_type = RTN_LOCAL};
	mnl_attr_put(head, RTA_DST, sizeof(vip->b), vip->b);
	mnl_attr_put_u32(head, RTA_OIF, LOOPBACK_IFINDEX);
	if (seconds)
		mnl_attr_put_u32(head, RTA_EXPIRES, seconds);
}

/*
 * Builds a request for a local route that expires after `seconds`. If `seconds` is 0, the request
 * deletes the route. The routing table `table` applies only to IPv6.
 */
static void request_build(const struct ip *vip, uint8_t table, uint32_t seconds,
			  struct kernel_request *out)
{
	*out = (struct kernel_request){0};
	struct nlmsghdr *head = mnl_nlmsg_put_header(out->data);

	head->nlmsg_flags = NLM_F_REQUEST | (seconds ? NLM_F_CREATE | NLM_F_REPLACE : 0);
	if (vip->family == IP_V4) {
		head->nlmsg_type = seconds ? RTM_NEWADDR : RTM_DELADDR;
		address_put(head, vip, seconds);
	} else {
		head->nlmsg_type = seconds ? RTM_NEWROUTE : RTM_DELROUTE;
		route_put(head, vip, table, seconds);
	}
}

size_t kernel_lease_requests(const struct ip *vip, usec_t lifetime, bool is_local,
			     struct kernel_request out[LEASE_REQUESTS_MAX])
{
	uint32_t seconds = (uint32_t)(lifetime / USEC_PER_SEC);

	request_build(vip, RT_TABLE_LOCAL, seconds, &out[0]);
	if (vip->family == IP_V4 || is_local)
		return 1;
	/*
	 * IPv6 sockets keep their cached route to the previous owner until the routing table with
	 * that route changes. Add and delete a route in the main table to force a new lookup.
	 */
	request_build(vip, RT_TABLE_MAIN, seconds, &out[1]);
	request_build(vip, RT_TABLE_MAIN, 0, &out[2]);
	return 3;
}

void kernel_release_request(const struct ip *vip, struct kernel_request *out)
{
	request_build(vip, RT_TABLE_LOCAL, 0, out);
}

bool kernel_socket_matches(const struct ip *vip, const struct ip *local, const struct ip *remote,
			   bool local_clients)
{
	if (local_clients)
		return ip_eq(local, vip) || ip_eq(remote, vip);
	return ip_eq(local, vip) && !ip_eq(remote, &loopback);
}
