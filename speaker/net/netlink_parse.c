/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Netlink messages and attributes are in host byte order and aligned to four bytes. An invalid
 * length stops parsing, because the start of the next item is then unknown.
 */
#include "speaker/net/netlink_parse.h"

#include <linux/icmpv6.h>
#include <linux/if.h>
#include <linux/if_addr.h>
#include <linux/if_link.h>
#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#include <string.h>
#include <sys/param.h>

struct attr {
	uint16_t type;
	const uint8_t *data;
	size_t len;
};

/* Reads the next attribute. Returns false at the end or if the attribute is malformed. */
static bool attr_next(const uint8_t **p, size_t *len, struct attr *a)
{
	struct nlattr head;

	if (*len < sizeof(head))
		return false;
	memcpy(&head, *p, sizeof(head));
	if (head.nla_len < sizeof(head) || head.nla_len > *len)
		return false;
	*a = (struct attr){(uint16_t)(head.nla_type & (uint16_t)NLA_TYPE_MASK), *p + sizeof(head),
			   head.nla_len - sizeof(head)};
	size_t step = (size_t)NLA_ALIGN(head.nla_len);

	step = MIN(step, *len);
	*p += step;
	*len -= step;
	return true;
}

static unsigned attr_u32(const struct attr *a)
{
	uint32_t v = 0;

	if (a->len >= sizeof(v))
		memcpy(&v, a->data, sizeof(v));
	return v;
}

/* Reads an IP address. Leaves *out unchanged if the length does not match the family. */
static void attr_ip(const struct attr *a, int family, struct ip *out)
{
	if (a->len != (family == AF_INET ? 4u : 16u))
		return;
	*out = family == AF_INET ? ip_from_v4(a->data) : ip_from_v6(a->data);
}

static bool attr_is(const struct attr *a, const char *text)
{
	return a->len == strlen(text) + 1 && memcmp(a->data, text, a->len) == 0;
}

static void link_info_parse(const uint8_t *p, size_t len, struct nl_event *e)
{
	struct attr a;

	while (attr_next(&p, &len, &a)) {
		if (a.type == IFLA_INFO_KIND)
			e->shares_segment = attr_is(&a, "macvlan") || attr_is(&a, "macvtap") ||
					    attr_is(&a, "ipvlan") || attr_is(&a, "ipvtap");
		else if (a.type == IFLA_INFO_SLAVE_KIND)
			e->in_vrf = attr_is(&a, "vrf");
	}
}

static const char *link_parse(const uint8_t *p, size_t len, struct nl_event *e)
{
	bool foreign_parent = false;
	struct ifinfomsg info;
	struct attr a;

	if (len < sizeof(info))
		return "short link message";
	memcpy(&info, p, sizeof(info));
	if (info.ifi_family != AF_UNSPEC) { /* AF_BRIDGE describes a bridge port, not the link. */
		e->type = NL_OTHER;
		return NULL;
	}
	if (info.ifi_index <= 0)
		return "link without an ifindex";
	e->ifindex = (unsigned)info.ifi_index;
	e->flags = info.ifi_flags;
	e->link_type = info.ifi_type;
	p += NLMSG_ALIGN(sizeof(info));
	len -= NLMSG_ALIGN(sizeof(info));
	while (attr_next(&p, &len, &a)) {
		if (a.type == IFLA_IFNAME && a.len > 0 && a.len <= sizeof(e->name)) {
			memcpy(e->name, a.data, a.len);
			e->name[a.len - 1] = '\0';
		} else if (a.type == IFLA_MASTER) {
			e->master = attr_u32(&a);
		} else if (a.type == IFLA_ADDRESS && a.len == sizeof(e->mac)) {
			e->has_mac = true;
			memcpy(e->mac, a.data, a.len);
		} else if (a.type == IFLA_LINK) {
			e->parent = attr_u32(&a);
		} else if (a.type == IFLA_LINK_NETNSID) {
			foreign_parent = true;
		} else if (a.type == IFLA_LINKINFO) {
			link_info_parse(a.data, a.len, e);
		} else if (a.type == IFLA_EVENT) {
			e->failover = attr_u32(&a) == IFLA_EVENT_BONDING_FAILOVER ||
				      attr_u32(&a) == IFLA_EVENT_NOTIFY_PEERS;
		}
	}
	if (foreign_parent)
		e->parent = 0;
	return e->name[0] ? NULL : "link without a name";
}

/*
 * Parses an address message. Uses IFA_LOCAL if present, because IFA_ADDRESS is the peer's on a
 * point-to-point link.
 */
static const char *addr_parse(const uint8_t *p, size_t len, struct nl_event *e)
{
	struct ifaddrmsg info;
	struct attr a;

	if (len < sizeof(info))
		return "short address message";
	memcpy(&info, p, sizeof(info));
	e->ifindex = info.ifa_index;
	e->addr_flags = info.ifa_flags;
	e->prefix = info.ifa_prefixlen;
	p += NLMSG_ALIGN(sizeof(info));
	len -= NLMSG_ALIGN(sizeof(info));
	while (attr_next(&p, &len, &a)) {
		if (a.type == IFA_FLAGS)
			e->addr_flags = attr_u32(&a);
		if (a.type == IFA_ADDRESS)
			attr_ip(&a, info.ifa_family, &e->peer);
		if (a.type == IFA_LOCAL || (a.type == IFA_ADDRESS && e->ip.family == IP_NONE))
			attr_ip(&a, info.ifa_family, &e->ip);
	}
	return e->ip.family != IP_NONE ? NULL : "address message without an address";
}

/* Parses RTA_MULTIPATH: a list of struct rtnexthop, each followed by its attributes. */
static void next_hops_parse(const uint8_t *p, size_t len, int family, struct nl_event *e)
{
	struct rtnexthop hop;
	struct attr a;

	for (size_t i = 0; i < NL_NEXT_HOPS_MAX && len >= sizeof(hop); i++) {
		memcpy(&hop, p, sizeof(hop));
		if (hop.rtnh_len < sizeof(hop) || hop.rtnh_len > len)
			return;
		const uint8_t *attrs = p + sizeof(hop);
		size_t attrs_len = hop.rtnh_len - sizeof(hop);

		while (attr_next(&attrs, &attrs_len, &a))
			if (a.type == RTA_GATEWAY)
				attr_ip(&a, family, &e->next_hops[i].gateway);
		e->next_hops[i].ifindex = (unsigned)hop.rtnh_ifindex;
		e->gateway = e->next_hops[0].gateway;
		p += hop.rtnh_len;
		len -= hop.rtnh_len;
	}
}

static int preference_of(uint8_t encoded)
{
	switch (encoded) {
	case ICMPV6_ROUTER_PREF_HIGH:
		return 1;
	case ICMPV6_ROUTER_PREF_LOW:
		return -1;
	default:
		return 0;
	}
}

static const char *route_parse(const uint8_t *p, size_t len, struct nl_event *e)
{
	struct rtmsg info;
	struct attr a;

	if (len < sizeof(info))
		return "short route message";
	memcpy(&info, p, sizeof(info));
	if (info.rtm_family != AF_INET && info.rtm_family != AF_INET6) {
		e->type = NL_OTHER;
		return NULL;
	}
	e->prefix = info.rtm_dst_len;
	e->main_table = info.rtm_table == RT_TABLE_MAIN;
	p += NLMSG_ALIGN(sizeof(info));
	len -= NLMSG_ALIGN(sizeof(info));
	while (attr_next(&p, &len, &a)) {
		if (a.type == RTA_OIF)
			e->ifindex = attr_u32(&a);
		else if (a.type == RTA_PREFSRC)
			attr_ip(&a, info.rtm_family, &e->ip);
		else if (a.type == RTA_GATEWAY)
			attr_ip(&a, info.rtm_family, &e->gateway);
		else if (a.type == RTA_PRIORITY)
			e->metric = attr_u32(&a);
		else if (a.type == RTA_PREF && a.len == 1)
			e->preference = preference_of(*a.data);
		else if (a.type == RTA_MULTIPATH)
			next_hops_parse(a.data, a.len, info.rtm_family, e);
	}
	return NULL;
}

static const char *message_parse(const struct nlmsghdr *head, const uint8_t *p, size_t len,
				 struct nl_event *e)
{
	int error = 0;

	switch (head->nlmsg_type) {
	case RTM_NEWLINK:
		e->type = NL_LINK_NEW;
		return link_parse(p, len, e);
	case RTM_DELLINK:
		e->type = NL_LINK_DEL;
		return link_parse(p, len, e);
	case RTM_NEWADDR:
		e->type = NL_ADDR_NEW;
		return addr_parse(p, len, e);
	case RTM_DELADDR:
		e->type = NL_ADDR_DEL;
		return addr_parse(p, len, e);
	case RTM_NEWROUTE:
		e->type = NL_ROUTE;
		return route_parse(p, len, e);
	case RTM_DELROUTE:
		e->type = NL_ROUTE_DEL;
		return route_parse(p, len, e);
	case NLMSG_DONE:
		e->type = NL_DONE;
		return NULL;
	case NLMSG_ERROR:
		if (len < sizeof(error))
			return "short error message";
		memcpy(&error, p, sizeof(error));
		e->type = NL_ERROR;
		e->error = error;
		return NULL;
	default:
		e->type = NL_OTHER;
		return NULL;
	}
}

bool netlink_parse(const uint8_t **data, size_t *len, struct nl_event *event, const char **reason)
{
	struct nlmsghdr head;

	*reason = NULL;
	if (*len == 0)
		return false;
	if (*len < sizeof(head)) {
		*reason = "short message header";
		return false;
	}
	memcpy(&head, *data, sizeof(head));
	if (head.nlmsg_len < sizeof(head) || head.nlmsg_len > *len) {
		*reason = "bad message length";
		return false;
	}
	*event = (struct nl_event){.interrupted = head.nlmsg_flags & NLM_F_DUMP_INTR,
				   .dumped = head.nlmsg_flags & NLM_F_MULTI};
	*reason = message_parse(&head, *data + sizeof(head), head.nlmsg_len - sizeof(head), event);
	size_t step = NLMSG_ALIGN((size_t)head.nlmsg_len);

	step = MIN(step, *len);
	*data += step;
	*len -= step;
	if (*reason)
		event->type = NL_OTHER; /* Skip only this message. */
	return true;
}
