/* SPDX-License-Identifier: Apache-2.0 */
/*
 * Reports the faults that the speakers find in their nodes' addresses and routes. No I/O.
 */
#include <string.h>

#include "metallb/xalloc.h"
#include "operator/cli/checks/checks_impl.h"

/* ---- VIPs that are also configured on a node ---- */

static void report_address(struct checker *ck, const struct reported_health *rh, json_object *item,
			   const struct cluster_service *service)
{
	const char *vip = kube_json_str(item, "address");
	const char *interface = kube_json_str(item, "interface");
	bool has_owner = false, owner_has_it = false;

	for (size_t i = 0; i < service->n_announcements; i++) {
		const struct service_status *status = service->announcements[i].status;
		const struct reported_health *owner =
			cluster_health_node(&ck->cluster->health, status->node);

		if (status->obj.kind != API_SERVICEL2STATUS)
			continue;
		if (owner == rh)
			return;
		has_owner = true;
		owner_has_it |= json_find(reported_health_get(owner, "addressesInPools"), "address",
					  vip) != NULL;
	}
	if (!has_owner)
		return;
	/*
	 * A cloud provider's floating IP is configured on every node on purpose, and needs no ARP.
	 */
	bool drops = !owner_has_it && service_is_local(service->svc) &&
		     !cluster_has_endpoint(service, rh->name);

	check_report_on(ck, ABOUT(.service = service->key, .node = rh->name, .label = rh->name),
			drops ? BAD : WARN,
			"give the Service another IP; only if a former load balancer left the IP "
			"behind, stop that program and delete the IP on the node",
			"{} has the VIP %s of %s on interface %s, and so replies to %s in addition "
			"to the VIP's owner%s",
			vip, service->key, interface, strchr(vip, ':') ? "NDP" : "ARP",
			drops ? "; without a pod of the Service, the traffic is dropped" : "");
}

void check_configured_vips(struct checker *ck)
{
	table_for_each (&ck->cluster->health.nodes, e) {
		const struct reported_health *rh = e->value;

		json_for_each (reported_health_get(rh, "addressesInPools"), item) {
			const char *ip = kube_json_str(item, "address");
			struct multimap_list services = cluster_sharers(ck->cluster, ip);

			if (json_is(item, "interface", IPVS_INTERFACE))
				continue; /* check_kube_proxy() reports this. */
			/* A pool may consist of a node's own IP, which only that node announces. */
			if (json_find(json_at(rh->node, "status", "addresses"), "address", ip))
				continue;
			for (size_t i = 0; i < services.n; i++)
				report_address(ck, rh, item, services.items[i]);
		}
	}
}

/* ---- routes through a link without carrier ---- */

/* Reports whether the node announces the Service, and replies to its clients over the route. */
static bool replies_over(const struct cluster_service *service, const char *node,
			 const struct prefix *destination)
{
	const struct strs *vips = &service->svc->ingress;
	bool announces = false;
	struct ip vip;

	for (size_t i = 0; i < service->n_announcements; i++)
		announces |= strcmp(service->announcements[i].status->node, node) == 0;
	for (size_t i = 0; announces && i < vips->n; i++)
		if (ip_parse(vips->items[i], &vip) && prefix_contains(destination, &vip))
			return true;
	return false;
}

/* Older kernels ignore this sysctl under "all". */
#define IGNORE_ROUTES "sysctl -w net/ipv%d/conf/%s/ignore_routes_with_linkdown=1"

static void route_fix(const char *interface, const struct prefix *destination, struct fix *fix)
{
	int version = destination->ip.family == IP_V4 ? 4 : 6;

	buf_add_str(&fix->text, "restore the link, or change a sysctl on the node");
	/*
	 * A multipath route obeys the sysctl only from the next change of its link. The report may
	 * be outdated or forged, so the command leaves a working link up.
	 */
	if (destination->len == 0)
		fix_suggest(
			fix, NULL,
			IGNORE_ROUTES
			" && ip link show dev %s | grep -q NO-CARRIER && ip link set dev %s down",
			version, interface, interface, interface);
	else
		fix_suggest(fix, NULL, IGNORE_ROUTES, version, interface);
}

static void report_route(struct checker *ck, const char *node, json_object *item)
{
	const char *interface = kube_json_str(item, "interface");
	const char *text = kube_json_str(item, "destination");
	_cleanup_(fix_fini) struct fix fix = {0};
	struct prefix destination;
	bool affects_service = false;

	if (!prefix_parse(text, &destination))
		return;
	route_fix(interface, &destination, &fix);
	_cleanup_free_ char *message = xasprintf(
		"interface %s of {} has no carrier, but the kernel still uses it instead of %s for "
		"%s %s",
		interface, kube_json_str(item, "alternative"),
		destination.len > 0 ? "the subnet" : "the default route", text);

	for (size_t i = 0; i < ck->cluster->n_services; i++) {
		const struct cluster_service *service = &ck->cluster->services[i];

		if (!replies_over(service, node, &destination))
			continue;
		check_report_on(ck, ABOUT(.service = service->key, .node = node, .label = node),
				BAD, NULL, "%s, so replies from VIPs are lost", message);
		check_set_fix(ck, &fix);
		affects_service = true;
	}
	if (affects_service)
		return;
	check_report_on(ck, ABOUT(.node = node, .label = node), WARN, NULL, "%s", message);
	check_set_fix(ck, &fix);
}

void check_link_down_routes(struct checker *ck)
{
	table_for_each (&ck->cluster->health.nodes, e)
		json_for_each (reported_health_get(e->value, "linkDownRoutes"), item)
			report_route(ck, e->key, item);
}
