/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/status/pool_addresses.h"

#include <string.h>

#include "metallb/json.h"

#define IPVS_INTERFACE "kube-ipvs0"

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

json_object *pool_addresses_find(const struct config *config, const struct links *links,
				 const struct kernel_view *kernel)
{
	json_object *found = json_new("[]");
	unsigned ifindex;

	for (size_t pos = 0; config && (ifindex = links_next(links, &pos));) {
		const char *name = links_name(links, ifindex);
		char text[IP_STR_MAX];
		struct prefix subnet;
		struct ip ip;

		if (strcmp(name, IPVS_INTERFACE) == 0)
			continue;
		for (size_t i = 0; links_address_next(links, ifindex, &i, &ip, &subnet);) {
			const struct config_pool *pool = config_pool_of(config, &ip);

			if (pool && pool->n_l2advs > 0 && json_length(found) < POOL_ADDRESSES_MAX &&
			    kernel_replies(links, kernel, ifindex, ip.family))
				json_append(found,
					    "{'address':%s, 'prefixLength':%d, 'interface':%s}",
					    ip_format(&ip, text), (int)subnet.len, name);
		}
	}
	return found;
}
