/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/status/link_down_routes.h"

#include "metallb/json.h"
#include "metallb/table.h"
#include "metallb/xalloc.h"

/* A multipath route hashes the destination. 64 lookups miss one of 8 next hops once in 5,000. */
#define LOOKUPS 64

struct route_scan {
	const struct links *links;
	const struct kernel_view *kernel;
	struct link_info dead;
	unsigned vrf;
	json_object *found;
};

/* Reports whether the kernel routes one of the first IPs of `destination` through the dead link. */
static bool uses_dead_link(const struct route_scan *scan, const struct prefix *destination)
{
	struct ip first = destination->len ? destination->ip
					   : kernel_view_remote_client(destination->ip.family);
	struct ip to;

	/* The first IP of a subnet is not a host's, and has a route of its own. */
	for (unsigned i = 1; i <= LOOKUPS; i++)
		if (ip_add(&first, i, &to) && prefix_contains(destination, &to) &&
		    scan->kernel->route(&to, scan->vrf) == scan->dead.ifindex)
			return true;
	return false;
}

static void check_destination(const struct route_scan *scan, const struct prefix *destination,
			      const char *alternative)
{
	char text[PREFIX_STR_MAX];

	if (uses_dead_link(scan, destination))
		json_append(scan->found, "{'destination':%s, 'interface':%s, 'alternative':%s}",
			    prefix_format(destination, text), scan->dead.name, alternative);
}

/*
 * Returns the name of a working link in the dead link's VRF that is attached to `subnet`, or NULL.
 */
static const char *find_alternative(const struct route_scan *scan, const struct prefix *subnet)
{
	struct link_info link;
	struct prefix other;
	struct ip ip;

	for (size_t pos = 0; links_info_next(scan->links, &pos, &link);) {
		if (!link.up || links_vrf(scan->links, link.ifindex) != scan->vrf)
			continue;
		for (size_t i = 0; links_address_next(scan->links, link.ifindex, &i, &ip, &other);)
			if (prefix_cmp(&other, subnet) == 0)
				return link.name;
	}
	return NULL;
}

static void check_subnets(const struct route_scan *scan)
{
	_cleanup_(table_fini) struct table checked = {0};
	char text[PREFIX_STR_MAX];
	struct prefix subnet;
	struct ip ip;

	for (size_t i = 0; links_address_next(scan->links, scan->dead.ifindex, &i, &ip, &subnet);) {
		const char *alternative = find_alternative(scan, &subnet);

		if (alternative && !table_set(&checked, prefix_format(&subnet, text), &checked))
			check_destination(scan, &subnet, alternative);
	}
}

static void check_default_route(const struct route_scan *scan, enum ip_family family)
{
	struct links_gateway working = {0};

	if (links_has_default_route(scan->links, scan->dead.ifindex) &&
	    links_choose_gateway(scan->links, family, "", links_name(scan->links, scan->vrf),
				 &working))
		check_destination(scan, &(struct prefix){.ip.family = (uint8_t)family},
				  working.interface);
}

json_object *link_down_routes_find(const struct links *links, const struct kernel_view *kernel)
{
	struct route_scan scan = {links, kernel, .found = json_new("[]")};

	for (size_t pos = 0; links_info_next(links, &pos, &scan.dead);) {
		if (scan.dead.up)
			continue;
		scan.vrf = links_vrf(links, scan.dead.ifindex);
		check_subnets(&scan);
		check_default_route(&scan, IP_V4);
		check_default_route(&scan, IP_V6);
	}
	return scan.found;
}
