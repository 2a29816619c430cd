/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/status/pool_addresses.h"

#include "metallb/health_report.h"
#include "metallb/json.h"

/* Values of the sysctl arp_ignore; see Linux's Documentation/networking/ip-sysctl.rst. */
enum { ARP_OWN_ADDRESSES = 1, ARP_OWN_SUBNETS = 2, ARP_NEVER = 8 };

/* Reports whether the kernel replies on `link` for an IPv4 address of the interface `ip_link`. */
static bool replies_to_arp(const struct kernel_view *kernel, const struct link_info *link,
			   unsigned ip_link)
{
	int ignore = kernel_view_max(kernel, link->name, "arp_ignore");

	if (ignore == ARP_OWN_ADDRESSES || ignore == ARP_OWN_SUBNETS)
		return link->ifindex == ip_link;
	return ignore != ARP_NEVER;
}

/* Reports whether the kernel replies on a layer 2 link for an IP of the interface `ip_link`. */
static bool kernel_replies(const struct links *links, const struct kernel_view *kernel,
			   unsigned ip_link, enum ip_family family)
{
	struct link_info link;

	for (size_t pos = 0; links_info_next(links, &pos, &link);) {
		if (!link.up || links_vrf(links, link.ifindex) != links_vrf(links, ip_link))
			continue;
		if (family == IP_V4 ? replies_to_arp(kernel, &link, ip_link)
				    : link.ifindex == ip_link)
			return true;
	}
	return false;
}

/* Appends the IPs of one interface to `found`, until that array has `max` items. */
static void add_addresses(const struct config *config, const struct links *links,
			  const struct kernel_view *kernel, unsigned ifindex, size_t max,
			  json_object *found)
{
	char text[IP_STR_MAX];
	struct prefix subnet;
	struct ip ip;

	for (size_t i = 0;
	     json_length(found) < max && links_address_next(links, ifindex, &i, &ip, &subnet);) {
		const struct config_pool *pool = config_pool_of(config, &ip);

		if (pool && pool->n_l2advs > 0 && kernel_replies(links, kernel, ifindex, ip.family))
			json_append(found, "{'address':%s, 'prefixLength':%d, 'interface':%s}",
				    ip_format(&ip, text), (int)subnet.len,
				    links_name(links, ifindex));
	}
}

json_object *pool_addresses_find(const struct config *config, const struct links *links,
				 const struct kernel_view *kernel)
{
	json_object *found = json_new("[]");
	unsigned ifindex, ipvs = links_find_by_name(links, IPVS_INTERFACE);

	if (!config)
		return found;
	/* With strictARP, this test avoids reading the sysctls for each VIP of the cluster. */
	if (ipvs && kernel_replies(links, kernel, ipvs, IP_V4))
		add_addresses(config, links, kernel, ipvs, 1, found);
	for (size_t pos = 0; (ifindex = links_next(links, &pos));)
		if (ifindex != ipvs)
			add_addresses(config, links, kernel, ifindex, POOL_ADDRESSES_MAX, found);
	return found;
}
