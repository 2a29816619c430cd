/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/status/networks.h"

#include "metallb/json.h"
#include "metallb/table.h"

#define SUBNETS_MAX 256

static json_object *subnets_of(const struct links *links)
{
	json_object *list = json_new("[]");
	struct link_info link;
	struct table seen = {0};

	for (size_t pos = 0; links_info_next(links, &pos, &link);) {
		char text[PREFIX_STR_MAX];
		struct prefix subnet;
		struct ip ip;

		for (size_t i = 0; links_address_next(links, link.ifindex, &i, &ip, &subnet);) {
			if (subnet.len == IP_BITS(ip.family) ||
			    json_object_array_length(list) == SUBNETS_MAX ||
			    table_set(&seen, prefix_format(&subnet, text), list))
				continue;
			json_append(list, "%s", text);
		}
	}
	table_fini(&seen);
	return list;
}

void networks_report(const struct links *links, json_object *report)
{
	json_object *gateways = json_new("[]");
	char text[IP_STR_MAX];
	size_t n;
	const struct ip *ips = links_gateways(links, &n);

	for (size_t i = 0; i < n; i++)
		json_append(gateways, "%s", ip_format(&ips[i], text));
	json_set(report, "{'subnets':%p, 'defaultGateways':%p}", subnets_of(links), gateways);
}
