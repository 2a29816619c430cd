/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The VXLAN interface (TUNNEL_NAME) has no global address, because other programs could mistake
 * such an address for the node IP. Over IPv4, oversized outer packets are fragmented. IPv6 routers
 * do not fragment, so the client gets an ICMP error that lowers its path MTU.
 */
#include "speaker/dataplane/protocol/tunnel.h"

#include <arpa/inet.h>
#include <libmnl/libmnl.h>
#include <linux/if.h>
#include <linux/if_link.h>
#include <linux/ip.h>
#include <linux/neighbour.h>
#include <linux/rtnetlink.h>

#include "metallb/hash.h"
#include "metallb/xalloc.h"

#define MESSAGE_MAX     512
#define MTU_V4          65450
#define MTU_V6          1430 /* 1500 minus the VXLAN overhead */
#define RP_FILTER_LOOSE 2    /* rp_filter mode; replies to clients leave by another interface */

static const struct prefix networks[] = {
	{{IP_V4, {169, 254, 77}}, 24},
	{{IP_V6, {0xfd, 0xca, 0x38, 0xa3, 0x65, 0xd3}}, 64},
};

struct mac tunnel_mac(const char *node)
{
	uint64_t hash = hash_text(HASH_START, node);
	struct mac mac = {{2}}; /* locally administered */

	for (size_t i = 1; i < MAC_LEN; i++)
		mac.b[i] = (uint8_t)(hash >> (8 * i));
	return mac;
}

struct ip tunnel_address(enum ip_family family, size_t number)
{
	struct ip ip = networks[ip_family_index(family)].ip;

	ip.b[IP_BITS(family) / 8 - 1] = (uint8_t)(number + 1);
	return ip;
}

const struct ip *tunnel_local(const struct flow_peer *peers, size_t n)
{
	for (size_t i = 0; i < n; i++)
		if (peers[i].local.family != IP_NONE)
			return &peers[i].local;
	return NULL;
}

/* ---- requests: only the last in a buffer sets NLM_F_ACK ---- */

static struct nlmsghdr *begin(void *message, uint16_t type, uint16_t flags)
{
	struct nlmsghdr *head = mnl_nlmsg_put_header(message);

	head->nlmsg_type = type;
	head->nlmsg_flags = (uint16_t)(NLM_F_REQUEST | flags);
	return head;
}

static void put_ip(struct nlmsghdr *head, uint16_t type, const struct ip *ip)
{
	mnl_attr_put(head, type, IP_BITS(ip->family) / 8, ip->b);
}

static uint8_t family_of(const struct ip *ip)
{
	return ip->family == IP_V4 ? AF_INET : AF_INET6;
}

void tunnel_remove(struct buf *out)
{
	alignas(struct nlmsghdr) uint8_t message[MESSAGE_MAX] = {0};
	struct nlmsghdr *head = begin(message, RTM_DELLINK, NLM_F_ACK);

	mnl_nlmsg_put_extra_header(head, sizeof(struct ifinfomsg));
	mnl_attr_put_strz(head, IFLA_IFNAME, TUNNEL_NAME);
	buf_add(out, message, head->nlmsg_len);
}

static void put_vxlan(struct nlmsghdr *head, const struct ip *local)
{
	struct nlattr *info = mnl_attr_nest_start(head, IFLA_LINKINFO);

	mnl_attr_put_strz(head, IFLA_INFO_KIND, "vxlan");
	struct nlattr *data = mnl_attr_nest_start(head, IFLA_INFO_DATA);

	mnl_attr_put_u32(head, IFLA_VXLAN_ID, TUNNEL_PORT);
	mnl_attr_put_u16(head, IFLA_VXLAN_PORT, htons(TUNNEL_PORT));
	put_ip(head, local->family == IP_V4 ? IFLA_VXLAN_LOCAL : IFLA_VXLAN_LOCAL6, local);
	mnl_attr_put_u8(head, IFLA_VXLAN_LEARNING, 0);
	mnl_attr_nest_end(head, data);
	mnl_attr_nest_end(head, info);
}

void tunnel_add(struct buf *out, const char *self, const struct flow_peer *peers, size_t n)
{
	const struct ip *local = tunnel_local(peers, n);
	const struct mac mac = tunnel_mac(self);
	alignas(struct nlmsghdr) uint8_t message[MESSAGE_MAX] = {0};
	struct nlmsghdr *head = begin(message, RTM_NEWLINK, NLM_F_ACK | NLM_F_CREATE | NLM_F_EXCL);

	mnl_nlmsg_put_extra_header(head, sizeof(struct ifinfomsg));
	mnl_attr_put_strz(head, IFLA_IFNAME, TUNNEL_NAME);
	mnl_attr_put(head, IFLA_ADDRESS, MAC_LEN, mac.b);
	mnl_attr_put_u32(head, IFLA_MTU, local->family == IP_V4 ? MTU_V4 : MTU_V6);
	put_vxlan(head, local);
	buf_add(out, message, head->nlmsg_len);
}

/* ---- addresses, neighbors and routes ---- */

static void link_set(struct buf *out, unsigned ifindex, uint8_t family)
{
	alignas(struct nlmsghdr) uint8_t message[MESSAGE_MAX] = {0};
	struct nlmsghdr *head = begin(message, RTM_SETLINK, 0);
	struct ifinfomsg *link = mnl_nlmsg_put_extra_header(head, sizeof(*link));

	link->ifi_index = (int)ifindex;
	struct nlattr *all = mnl_attr_nest_start(head, IFLA_AF_SPEC);
	struct nlattr *own = mnl_attr_nest_start(head, family);

	if (family == AF_INET) {
		struct nlattr *conf = mnl_attr_nest_start(head, IFLA_INET_CONF);

		mnl_attr_put_u32(head, IPV4_DEVCONF_RP_FILTER, RP_FILTER_LOOSE);
		mnl_attr_nest_end(head, conf);
	} else {
		mnl_attr_put_u8(head, IFLA_INET6_ADDR_GEN_MODE, IN6_ADDR_GEN_MODE_NONE);
	}
	mnl_attr_nest_end(head, own);
	mnl_attr_nest_end(head, all);
	buf_add(out, message, head->nlmsg_len);
}

/* Brings the VXLAN interface up with NOARP, so that the speaker announces no VIPs there. */
static void link_up(struct buf *out, unsigned ifindex)
{
	alignas(struct nlmsghdr) uint8_t message[MESSAGE_MAX] = {0};
	struct nlmsghdr *head = begin(message, RTM_SETLINK, 0);
	struct ifinfomsg *link = mnl_nlmsg_put_extra_header(head, sizeof(*link));

	link->ifi_index = (int)ifindex;
	link->ifi_flags = link->ifi_change = IFF_UP | IFF_NOARP;
	buf_add(out, message, head->nlmsg_len);
}

/*
 * Adds an IPv4 address to the VXLAN device. With rp_filter enabled, the kernel drops all packets
 * from a device that has no IPv4 address.
 */
static void add_address(struct buf *out, unsigned ifindex)
{
	static const struct ip ip = {IP_V4, {127, 77, 0, 1}};
	alignas(struct nlmsghdr) uint8_t message[MESSAGE_MAX] = {0};
	struct nlmsghdr *head = begin(message, RTM_NEWADDR, NLM_F_CREATE | NLM_F_EXCL);
	struct ifaddrmsg *address = mnl_nlmsg_put_extra_header(head, sizeof(*address));

	address->ifa_family = AF_INET;
	address->ifa_prefixlen = 32;
	address->ifa_scope = RT_SCOPE_HOST;
	address->ifa_index = ifindex;
	put_ip(head, IFA_LOCAL, &ip);
	buf_add(out, message, head->nlmsg_len);
}

static void add_route(struct buf *out, unsigned ifindex, const struct prefix *to, uint16_t flags)
{
	alignas(struct nlmsghdr) uint8_t message[MESSAGE_MAX] = {0};
	struct nlmsghdr *head = begin(message, RTM_NEWROUTE, NLM_F_CREATE | flags);
	struct rtmsg *route = mnl_nlmsg_put_extra_header(head, sizeof(*route));

	route->rtm_family = family_of(&to->ip);
	route->rtm_dst_len = to->len;
	route->rtm_table = RT_TABLE_MAIN;
	route->rtm_protocol = RTPROT_STATIC;
	route->rtm_scope = RT_SCOPE_LINK;
	route->rtm_type = RTN_UNICAST;
	put_ip(head, RTA_DST, &to->ip);
	mnl_attr_put_u32(head, RTA_OIF, ifindex);
	buf_add(out, message, head->nlmsg_len);
}

/* Adds a neighbor entry or, for AF_BRIDGE, an FDB entry that maps `mac` to a tunnel endpoint. */
static void add_neighbor(struct buf *out, unsigned ifindex, uint8_t family, const struct ip *ip,
			 const struct mac *mac)
{
	alignas(struct nlmsghdr) uint8_t message[MESSAGE_MAX] = {0};
	struct nlmsghdr *head = begin(message, RTM_NEWNEIGH, NLM_F_CREATE | NLM_F_REPLACE);
	struct ndmsg *entry = mnl_nlmsg_put_extra_header(head, sizeof(*entry));

	entry->ndm_family = family;
	entry->ndm_ifindex = (int)ifindex;
	entry->ndm_state = NUD_PERMANENT;
	entry->ndm_flags = family == AF_BRIDGE ? NTF_SELF : 0;
	put_ip(head, NDA_DST, ip);
	mnl_attr_put(head, NDA_LLADDR, MAC_LEN, mac->b);
	buf_add(out, message, head->nlmsg_len);
}

static void add_peer(struct buf *out, unsigned ifindex, const struct flow_peer *peer)
{
	const struct ip *const next_hops[] = {&peer->v4, &peer->v6};
	const struct mac *mac = &peer->macs[0];

	add_neighbor(out, ifindex, AF_BRIDGE, &peer->remote, mac);
	for (size_t i = 0; i < ARRAY_SIZE(next_hops); i++)
		if (prefix_contains(&networks[i], next_hops[i]))
			add_neighbor(out, ifindex, family_of(next_hops[i]), next_hops[i], mac);
}

static bool has_v6(const struct flow_peer *peers, size_t n)
{
	for (size_t i = 0; i < n; i++)
		if (prefix_contains(&networks[1], &peers[i].v6))
			return true;
	return false;
}

void tunnel_configure(struct buf *out, unsigned ifindex, const struct flow_peer *peers, size_t n)
{
	bool v6 = has_v6(peers, n); /* IPv6 may be disabled, so configure it only if needed. */

	link_set(out, ifindex, AF_INET);
	if (v6)
		link_set(out, ifindex, AF_INET6);
	link_up(out, ifindex);
	add_address(out, ifindex);
	for (size_t i = 0; i < n; i++)
		if (peers[i].remote.family != IP_NONE)
			add_peer(out, ifindex, &peers[i]);
	if (v6)
		add_route(out, ifindex, &networks[1], 0);
	add_route(out, ifindex, &networks[0], NLM_F_ACK);
}
